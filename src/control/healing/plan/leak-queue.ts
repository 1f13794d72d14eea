// SPDX-License-Identifier: Apache-2.0
/**
 * Schedules the restarts of replicas that leak together. They are replaced one at a time, so the first pod may have to
 * be restarted before it is due, or the last one would be OOMKilled while it waits for its turn.
 *
 * `paceOf` estimates how fast the restarts can follow each other, and `scheduleOf` compares that with the time left.
 */

import { detectorOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import { DEFAULT_BUDGET, limitsFor } from '../../../api/limits.ts';
import type { ActionSummary, Plan } from '../../../base/domain/actions/healing.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { at } from '../../../kubernetes/objects/raw-json.ts';
import { allowedAtMs, isExcepted } from '../../safety/leak-exceptions.ts';
import type { Pace, PlanInput, PlannedLeak } from './remedy.ts';

/** The time that the guards and the writes of one restart take. */
const OVERHEAD_MS = 5_000;
/**
 * To make time for cooldowns, a pod is restarted early by at most this share of its memory limit, since its growth may
 * still end.
 */
const EARLY_SHARE = 0.03;
/** The last pod should be replaced this long before its earliest likely OOM kill. */
const MARGIN_MS = 10_000;

/**
 * Returns whether Homeostat may choose when to act: the user has set neither `horizon` nor `resolution` on the trigger.
 */
export const hasDefaultTiming = ({ spec }: HealingPolicy, { diagnosis }: Plan): boolean =>
  spec.triggers
    .filter(({ name }) => name === diagnosis.evidence.trigger.trigger)
    .map((each) => detectorOf(each).params)
    .every((params) => (at(params, 'horizon') ?? at(params, 'resolution')) === undefined);

interface PaceFacts extends Pick<PlanInput, 'policy' | 'nowMs'> {
  /** The pods of the workload. */
  readonly pods: readonly ObservedPod[];
  /** All HealingActions of the namespace. */
  readonly records: readonly ActionSummary[];
  /** The restart may evict the pod before its replacement is Ready. The default limits apply only to such restarts. */
  readonly mayEvictFirst: boolean;
}

/**
 * Estimates how long one restart takes: as long as the fastest start of a pod or the last replacement, whichever is
 * longer. The fastest start is used because a pod that was unready in between seems to have started slowly.
 */
const turnMsOf = (
  plan: Plan,
  pods: readonly ObservedPod[],
  history: readonly ActionSummary[],
): number => {
  const fastestStartMs = pods.reduce(
    (least, { readySinceMs, facts }) =>
      Math.min(least, (readySinceMs ?? Infinity) - facts.createdAtMs),
    plan.diagnosis.evidence.measures['replacementMs'] ?? 0,
  );
  const last = history
    .filter(({ replacedAtMs }) => replacedAtMs !== null)
    .sort((a, b) => a.createdAtMs - b.createdAtMs)
    .at(-1);
  const lastReplacementMs = (last?.replacedAtMs ?? 0) - (last?.actedAtMs ?? 0);
  return OVERHEAD_MS + Math.max(fastestStartMs, lastReplacementMs);
};

/**
 * Returns whether an action is a request to skip the cooldown that has neither acted nor ended, or that was made in the
 * pod's lifetime and rejected.
 */
const isCooldownRequest = (record: ActionSummary, podCreatedAtMs: number): boolean => {
  if (!record.exceptions?.includes('Cooldown')) return false;
  if (record.phase === 'Rejected') return record.createdAtMs > podCreatedAtMs;
  return (record.finishedAtMs ?? record.actedAtMs) === null;
};

/**
 * Returns the pause between two restarts that the default cooldowns and budget demand. A limit that the user has set
 * counts as 0 here, because Homeostat asks for exceptions only from its own defaults.
 */
const defaultPauseMs = ({ spec: { safety } }: HealingPolicy, podCount: number): number => {
  const limits = limitsFor(safety, true);
  const cooldownsMs = (['perTarget', 'perAction'] as const).map((field) =>
    safety.cooldown[field] ? 0 : durationMs(limits[field].value),
  );
  // With more pods than the budget allows at once, the restarts have to be spread over its window.
  const exceedsDefaultBudget = !safety.budgets && podCount > DEFAULT_BUDGET.max;
  const budgetMs = exceedsDefaultBudget
    ? durationMs(DEFAULT_BUDGET.window) / DEFAULT_BUDGET.max
    : 0;
  return Math.max(...cooldownsMs, budgetMs);
};

/**
 * Returns how fast the pods of a plan's workload can be replaced. The result is `limited` only if restarts evict the
 * pod first, and no approved exception from the cooldown covers the pod.
 */
export const paceOf = (
  plan: Plan,
  { policy, nowMs, pods, records, mayEvictFirst }: PaceFacts,
): Pace => {
  const history = records.filter(({ workloadUid }) => workloadUid === plan.target.workload.uid);
  const pod = pods.find(({ facts }) => facts.uid === plan.target.pod.uid);
  const createdAtMs = pod?.facts.createdAtMs ?? nowMs;
  const pace = {
    turnMs: turnMsOf(plan, pods, history),
    isAsked: history.some((record) => isCooldownRequest(record, createdAtMs)),
  };
  // The caller's `mayEvictFirst` relies on an early check, and a leak that is already due when it is detected has had
  // none. But the approval request for its first pod shows whether restarts evict first.
  const evictsFirst =
    mayEvictFirst ||
    history.some(({ phase, disrupts }) => phase === 'AwaitingApproval' && disrupts);
  if (!evictsFirst || isExcepted('Cooldown', history, { createdAtMs }, nowMs)) return pace;
  const pauseMs = defaultPauseMs(policy, pods.length);
  const waitMs = allowedAtMs(plan, policy.spec.safety, records, nowMs) - nowMs;
  return { ...pace, limited: { waitMs, pauseMs } };
};

export interface Schedule {
  /** The pod to restart now, although it is not due, so that the pods behind it get their turns in time. */
  readonly early?: PlannedLeak | undefined;
  /** The first pod that would be OOMKilled while it waits for the default limits. */
  readonly late?: PlannedLeak | undefined;
}

/**
 * Returns the time until the OOM kill, as of now. Evidence that is not due is reported only once a minute, so its age
 * is subtracted. The estimate already allows for an age of two sample intervals, so only the rest counts.
 */
const timeLeftMs = ({ timeToOomMs, plan }: PlannedLeak, nowMs: number): number => {
  const { newestSampleMs, sampleIntervalMs } = plan.diagnosis.evidence;
  const extraAgeMs = nowMs - newestSampleMs - 2 * (sampleIntervalMs || 0);
  return timeToOomMs - Math.max(0, extraAgeMs);
};

/**
 * Plays the restarts of a queue through, and says whether the first must begin now, or a pod would not get its turn in
 * time. The result is empty if neither is so, and for a dry run.
 * @param queue the leaking pods of one workload that are not being replaced, in the order of their turns
 */
export const scheduleOf = (
  queue: readonly PlannedLeak[],
  { policy, nowMs, paceOf: readPace }: PlanInput,
): Schedule => {
  const [first, ...later] = queue;
  if (!first?.plan.live || readPace === undefined) return {};
  const { turnMs, limited, isAsked } = readPace(first.plan);
  const mayStartEarly = hasDefaultTiming(policy, first.plan);
  /** How long the first pod can wait, if a restart begins every `stepMs` and each later pod needs `neededMs` left. */
  const slackMs = (stepMs: number, neededMs: number): number =>
    later.reduce(
      (least, leak, index) =>
        Math.min(least, timeLeftMs(leak, nowMs) - neededMs - (index + 1) * stepMs),
      Infinity,
    );

  // Without limits, each restart follows the previous one at once.
  if (limited === undefined)
    return mayStartEarly && slackMs(turnMs, turnMs + MARGIN_MS) <= 0 ? { early: first } : {};

  const {
    limitBytes = 0,
    replacementMs = 0,
    slopeBytesPerSecond = Infinity,
  } = first.plan.diagnosis.evidence.measures;
  const stepMs = Math.max(turnMs, limited.pauseMs);
  // The time in which the first pod grows by `EARLY_SHARE` of its limit.
  const maxEarlyMs = mayStartEarly ? (1_000 * EARLY_SHARE * limitBytes) / slopeBytesPerSecond : 0;
  const untilEarliestStartMs = first.timeToOomMs - first.horizonMs - maxEarlyMs;
  const untilFirstTurnMs = Math.max(limited.waitMs, untilEarliestStartMs);
  // Even if the first pod starts as early as it may, this pod's turn would come too late to replace it before its kill.
  // It counts only if the limits are what it waits for, since an exception from them would not help otherwise.
  const late = queue.find((leak, index) => {
    const waitsForLimits = limited.waitMs + index * limited.pauseMs > 0;
    const untilTurnMs = untilFirstTurnMs + index * stepMs;
    return waitsForLimits && untilTurnMs > timeLeftMs(leak, nowMs) - replacementMs;
  });
  // One request for an exception is enough, and a rejected one is not repeated.
  if (late !== undefined) return isAsked ? {} : { late };
  const mustStartNow = untilEarliestStartMs <= 0 && slackMs(stepMs, first.horizonMs) <= 0;
  return mustStartNow ? { early: first } : {};
};
