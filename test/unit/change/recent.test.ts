// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { RecentRead } from '../../../src/change/recent.ts';

/** Each read gives the next number. */
const counting = () => {
  const time = { ms: 0 };
  const recent = new RecentRead<number>({ monoMs: () => time.ms });
  let reads = 0;
  const read = async (): Promise<number> => {
    reads += 1;
    return reads;
  };
  return { time, recent, get: (key = 'a') => recent.get(key, read) };
};

describe('RecentRead', () => {
  it('keeps a result for ten seconds, for its key only', async () => {
    const { time, get } = counting();
    expect(await get()).toBe(1);
    time.ms = 9_999;
    expect(await get()).toBe(1);
    time.ms = 10_000;
    expect([await get(), await get('b')]).toEqual([2, 3]);
  });

  it('reads again after clear, and keeps that result', async () => {
    const { recent, get } = counting();
    expect(await get()).toBe(1);
    recent.clear();
    expect([await get(), await get()]).toEqual([2, 2]);
  });
});
