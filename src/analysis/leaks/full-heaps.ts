// SPDX-License-Identifier: Apache-2.0
/**
 * A leak inside a heap whose size is fixed at the start levels off like a cache, at any distance from the limit and
 * whatever a resize adds. It shows only when the pod thrashes or exits with an error. This wraps the analysis of one
 * workload, reports such a pod, and remembers where its template fails, so that later pods are replaced before.
 *
 * Its evidence has the measure `fullHeapBytes`; `thrashingMs` if the pod thrashes now; and `unprovenThrashing` if only
 * an approver can decide that.
 */

import { z } from 'zod';
import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import { HEAP_RUNTIMES, type HeapRuntime } from '../../base/domain/cluster/heap-ceiling.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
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
import { isStrained, type Thrashing, thrashingOf } from './thrashing.ts';
import { neededMs, usualReplacementMs } from './urgency.ts';
import { withFacts } from './with-facts.ts';
import { hasLostWork, readWork, strainOf, usualWork, type Work } from './work.ts';

/** What the wrapped analysis learns about a container. */
export interface FactsOfPlateau extends ContainerFacts {
  /** It thrashes or has lost its work, so level memory says nothing now. */
  readonly worksDifferently?: boolean;
  /** A pod of its template has failed on its plateau. */
  readonly failsOnPlateau?: boolean;
}

const WORK_EVERY_MS = 30_000;
/** How long a pod must work worse. The work is that of a minute, so one peak shows for that long. */
const LASTS_MS: Readonly<Record<Thrashing, number>> = { Proven: 120_000, Suspected: 300_000 };
/** Restarts prevent the next failure, so a coincidence is forgotten only with time. */
const REMEMBERED_MS = 24 * 3_600_000;
/** A pod that gets this many times as far as a failed one shows that memory was not the cause. */
const OUTLASTED = 1.25;
/** One exit is a proof from this fraction of the limit. Below, a warm-up and an unrelated crash are as likely. */
const HIGH_SHARE = 0.5;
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
  strainedSinceMs?: UnixMs | undefined;
  thrashing?: Thrashing | null;
  isResting?: boolean;
  wasReported?: boolean;
}

const keyOf = ({ pod, container }: ContainerFacts['ref']): string =>
  containerKey(pod.uid, container);
const templateKey = ({ templateHash, ref }: ContainerFacts): string =>
  `${templateHash}/${ref.container}`;

/** Page cache is no part of a heap. `null`: there is no fresh sample of this run. */
const memoryOf = (container: ContainerView, nowMs: UnixMs) => {
  const source = chooseMemorySource(container, nowMs);
  const gauge = source?.resident ?? source?.gauge;
  const startedAtMs = container.facts.startedAtMs ?? Infinity;
  return gauge && isFresh(gauge, nowMs) && gauge.newestSampleMs >= startedAtMs ? gauge : null;
};

/** A full data store evicts or reads from disk, and would fill again. */
const isStore = ({ heapCeiling }: ContainerFacts): boolean =>
  heapCeiling !== undefined &&
  (HEAP_RUNTIMES[heapCeiling.setting] as HeapRuntime).store !== undefined;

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
  run.strainedSinceMs === undefined &&
  run.growth.high.bytes >= AT_LEVEL * failure.plateauBytes &&
  demandBytesAt(run.growth, sampleMs) > OUTLASTED * failure.demandBytes;

/** Compares a full run's work with what it did while it grew, and with the other pods. */
const judgeWork = (run: Run, container: ContainerView, view: DetectorView, nowMs: UnixMs): void => {
  const { growth, bytes = 0, work } = run;
  const { ref, templateHash } = container.facts;
  const [before, now] = [usualWork(growth.work), work?.now ?? {}];
  const isWorse = isFull(run) && isStrained(strainOf(before, now));
  run.strainedSinceMs = isWorse ? (run.strainedSinceMs ?? nowMs) : undefined;
  run.thrashing = null;
  run.isResting = false;
  // Only beside its spare can a pod have lost its work to the test itself.
  const isDetached = templateHash === '';
  if (!isWorse && !isDetached) return;
  const others = view
    .containers()
    .filter(
      ({ facts }) => facts.ref.container === ref.container && facts.ref.pod.uid !== ref.pod.uid,
    )
    .filter(({ facts }) => facts.podReady && !facts.podLeaving);
  const emptier = others
    .filter((each) => (memoryOf(each, nowMs)?.newestValue ?? Infinity) < AT_LEVEL * bytes)
    .map(({ facts }) => readWork(view.use, facts, nowMs));
  run.isResting = isDetached && emptier.some((other) => hasLostWork(before, now, other));
  if (run.strainedSinceMs === undefined) return;
  const onset = onsetOf(growth, run.strainedSinceMs);
  run.thrashing = thrashingOf({ before, now, emptier, onset, isOnlyPod: others.length === 0 });
};

