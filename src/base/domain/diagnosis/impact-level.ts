// SPDX-License-Identifier: Apache-2.0
/** How much a problem harms the users of a workload. Lists are ordered by it, and receivers can route by it. */
import { isLoneShift, isTotal, type Outage, RESPONSES_STOPPED } from '../evidence/outage.ts';

/** The worst first. Unknown is neither fine nor down, so it comes between harm and the risk of harm. */
export const IMPACT_LEVELS = [
  'Outage',
  'Failing',
  'Degraded',
  'Unknown',
  'AtRisk',
  'None',
] as const;
/** One of {@link IMPACT_LEVELS}. */
export type ImpactLevel = (typeof IMPACT_LEVELS)[number];

/** Sorts the worse level first. */
export const worstImpactFirst = (a: ImpactLevel, b: ImpactLevel): number =>
  IMPACT_LEVELS.indexOf(a) - IMPACT_LEVELS.indexOf(b);

export const isAtLeast = (level: ImpactLevel, least: ImpactLevel): boolean =>
  worstImpactFirst(level, least) <= 0;

export const worstLevel = (levels: readonly ImpactLevel[]): ImpactLevel =>
  levels.toSorted(worstImpactFirst)[0] ?? 'None';

/** Rates what the trigger `unavailable` has found. */
export const outageLevel = (
  outage: Pick<Outage, 'ready' | 'desired'> & {
    readonly reason: string;
    readonly service?: string | undefined;
    readonly doubt?: string | undefined;
    readonly shift?: { readonly corroboration?: unknown } | undefined;
  },
): ImpactLevel => {
  // A Job has no replicas and no Service. It serves no requests, so its failure is no outage for users.
  const isJob = outage.desired === 0 && outage.service === undefined;
  if (isJob) return 'Degraded';
  if (outage.reason === RESPONSES_STOPPED) return 'Outage';
  if (outage.shift) return isLoneShift(outage) ? 'Degraded' : 'Failing';
  const isCertain = outage.doubt === undefined;
  const mayStillServe = outage.ready > 0 && !isCertain;
  if (isTotal(outage)) return mayStillServe ? 'Unknown' : 'Outage';
  if (outage.reason === 'RouteBackend') return isCertain ? 'Failing' : 'Unknown';
  // With all replicas Ready, only a rollout is blocked.
  return outage.ready < outage.desired ? 'Degraded' : 'AtRisk';
};
