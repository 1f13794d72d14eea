// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  DEFAULT_TRACE_LIMITS,
  PAIRING_MS,
  traceBytes,
} from '../../../../src/analysis/graph/graph-store.ts';
import { traceMetricsText } from '../../../../src/analysis/graph/prometheus-text.ts';
import type { SpanRows } from '../../../../src/base/domain/telemetry/telemetry.ts';
import {
  edgesOf,
  knowledge,
  redLines,
  redOf,
  SMALL,
  settled,
} from '../../../fixtures/traces/graph-view.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';
import { ofLength } from '../../../length.ts';

const HOUR_MS = 3_600_000;

describe('limits of RED', () => {
  it('counts operations beyond the limit in one overflow series of their service', () => {
    const traces = knowledge({ maxOperations: 2 });
    const spans = ['x', 'y', 'z', 'x', 'z'].map(
      (name, index): TestSpan => ({ trace: 1, id: index + 1, name, service: 'a' }),
    );
    settled([[...spans, { trace: 2, id: 1, name: 'q', service: 'b' }]], { traces });
    expect(redLines(traces)).toEqual([
      'a@ <overflow> 0 2/0',
      'a@ x 1 2/0',
      'a@ y 1 1/0',
      'b@ q 1 1/0',
    ]);
    expect(traces.counters().overflow.operations).toBe(2);
    expect(traceMetricsText(traces, 100)).toContain(
      'traces_span_metrics_calls_total{service_name="a",service_namespace="",service_version="",otel_metric_overflow="true",status_code="STATUS_CODE_UNSET"} 2',
    );
  });

  it('counts services beyond the limit as one, and loses no span', () => {
    const traces = knowledge({ maxServices: 2 });
    const spans = ['a', 'b', 'c', 'd'].map(
      (service, index): TestSpan => ({ trace: index + 1, id: 1, service }),
    );
    settled([spans], { traces });
    expect(redLines(traces)).toEqual(['@ <overflow> 0 2/0', 'a@ op 1 1/0', 'b@ op 1 1/0']);
    expect(traces.counters()).toMatchObject({ spans: 4, overflow: { services: 2 } });
  });

  it('keeps versions apart', () => {
    const versions = ['1', '2', '2'].map((version, index) => ({
      trace: 1,
      id: index + 1,
      version,
    }));
    expect(redLines(settled([versions]))).toEqual(['web@1 op 1 1/0', 'web@2 op 1 2/0']);
  });

  it('forgets series and services without a span, and gives their room to others', () => {
    const traces = knowledge({ maxServices: 1, maxOperations: 1 });
    const symbols = new TestSymbols();
    traces.apply(spanRows([{ trace: 1, id: 1, service: 'a', name: 'x' }], symbols), NOW_MS);
    traces.expire(NOW_MS + HOUR_MS);
    expect(traces.counters()).toMatchObject({
      held: { series: 0, services: 0, spans: 0 },
      expired: { series: 1 },
    });
    const later = NOW_MS + HOUR_MS;
    const span = { trace: 2, id: 1, service: 'b', name: 'x', startMs: later };
    traces.apply(spanRows([span], symbols), later);
    expect(traces.counters().held).toMatchObject({ series: 1, services: 1 });
    expect(traceMetricsText(traces, 9)).toContain('service_name="b"');
    expect(traceMetricsText(traces, 9)).not.toContain('service_name="a"');
  });

  it('forgets edges later, and then the nodes that nothing refers to', () => {
    const traces = knowledge();
    const symbols = new TestSymbols();
    const call = (trace: number, startMs: number): TestSpan => ({
      trace,
      id: 1,
      kind: 'client',
      service: 'a',
      startMs,
      peerKind: 'service',
      peer: 'legacy',
    });
    traces.apply(spanRows([call(1, NOW_MS)], symbols), NOW_MS);
    traces.expire(NOW_MS + PAIRING_MS);
    expect(traces.counters().held).toMatchObject({ edges: 1, nodes: 4 });
    traces.expire(NOW_MS + HOUR_MS / 2);
    expect(traces.counters().held).toMatchObject({ edges: 1, nodes: 4, services: 0 });
    traces.expire(NOW_MS + 2 * HOUR_MS);
    expect(traces.counters().held).toMatchObject({ edges: 0, nodes: 2 });
    // The numbers are free again, and nothing old shines through them.
    const later = NOW_MS + 2 * HOUR_MS;
    traces.apply(spanRows([call(2, later)], symbols), later);
    traces.expire(later + PAIRING_MS);
    expect(traces.counters().held).toMatchObject({ edges: 1, nodes: 4 });
    expect(traceMetricsText(traces, 9)).toMatch(
      /graph_request_total\{client="a",server="legacy".*\} 1\n/,
    );
  });

  it('counts what lies outside the time buckets in the totals alone', () => {
    const spans = [-HOUR_MS, HOUR_MS].map((ms, index) => ({
      trace: 1,
      id: index + 1,
      startMs: NOW_MS + ms,
    }));
    const traces = settled([[{ trace: 2, id: 1 }, ...spans]]);
    expect(traces.counters().outsideBuckets).toBe(1);
    expect(redOf(traces)[0]?.requests).toBe(1);
    expect(traceMetricsText(traces, 9)).toMatch(/calls_total\{.*\} 3\n/);
  });

  it('keeps the slowest trace and one that failed as examples', () => {
    const traces = settled([
      [
        { trace: 1, id: 1, durationMs: 5 },
        { trace: 2, id: 2, durationMs: 90 },
        { trace: 3, id: 3, durationMs: 7, status: 'error' },
      ],
    ]);
    const [row] = redOf(traces);
    expect(row?.slowest).toMatchObject({ ms: 90, spanId: '1234000000000002' });
    expect(row?.failed).toEqual({
      traceId: 'abcd0000000000000000000000000003',
      spanId: '1234000000000003',
    });
  });

  it('gives old histograms away when there are too many, and keeps the counts', () => {
    const traces = knowledge({ maxHistograms: 64 });
    const symbols = new TestSymbols();
    const spans = Array.from({ length: 100 }, (_, id) => ({
      trace: 1,
      id: id + 1,
      name: `op-${id}`,
    }));
    traces.apply(spanRows(spans, symbols), NOW_MS);
    const rows = redOf(traces);
    expect(rows.reduce((sum, { requests }) => sum + requests, 0)).toBe(100);
    expect(rows.filter(({ duration }) => duration.p50 !== null)).toHaveLength(64);
    expect(traces.counters().histogramsRecycled).toBe(36);
  });
});

