// SPDX-License-Identifier: Apache-2.0

import type { ContainerFacts } from '../../../base/domain/cluster/entity.ts';
import { PROGRESS_DEADLINE_MS } from '../../../base/domain/cluster/workload-kinds.ts';
import { typeOfTermination } from '../../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import { latencyText, percent } from '../../../base/domain/text/format.ts';
import type { Tally } from '../../histograms/tally.ts';
import type { Slice } from '../../requests/traffic/slices.ts';
import { BLOCK } from '../../symptoms/blocks.ts';
import { crashText, hasRun } from '../../symptoms/crashes.ts';
import { Excess, mostSevere, WORSE } from '../../symptoms/excess.ts';
import { MEAN, STATISTICS, standsAlone } from '../../symptoms/statistics.ts';
import type { Finding } from '../../triggers/symptom.ts';
import type { TemplateHealth } from './template-health.ts';
import { type Origin, type RequestFault, RolloutTimeline } from './timeline.ts';

/** A pod gets three times the previous pods' time to Ready, within these bounds. */
const READY_MS = { least: 60_000, most: 600_000 } as const;
/** Extra time while a pod is not running: it may need a new node and an image pull. */
const PULL_MS = 120_000;
/** A template is proven to work once it has run this long. */
const PROOF_MS = 15_000;
/** Requests this many times faster than the slow ones do not have their fault, though they may be cold. */
const TIMES_QUICKER = 3;

const pointsToRelease = (origin: Origin): boolean => origin === 'release' || origin === 'buildsUp';

