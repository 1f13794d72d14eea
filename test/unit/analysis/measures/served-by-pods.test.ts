// SPDX-License-Identifier: Apache-2.0
/** What the engine answers when it is asked what the pods of one workload served. */
import { describe, expect, it } from 'vitest';
import { createEngine } from '../../../../src/analysis/engine.ts';
import type { AnalysisAnswer } from '../../../../src/base/domain/messages/analysis.ts';
import type { MetricPoint } from '../../../../src/base/domain/telemetry/metrics.ts';
import type { Batch } from '../../../../src/base/domain/telemetry/telemetry.ts';
import { NOW_MS, spanRows, type TestSpan } from '../../../fixtures/traces/span-rows.ts';
import { facts, series } from '../metrics/one-pod.ts';

const MINUTE = 60_000;

/** Requests that a pod counted, with this status. */
const counted = (podUid: string, count: number, status: string): MetricPoint => ({
  kind: 'distribution',
  series: series({
    quantity: 'http.server.request.duration',
    claim: { podUid, container: 'web', serviceName: 'shop' },
    attributes: [['http.response.status_code', status]],
  }),
  fromMs: NOW_MS - 10_000,
  timeMs: NOW_MS,
  distribution: { count, sum: null, min: null, max: null, buckets: null },
});

const spans = (podUid: string, count: number, change: Partial<TestSpan> = {}): TestSpan[] =>
  Array.from({ length: count }, (_, index) => ({
    trace: index + 1,
    id: Number(podUid.at(-1)),
    kind: 'server',
    service: 'shop',
    podUid,
    ...change,
  }));

const ask = (
  batch: Partial<Batch>,
  {
    afterMs = 0,
    podUids = ['uid-1', 'uid-2'],
    ...only
  }: {
    readonly afterMs?: number;
    readonly podUids?: readonly string[];
    readonly route?: string;
    readonly to?: string;
  } = {},
): AnalysisAnswer<'served'> => {
  const engine = createEngine({ detectors: [] });
  for (const podUid of podUids) {
    const containers = [facts('web'), facts('proxy')].map(({ ref, ...rest }) => ({
      ...rest,
      ref: { ...ref, pod: { ...ref.pod, uid: podUid, name: podUid } },
    }));
    engine.apply([{ kind: 'upsert', podUid, containers }]);
  }
  const common = { receivedAtMs: NOW_MS, gauges: [], items: 1, rejected: 0 };
  engine.ingest({ ...common, signal: 'metrics', rejectionMessage: '', ...batch }, NOW_MS);
  const untilMs = NOW_MS + 10_000 + afterMs;
  const range = { sinceMs: untilMs - 5 * MINUTE, untilMs };
  // What found no counterpart in time is told by one side alone.
  engine.expire(untilMs);
  return engine.query({ kind: 'served', podUids, besides: 'uid-1', ...range, ...only });
};

