// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Histogram } from '../../../../src/analysis/histograms/histogram.ts';
import { redByMetrics, redOfEntities } from '../../../../src/analysis/metrics/service-red.ts';
import type {
  Distribution,
  MetricPoint,
  MetricSeries,
} from '../../../../src/base/domain/telemetry/metrics.ts';
import {
  CLAIM,
  facts,
  level,
  levelOf,
  NOW,
  STEP,
  series,
  storeOf,
  THREADS,
  take,
  upsert,
  WEB,
} from './one-pod.ts';

describe('levels', () => {
  it('are known for three intervals, and then are not', () => {
    const store = storeOf();
    const of = series();
    for (let index = 0; index < 5; index += 1) {
      take(store, [level(of, NOW + index * 10_000, index)], NOW + index * 10_000);
    }
    const end = NOW + 40_000;
    const at = (timeMs: number) => levelOf(store, THREADS, timeMs);
    expect(at(end + 30_000)).toEqual({ known: true, timeMs: end, value: 4 });
    expect(at(end + 30_001)).toEqual({ known: false, reason: 'stale' });
    expect(at(NOW - 1)).toEqual({ known: false, reason: 'gap' });
    expect(levelOf(store, { ...THREADS, quantity: 'other' }, NOW)).toMatchObject({
      reason: 'absent',
    });
  });

  it('are unknown in a gap, and after the sender closed the series', () => {
    const store = storeOf();
    const of = series();
    const start = NOW - 400_000;
    for (const after of [0, 10_000, 20_000, 300_000]) {
      take(store, [level(of, start + after, after)], start + after);
    }
    const at = (after: number) => levelOf(store, THREADS, start + after);
    expect(at(45_000)).toMatchObject({ known: true, value: 20_000 });
    expect(at(150_000)).toEqual({ known: false, reason: 'gap' });
    expect(at(305_000)).toMatchObject({ known: true, value: 300_000 });
    take(store, [{ kind: 'closed', series: of, timeMs: start + 310_000 }]);
    expect(at(310_000)).toEqual({ known: false, reason: 'closed' });
    take(store, [level(of, start + 320_000, 7)]);
    expect(at(320_000)).toMatchObject({ known: true, value: 7 });
  });

  it('are believed of nobody when two senders contradict each other', () => {
    const store = storeOf();
    for (let index = 0; index < 6; index += 1) {
      const timeMs = NOW + index * 1_000;
      take(store, [level(series({ sender: 'a' }), timeMs, 100)], timeMs);
      take(store, [level(series({ sender: 'b' }), timeMs + 1, 9_000)], timeMs + 1);
    }
    expect(levelOf(store, THREADS, NOW + 5_500)).toEqual({
      known: false,
      reason: 'contested',
    });
  });

  it('do not depend on the order of points, nor on how they are split into requests', async () => {
    const samples = fc.uniqueArray(
      fc.record({ at: fc.nat({ max: 200_000 }), value: fc.nat({ max: 9 }) }),
      { minLength: 1, maxLength: 20, selector: ({ at }) => at },
    );
    await fc.assert(
      fc.property(
        samples,
        fc.iterator(fc.nat(), { minLength: Infinity }),
        fc.nat({ max: 5 }),
        (some, random, size) => {
          const end = NOW + 200_000;
          const of = series();
          const points = some.map(({ at, value }) => level(of, NOW + at, value));
          const shuffled = points
            .map((point) => ({ point, by: random.next().value as number }))
            .sort((a, b) => a.by - b.by)
            .map(({ point }) => point);
          const whole = storeOf();
          take(whole, points, end);
          const parts = storeOf();
          for (let index = 0; index < shuffled.length; index += size + 1) {
            take(parts, shuffled.slice(index, index + size + 1), end);
          }
          const all = { fromMs: NOW - 1, toMs: end };
          const valuesIn = ({ metrics }: typeof parts) =>
            metrics.levelsOver(THREADS, all).map(({ values }) => values);
          expect(valuesIn(parts)).toEqual(valuesIn(whole));
        },
      ),
      { seed: 21 },
    );
  });

  it('of a former life of the container are gone', () => {
    const store = storeOf();
    const of = series();
    take(store, [level(of, NOW - 60_000, 5), level(of, NOW - 50_000, 6)]);
    const restarted = facts('web', { restartCount: 1, startedAtMs: NOW });
    upsert(store, [restarted]);
    expect(levelOf(store, THREADS, NOW)).toEqual({ known: false, reason: 'absent' });
    take(store, [level(of, NOW - 1, 7)]);
    expect(store.counters().metrics.dropped).toEqual({ before_start: 1 });
    take(store, [level(of, NOW + STEP, 1)], NOW + STEP);
    expect(levelOf(store, THREADS, NOW + STEP)).toMatchObject({ known: true, value: 1 });
    expect(store.metrics.levelsOver(THREADS, { fromMs: 0, toMs: NOW + STEP })).toMatchObject([
      { values: [{ value: 1 }] },
    ]);
  });
});

