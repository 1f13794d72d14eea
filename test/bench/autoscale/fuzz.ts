// SPDX-License-Identifier: Apache-2.0
/**
 * Plays the decision with facts that lie, jump and stop, under rules drawn at random, and judges each answer
 * from the outside: by what was written, not by what the decision says of itself.
 */
import { isDeepStrictEqual } from 'node:util';
import { EMPTY_DEMAND, forecastDemand, observeDemand } from '../../../src/theory/control/demand.ts';
import type { Pace } from '../../../src/theory/control/pace.ts';
import { decideScale, NEW_SCALE, type ScaleRules } from '../../../src/theory/control/scale.ts';
import { Random } from '../../../src/theory/series/random.ts';

/** Decisions in one run. */
export const FUZZ_STEPS = 60;
const WILD = [Number.NaN, Number.POSITIVE_INFINITY, -5, 0, 1e9, 1e300, 5e-324];

const whole = (random: Random, low: number, high: number): number =>
  Math.floor(random.between(low, high + 1));

const drawPace = (random: Random): Pace => ({
  stabilizationWindowSeconds: whole(random, 0, 900),
  selectPolicy: (['Max', 'Min', 'Disabled'] as const)[whole(random, 0, 2)] ?? 'Max',
  policies: Array.from({ length: whole(random, 1, 3) }, () => ({
    type: random.uniform() < 0.5 ? ('Pods' as const) : ('Percent' as const),
    value: whole(random, 1, 150),
    periodSeconds: whole(random, 1, 1_800),
  })),
});

const drawRules = (random: Random): ScaleRules => {
  const min = whole(random, 0, 20);
  return {
    min,
    max: min + whole(random, 1, 100),
    goal: { seconds: random.between(0.01, 5), percentile: random.between(0.5, 0.999) },
    scaleUp: drawPace(random),
    scaleDown: drawPace(random),
    tolerance: random.between(0, 0.5),
    overdrawnWindowSeconds: whole(random, 0, 900),
  };
};

interface Written {
  readonly at: number;
  readonly replicas: number;
}

/** The replicas when a period began: what was written last before it. */
const startOf = (written: readonly Written[], since: number): number =>
  (written.findLast(({ at }) => at <= since) ?? written[0])?.replicas ?? 0;

/** Whether some policy (each one, with `Min`) allows a change, seen from what was written. */
const isPaced = (pace: Pace, written: readonly Written[], next: Written): boolean => {
  const before = written.at(-1)?.replicas ?? 0;
  if (next.replicas === before) return true;
  if (pace.selectPolicy === 'Disabled') return false;
  const holds = pace.policies.map(({ type, value, periodSeconds }) => {
    const start = startOf(written, next.at - periodSeconds);
    const most = type === 'Pods' ? value : (start * value) / 100;
    // A per cent of few pods still moves one, and an HPA rounds against itself: 34 % of 50 are 18.
    return Math.sign(next.replicas - before) * (next.replicas - start) <= most + 1;
  });
  return pace.selectPolicy === 'Max' ? holds.some(Boolean) : holds.every(Boolean);
};

const drawRate = (random: Random, level: number): number =>
  random.uniform() < 0.05
    ? (WILD[whole(random, 0, WILD.length - 1)] ?? 0)
    : level * Math.exp(0.3 * random.normal());

/** Infinity and NaN come back as `null`; only what has never seen a figure may hold one. */
const isKept = (state: object): boolean =>
  isDeepStrictEqual(JSON.parse(JSON.stringify(state)), state);

interface Answer {
  readonly current: number;
  readonly replicas: number;
  /** True when nothing was known, or something forbade to lower. */
  readonly mayNotFall: boolean;
}

const judge = (
  rules: ScaleRules,
  { current, replicas, mayNotFall }: Answer,
  written: readonly Written[],
  at: number,
): string | null => {
  if (!(replicas >= rules.min && replicas <= rules.max)) return `${replicas} is out of bounds`;
  if (!Number.isInteger(replicas)) return `${replicas} is no number of pods`;
  if (mayNotFall && replicas < current) return 'fewer pods without knowing';
  const pace = replicas > current ? rules.scaleUp : rules.scaleDown;
  // Where the clock was set back, nobody can say how long ago a change was.
  const isAfter = written.every((each) => each.at <= at);
  return isAfter && !isPaced(pace, written, { at, replicas }) ? 'more at once than allowed' : null;
};

/** Mostly on time; now and then twice, late, or with a clock that was set. */
const nextTime = (random: Random): number =>
  random.uniform() < 0.95 ? 10 : whole(random, -30, 4_000);

/** Plays one run. @returns what was violated, `null` when nothing was */
export const fuzzRun = (seed: number): string | null => {
  const random = new Random(seed);
  const rules = drawRules(random);
  const settings = { stepSeconds: 10, horizonSeconds: whole(random, 1, 600), coverage: 0.95 };
  let [demand, state, now] = [EMPTY_DEMAND, NEW_SCALE, 1e9];
  let level = 10 ** random.between(-2, 5);
  const written: Written[] = [{ at: now, replicas: whole(random, rules.min, rules.max) }];
  for (let step = 0; step < FUZZ_STEPS; step += 1) {
    now += nextTime(random);
    if (random.uniform() < 0.05) level *= random.between(0.1, 10);
    demand = observeDemand(demand, now, drawRate(random, level), settings);
    const current = written.at(-1)?.replicas ?? 0;
    const isBlind = random.uniform() < 0.1;
    const holds = random.uniform() < 0.1 ? ['a rollout'] : [];
    const known = isBlind ? null : forecastDemand(demand, settings);
    const capacity = {
      serviceSeconds: 10 ** random.between(-3, 1),
      concurrency: whole(random, 1, 16),
    };
    const running = current + whole(random, 0, 5);
    const decision = decideScale(
      state,
      { now, current, running, started: whole(random, 0, running), demand: known, capacity, holds },
      rules,
    );
    state = decision.state;
    const { replicas } = decision;
    const answer = { current, replicas, mayNotFall: known === null || holds.length > 0 };
    const found = judge(rules, answer, written, now);
    if (found !== null) return found;
    written.push({ at: now, replicas });
  }
  return isKept(demand) && isKept(state)
    ? null
    : 'a state that cannot be written out and read back';
};
