// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../src/simulate/virtual-clock.ts';
import { saveMemoryWhileLarge } from '../../../src/threads/thrift.ts';

it('favours size from when the process is large until it is small, also past a look that fails', async () => {
  const clock = new VirtualClock();
  const ended = new AbortController();
  const flags: string[] = [];
  let mib: number | null = 100;
  const residentBytes = (): number => {
    if (mib === null) throw new Error('EMFILE');
    return mib * 2 ** 20;
  };
  const setFlag = (flag: string) => flags.push(`${mib} ${flag}`);
  const saving = saveMemoryWhileLarge({ clock, residentBytes, setFlag }, ended.signal);
  for (mib of [390, 410, null, 350, 500, 300, 390]) await clock.advance(10_000);
  ended.abort();
  await saving;
  expect(flags).toEqual(['410 --optimize-for-size', '300 --no-optimize-for-size']);
});
