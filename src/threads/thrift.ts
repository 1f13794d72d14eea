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

/** What is needed of the process. */
export interface ThriftPorts {
  readonly clock: Pick<Clock, 'sleep'>;
  /** May throw: it opens a file. */
  readonly residentBytes: () => number;
  /** Sets a flag of V8. */
  readonly setFlag: (flag: string) => void;
}

/** Lets V8 favour size over speed whenever the process is large, until the signal aborts. */
export const saveMemoryWhileLarge = async (
  { clock, residentBytes, setFlag }: ThriftPorts,
  signal: AbortSignal,
): Promise<void> => {
  let isSaving = false;
  while (!signal.aborted) {
    try {
      const isLarge: boolean = residentBytes() > (isSaving ? END_BYTES : BEGIN_BYTES);
      if (isLarge !== isSaving) setFlag(isLarge ? '--optimize-for-size' : '--no-optimize-for-size');
      isSaving = isLarge;
    } catch {
      // Without /proc, or a free descriptor, it stays as it is.
    }
    await clock.sleep(LOOK_MS, signal);
  }
};
