// SPDX-License-Identifier: Apache-2.0

import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { MetricStore } from '../../../../src/analysis/metrics/metric-store.ts';
import { redByMetrics } from '../../../../src/analysis/metrics/service-red.ts';
import type { IdentityClaim } from '../../../../src/base/domain/telemetry/identity-claim.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { TestEngine } from '../test-engine.ts';
import { CLAIM, NOW, series, storeOf, take } from './one-pod.ts';

/** One request that somebody served. */
const served = (
  claim: IdentityClaim,
  attributes: readonly (readonly [string, string])[] = [],
): MetricPoint => ({
  kind: 'distribution',
  series: series({ quantity: 'http.server.request.duration', claim, attributes }),
  fromMs: NOW - 10_000,
  timeMs: NOW,
  distribution: { count: 1, sum: null, min: null, max: null, buckets: null },
});

const rows = (store: TestEngine) =>
  redByMetrics(store, {
    sinceMs: NOW - 60_000,
    untilMs: NOW,
    limit: Number.POSITIVE_INFINITY,
    service: null,
  });

describe('RED by metrics', () => {
  it('has a row for every service, however many names one container gives itself', () => {
    const store = storeOf({ maxEntities: 10 });
    const renamed = (count: number) =>
      Array.from({ length: count }, (_, index) =>
        served({ ...CLAIM, serviceName: `name-${index}` }),
      );
    take(store, renamed(100));
    take(store, [served({ serviceName: 'honest' })]);
    expect(rows(store).map(({ service, requests }) => [service.name, requests])).toEqual([
      ['name-0', 100],
      ['honest', 1],
    ]);
  });

  it('counts a container under one of its names, whichever it said first', () => {
    const named = (...names: readonly string[]) => {
      const store = storeOf();
      for (const serviceName of names) take(store, [served({ ...CLAIM, serviceName })]);
      return { services: rows(store).map(({ service }) => service.name), store };
    };
    const bytes = ({ store }: ReturnType<typeof named>) => store.counters().metrics.bytes;
    const [one, other] = [named('job', 'shop'), named('shop', 'job')];
    expect([one.services, other.services]).toEqual([['job'], ['job']]);
    expect(bytes(one)).toBe(bytes(other));
    expect(bytes(named('a'.repeat(200))) - bytes(named('a'.repeat(100)))).toBe(100);
  });

  it('looks each series up once, however many of them are errors', () => {
    const lookUps = (errors: number) => {
      const store = storeOf();
      const types = Array.from({ length: errors }, (_, index) => `E${index}`);
      take(store, [served(CLAIM), ...types.map((type) => served(CLAIM, [['error.type', type]]))]);
      const record = vi.spyOn(MetricStore.prototype, 'record');
      onTestFinished(() => record.mockRestore());
      record.mockClear();
      expect(rows(store)).toMatchObject([{ requests: errors + 1, errors }]);
      return record.mock.calls.length;
    };
    expect(lookUps(500)).toBe(lookUps(1));
  });
});
