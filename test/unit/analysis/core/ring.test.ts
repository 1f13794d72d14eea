// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { Ring } from '../../../../src/analysis/core/ring.ts';

const STEP_MS = 10;
const COLUMNS = [0, 1];
const bucketOf = (ms: number): number => Math.floor(ms / STEP_MS);

/** Keeps every bucket for ever, and hides the old ones when it is read. */
class Oracle {
  newest = 0;
  readonly #cells = new Map<string, number>();
  readonly #buckets: number;
  readonly #empty: number;

  constructor(buckets: number, empty: number) {
    this.#buckets = buckets;
    this.#empty = empty;
  }

  get kept(): number[] {
    return Array.from({ length: this.#buckets }, (_, age) => this.newest - age).reverse();
  }

  get(bucket: number, column: number): number {
    const value = this.kept.includes(bucket) ? this.#cells.get(`${bucket} ${column}`) : undefined;
    return value ?? this.#empty;
  }

  write(bucket: number, column: number, change: (before: number) => number): void {
    this.newest = Math.max(this.newest, bucket);
    this.#cells.set(`${bucket} ${column}`, Math.fround(change(this.get(bucket, column))));
  }
}

const value = fc.integer({ min: -1e6, max: 1e6 }).map((each) => each / 7);
/** Each write moves on from the last, a little or by more than the ring holds, forwards or back. */
const writes = fc.array(
  fc.record({
    kind: fc.constantFrom('add', 'set', 'open', 'spread'),
    jumpMs: fc.oneof(fc.integer({ min: -15, max: 25 }), fc.integer({ min: -150, max: 200 })),
    lengthMs: fc.integer({ min: -5, max: 120 }),
    column: fc.constantFrom(...COLUMNS),
    row: fc.tuple(value, value),
  }),
  { minLength: 1, maxLength: 40, size: 'max' },
);
type Write = typeof writes extends fc.Arbitrary<(infer Each)[]> ? Each : never;

const apply = (ring: Ring, oracle: Oracle, ms: number, write: Write): void => {
  const { kind, lengthMs, column, row } = write;
  if (kind === 'open') {
    ring.open(ms);
    oracle.write(bucketOf(ms), column, (before) => before);
  } else if (kind === 'spread') {
    ring.spread(ms - lengthMs, ms, row);
    const each =
      lengthMs > 0 ? Array.from({ length: lengthMs }, (_, at) => ms - lengthMs + at) : [ms];
    for (const [bucket, { length }] of Map.groupBy(each, bucketOf))
      for (const [at, total] of row.entries())
        oracle.write(bucket, at, (before) => before + (length / each.length) * total);
  } else {
    ring[kind](ms, row[0], column);
    oracle.write(bucketOf(ms), column, (before) => (kind === 'add' ? before + row[0] : row[0]));
  }
};

describe('Ring', () => {
  it('reads as a table of all buckets does, to the last bit', async () => {
    const shape = fc.record({
      buckets: fc.integer({ min: 1, max: 9 }),
      empty: fc.constantFrom(0, -1),
      startMs: fc.constantFrom(0, 1_800_000_000_000),
    });
    await fc.assert(
      fc.property(shape, writes, ({ buckets, empty, startMs }, all) => {
        const ring = new Ring({ stepMs: STEP_MS, buckets, columns: COLUMNS.length, empty });
        const oracle = new Oracle(buckets, empty);
        let ms: number = startMs;
        for (const write of all) {
          ms += write.jumpMs;
          apply(ring, oracle, ms, write);
          const { column, lengthMs } = write;
          const [fromMs, toMs] = [ms - lengthMs, ms + write.jumpMs];
          const sum = (start: number, counts: (bucket: number) => boolean): number =>
            oracle.kept.filter(counts).reduce((total, at) => total + oracle.get(at, column), start);
          expect([
            ring.newestMs,
            ring.isTooOld(fromMs),
            ring.get(fromMs, column),
            ring.get(toMs, column),
            ring.sum(fromMs, toMs, column),
            ring.sumOverlapping(fromMs, toMs, column, 0.1),
          ]).toEqual([
            oracle.newest * STEP_MS,
            oracle.kept.every((at) => at > bucketOf(fromMs)),
            oracle.get(bucketOf(fromMs), column),
            oracle.get(bucketOf(toMs), column),
            sum(0, (at) => at > bucketOf(fromMs) && at <= bucketOf(toMs)),
            sum(0.1, (at) => (at + 1) * STEP_MS > fromMs && at * STEP_MS < toMs),
          ]);
        }
      }),
      { numRuns: 300 },
    );
  });

  it('takes earlier times again once it is cleared', () => {
    const ring = new Ring({ stepMs: STEP_MS, buckets: 4 });
    ring.add(9_000);
    ring.clear();
    expect([ring.isEmpty, ring.get(9_000), ring.sum(0, 9_000)]).toEqual([true, 0, 0]);
    ring.add(500, 3);
    expect([ring.isEmpty, ring.sum(0, Infinity)]).toEqual([false, 3]);
  });
});