export class FullHeaps implements BoundDetector {
  readonly resolutionMs: number;
  readonly windowBuckets: number;
  readonly furtherWindows?: readonly WindowSpec[];
  readonly analysisIntervalMs: number;
  readonly #analysis: BoundDetector;
  readonly #runs = new Map<string, Run>();
  readonly #failures = new Map<string, HeapFailure>();

  constructor(analysis: BoundDetector) {
    this.resolutionMs = analysis.resolutionMs;
    this.windowBuckets = analysis.windowBuckets;
    if (analysis.furtherWindows !== undefined) this.furtherWindows = analysis.furtherWindows;
    this.analysisIntervalMs = analysis.analysisIntervalMs;
    this.#analysis = analysis;
  }

  save(): unknown {
    const analysis = this.#analysis.save?.();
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

  restore(saved: unknown): void {
    const isOwn = typeof saved === 'object' && saved !== null && 'heapFailures' in saved;
    const own = isOwn ? savedSchema.parse(saved) : undefined;
    for (const [key, failure] of own?.heapFailures ?? [])
      setNewest(this.#failures, key, failure, MAX.templates);
    for (const [key, run] of own?.grownRuns ?? []) this.#runs.set(key, run);
    const analysis = own ? own.analysis : saved;
    if (analysis !== undefined) this.#analysis.restore?.(analysis);
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const isIdle = this.#runs.size === 0 && this.#failures.size === 0;
    if (!isIdle) this.#sweep(view.containers(), nowMs);
    const shown = isIdle ? view : withFacts(view, (facts) => this.#shown(facts));
    const found = this.#analysis.detect(shown, nowMs);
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
    const worksDifferently = Boolean(run?.thrashing || run?.isResting);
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
      if (facts && !facts.podLeaving) this.#noteExit(run, facts.lastTermination);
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

  #noteExit(run: Run, end: ContainerFacts['lastTermination']): void {
    const { growth, template, thrashing } = run;
    if (end?.reason !== 'Error' || end.mayBeOfNode || !isFull(run)) return;
    if (onsetOf(growth, end.finishedAtMs) === 'Late') return;
    const failure = failureAt(growth, end.finishedAtMs);
    const earlier = this.#failures.get(template);
    // Replicas that exit together may have lost a backend.
    const isRepeated =
      earlier !== undefined &&
      earlier.atMs < growth.high.atMs &&
      failure.demandBytes >= earlier.demandBytes / OUTLASTED;
    // Any program may exit once after its warm-up, and a failed liveness probe stops a process for any hang.
    const isTypical =
      end.mayBeOfHeap === true &&
      growth.high.bytes >= HIGH_SHARE * growth.limitBytes &&
      end.finishedAtMs - growth.high.atMs <= Math.max(300_000, growthMsOf(growth));
    const isProven = isRepeated || isTypical || Boolean(thrashing);
    if (isProven || !earlier?.isProven)
      setNewest(this.#failures, template, { ...failure, hasExited: true, isProven }, MAX.templates);
  }

  #begin({ facts }: ContainerView, trend: Evidence | undefined, bytes: number): Run | undefined {
    if (!trend || facts.podLeaving || isStore(facts)) return undefined;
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
    const { trend, growth, template, thrashing, strainedSinceMs = nowMs } = run;
    const gauge = chooseMemorySource(container, nowMs)?.gauge;
    if (!trend || !gauge || trend.classification === 'unknown') return null;
    const hasLasted = thrashing && nowMs - strainedSinceMs >= LASTS_MS[thrashing];
    const isThrashing = hasLasted && isLevel(growth, gauge.newestSampleMs);
    if (!isThrashing && !this.#failures.has(template)) return null;
    const replacementMs = usualReplacementMs(view.containers().map(({ facts }) => facts));
    const needed = neededMs(replacementMs, gauge.sampleIntervalMs);
    const about = { trend, growth, gauge, neededMs: needed, nowMs };
    if (isThrashing) {
      const isProven = thrashing === 'Proven';
      const failure = { ...failureAt(growth, strainedSinceMs), hasExited: false, isProven };
      if (isProven && !this.#failures.get(template)?.isProven)
        setNewest(this.#failures, template, failure, MAX.templates);
      const now = run.work?.now ?? {};
      return thrashingEvidence(about, { now, isProven, sinceMs: strainedSinceMs });
    }
    return this.#forecast(run, about);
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
