// SPDX-License-Identifier: Apache-2.0
import { EventEmitter } from 'node:events';
import { expect, it } from 'vitest';
import { VirtualClock } from '../../../../src/offline/simulate/virtual-clock.ts';
import {
  tuneGarbageCollection,
  withHeapFloor,
  withReceiverFloor,
} from '../../../../src/operator/threads/gc-tuning.ts';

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
  const saving = tuneGarbageCollection(
    { clock, residentBytes, workedMs: () => 0, setFlag },
    ended.signal,
  );
  for (mib of [390, 410, null, 350, 500, 300, 390]) await clock.advance(10_000);
  ended.abort();
  await saving;
  expect(flags).toEqual(['410 --optimize-for-size', '300 --no-optimize-for-size']);
});

it('favours speed while the main thread is busy', async () => {
  const [clock, ended] = [new VirtualClock(), new AbortController()];
  const flags: string[] = [];
  const workedMs = () => Math.min(clock.monoMs(), busyUntilMs);
  const busyUntilMs = clock.monoMs() + 10_000;
  const saving = tuneGarbageCollection(
    { clock, residentBytes: () => 2 ** 30, workedMs, setFlag: (flag) => flags.push(flag) },
    ended.signal,
  );
  await clock.advance(20_000);
  ended.abort();
  await saving;
  expect(flags).toEqual([
    '--optimize-for-size',
    '--no-optimize-for-size',
    '--heap-growing-percent=60',
    '--heap-growing-percent=15',
    '--optimize-for-size',
  ]);
});

it('favours size again only when the main thread is calm', async () => {
  const [clock, ended] = [new VirtualClock(), new AbortController()];
  const flags: string[] = [];
  let [worked, share] = [0, 0];
  const setFlag = (flag: string) => flags.push(`${share} ${flag}`);
  const saving = tuneGarbageCollection(
    { clock, residentBytes: () => 2 ** 30, workedMs: () => worked, setFlag },
    ended.signal,
  );
  for (share of [0.3, 0.5, 0.3, 0.1]) {
    worked += share * 2_000;
    await clock.advance(2_000);
  }
  ended.abort();
  await saving;
  expect(flags.slice(1)).toEqual(['0.5 --no-optimize-for-size', '0.1 --optimize-for-size']);
});

it('lets the heap grow only under sustained load, and until the main thread is calm', async () => {
  const [clock, ended] = [new VirtualClock(), new AbortController()];
  const flags: string[] = [];
  let [worked, share] = [0, 0];
  const setFlag = (flag: string) => flags.push(`${share} ${flag}`);
  const tuning = tuneGarbageCollection(
    { clock, residentBytes: () => 0, workedMs: () => worked, setFlag },
    ended.signal,
  );
  for (share of [0.9, 0.9, 0.3, 0.5, 0.6, 0.7, 0.3, 0.1]) {
    worked += share * 2_000;
    await clock.advance(2_000);
  }
  ended.abort();
  await tuning;
  expect(flags).toEqual(['0.7 --heap-growing-percent=60', '0.1 --heap-growing-percent=15']);
});

it.each(['online', 'exit'])(
  'keeps the floor of a heap only until the event %s of its thread',
  async (event) => {
    const flags: string[] = [];
    const { thread, started } = withHeapFloor(
      () => new EventEmitter(),
      (flag) => flags.push(flag),
    );
    await Promise.resolve();
    expect(flags).toEqual(['--initial-old-space-size=80']);
    thread.emit(event);
    await started;
    expect(flags.at(-1)).toBe('--initial-old-space-size=0');
  },
);

it.each(['resolve', 'reject'] as const)(
  "keeps the receiver's floor only while its thread starts: %s",
  async (end) => {
    const flags: string[] = [];
    const thread = Promise.withResolvers<unknown>();
    const started = withReceiverFloor(
      () => thread.promise,
      (flag) => flags.push(flag),
    );
    await Promise.resolve();
    expect(flags).toEqual(['--initial-old-space-size=40']);
    thread[end](new Error('the port is in use'));
    await Promise.allSettled([started]);
    expect(flags.at(-1)).toBe('--initial-old-space-size=0');
  },
);
