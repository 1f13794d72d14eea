// SPDX-License-Identifier: Apache-2.0
/**
 * A leak inside a heap whose size is fixed at the start levels off like a cache, at any distance from the limit and
 * whatever a resize adds. It shows only when the pod degrades: it thrashes, fails requests or exits. This wraps the
 * analysis of one workload, reports such a pod, and remembers where its template fails, so that later pods are
 * replaced before.
 *
 * Its evidence has the measure `fullHeapBytes`; `thrashingMs` if the pod degrades now; and `unprovenThrashing` if only
 * an approver can decide that.
 */

import { z } from 'zod';
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import { HEAP_RUNTIMES, type HeapRuntime } from '../../base/domain/cluster/heap-ceiling.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { RequestLedger } from '../requests/ledger.ts';
import { chooseMemorySource, isFresh } from '../windows/memory-source.ts';
import { isDue } from './evaluation.ts';
import {
  failureSchema,
  forecastEvidence,
  type GrownRun,
  type HeapFailure,
  thrashingEvidence,
} from './full-heap-evidence.ts';
import {
  AT_LEVEL,
  demandBytesAt,
  type Growth,
  growthIn,
  growthMsOf,
  growthSchema,
  isLevel,
  isNewHigh,
  mayHaveFilledHeap,
  onsetOf,
  withWork,
} from './growth.ts';
import { type PlateauWork, thrashingOf } from './thrashing.ts';
import { neededMs, usualReplacementMs } from './urgency.ts';
import { withFacts } from './with-facts.ts';
import { hasLostWork, readWork, strainOf, usualWork, type Work } from './work.ts';
import { keyOf, Wrapper } from './wrapper.ts';

/** What the wrapped analysis learns about a container. */
export interface FactsOfPlateau extends ContainerFacts {
  /** It degrades or has lost its work, so level memory says nothing now. */
  readonly worksDifferently?: boolean;
  /** A pod of its template has failed on its plateau. */
  readonly failsOnPlateau?: boolean;
}

const WORK_EVERY_MS = 30_000;
/** How long a pod must work worse. The work is that of a minute, so one peak shows for that long. */
const LASTS_MS = 90_000;
/** The same where no request suffers: a program that loads its data and then computes looks alike. */
const BUSY_MS = 300_000;
/** Restarts prevent the next failure, so a coincidence is forgotten only with time. */
const REMEMBERED_MS = 24 * 3_600_000;
/** A pod that gets this many times as far as a failed one shows that memory was not the cause. */
const OUTLASTED = 1.25;
/** One exit is a proof from this fraction of the limit. Below, a warm-up and an unrelated crash are as likely. */
const HIGH_SHARE = 0.5;
/** The same as a fraction of a declared heap. */
const AT_CEILING = 0.9;
/** No heap fills this soon after a start. */
const CRASH_LOOP_MS = 90_000;
const MAX = { templates: 16, savedRuns: 32 } as const;

const runSchema = z.object({
  /** A detached pod loses its template's label. */
  template: z.string().max(512),
  restartCount: z.number(),
  growth: growthSchema,
});
/** A checkpoint without these fields is all of the wrapped analysis. */
const savedSchema = z.object({
  analysis: z.unknown().optional(),
  heapFailures: z.array(z.tuple([z.string().max(512), failureSchema])).max(MAX.templates),
  grownRuns: z.array(z.tuple([z.string().max(512), runSchema])).max(MAX.savedRuns),
});

interface Run extends z.output<typeof runSchema> {
  /** The newest evidence of the wrapped analysis. */
  trend?: Evidence;
  bytes?: number;
  work?: { readonly now: Work; readonly atMs: UnixMs; isRecorded?: true };
  /** Set while it works worse than it did. */
  strain?: (PlateauWork & { readonly sinceMs: UnixMs }) | undefined;
  provenSinceMs?: UnixMs | undefined;
  isResting?: boolean;
  wasReported?: boolean;
}

const templateKey = ({ templateHash, ref }: ContainerFacts): string =>
  `${templateHash}/${ref.container}`;

