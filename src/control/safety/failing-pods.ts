// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_MIN_HEALTHY } from '../../api/safety.ts';
import { type PodFacts, serves } from '../../base/domain/actions/healing.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { hasLostPages } from '../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';

/** The share of failing requests from which an undo may interrupt the others. */
export const WORTH_A_GAP = 0.1;

/** Returns whether an approver may stop the Ready pods of a workload. Any `minHealthy` but the default is the user's own, and holds. */
export const servesBadly = (
  {
    detector,
    measures,
    outage,
  }: Pick<Evidence, 'measures'> & Partial<Pick<Evidence, 'detector' | 'outage'>>,
  pods: readonly PodFacts[],
  minHealthy: number | string,
  leastShare: number,
): boolean => {
  const templates = new Set(pods.filter(({ ready }) => ready).map((pod) => pod.templateHash));
  // The share of a release leaves out the previous pods.
  const coversAllPods = detector === 'ErrorRate' || templates.size === 1;
  const { share = 0, formerShare = 1 } = outage?.shift ?? {};
  const hasLostEnough = hasLostPages(outage) && formerShare - share >= leastShare;
  return (
    minHealthy === DEFAULT_MIN_HEALTHY &&
    coversAllPods &&
    ((measures['errorShare'] ?? 0) >= leastShare || hasLostEnough)
  );
};

/** One exit may be a dependency that was not up yet. */
export const allCrash = (pods: readonly PodFacts[]): boolean =>
  pods.length > 0 &&
  pods.every(({ containers }) => containers.some(({ restartCount }) => restartCount >= 2));

/** A container that has exited counts as running again after this long. */
const STEADY_MS = 30_000;

/** A pod without a readiness probe is Ready for a moment in every round of a crash loop, which does not count. */
export const servesSteadily = (pod: PodFacts, nowMs: UnixMs): boolean =>
  serves(pod) &&
  pod.containers.every(
    ({ restartCount, startedAtMs }) =>
      restartCount === 0 || (startedAtMs !== null && nowMs - startedAtMs >= STEADY_MS),
  );
