// SPDX-License-Identifier: Apache-2.0
/**
 * A workload as it was before anybody listed it. Its ReplicaSets or ControllerRevisions tell which template it had since
 * when, and its pods how many replicas.
 */

import { REVISION_LABEL } from '../../base/domain/actions/healing.ts';
import { workloadKind } from '../../base/domain/cluster/workload-kinds.ts';
import { REPLICAS } from '../../base/domain/cluster/workloads/workload-kind.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { ARGO_HASH } from '../../kubernetes/objects/argo-rollout.ts';
import { controllerOf } from '../../kubernetes/objects/pod-facts.ts';
import { at, countAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { revisionKeyIn } from '../../kubernetes/objects/revision.ts';
import type { ModelObject } from '../simulate/api-server.ts';
import type { Life, Version } from './lives.ts';
import { revisionLabelOf } from './past-pods.ts';

interface Rollout {
  readonly atMs: UnixMs;
  readonly number: number;
  readonly to: Life;
}

const belongsToRevision = (
  { first: { object: pod } }: Life,
  { first: { object } }: Life,
): boolean =>
  controllerOf(pod)?.uid === object.metadata.uid ||
  pod.metadata.labels?.[REVISION_LABEL] === revisionLabelOf(object);

const numbersOf = ({ first: { object } }: Life): readonly number[] =>
  ['-history', '']
    .map((end) => revisionKeyIn(object.metadata.annotations) + end)
    .flatMap((key) => textAt(object.metadata, 'annotations', key).split(',').map(Number))
    .concat(countAt(object, 0, 'revision'))
    .filter((number) => number > 0);

/** A rollout makes its revision. A rollback takes an old one, and shows by the first pod that this gets again. */
const rolloutsOf = (revisions: readonly Life[], pods: readonly Life[]): readonly Rollout[] => {
  let beforeMs = Number.NEGATIVE_INFINITY;
  return revisions
    .flatMap((to) => numbersOf(to).map((number) => ({ to, number })))
    .sort((a, b) => a.number - b.number)
    .map(({ to, number }) => {
      const againMs = pods
        .filter((pod) => belongsToRevision(pod, to) && pod.fromMs > beforeMs)
        .reduce((least, { fromMs }) => Math.min(least, fromMs), to.first.atMs);
      beforeMs = to.fromMs >= beforeMs ? to.fromMs : Math.max(beforeMs, againMs);
      return { to, number, atMs: beforeMs };
    });
};

const templateOf = ({ first: { object } }: Life): object => {
  const { metadata, spec } = Object(at(at(object, 'data') ?? object, 'spec', 'template'));
  const { 'pod-template-hash': _, [ARGO_HASH]: __, ...labels } = metadata?.labels ?? {};
  return { metadata: { ...metadata, labels }, spec };
};

/** @param present its pods at that time */
const sized = (object: ModelObject, rollout: Rollout | undefined, present: number): ModelObject => {
  const { metadata, spec } = object;
  const key = revisionKeyIn(metadata.annotations);
  const { [`${key}-history`]: _, ...annotations } = metadata.annotations ?? {};
  if (rollout !== undefined && key in annotations) annotations[key] = `${rollout.number}`;
  return {
    ...object,
    metadata: { ...metadata, annotations },
    spec: { ...spec, replicas: present },
    status: {
      observedGeneration: metadata.generation,
      replicas: present,
      readyReplicas: present,
      availableReplicas: present,
    },
  };
};

/** An update counts as promoted once the pods of all earlier revisions are gone. */
const argoStatus = (begun: readonly Rollout[], pods: readonly Life[]): object => {
  const current = begun.at(-1);
  const stable =
    begun.find(({ to }) => to !== current?.to && pods.some((pod) => belongsToRevision(pod, to))) ??
    current;
  const [currentPodHash, stableRS] = [current, stable].map(
    (each) => each?.to.first.object.metadata.labels?.[ARGO_HASH],
  );
  return { currentPodHash, stableRS };
};

/**
 * The versions of a workload, and of its ReplicaSets, before the first that is known of each.
 * @param ownedBy gives what an object controls
 */
export const earlierWorkload = (
  workload: Life,
  ownedBy: (owner: Life) => readonly Life[],
): ReadonlyMap<Life, readonly Version[]> => {
  const isPod = ({ first }: Life): boolean => first.object.kind === 'Pod';
  const revisions = ownedBy(workload).filter((life) => !isPod(life));
  const pods = [workload, ...revisions].flatMap(ownedBy).filter(isPod);
  const rollouts = rolloutsOf(revisions, pods);
  const moments = [
    ...[workload, ...revisions, ...pods].flatMap(({ fromMs, untilMs }) => [fromMs, untilMs]),
    ...rollouts.map(({ atMs }) => atMs),
  ].sort((a, b) => a - b);
  const earlier = (life: Life, make: (begun: Rollout[], present: Life[]) => ModelObject) => {
    const own = [...new Set(moments)].filter((ms) => ms >= life.fromMs && ms < life.first.atMs);
    const versions = own.map((atMs) => {
      const begun = rollouts.filter((rollout) => rollout.atMs <= atMs);
      const present = pods.filter(({ fromMs, untilMs }) => fromMs <= atMs && atMs < untilMs);
      return { atMs, object: make(begun, present) };
    });
    return [life, versions] as const;
  };
  const { counts = REPLICAS } = workloadKind(workload.first.object.kind) ?? {};
  let desired = countAt(workload.first.object, 1, ...counts.desired);
  const itself = earlier(workload, (begun, present) => {
    const rollout = begun.at(-1);
    const others = revisions.filter((each) => rollout !== undefined && each !== rollout.to);
    const updated = present.filter(
      (pod) => !others.some((each) => belongsToRevision(pod, each)),
    ).length;
    // The surge of a rollout is no scaling.
    if (updated === present.length && updated > 0) desired = updated;
    const object = sized(workload.first.object, rollout, present.length);
    const updateRevision = rollout?.to.first.object.metadata.name;
    return {
      ...object,
      spec: {
        ...object.spec,
        replicas: desired,
        ...(rollout && { template: templateOf(rollout.to) }),
      },
      status: {
        ...object.status,
        ...(object.kind === 'DaemonSet' && {
          desiredNumberScheduled: desired,
          currentNumberScheduled: present.length,
          numberReady: present.length,
          updatedNumberScheduled: updated,
        }),
        updatedReplicas: updated,
        ...(object.kind === 'StatefulSet' && { updateRevision }),
        ...(object.kind === 'Rollout' && argoStatus(begun, present)),
      },
    };
  });
  const replicaSets = revisions
    .filter(({ first }) => first.object.kind === 'ReplicaSet')
    .map((set) =>
      earlier(set, (begun, present) => {
        const rollout = begun.findLast(({ to }) => to === set);
        return sized(
          set.first.object,
          rollout,
          present.filter((pod) => belongsToRevision(pod, set)).length,
        );
      }),
    );
  return new Map([itself, ...replicaSets]);
};