describe('counters', () => {
  const ERRORS = { entity: WEB, quantity: 'dotnet.exceptions' };
  const increment = (
    fromMs: number | null,
    timeMs: number,
    value: number,
    of = series({ quantity: ERRORS.quantity }),
  ): MetricPoint => ({ kind: 'increment', series: of, fromMs, timeMs, value });

  it('give a rate by the time that the increments cover', () => {
    const store = storeOf();
    const of = series({ quantity: ERRORS.quantity });
    for (let index = 1; index <= 10; index += 1) {
      take(
        store,
        [increment(NOW + (index - 1) * 30_000, NOW + index * 30_000, 15, of)],
        NOW + 300_000,
      );
    }
    const rate = (fromMs: number, toMs: number) => store.metrics.rate(ERRORS, { fromMs, toMs });
    expect(rate(NOW, NOW + 300_000)).toMatchObject({ known: true, count: 150, perSecond: 0.5 });
    expect(rate(NOW + 200_000, NOW + 300_000)).toMatchObject({ perSecond: 0.5 });
    expect(rate(NOW + 300_000, NOW + 400_000)).toMatchObject({ known: false, reason: 'stale' });
    expect(rate(NOW - 500_000, NOW - 400_000)).toEqual({ known: false, reason: 'gap' });
  });

  it('do not take the long past of a counter for what came now', () => {
    const store = storeOf();
    const of = series({ quantity: ERRORS.quantity });
    take(store, [increment(NOW - 86_400_000, NOW, 1_000_000, of)]);
    take(store, [increment(NOW, NOW + 10_000, 5, of)], NOW + 10_000);
    expect(store.metrics.rate(ERRORS, { fromMs: NOW - 60_000, toMs: NOW + 10_000 })).toMatchObject({
      count: 5,
      perSecond: 0.5,
    });
  });

  it('count deltas whose sender leaves the start of its process in each', () => {
    const store = storeOf();
    const of = series({ quantity: ERRORS.quantity });
    for (let index = 0; index <= 10; index += 1) {
      const timeMs = NOW + index * 10_000;
      const point = { ...increment(NOW - 86_400_000, timeMs, 5, of), isDelta: true } as MetricPoint;
      take(store, [point], timeMs);
    }
    expect(store.metrics.rate(ERRORS, { fromMs: NOW - 60_000, toMs: NOW + 100_000 })).toMatchObject(
      { count: 50, perSecond: 0.5 },
    );
  });

  it('add series up, and say how many of them are silent', () => {
    const store = storeOf();
    const of = (type: string) =>
      series({ quantity: ERRORS.quantity, attributes: [['error.type', type]] });
    const [a, b] = [of('A'), of('B')];
    for (let index = 1; index <= 20; index += 1) {
      const toMs = NOW + index * 10_000;
      take(store, [increment(toMs - 10_000, toMs, 3, a)], toMs);
      if (index <= 4) take(store, [increment(toMs - 10_000, toMs, 2, b)], toMs);
    }
    const window = { fromMs: NOW, toMs: NOW + 200_000 };
    expect(store.metrics.rate(ERRORS, window)).toMatchObject({ count: 68, series: 2, silent: 1 });
    const only = { ...ERRORS, attributes: { 'error.type': 'A' } };
    expect(store.metrics.rate(only, window)).toMatchObject({ count: 60, silent: 0 });
    const silent = { ...ERRORS, attributes: { 'error.type': 'B' } };
    expect(store.metrics.rate(silent, window)).toEqual({ known: false, reason: 'stale' });
    expect(store.metrics.presence(WEB, NOW + 200_000)).toEqual([
      {
        quantity: ERRORS.quantity,
        series: 2,
        newestMs: NOW + 200_000,
        intervalMs: 10_000,
        isFresh: true,
      },
    ]);
    expect(store.metrics.presence(WEB, NOW + 300_000)[0]?.isFresh).toBe(false);
  });

  it('of several processes cover their time once, in whatever order they come', () => {
    const store = storeOf();
    const of = series({ quantity: ERRORS.quantity });
    const reports = [0, 20, 40].flatMap((phaseMs) =>
      Array.from({ length: 5 }, (_, index) => {
        const toMs = NOW + phaseMs * 1_000 + index * 60_000;
        return increment(toMs - 60_000, toMs, 60, { ...of, sender: String(phaseMs) });
      }),
    );
    for (const index of [1, 0, 6, 5, 3, 2, 4, 8, 7, 9, 11, 10, 12, 14, 13]) {
      take(store, [reports[index]!], NOW + 300_000);
    }
    const window = { fromMs: NOW - 60_000, toMs: NOW + 300_000 };
    const rate = store.metrics.rate(ERRORS, window);
    // Three processes with one a second each, from the first start to the last report.
    expect(rate).toMatchObject({ count: 900, coveredMs: 340_000 });
  });

  it('of workers that report together are known for three intervals of one of them', () => {
    const store = storeOf();
    const MINUTE = 60_000;
    // As preforked workers do, which start within a second: 0.1 s, 0.1 s, a minute.
    const workers = [0, 100, 200].map((phaseMs) => ({
      phaseMs,
      of: series({ quantity: ERRORS.quantity, sender: String(phaseMs) }),
    }));
    for (let turn = 1; turn <= 5; turn += 1) {
      for (const { phaseMs, of } of workers) {
        const toMs = NOW + turn * MINUTE + phaseMs;
        take(store, [increment(toMs - MINUTE, toMs, 2, of)], toMs);
      }
    }
    const rate = (toMs: number) => store.metrics.rate(ERRORS, { fromMs: NOW, toMs });
    expect(rate(NOW + 5 * MINUTE + 50_000)).toMatchObject({ known: true, count: 30 });
    expect(rate(NOW + 9 * MINUTE)).toEqual({ known: false, reason: 'stale' });
  });

  it('go on while one of two workers does, at its own interval', () => {
    const store = storeOf();
    const [a, b] = ['a', 'b'].map((sender) => series({ quantity: ERRORS.quantity, sender }));
    const at = (second: number) => NOW + second * 1_000;
    const report = (of: MetricSeries, second: number, everyS: number) =>
      take(store, [increment(at(second - everyS), at(second), 1, of)], at(second));
    for (let second = 10; second <= 50; second += 10) report(a!, second, 10);
    for (let second = 60; second <= 360; second += 60) report(b!, second, 60);
    const rate = (second: number) => store.metrics.rate(ERRORS, { fromMs: NOW, toMs: at(second) });
    expect(rate(410)).toMatchObject({ known: true, count: 11 });
    expect(rate(541)).toEqual({ known: false, reason: 'stale' });
  });

  it('are only there after a first point that is a base', () => {
    const store = storeOf();
    take(store, [{ kind: 'baseline', series: series({ quantity: ERRORS.quantity }), timeMs: NOW }]);
    expect(store.metrics.rate(ERRORS, { fromMs: NOW - 1_000, toMs: NOW })).toEqual({
      known: false,
      reason: 'gap',
    });
    expect(store.metrics.presence(WEB, NOW)).toMatchObject([{ isFresh: true }]);
  });
});

