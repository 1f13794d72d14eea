// SPDX-License-Identifier: Apache-2.0
/**
 * How many replicas there should be: up at once, down slowly and only on fresh figures.
 *
 *     expected demand hardly fits any more ──► raised until the upper bound fits
 *     requests queue, and there are savings ──► raised to work the queue off
 *     upper bound of the whole window fits into clearly less ──► lowered, with a reserve
 *     anything else ──► held
 *
 * Between the two lies the margin of the forecast, which absorbs most changes without a new pod: an (s, S)
 * rule. The allowance (`allowance.ts`) caps both; while it is overdrawn, pods go sooner and no reserve stays.
 *
 * Source: Scarf, "The optimality of (S, s) policies in the dynamic inventory problem" (1960).
 */
import { type Allowance, account, affordablePods, isOverdrawnBy } from './allowance.ts';
import type { DemandForecast } from './demand.ts';
import { type Change, type Pace, paceLimit, withChange } from './pace.ts';
import { type LatencyGoal, type PodCapacity, podsFor } from './queue.ts';
import { REACTIVE_WINDOW_SECONDS, UTILIZATION } from './reactive.ts';

/** What a user sets. */
export interface ScaleRules {
  readonly min: number;
  readonly max: number;
  readonly goal: LatencyGoal;
  readonly scaleUp: Pace;
  readonly scaleDown: Pace;
  /** Share by which the need must have fallen before replicas go; as much stays in reserve. */
  readonly tolerance: number;
  /** The scale-down window while the allowance is overdrawn, if it is shorter than that of `scaleDown`. */
  readonly overdrawnWindowSeconds: number;
  /** The pace of a surge, and the scale-down window of the forecast while one is possible. Missing: there are none. */
  readonly surge?: {
    readonly scaleUp: Pace;
    readonly scaleDown: Pace;
    readonly windowSeconds: number;
    readonly isCostLimited?: boolean | undefined;
  };
}

/** Least time between a change and the next one down. */
export const SCALE_DOWN_DELAY_SECONDS = 15;

/** Pods are added when less than this share of the forecast's margin is left. */
const LEAST_MARGIN = 0.3;
/** An overload leaves a queue behind: pods are added for this multiple of the demand, to work it off. */
const CATCH_UP = 1.5;
/**
 * While requests queue, savings pay for this multiple of the expected demand. The queue grows until new pods serve, and
 * only the pods beyond the demand shorten it: with as many again, it goes about as fast as it came.
 */
const FAST_CATCH_UP = 2;

/** Adds at most 4 pods or as many as there are, and removes any number, in 15 s: the defaults of an HPA. */
const usualPolicies = (pods: number): Pace['policies'] => [
  { type: 'Pods', value: pods, periodSeconds: 15 },
  { type: 'Percent', value: 100, periodSeconds: 15 },
];

/** What holds where a user sets nothing. */
export const USUAL_RULES = {
  scaleUp: { stabilizationWindowSeconds: 0, selectPolicy: 'Max', policies: usualPolicies(4) },
  scaleDown: { stabilizationWindowSeconds: 600, selectPolicy: 'Max', policies: usualPolicies(4) },
  tolerance: 0.15,
  overdrawnWindowSeconds: REACTIVE_WINDOW_SECONDS,
} as const satisfies Partial<ScaleRules>;

/** What is known at a moment; `null`: not known, or too old. */
export interface ScaleFacts {
  readonly now: number;
  /** The replicas, or the floor, that the last decision left. */
  readonly current: number;
  /** The replicas of the workload; an autoscaler may run more than a floor. */
  readonly running: number;
  /** Pods of a surge, which those two leave out. */
  readonly surging?: number;
  /** `current` is the minimum of an autoscaler. */
  readonly isFloor?: boolean;
  /** The pods that are no longer starting. */
  readonly started: number;
  readonly demand: DemandForecast | null;
  readonly capacity: PodCapacity | null;
  /** Why replicas must not go now: a rollout, pods that do not start, an open incident. */
  readonly holds: readonly string[];
}

