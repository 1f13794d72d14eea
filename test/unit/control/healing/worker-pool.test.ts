// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { WorkerPool } from '../../../../src/control/healing/worker-pool.ts';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';

const DEADLINE_MS = 100;

/** Adds all jobs at once, and returns them in the order of their starts. */
const run = async (workers: number, jobs: readonly (readonly [string, number])[]) => {
  const clock = new VirtualClock();
  const pool = new WorkerPool(clock, { workers, deadlineMs: DEADLINE_MS });
  const starts: { index: number; namespace: string; atMs: number; ms: number }[] = [];
  for (const [index, [namespace, ms]] of jobs.entries())
    pool.add(namespace, () => {
      starts.push({ index, namespace, atMs: clock.monoMs(), ms });
      return clock.sleep(ms);
    });
  expect(starts).toEqual([]);
  await clock.advance(jobs.length * DEADLINE_MS);
  return starts;
};

describe('WorkerPool', () => {
  it('starts each job once, in the order of its namespace, as soon as a worker is free', () =>
    fc.assert(
      fc.property(
        fc.integer({ min: 1, max: 4 }),
        fc.array(fc.tuple(fc.constantFrom('a', 'b', 'c'), fc.integer({ min: 1, max: 300 }))),
        async (workers, jobs) => {
          const starts = await run(workers, jobs);
          for (const namespace of ['a', 'b', 'c'])
            expect(
              starts.filter((each) => each.namespace === namespace).map(({ index }) => index),
            ).toEqual(jobs.flatMap(([each], index) => (each === namespace ? [index] : [])));
          const freeAtMs = Array.from({ length: workers }, () => starts[0]?.atMs ?? 0);
          for (const { atMs, ms } of starts) {
            expect(atMs).toBe(freeAtMs.sort((a, b) => a - b).shift());
            freeAtMs.push(atMs + Math.min(ms, DEADLINE_MS));
          }
        },
      ),
    ));

  it('lets the waiting namespaces take turns', async () => {
    const starts = await run(
      1,
      [...'aaaabbc'].map((namespace) => [namespace, 1]),
    );
    expect(starts.map(({ namespace }) => namespace).join('')).toBe('aabcaba');
  });
});
