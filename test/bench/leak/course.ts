// SPDX-License-Identifier: Apache-2.0
/**
 * The memory of one life of a container in real time. The families of curves know no clock: here each is
 * stretched so that it takes between eight minutes and a week, and sampled as a sender would.
 */
import { Random, seedOf } from '../../../src/theory/series/random.ts';
import { type BurstyFamily, drawBurstyCourse, isBursty } from './bursty.ts';
import { drawTrace, type Family, type Life, POSITIVE, type Trace } from './families.ts';

const MINUTE_MS = 60_000;
const SHORTEST_MS = 8 * MINUTE_MS;
const LONGEST_MS = 7 * 24 * 60 * MINUTE_MS;
const SAMPLE_INTERVALS_MS = [10_000, 15_000, 30_000, 60_000] as const;
/** Noise does the rest. */
const FULL = 0.995;
/** Memory that has grown by this share of the limit has visibly grown. */
const VISIBLE = 0.05;
/** A change between two points of a curve that is larger is a jump, not a slope. */
const JUMP = 0.05;

/** Families whose memory reaches the limit: the others grow for months. */
export const LEAKING = POSITIVE.filter((family) => family !== 'P_slow');

/** One life, from its start to its end. */
export interface Course {
  readonly family: Family | BurstyFamily;
  readonly leaks: boolean;
  readonly sampleMs: number;
  /** Until the container is out of memory; of one that does not leak, until nobody looks any more. */
  readonly lengthMs: number;
  /** When it had visibly grown; Infinity: never. */
  readonly visibleMs: number;
  readonly readyAfterMs: number;
  /** Memory as a share of the limit. */
  memory(ageMs: number): number;
  /** Requests between two ages. */
  requests(fromMs: number, toMs: number): number;
}

const logBetween = (random: Random, low: number, high: number): number =>
  Math.exp(random.between(Math.log(low), Math.log(high)));

/**
 * The point from which the leak of a life has visibly grown, and more than once: of a single jump nobody can tell whether
 * another will follow. What a start-up or the load adds is no growth of the leak.
 */
const visiblyGrown = ({ leaked }: Trace, { from, to }: Life): number => {
  for (let i = from + 1; i < to; i += 1) {
    if (leaked[i]! >= VISIBLE && leaked[i]! > leaked[i - 1]! && leaked[i - 1]! > 0) return i;
  }
  return to - 1;
};

/** Draws the curve of a family again until it has a life to show: a leak must run out of memory. */
const drawLife = (family: Family, seed: number): { trace: Trace; life: Life } => {
  for (let again = 0; ; again += 1) {
    const trace = drawTrace(family, 'hard', seed + again * 1_000_003);
    const life = trace.lives.find(({ oom }) => oom || !trace.positive);
    if (life !== undefined) return { trace, life };
  }
};

/** Draws one life of a family. */
export const drawCourse = (family: Course['family'], seed: number): Course => {
  if (isBursty(family)) return drawBurstyCourse(family, seed);
  const random = new Random(seedOf(`course/${family}/${seed}`));
  const { trace, life } = drawLife(family, seed);
  const whole = trace.memory.slice(life.from, life.to);
  const full = trace.positive ? whole.findIndex((share) => share >= FULL) : -1;
  const points = full < 0 ? whole : whole.slice(0, full + 1);
  const lengthMs = logBetween(random, SHORTEST_MS, LONGEST_MS);
  const unitMs = lengthMs / (points.length - 1);
  // A limit is chosen for what a program needs: what does not leak uses between 40 % and 95 % of it.
  const scale = trace.positive ? 1 : random.between(0.4, 0.95) / Math.max(...points);
  const noise = random.between(0.0005, 0.003);
  return {
    family,
    leaks: trace.positive,
    sampleMs: SAMPLE_INTERVALS_MS[Math.floor(random.uniform() * SAMPLE_INTERVALS_MS.length)]!,
    lengthMs,
    visibleMs: trace.positive
      ? (visiblyGrown(trace, life) - life.from) * unitMs
      : Number.POSITIVE_INFINITY,
    readyAfterMs: logBetween(random, 1_000, 60_000),
    memory: (ageMs) => {
      const place = Math.min(points.length - 1, ageMs / unitMs);
      const before = points[Math.floor(place)]!;
      const after = points[Math.ceil(place)]!;
      const share = Math.abs(after - before) > JUMP ? 0 : place % 1;
      const exact = scale * (before + (after - before) * share);
      return Math.max(0.005, exact + noise * random.normal());
    },
    requests: (fromMs, toMs) => {
      const rate = trace.requests[life.from + Math.floor(fromMs / unitMs)] ?? 0;
      // As many an hour as the family says, whatever the stretch.
      return Math.round((rate * (toMs - fromMs)) / MINUTE_MS);
    },
  };
};
