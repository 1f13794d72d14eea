// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import { WARMING_UP } from '../../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { STATEMENT_ATTRIBUTES } from '../../../base/domain/telemetry/telemetry.ts';
import type { Alarm } from '../../../theory/series/alarm.ts';
import { SeasonalBaseline } from '../../../theory/series/seasonal-baseline.ts';
import { baselineSchema } from '../../core/saved-schemas.ts';
import { Tally } from '../../histograms/tally.ts';
import type { Slice } from '../../requests/traffic/slices.ts';
import { TrafficStore } from '../../requests/traffic/traffic-store.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { Blocks } from '../blocks.ts';
import { Excess, mostSevere, WORSE } from '../excess.ts';
import { Backfill } from '../history.ts';
import { shareFalls } from '../rechecks.ts';
import { NO_REQUESTS, SliceReader } from '../slice-reader.ts';
import { type LatencyBounds, STATISTICS, type Statistic, standsAlone } from '../statistics.ts';
import { DurationTest } from './duration-test.ts';
import { consumesAgain, WaitingMessages } from './waiting-messages.ts';

/** More failures than this, and than twice the usual share, are not part of a warm-up. */
const FAILING_SHARE = 0.12;
/** With few requests, an alarm ends long after the warm-up that raised it, but within this time. */
const CLEARING_MS = 600_000;

const NEVER: LatencyBounds = { usualMs: 0, boundMs: Number.POSITIVE_INFINITY };

/** The error baseline, then one for each statistic. Earlier versions saved none for the mean and p90. */
const savedSchema = z
  .array(baselineSchema)
  .min(3)
  .max(1 + STATISTICS.length);

/** The minimum data for a provisional baseline. */
const MINIMUM = { samples: 10, ms: 45_000 } as const;

/** A provisional baseline. The real one takes half an hour for a quiet service, and three exports for a metric. */
class FirstRequests {
  readonly #learned = new Tally();
  /** Requests that may be the beginning of a fault. */
  #held = new Tally();
  #firstMs: UnixMs | undefined;
  #coveredMs = 0;

  /** `null` while there are too few. */
  get requests(): Tally | null {
    return this.#learned.samples >= MINIMUM.samples && this.#coveredMs >= MINIMUM.ms
      ? this.#learned
      : null;
  }

  /** Added to the limit on the share of slow requests: one in n + 1 is slower than all n before it. */
  get margin(): number {
    return 2 / (this.#learned.samples + 1);
  }

  /** Learns a slice once the alarms are calm again, but never requests that made one fire. */
  add({ whole, openedMs, lengthMs }: Slice, alarms: readonly Alarm[]): void {
    if (alarms.some(({ state }) => state === 'firing')) this.#held = new Tally();
    // Failures are fast: after an outage, successful requests must not look slow.
    else if (whole.errorShare <= 0.5) this.#held.merge(whole);
    if (!alarms.every(({ isCalm }) => isCalm)) return;
    this.#firstMs = Math.min(this.#firstMs ?? openedMs - lengthMs, openedMs - lengthMs);
    this.#coveredMs = Math.max(this.#coveredMs, openedMs - this.#firstMs);
    this.#learned.merge(this.#held);
    this.#held = new Tally();
  }
}

class LatencyWatch implements Watch {
  readonly #reader = new SliceReader();
  readonly #blocks = new Blocks();
  readonly #first = new FirstRequests();
  readonly #all = STATISTICS.map((each) => new DurationTest(each));
  /** The histograms have been too coarse for percentiles. */
  #isCoarse = false;
  readonly #errors = new Excess();
  readonly #usualErrors = new SeasonalBaseline();
  readonly #backfill = new Backfill();
  readonly #waiting = new WaitingMessages();
  readonly #boundMs: (usualMs: number) => number;

  constructor(factor: number, increaseMs: number) {
    this.#boundMs = (usualMs) => Math.max(factor * usualMs, usualMs + increaseMs);
  }

  /** A provisional baseline is too uncertain for a statistic that needs confirmation. */
  get #tests(): readonly DurationTest[] {
    return this.#all.filter(
      ({ statistic, baseline }) =>
        standsAlone(statistic, this.#isCoarse) ||
        (statistic.role(this.#isCoarse) !== null && baseline.usual !== null),
    );
  }

  get #baselines(): readonly SeasonalBaseline[] {
    return [this.#usualErrors, ...this.#all.map(({ baseline }) => baseline)];
  }

  save(): unknown {
    return this.#baselines.map((each) => each.save('high'));
  }

  restore(saved: unknown): void {
    const all = savedSchema.parse(saved);
    for (const [at, each] of all.entries()) this.#baselines[at]?.restore(each);
  }

  recheck({ measures, key }: RecordedFault): Recheck | null {
    const statistic = STATISTICS.find(({ name }) => `${name}BoundMs` in measures);
    if (statistic === undefined) return 'waitMs' in measures ? consumesAgain(key) : null;
    const { slowShare: share, boundMs } = measures;
    return shareFalls({ statistic, limit: statistic.limit, share, boundMs });
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const durations = this.#all.flatMap(({ baseline, statistic: { history } }) =>
      history === undefined ? [] : [[baseline, history] as const],
    );
    this.#backfill.offer(view, nowMs, [this.#usualErrors, 'errorShare'], ...durations);
    const ofRequests = this.#ofRequests(view, nowMs);
    const ofMessages = this.#waiting.look(view, nowMs);
    if (ofMessages === undefined) return ofRequests;
    // Slow processing is why messages wait, and says more about the cause.
    return (
      mostSevere([ofRequests, ofMessages]) ??
      (ofRequests.state === 'fine' ? ofRequests : ofMessages)
    );
  }

