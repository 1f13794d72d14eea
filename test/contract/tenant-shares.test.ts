// SPDX-License-Identifier: Apache-2.0
/** Behind one Collector, a namespace that floods a table leaves room for another, and it alone is told. */

import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { PodDirectory } from '../../src/analysis/core/pod-directory.ts';
import { namespaceTenant, Quota } from '../../src/analysis/core/quota.ts';
import { createEngine } from '../../src/analysis/engine.ts';
import {
  DEFAULT_TRACE_LIMITS,
  GraphStore,
  PAIRING_MS,
} from '../../src/analysis/graph/graph-store.ts';
import { DEFAULT_METRIC_LIMITS, MetricStore } from '../../src/analysis/metrics/metric-store.ts';
import type { TraceSpan } from '../../src/analysis/signals/held-spans.ts';
import { OpenTraces } from '../../src/analysis/signals/open-traces.ts';
import { SignalStore } from '../../src/analysis/signals/signal-store.ts';
import { FairMap } from '../../src/base/domain/runtime/bounded-cache.ts';
import type { Batch } from '../../src/base/domain/telemetry/telemetry.ts';
import { IngestQueue } from '../../src/ingestion/ingest-queue.ts';
import { SymbolTable } from '../../src/ingestion/otlp/decode/symbol-table.ts';
import { ByteTable } from '../../src/ingestion/otlp/semantics/byte-table.ts';
import { podDelta } from '../fixtures/traces/cluster-objects.ts';
import { edgesOf, redLines } from '../fixtures/traces/graph-view.ts';
import { NOW_MS, spanRows, type TestSpan, TestSymbols } from '../fixtures/traces/span-rows.ts';

const many = <T>(count: number, make: (index: number) => T): T[] =>
  Array.from({ length: count }, (_, index) => make(index));

/** An engine with small tables, and one pod in each of two namespaces. */
const start = () => {
  const engine = createEngine({
    detectors: [],
    traceLimits: {
      ...DEFAULT_TRACE_LIMITS,
      maxServices: 16,
      maxSeries: 64,
      maxNodes: 64,
      maxEdges: 32,
      maxPeers: 64,
    },
    metricLimits: { ...DEFAULT_METRIC_LIMITS, maxSeries: 64 },
  });
  engine.apply(
    ['lab', 'shop'].map((name) => podDelta({ uid: name, namespace: name, workload: name })),
  );
  const send = (batch: Pick<Batch, 'signal'> & Partial<Batch>) =>
    engine.ingest(
      { gauges: [], items: 1, rejected: 0, rejectionMessage: '', receivedAtMs: NOW_MS, ...batch },
      NOW_MS,
    );
  const toldAfter = (ms: number) => {
    engine.expire(NOW_MS + ms);
    const { exceededShares = [] } = engine.query({ kind: 'coverage', nowMs: NOW_MS + ms });
    return exceededShares.map(({ namespace, table }) => `${namespace} ${table}`);
  };
  return { engine, send, toldAfter };
};

describe('the service graph', () => {
  const FLOODS: Record<string, (index: number) => Partial<TestSpan>> = {
    services: (index) => ({ version: `${index}` }),
    operations: (index) => ({ name: `op-${index}` }),
    peers: (index) => ({ kind: 'client', peerKind: 'address', peer: `host-${index}.example.com` }),
  };

  it.each(Object.keys(FLOODS))('has room beside a flood of %s', (table) => {
    const { engine, send, toldAfter } = start();
    const symbols = new TestSymbols();
    const own = {
      podUid: 'shop',
      service: 'shop',
      kind: 'client',
      peerKind: 'address',
      peer: 'pay.example.com',
    } as const;
    const flood = many(
      200,
      (at): TestSpan => ({
        trace: at + 2,
        id: 1,
        podUid: 'lab',
        service: 'lab',
        ...FLOODS[table]!(at),
      }),
    );
    for (const spans of [flood, [{ trace: 1, id: 1, ...own }]])
      send({ signal: 'traces', spans: spanRows(spans, symbols) });
    expect(toldAfter(PAIRING_MS)).toEqual([`lab ${table}`]);
    expect(edgesOf(engine.use(GraphStore))).toContain(
      'shop -> external:pay.example.com virtual 1/0',
    );
    expect(redLines(engine.use(GraphStore))).toContain('shop@ op 3 1/0');
    toldAfter(7_200_000);
    expect(toldAfter(7_500_000)).toEqual([]);
  });
});

it.each([{}, { polled: 'cAdvisor' }])('stores metrics beside a flood of series: %o', (source) => {
  const { engine, send, toldAfter } = start();
  const level = (claim: object, id: number) => {
    const attributes = [['id', `${id}`] as const];
    const series = {
      claim,
      scope: 'pod',
      quantity: 'process.thread.count',
      attributes,
      sender: '',
      instance: '',
    } as const;
    return { kind: 'level', series, timeMs: NOW_MS, value: 1 } as const;
  };
  send({ signal: 'metrics', metrics: many(200, (id) => level({ podUid: 'lab' }, id)) });
  send({ signal: 'metrics', metrics: many(5, (id) => level({ podUid: 'shop', ...source }, id)) });
  expect(engine.use(MetricStore).record('pod/shop')?.series).toBe(5);
  expect(toldAfter(1_000)).toEqual(['lab series']);
});