describe('what pods served', () => {
  it('is told by their metrics, pod by pod', () => {
    const metrics = [
      counted('uid-1', 10, '500'),
      counted('uid-1', 30, '200'),
      counted('uid-2', 60, '200'),
    ];
    expect(ask({ metrics })).toMatchObject({
      all: { requests: 100, errors: 10 },
      others: { requests: 60, errors: 0 },
    });
  });

  it('is told by their spans, pod by pod', () => {
    const rows = [...spans('uid-1', 3, { status: 'error' }), ...spans('uid-2', 7)];
    expect(ask({ signal: 'traces', spans: spanRows(rows) })).toMatchObject({
      all: { requests: 10, errors: 3 },
      others: { requests: 7, errors: 0 },
    });
  });

  it.each([
    ['shop', 'staging'],
    ['staging', 'shop'],
  ])('leaves out a service of the same name in another namespace (%s sends first)', (...order) => {
    const engine = createEngine({ detectors: [] });
    const uids = { shop: 'uid-1', staging: 'uid-2' } as const;
    const rows = { shop: spans('uid-1', 7), staging: spans('uid-2', 3, { status: 'error' }) };
    const common = { receivedAtMs: NOW_MS, gauges: [], items: 1, rejected: 0 };
    for (const namespace of order as (keyof typeof uids)[]) {
      const [web, podUid] = [facts('web'), uids[namespace]];
      const ref = { ...web.ref, pod: { ...web.ref.pod, namespace, uid: podUid } };
      engine.apply([{ kind: 'upsert', podUid, containers: [{ ...web, ref }] }]);
      const batch = { ...common, rejectionMessage: '', spans: spanRows(rows[namespace]) };
      engine.ingest({ ...batch, signal: 'traces' }, NOW_MS);
    }
    const range = { besides: null, sinceMs: NOW_MS - MINUTE, untilMs: NOW_MS + 10_000 };
    const servedBy = (uid: string) =>
      engine.query({ kind: 'served', podUids: [uid], ...range }).all;
    expect(servedBy(uids.shop)).toMatchObject({ requests: 7, errors: 0 });
    expect(servedBy(uids.staging)).toMatchObject({ requests: 3, errors: 3 });
  });

  it('is nothing while other telemetry comes, and unknown when none does', () => {
    const claim = { podUid: 'uid-1', container: 'web' };
    const presence = [{ claim, signals: ['logs'] as const }];
    const none = { requests: 0, errors: 0, duration: { p50: null, p95: null, p99: null } };
    expect(ask({ presence })).toMatchObject({ all: none, others: null });
    expect(ask({ presence }, { afterMs: 10 * MINUTE })).toMatchObject({ all: null, others: null });
    expect(ask({})).toMatchObject({ all: null, others: null });
  });

  it('is nothing without the only pod', () => {
    const metrics = [counted('uid-1', 10, '500')];
    expect(ask({ metrics }, { podUids: ['uid-1'] })).toMatchObject({
      all: { requests: 10, errors: 10 },
      others: { requests: 0, errors: 0 },
    });
  });

  it('is told of one route, by metrics or by spans', () => {
    const to = (route: string, point: MetricPoint): MetricPoint => ({
      ...point,
      series: { ...point.series, attributes: [['http.route', route]] },
    });
    const metrics = [to('/cart', counted('uid-1', 3, '200')), to('/', counted('uid-2', 4, '200'))];
    expect(ask({ metrics }, { route: '/cart' })).toMatchObject({ all: { requests: 3 } });
    const rows = [
      ...spans('uid-1', 3, { name: 'GET /cart' }),
      ...spans('uid-2', 7, { name: 'GET /' }),
    ];
    const batch = { signal: 'traces', spans: spanRows(rows) } as const;
    expect(ask(batch, { route: '/cart' })).toMatchObject({ all: { requests: 3 } });
    expect(ask(batch, { route: '/' })).toMatchObject({ all: { requests: 7 } });
  });

  it('of a route has no probes, and is found where only an inner span names it', () => {
    const rows = [
      ...spans('uid-1', 3, { name: 'GET /' }),
      ...spans('uid-1', 9, { name: 'GET /', id: 6, traits: ['prober'] }),
      ...spans('uid-1', 2, { name: 'GET', id: 7 }),
      ...spans('uid-1', 2, { name: 'GET /cart', id: 8, parent: 7 }),
    ];
    const batch = { signal: 'traces', spans: spanRows(rows) } as const;
    const counts = [{}, { route: '/' }, { route: '/cart' }].map(
      (only) => ask(batch, only).all?.requests,
    );
    expect(counts).toEqual([5, 3, 2]);
  });

  it('is the same for their only route, with a proxy and callers that leave', () => {
    const point = (
      container: string,
      count: number,
      code: string,
      seconds: number,
    ): MetricPoint => ({
      kind: 'distribution',
      fromMs: NOW_MS - 10_000,
      timeMs: NOW_MS,
      series: series({
        quantity: 'http.server.request.duration',
        claim: { podUid: 'uid-1', container, serviceName: container },
        attributes: Object.entries({ 'http.response.status_code': code, 'http.route': '/cart' }),
      }),
      distribution: { count, sum: count * seconds, min: null, max: null, buckets: null },
    });
    const metrics = ['web', 'proxy'].flatMap((container) => [
      point(container, 6, '200', 1),
      point(container, 3, '499', 1),
      point(container, 1, '0', 0.01),
    ]);
    const slow = { name: 'GET /cart', durationMs: 1_000, startMs: NOW_MS - 2_000 };
    const rows = [
      ...spans('uid-1', 8, { ...slow, parent: 2 }),
      ...spans('uid-1', 2, { ...slow, id: 7, traits: ['abandoned'] }),
      ...spans('uid-2', 1, { ...slow, kind: 'client', status: 'error', traits: ['unanswered'] }),
    ];
    for (const batch of [{ metrics }, { signal: 'traces', spans: spanRows(rows) } as const]) {
      for (const only of [{}, { route: '/cart' }])
        expect(ask(batch, only).all).toMatchObject({ requests: 10, errors: 3 });
    }
  });

  it('is apart from what they send to others, which only spans tell', () => {
    const presence = [
      { claim: { podUid: 'uid-1', container: 'web' }, signals: ['traces'] as const },
    ];
    const peer = { peerKind: 'database', peer: 'orders', system: 'postgresql' } as const;
    const rows = spans('uid-1', 5, { kind: 'client', ...peer });
    const batch = { signal: 'traces', spans: spanRows(rows), presence } as const;
    expect(ask(batch, { to: 'orders' })).toMatchObject({ all: { requests: 5, errors: 0 } });
    expect(ask(batch, { to: 'other' })).toMatchObject({ all: { requests: 0 } });
    expect(ask({ presence: [] }, { to: 'orders' })).toMatchObject({ all: null });
  });
});
