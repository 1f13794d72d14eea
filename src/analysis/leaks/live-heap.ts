// SPDX-License-Identifier: Apache-2.0
/**
 * Reports a heap that keeps rising after garbage collection. The working set cannot show it: a runtime keeps the pages
 * that it has used once.
 */
import type { ContainerFacts } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { humanDuration } from '../../base/domain/text/duration.ts';
import { wholeMib } from '../../base/domain/text/format.ts';
import { fitLine } from '../../theory/series/least-squares.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { Use } from '../core/stores.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { chooseMemorySource } from '../windows/memory-source.ts';
import { heapEvidence } from './full-heap-evidence.ts';
import { EVEN, MIN_T_STATISTIC } from './pace.ts';
import { neededMs, SPARE_SHARE, usualReplacementMs } from './urgency.ts';
import { type HeapGauge, heapGaugesOf, readHeap } from './work.ts';
import { keyOf, Wrapper } from './wrapper.ts';

/** Each scale keeps `points` points, and passes the lowest of every `merged` on to the next coarser scale. */
const SCALE = { count: 6, points: 16, merged: 4 };
const MIN_POINTS = 6;
const STALE_MS = 180_000;
/** At this fraction of its heap a runtime does little but collect. */
const FULL = 0.9;
/** Below this fraction, growth may be a warm-up. Garbage may fill half of what is free, so with it the threshold is higher. */
const HIGH = { collected: 0.6, withGarbage: 0.75 };

type HeapSample = NonNullable<ReturnType<typeof readHeap>>;

interface HeapPoint extends HeapSample {
  /** The highest of all earlier samples. */
  readonly highBytes: number;
}

/** The heap of one container run, from minutes to days, in bounded memory. */
class LiveHeap {
  readonly #scales: { readonly points: HeapPoint[]; added: number }[] = [];
  readonly gauge: HeapGauge;
  #newest: HeapPoint | undefined;

  constructor(gauge: HeapGauge) {
    this.gauge = gauge;
  }

  /** Adds a sample, unless it is the previous one again. */
  add(sample: HeapSample): void {
    const { timeMs = 0, bytes = 0, highBytes = 0 } = this.#newest ?? {};
    if (sample.timeMs <= timeMs) return;
    this.#newest = { ...sample, highBytes: Math.max(highBytes, bytes) };
    if (this.gauge.garbage !== 'All' || sample.bytes < bytes) this.#keep(this.#newest, 0);
  }

  /** Returns the growth that fills the heap within `withinMs`; `null` if there is none, or it is uncertain. */
  fillsWithin(withinMs: number, nowMs: UnixMs) {
    if (this.#newest === undefined) return null;
    const { timeMs, bytes, sizeBytes } = this.#newest;
    const highBytes = sizeBytes * (this.gauge.garbage ? HIGH.withGarbage : HIGH.collected);
    if (bytes < highBytes || nowMs - timeMs > STALE_MS) return null;
    for (const { points } of this.#scales) {
      if (points.length < MIN_POINTS) break;
      const x = Float64Array.from(points, (each) => each.timeMs - timeMs);
      const y = Float64Array.from(points, (each) => each.bytes);
      const { slope, slopeError, intercept } = fitLine(x, y);
      const half = x.length >> 1;
      const slower = Math.min(fitLine(x, y, 0, half).slope, fitLine(x, y, half).slope);
      if (!(slope > MIN_T_STATISTIC * slopeError && slower > EVEN * slope)) continue;
      const liveBytes = Math.min(intercept, bytes);
      const leftBytes = Math.max(0, FULL * sizeBytes - liveBytes);
      const isNear = leftBytes < Math.max(slope * withinMs, SPARE_SHARE * sizeBytes);
      // A rise to a level that the heap has had before may be garbage in the old generation.
      const isNew = liveBytes > Math.max(highBytes, points[0]?.highBytes ?? 0);
      if (isNear && isNew)
        return {
          bytesPerMs: slope,
          leftMs: leftBytes / slope,
          liveBytes,
          sizeBytes,
        };
    }
    return null;
  }

  #keep(point: HeapPoint, index: number): void {
    const scale = this.#scales[index] ?? { points: [], added: 0 };
    this.#scales[index] = scale;
    if (scale.points.push(point) > SCALE.points) scale.points.shift();
    scale.added += 1;
    if (scale.added % SCALE.merged > 0 || index + 1 === SCALE.count) return;
    const lowest = scale.points.slice(-SCALE.merged).reduce((a, b) => (a.bytes < b.bytes ? a : b));
    this.#keep(lowest, index + 1);
  }
}

