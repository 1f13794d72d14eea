// SPDX-License-Identifier: Apache-2.0
/**
 * The demand that autoscalers are measured on: recorded, and drawn from families. What constants were chosen on
 * is never reported: it has other seeds, other times or other systems.
 */
import { readFileSync } from 'node:fs';
import type { PodModel } from '../../../src/offline/simulate/scaling/service.ts';
import { ratesOf, readTrace } from '../../../src/offline/simulate/scaling/trace/read-trace.ts';
import type { LatencyGoal } from '../../../src/theory/control/queue.ts';
import { Random } from '../../../src/theory/series/random.ts';

/** What a demand is for. */
export type Use = 'tuning' | 'reporting';

/** One demand with the service that it meets. */
export interface Demand {
  readonly name: string;
  /** Requests that are expected in each second. */
  readonly perSecond: Float64Array;
  readonly pod: PodModel;
  readonly goal: LatencyGoal;
  /** Seconds at the start that do not count. */
  readonly warmUpSeconds: number;
}

const DAY = 86_400;
const DAYS = 6;
/** What a season needs to be known. */
const WARM_UP = 2 * DAY;

/** 50 requests a second: four workers of 80 ms each. */
export const WEB = {
  pod: { serviceSeconds: 0.08, concurrency: 4, startSeconds: 60, startSpread: 0.25 },
  goal: { seconds: 0.5, percentile: 0.95 },
} as const;
/** Answers of some hundred words, eight at a time. */
export const LANGUAGE_MODEL = {
  pod: { serviceSeconds: 6, concurrency: 8, startSeconds: 60, startSpread: 0.25 },
  goal: { seconds: 30, percentile: 0.95 },
} as const;

/** Requests a second at the busiest times: 40 pods. */
const PEAK = 2_000;

interface Recorded {
  readonly name: string;
  readonly use: Use;
  readonly stepSeconds: number;
  readonly requests: readonly number[];
}

/** Draws a line between the steps, scaled so that 99.5 % of them lie below the peak. */
const everySecond = (
  values: readonly number[],
  stepSeconds: number,
  peak: number,
): Float64Array => {
  const high = values.toSorted((a, b) => a - b)[Math.floor(0.995 * (values.length - 1))] ?? 1;
  return Float64Array.from({ length: (values.length - 1) * stepSeconds }, (_, second) => {
    const place = second / stepSeconds;
    const [left, share] = [Math.floor(place), place % 1];
    const value = (values[left] ?? 0) * (1 - share) + (values[left + 1] ?? 0) * share;
    return Math.min(1.6 * peak, (value * peak) / high);
  });
};

const ofRecord = ({ name, stepSeconds, requests }: Recorded): Demand =>
  stepSeconds > 1
    ? { name, ...WEB, warmUpSeconds: WARM_UP, perSecond: everySecond(requests, stepSeconds, PEAK) }
    : // Counts of single seconds are arrivals already: a rate is what they are on average.
      { name, ...LANGUAGE_MODEL, warmUpSeconds: 600, perSecond: smooth(requests, 60) };

const smooth = (counts: readonly number[], seconds: number): Float64Array =>
  Float64Array.from(counts, (_, i) => {
    const near = counts.slice(Math.max(0, i - seconds / 2), i + seconds / 2);
    return near.reduce((sum, count) => sum + count, 0) / near.length;
  });

/** Gives the rate at a second; drawn once for each demand. */
type Course = (second: number) => number;

const season = (low: number, high: number): Course => {
  const middle = (low + high) / 2;
  return (second) => middle - (high - middle) * Math.cos((2 * Math.PI * second) / DAY);
};