/** What is kept between decisions. */
export interface ScaleState {
  readonly changes: readonly Change[];
  /** Since when the need is known without a break; `null`: it is not known now. */
  readonly since: number | null;
  /** Since when the expected demand has not fitted; `null`: it fits. */
  readonly shortSince: number | null;
  /** Needs within the window, each higher than all that came after it; the highest first. */
  readonly needs: readonly { readonly at: number; readonly pods: number }[];
  /** `null`: no demand has been known yet. */
  readonly allowance: Allowance | null;
  /** While pods of a surge run: the replicas before it, and when it was first and last seen. */
  readonly surged?: { readonly from: number; readonly since: number; readonly last: number };
}

/** Before any decision. */
export const NEW_SCALE: ScaleState = {
  changes: [],
  since: null,
  shortSince: null,
  needs: [],
  allowance: null,
};

/** Pods that each step asked for. */
export interface Asked {
  readonly present: number;
  readonly expected: number;
  readonly upper: number;
  /** The highest need within the window, as far as the allowance covered it. */
  readonly recent: number;
}

/** What decided. */
export type Decider =
  | 'expected demand'
  | 'fallen demand'
  | 'nothing to change'
  | 'window not over'
  | 'data missing'
  | 'queue'
  | 'queue gone'
  | 'hold'
  | 'allowance'
  | 'pace'
  | 'bounds';

/** One decision. */
export interface ScaleDecision {
  readonly state: ScaleState;
  readonly replicas: number;
  readonly by: Decider;
  /** `null`: demand or capacity are not known. */
  readonly asked: Asked | null;
}

const withNeed = (
  needs: ScaleState['needs'],
  at: number,
  pods: number,
  windowSeconds: number,
): ScaleState['needs'] => [
  ...needs.filter((need) => need.at > at - windowSeconds && need.pods > pods),
  { at, pods },
];

/** What the needs come to within the allowance. */
interface Afforded {
  /** Pods below which more are added, and how many there are then. */
  readonly least: number;
  readonly upper: number;
  /** Pods that stay when some are removed. */
  readonly lowered: number;
  readonly windowSeconds: number;
}

const wanted = (
  { current, holds, now }: ScaleFacts,
  { upper, lowered, windowSeconds }: Afforded,
  { tolerance, scaleUp }: ScaleRules,
  { since, shortSince }: { readonly since: number; readonly shortSince: number | null },
): readonly [replicas: number, by: Decider] => {
  if (shortSince !== null) {
    const hasLasted = now - shortSince >= scaleUp.stabilizationWindowSeconds;
    return hasLasted ? [upper, 'expected demand'] : [current, 'window not over'];
  }
  if (lowered > current * (1 - tolerance)) return [current, 'nothing to change'];
  // What was needed before the first figure is not known.
  if (now - since < windowSeconds) return [current, 'window not over'];
  return holds.length > 0 ? [current, 'hold'] : [lowered, 'fallen demand'];
};

/** Pods beyond those that this rule would keep are there for another reason, such as a rollout, and cost no allowance. */
const heldOf = ({ needs }: ScaleState, current: number, { tolerance, min }: ScaleRules): number => {
  const kept = Math.ceil(((needs[0]?.pods ?? 0) * (1 + tolerance)) / (1 - tolerance));
  return Math.min(current, Math.max(min, kept));
};

