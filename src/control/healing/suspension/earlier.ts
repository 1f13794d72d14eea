// SPDX-License-Identifier: Apache-2.0
/**
 * Looks up what earlier suspensions say about a new bad release. `source/controller.ts` needs that to find the last
 * good commit.
 */
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { restoredAtMs } from '../../../kubernetes/objects/healing-action.ts';
import type { EarlierRelease } from '../../gitops/next-release.ts';
import type { Origin } from '../../gitops/read-release.ts';
import { SEQUEL_MS } from '../actions/undo/rollback/repeated.ts';
import type { HealingPorts } from '../ports.ts';

/**
 * Returns the workload's previous bad release: the one that its last rollback or revert for another Incident undid. It
 * counts only if that was within `SEQUEL_MS`, and its suspension ended with a fix in Git.
 */
export const earlierRelease = (
  { state, clock }: Pick<HealingPorts, 'state' | 'clock'>,
  { namespace, uid }: WorkloadRef,
  incident: string,
): EarlierRelease | undefined => {
  const last = state
    .actions(namespace)
    .filter(({ spec }) => spec.workload.uid === uid && spec.incidentRef.name !== incident)
    .flatMap((record) => {
      const rolledBackAtMs = restoredAtMs(record);
      if (rolledBackAtMs === null || clock.wallMs() - rolledBackAtMs > SEQUEL_MS) return [];
      return [{ ...record, rolledBackAtMs }];
    })
    .toSorted((a, b) => a.rolledBackAtMs - b.rolledBackAtMs)
    .at(-1);
  const { reason, revertedIn } = last?.status?.suspension ?? {};
  if (last === undefined || reason !== 'FixedInGit') return undefined;
  const release = state
    .incidents(namespace)
    .find(({ metadata }) => metadata.name === last.spec.incidentRef.name)?.status?.source;
  return release && { release, revertedIn, rolledBackAtMs: last.rolledBackAtMs };
};

/**
 * Corrects a "good" commit that was the bad one of an earlier Incident, to the commit that reverted it. Argo CD does not
 * sync a revert whose values are live already, so its history still ends with the bad commit. If that were taken for
 * the last good one, the next pull request would bring the bad release back.
 */
export const afterReverts = (
  { state }: Pick<HealingPorts, 'state'>,
  namespace: string,
  origin: Origin,
): Origin => {
  const { application, goodRevision, badRevision, hydrated } = origin;
  // With Argo CD's source hydrator, the synced commits are generated, and cannot stand in for those of the source.
  if (goodRevision === undefined || hydrated !== undefined) return origin;
  const blamingIncidents = state
    .incidents(namespace)
    .filter(
      ({ status }) =>
        status?.source?.badRevision === goodRevision &&
        status.source.application?.uid === application?.uid,
    )
    .map(({ metadata }) => metadata.name);
  const revertedIn = state
    .actions(namespace)
    .filter(({ spec }) => blamingIncidents.includes(spec.incidentRef.name))
    .flatMap(({ status }) => status?.suspension?.revertedIn ?? [])
    .at(-1);
  // If the reverting commit is itself the one that is blamed now, it cannot also be the good one.
  if (revertedIn === undefined || revertedIn === badRevision) return origin;
  return { ...origin, goodRevision: revertedIn };
};