const FAMILIES = {
  steps: (random) => {
    const ends = [0.33, 0.5, 0.66, 0.68, 1];
    const levels = [300, 1_500, 300, 2_400, 600].map((level) => level * random.between(0.7, 1.3));
    const period = DAY / (2 + Math.floor(random.between(0, 4)));
    return (second) => levels[ends.findIndex((end) => (second % period) / period < end)] ?? 0;
  },
  growth: (random) => {
    const [day, factor] = [season(200, 700), random.between(1.5, 3)];
    return (second) => day(second) * factor ** (second / DAY / DAYS);
  },
  'flash crowd': (random) => {
    const day = season(250, 750);
    const crowds = [2.5, 4.5].map((from) => ({
      at: DAY * (from + random.uniform()),
      rise: random.between(60, 300),
      height: random.between(1, 3),
    }));
    return (second) =>
      crowds.reduce((rate, { at, rise, height }) => {
        const since = second - at;
        if (since < 0) return rate;
        const share = since < rise ? since / rise : Math.exp((rise - since) / 3_600);
        return rate * (1 + height * share);
      }, day(second));
  },
  'every hour': (random) => {
    const [day, minute] = [season(200, 600), Math.floor(random.between(0, 50))];
    const [length, factor] = [random.between(180, 600), random.between(2, 4)];
    return (second) => {
      const since = (second % 3_600) - 60 * minute;
      return day(second) * (since >= 0 && since < length ? factor : 1);
    };
  },
  'on and off': (random) => {
    const times: number[] = [];
    for (let at = 0; at < DAYS * DAY;) {
      times.push(at);
      at += times.length % 2 === 1 ? random.between(7_200, 21_600) : random.between(600, 2_400);
    }
    const level = random.between(300, 900);
    let next = 0;
    return (second) => {
      while ((times[next] ?? Number.POSITIVE_INFINITY) <= second) next += 1;
      return next % 2 === 0 ? level : 0;
    };
  },
  'noisy days': (random) => {
    const [day, size, memory] = [season(200, 1_200), random.between(0.1, 0.25), 0.9995];
    let noise = 0;
    return (second) => {
      noise = memory * noise + Math.sqrt(1 - memory ** 2) * random.normal();
      return day(second) * Math.exp(size * noise);
    };
  },
  'other hours': (random) => {
    const [day, from] = [season(200, 1_200), DAY * random.between(2.5, 4)];
    return (second) => day(second < from ? second : second + DAY / 3);
  },
  'hardly any': (random) => season(0.1, random.between(0.5, 2)),
} as const satisfies Readonly<Record<string, (random: Random) => Course>>;

const drawn = (use: Use): Demand[] =>
  Object.entries(FAMILIES).map(([name, draw], i) => {
    const course = draw(new Random((use === 'tuning' ? 1 : 2_000) + i));
    const perSecond = Float64Array.from({ length: DAYS * DAY }, (_, second) => course(second));
    return { name, ...WEB, warmUpSeconds: WARM_UP, perSecond };
  });

/** Gives every demand of a use. */
export const demandsFor = (use: Use): readonly Demand[] => {
  const file = new URL('../../fixtures/demand/recorded.json', import.meta.url);
  const recorded = JSON.parse(readFileSync(file, 'utf8')) as Recorded[];
  return [...recorded.filter((each) => each.use === use).map(ofRecord), ...drawn(use)];
};

/** Gives the demand of a CSV file, as `simulate` reads it, scaled to the same peak as the others. */
export const demandOfFile = (name: string, bytes: Uint8Array): Demand => {
  const rates = ratesOf(readTrace(bytes));
  const high = rates.toSorted()[Math.floor(0.995 * (rates.length - 1))] ?? 1;
  const perSecond = rates.map((rate) => Math.min(1.6 * PEAK, (rate * PEAK) / high));
  return { name, ...WEB, warmUpSeconds: Math.min(WARM_UP, rates.length / 3), perSecond };
};

/** Pods that the busiest times keep fully busy, and what kind of pods these are. */
const SIZES = [
  [9, LANGUAGE_MODEL],
  [40, WEB],
] as const;

/** Scales the shape of a demand to a small service with long requests and to a large one with short requests. */
export const inSizes = (name: string, shape: Float64Array): Demand[] => {
  const high = shape.toSorted()[Math.floor(0.995 * (shape.length - 1))] || 1;
  return SIZES.map(([pods, service]) => {
    const peak = (pods * service.pod.concurrency) / service.pod.serviceSeconds;
    return {
      name: `${name}, ${pods} pods`,
      ...service,
      warmUpSeconds: Math.min(600, shape.length / 10),
      perSecond: shape.map((rate) => peak * Math.min(1.6, rate / high)),
    };
  });
};