describe('self time', () => {
  const parent = { trace: 1, id: 1, kind: 'server', durationMs: 100 } as const;
  const child = (id: number, startMs: number, durationMs: number): TestSpan => ({
    trace: 1,
    id,
    parent: 1,
    name: 'child',
    startMs: NOW_MS + startMs,
    durationMs,
  });
  const selfMs = (traces: ReturnType<typeof settled>) =>
    redOf(traces).find(({ spanKind }) => spanKind === 2)?.selfMs;

  it('is what the union of the children leaves', () => {
    const traces = settled([[child(2, 10, 20), child(3, 20, 20), child(4, 90, 50), parent]]);
    expect(selfMs(traces)).toBeCloseTo(60, 6);
  });

  it('is there also when children came long before their parent', () => {
    const traces = knowledge();
    traces.apply(spanRows([child(2, 0, 40)]), NOW_MS - 60_000);
    traces.expire(NOW_MS - 30_000);
    traces.apply(spanRows([{ ...parent, startMs: NOW_MS }]), NOW_MS);
    traces.expire(NOW_MS + PAIRING_MS);
    expect(selfMs(traces)).toBeCloseTo(60, 6);
  });

  it('is not known of a span that began before what is still remembered', () => {
    const traces = knowledge();
    traces.apply(spanRows([child(2, -200_000, 40)]), NOW_MS - 199_000);
    traces.apply(spanRows([{ ...parent, startMs: NOW_MS - 200_000 }]), NOW_MS);
    traces.expire(NOW_MS + PAIRING_MS);
    expect(selfMs(traces)).toBeNull();
    expect(traces.counters().selfTimeUnknown).toBe(1);
  });

  it('is not taken of a client span: it waits for another', () => {
    expect(redOf(settled([[{ ...parent, kind: 'client' }]]))[0]?.selfMs).toBeNull();
  });
});

