// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { type PlateauWork, thrashingOf } from '../../../../src/analysis/leaks/thrashing.ts';
import type { Work } from '../../../../src/analysis/leaks/work.ts';

const before = { cores: 0.05, requestsPerSecond: 2, latencyMs: 20, errorShare: 0 };
const [SLOW, BUSY, FAILS] = [{ latencyMs: 400 }, { cores: 0.9 }, { errorShare: 0.35 }];

const verdict = (change: Work, more?: Partial<PlateauWork>) =>
  thrashingOf({ before, now: { ...before, ...change }, emptier: [], onset: 'AtPlateau', ...more });

const between = (min: number, max: number) => fc.double({ min, max, noNaN: true });
const anyOnset = fc.constantFrom('AtPlateau', 'Soon', 'Late' as const);

describe('thrashingOf', () => {
  it('proves nothing by requests that suffer in an emptier replica too', async () => {
    const change = fc.record({
      cores: between(0, 2),
      latencyMs: between(0, 5_000),
      errorShare: between(0, 1),
    });
    await fc.assert(
      fc.property(change, anyOnset, (each, onset) => {
        const emptier = [before, { ...before, ...each }];
        expect(verdict(each, { emptier, onset })).not.toBe('Proven');
      }),
    );
  });

  it('proves nothing by errors without a replica that has none', async () => {
    const change = fc.record({ cores: between(0, 2), errorShare: between(0, 1) });
    const unknown = fc.constantFrom<Work[]>([], [{}], [{ ...before, requestsPerSecond: 0.1 }]);
    await fc.assert(
      fc.property(change, unknown, anyOnset, (each, emptier, onset) => {
        expect(verdict(each, { emptier, onset })).not.toBe('Proven');
      }),
    );
  });

  it.each<[string, Work, Partial<PlateauWork>, string | null]>([
    ['slow and busy', { ...SLOW, ...BUSY }, {}, 'Proven'],
    ['slow and busy after a long plateau', { ...SLOW, ...BUSY }, { onset: 'Late' }, 'Suspected'],
    ['slow beside a fast replica', SLOW, { emptier: [before] }, 'Proven'],
    ['slow with unknown CPU use', { ...SLOW, cores: undefined }, {}, 'Suspected'],
    ['slow and as idle as before', SLOW, {}, 'Possible'],
    ['busy', BUSY, {}, 'Suspected'],
    ['failing', FAILS, {}, 'Suspected'],
    ['failing beside a sound replica', FAILS, { emptier: [before] }, 'Proven'],
    ['failing minutes after its plateau began', FAILS, { onset: 'Soon' }, 'Possible'],
    ['failing with a half-empty heap', { ...FAILS, heapShare: 0.5 }, {}, 'Possible'],
    ['failing under twice the traffic', { ...FAILS, requestsPerSecond: 4 }, {}, null],
    ['failing, and then exits', FAILS, { exitClues: 1 }, 'Suspected'],
    ['busy, and then exits', BUSY, { exitClues: 1 }, 'Proven'],
  ])('judges a pod that is %s', (_, change, more, expected) => {
    expect(verdict(change, more)).toBe(expected);
  });
});
