// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { known, unknown } from '../../../../../src/base/domain/actions/fact.ts';
import { faultOf } from '../../../../../src/control/safety/evaluate-invariants.ts';
import { factsOf, invariantOf } from '../invariant-of.ts';
import { tracking, wanting } from '../over-time.ts';
import type { SpecPatch } from '../valid-input.ts';

/** For so many minutes, so many of 10,000 requests a minute fail. `null`: no status; `undefined`: no telemetry. */
type Phase = readonly [minutes: number, errors: number | null | undefined];

/** The minute at which each verdict begins. */
const changesOf = (rule: SpecPatch, ...phases: readonly Phase[]): string => {
  const observe = tracking({ availabilitySLO: { objective: '99.9%', ...rule } });
  const verdicts = phases
    .flatMap(([minutes, errors]) => Array.from({ length: minutes }, () => errors))
    .map((errors, minute) => {
      const requestMinutes =
        errors === undefined
          ? unknown('silent')
          : known([{ minute, requests: 10_000, errors }], 0, 'test');
      return observe({ ...wanting(1, 60 * minute), facts: factsOf({ requestMinutes }) }).verdict;
    });
  return verdicts
    .flatMap((each, minute) => (each === verdicts[minute - 1] ? [] : `${each} ${minute}`))
    .join(', ');
};

describe('availabilitySLO', () => {
  it.each<[string, readonly Phase[], string]>([
    ['errors within the budget', [[500, 9]], 'Unknown 0, True 30'],
    [
      'a short spike',
      [
        [400, 0],
        [1, 5_000],
        [60, 0],
      ],
      'Unknown 0, True 30',
    ],
    // 2% of the budget of 30 days is 8,640 errors, and 5% is 21,600.
    [
      'a fast burn',
      [
        [400, 0],
        [10, 1_000],
        [60, 0],
      ],
      'Unknown 0, True 30, False 408, True 415',
    ],
    [
      'a slow burn',
      [
        [400, 0],
        [300, 100],
        [60, 0],
      ],
      'Unknown 0, True 30, False 616, True 712',
    ],
    ['an outage right after the start', [[10, 1_000]], 'Unknown 0, False 8'],
    [
      'a gap',
      [
        [40, 0],
        [2, undefined],
        [60, 0],
      ],
      'Unknown 0, True 30, Unknown 40, True 72',
    ],
    ['requests without a status', [[60, null]], 'Unknown 0'],
  ])('with %s', (_, phases, changes) => {
    expect(changesOf({}, ...phases)).toBe(changes);
  });

  it.each([
    [{}, {}, 'Unknown 0, True 2, False 25, True 31'],
    [{ objective: '99%' }, {}, 'Unknown 0, True 2'],
    [{}, { rate: 1 }, 'Unknown 0, True 2, False 22, True 32'],
    [{}, { long: '4m' }, 'Unknown 0, True 2, False 22, True 31'],
    [{}, { short: '10m' }, 'Unknown 0, True 10, False 25, True 35'],
  ])('follows its settings: %j %j', (rule, change, changes) => {
    const burnRates = [{ rate: 2, long: '10m', short: '2m', ...change }];
    expect(changesOf({ burnRates, ...rule }, [20, 0], [10, 40], [20, 0])).toBe(changes);
  });

  it('counts a minute once, and keeps it when the ledger has lost it', () => {
    const burnRates = [{ rate: 1, long: '2m', short: '2m' }];
    const observe = tracking({ availabilitySLO: { objective: '99%', burnRates } });
    const values = [40, 100, 100, 10].map((requests, second) => {
      const requestMinutes = known([{ minute: 0, requests, errors: requests / 2 }], 0, 'test');
      return observe({ ...wanting(1, second), facts: factsOf({ requestMinutes }) }).values;
    });
    expect(values.at(-1)).toContain('50 of 100 requests failed');
  });

  it('refuses settings that cannot work', () => {
    const of = (availabilitySLO: SpecPatch) => invariantOf({ availabilitySLO });
    expect(faultOf(of({ objective: '100%' }))).toContain('no error budget');
    expect(
      faultOf(of({ objective: '99%', burnRates: [{ rate: 1, long: '5m', short: '1h' }] })),
    ).toContain('swap');
    expect(faultOf(of({ objective: '80%' }))).toContain('`burnRates`');
    expect(faultOf(of({ objective: '90%' }))).toBeNull();
  });
});
