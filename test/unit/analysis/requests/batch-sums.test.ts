// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PodDirectory } from '../../../../src/analysis/core/pod-directory.ts';
import { createEngine } from '../../../../src/analysis/engine.ts';
import { BatchLoad } from '../../../../src/analysis/requests/batch-load.ts';
import type { Slice } from '../../../../src/analysis/requests/traffic/slices.ts';
import { TrafficStore } from '../../../../src/analysis/requests/traffic/traffic-store.ts';
import { podDelta } from '../../../fixtures/traces/cluster-objects.ts';
import {
  NOW_MS,
  spanRows,
  type TestSpan,
  TestSymbols,
} from '../../../fixtures/traces/span-rows.ts';

const PODS = [
  { uid: 'a', namespace: 'shop', workload: 'web' },
  { uid: 'b', namespace: 'shop', workload: 'web' },
  { uid: 'c', namespace: 'lab', workload: 'api' },
];
const SPAN = fc.record({
  podUid: fc.constantFrom('a', 'b', 'c'),
  kind: fc.constantFrom('server', 'client'),
  status: fc.constantFrom('unset', 'error'),
  statement: fc.constantFrom('GET a', 'GET b', 'SELECT a FROM b', 'SELECT c FROM d'),
  startMs: fc.integer({ min: NOW_MS - 6_000, max: NOW_MS - 1_000 }),
  durationMs: fc.integer({ min: 1, max: 40 }),
  weight: fc.constantFrom(1, 4),
});

const totalsOf = ({ fromMs, toMs, pods, parts, runs }: Slice) => ({
  fromMs,
  toMs,
  pods,
  runs,
  parts: [...parts].map(([name, each]) => [name, each.save(), each.slowestTrace, each.failedTrace]),
});

/** The requests and the statements of the first workload. */
const slicesAfter = (batches: readonly (readonly TestSpan[])[]) => {
  const [engine, symbols] = [createEngine({ detectors: [] }), new TestSymbols()];
  engine.apply(PODS.map((each) => podDelta(each)));
  const traffic = engine.use(TrafficStore);
  const read = (uid: string, nowMs: number) => {
    const workload = engine.use(PodDirectory).containersOf(uid)[0]!.ref.workload!;
    return {
      server: traffic.served(workload, nowMs).map(totalsOf),
      client: traffic.statements(workload, nowMs).map(totalsOf),
    };
  };
  for (const { uid } of PODS) read(uid, NOW_MS);
  const rest = { signal: 'traces', gauges: [], rejected: 0, rejectionMessage: '' } as const;
  for (const spans of batches)
    engine.ingest(
      { ...rest, receivedAtMs: NOW_MS, items: spans.length, spans: spanRows(spans, symbols) },
      NOW_MS,
    );
  return read('a', NOW_MS + 10_000);
};

it("sums the spans of any split of a batch as it does one by one, and without another namespace's", async () => {
  const property = fc.property(
    fc.array(fc.array(SPAN, { size: 'medium', maxLength: 40 })),
    (drawn) => {
      const batches = drawn.map((spans, batch) =>
        spans.map((span, at) => ({
          ...span,
          trace: 1 + (at % 5),
          id: 1 + 100 * batch + at,
          ...(span.kind === 'client' && { peerKind: 'database' as const }),
        })),
      );
      const own = batches.flat().filter(({ podUid }) => podUid !== 'c');
      const found = slicesAfter(batches);
      expect(found).toEqual(slicesAfter(own.map((span) => [span])));
      for (const { kind, podUid } of own.slice(0, 8)) {
        const same = own.filter((each) => each.kind === kind && each.podUid === podUid);
        const sum = (of: (span: (typeof own)[number]) => number) =>
          same.reduce((all, each) => all + each.weight * of(each), 0);
        expect(found[kind][0]?.pods.get(podUid)).toEqual({
          calls: sum(() => 1),
          errors: sum(({ status }) => Number(status === 'error')),
          totalMs: sum(({ durationMs }) => durationMs),
        });
      }
    },
  );
  await fc.assert(property, { seed: 1, numRuns: 10 });
});

it('passes on the load of each second once, in order', async () => {
  const property = fc.property(fc.array(fc.integer({ min: 95_000, max: 102_000 })), (times) => {
    const found: number[][] = [];
    const load = new BatchLoad((...sum) => found.push(sum), 100_500);
    for (const timeMs of times) load.add(timeMs, 2);
    load.flush();
    const seconds = Map.groupBy(
      times.toSorted((a, b) => a - b),
      (ms) => ms - (ms % 1_000) + 999,
    );
    expect(found).toEqual([...seconds].map(([endMs, { length }]) => [endMs, 2 * length]));
  });
  await fc.assert(property, { seed: 1 });
});
