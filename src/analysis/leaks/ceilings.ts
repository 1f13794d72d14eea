// SPDX-License-Identifier: Apache-2.0
/**
 * A runtime or a data store may fill the size that its manifest gives it, so
 * growth towards a declared ceiling is no leak, unless:
 *
 * - memory has grown past the ceiling and the runtime's overhead;
 * - the container ran out of memory before, or its template did so repeatedly, and it grows as fast again; or
 * - the heap after collection is about to fill the ceiling.
 *
 * This wraps the analysis of the trend, and changes nothing for a container without a ceiling.
 */

import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import {
  HEAP_RUNTIMES,
  type HeapCeiling,
  type HeapRuntime,
} from '../../base/domain/cluster/heap-ceiling.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { mib } from '../../base/domain/text/format.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { type PodLevel, podLevels } from '../metrics/pod-levels.ts';
import { chooseMemorySource, type MemorySource } from '../windows/memory-source.ts';
import { LEAK_CLASSES } from './assess.ts';
import { LiveHeap } from './live-heap.ts';
import { evidenceOfPace } from './pace.ts';
import { isStarting } from './startup.ts';
import { TemplateHistory } from './template-history.ts';
import { neededMs, usualReplacementMs } from './urgency.ts';
import { withFacts } from './with-facts.ts';

/** The overhead gets at most this fraction of the gap below the limit: the rest is the time to replace a leaking pod. */
const GAP = { soft: 0.5, hard: 0.8 };
/** Memory that was past the ceiling counts as such for this long, so that a collection does not end a leak. */
const PAST_MS = 600_000;
/** A new high is this fraction of the ceiling above the last one. */
const NEW_HIGH = 0.02;
/** A crash is blamed on the heap if memory was above this fraction of the ceiling, and had a new high in this last part of the run. */
const CRASH = { level: 0.9, lastPart: 0.2, minRunMs: 180_000 };
/** A run that survives this many times the memory of a crash shows that memory was not its cause. */
const OUTGROWN = 1.05;
/** A run that grows at less than this fraction of the rate of a killed one is not repeating it. */
const SAME_RATE = 0.7;

/** One run of a container with a ceiling. */
interface CeilingRun {
  /** As first seen: a runtime reads its ceiling at the start, and a resize does not change it. */
  readonly facts: ContainerFacts;
  readonly ceiling: HeapCeiling;
  readonly runtime: HeapRuntime;
  readonly firstSeenMs: UnixMs;
  readonly heap: LiveHeap;
  high: { readonly bytes: number; readonly atMs: UnixMs };
  pastAtMs: UnixMs;
  /** The newest result of the trend analysis. */
  trend: Evidence | null;
  /** The rate of the last growth that the trend analysis classified as a leak; 0 without any. */
  bytesPerSecond: number;
  wasHeapReported: boolean;
}

const keyOf = ({ pod, container }: ContainerFacts['ref']): string =>
  containerKey(pod.uid, container);

/** Returns whether a container holds more than its ceiling explains. Page cache counts only close to the limit. */
const isPast = (
  { facts, ceiling, runtime }: CeilingRun,
  { gauge, resident }: MemorySource,
): boolean => {
  const gapBytes = (facts.memoryLimitBytes ?? 0) - ceiling.bytes;
  const { mebibytes, fraction } = runtime.overhead;
  const overheadBytes = Math.min(
    mebibytes * 2 ** 20 + fraction * ceiling.bytes,
    (runtime.isHard || runtime.store ? GAP.hard : GAP.soft) * gapBytes,
  );
  return (
    (resident ?? gauge).newestValue > ceiling.bytes + overheadBytes ||
    gauge.newestValue > ceiling.bytes + GAP.hard * gapBytes
  );
};

/** A process that exhausts a hard ceiling ends with an error, not with an OOM kill. */
const diedOfFullHeap = (run: CeilingRun, end: ContainerFacts['lastTermination']): boolean =>
  run.runtime.isHard &&
  end?.reason === 'Error' &&
  end.finishedAtMs - run.firstSeenMs > CRASH.minRunMs &&
  run.high.bytes > CRASH.level * run.ceiling.bytes &&
  end.finishedAtMs - run.high.atMs < CRASH.lastPart * (end.finishedAtMs - run.firstSeenMs);

const nameOf = ({ setting, bytes }: HeapCeiling): string => `${mib(bytes, 2)} (${setting})`;

const asWarming = (evidence: Evidence, { ceiling, runtime }: CeilingRun): Evidence => ({
  ...evidence,
  classification: 'warming',
  firing: false,
  summary: `${evidence.subject.container}: memory grows towards the ${runtime.store ? '' : 'heap '}ceiling of ${nameOf(ceiling)} that the pod declares, which is not a leak; it becomes one if memory grows past the ceiling`,
  measures: { ...evidence.measures, confirmations: 0, ceilingBytes: ceiling.bytes },
});