describe('floods', () => {
  const SIZE = 1_000;
  const BATCHES = ofLength(150, 1_000);

  /** Up to a million spans, each in a trace of its own, changed by a function before each batch. */
  const flood = (change: (rows: SpanRows & { senders: unknown }, batch: number) => void) => {
    const traces = knowledge({ ...DEFAULT_TRACE_LIMITS, maxSpans: 65_536, maxHistograms: 256 });
    const spans = Array.from(
      { length: SIZE },
      (_, id): TestSpan => ({
        trace: 1,
        id: id + 1,
        parent: (id + 7) % SIZE,
        kind: id % 2 ? 'client' : 'server',
        peerKind: 'address',
        peer: `host-${id}`,
        name: `op-${id % 50}`,
      }),
    );
    const rows = spanRows(spans) as SpanRows & { senders: unknown };
    for (let batch = 0; batch < BATCHES; batch += 1) {
      for (let row = 0; row < SIZE; row += 1) rows.traceId[row * 4 + 2] = batch * SIZE + row;
      change(rows, batch);
      traces.apply(rows, NOW_MS + batch);
    }
    return traces;
  };

  it('of traces are held within the limit, and told', () => {
    const { spans, held, pairing } = flood(() => undefined).counters();
    expect(spans).toBe(SIZE * BATCHES);
    expect(held.spans).toBeLessThanOrEqual(65_536);
    expect(pairing.early).toBeGreaterThan(0);
    expect(held.nodes).toBeLessThanOrEqual(DEFAULT_TRACE_LIMITS.maxNodes);
  });

  it('of operations end in overflow series', () => {
    const traces = flood((rows, batch) => {
      rows.operation.fill(0);
      rows.operationText = (row) => `GET /orders/${batch * SIZE + row}`;
    });
    const { spans, held, overflow } = traces.counters();
    expect(spans).toBe(SIZE * BATCHES);
    expect(held.series).toBeLessThanOrEqual(DEFAULT_TRACE_LIMITS.maxOperations + 1);
    expect(overflow.operations).toBe(SIZE * BATCHES - DEFAULT_TRACE_LIMITS.maxOperations);
  });

  it('of services, versions and hosts end in one service and one node', () => {
    const traces = flood((rows, batch) => {
      rows.senders = Array.from({ length: SIZE }, (_, row) => ({
        claim: {},
        service: { namespace: '', name: `svc-${batch * SIZE + row}` },
        version: String(row),
      }));
      for (let row = 0; row < SIZE; row += 1) rows.sender[row] = row;
    });
    traces.expire(NOW_MS + BATCHES + PAIRING_MS);
    const { spans, held, overflow } = traces.counters();
    expect(spans).toBe(SIZE * BATCHES);
    expect(held.services).toBe(DEFAULT_TRACE_LIMITS.maxServices);
    expect(held.series).toBeLessThanOrEqual(
      DEFAULT_TRACE_LIMITS.maxSeries + DEFAULT_TRACE_LIMITS.maxServices,
    );
    expect(held.edges).toBeLessThanOrEqual(DEFAULT_TRACE_LIMITS.maxEdges + 1);
    expect(overflow.services).toBeGreaterThan(0.9 * SIZE * BATCHES);
    expect(edgesOf(traces).some((edge) => edge.includes('overflow'))).toBe(true);
  });

  it('of children of one parent leave its self time unknown, and that of no other', () => {
    const symbols = new TestSymbols();
    const traces = knowledge({ maxSpans: 131_072 });
    const spans = Array.from({ length: 60_000 }, (_, id) => ({ trace: 1, id: id + 2, parent: 1 }));
    traces.apply(spanRows(spans, symbols), NOW_MS);
    traces.apply(spanRows([{ trace: 1, id: 1, kind: 'server' }], symbols), NOW_MS);
    traces.expire(NOW_MS + PAIRING_MS);
    expect(traces.counters()).toMatchObject({ spans: 60_001, selfTimeUnknown: 1 });
  });
});

describe('traceBytes', () => {
  it('is more with each limit that is raised, and small enough for a pod', () => {
    expect(traceBytes(DEFAULT_TRACE_LIMITS)).toBeLessThan(160 * 2 ** 20);
    for (const limit of Object.keys(SMALL) as (keyof typeof SMALL)[]) {
      // These bound only objects on the heap.
      if (['maxOperations', 'maxNodes', 'maxPeers'].includes(limit)) continue;
      const more = { ...DEFAULT_TRACE_LIMITS, [limit]: 2 * DEFAULT_TRACE_LIMITS[limit] };
      expect(traceBytes(more)).toBeGreaterThan(traceBytes(DEFAULT_TRACE_LIMITS));
    }
  });
});
