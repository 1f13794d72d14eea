// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { ofLength } from '../../../length.ts';
import { firstAlarm, type Overload } from './overloaded-node.ts';

const SEEDS = Array.from({ length: ofLength(5, 20) }, (_, i) => i + 1);

const alarmed = (overload: Overload): readonly number[] =>
  SEEDS.filter((seed) => firstAlarm(seed, overload) !== undefined);

describe('memory that follows a rising load', () => {
  it.each<Overload>([
    { stall: 3 },
    { stall: 6 },
    { stall: 3, requests: 200 },
    { stall: 3, lost: 0.3 },
    { stall: 2, stepMib: 32 },
    { stepMib: 32, requests: 200 },
  ])('is no leak with %o', (overload) => {
    expect(alarmed(overload)).toEqual([]);
  });

  it.each<Overload>([{ leakMib: 3 }, { leakMib: 1.5, stepMib: 32 }])(
    'hides no leak until the OOM kill with %o',
    (overload) => {
      expect(alarmed(overload)).toEqual(SEEDS);
    },
  );
});