/** Compares one template with its baseline template. */
export class TemplateComparison {
  readonly #own: TemplateHealth;
  readonly #previous: TemplateHealth;
  readonly #readyWithinMs: number | null;
  readonly #errors = new Excess();
  readonly #durations = STATISTICS.map((statistic) => ({
    statistic,
    excess: new Excess(),
    boundMs: 0,
    slowMs: 0,
  }));
  readonly #timeline = new RolloutTimeline();
  /** The origin of each alarm's fault. */
  readonly #origins = new Map<Excess, Origin>();
  /** Alarms that have fired for a fault of the new pods. If it recurs, it is attributed to them again. */
  readonly #blamed = new Set<Excess>();
  /** The previous template's requests before the rollout. */
  #before: Tally;
  #samples = 0;
  #wasReady = false;
  /** The histograms of either template were too coarse for percentiles. */
  #isByMeans = false;

  constructor(own: TemplateHealth, former: TemplateHealth, readyWithinMs: number | null) {
    this.#own = own;
    this.#previous = former;
    this.#readyWithinMs = readyWithinMs;
    this.#before = former.served;
  }

  /** Enough requests of the previous template were seen for a comparison. */
  get comparesRequests(): boolean {
    return this.#before.samples >= BLOCK.samples;
  }

  /** The requests that the template is compared with. */
  get before(): Tally {
    return this.#before;
  }

  /** How the durations were compared; `null`: not at all. */
  get comparesDurations(): 'percentiles' | 'means' | null {
    const compared = this.#durations.filter(({ boundMs }) => boundMs > 0);
    if (compared.some(({ statistic }) => statistic === MEAN)) return 'means';
    return compared.length > 0 && !this.#isByMeans ? 'percentiles' : null;
  }

  /** Returns whether requests are within the limits of all tests, without any allowance for warming up. */
  isWithinLimits(requests: Tally): boolean {
    return (
      requests.errorShare <= this.#errorLimitAt(this.#before.errorShare) &&
      this.#durations.every(
        ({ statistic, boundMs }) =>
          boundMs === 0 || statistic.shareAbove(requests, boundMs) <= statistic.limit,
      )
    );
  }

  /** A few requests without an error do not prove an error rate of zero. */
  #errorLimitAt(share: number): number {
    return 2 * (share + 1 / this.#before.samples) + WORSE.errorPercent / 100;
  }

  /** True when requests fail or are slow, but not because of the template. */
  get hasOtherFault(): boolean {
    return [...this.#origins.values()].some((origin) => origin === 'later' || origin === 'shared');
  }

  /** Tests the requests that the template has in a slice. */
  take(slice: Slice, template: string, previousTemplate: string): void {
    const requests = slice.parts.get(template);
    if (!this.comparesRequests) this.#before = this.#previous.served;
    if (!this.comparesRequests || requests === undefined) return;
    this.#samples += requests.samples;
    const both = { own: requests, former: slice.parts.get(previousTemplate) };
    this.#timeline.add(slice, both, this.#own.containers);
    const before = this.#before;
    // A fault that the previous template also has, or had at its end, is not the new one's.
    const baselines = (excess: Excess): readonly Tally[] =>
      this.#own === this.#previous || excess.state === 'firing'
        ? [before]
        : [before, this.#previous.served, this.#previous.newest];
    const failed = Math.max(...baselines(this.#errors).map(({ errorShare }) => errorShare));
    this.#errors.ofErrors(slice, requests, this.#errorLimitAt(failed));
    const limit = this.#errorLimitAt(before.errorShare);
    this.#attribute(this.#errors, { limit, amount: 'errors', shareOf: (each) => each.errorShare });
    // Failures are fast: the template that fixes them must not look slow.
    if (before.errorShare > 0.25) return;
    this.#testDurations(slice, template, requests, baselines);
  }

  #testDurations(
    slice: Slice,
    template: string,
    requests: Tally,
    baselines: (excess: Excess) => readonly Tally[],
  ): void {
    const before = this.#before;
    this.#isByMeans ||= before.isCoarse || requests.isCoarse;
    for (const test of this.#durations) {
      const { excess, statistic } = test;
      const { limit } = statistic;
      // A statistic that can mislead alone must not lead to a rollback.
      if (!standsAlone(statistic, this.#isByMeans)) continue;
      if (statistic.samples(before) === 0 || statistic.samples(requests) === 0) continue;
      const usualMs = Math.max(...baselines(excess).map(statistic.levelMs));
      const boundMs = Math.max(WORSE.timesSlower * usualMs, usualMs + WORSE.slowerMs);
      const warming = slice.warming.get(template);
      const share = statistic.beyondWarmUp(requests, warming, { usualMs, boundMs });
      excess.ofSlowShare(slice, requests, { by: statistic, share, limit });
      test.boundMs = boundMs;
      if (share > limit)
        test.slowMs =
          statistic === MEAN ? MEAN.levelMs(requests) : requests.quantileMs(1 - share / 2);
      const aboveMs = Math.max(boundMs, test.slowMs / TIMES_QUICKER);
      this.#attribute(excess, {
        limit,
        amount: 'totalMs',
        shareOf: (each) => statistic.shareAbove(each, aboveMs),
      });
    }
  }

  /** Determines the origin of an alarm's fault. After a rollback, only the fault's end matters. */
  #attribute(excess: Excess, kind: Omit<RequestFault, 'sinceMs' | 'share'>): void {
    const { state, sinceMs, share } = excess;
    if (this.#blamed.has(excess)) return;
    this.#origins.delete(excess);
    if (state === 'fine' || this.#own === this.#previous) return;
    const hasPreviousPods = this.#previous.containers.some(({ podReady }) => podReady);
    const origin = this.#timeline.originOf({ ...kind, sinceMs, share }, hasPreviousPods);
    this.#origins.set(excess, origin);
    if (pointsToRelease(origin) && state === 'firing') this.#blamed.add(excess);
  }

  #found(excess: Excess): Excess['found'] {
    const origin = this.#origins.get(excess) ?? 'release';
    if (pointsToRelease(origin)) return excess.found;
    return { ...excess.found, state: origin === 'open' ? 'suspect' : 'fine' };
  }

  /** Crashes or missing readiness, from the API server's facts. */
  faultOfPods(nowMs: UnixMs): Finding | undefined {
    const { containers, crashed, keepsCrashing, isReady } = this.#own;
    this.#wasReady ||= isReady;
    const [worst] = crashed;
    if (worst !== undefined) {
      return {
        state: keepsCrashing && !this.#previous.keepsCrashing ? 'firing' : 'suspect',
        classification: 'crashes',
        summary: crashText(worst),
        wording: { type: typeOfTermination(worst.facts.lastTermination?.reason) },
        sinceMs: worst.sinceMs,
        measures: { crashes: worst.timesMs.length, calmMs: worst.calmMs },
        blame: (facts) => Number(crashed.some((each) => each.facts === facts)),
      };
    }
    if (this.#wasReady || !this.#previous.isReady) return undefined;
    const pods = Map.groupBy(containers, ({ ref }) => ref.pod.uid).values();
    const [late] =
      [...pods].find((pod) => pod.every((each) => nowMs > this.#readyByMs(each))) ?? [];
    if (late === undefined) return undefined;
    const waitedMs = 1_000 * Math.round((nowMs - late.podCreatedAtMs) / 1_000);
    return {
      state: 'firing',
      classification: 'never-ready',
      summary: `none of its pods is Ready after ${humanDuration(waitedMs)}`,
      sinceMs: late.podCreatedAtMs,
      measures: {
        waitedMs,
        ...(this.#readyWithinMs !== null && { readyWithinMs: this.#readyWithinMs }),
      },
      // Blame a pod that cannot start before one that is still waiting for its turn.
      blame: ({ podTrouble }) => Number(podTrouble?.state === 'Waiting'),
    };
  }

  /** Errors or latency. */
  faultOfRequests(): Finding | undefined {
    const [errors, before] = [this.#errors, this.#before];
    const buildsUp = (excess: Excess) =>
      this.#origins.get(excess) === 'buildsUp' && { buildsUp: 1 };
    return mostSevere<Finding>([
      {
        ...this.#found(errors),
        classification: 'errors',
        wording: { type: 'Comparison' },
        summary: `${percent(errors.share)} of its requests fail, against ${percent(before.errorShare)}`,
        measures: {
          errorShare: errors.share,
          formerErrorShare: before.errorShare,
          limitShare: this.#errorLimitAt(before.errorShare),
          ...errors.earlyMeasure,
          ...buildsUp(errors),
        },
      },
      ...this.#durations.map(({ excess, statistic, boundMs, slowMs }) => ({
        ...this.#found(excess),
        classification: 'slow',
        wording: { type: 'Comparison' as const },
        summary:
          statistic === MEAN
            ? `its requests take ${latencyText(slowMs)} on average, against ${latencyText(MEAN.levelMs(before))}`
            : `${percent(excess.share)} of its requests take over ${latencyText(boundMs)}, against ${percent(before.shareAbove(boundMs))}`,
        measures: {
          boundMs,
          limitShare: statistic.limit,
          ...buildsUp(excess),
          ...(statistic === MEAN ? { meanMs: slowMs } : { slowShare: excess.share }),
        },
      })),
    ]);
  }

  /** True when one of its pods has been seen to run and be Ready. */
  hasRun(nowMs: UnixMs): boolean {
    return this.#own.containers.some((facts) => facts.podReady && hasRun(facts, PROOF_MS, nowMs));
  }

  /** True when it has served enough to be compared, or there is nothing to compare with. */
  get hasServed(): boolean {
    return !this.comparesRequests || this.#samples >= BLOCK.samples;
  }

  #readyByMs({ podCreatedAtMs, startedAtMs, podTrouble }: ContainerFacts): UnixMs {
    if (podTrouble?.state === 'NodeLost') return Infinity;
    if (this.#readyWithinMs !== null) return podCreatedAtMs + this.#readyWithinMs;
    const wantedMs = Math.max(READY_MS.least, 3 * (this.#previous.readyAfterMs ?? 0));
    const usualMs = (startedAtMs ?? podCreatedAtMs + PULL_MS) + Math.min(READY_MS.most, wantedMs);
    const isHarmless =
      (podTrouble?.state === 'Starting' || podTrouble?.state === 'Unschedulable') &&
      this.#previous.containers.some(({ podReady }) => podReady);
    if (!isHarmless) return usualMs;
    // It may be running a migration, or waiting for a node.
    const allowedMs =
      startedAtMs === null
        ? podCreatedAtMs + PROGRESS_DEADLINE_MS
        : startedAtMs + (podTrouble.startupMs ?? 0);
    return Math.max(usualMs, allowedMs);
  }
}
