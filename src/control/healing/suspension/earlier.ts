// SPDX-License-Identifier: Apache-2.0
/** Finds the suspension that a new bad release follows. */

import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { restoredAtMs } from '../../../kubernetes/objects/healing-action.ts';
import type { EarlierRelease } from '../../gitops/next-release.ts';
import type { Origin } from '../../gitops/read-release.ts';
import { SEQUEL_MS } from '../actions/rollback/repeated.ts';
import type { HealingPorts } from '../ports.ts';

/** Returns the workload's last rollback or revert, if Git has ended its suspension and it belongs to another Incident. */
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
      return rolledBackAtMs === null || clock.wallMs() - rolledBackAtMs > SEQUEL_MS
        ? []
        : [{ ...record, rolledBackAtMs }];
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
 * Argo CD does not sync a revert whose values are live already, so its history still ends with the bad commit. Taken
 * for the last good one, the next pull request would bring that release back.
 */
export const afterReverts = (
  { state }: Pick<HealingPorts, 'state'>,
  namespace: string,
  origin: Origin,
): Origin => {
  const { application, goodRevision, badRevision, hydrated } = origin;
  if (goodRevision === undefined || hydrated !== undefined) return origin;
  const incidents = state
    .incidents(namespace)
    .filter(
      ({ status }) =>
        status?.source?.badRevision === goodRevision &&
        status.source.application?.uid === application?.uid,
    )
    .map(({ metadata }) => metadata.name);
  const revertedIn = state
    .actions(namespace)
    .filter(({ spec }) => incidents.includes(spec.incidentRef.name))
    .flatMap(({ status }) => status?.suspension?.revertedIn ?? [])
    .at(-1);
  if (revertedIn === undefined || revertedIn === badRevision) return origin;
  return { ...origin, goodRevision: revertedIn };
};