describe('distributions', () => {
  const HTTP = 'http.server.request.duration';
  const bounds = Float64Array.of(0.1, 1);
  const distribution = (counts: readonly number[], at = bounds): Distribution => ({
    count: counts.reduce((sum, count) => sum + count, 0),
    sum: null,
    min: null,
    max: null,
    buckets: { kind: 'explicit', bounds: at, counts: Float64Array.from(counts) },
  });
  const served = (status: string, claim = CLAIM) =>
    series({ quantity: HTTP, claim, attributes: [['http.response.status_code', status]] });
  const point = (of: MetricSeries, timeMs: number, what: Distribution): MetricPoint => ({
    kind: 'distribution',
    series: of,
    fromMs: timeMs - 10_000,
    timeMs,
    distribution: what,
  });
  const window = { fromMs: NOW - 60_000, toMs: NOW };

  it('give quantiles with their bounds, over all series that fit', () => {
    const store = storeOf();
    take(store, [
      point(served('200'), NOW, distribution([98, 0, 0])),
      point(served('500'), NOW, distribution([0, 2, 0])),
    ]);
    const http = { entity: WEB, quantity: HTTP };
    const quantile = (share: number) =>
      Histogram.of(store.metrics.distributions(http, window)).percentile(share);
    expect(quantile(0.5)).toMatchObject({
      low: 0,
      high: 0.1,
      value: null,
    });
    expect(quantile(0.99)).toMatchObject({ low: 0.1, high: 1 });
  });

  it('are RED of a service over all its containers and instances', () => {
    const store = storeOf();
    const outside = { serviceName: 'shop' };
    take(store, [
      point(served('200'), NOW, distribution([90, 0, 0])),
      point(served('503'), NOW, distribution([0, 5, 5])),
      point(served('404', outside), NOW, distribution([100, 0, 0])),
    ]);
    const red = redOfEntities(store, store.metrics.entities(), window);
    expect(red).toMatchObject({
      known: true,
      requests: 200,
      perSecond: 20,
      errors: 10,
      entities: 2,
      silent: 0,
      duration: { p50: null, bounds: { p50: { low: 0, high: 100 }, p99: { low: 1_000 } } },
    });
    const range = { sinceMs: window.fromMs, untilMs: window.toMs, limit: 5, service: null };
    expect(redByMetrics(store, range)).toMatchObject([
      {
        service: { namespace: '', name: 'shop' },
        requests: 200,
        errors: 10,
        reporters: 2,
        silent: 0,
        duration: { p50: null },
      },
    ]);
    expect(redByMetrics(store, { ...range, service: 'other' })).toEqual([]);
    expect(redByMetrics(store, { ...range, limit: 0 })).toEqual([]);
    expect(redOfEntities(store, [], window)).toEqual({
      known: false,
      reason: 'absent',
    });
    const later = { fromMs: NOW, toMs: NOW + 600_000 };
    expect(redOfEntities(store, store.metrics.entities(), later)).toEqual({
      known: false,
      reason: 'stale',
    });
  });

  it('do not know errors of a service that never tells of any', () => {
    const store = storeOf();
    take(store, [point(series({ quantity: HTTP }), NOW, distribution([1, 0, 0]))]);
    expect(redOfEntities(store, store.metrics.entities(), window)).toMatchObject({
      requests: 1,
      errors: null,
    });
  });
});

