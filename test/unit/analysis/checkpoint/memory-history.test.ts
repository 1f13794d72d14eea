// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import {
  ReadingHistory,
  SAVED_READINGS,
} from '../../../../src/analysis/windows/resource-metrics.ts';
import { noteGrowth } from '../../../../src/analysis/windows/saved-windows.ts';
import type { Evidence } from '../../../../src/base/domain/evidence/evidence.ts';
import { savedBy } from '../recorded.ts';
import { TestEngine } from '../test-engine.ts';

const [NOW, MINUTE] = [1_700_000_040_000, 60_000];
const startedMs = NOW - 60 * MINUTE;
const quantity = 'container.memory.working_set';
const refOf = (uid: string) => ({
  pod: { namespace: 'shop', name: uid, uid },
  workload: null,
  container: 'app',
});

const engineWith = (uids: readonly string[], text: string): TestEngine => {
  const engine = new TestEngine();
  const facts = {
    templateHash: 'h',
    memoryLimitBytes: 2 ** 28,
    restartCount: 0,
    startedAtMs: startedMs,
    podCreatedAtMs: startedMs,
    podReady: true,
    lastTermination: null,
  };
  engine.apply(
    uids.map((podUid) => ({
      kind: 'upsert',
      podUid,
      containers: [{ ...facts, ref: refOf(podUid) }],
    })),
  );
  const specs = new Map([[MINUTE, 120]]);
  engine.windows.select(new Map(uids.map((uid) => [`${uid}/app`, specs])));
  expect(engine.query({ kind: 'restore', text, nowMs: NOW }).invalid).toBe(0);
  return engine;
};

const lineOf = (podUid: string, readings?: number[][]): string => {
  const windows = [
    { quantity, startMs: startedMs, stepMs: MINUTE, columns: Array(5).fill([1, null, 1]) },
  ];
  return `${JSON.stringify({ kind: 'container', podUid, container: 'app', startedMs, windows, readings })}\n`;
};

it('keeps a reading in the older half of every window', async () => {
  const property = fc.property(fc.integer({ min: 20, max: 40_000 }), (minutes) => {
    const history = new ReadingHistory(
      Array.from({ length: minutes }, (_, at) => ({ timeMs: at * MINUTE, bytes: at })),
    );
    const ages = history.samples().map(({ bytes }) => minutes - bytes);
    expect(ages.length).toBeLessThanOrEqual(SAVED_READINGS);
    for (let window = 20; window <= minutes; window *= 1.05)
      expect(ages.some((age) => age >= window / 2 && age <= window)).toBe(true);
  });
  await fc.assert(property, { seed: 1, numRuns: 20 });
});

it('passes on a history before it has samples of its own, with or without readings', () => {
  const text = lineOf('a', [[startedMs, 7]]) + lineOf('b');
  const engine = engineWith(['a', 'b'], savedBy(engineWith(['a', 'b'], text), NOW));
  expect(savedBy(engine, NOW)).toBe(text);
  expect(
    engine.query({ kind: 'restored-readings', podUid: 'a', container: 'app', quantity }).points,
  ).toEqual([{ timeMs: startedMs, independentBytes: 7, telemetryBytes: 16_384 }]);
});

it('saves the one container of 10,000 that grows first', () => {
  const uids = Array.from({ length: 10_000 }, (_, at) => `pod-${at}`);
  const engine = engineWith(uids, uids.map((uid) => lineOf(uid)).join(''));
  const evidence = { subject: refOf('pod-9000'), measures: { ttoMedianTimeToOomMs: 600 * MINUTE } };
  noteGrowth(engine.windows, [evidence as unknown as Evidence], NOW);
  const { text } = engine.query({ kind: 'save', cursor: null, nowMs: NOW });
  expect(JSON.parse(text.slice(0, text.indexOf('\n'))).podUid).toBe('pod-9000');
});
