// SPDX-License-Identifier: Apache-2.0
/**
 * Trades memory for CPU time: a large process that is calm saves memory, and a busy one collects less often.
 *
 * V8 keeps the pages that garbage has left, in every thread. Told to favour size, it compacts and gives them back: with
 * ten thousand pods about a tenth less memory for a sixth more CPU time. A small process would pay that for nothing.
 */
import type { EventEmitter } from 'node:events';
import type { Clock } from '../../base/domain/runtime/clock.ts';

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
export interface TuningPorts {
  readonly clock: Pick<Clock, 'sleep'>;
  /** May throw: it opens a file. */
  readonly residentBytes: () => number;
  /** For how long the main thread has been at work so far, in ms. */
  readonly workedMs: () => number;
  /** Sets a flag of V8. */
  readonly setFlag: (flag: string) => void;
}

/** V8 lets a heap grow to four times what lives in it before it collects, and nearly all here lives long. */
export const TIGHT_HEAP = '--heap-growing-percent=15';
/** The flags of V8 that are set before any worker thread starts. */
export const START_FLAGS = [
  // The flag of the command line is for the main thread: the others have limits of their own.
  '--max-semi-space-size=0',
  TIGHT_HEAP,
  // Otherwise request bodies cause full collections, although they are freed at once.
  '--external-memory-accounted-in-global-limit',
  // Each span passes through many small functions.
  '--max-inlined-bytecode-size-cumulative=2000',
] as const;
/** With a tight heap, a storm of leaks among ten thousand pods causes a full collection almost every second. */
const ROOMY_HEAP = '--heap-growing-percent=60';
/** Busy intervals in a row before the heap may grow: one large list must not raise the memory of a calm process. */
const SUSTAINED = 3;

/**
 * Below this size, the heap of the analysis is not collected in full. With {@link TIGHT_HEAP} that happened every few MiB,
 * for a tenth of the CPU time of ingestion. The heap of a large cluster is above it anyway.
 */
const ANALYSIS_FLOOR_MIB = 80;

/**
 * Starts the analysis thread with that floor. Node has no such option, and V8 reads the flag whenever it creates a heap,
 * so other threads should wait for `started`.
 */
export const withHeapFloor = <Thread extends Pick<EventEmitter, 'once'>>(
  spawn: () => Thread,
  setFlag: TuningPorts['setFlag'],
) => {
  setFlag(`--initial-old-space-size=${ANALYSIS_FLOOR_MIB}`);
  const thread = spawn();
  const started = new Promise((resolve) => thread.once('online', resolve).once('exit', resolve));
  return { thread, started: started.then(() => setFlag('--initial-old-space-size=0')) };
};

/**
 * The bodies that are arriving count towards the receiver's small heap. Without a floor they alone cause full
 * collections, which free next to nothing.
 */
const RECEIVER_FLOOR_MIB = 40;

/** @param start starts the receiver thread, and settles when that runs or has failed */
export const withReceiverFloor = async <Handle>(
  start: () => Promise<Handle>,
  setFlag: TuningPorts['setFlag'],
): Promise<Handle> => {
  setFlag(`--initial-old-space-size=${RECEIVER_FLOOR_MIB}`);
  try {
    return await start();
  } finally {
    setFlag('--initial-old-space-size=0');
  }
};

const readOrNull = (read: () => number): number | null => {
  try {
    return read();
  } catch {
    // There is no /proc, or no free file descriptor.
    return null;
  }
};

/** Follows the size and the load of the process until the signal aborts. It must start with {@link TIGHT_HEAP}. */
export const tuneGarbageCollection = async (
  { clock, residentBytes, workedMs, setFlag }: TuningPorts,
  signal: AbortSignal,
): Promise<void> => {
  const toggle = (on: string, off: string) => ({
    isOn: false,
    set(isOn: boolean): void {
      if (isOn !== this.isOn) setFlag(isOn ? on : off);
      this.isOn = isOn;
    },
  });
  const saving = toggle('--optimize-for-size', '--no-optimize-for-size');
  const roomy = toggle(ROOMY_HEAP, TIGHT_HEAP);
  let [beforeMs, busyIntervals] = [workedMs(), 0];
  while (!signal.aborted) {
    const share = (workedMs() - beforeMs) / LOOK_MS;
    beforeMs = workedMs();
    const [isBusy, isCalm] = [share >= BUSY_SHARE, share < CALM_SHARE];
    busyIntervals = isBusy ? busyIntervals + 1 : 0;
    roomy.set(roomy.isOn ? !isCalm : busyIntervals >= SUSTAINED);
    const bytes = readOrNull(residentBytes);
    saving.set(
      saving.isOn
        ? !isBusy && (bytes === null || bytes > END_BYTES)
        : isCalm && bytes !== null && bytes > BEGIN_BYTES,
    );
    await clock.sleep(LOOK_MS, signal);
  }
};