/** Turns the demand into pods, and books the time since the last decision. */
const afford = (
  state: ScaleState,
  { now, current, running, started, surging, isFloor }: ScaleFacts,
  { demand, capacity }: { readonly demand: DemandForecast; readonly capacity: PodCapacity },
  rules: ScaleRules,
): Pick<ScaleState, 'needs' | 'allowance'> & { asked: Asked; afforded: Afforded } => {
  // One more than there may be tells that the bound decided.
  const podsOf = (rate: number): number => podsFor(rate, capacity, rules.goal, rules.max + 1);
  const [needed, expected] = [podsOf(demand.present), podsOf(demand.expected)];
  const busy = (demand.present * capacity.serviceSeconds) / capacity.concurrency;
  const load = { now, busy, needed, horizonSeconds: demand.horizonSeconds };
  const held = heldOf(state, current, rules);
  const allowance = account(state.allowance, { ...load, held, running, surging, isFloor }, rules);
  const isOverloaded = needed > Math.max(current, running);
  const catchUp = CATCH_UP * demand.present;
  // Where savings are short, a steady number of pods is the better use of them.
  const isFast = busy > started && !isOverdrawnBy(allowance, podsOf(catchUp));
  const fast = isFast ? FAST_CATCH_UP * demand.expected : 0;
  const forecast = podsOf(Math.max(demand.upper, isOverloaded ? catchUp : 0, fast));
  // An HPA skips its metrics in the sync in which a floor overtakes it, so that floor must not be lower than its own step.
  const isOvertaking = running > current && forecast > running;
  const bound = Math.max(
    forecast,
    isOvertaking ? Math.min(rules.max, Math.ceil(busy / UTILIZATION)) : 0,
  );
  const due = demand.voice === 'yesterday' ? expected : needed;
  const most = affordablePods(allowance, { needed, due, current });
  const isOverdrawn = isOverdrawnBy(allowance, held);
  const usualSeconds = rules.scaleDown.stabilizationWindowSeconds;
  const windowSeconds = isOverdrawn
    ? Math.min(usualSeconds, rules.overdrawnWindowSeconds)
    : usualSeconds;
  const least = podsOf(
    Math.max(fast, demand.expected + LEAST_MARGIN * (demand.upper - demand.expected)),
  );
  const upper = Math.min(most, bound);
  const needs = withNeed(state.needs, now, upper, windowSeconds);
  const recent = needs[0]?.pods ?? upper;
  const lowered = isOverdrawn ? recent : Math.round(recent * (1 + rules.tolerance));
  return {
    needs,
    allowance,
    asked: { present: needed, expected, upper: bound, recent },
    afforded: { least: Math.min(most, least), upper, lowered, windowSeconds },
  };
};

/** Keeps a wish within pace and bounds; the bounds come last, and hold whatever else is true. */
export const allowed = (
  wish: number,
  { current, now }: ScaleFacts,
  { min, max, scaleUp, scaleDown }: ScaleRules,
  changes: readonly Change[],
): readonly [replicas: number, by: Decider | null] => {
  const past = { current, changes, now };
  const paced =
    wish > current
      ? Math.min(wish, paceLimit(scaleUp, 1, past))
      : Math.max(wish, paceLimit(scaleDown, -1, past));
  const replicas = Math.min(max, Math.max(min, paced));
  if (replicas !== paced) return [replicas, 'bounds'];
  return [replicas, paced === wish ? null : 'pace'];
};

/** Decides once; call it after each figure. */
export const decideScale = (
  state: ScaleState,
  facts: ScaleFacts,
  rules: ScaleRules,
): ScaleDecision => {
  const { now, current, demand, capacity } = facts;
  const decide = (
    [wish, by]: readonly [number, Decider],
    asked: Asked | null,
    kept: Omit<ScaleState, 'changes'>,
  ): ScaleDecision => {
    const [replicas, limit] = allowed(wish, facts, rules, state.changes);
    const changes = withChange(state.changes, { at: now, by: replicas - current });
    return { state: { ...kept, changes }, replicas, by: limit ?? by, asked };
  };
  if (demand === null || capacity === null) {
    return decide([current, 'data missing'], null, { ...NEW_SCALE, allowance: state.allowance });
  }
  const { asked, afforded, ...booked } = afford(state, facts, { demand, capacity }, rules);
  const shortSince = afforded.least > current ? Math.min(state.shortSince ?? now, now) : null;
  const kept = { ...booked, since: state.since ?? now, shortSince };
  const [wish, by] = wanted(facts, afforded, rules, kept);
  const isCapped = wish >= afforded.upper && wish < Math.min(asked.expected, rules.max);
  return decide([wish, isCapped ? 'allowance' : by], asked, kept);
};
