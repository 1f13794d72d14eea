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

it.each<[string, boolean, ...[fromS: number, lengthS: number, share: number, samples: number][]]>([
  ['one scrape of an outage', true, [0, 15, 1, 15]],
  ['a burst with many requests in one scrape', false, [0, 15, 0.8, 15]],
  ['a few requests', false, [0, 15, 1, 7]],
  ['half of the requests of a long scrape', true, [0, 30, 0.5, 25]],
  ['three slices', true, [0, 5, 1, 5], [5, 5, 1, 5], [10, 5, 1, 5]],
  ['two slices', false, [0, 5, 1, 50], [5, 5, 1, 50]],
  ['the same slices from two senders', false, [0, 5, 1, 5], [0, 5, 1, 5], [5, 5, 1, 5]],
  ['slices with a pause', false, [0, 5, 1, 5], [5, 5, 0, 5], [10, 5, 1, 5]],
])('raises an expected alarm on %s: %s', (_, fires, ...batches) => {
  const [usual, expecting] = [new ShareAlarm(), new ShareAlarm()];
  for (const [fromS, lengthS, share, samples] of batches) {
    const [fromMs, lengthMs] = [1_000 * fromS, 1_000 * lengthS];
    usual.observe(share, samples, 0.02, { fromMs, lengthMs });
    const expected = { fromMs, toMs: fromMs + lengthMs };
    expecting.observe(share, samples, 0.02, { fromMs, lengthMs, expected });
  }
  expect([usual.state === 'firing', expecting.state === 'firing']).toEqual([false, fires]);
});
