// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MAX_CHILDREN, SelfTime } from '../../../../src/analysis/graph/self-time.ts';

const LENGTH = 60;

/** Marks each nanosecond that a child covers. */
const bruteForce = (children: readonly (readonly [number, number])[]): number => {
  let free = 0;
  for (let ns = 0; ns < LENGTH; ns += 1) {
    if (!children.some(([start, duration]) => start <= ns && ns < start + duration)) free += 1;
  }
  return free;
};

describe('SelfTime', () => {
  it('is what no child covers, as counting each nanosecond says', async () => {
    const child = fc.tuple(fc.integer({ min: -20, max: 70 }), fc.integer({ min: 0, max: 90 }));
    const selfTime = new SelfTime();
    await fc.assert(
      fc.property(fc.array(child, { maxLength: 60 }), (children) => {
        selfTime.begin(LENGTH);
        for (const [start, duration] of children) selfTime.add(start, duration);
        expect(selfTime.selfNs()).toBe(bruteForce(children));
      }),
      { seed: 13, numRuns: 1_000 },
    );
  });

  it('is not known with more children than are looked at', () => {
    const selfTime = new SelfTime();
    selfTime.begin(1e9);
    for (let child = 0; child < MAX_CHILDREN; child += 1) selfTime.add(child * 10, 10);
    expect(selfTime.selfNs()).toBe(1e9 - MAX_CHILDREN * 10);
    selfTime.add(0, 1);
    expect(selfTime.selfNs()).toBeLessThan(0);
    selfTime.begin(5);
    expect(selfTime.selfNs()).toBe(5);
  });
});
