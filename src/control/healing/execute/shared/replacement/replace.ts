// SPDX-License-Identifier: Apache-2.0
/**
 * What `restart` and `restartWorkload` share: their permissions, their requests, and the prediction of a replacement.
 */
import type { HealingAction } from '../../../../../api/healing-action.ts';
import type { PodFacts, PredictedState } from '../../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { claimsOfPod } from '../../../../../kubernetes/objects/claims.ts';
import { eviction } from '../../../../change/eviction.ts';
import { isLiving } from '../../../../gather/population.ts';
import type { Action, ActionFacts } from '../../action.ts';
import { evictedBy, guardedPatch, probeEviction, replacementOf } from '../writes.ts';
import { probeRelease } from './release.ts';

/** How far our clock may be ahead of the API server's, in ms. */
const MAX_CLOCK_SKEW_MS = 15_000;

/**
 * The earliest creation time of a replacement. Usually that is the creation of the record, which the API server stamps
 * with the same clock as the pod. In mode Approve, unrelated pods may have been created while the request waited, so
 * the time of admission is used. That comes from our own clock, and therefore gets an allowance.
 */
export const beganAtMs = ({ metadata, spec, status }: HealingAction): UnixMs => {
  const createdAtMs = Date.parse(metadata.creationTimestamp);
  if (spec.mode !== 'Approve' || status?.admittedAt === undefined) return createdAtMs;
  return Math.max(createdAtMs, Date.parse(status.admittedAt) - MAX_CLOCK_SKEW_MS);
};

/** Predicts the workload's pods before, during and after the replacement of the evicted pods. */
export const predictReplacement = (
  { peers, workload }: ActionFacts,
  evicted: readonly PodFacts[],
  isReplacementFirst: boolean,
  isInRollout = false,
): readonly PredictedState[] => {
  const { desiredReplicas } = workload;
  const others = peers.filter(({ uid }) => evicted.every((pod) => pod.uid !== uid));
  // An evicted pod is replaced only if the workload is then short of replicas. In a rollout it always is replaced,
  // because the surplus pods belong to another ReplicaSet.
  const missing = isInRollout
    ? evicted.length
    : Math.max(0, desiredReplicas - others.filter(isLiving).length);
  const replacement = evicted.slice(0, missing).map(replacementOf);
  const after = [...others, ...replacement];
  // Either the replacement starts and becomes Ready beside the old pod, or the old pod goes first.
  const between = isReplacementFirst
    ? [
        [...peers, ...replacement.map((pod) => ({ ...pod, ready: false }))],
        [...peers, ...replacement],
      ]
    : [others];
  return [peers, ...between, after].map((pods) => ({ pods, desiredReplicas }));
};

export const replacesPods: Pick<Action, 'rbac' | 'claims' | 'request' | 'probe' | 'replaces'> = {
  replaces: () => 'OneByOne',
  rbac: [
    { apiGroups: [''], resources: ['pods'], verbs: ['patch'] },
    { apiGroups: [''], resources: ['pods/eviction'], verbs: ['create'] },
    // The probe, the verification and the search for the replacement.
    { apiGroups: [''], resources: ['pods'], verbs: ['get', 'list'] },
    { apiGroups: ['apps'], resources: ['replicasets'], verbs: ['list'] },
  ],
  claims: ({ rawTarget }) => claimsOfPod(rawTarget),
  request: (intent, { namespace }, sending) => {
    if (intent.verb === 'evict') return eviction({ namespace, name: evictedBy(intent) }, sending);
    const name = intent.path.split('/').at(-1) ?? '';
    const pod = { group: '', version: 'v1', resource: 'pods', namespace, name };
    return guardedPatch(pod, intent, sending);
  },
  probe: (intent, pod) =>
    intent.verb === 'evict' ? probeEviction(intent, pod) : probeRelease(intent, pod),
};