  #ofRequests(view: WorkloadView, nowMs: UnixMs): Finding {
    const slices = view.use(TrafficStore).served(view.workload, nowMs);
    const timed = slices.filter(({ whole }) => whole.isTimed || whole.meanMs !== null);
    for (const slice of this.#reader.next(timed, nowMs)) this.#take(slice);
    const seen = this.#reader.seen(nowMs);
    if (seen === null) {
      const lacksDurations = timed.length === 0 && slices.some(({ parts }) => parts.size > 0);
      return lacksDurations
        ? { state: 'unknown', summary: 'its histograms have neither buckets nor a sum' }
        : NO_REQUESTS;
    }
    const tests = this.#tests.toSorted((a, b) => this.#rankOf(a) - this.#rankOf(b));
    const worst = mostSevere(tests.map(({ excess }) => excess));
    const test = tests.find(({ excess }) => worst === undefined || excess === worst);
    const bounds = test && this.#boundsOf(test);
    if (test === undefined || bounds === undefined) {
      return { state: 'unknown', summary: 'its baseline latency is still being learned', seen };
    }
    const { summary, wording = {}, measures } = test.describe(bounds);
    if (worst === undefined)
      return { state: 'fine', summary, seen, measures: { ...measures, ...this.#levels() } };
    return {
      ...worst.found,
      classification: 'slow',
      summary,
      wording,
      seen,
      measures: { ...measures, ...(this.#isWarmingUp(view, nowMs) && WARMING_UP) },
    };
  }

  #rankOf({ statistic }: DurationTest): number {
    return statistic.role(this.#isCoarse)?.rank ?? 0;
  }

  #usualMs(statistic: Statistic): number {
    const { baseline } = this.#all.find((each) => each.statistic === statistic) ?? {};
    return baseline?.usual?.high ?? Number.POSITIVE_INFINITY;
  }

  #boundsFor(test: DurationTest, requests: Tally): LatencyBounds | undefined {
    const { confirmation } = test.statistic.role(this.#isCoarse) ?? {};
    const isConfirmed = confirmation?.(requests, (of) => this.#usualMs(of));
    return isConfirmed === false ? NEVER : this.#boundsOf(test);
  }

  #isWarmingUp(view: WorkloadView, nowMs: UnixMs): boolean {
    const against = [this.#errors, ...this.#tests.map(({ beyondWarmUp }) => beyondWarmUp)];
    return (
      against.every(({ state }) => state !== 'firing') &&
      nowMs < view.use(TrafficStore).warmAtMs(view.workload, nowMs) + CLEARING_MS
    );
  }

  #boundsOf({ baseline, statistic }: DurationTest): LatencyBounds | undefined {
    const first = this.#first.requests;
    const firstMs =
      first !== null && statistic.samples(first) > 0 ? statistic.levelMs(first) : undefined;
    const usualMs = baseline.usual?.high ?? firstMs;
    return usualMs === undefined ? undefined : { usualMs, boundMs: this.#boundMs(usualMs) };
  }

  #levels(): Record<string, number> {
    return Object.fromEntries(
      this.#tests.map((test) => [
        `${test.statistic.name}LevelMs`,
        Math.min(this.#boundsOf(test)?.usualMs ?? 0, test.newestMs),
      ]),
    );
  }

  #take(slice: Slice): void {
    const { whole } = slice;
    const warming = Tally.of(slice.warming.values());
    const usualErrors = this.#usualErrors.usual?.high ?? 0;
    this.#errors.ofErrors(slice, whole, Math.max(FAILING_SHARE, 2 * usualErrors));
    this.#isCoarse ||= whole.isCoarse;
    const tests = this.#tests.filter(({ statistic }) => statistic.samples(whole) > 0);
    for (const test of tests) {
      const bounds = this.#boundsFor(test, whole);
      const margin = test.baseline.usual === null ? this.#first.margin : 0;
      if (bounds !== undefined) test.take(slice, warming, bounds, margin);
    }
    if (tests.some(({ baseline }) => baseline.usual === null)) {
      this.#first.add(
        slice,
        this.#tests.map(({ excess }) => excess),
      );
    }
    const isOrdinary = this.#tests.every(({ excess }) => excess.state === 'fine');
    const block = this.#blocks.add(whole, slice, isOrdinary);
    // Failures are fast: after an outage, successful requests must not look slow.
    if (block === null || block.tally.errorShare > 0.5) return;
    this.#usualErrors.add(slice.toMs, block.tally.errorShare, block.isOrdinary);
    // Always learn the mean: a histogram may turn out to be coarse only once requests are slow.
    for (const test of block.tally.isMeasured ? this.#all : this.#tests)
      test.learn(slice.toMs, block.tally, block.isOrdinary);
  }
}

export const latency = defineSymptom({
  id: 'Latency',
  title: 'Requests take longer than usual',
  needs: ['traces', 'metrics'],
  // The diagnosis of a slow request shows the statement that it waits for.
  wantedAttributes: STATEMENT_ATTRIBUTES,
  quantity: 'request.duration',
  params: z
    .object({
      factor: z
        .int()
        .min(2)
        .max(100)
        .optional()
        .describe(
          `A request is slow if it takes this many times the usual duration. Defaults to ${WORSE.timesSlower}.`,
        ),
      minIncreaseMilliseconds: z
        .int()
        .min(1)
        .max(600_000)
        .optional()
        .describe(`A smaller increase never counts as slow. Defaults to ${WORSE.slowerMs}.`),
    })
    .describe('Watches for workloads that respond more slowly than usual.'),
  reference: 'Page 1954 (cumulative sums), on the share of requests far above a usual quantile',
  watch: ({ factor = WORSE.timesSlower, minIncreaseMilliseconds = WORSE.slowerMs }) =>
    new LatencyWatch(factor, minIncreaseMilliseconds),
});