/** Returns a function that finds the heap pools of a run. Each gauge is read once for the whole workload. */
const heapPools = (view: DetectorView, nowMs: UnixMs) => {
  const byGauge = new Map<string, Map<string, PodLevel[]>>();
  return ({ runtime: { heapGauge }, facts: { ref } }: CeilingRun): readonly PodLevel[] => {
    if (heapGauge === undefined) return [];
    const byPod = byGauge.getOrInsertComputed(heapGauge, () =>
      Map.groupBy(
        view.workload
          ? podLevels(
              { use: view.use, containers: view.containers().map(({ facts }) => facts) },
              heapGauge,
              nowMs,
            )
          : [],
        ({ podUid }) => podUid,
      ),
    );
    return (byPod.get(ref.pod.uid) ?? []).filter(
      ({ container = ref.container, attributes }) =>
        container === ref.container && attributes.get('jvm.memory.type') !== 'non_heap',
    );
  };
};

/** Records the newest samples, unless they belong to the previous run. */
const observe = (run: CeilingRun, source: MemorySource, heap: readonly PodLevel[]): void => {
  const { newestValue: bytes, newestSampleMs: atMs } = source.gauge;
  const startedMs = run.facts.startedAtMs ?? run.firstSeenMs;
  if (atMs < startedMs) return;
  if (isPast(run, source)) run.pastAtMs = atMs;
  if (bytes > run.high.bytes + NEW_HIGH * run.ceiling.bytes) run.high = { bytes, atMs };
  const pools = heap.filter(({ timeMs }) => timeMs >= startedMs);
  const heapBytes = pools.reduce((sum, { value }) => sum + value, 0);
  // A heap that is larger than its container is that of another container of the pod, or forged.
  if (pools.length > 0 && heapBytes <= bytes)
    run.heap.add(Math.max(...pools.map(({ timeMs }) => timeMs)), heapBytes);
};

/** Returns evidence that the heap fills before a replacement would be Ready; `null` if it does not. */
const heapEvidence = (
  { trend, heap, ceiling, firstSeenMs }: CeilingRun,
  { gauge }: MemorySource,
  { replacementMs, nowMs }: { readonly replacementMs: number; readonly nowMs: UnixMs },
): Evidence | null => {
  if (trend === null || trend.classification === 'unknown') return null;
  const withinMs = neededMs(replacementMs, gauge.sampleIntervalMs);
  const pace = heap.fillsWithin(withinMs, nowMs);
  if (pace === null) return null;
  const summary = `the heap after garbage collection has grown to ${mib(pace.floorBytes, 2)} of its ceiling of ${nameOf(ceiling)}; out of memory in about ${humanDuration(pace.leftMs)}`;
  const evidence = evidenceOfPace(
    trend,
    { ...pace, floorBytes: gauge.newestValue },
    { summary, horizonMs: Math.max(withinMs, pace.leftMs), nowMs },
  );
  const headroomBytes = pace.leftMs * pace.bytesPerMs;
  return {
    ...evidence,
    newestSampleMs: gauge.newestSampleMs,
    // The working set stops growing before the heap is full, so metrics.k8s.io is compared over the whole run.
    window: { fromMs: firstSeenMs, toMs: nowMs },
    measures: {
      ...evidence.measures,
      headroomBytes,
      fullHeapBytes: ceiling.bytes,
      replacementMs: withinMs / 2,
    },
  };
};

/** Applies the heap ceilings of one workload's containers to the results of a trend analysis. */
export class Ceilings implements BoundDetector {
  readonly resolutionMs: number;
  readonly windowBuckets: number;
  readonly furtherWindows?: readonly WindowSpec[];
  readonly analysisIntervalMs: number;
  readonly #trend: BoundDetector;
  readonly #runs = new Map<string, CeilingRun>();
  /** Consecutive OOM kills, each within a day of the previous one, and the last known growth rate (0: none). */
  readonly #kills = new TemplateHistory<{ count: number; bytesPerSecond: number }>();
  /** The memory at which a container crashed with a full heap. */
  readonly #crashes = new TemplateHistory<{ bytes: number; isProven: boolean }>();

