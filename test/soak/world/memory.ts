// SPDX-License-Identifier: Apache-2.0
/** How the memory of a process grows. All amounts are shares of the container's limit. */
import { seedOf } from '../../../src/theory/series/random.ts';

/** Growth on top of the usual memory. */
export interface Growth {
  readonly shape: 'linear' | 'sawtooth' | 'bursts';
  readonly perS: number;
  /** Where the growth ends. A leak has no end. */
  readonly upTo: number;
  /** The index of the event that causes it. */
  readonly event: number;
  /** It is page cache: it is not resident, and the kernel reclaims it at whichever limit the container has. */
  readonly isFiles?: boolean;
  /** It is a buffer, which is written out from this time on. */
  readonly drainsMs?: number;
  /** It leaks inside a heap that no resize enlarges. */
  readonly heap?: FixedHeap;
  /** It is garbage, which the runtime collects only at this share of whichever limit the container has. */
  readonly followsLimit?: number;
}

export interface FixedHeap {
  /** What the process uses when the heap is full. */
  readonly share: number;
  /** From then until the process exits with an error. */
  readonly lastsS: number;
  /** Meanwhile it collects garbage all the time, or turns requests away, or shows nothing. */
  readonly sign: 'thrashes' | 'refuses' | 'exits';
}

/** What a runtime uses beside its heap. */
export const BESIDE_HEAP = 0.06;

/** A number in [0, 1) that depends only on the text. */
export const chanceOf = (text: string): number =>
  (Math.imul(seedOf(text) ^ (seedOf(text) >>> 15), 0x2c1b3c6d) >>> 0) / 2 ** 32;

/** The garbage between two collections. */
export const GARBAGE = 0.12;

const DRAIN_MS = 60_000;

/** What has grown between two times, less what a buffer has written out. */
export const heldBy = (growth: Growth, sinceMs: number, atMs: number, phase: number): number => {
  const { drainsMs = Infinity } = growth;
  const grown = grownBy(growth, Math.max(0, Math.min(atMs, drainsMs) - sinceMs) / 1_000, phase);
  return atMs > drainsMs ? grown * Math.max(0, 1 - (atMs - drainsMs) / DRAIN_MS) : grown;
};

/**
 * What has grown after some time.
 * @param phase in [0, 1): no two processes collect garbage, or get their bursts, in step
 */
export const grownBy = ({ shape, perS, upTo }: Growth, seconds: number, phase: number): number => {
  const live = Math.min(upTo, perS * seconds);
  if (shape === 'linear') return live;
  if (shape === 'sawtooth') {
    const garbage = Math.min(GARBAGE, live) * ((seconds / (17 + 26 * phase) + phase) % 1);
    // A collector works harder as the heap fills, and keeps the process below its ceiling.
    return Math.min(upTo - GARBAGE / 4, live) + garbage * (live + GARBAGE > upTo ? 0.25 : 1);
  }
  const everyS = 35 + 40 * phase;
  const jitterS = 0.3 * everyS * Math.sin(seconds / everyS + 7 * phase);
  return Math.min(upTo, perS * everyS * Math.max(0, Math.floor((seconds + jitterS) / everyS)));
};
