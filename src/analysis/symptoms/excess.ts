// SPDX-License-Identifier: Apache-2.0
/** Too many failed or slow calls: the tests that several detectors make, each against a yardstick of its own. */

import { ShareAlarm } from '../../theory/series/alarm.ts';
import type { Tally } from '../histograms/tally.ts';
import type { PodShare, Slice } from '../requests/traffic/slices.ts';
import type { Finding } from '../triggers/symptom.ts';
import { P95, type Statistic } from './statistics.ts';

const TRACES = 3;
/** No test can tell a higher share from all. */
const HIGHEST_LIMIT = 0.95;

/** What counts as worse where a policy does not say. */
export const WORSE = { errorPercent: 2, timesSlower: 2, slowerMs: 50 } as const;

/** Finds the first that fires, else the first that is suspect. */
export const gravest = <T extends Pick<Finding, 'state'>>(all: readonly T[]): T | undefined =>
  all.find(({ state }) => state === 'firing') ?? all.find(({ state }) => state === 'suspect');

/** An alarm on a share of calls that remembers where it showed. */
export class Excess extends ShareAlarm {
  #traceIds: readonly string[] = [];
  #blame: ReadonlyMap<string, number> | null = null;

  /** What every finding of it says. */
  get found(): Required<Pick<Finding, 'state' | 'sinceMs' | 'traceIds' | 'blame'>> {
    const { state, sinceMs } = this;
    const traceIds = this.#traceIds;
    return { state, sinceMs, traceIds, blame: ({ ref }) => this.#blame?.get(ref.pod.uid) ?? 0 };
  }

  /** Tests whether more than a share of some calls of a slice fail. */
  ofErrors(slice: Slice, calls: Tally, limit: number): void {
    if (!calls.tellsErrors) return;
    this.#test(slice, calls.errorShare, calls.samples, limit);
    if (calls.errorShare > limit) this.#note(slice, calls.failedTrace, 'errors');
  }

  /** Tests whether more than a share of them take longer than a time. */
  ofDurations(slice: Slice, calls: Tally, boundMs: number, limit: number): void {
    this.ofSlowShare(slice, calls, { by: P95, share: calls.shareAbove(boundMs), limit });
  }

  /** The same for a share of slow calls that the caller has counted. */
  ofSlowShare(
    slice: Slice,
    calls: Tally,
    {
      by,
      share,
      limit,
    }: { readonly by: Statistic; readonly share: number; readonly limit: number },
  ): void {
    const samples = by.samples(calls);
    if (samples === 0) return;
    this.#test(slice, share, samples, limit);
    if (share > limit) this.#note(slice, calls.slowestTrace, 'totalMs');
  }

  #test(slice: Slice, share: number, samples: number, limit: number): void {
    if (this.isCalm) {
      this.#traceIds = [];
      this.#blame = null;
    }
    if (limit < HIGHEST_LIMIT) this.observe(share, samples, limit, slice);
  }

  #note({ pods }: Slice, traceId: string | null, by: keyof PodShare): void {
    if (traceId !== null && this.#traceIds.length < TRACES && !this.#traceIds.includes(traceId)) {
      this.#traceIds = [...this.#traceIds, traceId];
    }
    // Older slices fade: one in which a pod happens to be missing does not clear it.
    const faded = [...(this.#blame ?? [])].map(([uid, sum]) => [uid, 0.8 * sum] as const);
    const blame = new Map(faded.filter(([, sum]) => sum > 0.01));
    for (const [uid, share] of pods) blame.set(uid, (blame.get(uid) ?? 0) + share[by]);
    this.#blame = blame;
  }
}