  constructor(trend: BoundDetector) {
    this.resolutionMs = trend.resolutionMs;
    this.windowBuckets = trend.windowBuckets;
    if (trend.furtherWindows !== undefined) this.furtherWindows = trend.furtherWindows;
    this.analysisIntervalMs = trend.analysisIntervalMs;
    this.#trend = trend;
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const declaring = view.containers().filter(({ facts }) => facts.heapCeiling !== undefined);
    const keys = new Set(declaring.map(({ facts }) => keyOf(facts.ref)));
    for (const key of this.#runs.keys()) if (!keys.has(key)) this.#runs.delete(key);
    if (declaring.length === 0) return this.#trend.detect(view, nowMs);
    const runs = declaring.map((container) => ({ container, run: this.#runOf(container, nowMs) }));
    const limited = withFacts(view, (facts) => {
      const crashBytes = this.#crashBytes(facts);
      return crashBytes === null ? facts : { ...facts, memoryLimitBytes: crashBytes };
    });
    const found = new Map(
      this.#trend.detect(limited, nowMs).map((each) => [keyOf(each.subject), each]),
    );
    const replacementMs = usualReplacementMs(view.containers().map(({ facts }) => facts));
    const poolsOf = heapPools(view, nowMs);
    for (const { container, run } of runs) {
      const key = keyOf(container.facts.ref);
      const source = chooseMemorySource(container, nowMs);
      run.trend = found.get(key) ?? run.trend;
      if (source === null || run.trend === null || isStarting(container.facts)) continue;
      observe(run, source, poolsOf(run));
      const ofHeap = heapEvidence(run, source, { replacementMs, nowMs });
      // The trend is repeated when it replaces evidence about the heap.
      if (ofHeap !== null || found.has(key) || run.wasHeapReported)
        found.set(key, ofHeap ?? this.#verdict(run.trend, container.facts, run, nowMs));
      run.wasHeapReported = ofHeap !== null;
    }
    return [...found.values()];
  }

  /** The memory at which a container is expected to crash; `null` if none did, or this run has outgrown it. */
  #crashBytes(facts: ContainerFacts): number | null {
    const { bytes = 0, isProven = false } = this.#crashes.of(facts) ?? {};
    const highBytes = this.#runs.get(keyOf(facts.ref))?.high.bytes ?? 0;
    return isProven && highBytes < OUTGROWN * bytes ? bytes : null;
  }

  #verdict(evidence: Evidence, facts: ContainerFacts, run: CeilingRun, nowMs: UnixMs): Evidence {
    if (!(LEAK_CLASSES as ReadonlySet<string>).has(evidence.classification)) return evidence;
    if (this.#crashBytes(facts) !== null) {
      const summary = `${evidence.summary}; a previous run crashed at its heap ceiling of ${nameOf(run.ceiling)}`;
      const limits = { limitBytes: facts.memoryLimitBytes ?? 0, fullHeapBytes: run.ceiling.bytes };
      return { ...evidence, summary, measures: { ...evidence.measures, ...limits } };
    }
    run.bytesPerSecond = evidence.measures['slopeBytesPerSecond'] ?? 0;
    const isLeak = nowMs - run.pastAtMs < PAST_MS || this.#repeatsKill(facts, run);
    return isLeak ? evidence : asWarming(evidence, run);
  }

  /** One kill may be an accident, which must not get every pod of the template replaced whenever its heap fills. */
  #repeatsKill(facts: ContainerFacts, run: CeilingRun): boolean {
    // A data store refills after any kill, as it would after a restart.
    if (run.runtime.store) return false;
    const { count = 0, bytesPerSecond = 0 } = this.#kills.of(facts) ?? {};
    const wasKilled = count > 1 || facts.lastTermination?.reason === 'OOMKilled';
    return wasKilled && run.bytesPerSecond >= SAME_RATE * bytesPerSecond;
  }

  /** A full heap can fail a liveness probe, but so can any other hang. That counts only when it happens again. */
  #noteCrash(facts: ContainerFacts, bytes: number, nowMs: UnixMs): void {
    const isProven = facts.lastTermination?.isStopped !== true || this.#crashes.of(facts) !== null;
    this.#crashes.note(facts, { bytes, isProven }, nowMs);
  }

  #runOf({ facts }: ContainerView, nowMs: UnixMs): CeilingRun {
    const known = this.#runs.get(keyOf(facts.ref));
    const end = facts.lastTermination;
    if (known?.facts.restartCount === facts.restartCount) return known;
    if (end?.reason === 'OOMKilled') {
      const earlier = this.#kills.of(facts);
      const count = (earlier?.count ?? 0) + 1;
      // A run that died before its growth had a verdict does not erase the rate of earlier ones.
      const bytesPerSecond = known?.bytesPerSecond || (earlier?.bytesPerSecond ?? 0);
      this.#kills.note(facts, { count, bytesPerSecond }, end.finishedAtMs);
    }
    if (known !== undefined && diedOfFullHeap(known, end))
      this.#noteCrash(facts, known.high.bytes, nowMs);
    const ceiling = facts.heapCeiling as HeapCeiling;
    const runtime: HeapRuntime = HEAP_RUNTIMES[ceiling.setting];
    const run = {
      facts,
      ceiling,
      runtime,
      firstSeenMs: nowMs,
      trend: null,
      wasHeapReported: false,
      heap: new LiveHeap(ceiling.bytes, runtime.includesGarbage === true),
      high: { bytes: 0, atMs: nowMs },
      bytesPerSecond: 0,
      pastAtMs: Number.NEGATIVE_INFINITY,
    };
    this.#runs.set(keyOf(facts.ref), run);
    return run;
  }
}
