// SPDX-License-Identifier: Apache-2.0
/** By detector: what it predicts, and the measure of its evidence that says in how many ms. */
export const EXHAUSTION: ReadonlyMap<string, { readonly what: string; readonly measure: string }> =
  new Map([
    ['MemoryLeak', { what: 'out of memory', measure: 'ttoMedianTimeToOomMs' }],
    ['VolumeFilling', { what: 'volume full', measure: 'fullInMs' }],
  ]);
