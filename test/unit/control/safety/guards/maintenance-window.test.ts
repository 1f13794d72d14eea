// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { maintenanceWindow } from '../../../../../src/control/safety/guards/maintenance-window.ts';
import { having, MINUTE, policy, type SpecPatch } from '../valid-input.ts';
import { itJudges } from './expect-verdict.ts';

/** It is noon in UTC, on a Monday. */
const windows = (...all: readonly SpecPatch[]) =>
  having({
    policy: policy({
      windows: all.map((each, i) => ({
        name: `w${i}`,
        kind: 'deny',
        schedule: '0 8 * * 1-5',
        duration: '10h',
        ...each,
      })),
    }),
  });

describe('maintenanceWindow', () => {
  itJudges(
    maintenanceWindow,
    ['policy'],
    [
      {
        when: 'a window denies it',
        input: windows({}),
        says: ['OutsideWindow', 'spec.windows', 'shop/leaks', 'w0', '2026-06-01T18:00:00.000Z'],
      },
      {
        when: 'that is over in its time zone',
        input: windows({ timeZone: 'Asia/Tokyo' }),
        says: 'Pass',
      },
      {
        when: 'the only window that allows it is closed',
        input: windows({ kind: 'allow', schedule: '30 22 * * *' }),
        says: ['OutsideWindow', 'no window that allows it', '2026-06-01T22:30:00.000Z'],
      },
      { when: 'a window allows it', input: windows({ kind: 'allow' }), says: 'Pass' },
      {
        when: 'one window allows and another denies it',
        input: windows({ kind: 'allow' }, {}),
        says: ['OutsideWindow', 'w1'],
      },
      {
        when: 'the windows never let it pass',
        input: windows({ schedule: '0 * * * *', duration: '2h' }),
        says: ['OutsideWindow', 'no opening'],
      },
    ],
  );

  it('says when its answer will be another', () => {
    expect(maintenanceWindow.check(windows({}))).toMatchObject({ againInMs: 360 * MINUTE });
  });
});
