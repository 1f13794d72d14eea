// SPDX-License-Identifier: Apache-2.0
/** Picks from Helm's history the revision that a request undoes, and the one to return to. */
import type { HelmRollback } from '../../base/domain/actions/revert.ts';
import type { Revision } from './helm.ts';

/** Kubernetes dates a change in whole seconds, and Helm dates a revision by another clock. */
const SKEW_MS = 5_000;

/** Returns both numbers, or why there is no rollback. */
export const revisionsFor = (
  history: readonly Revision[],
  { release, badRevision, healthyRevision, healthyBefore, deployedAt }: HelmRollback,
): { readonly from: number; readonly to: number } | { readonly refusal: string } => {
  const newest = history.at(-1);
  if (newest === undefined) return { refusal: `release ${release} has no revision` };
  const name = `revision ${newest.number} of release ${release}`;
  if (newest.status !== 'deployed' && newest.status !== 'failed')
    return {
      refusal: `${name} is ${newest.status}: try again when that has ended. If its helm was killed, it never ends, and only \`helm rollback\` by hand with the last good revision frees the release`,
    };

  // A revision begins before it changes its first object.
  const activeAt = (time: string): number =>
    history.findLast(({ beganMs }) => beganMs <= Date.parse(time) + SKEW_MS)?.number ?? 0;
  if (newest.number !== (badRevision ?? activeAt(deployedAt)))
    return { refusal: `${name} is not the one that the request is about, and may be a fix` };

  // Metrics do not show that a revision has failed, so the healthy one may be older than they say.
  const latest = Math.min(healthyRevision ?? activeAt(healthyBefore) - 1, newest.number - 1);
  const healthy = history.findLast(
    ({ number, status }) => number <= latest && ['deployed', 'superseded'].includes(status),
  );
  return healthy
    ? { from: newest.number, to: healthy.number }
    : { refusal: `release ${release} has no successful revision from before ${healthyBefore}` };
};
