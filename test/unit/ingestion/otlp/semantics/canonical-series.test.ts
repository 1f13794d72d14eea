// SPDX-License-Identifier: Apache-2.0
/** Series over time: temporalities, resets, gaps, distributions; raw values are the oracle. */
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { merge } from '../../../../../src/analysis/histograms/distribution.ts';
import type {
  Distribution,
  MetricPoint,
} from '../../../../../src/base/domain/telemetry/metrics.ts';
import { Normaliser } from '../../../../../src/ingestion/otlp/semantics/normalise.ts';
import { feed, NOW } from '../../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../../fixtures/otlp/oracle.ts';
import { metricsRequest, nano } from '../../../../fixtures/otlp/samples.ts';
import { ofLength } from '../../../../length.ts';

const DELTA = 1;
const CUMULATIVE = 2;
const COUNTER = 'dotnet.exceptions';
const HTTP = 'http.server.request.duration';
const START = NOW - 100_000;
const BOUNDS = [0.1, 1, 10];

const send = (normaliser: Normaliser, metric: Message): readonly MetricPoint[] =>
  feed(normaliser, 'metrics', metricsRequest([metric])).metrics ?? [];

const sum = (aggregationTemporality: number, ...dataPoints: Message[]): Message => ({
  name: COUNTER,
  sum: { aggregationTemporality, isMonotonic: true, dataPoints },
});

const timed = (timeMs: number, startMs: number | undefined = START): Message => ({
  timeUnixNano: nano(timeMs),
  ...(startMs !== undefined && { startTimeUnixNano: nano(startMs) }),
});

const increments = (points: readonly MetricPoint[]): (readonly [number | null, number, number])[] =>
  points
    .filter((point) => point.kind === 'increment')
    .map(({ fromMs, timeMs, value }) => [fromMs, timeMs, value]);

