// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { ShareAlarm } from '../../../../src/theory/series/alarm.ts';

it.each([
  [15, false],
  [25, true],
])('with scrapes of 15 requests in 15 s, an outage of %i s raises an alarm: %s', (forS, fires) => {
  for (let atS = 0; atS < 15; atS += 1) {
    const alarm = new ShareAlarm();
    for (const fromS of [0, 15, 30]) {
      const bad = Math.max(0, Math.min(fromS + 15, atS + forS) - Math.max(fromS, atS));
      alarm.observe(bad / 15, 15, 0.02, { fromMs: 1_000 * fromS, lengthMs: 15_000 });
    }
    expect(alarm.state === 'firing', `from ${atS} s`).toBe(fires);
  }
});
