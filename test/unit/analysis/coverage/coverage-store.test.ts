// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CoverageStore } from '../../../../src/analysis/coverage/coverage-store.ts';
import type { ContainerFacts, ObjectDelta } from '../../../../src/base/domain/cluster/entity.ts';
import {
  COVERAGE_SIGNALS,
  type CoverageSignal,
} from '../../../../src/base/domain/telemetry/coverage.ts';

const START_MS = 1_000_000_000;
const MINUTE_MS = 60_000;

const facts = (podUid: string, workload: string | null): ContainerFacts => ({
  ref: {
    pod: { namespace: 'shop', name: podUid, uid: podUid },
    workload:
      workload === null
        ? null
        : {
            apiVersion: 'apps/v1',
            kind: 'Deployment',
            namespace: 'shop',
            name: workload,
            uid: `uid-${workload}`,
          },
    container: 'app',
  },
  templateHash: '',
  memoryLimitBytes: null,
  restartCount: 0,
  startedAtMs: START_MS,
  podCreatedAtMs: START_MS,
  podReady: true,
  lastTermination: null,
});

const upsert = (podUid: string, workload: string | null = 'cart'): ObjectDelta => ({
  kind: 'upsert',
  podUid,
  containers: [facts(podUid, workload)],
});

const apply = (book: CoverageStore, deltas: readonly ObjectDelta[]): void => {
  book.apply(deltas);
  book.listen(START_MS);
};

const stateOf = (book: CoverageStore, signal: CoverageSignal, nowMs: number) =>
  book.workloads(nowMs)[0]?.signals[signal];

describe('CoverageStore', () => {
  it('knows nothing of a pod that it has not listened to for long, and absence after that', () => {
    const book = new CoverageStore();
    apply(book, [upsert('p1')]);
    for (const signal of COVERAGE_SIGNALS) {
      expect(stateOf(book, signal, START_MS + MINUTE_MS)?.state).toBe('Unknown');
      expect(stateOf(book, signal, START_MS + 3 * MINUTE_MS)?.state).toBe('Absent');
    }
  });

  it('tells the pods that report from those that do not', () => {
    const book = new CoverageStore();
    apply(book, [upsert('p1'), upsert('p2'), upsert('p3')]);
    book.note('p1', 'traces', START_MS + 10);
    book.note('p2', 'traces', START_MS + 20);
    expect(book.workloads(START_MS + 100)).toMatchObject([
      { pods: 3, signals: { traces: { state: 'Present', pods: 2, newestMs: START_MS + 20 } } },
    ]);
  });

  it('calls silence stale, never absent and never present', () => {
    const book = new CoverageStore();
    apply(book, [upsert('p1')]);
    book.note('p1', 'logs', START_MS);
    expect(stateOf(book, 'logs', START_MS + MINUTE_MS)?.state).toBe('Present');
    expect(stateOf(book, 'logs', START_MS + MINUTE_MS + 1)).toEqual({
      state: 'Stale',
      pods: 0,
      newestMs: START_MS,
    });
  });

  it('waits for a slow sender three of its own intervals', () => {
    const book = new CoverageStore();
    apply(book, [upsert('p1')]);
    for (let turn = 0; turn < 20; turn += 1) {
      book.note('p1', 'resources', START_MS + turn * 2 * MINUTE_MS);
    }
    const lastMs = START_MS + 19 * 2 * MINUTE_MS;
    expect(stateOf(book, 'resources', lastMs + 6 * MINUTE_MS)?.state).toBe('Present');
    expect(stateOf(book, 'resources', lastMs + 6 * MINUTE_MS + 1)?.state).toBe('Stale');
  });

  it('forgets a deleted pod and hears nothing of one that does not exist', () => {
    const book = new CoverageStore();
    book.note('ghost', 'traces', START_MS);
    expect(book.workloads(START_MS)).toEqual([]);
    apply(book, [upsert('p1')]);
    apply(book, [{ kind: 'delete', podUid: 'p1' }]);
    book.note('p1', 'traces', START_MS + 2);
    expect(book.workloads(START_MS + 2)).toEqual([]);
  });

  it('leaves pods without an owner out', () => {
    const book = new CoverageStore();
    apply(book, [upsert('p1', null)]);
    book.note('p1', 'traces', START_MS);
    expect(book.workloads(START_MS)).toEqual([]);
  });

  it('never counts more pods than there are, and is present exactly if some pod is', async () => {
    const event = fc.record({
      pod: fc.integer({ min: 0, max: 5 }),
      signal: fc.constantFrom(...COVERAGE_SIGNALS),
      afterMs: fc.integer({ min: 0, max: 20 * MINUTE_MS }),
    });
    await fc.assert(
      fc.property(fc.array(event, { maxLength: 60 }), (events) => {
        const book = new CoverageStore();
        apply(
          book,
          [0, 1, 2, 3].map((pod) => upsert(`p${pod}`, pod < 3 ? 'cart' : 'checkout')),
        );
        let nowMs = START_MS;
        for (const { pod, signal, afterMs } of events) {
          nowMs += afterMs;
          book.note(`p${pod}`, signal, nowMs);
        }
        for (const { pods, signals } of book.workloads(nowMs)) {
          for (const each of Object.values(signals)) {
            expect(each.pods).toBeLessThanOrEqual(pods);
            expect(each.state === 'Present').toBe(each.pods > 0);
            expect(each.state === 'Stale' || each.state === 'Present').toBe(each.newestMs !== null);
          }
        }
      }),
    );
  });
});
