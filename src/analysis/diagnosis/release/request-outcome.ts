// SPDX-License-Identifier: Apache-2.0
/** Whether the pods of a release have served any request successfully. */
import type { ReleaseEvidence } from '../../../base/domain/diagnosis/fault.ts';
import type { Period } from '../../../theory/inference/contrast.ts';
import { FIRST_REPORT_MS, STEADY_MS, wasStartSeen } from './comparison.ts';
import type { ReleaseFacts } from './facts.ts';

/** If one request in five succeeded, this many would all fail about once in a hundred releases. */
const MIN_FAILED_REQUESTS = 20;
/** Counts are computed from shares, so they are not exact. */
const ROUNDING = 0.01;

const hasGap = (periods: readonly Period[]): boolean =>
  periods.some(({ fromMs, toMs }, index) => {
    const pauseMs = fromMs - (periods[index - 1]?.toMs ?? fromMs);
    return pauseMs > Math.max(FIRST_REPORT_MS, toMs - fromMs);
  });

const hasUnobservedPod = ({ containers, rollout, requests, nowMs }: ReleaseFacts): boolean =>
  containers.some(
    ({ ref, templateHash, podReady, startedAtMs }) =>
      templateHash === rollout.template &&
      podReady &&
      nowMs - (startedAtMs ?? nowMs) > 2 * STEADY_MS &&
      !requests?.pods.has(ref.pod.uid),
  );

export const requestOutcome = (facts: ReleaseFacts): ReleaseEvidence['requests'] => {
  const series = facts.requests?.series().find(({ slowerThanMs }) => slowerThanMs === null);
  if (series === undefined) return undefined;
  const served = series.periods.filter(({ own }) => own.count > 0);
  // The periods in the middle of a long series are dropped, but the sums of each pod are not.
  const pods = [...(facts.requests?.pods.values() ?? [])];
  if (
    served.some(({ own }) => own.count - own.odd > ROUNDING) ||
    pods.some(({ calls, errors }) => calls - errors > ROUNDING)
  )
    return 'SomeSucceeded';
  const failed = served.reduce((sum, { own }) => sum + own.odd, 0);
  const isComplete = wasStartSeen(facts, series) && !hasGap(served) && !hasUnobservedPod(facts);
  return failed >= MIN_FAILED_REQUESTS && isComplete ? 'AllFailed' : undefined;
};
