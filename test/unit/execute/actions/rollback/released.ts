// SPDX-License-Identifier: Apache-2.0
import type { ActFacts } from '../../../../../src/execute/action.ts';
import { guards, type RollbackParams } from '../../../../../src/execute/actions/rollback/guards.ts';
import { actFacts } from '../../../plan/valid-input.ts';

/** An image, and how many minutes ago its ReplicaSet was made. */
type Release = readonly [image: string, minutesAgo: number, annotations?: object];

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
} = {}): ActFacts<RollbackParams> => {
  const { nowMs, workload } = actFacts;
  const revisions = releases.map(([image, minutesAgo, annotations], index) => ({
    metadata: {
      creationTimestamp: new Date(nowMs - minutesAgo * 60_000).toISOString(),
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
  }));
  const metadata = {
    generation: workload.generation,
    managedFields: [{ manager, fieldsV1: { 'f:spec': { 'f:template': {} } } }],
  };
  return {
    ...actFacts,
    params: {},
    sinceMs: nowMs - 60_000,
    read: { revisions, workload: { metadata, spec: revisions.at(-1)?.spec } },
  };
};

/** The first objection; empty: none. */
export const objectionTo = (facts: ActFacts<RollbackParams>): string =>
  guards.flatMap(({ objection }) => objection(facts) ?? [])[0] ?? '';