interface Run {
  readonly restartCount: number;
  readonly firstSeenMs: UnixMs;
  readonly heaps: readonly LiveHeap[];
  /** The newest evidence of the wrapped analysis. */
  trend?: Evidence | undefined;
  wasReported?: boolean;
}

/** Returns evidence that the heap fills before a replacement would be Ready; `null` if it does not. */
const evidenceOf = (
  { trend, heaps, firstSeenMs: fromMs }: Run,
  container: ContainerView,
  view: DetectorView,
  nowMs: UnixMs,
): Evidence | null => {
  const gauge = chooseMemorySource(container, nowMs)?.gauge;
  if (!trend || !gauge || trend.classification === 'unknown') return null;
  const replacementMs = usualReplacementMs(view.containers().map(({ facts }) => facts));
  const withinMs = neededMs(replacementMs, gauge.sampleIntervalMs);
  const [pace] = heaps.flatMap((heap) => heap.fillsWithin(withinMs, nowMs) ?? []);
  // A heap that is larger than its container is that of another container of the pod, or forged.
  if (pace === undefined || pace.liveBytes > gauge.newestValue) return null;
  const { liveBytes, sizeBytes, leftMs, bytesPerMs } = pace;
  const summary = `the heap after garbage collection has grown to ${wholeMib(liveBytes)} of ${wholeMib(sizeBytes)}; out of memory in about ${humanDuration(leftMs)}`;
  // The working set stops growing before the heap is full, so metrics.k8s.io is compared over the whole run.
  const found = { summary, leftMs, bytesPerMs, fromMs, horizonMs: Math.max(withinMs, leftMs) };
  return heapEvidence({ trend, gauge, neededMs: withinMs, nowMs }, found, {
    fullHeapBytes: sizeBytes,
  });
};

/** Wraps the analysis of one workload. */
export class LiveHeaps extends Wrapper implements BoundDetector {
  #runs = new Map<string, Run>();

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const found = this.analysis.detect(view, nowMs);
    const fresh = new Map(found.map((each) => [keyOf(each.subject), each]));
    const present = new Map<string, Run>();
    for (const container of view.workload ? view.containers() : []) {
      const key = keyOf(container.facts.ref);
      const run = this.#follow(container.facts, view.use, nowMs);
      if (run === undefined) continue;
      present.set(key, run);
      run.trend = fresh.get(key) ?? run.trend;
      const own = evidenceOf(run, container, view, nowMs);
      // The trend is repeated when it replaces evidence about the heap.
      if (run.trend && (own !== null || run.wasReported)) fresh.set(key, own ?? run.trend);
      run.wasReported = own !== null;
    }
    this.#runs = present;
    return [...fresh.values()];
  }

  #follow(facts: ContainerFacts, use: Use, nowMs: UnixMs): Run | undefined {
    const { ref, restartCount } = facts;
    const before = this.#runs.get(keyOf(ref));
    const known = before?.restartCount === restartCount ? before : undefined;
    const gauges = known?.heaps.map(({ gauge }) => gauge) ?? heapGaugesOf(facts);
    const samples = gauges.map((gauge) => readHeap(use, facts, gauge, nowMs));
    if (!known && !samples.some(Boolean)) return undefined;
    const heaps = known?.heaps ?? gauges.map((gauge) => new LiveHeap(gauge));
    for (const [index, sample] of samples.entries()) if (sample) heaps[index]?.add(sample);
    return known ?? { restartCount, firstSeenMs: nowMs, heaps };
  }
}
