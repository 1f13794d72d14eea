// SPDX-License-Identifier: Apache-2.0
/**
 * Whether a recovery followed an action. A verification takes minutes, so a symptom that is gone at its end may have
 * ended for any reason. The results of HealingActions and the outcomes of Incidents share this rule. Pure.
 */

import type { HealingAction } from '../../api/healing-action.ts';
import type { IncidentProblem } from '../../api/incident-problems.ts';
import { isUncredited } from '../../base/domain/actions/action-result.ts';
import {
  changeText,
  isHomeostatChange,
  MOUNT_DELAY_MS,
  type ObservedChange,
} from '../../base/domain/diagnosis/change.ts';
import { UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import { WARM_UP } from '../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs, humanDuration } from '../../base/domain/text/duration.ts';
import { restoredConfigMaps } from '../../kubernetes/objects/healing-action.ts';

/** Requests in flight still time out after a fix, and old pods drain. */
export const DRAIN_MS = 30_000;
/** The longest back-off of the kubelet. */
export const BACK_OFF_MS = 300_000;
/** Where the end of a symptom was not seen, its detector may have fired for this much longer. */
const DETECTOR_LAG_MS = 120_000;
/** The precision of an end. */
const SLACK_MS = 10_000;
/** A change that is followed by the recovery within this time explains it too. */
const PROMPT_MS = 60_000;

const POD_DETECTORS = [UNAVAILABLE, 'CrashLoop'];
export const DELAY_DETECTORS = ['Latency', 'SlowQuery'];
export const FAILURE_DETECTORS = [...POD_DETECTORS, 'ErrorRate'];
/** The other detectors, such as that of alerts, may fire for any time after a fault. */
const TIMELY = [...FAILURE_DETECTORS, ...DELAY_DETECTORS, 'Deadlock', 'Livelock'];

export interface CreditFacts {
  /** The detector that found the symptom. */
  readonly detector: string;
  /** Those of the workload that had it. */
  readonly problems: readonly IncidentProblem[];
  readonly changes: readonly ObservedChange[];
  /** One process has watched since the action, so a late all-clear is not due to its absence. */
  readonly wasWatched: boolean;
  /** When the next fixes of its Incident were applied. */
  readonly laterFixesMs?: readonly UnixMs[];
}

export type NoCredit =
  | { readonly kind: 'early' }
  | { readonly kind: 'late'; readonly afterMs: number }
  | { readonly kind: 'contested'; readonly change: ObservedChange };

export const waitsForMount = (action: HealingAction): boolean =>
  (restoredConfigMaps(action).length > 0 || action.spec.revert?.helm !== undefined) &&
  action.spec.intents.every(({ verb }) => verb !== 'restart');

/** Returns whether an action leaves the pods of its workload in place, so that one that crashes waits for the kubelet. */
export const keepsPods = ({ spec: { revert, intents, workload } }: HealingAction): boolean =>
  revert === undefined
    ? intents.some(({ verb }) => verb === 'createJob' || verb === 'resize')
    : intents.every(({ preconditions }) => preconditions.uid !== workload.uid);

/** How much longer than a restart an action may take to end a problem. */
const extraMs = (action: HealingAction, { detector }: IncidentProblem): number => {
  const warmUpMs = DELAY_DETECTORS.includes(detector) ? WARM_UP.ms : 0;
  if (action.spec.revert === undefined && !keepsPods(action)) return warmUpMs;
  // Pods that were not replaced wait for a mounted file, or for their next start.
  const mountMs = waitsForMount(action) ? MOUNT_DELAY_MS : 0;
  return warmUpMs + mountMs + (POD_DETECTORS.includes(detector) ? BACK_OFF_MS : 0);
};

/** Most of the proof of its end is older than the action. A container that has not crashed again yet proves nothing. */
const endedBefore = (
  actedMs: UnixMs,
  { detector, endedAt = '', lastTransitionTime }: IncidentProblem,
): boolean =>
  detector !== 'CrashLoop' &&
  actedMs - Date.parse(endedAt) > Math.max(SLACK_MS, Date.parse(lastTransitionTime) - actedMs);

/** A comparison of releases ends with the new pods, even if the failures go on. */
const decidingIn = ({ detector, problems }: CreditFacts): readonly IncidentProblem[] => {
  const ended = problems.filter(
    (each) => each.state !== 'Firing' && TIMELY.includes(each.detector),
  );
  const own = ended.filter((each) => each.detector === detector);
  const failures = ended.filter((each) => FAILURE_DETECTORS.includes(each.detector));
  return [own, failures].find(({ length }) => length > 0) ?? ended;
};

const mayFix = (change: ObservedChange): boolean =>
  !isHomeostatChange(change) &&
  change.kind !== 'Node' &&
  (change.kind !== 'Replicas' || change.fields[0]?.from === '0');

/** Says why a recovery does not count for an action; `undefined`: nothing speaks against it. */
export const whyNoCredit = (action: HealingAction, facts: CreditFacts): NoCredit | undefined => {
  const { actedAt = '', verification, finishedAt = '' } = action.status ?? {};
  const { problems, changes, wasWatched } = facts;
  if (problems.length > 0 && problems.every((each) => endedBefore(Date.parse(actedAt), each)))
    return { kind: 'early' };
  const completedMs = Date.parse(verification?.startedAt ?? finishedAt);
  return decidingIn(facts).flatMap((problem): NoCredit | [] => {
    const { endedAt, lastTransitionTime } = problem;
    if (endedAt === undefined && !wasWatched) return [];
    const endedMs = Date.parse(endedAt ?? lastTransitionTime);
    const lastedMs = endedMs - completedMs - (endedAt === undefined ? DETECTOR_LAG_MS : 0);
    const delayMs = Math.max(DRAIN_MS, durationMs(action.spec.limits.verify.initialDelay));
    const tookNextFix = facts.laterFixesMs?.some(
      (ms) => ms > completedMs && ms < endedMs + SLACK_MS,
    );
    if (tookNextFix || lastedMs > delayMs + DRAIN_MS + extraMs(action, problem))
      return { kind: 'late', afterMs: endedMs - completedMs };
    const fromMs = Math.max(completedMs + SLACK_MS, endedMs - PROMPT_MS);
    const change = changes.findLast(
      (each) => mayFix(each) && each.atMs > fromMs && each.atMs <= endedMs + SLACK_MS,
    );
    return change && lastedMs > DRAIN_MS ? { kind: 'contested', change } : [];
  })[0];
};

/** @param action such as "the restart" */
export const noCreditText = (why: NoCredit, action: string): string => {
  if (why.kind === 'early') return `the symptom had ended before ${action}`;
  return why.kind === 'late'
    ? `the symptom went on for ${humanDuration(why.afterMs)} after ${action}`
    : `the symptom went on after ${action}, until ${changeText(why.change)}`;
};

/** Returns whether the verification of an action has found that the recovery did not follow it. */
export const wasDeniedCredit = ({ status }: HealingAction): boolean =>
  status !== undefined && isUncredited(status);
