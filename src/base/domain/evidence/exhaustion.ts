// SPDX-License-Identifier: Apache-2.0

interface Exhaustion {
  /** What the detector predicts, in words. */
  readonly what: string;
  /** The measure in the detector's evidence that has the remaining time, in ms. */
  readonly measure: string;
}

/** The detectors that predict that a resource runs out. */
export const EXHAUSTION: ReadonlyMap<string, Exhaustion> = new Map([
  ['MemoryLeak', { what: 'out of memory', measure: 'ttoMedianTimeToOomMs' }],
  ['VolumeFilling', { what: 'volume full', measure: 'fullInMs' }],
]);
