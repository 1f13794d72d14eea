// SPDX-License-Identifier: Apache-2.0
/** Tests for too many failed or slow calls. Several detectors use them, each with its own limits. */

import { EARLY_ALARM } from '../../base/domain/evidence/warm-up.ts';
import { percent } from '../../base/domain/text/format.ts';
import { type BatchTime, ShareAlarm } from '../../theory/series/alarm.ts';
import type { Tally } from '../histograms/tally.ts';
import type { PodShare, Slice } from '../requests/traffic/slices.ts';
import type { Finding } from '../triggers/symptom.ts';
import { P95, type Statistic } from './statistics.ts';

const TRACES = 3;
/** No test can distinguish a higher share from 100 %. */
const HIGHEST_LIMIT = 0.95;
/** After this long without calls, an alarm says nothing about the present. */
const OUTDATED_MS = 300_000;
/** No Incident takes this long to open, so the slice after such a one is not awaited. */
const LONG_SLICE_MS = 30_000;

/** Default thresholds for "worse than the baseline". */
export const WORSE = { errorPercent: 2, timesSlower: 2, slowerMs: 50 } as const;

/** The first firing item, or else the first suspect one. */
export const mostSevere = <T extends Pick<Finding, 'state'>>(all: readonly T[]): T | undefined =>
  all.find(({ state }) => state === 'firing') ?? all.find(({ state }) => state === 'suspect');

/** An alarm on a share of calls that also keeps example traces and the affected pods. */
export class Excess extends ShareAlarm {
  #traceIds: readonly string[] = [];
  #blame: ReadonlyMap<string, number> | null = null;
  #testedMs = Number.POSITIVE_INFINITY;
  /** The calls have resumed after a long pause, and none has shown the fault since. */
  #isOutdated = false;
  /** The same test of errors, but without the head start for a new release. */
  #usualAlarm: ShareAlarm | undefined;
  #isEarly = false;

  /** Has the measure {@link EARLY_ALARM} while only that head start makes it fire. */
  get earlyMeasure(): Readonly<Record<string, number>> {
    return this.#isEarly ? { [EARLY_ALARM]: 1 } : {};
  }

  get found(): Required<Pick<Finding, 'state' | 'sinceMs' | 'lastBadMs' | 'traceIds' | 'blame'>> {
    const { sinceMs, lastBadMs } = this;
    const state = this.#isOutdated && this.state === 'firing' ? 'suspect' : this.state;
    const traceIds = this.#traceIds;
    return {
      state,
      sinceMs,
      lastBadMs,
      traceIds,
      blame: ({ ref }) => this.#blame?.get(ref.pod.uid) ?? 0,
    };
  }

  /** Tests whether the share of failed calls exceeds `limit`. */
  ofErrors(slice: Slice, calls: Tally, limit: number): void {
    if (!calls.tellsErrors) return;
    // Only for errors: new pods are often slow while they warm up.
    const { fromMs, toMs, lengthMs, ofNewRelease: expected } = slice;
    this.#test({ fromMs, toMs, lengthMs, expected }, calls.errorShare, calls.samples, limit);
    if (limit < HIGHEST_LIMIT) this.#compareWithUsualAlarm({ fromMs, lengthMs }, calls, limit);
    if (calls.errorShare > limit) this.#note(slice, calls.failedTrace, 'errors');
  }

  /** Tests whether the share of calls slower than `boundMs` exceeds `limit`. */
  ofDurations(slice: Slice, calls: Tally, boundMs: number, limit: number): void {
    this.ofSlowShare(slice, calls, { by: P95, share: calls.shareAbove(boundMs), limit });
  }

  /** Like {@link ofDurations}, with a share that the caller has computed. */
  ofSlowShare(
    slice: Slice,
    calls: Tally,
    {
      by,
      share,
      limit,
    }: { readonly by: Statistic; readonly share: number; readonly limit: number },
  ): void {
    const samples = by.samples(calls, slice.lengthMs);
    if (samples === 0) return;
    this.#test(slice, share, samples, limit);
    if (share > limit) this.#note(slice, calls.slowestTrace, 'totalMs');
  }

  /**
   * An Incident opens a round after its alarm, and by then a short slice may have shown that the fault is over. After
   * an early alarm it is open already, so that slice is awaited here.
   */
  #compareWithUsualAlarm(time: BatchTime, calls: Tally, limit: number): void {
    this.#usualAlarm ??= new ShareAlarm();
    const firedBefore = this.#usualAlarm.state === 'firing';
    this.#usualAlarm.observe(calls.errorShare, calls.samples, limit, time);
    const awaitsNextSlice = this.#isEarly && !firedBefore && time.lengthMs < LONG_SLICE_MS;
    this.#isEarly =
      this.state === 'firing' && (this.#usualAlarm.state !== 'firing' || awaitsNextSlice);
  }

  #test(
    slice: BatchTime & Pick<Slice, 'toMs'>,
    share: number,
    samples: number,
    limit: number,
  ): void {
    if (this.isCalm) {
      this.#traceIds = [];
      this.#blame = null;
    }
    this.#isOutdated =
      share <= limit && (this.#isOutdated || slice.toMs - this.#testedMs > OUTDATED_MS);
    if (samples > 0) this.#testedMs = slice.toMs;
    if (limit < HIGHEST_LIMIT) this.observe(share, samples, limit, slice);
  }

  #note({ pods }: Slice, traceId: string | null, by: keyof PodShare): void {
    if (traceId !== null && this.#traceIds.length < TRACES && !this.#traceIds.includes(traceId)) {
      this.#traceIds = [...this.#traceIds, traceId];
    }
    // Older slices decay, so that one slice without a pod does not clear that pod.
    const faded = [...(this.#blame ?? [])].map(([uid, sum]) => [uid, 0.8 * sum] as const);
    const blame = new Map(faded.filter(([, sum]) => sum > 0.01));
    for (const [uid, share] of pods) blame.set(uid, (blame.get(uid) ?? 0) + share[by]);
    this.#blame = blame;
  }
}

/** @param verbs what a share of the requests does, and did */
export const harmWording = (share: number, [present, past]: readonly [string, string]) =>
  ({
    type: 'Measurement',
    brief: `${percent(share)} of requests ${present}`,
    past: `${percent(share)} of requests ${past}`,
  }) as const;