describe('a counter', () => {
  it('gives the same increments as deltas and as running totals, however it is split', async () => {
    const growth = fc.array(fc.nat({ max: 1_000 }), { minLength: 1, maxLength: 20 });
    await fc.assert(
      fc.property(growth, fc.nat({ max: 6 }), (steps, split) => {
        let total = 0;
        const at = (index: number) => START + index * 5_000;
        const deltas = steps.map((step, index) => ({
          ...timed(at(index + 1), at(index)),
          asInt: String(step),
        }));
        const totals = steps.map((step, index) => {
          total += step;
          return { ...timed(at(index + 1)), asInt: String(total) };
        });
        const run = (temporality: number, points: Message[], size: number) => {
          const normaliser = new Normaliser();
          const found: MetricPoint[] = [];
          for (let index = 0; index < points.length; index += size) {
            const part = points.slice(index, index + size);
            found.push(...send(normaliser, sum(temporality, ...part)));
          }
          return increments(found);
        };
        const expected = steps.map((step, index) => [at(index), at(index + 1), step]);
        expect(run(DELTA, deltas, split + 1)).toEqual(expected);
        expect(run(CUMULATIVE, totals, split + 1)).toEqual(expected);
      }),
      { seed: 51, numRuns: ofLength(15, 100) },
    );
  });

  /** Feeds counters that begin anew again and again; gives how much was counted. */
  const countLives = (lives: readonly (readonly number[])[], hasStart: boolean): number => {
    const normaliser = new Normaliser();
    let timeMs = START;
    const found: MetricPoint[] = [];
    for (const life of lives) {
      const startMs = hasStart ? timeMs : 0;
      let total = 0;
      for (const step of life) {
        timeMs += 1_000;
        total += step;
        found.push(
          ...send(normaliser, sum(CUMULATIVE, { ...timed(timeMs, startMs), asDouble: total })),
        );
      }
    }
    return increments(found).reduce((all, [, , value]) => all + value, 0);
  };

  it('loses nothing by resets that a start tells of, and never counts too much without one', async () => {
    const life = fc.array(fc.integer({ min: 1, max: 100 }), { minLength: 1, maxLength: 6 });
    await fc.assert(
      fc.property(fc.array(life, { minLength: 1, maxLength: 5 }), (lives) => {
        const all = lives.flat().reduce((total, step) => total + step, 0);
        expect(countLives(lives, true)).toBe(all);
        // The first point is only a base, and a reset that ends higher looks like growth.
        expect(countLives(lives, false)).toBeLessThanOrEqual(all - lives[0]![0]!);
      }),
      { seed: 52, numRuns: ofLength(15, 100) },
    );
    expect(
      countLives(
        [
          [5, 5],
          [3, 4],
        ],
        false,
      ),
    ).toBe(5 + 3 + 4);
  });

  it('is exact beyond what a double holds', () => {
    const normaliser = new Normaliser();
    const big = 2n ** 62n;
    send(normaliser, sum(CUMULATIVE, { ...timed(NOW, 0), asInt: String(big) }));
    const points = send(
      normaliser,
      sum(CUMULATIVE, { ...timed(NOW + 1_000, 0), asInt: String(big + 3n) }),
    );
    expect(increments(points)).toEqual([[NOW, NOW + 1_000, 3]]);
  });

  it('is closed by a point without a value, and begins with a new base', () => {
    const normaliser = new Normaliser();
    const kinds = (point: Message) =>
      send(normaliser, sum(CUMULATIVE, point)).map(({ kind }) => kind);
    expect(kinds({ ...timed(NOW), asInt: '5' })).toEqual(['increment']);
    expect(kinds({ ...timed(NOW + 1_000), flags: 1 })).toEqual(['closed']);
    expect(kinds({ ...timed(NOW + 2_000), asInt: '50' })).toEqual(['baseline']);
    expect(kinds({ ...timed(NOW + 3_000), asInt: '51' })).toEqual(['increment']);
    // One that says so of a time before is late, and closes nothing.
    expect(kinds({ ...timed(NOW - 5_000), flags: 1 })).toEqual([]);
    expect(kinds({ ...timed(NOW + 4_000), asInt: '52' })).toEqual(['increment']);
  });

  it('of two writers is never added up', () => {
    const normaliser = new Normaliser();
    const found = Array.from({ length: 10 }, (_, index) =>
      send(
        normaliser,
        sum(CUMULATIVE, {
          ...timed(NOW + index, START + (index % 2) * 1_000),
          asInt: String(1_000 + index),
        }),
      ),
    ).flat();
    expect(increments(found).map(([, , value]) => value)).toEqual([1_000, 2, 2, 2, 2]);
    expect(normaliser.counters.overlapping).toBe(5);
  });

  it('that does not grow in a sum, or falls below zero, is refused', () => {
    const normaliser = new Normaliser();
    const notMonotonic = {
      name: COUNTER,
      sum: {
        aggregationTemporality: CUMULATIVE,
        isMonotonic: false,
        dataPoints: [{ ...timed(NOW), asInt: '1' }],
      },
    };
    expect(send(normaliser, notMonotonic)).toEqual([]);
    const bad = feed(
      normaliser,
      'metrics',
      metricsRequest([sum(DELTA, { ...timed(NOW), asInt: '-1' })]),
    );
    expect([bad.rejected, bad.metrics]).toEqual([1, undefined]);
  });

  it('leaves no trace of a request that was taken back', () => {
    const run = (isRetried: boolean) => {
      const normaliser = new Normaliser();
      return [5, 9, 2, 7].flatMap((total, index) => {
        const metric = sum(CUMULATIVE, { ...timed(NOW + index * 1_000), asInt: String(total) });
        if (isRetried) {
          send(normaliser, metric);
          normaliser.rollback();
        }
        return increments(send(normaliser, metric));
      });
    };
    expect(run(true)).toEqual(run(false));
    expect(run(false).map(([, , value]) => value)).toEqual([5, 4, 2, 5]);
  });

  it('that was forgotten is not counted from its start again', () => {
    const normaliser = new Normaliser({ maxSeries: 4 });
    const of = (id: number, timeMs: number, total: number) =>
      send(
        normaliser,
        sum(CUMULATIVE, {
          ...timed(timeMs),
          asInt: String(total),
          attributes: [{ key: 'id', value: { intValue: String(id) } }],
        }),
      );
    expect(increments(of(0, NOW, 10))).toHaveLength(1);
    for (let id = 1; id < 20; id += 1) of(id, NOW, 1);
    expect(of(0, NOW + 1_000, 12).map(({ kind }) => kind)).toEqual(['baseline']);
  });
});

