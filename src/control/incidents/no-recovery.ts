// SPDX-License-Identifier: Apache-2.0
/** It takes minutes to verify that a recovery lasts, and much less to see that there is none. Pure. */
import type { HealingAction } from '../../api/healing-action.ts';
import { MOUNT_DELAY_MS } from '../../base/domain/diagnosis/change.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../base/domain/evidence/evidence.ts';
import { WARM_UP } from '../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import {
  BACK_OFF_MS,
  DELAY_DETECTORS,
  DRAIN_MS,
  FAILURE_DETECTORS,
  keepsPods,
  waitsForMount,
} from './credit.ts';

/** Harm must be seen this long after a recovery was due. With the delay of telemetry, that stays within 90 s. */
const MARGIN_MS = 40_000;
/** A shorter verification has its own result about as soon. */
const SHORT_WINDOW_MS = 60_000;

/** An outage comes from the watches, so it holds until they report otherwise. A shift of responses ends late. */
const harmSeenMs = ({ symptom, outage, newestSampleMs }: Evidence, nowMs: UnixMs): UnixMs =>
  symptom?.harmSeenMs ?? outage?.shift?.seenMs ?? (outage ? nowMs : newestSampleMs);

export const isCrashing = ({ detector, outage }: Evidence): boolean =>
  detector === 'CrashLoop' || outage?.reason === 'Crashing';

/** Pods that the fix has not replaced wait for the kubelet's next attempt. */
const isBackingOff = (record: HealingAction, evidence: Evidence): boolean =>
  isCrashing(evidence) && (keepsPods(record) || subjectKey(evidence) !== record.spec.workload.uid);

/** A run that has failed or was missed stays so until the next one, however good the fix was. */
const awaitsNextRun = ({ outage }: Evidence): boolean =>
  outage?.reason === 'JobFailed' || outage?.reason === 'ScheduleMissed';

/** Returns whether a fix is being verified, and a symptom has outlasted the time that the fix needs to end it. */
export const hasNotHelped = (
  record: HealingAction,
  symptoms: readonly Evidence[],
  nowMs: UnixMs,
): boolean => {
  const { spec, status } = record;
  const { initialDelay, window } = spec.limits.verify;
  if (status?.phase !== 'Verifying' || durationMs(window) < SHORT_WINDOW_MS) return false;
  const appliedMs = Date.parse(status.verification?.startedAt ?? '');
  // A Job may have its effect only as it ends.
  const settlingMs = spec.job ? 0 : appliedMs - Date.parse(status.doneAt?.at(-1) ?? '') || 0;
  const own = symptoms.filter((each) => subjectKey(each) === spec.workload.uid);
  const delayMs = (evidence: Evidence): number =>
    Math.max(
      DRAIN_MS,
      durationMs(initialDelay),
      waitsForMount(record) ? MOUNT_DELAY_MS - settlingMs : 0,
      DELAY_DETECTORS.includes(evidence.detector) ? WARM_UP.ms : 0,
      [evidence, ...own].some((each) => isBackingOff(record, each)) ? BACK_OFF_MS - settlingMs : 0,
    );
  return symptoms
    .filter((each) => !awaitsNextRun(each))
    .filter(
      ({ detector }) => FAILURE_DETECTORS.includes(detector) || DELAY_DETECTORS.includes(detector),
    )
    .some(
      (each) =>
        harmSeenMs(each, nowMs) >= Math.max(appliedMs + delayMs(each), beganAtMs(each)) + MARGIN_MS,
    );
};