/** Page cache is no part of a heap. `null`: there is no fresh sample of this run. */
const memoryOf = (container: ContainerView, nowMs: UnixMs) => {
  const source = chooseMemorySource(container, nowMs);
  const { resident, omits, gauge: all } = source ?? {};
  // A heap of ZGC is in no RSS.
  const missesMost =
    omits === 'Unknown' && 2 * (resident?.newestValue ?? 0) < (all?.newestValue ?? 0);
  const gauge = missesMost ? all : (resident ?? all);
  const startedAtMs = container.facts.startedAtMs ?? Infinity;
  return gauge && isFresh(gauge, nowMs) && gauge.newestSampleMs >= startedAtMs ? gauge : null;
};

const runtimeOf = ({ heapCeiling }: ContainerFacts): HeapRuntime | undefined =>
  heapCeiling && HEAP_RUNTIMES[heapCeiling.setting];

const isFull = ({ growth, bytes = 0 }: Run): boolean =>
  mayHaveFilledHeap(growth) && bytes >= AT_LEVEL * growth.high.bytes;

const failureAt = (growth: Growth, atMs: UnixMs) => ({
  plateauBytes: growth.high.bytes,
  demandBytes: demandBytesAt(growth, atMs),
  atMs,
});

/** Takes a sample. Returns false once the growth no longer matters: it was small, or new growth follows a long plateau. */
const advance = ({ growth, work }: Run, bytes: number, atMs: UnixMs): boolean => {
  if (onsetOf(growth, atMs) === 'Late')
    return mayHaveFilledHeap(growth) && AT_LEVEL * bytes <= growth.high.bytes;
  if (!isNewHigh(growth, bytes)) return true;
  growth.high = { bytes, atMs };
  if (work && !work.isRecorded) {
    growth.work = withWork(growth.work, work.now);
    work.isRecorded = true;
  }
  return true;
};

const hasOutlasted = (run: Run, failure: HeapFailure, sampleMs: UnixMs): boolean =>
  isFull(run) &&
  run.strain === undefined &&
  run.growth.high.bytes >= AT_LEVEL * failure.plateauBytes &&
  demandBytesAt(run.growth, sampleMs) > OUTLASTED * failure.demandBytes;

/** Compares a full run's work with what it did while it grew, and with the other pods. */
const judgeWork = (run: Run, container: ContainerView, view: DetectorView, nowMs: UnixMs): void => {
  const { growth, bytes = 0, work, strain: { sinceMs = nowMs } = {} } = run;
  const [before, now] = [usualWork(growth.work), work?.now ?? {}];
  const { isMuchBusier, isSlower, isFailing } = strainOf(before, now);
  const isWorse = isFull(run) && (isMuchBusier || isSlower || isFailing);
  // Only beside its spare can a pod have lost its work to the test itself.
  const isDetached = container.facts.templateHash === '';
  const others = (isWorse || isDetached ? view.containers() : [])
    .filter(
      ({ facts }) => templateKey(facts) === run.template && facts.podReady && !facts.podLeaving,
    )
    .filter((each) => (memoryOf(each, nowMs)?.newestValue ?? Infinity) < AT_LEVEL * bytes)
    .map(({ facts }) => readWork(view.use, facts, nowMs));
  run.isResting = isDetached && others.some((other) => hasLostWork(before, now, other));
  // A proxy's counts do not tell the pods apart.
  const isPooled = isWorse && view.use(RequestLedger).isCountedByProxy(view.workload?.uid ?? '');
  const [emptier, onset] = [isPooled ? [] : others, onsetOf(growth, sinceMs)] as const;
  run.strain = isWorse ? { before, now, emptier, onset, sinceMs } : undefined;
  const isProven = run.strain && thrashingOf(run.strain) === 'Proven';
  run.provenSinceMs = isProven ? (run.provenSinceMs ?? nowMs) : undefined;
};

/** Returns the strain of a run once it has lasted, and is at least suspected to come from a full heap. */
const lastingStrain = ({ strain, provenSinceMs = Infinity }: Run, nowMs: UnixMs) => {
  if (!strain || (thrashingOf(strain) ?? 'Possible') === 'Possible') return undefined;
  const { isSlower, isFailing } = strainOf(strain.before, strain.now);
  if (nowMs - strain.sinceMs < (isSlower || isFailing ? LASTS_MS : BUSY_MS)) return undefined;
  return { ...strain, isProven: nowMs - provenSinceMs >= LASTS_MS - WORK_EVERY_MS };
};

