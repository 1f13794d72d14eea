// SPDX-License-Identifier: Apache-2.0

import { z } from 'zod';
import type { RecordedFault } from '../../../base/domain/diagnosis/open-fault.ts';
import { WARM_UP } from '../../../base/domain/evidence/warm-up.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { significant } from '../../../base/domain/text/format.ts';
import { Alarm, countRatio } from '../../../theory/series/alarm.ts';
import { SeasonalBaseline, type UsualRange } from '../../../theory/series/seasonal-baseline.ts';
import { baselineSchema, text } from '../../core/saved-schemas.ts';
import { RequestLedger } from '../../requests/ledger.ts';
import type { CountedStep } from '../../requests/read-ledger.ts';
import { SLICE_MS } from '../../requests/traffic/slices.ts';
import {
  defineSymptom,
  type Finding,
  type Recheck,
  type Watch,
  type WorkloadView,
} from '../../triggers/symptom.ts';
import { BLOCK } from '../blocks.ts';
import { mostSevere } from '../excess.ts';
import { Backfill } from '../history.ts';
import { NO_REQUESTS } from '../slice-reader.ts';
import { withWarmUp } from '../warm-up.ts';

const FACTOR = 3;
/** The test distinguishes a rate this factor beyond its limit from one this factor within it. */
const MARGIN = 1.5;
/** A lower rate is never a surge, and its end is never a drop. */
const MIN_PER_SECOND = 1;
/** A rate that lasts this long starts to enter the baseline. */
const NEW_LEVEL_MS = 3_600_000;
const SILENCE_MS = 30_000;
const ALL_SCRAPED_MS = 60_000;

/** Returns the log-likelihood ratios of a count for a surge and for a drop. */
const ratiosOf = (
  { requests, samples }: CountedStep,
  { low, high }: UsualRange,
  factor: number,
) => {
  const samplesAtOnePerSecond = (SLICE_MS / 1_000) * (requests > 0 ? samples / requests : 1);
  const above = (perSecond: number): number => {
    const limit = perSecond * samplesAtOnePerSecond;
    return countRatio(samples, limit / MARGIN, limit * MARGIN);
  };
  return {
    surge: above(Math.max(MIN_PER_SECOND, high * factor)),
    drop: low < MIN_PER_SECOND ? -Infinity : -above(low / factor),
  };
};

/** Tests request counts that share one basis (way of counting). */
class RateTest {
  readonly #baseline = new SeasonalBaseline();
  readonly #backfill = new Backfill();
  #surge = new Alarm();
  #drop = new Alarm();
  readonly #factor: number;
  #block = { requests: 0, lengthMs: 0 };
  /** Start of the newest step that was read, and when that was. */
  #read = { stepMs: 0, atMs: 0 };
  /** When telemetry last resumed. Steps from the gap that arrive late are past, and open no incident. */
  #resumedMs = 0;
  #perSecond = 0;

  constructor(factor: number) {
    this.#factor = factor;
  }

  get baseline(): SeasonalBaseline {
    return this.#baseline;
  }