describe('bounds', () => {
  it('hold whatever is sent: a million sets of attributes of one container', () => {
    const store = storeOf({ maxSeriesPerEntity: 50 });
    for (let batch = 0; batch < 100; batch += 1) {
      take(
        store,
        Array.from({ length: 10_000 }, (_, index) =>
          level(series({ attributes: [['id', `${batch}-${index}`]] }), NOW, 1),
        ),
      );
    }
    const { series: held, dropped, bytes, accepted } = store.counters().metrics;
    expect([held, accepted]).toEqual([50, 50]);
    expect(dropped).toEqual({ cardinality: 999_950 });
    expect(bytes).toBeLessThan(50 * 8_192);
    expect(take(store, [level(series({ attributes: [['id', 'x']] }), NOW, 1)]).dropped).toEqual({
      cardinality: 1,
    });
  });

  it('hold for entities, for bytes of one and of all, and room comes back with silence', () => {
    const services = storeOf({ maxEntities: 3 });
    const of = (name: string) => series({ claim: { serviceName: name } });
    take(
      services,
      ['a', 'b', 'c', 'd', 'e'].map((name) => level(of(name), NOW, 1)),
    );
    expect(services.counters().metrics).toMatchObject({ entities: 3, dropped: { capacity: 2 } });
    const later = NOW + STEP * 121;
    take(services, [level(of('d'), later, 1)], later);
    expect(services.counters().metrics).toMatchObject({ entities: 1, series: 1 });
    const poor = storeOf({ maxBytesPerEntity: 20_000 });
    take(
      poor,
      Array.from({ length: 100 }, (_, id) =>
        level(series({ attributes: [['id', `${id}`]] }), NOW, 1),
      ),
    );
    const { bytes, dropped } = poor.counters().metrics;
    expect(bytes).toBeLessThanOrEqual(20_000);
    expect(dropped.memory).toBeGreaterThan(90);
  });

  it('drop what is of the future or long past', () => {
    const store = storeOf();
    take(store, [level(series(), NOW + 5_001, 1), level(series(), NOW - STEP * 120, 1)]);
    expect(store.counters().metrics.dropped).toEqual({ future: 1, late: 1 });
  });

  it('count every byte that they give back', () => {
    const store = storeOf();
    const http = series({ quantity: 'http.server.request.duration' });
    take(store, [level(series(), NOW, 1), level(series({ scope: 'pod' }), NOW, 1)]);
    take(store, [
      {
        kind: 'distribution',
        series: http,
        fromMs: NOW - 1,
        timeMs: NOW,
        distribution: { count: 1, sum: 1, min: null, max: null, buckets: null },
      },
    ]);
    expect(store.counters().metrics.bytes).toBeGreaterThan(0);
    store.apply([{ kind: 'delete', podUid: 'uid-1' }]);
    expect(store.counters().metrics).toMatchObject({ entities: 0, series: 0, bytes: 0 });
  });
});
