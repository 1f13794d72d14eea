// SPDX-License-Identifier: Apache-2.0
/** Replicas that leak together are replaced one at a time, so the last one decides when the first has to go. Pure. */
import { detectorOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import { DEFAULT_BUDGET, limitsFor } from '../../../api/limits.ts';
import type { ActionSummary, Plan } from '../../../base/domain/actions/healing.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import type { ObservedPod } from '../../../kubernetes/objects/pod-facts.ts';
import { at } from '../../../kubernetes/objects/raw-json.ts';
import { allowedAtMs, isExcepted } from '../../safety/leak-exceptions.ts';
import type { Pace, PlanInput, PlannedLeak } from './remedy.ts';

/** For the guards and the writes of one restart. */
const OVERHEAD_MS = 5_000;
/** To wait out cooldowns, a pod goes early by at most this share of its limit. Its growth may yet end. */
const EARLY_SHARE = 0.03;
/** The last pod is to be gone this long before the earliest likely kill. */
const MARGIN_MS = 10_000;

/** A user who has set a time has said when to act. */
export const choosesTime = ({ spec }: HealingPolicy, { diagnosis }: Plan): boolean =>
  spec.triggers
    .filter(({ name }) => name === diagnosis.evidence.trigger.trigger)
    .map((each) => detectorOf(each).params)
    .every((params) => (at(params, 'horizon') ?? at(params, 'resolution')) === undefined);

interface PaceFacts extends Pick<PlanInput, 'policy' | 'nowMs'> {
  readonly pods: readonly ObservedPod[];
  /** Those of the namespace. */
  readonly records: readonly ActionSummary[];
  readonly mayEvictFirst: boolean;
}

export const paceOf = (
  plan: Plan,
  { policy, nowMs, pods, records, mayEvictFirst }: PaceFacts,
): Pace => {
  const { safety } = policy.spec;
  const own = records.filter(({ workloadUid }) => workloadUid === plan.target.workload.uid);
  const createdAtMs =
    pods.find(({ facts }) => facts.uid === plan.target.pod.uid)?.facts.createdAtMs ?? nowMs;
  const readyMs = pods.reduce(
    (least, { readySinceMs, facts }) =>
      Math.min(least, (readySinceMs ?? Infinity) - facts.createdAtMs),
    plan.diagnosis.evidence.measures['replacementMs'] ?? 0,
  );
  const last = own
    .filter(({ replacedAtMs }) => replacedAtMs !== null)
    .sort((a, b) => a.createdAtMs - b.createdAtMs)
    .at(-1);
  const pace = {
    turnMs: OVERHEAD_MS + Math.max(readyMs, (last?.replacedAtMs ?? 0) - (last?.actedAtMs ?? 0)),
    isAsked: own.some(
      (each) =>
        each.exceptions?.includes('Cooldown') &&
        (each.phase === 'Rejected'
          ? each.createdAtMs > createdAtMs
          : (each.finishedAtMs ?? each.actedAtMs) === null),
    ),
  };
  // A leak that is due when it is found has had no early check, but the request for its first pod shows the order.
  const evictsFirst =
    mayEvictFirst || own.some(({ phase, disrupts }) => phase === 'AwaitingApproval' && disrupts);
  if (!evictsFirst || isExcepted('Cooldown', own, { createdAtMs }, nowMs)) return pace;
  const limits = limitsFor(safety, true);
  const pauseMs = Math.max(
    ...(['perTarget', 'perAction'] as const).map((field) =>
      safety.cooldown[field] ? 0 : durationMs(limits[field].value),
    ),
    safety.budgets || pods.length <= DEFAULT_BUDGET.max
      ? 0
      : durationMs(DEFAULT_BUDGET.window) / DEFAULT_BUDGET.max,
  );
  return {
    ...pace,
    limited: { waitMs: allowedAtMs(plan, safety, records, nowMs) - nowMs, pauseMs },
  };
};

export interface Schedule {
  /** It has to go now for the sake of later pods. */
  readonly early?: PlannedLeak | undefined;
  /** The first that the default limits would leave to be killed. */
  readonly late?: PlannedLeak | undefined;
}

/** @param queue the leaking pods of one workload that are not being replaced, in the order of their turns */
export const scheduleOf = (
  queue: readonly PlannedLeak[],
  { policy, nowMs, paceOf: readPace }: PlanInput,
): Schedule => {
  const [first] = queue;
  if (!first?.plan.live || readPace === undefined) return {};
  const { turnMs, limited, isAsked } = readPace(first.plan);
  // Evidence that is not due is reported only once a minute. An estimate allows for the usual age of its samples.
  const leftMs = ({
    timeToOomMs,
    plan: {
      diagnosis: { evidence },
    },
  }: PlannedLeak): number =>
    timeToOomMs -
    Math.max(0, nowMs - evidence.newestSampleMs - 2 * (evidence.sampleIntervalMs || 0));
  /** How long the first can wait, if each later pod is to begin with this much time left. */
  const slackMs = (stepMs: number, neededMs: number): number =>
    queue
      .slice(1)
      .reduce(
        (ms, each, index) => Math.min(ms, leftMs(each) - neededMs - (index + 1) * stepMs),
        Infinity,
      );
  const isFree = choosesTime(policy, first.plan);
  if (limited === undefined)
    return isFree && slackMs(turnMs, turnMs + MARGIN_MS) <= 0 ? { early: first } : {};
  const {
    limitBytes = 0,
    replacementMs = 0,
    slopeBytesPerSecond = Infinity,
  } = first.plan.diagnosis.evidence.measures;
  const stepMs = Math.max(turnMs, limited.pauseMs);
  const earlyMs = isFree ? (1_000 * EARLY_SHARE * limitBytes) / slopeBytesPerSecond : 0;
  const soonestMs = first.timeToOomMs - first.horizonMs - earlyMs;
  const beginMs = Math.max(limited.waitMs, soonestMs);
  const late = queue.find(
    (each, index) =>
      limited.waitMs + index * limited.pauseMs > 0 &&
      beginMs + index * stepMs > leftMs(each) - replacementMs,
  );
  if (late !== undefined) return isAsked ? {} : { late };
  return soonestMs <= 0 && slackMs(stepMs, first.horizonMs) <= 0 ? { early: first } : {};
};