describe('a histogram', () => {
  const count = (values: readonly number[]): number[] => {
    const counts = new Array<number>(BOUNDS.length + 1).fill(0);
    for (const value of values) {
      const index = BOUNDS.findIndex((bound) => value <= bound);
      counts[index === -1 ? BOUNDS.length : index]! += 1;
    }
    return counts;
  };
  const point = (values: readonly number[], when: Message): Message => ({
    ...when,
    count: String(values.length),
    sum: values.reduce((all, value) => all + value, 0),
    ...(values.length > 0 && { min: Math.min(...values), max: Math.max(...values) }),
    bucketCounts: count(values).map(String),
    explicitBounds: BOUNDS,
  });
  const histogram = (aggregationTemporality: number, ...dataPoints: Message[]): Message => ({
    name: HTTP,
    unit: 's',
    histogram: { aggregationTemporality, dataPoints },
  });
  const distributions = (points: readonly MetricPoint[]): Distribution[] =>
    points.filter((each) => each.kind === 'distribution').map(({ distribution }) => distribution);
  const extremes = (values: readonly number[]) =>
    values.length > 0
      ? { min: Math.min(...values), max: Math.max(...values) }
      : { min: null, max: null };
  // Sums of these are exact, whatever their order.
  const value = fc.integer({ min: 1, max: 4_000 }).map((n) => n / 256);

  it('gives the same distributions as deltas and as running totals: those of the raw values', async () => {
    const reports = fc.array(fc.array(value, { maxLength: 10 }), { minLength: 1, maxLength: 8 });
    await fc.assert(
      fc.property(reports, (groups) => {
        const at = (index: number) => START + index * 5_000;
        const deltas = new Normaliser();
        const totals = new Normaliser();
        groups.forEach((values, index) => {
          const all = groups.slice(0, index + 1).flat();
          const delta = point(values, timed(at(index + 1), at(index)));
          const total = point(all, timed(at(index + 1)));
          const [fromDelta] = distributions(send(deltas, histogram(DELTA, delta)));
          const [fromTotal] = distributions(send(totals, histogram(CUMULATIVE, total)));
          const expected = {
            count: values.length,
            sum: values.reduce((sum, each) => sum + each, 0),
            buckets: {
              kind: 'explicit',
              bounds: Float64Array.from(BOUNDS),
              counts: Float64Array.from(count(values)),
            },
          };
          expect(fromDelta).toEqual({ ...expected, ...extremes(values) });
          // Of a running total the extremes are those of all time, which bound the newest values too.
          expect(fromTotal).toEqual({ ...expected, ...extremes(all) });
        });
      }),
      { seed: 53, numRuns: ofLength(15, 100) },
    );
  });

  it('whose bounds change in between is known over the bounds that stayed', () => {
    const normaliser = new Normaliser();
    send(normaliser, histogram(CUMULATIVE, point([0.05, 5], timed(NOW))));
    const next = {
      ...timed(NOW + 1_000),
      count: '4',
      bucketCounts: ['1', '2', '1'],
      explicitBounds: [0.1, 10],
    };
    const [found] = distributions(send(normaliser, histogram(CUMULATIVE, next)));
    expect(found).toEqual({
      count: 2,
      sum: null,
      min: null,
      max: null,
      buckets: {
        kind: 'explicit',
        bounds: Float64Array.of(0.1, 10),
        counts: Float64Array.of(0, 1, 1),
      },
    });
  });

  it('that contradicts itself counts, and its shape is unknown', () => {
    const normaliser = new Normaliser();
    const odd = (change: Message) =>
      distributions(
        send(normaliser, histogram(DELTA, { ...point([1, 2, 3], timed(NOW)), ...change })),
      )[0];
    let timeMs = NOW;
    for (const change of [
      { count: '7' },
      { explicitBounds: [1, 0.5, 10] },
      { explicitBounds: [0.1, Number.NaN, 10] },
      { explicitBounds: [0.1, 1, Number.POSITIVE_INFINITY] },
    ]) {
      timeMs += 1_000;
      const found = odd({ ...change, timeUnixNano: nano(timeMs) });
      expect([found?.count, found?.buckets]).toEqual([Number(change.count ?? 3), null]);
    }
    expect(normaliser.counters.inconsistent).toBe(4);
    // So is one in a unit that is not one of time.
    const bytes = { ...histogram(DELTA, point([1], timed(timeMs + 1_000))), unit: 'By' };
    expect(distributions(send(normaliser, bytes))).toEqual([
      { count: 1, sum: null, min: null, max: null, buckets: null },
    ]);
  });

  it('of exponential buckets differs as the raw values do, also when its scale falls', async () => {
    const indexAt = (scale: number, of: number) => Math.ceil(Math.log2(of) * 2 ** scale) - 1;
    // Powers of two are exact bounds, and everything between is far from any.
    const exact = fc.integer({ min: -8, max: 8 }).map((n) => 1.5 * 2 ** n);
    const exponential = (values: readonly number[], scale: number, when: Message): Message => {
      const indexes = values.map((each) => indexAt(scale, each));
      const offset = Math.min(...indexes);
      const counts = new Array<number>(Math.max(...indexes) - offset + 1).fill(0);
      for (const index of indexes) counts[index - offset]! += 1;
      const buckets = { offset, bucketCounts: counts.map(String) };
      const dataPoint = {
        ...when,
        count: String(values.length),
        scale,
        ...(values.length > 0 && { positive: buckets }),
      };
      return {
        name: HTTP,
        unit: 's',
        exponentialHistogram: { aggregationTemporality: CUMULATIVE, dataPoints: [dataPoint] },
      };
    };
    const some = fc.array(exact, { minLength: 1, maxLength: 12 });
    await fc.assert(
      fc.property(some, some, fc.nat({ max: 4 }), fc.nat({ max: 4 }), (before, more, high, by) => {
        const normaliser = new Normaliser();
        send(normaliser, exponential(before, high, timed(NOW)));
        const next = exponential([...before, ...more], high - by, timed(NOW + 1_000));
        const [difference] = distributions(send(normaliser, next));
        const [expected] = distributions(
          send(new Normaliser(), exponential(more, high - by, timed(NOW + 1_000))),
        );
        expect(difference).toEqual(expected);
        expect(merge(expected!, expected!).count).toBe(2 * more.length);
      }),
      { seed: 54, numRuns: ofLength(15, 100) },
    );
  });
});