it('samples the traces of a busy namespace and of its callers, each whole, and of no other', () => {
  const capacity = 32_768;
  const open = new OpenTraces(1, capacity);
  const add = (trace: number, names: readonly string[], nowMs: number): void => {
    for (const [at, name] of names.entries()) {
      const ids = { id: at + 1, traceWord: (word: number) => (word === 3 ? trace : 0) };
      const admitted = open.admit(ids, open.samplers.of(name, nowMs), nowMs);
      const span = {
        id: at + 1,
        parentId: at,
        role: 'takes',
        place: { tenant: namespaceTenant(name) },
        startMs: nowMs,
        durationMs: 1,
      };
      if (admitted !== null) open.add(admitted, span as TraceSpan);
    }
  };
  const closed = (nowMs: number) => {
    const all: string[] = [];
    open.close(nowMs, (_, spans) => all.push(spans.map(({ place }) => place.tenant.name).join()));
    return Object.groupBy(all, (names) => names);
  };
  add(0, ['gate', 'lab'], 0);
  closed(10_000);
  for (let trace = 1; trace <= 2 * capacity; trace += 1)
    add(trace, [['shop'], ['gate', 'lab']][trace % 100] ?? ['lab'], 10_000);
  const found = closed(20_000);
  expect(Object.keys(found).sort()).toEqual(['gate,lab', 'lab', 'shop']);
  expect(found['shop']).toHaveLength(Math.floor((2 * capacity) / 100));
  expect(open.samplers.sampled().toSorted()).toEqual(['gate', 'lab']);
  for (const nowMs of [30_000, 50_000, 70_000, 90_000]) closed(nowMs);
  expect(open.samplers.sampled()).toEqual([]);
});

it('remembers the current series of small namespaces through any flood', () =>
  fc.assert(
    fc.property(
      fc.array(fc.nat(500), { maxLength: 8 }),
      fc.integer({ min: 1, max: 30 }),
      (floods, own) => {
        const table = new ByteTable<string>(100, (value) => value.split(' ')[0]!);
        const use = (value: string) => {
          const key = Buffer.from(value);
          return table.get(key, key.length) ?? table.add(key, key.length, value);
        };
        const series = many(own, (id) => `shop ${id}`);
        series.forEach(use);
        for (const [round, count] of floods.entries()) {
          table.nowMs += 60_000;
          for (let id = 0; id < count; id += 1) use(`lab ${round} ${id}`);
          expect(series.map(use)).toEqual(series);
          expect(table.size).toBeLessThanOrEqual(100);
        }
        expect([table.crowded.has('shop'), table.hasLostSince('shop', 0)]).toEqual([false, false]);
        if (Math.max(...floods) > 100) expect(table.crowded).toContain('lab');
      },
    ),
  ));

it('has a symbol for a new host after any number of others', () => {
  const symbols = new SymbolTable();
  const idOf = (text: string): number => {
    symbols.load(Buffer.from(text.padEnd(32)));
    return symbols.id(0, text.length, 1);
  };
  for (let batch = 0; batch < 20; batch += 1) {
    symbols.renew(1);
    for (let id = 0; id < 1_000; id += 1) idOf(`host-${batch}-${id}`);
    expect(idOf(`shop-${batch}`)).not.toBe(0);
  }
});

it('takes and serves the request of a sender while another fills the queue', () => {
  const queue = new IngestQueue<{ body: Uint8Array; from: string }>({ maxJobs: 3, maxBytes: 100 });
  const taken = ['lab', 'lab', 'lab', 'lab', 'shop'].map((from) =>
    queue.offer({ body: new Uint8Array(1), from }, from),
  );
  expect(taken).toEqual([true, true, true, false, true]);
  expect(many(5, () => queue.take()?.from)).toEqual(['lab', 'shop', 'lab', 'lab', undefined]);
});

it('evicts from the namespace with the most entries', () => {
  const map = new FairMap<number>(4);
  map.set('shop', 'own', 0);
  for (let id = 0; id < 10; id += 1) map.set('lab', `${id}`, id);
  expect(['own', '6', '7', '9'].map((key) => map.get(key))).toEqual([0, undefined, 7, 9]);
});

it('leaves a quarter of what was free after each namespace', () => {
  const quota = new Quota(256);
  const taken = ['a', 'b', 'c'].map(
    (name) => many(300, () => quota.take(namespaceTenant(name))).filter(Boolean).length,
  );
  expect(taken).toEqual([192, 48, 12]);
});

it('limits a flood that arrives before any pod is known', () => {
  const [quota, early] = [new Quota(256), new PodDirectory().tenantOf({ namespace: 'lab' })];
  many(300, () => quota.take(early));
  expect(many(300, () => quota.take(namespaceTenant('shop'))).filter(Boolean)).toHaveLength(48);
});

it('gives one namespace the documented size of each table, and keeps room for the next', () => {
  const engine = createEngine({ detectors: [] });
  const [graph, { quotas }] = [engine.use(GraphStore), engine.use(MetricStore)];
  const learned = engine.use(SignalStore);
  const tables: readonly (readonly [Quota, size: number, unit?: number])[] = [
    [graph.services.quota, 512],
    [graph.red.quota, 7_680],
    [graph.nodes.quotas.all, 2_046],
    [graph.edges.quota, 2_047],
    [learned.parties.quota, 2_048],
    [learned.signals.quota, 32_768],
    [quotas.entities, 20_000],
    [quotas.series, 20_000],
    [quotas.bytes, 64 * 2 ** 20, 4_096],
  ];
  for (const [quota, size, unit = 1] of tables) {
    for (const name of ['lab', 'shop'])
      while (quota.has(namespaceTenant(name), unit)) quota.add(name, unit);
    expect(quota.heldBy('lab')).toBeGreaterThanOrEqual(size);
    expect(quota.heldBy('shop')).toBeGreaterThan(size / 8);
  }
});
