// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { ReadCache } from '../../../../../src/base/domain/runtime/read-cache.ts';

/** Each read takes 30 ms and gives the next number. Results are kept for 100 ms. */
const counting = (method: 'get' | 'throttle', maxEntries?: number) => {
  const world = { ms: 0, reads: 0, fails: false };
  const cache = new ReadCache<number>({ monoMs: () => world.ms }, maxEntries);
  const read = async (): Promise<number> => {
    await Promise.resolve();
    world.ms += 30;
    world.reads += 1;
    if (world.fails) throw new Error('down');
    return world.reads;
  };
  return { world, cache, get: (key = 'a') => cache[method](key, 100, read) };
};

describe.each([
  { method: 'get', expiresAtMs: 100, readsOfTwoFailures: 2 },
  { method: 'throttle', expiresAtMs: 130, readsOfTwoFailures: 1 },
] as const)('ReadCache.$method', ({ method, expiresAtMs, readsOfTwoFailures }) => {
  it(`shares a read, and keeps its result until ${expiresAtMs} ms, for its key only`, async () => {
    const { world, get } = counting(method);
    expect(await Promise.all([get(), get()])).toEqual([1, 1]);
    world.ms = expiresAtMs - 1;
    expect(await get()).toBe(1);
    world.ms = expiresAtMs;
    expect([await get(), await get('b'), await get()]).toEqual([2, 3, 2]);
  });

  it(`reads ${readsOfTwoFailures} times for two calls that fail`, async () => {
    const { world, get } = counting(method);
    world.fails = true;
    await expect(get()).rejects.toThrow();
    await expect(get()).rejects.toThrow();
    expect(world.reads).toBe(readsOfTwoFailures);
  });

  it('reads again after clear, and keeps that result', async () => {
    const { cache, get } = counting(method);
    expect(await get()).toBe(1);
    cache.clear();
    expect([await get(), await get()]).toEqual([2, 2]);
  });

  it('forgets the oldest key when it is full', async () => {
    const { get } = counting(method, 1);
    expect([await get(), await get('b'), await get()]).toEqual([1, 2, 3]);
  });
});
