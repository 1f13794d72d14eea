// SPDX-License-Identifier: Apache-2.0

import type { RollbackParams } from '../../../../../../../src/control/healing/actions/undo/rollback/params.ts';
import { preconditions } from '../../../../../../../src/control/healing/actions/undo/rollback/preconditions.ts';
import type { ActionFacts } from '../../../../../../../src/control/healing/execute/action.ts';
import { ARGO_HASH, argoFacts } from '../../../../../../../src/kubernetes/objects/argo-rollout.ts';
import { contrastAgainst } from '../../../../../../model/disturbances.ts';
import { actFacts } from '../../../../safety/valid-input.ts';

/** An image, how many minutes ago its ReplicaSet was made, and how many ago it was last scaled. */
type Release = readonly [
  image: string,
  minutesAgo: number,
  annotations?: object,
  scaledMinutesAgo?: number,
];

/** A Deployment with these releases, the oldest first, whose trouble began a minute ago. */
export const released = ({
  releases = [
    ['one', 600],
    ['two', 2],
  ],
  manager = 'kubectl',
}: {
  releases?: readonly Release[];
  manager?: string;
} = {}): ActionFacts<RollbackParams> => {
  const { nowMs, workload } = actFacts;
  const ago = (minutes: number): string => new Date(nowMs - minutes * 60_000).toISOString();
  const revisions = releases.map(
    ([image, minutesAgo, annotations, scaled = minutesAgo], index) => ({
      metadata: {
        creationTimestamp: ago(minutesAgo),
        managedFields: [
          { time: ago(scaled), fieldsV1: { 'f:spec': { 'f:replicas': {} } } },
          { time: ago(0), fieldsV1: { 'f:status': { 'f:replicas': {} } } },
        ],
        labels: { 'pod-template-hash': image },
        annotations: { 'deployment.kubernetes.io/revision': String(index + 1) },
        ownerReferences: [{ ...workload.ref, controller: true }],
      },
      spec: {
        template: {
          metadata: { labels: { app: 'web' }, annotations },
          spec: { containers: [{ image }] },
        },
      },
    }),
  );
  const metadata = {
    generation: workload.generation,
    managedFields: [{ manager, fieldsV1: { 'f:spec': { 'f:template': {} } } }],
  };
  return {
    ...actFacts,
    params: {},
    configMapReads: [],
    sinceMs: nowMs - 60_000,
    release: contrastAgainst(releases.at(-1)?.[0] ?? ''),
    read: { revisions, workload: { metadata, spec: revisions.at(-1)?.spec } },
  };
};

/** Its new pod has just exited without having been Ready, and all previous pods serve. */
export const exiting = (facts = released()): ActionFacts<RollbackParams> => ({
  ...facts,
  workload: { ...facts.workload, desiredReplicas: 4 },
  peers: Array.from({ length: 4 }, () => ({ ...facts.target, templateHash: 'one', ready: true })),
  release: {
    ...facts.release!,
    startupExits: { lastStartMs: facts.nowMs - 8_000, lastEndMs: facts.nowMs - 5_000 },
  },
});

/** The first objection; empty: none. */
export const objectionTo = (facts: ActionFacts<RollbackParams>): string =>
  preconditions.flatMap(({ objection }) => objection(facts) ?? [])[0] ?? '';

/** The same as an Argo Rollout, by default one that has promoted the release `two`. */
export const asRollout = (
  status: object = {},
  spec: object = {},
  facts = released(),
): ActionFacts<RollbackParams> => {
  const { metadata, spec: own } = Object(facts.read?.['workload']);
  const raw = {
    metadata,
    spec: { ...own, strategy: { canary: {} }, ...spec },
    status: { currentPodHash: 'two', stableRS: 'two', ...status },
  };
  const { ref, update } = facts.workload;
  return {
    ...facts,
    read: { ...facts.read, workload: raw },
    target: { ...facts.target, templateHash: 'two', labels: { [ARGO_HASH]: 'two' } },
    workload: {
      ...facts.workload,
      ...argoFacts(raw),
      ref: { ...ref, apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' },
      update: {
        ...update,
        revision: raw.status.stableRS,
        ...('abort' in status && { isAborted: true }),
      },
    },
  };
};

/** The pods of its last release fail requests. */
export const failing = (facts: ActionFacts<RollbackParams>): ActionFacts<RollbackParams> => ({
  ...facts,
  release: { ...facts.release!, fault: 'errors' },
});