describe('a summary', () => {
  it('gives its growth and the quantiles that it says', () => {
    const normaliser = new Normaliser();
    const summary = (total: number, timeMs: number): Message => ({
      name: 'etcd_disk_wal_fsync_duration_seconds',
      summary: {
        dataPoints: [
          {
            ...timed(timeMs),
            count: String(total),
            sum: total / 2,
            quantileValues: [
              { quantile: 0.5, value: 0.25 },
              { quantile: 0.99, value: Number.NaN },
              { quantile: 7, value: 1 },
            ],
          },
        ],
      },
    });
    send(normaliser, summary(10, NOW));
    expect(send(normaliser, summary(14, NOW + 1_000))).toMatchObject([
      {
        kind: 'distribution',
        fromMs: NOW,
        distribution: { count: 4, sum: 2, buckets: null },
      },
      { kind: 'quantiles', timeMs: NOW + 1_000, quantiles: [[0.5, 0.25]] },
    ]);
  });
});

describe('a flood', () => {
  it('of sets of attributes leaves a table of its size, and a series that is used in it', () => {
    const normaliser = new Normaliser({ maxSeries: 1_000 });
    let id = 0;
    let kept: unknown;
    for (let batch = 0; batch < 20; batch += 1) {
      const dataPoints = Array.from({ length: 5_000 }, (_, index) => {
        id += 1;
        const isKept = index % 250 === 0;
        const intValue = isKept ? '-1' : String(id);
        return {
          timeUnixNano: nano(NOW + batch * 100 + index / 100),
          asInt: '1',
          attributes: [{ key: 'id', value: { intValue } }],
        };
      });
      const points = send(normaliser, { name: 'go.goroutine.count', gauge: { dataPoints } });
      kept ??= points[0]?.series;
      expect(points[0]?.series).toBe(kept);
    }
    const { evicted, metricPoints } = normaliser.counters;
    expect(metricPoints).toBeGreaterThan(99_000);
    expect(evicted).toBeGreaterThan(90_000);
  });
});
