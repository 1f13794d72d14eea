// SPDX-License-Identifier: Apache-2.0
/**
 * V8 keeps the pages that garbage has left, in every thread. Told to favour size, it compacts and gives them back: with
 * ten thousand pods about a tenth less memory for a sixth more CPU time. A small process would pay that for nothing.
 */
import type { Clock } from '../domain/clock.ts';

const MIB = 2 ** 20;
/** Apart by more than what is saved, or saving would end itself. */
const BEGIN_BYTES = 400 * MIB;
const END_BYTES = 320 * MIB;
const LOOK_MS = 2_000;
/** With the main thread at work for more of its time, decisions wait for the collector. */
const BUSY_SHARE = 0.4;
/** Saving is work itself: it begins only well below that. */
const CALM_SHARE = 0.2;

/** What is needed of the process. */
export interface ThriftPorts {
  readonly clock: Pick<Clock, 'sleep'>;
  /** May throw: it opens a file. */
  readonly residentBytes: () => number;
  /** For how long the main thread has been at work so far, in ms. */
  readonly workedMs: () => number;
  /** Sets a flag of V8. */
  readonly setFlag: (flag: string) => void;
}

/** Lets V8 favour size over speed whenever the process is large and has the time, until the signal aborts. */
export const saveMemoryWhileLarge = async (
  { clock, residentBytes, workedMs, setFlag }: ThriftPorts,
  signal: AbortSignal,
): Promise<void> => {
  let isSaving = false;
  let beforeMs = workedMs();
  while (!signal.aborted) {
    const hasTime: boolean = workedMs() - beforeMs < (isSaving ? BUSY_SHARE : CALM_SHARE) * LOOK_MS;
    beforeMs = workedMs();
    try {
      const isDue: boolean = hasTime && residentBytes() > (isSaving ? END_BYTES : BEGIN_BYTES);
      if (isDue !== isSaving) setFlag(isDue ? '--optimize-for-size' : '--no-optimize-for-size');
      isSaving = isDue;
    } catch {
      // Without /proc, or a free descriptor, it stays as it is.
    }
    await clock.sleep(LOOK_MS, signal);
  }
};