export class FullHeaps extends Wrapper implements BoundDetector {
  readonly #runs = new Map<string, Run>();
  readonly #failures = new Map<string, HeapFailure>();

  override save(): unknown {
    const analysis = this.analysis.save?.();
    const grownRuns = [...this.#runs]
      .filter(([, { growth }]) => mayHaveFilledHeap(growth))
      .slice(0, MAX.savedRuns)
      .map(([key, { template, restartCount, growth }]) => [
        key,
        { template, restartCount, growth },
      ]);
    return grownRuns.length === 0 && this.#failures.size === 0
      ? analysis
      : { analysis, heapFailures: [...this.#failures], grownRuns };
  }

  override restore(saved: unknown): void {
    const isOwn = typeof saved === 'object' && saved !== null && 'heapFailures' in saved;
    const own = isOwn ? savedSchema.parse(saved) : undefined;
    for (const [key, failure] of own?.heapFailures ?? [])
      setNewest(this.#failures, key, failure, MAX.templates);
    for (const [key, run] of own?.grownRuns ?? []) this.#runs.set(key, run);
    const analysis = own ? own.analysis : saved;
    if (analysis !== undefined) this.analysis.restore?.(analysis);
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const isIdle = this.#runs.size === 0 && this.#failures.size === 0;
    if (!isIdle) this.#sweep(view.containers(), nowMs);
    const shown = isIdle ? view : withFacts(view, (facts) => this.#shown(facts));
    const found = this.analysis.detect(shown, nowMs);
    if (isIdle && found.length === 0) return found;
    const fresh = new Map(found.map((each) => [keyOf(each.subject), each]));
    for (const container of view.containers()) {
      const key = keyOf(container.facts.ref);
      const run = this.#follow(container, fresh.get(key), view, nowMs);
      if (run?.trend === undefined) continue;
      const own = this.#evidence(run, container, view, nowMs);
      // The trend is repeated when it replaces evidence about the heap.
      if (own !== null || run.wasReported) fresh.set(key, own ?? run.trend);
      run.wasReported = own !== null;
    }
    return [...fresh.values()];
  }

  #shown(facts: ContainerFacts): FactsOfPlateau {
    const run = this.#runs.get(keyOf(facts.ref));
    const failsOnPlateau = this.#failures.get(run?.template ?? templateKey(facts))?.isProven;
    const worksDifferently = Boolean((run?.strain && thrashingOf(run.strain)) || run?.isResting);
    return failsOnPlateau || worksDifferently
      ? { ...facts, worksDifferently, failsOnPlateau: failsOnPlateau === true }
      : facts;
  }

  #sweep(containers: readonly ContainerView[], nowMs: UnixMs): void {
    const present = new Map(containers.map(({ facts }) => [keyOf(facts.ref), facts]));
    for (const [key, run] of this.#runs) {
      const facts = present.get(key);
      if (facts?.restartCount === run.restartCount && !facts.podLeaving) continue;
      this.#runs.delete(key);
      if (facts && !facts.podLeaving) this.#noteExit(run, facts);
    }
    this.#forgetFailures(containers, nowMs);
  }

  #forgetFailures(containers: readonly ContainerView[], nowMs: UnixMs): void {
    for (const { facts } of containers) {
      const { reason, finishedAtMs = 0, ranMs = Infinity } = facts.lastTermination ?? {};
      const { hasExited, atMs = 0 } = this.#failures.get(templateKey(facts)) ?? {};
      // The next run crashed with an empty heap, so the cause is another.
      if (hasExited && reason === 'Error' && finishedAtMs > atMs && ranMs < CRASH_LOOP_MS)
        this.#failures.delete(templateKey(facts));
    }
    for (const [key, { atMs }] of this.#failures)
      if (nowMs - atMs > REMEMBERED_MS) this.#failures.delete(key);
  }

  #noteExit(run: Run, facts: ContainerFacts): void {
    const [{ growth, template, strain }, end] = [run, facts.lastTermination];
    if (end?.reason !== 'Error' || end.mayBeOfNode || !isFull(run)) return;
    const onset = onsetOf(growth, end.finishedAtMs);
    if (onset === 'Late') return;
    const failure = failureAt(growth, end.finishedAtMs);
    const earlier = this.#failures.get(template);
    const clues = [
      true,
      // Replicas that exit together may have lost a backend.
      earlier &&
        earlier.atMs < growth.high.atMs &&
        failure.demandBytes >= earlier.demandBytes / OUTLASTED,
      end.mayBeOfHeap &&
        growth.high.bytes >= HIGH_SHARE * growth.limitBytes &&
        end.finishedAtMs - growth.high.atMs <= Math.max(300_000, growthMsOf(growth)),
      // A failed liveness probe stops a process for any hang.
      runtimeOf(facts)?.isHard &&
        !end.isStopped &&
        onset === 'AtPlateau' &&
        growth.high.bytes > AT_CEILING * (facts.heapCeiling?.bytes ?? 0),
    ];
    const exitClues = clues.filter(Boolean).length;
    const isProven =
      thrashingOf({ before: {}, now: {}, emptier: [], ...strain, onset, exitClues }) === 'Proven';
    if (isProven || !earlier?.isProven)
      setNewest(this.#failures, template, { ...failure, hasExited: true, isProven }, MAX.templates);
  }

  #begin({ facts }: ContainerView, trend: Evidence | undefined, bytes: number): Run | undefined {
    // A full data store evicts or reads from disk, and would fill again.
    if (!trend || facts.podLeaving || runtimeOf(facts)?.store) return undefined;
    const growth = growthIn(trend, bytes, facts.startedAtMs ?? 0);
    if (growth === null) return undefined;
    const run = { template: templateKey(facts), restartCount: facts.restartCount, growth };
    this.#runs.set(keyOf(facts.ref), run);
    return run;
  }

  #follow(
    container: ContainerView,
    trend: Evidence | undefined,
    view: DetectorView,
    nowMs: UnixMs,
  ): Run | undefined {
    const key = keyOf(container.facts.ref);
    const known = this.#runs.get(key);
    if (known && trend) known.trend = trend;
    const memory = known || trend ? memoryOf(container, nowMs) : null;
    if (memory === null) return known;
    const { newestValue: bytes, newestSampleMs: atMs } = memory;
    const run = known ?? this.#begin(container, trend, bytes);
    if (run === undefined) return undefined;
    Object.assign(run, { bytes }, trend && { trend });
    if (!advance(run, bytes, atMs)) this.#runs.delete(key);
    else if (view.workload && nowMs - (run.work?.atMs ?? -Infinity) >= WORK_EVERY_MS) {
      run.work = { now: readWork(view.use, container.facts, nowMs), atMs: nowMs };
      judgeWork(run, container, view, nowMs);
    }
    return run;
  }

  #evidence(run: Run, container: ContainerView, view: DetectorView, nowMs: UnixMs) {
    const { trend, growth, template } = run;
    const gauge = chooseMemorySource(container, nowMs)?.gauge;
    if (!trend || !gauge || trend.classification === 'unknown') return null;
    const strain = isLevel(growth, gauge.newestSampleMs) && lastingStrain(run, nowMs);
    if (!strain && !this.#failures.has(template)) return null;
    const replacementMs = usualReplacementMs(view.containers().map(({ facts }) => facts));
    const needed = neededMs(replacementMs, gauge.sampleIntervalMs);
    const about = { trend, growth, gauge, neededMs: needed, nowMs };
    if (!strain) return this.#forecast(run, about);
    const failure = { ...failureAt(growth, strain.sinceMs), hasExited: false, isProven: true };
    if (strain.isProven && !this.#failures.get(template)?.isProven)
      setNewest(this.#failures, template, failure, MAX.templates);
    return thrashingEvidence(about, strain);
  }

  #forecast(run: Run, about: GrownRun): Evidence | null {
    const failure = this.#failures.get(run.template);
    if (failure && hasOutlasted(run, failure, about.gauge.newestSampleMs)) {
      this.#failures.delete(run.template);
      return null;
    }
    const forecast = failure?.isProven ? forecastEvidence(about, failure) : null;
    return forecast && (isDue(forecast) || !isDue(about.trend)) ? forecast : null;
  }
}
