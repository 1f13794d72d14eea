// SPDX-License-Identifier: Apache-2.0
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { binaries, binariesOf } from '../../../rig/toolchain/binaries.ts';
import { BuildEstimate } from '../../../rig/toolchain/build-estimate.ts';

const names = binariesOf('all');
const allSeconds = names.reduce((sum, name) => sum + binaries[name].roughSeconds, 0);

describe('BuildEstimate', () => {
  it('begins with the rough times, and comes near the truth on a machine of any pace', () => {
    fc.assert(
      fc.property(fc.double({ min: 0.1, max: 8, noNaN: true }), (pace) => {
        let nowMs = 0;
        const estimate = new BuildEstimate(names, () => nowMs);
        expect(estimate.leftSeconds).toBeCloseTo(allSeconds);
        for (const name of names) {
          for (let part = 0; part < 1; part += 0.25) {
            estimate.compile([name], part);
            // Before the end something is always left.
            expect(estimate.leftSeconds).toBeGreaterThan(0);
            const left = pace * allSeconds - nowMs / 1_000;
            if (nowMs / 1_000 > (pace * allSeconds) / 2) {
              expect(estimate.leftSeconds / left).toBeGreaterThan(0.6);
              expect(estimate.leftSeconds / left).toBeLessThan(2);
            }
            nowMs += pace * binaries[name].roughSeconds * 250;
          }
          estimate.finish(name);
        }
        expect(estimate.leftSeconds).toBe(0);
      }),
    );
  });

  it('gives the time since the binary before', () => {
    let nowMs = 0;
    const estimate = new BuildEstimate(['kwok', 'coredns'], () => nowMs);
    nowMs = 5_000;
    expect(estimate.finish('kwok')).toBe(5);
    nowMs = 7_000;
    expect([estimate.finish('coredns'), estimate.elapsedSeconds]).toEqual([2, 7]);
  });
});
