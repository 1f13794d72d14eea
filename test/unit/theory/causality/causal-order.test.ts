// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CausalOrder, type Moment } from '../../../../src/theory/causality/causal-order.ts';

const THREADS = 4;

/** An execution in true order: each event has its thread, the time since the one before, and maybe a cause. */
const executions = fc.record({
  offsets: fc.array(fc.integer({ min: -20, max: 20 }), { minLength: THREADS, maxLength: THREADS }),
  events: fc.array(
    fc.record({
      thread: fc.nat(THREADS - 1),
      gapMs: fc.nat(15),
      causes: fc.array(fc.nat(), { maxLength: 2 }),
    }),
    { maxLength: 16 },
  ),
});

const build = ({
  offsets,
  events,
}: typeof executions extends fc.Arbitrary<infer T> ? T : never) => {
  let trueMs = 0;
  const moments = events.map(({ thread, gapMs }): Moment => {
    trueMs += gapMs;
    return { clock: String(thread), timeMs: trueMs + offsets[thread]! };
  });
  const edges = events.flatMap(({ causes }, at) =>
    at === 0 ? [] : causes.map((cause) => [moments[cause % at]!, moments[at]!] as const),
  );
  const threads = offsets.map((_, thread) =>
    moments.filter(({ clock }) => clock === String(thread)),
  );
  const skewMs = (a: string, b: string): number =>
    Math.abs(offsets[Number(a)]! - offsets[Number(b)]!);
  return { moments, edges, threads, skewMs, order: new CausalOrder(threads, edges, skewMs) };
};

const reachedFrom = (from: Moment, edges: readonly (readonly [Moment, Moment])[]): Set<Moment> => {
  const reached = new Set([from]);
  for (const each of reached)
    for (const [cause, effect] of edges) if (cause === each) reached.add(effect);
  return reached;
};

describe('CausalOrder', () => {
  it('equals the transitive closure of its edges', async () => {
    await fc.assert(
      fc.property(executions, (execution) => {
        const { moments, edges, threads, order } = build(execution);
        const all = [
          ...edges,
          ...threads.flatMap((own) => own.slice(1).map((next, at) => [own[at]!, next] as const)),
        ];
        for (const from of moments) {
          const reached = reachedFrom(from, all);
          expect(moments.map((to) => order.causes(from, to))).toEqual(
            moments.map((to) => to !== from && reached.has(to)),
          );
        }
      }),
    );
  });

  it('never contradicts the true order, and finds it beyond twice the skew', async () => {
    await fc.assert(
      fc.property(executions, (execution) => {
        const { moments, order, skewMs } = build(execution);
        const trueMs = ({ clock, timeMs }: Moment): number =>
          timeMs - execution.offsets[Number(clock)]!;
        const wrong = moments.flatMap((a, at) =>
          moments
            .slice(at)
            .filter(
              (b) =>
                order.isBefore(b, a) ||
                (trueMs(b) - trueMs(a) > 2 * skewMs(a.clock, b.clock) && !order.isBefore(a, b)),
            ),
        );
        expect(wrong).toEqual([]);
      }),
    );
  });

  it('believes an edge over the clocks, unless edges form a cycle', () => {
    const [a, b] = [
      { clock: 'a', timeMs: 100 },
      { clock: 'b', timeMs: 0 },
    ];
    const sent = new CausalOrder([[a], [b]], [[a, b]], () => 1);
    expect([sent.isBefore(a, b), sent.isBefore(b, a)]).toEqual([true, false]);
    const forged = new CausalOrder(
      [[a], [b]],
      [
        [a, b],
        [b, a],
      ],
      () => 1,
    );
    expect([forged.isBefore(a, b), forged.isBefore(b, a)]).toEqual([false, true]);
  });
});