  evaluate(steps: readonly CountedStep[], view: WorkloadView, nowMs: UnixMs): Finding {
    // Until every pod has been scraped, the count would look like a drop against the history.
    if (steps.length * SLICE_MS >= ALL_SCRAPED_MS)
      this.#backfill.offer(view, nowMs, [this.#baseline, 'perSecond']);
    this.#follow(steps, nowMs);
    const [first] = steps;
    const isSilent = nowMs - this.#read.atMs > SILENCE_MS || this.#read.stepMs < this.#resumedMs;
    if (first === undefined || isSilent) return NO_REQUESTS;
    const toMs = this.#read.stepMs + SLICE_MS;
    const intervalMs = Math.max(SLICE_MS, this.#read.atMs - toMs);
    const seen = { fromMs: first.fromMs, toMs, samples: steps.length, intervalMs };
    const { usual } = this.#baseline;
    if (usual === null)
      return {
        state: 'unknown',
        summary: 'its baseline request rate is still being learned',
        seen,
      };
    const perSecond = this.#perSecond;
    const report = {
      summary: `${significant(perSecond, 2)} requests per second, usually ${significant(usual.low, 2)} to ${significant(usual.high, 2)}`,
      seen,
      measures: { perSecond, usualLowPerSecond: usual.low, usualHighPerSecond: usual.high },
    };
    const alarm = mostSevere([this.#drop, this.#surge]);
    if (alarm === undefined) return { state: 'fine', ...report };
    const classification = alarm === this.#drop ? 'drop' : 'surge';
    const finding = {
      state: alarm.state,
      classification,
      sinceMs: alarm.sinceMs,
      harmSeenMs: alarm.seenMs,
      ...report,
    };
    if (alarm === this.#surge) return finding;
    // Spans also become fewer when sampling is switched on, so a metric must show the drop too.
    if (
      view.use(RequestLedger).measuredPerSecond(view.workload.uid, nowMs) >
      (MARGIN * usual.low) / this.#factor
    )
      return { ...finding, state: 'suspect' };
    // A consumer, or a client that waits for each response, loses throughput in proportion to its slowdown.
    const mayBeSlowness = perSecond * WARM_UP.timesSlower >= usual.low;
    return mayBeSlowness ? withWarmUp(finding, view, nowMs) : finding;
  }

  /** Discards a baseline learned during the fault, against which a surge's end would look like a drop. */
  unlearn(side: 'surge' | 'drop', { low, high }: UsualRange): void {
    const { usual } = this.#baseline;
    if (usual === null) return;
    if (side === 'surge' ? usual.low <= MARGIN * high : MARGIN * usual.high >= low) return;
    this.#baseline.forgetRecent();
    [this.#surge, this.#drop] = [new Alarm(), new Alarm()];
    this.#block = { requests: 0, lengthMs: 0 };
  }

  #follow(steps: readonly CountedStep[], nowMs: UnixMs): void {
    this.#resumedMs = Math.min(this.#resumedMs, nowMs);
    for (const step of steps) {
      const { stepMs, atMs } = this.#read;
      if (step.fromMs <= stepMs && stepMs <= nowMs) continue;
      if (atMs > 0 && nowMs - Math.max(atMs, step.fromMs) > SILENCE_MS) this.#resumedMs = nowMs;
      if (step.fromMs >= this.#resumedMs) this.#take(step);
      this.#read = { stepMs: step.fromMs, atMs: nowMs };
    }
  }

  /** Steps without telemetry may have been lost, so they are omitted from the rate, not counted as zero. */
  #take(step: CountedStep): void {
    const { fromMs, requests } = step;
    this.#perSecond = (1_000 * requests) / SLICE_MS;
    if (this.#baseline.usual !== null) this.#test(step, this.#baseline.usual);
    const block = this.#block;
    block.requests += requests;
    block.lengthMs += SLICE_MS;
    if (block.lengthMs < BLOCK.lengthMs) return;
    const alarm = mostSevere([this.#drop, this.#surge]);
    const isOrdinary =
      alarm === undefined || (block.requests > 0 && fromMs - alarm.sinceMs > NEW_LEVEL_MS);
    this.#baseline.add(fromMs, (1_000 * block.requests) / block.lengthMs, isOrdinary);
    this.#block = { requests: 0, lengthMs: 0 };
  }

  #test(step: CountedStep, usual: UsualRange): void {
    const time = { fromMs: step.fromMs, lengthMs: SLICE_MS };
    const { surge, drop } = ratiosOf(step, usual, this.#factor);
    this.#surge.add(surge, time);
    this.#drop.add(drop, time);
  }
}

const savedSchema = z.object({ basis: text, baseline: baselineSchema });
/** After an operator restart, senders reconnect one by one, which looks like a drop. The basis may differ too. */
const RESTORE_AFTER_MS = { least: 60_000, most: 600_000 } as const;

/** Learns the baseline again when requests are counted another way, such as by a metric instead of sampled spans. */
class RateWatch implements Watch {
  readonly #factor: number;
  #test: RateTest;
  #basis = '';
  /** A restored baseline that is not in use yet, and since when requests have been counted. */
  #restored: { readonly saved: z.output<typeof savedSchema>; countedMs?: UnixMs } | null = null;

  constructor(factor: number) {
    this.#factor = factor;
    this.#test = new RateTest(factor);
  }

  look(view: WorkloadView, nowMs: UnixMs): Finding {
    const steps = view.use(RequestLedger).counts(view.workload.uid, nowMs);
    const [first] = steps;
    if (first !== undefined && first.basis !== this.#basis)
      [this.#test, this.#basis] = [new RateTest(this.#factor), first.basis];
    if (first !== undefined) this.#resume(nowMs);
    return this.#test.evaluate(steps, view, nowMs);
  }

  save(): unknown {
    return this.#restored?.saved ?? { basis: this.#basis, baseline: this.#test.baseline.save() };
  }

  restore(saved: unknown): void {
    this.#restored = { saved: savedSchema.parse(saved) };
  }

  #resume(nowMs: UnixMs): void {
    const restored = this.#restored;
    if (restored === null) return;
    restored.countedMs ??= nowMs;
    const waitedMs = nowMs - restored.countedMs;
    const isDue = restored.saved.basis === this.#basis && waitedMs >= RESTORE_AFTER_MS.least;
    if (isDue) this.#test.baseline.restore(restored.saved.baseline);
    if (isDue || waitedMs >= RESTORE_AFTER_MS.most) this.#restored = null;
  }

  /** Tests the counts against the range that was usual before the fault. */
  recheck({ classification, measures, sinceMs }: RecordedFault): Recheck {
    const { usualLowPerSecond: low = 0, usualHighPerSecond: high = 0 } = measures;
    const side = classification === 'drop' ? 'drop' : 'surge';
    const alarm = Alarm.raised();
    let newest: CountedStep | undefined;
    return ({ view }, nowMs) => {
      for (const step of view.use(RequestLedger).counts(view.workload.uid, nowMs)) {
        if (newest && step.fromMs <= newest.fromMs && newest.fromMs <= nowMs) continue;
        newest = step;
        const time = { fromMs: step.fromMs, lengthMs: SLICE_MS };
        alarm.add(ratiosOf(step, { low, high }, this.#factor)[side], time);
      }
      if (alarm.state !== 'firing') this.#test.unlearn(side, { low, high });
      // By then a detector that saw the onset would have learned the new level too.
      const isNewLevel = nowMs - sinceMs > 2 * NEW_LEVEL_MS && (newest?.requests ?? 0) > 0;
      return alarm.state !== 'firing' || isNewLevel;
    };
  }
}

export const requestRate = defineSymptom({
  id: 'RequestRate',
  title: 'Far more or far fewer requests than usual',
  needs: ['traces', 'metrics'],
  quantity: 'request.rate',
  params: z
    .object({
      factor: z
        .int()
        .min(2)
        .max(100)
        .optional()
        .describe(
          `Factor above the usual request rate that counts as a surge, or below it as a drop. Defaults to ${FACTOR}.`,
        ),
    })
    .describe('Watches for workloads that get far more or far fewer requests than usual.'),
  reference: 'Page 1954 (cumulative sums), Lucas 1985 (of counts)',
  watch: ({ factor = FACTOR }) => new RateWatch(factor),
});
