// SPDX-License-Identifier: Apache-2.0
/**
 * Evaluates containers at one resolution: checks that the data suffices, classifies the memory, and counts
 * confirmations. Every duration is a multiple of the resolution.
 */

import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { Evidence, TriggerRef } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import { Random, seedOf } from '../../theory/series/random.ts';
import type { BucketSeries, GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';
import { CONFIRMATIONS, Confirmations } from '../triggers/confirmations.ts';
import { isFresh, type MemorySource } from '../windows/memory-source.ts';
import { type Assessment, assess, LEAK_CLASSES } from './assess.ts';
import { Calibration } from './calibration.ts';
import { measureFloor } from './floor.ts';
import { growsOnlyAsPageCache } from './page-cache.ts';
import { summarise, trendMeasures } from './report.ts';
import { risesWithLoad } from './rising-load.ts';
import { currentSegment, type Segment } from './segment.ts';
import { isStarting } from './startup.ts';
import type { Urgency } from './urgency.ts';

/** Minimum age of a container run for a verdict. */
export const MINIMUM_AGE_BUCKETS = 18;
const WARM_UP_BUCKETS = 9;
const WARM_UP_SHARE = 0.2;
const HOUR_MS = 3_600_000;

export interface LevelSettings {
  readonly trigger: TriggerRef;
  readonly detector: string;
  readonly resolutionMs: number;
  readonly minSlopeBytesPerHour: number;
  /** Minimum number of baseline points for a verdict. */
  readonly leastPoints: number;
}

export interface LevelInput {
  readonly container: ContainerView;
  readonly source: MemorySource | null;
  readonly nowMs: UnixMs;
  readonly urgency: Urgency;
  /** Returns another class if other data on this run shows that the growth is no leak; otherwise `null`. */
  readonly reclassify?:
    | ((found: Assessment, fromMs: UnixMs) => Assessment['classification'] | null)
    | undefined;
}

interface PreparedInput {
  readonly source: MemorySource;
  readonly segment: Segment;
  readonly limitBytes: number;
  /** Buckets since this run's data began. */
  readonly age: number;
}

/** Index of the segment's newest complete bucket with samples, or -1. */
const newestFilled = (buckets: BucketSeries, segment: Segment): number => {
  for (let i = segment.to - 1; i >= segment.from; i -= 1) if (at(buckets.count, i) > 0) return i;
  return -1;
};

const intervalOf = (source: MemorySource | null): number =>
  source !== null && Number.isFinite(source.gauge.sampleIntervalMs)
    ? source.gauge.sampleIntervalMs
    : 0;

/** True when senders have contradicted each other within the time that a verdict needs. */
export const isContested = (
  { contestedMs }: GaugeView,
  nowMs: UnixMs,
  resolutionMs: number,
): boolean =>
  nowMs - (contestedMs ?? Number.NEGATIVE_INFINITY) < MINIMUM_AGE_BUCKETS * resolutionMs;

/**
 * Identifies a container run. A restart begins a new one, even if only the baseline shows it. `join` gives a flat
 * string; a template literal would be stored as a rope, at four times the size.
 */
const runKeyOf = ({ ref, restartCount }: ContainerFacts, segment: Segment): string =>
  [ref.pod.uid, ref.container, restartCount, segment.bornMs].join('/');

/** Fraction of the limit by which a baseline may exceed the highest sample. */
const ABOVE_SHARE = 0.03;

/** Below this fraction of the limit, the load model cannot hide an imminent OOM kill. */
const HIGH_SHARE = 0.5;
/** Up to this fraction of the limit, growth may wait to show whether it ends when the load stops rising. */
const WAIT_SHARE = 0.8;
/** The wait ends this much earlier, because evaluations can be two buckets apart. */
const CONFIRMING_BUCKETS = 2 * CONFIRMATIONS;

/**
 * Assesses again without requests where the load model may mislead: just before an OOM kill the cause of growth is
 * irrelevant, and a baseline above every sample is wrong.
 */
const unlessMisledByLoad = (
  found: Assessment,
  assessWithoutLoad: () => Assessment | null,
  { limitBytes, nearBuckets }: { readonly limitBytes: number; readonly nearBuckets: number },
): Assessment | null => {
  if (!found.byLoad) return found;
  const follows = found.classification === 'load-growth';
  if (!follows && found.floorBytes > found.highBytes + ABOVE_SHARE * limitBytes)
    return assessWithoutLoad();
  if (!follows && found.highBytes < HIGH_SHARE * limitBytes) return found;
  const withoutLoad = assessWithoutLoad();
  if (
    withoutLoad === null ||
    withoutLoad.risk === 'none' ||
    !(withoutLoad.time.median < nearBuckets)
  )
    return found;
  return found.risk === 'none' || withoutLoad.time.median < found.time.median ? withoutLoad : found;
};

/** Keeps the confirmations and the prediction errors of each container run. */
export class Level {
  readonly #setting: LevelSettings;
  readonly #calibration = new Calibration();
  readonly #confirmations = new Confirmations();
  /** The key of each container's last evaluated run. */
  readonly #runKeys = new Map<string, string>();

  constructor(setting: LevelSettings) {
    this.#setting = setting;
  }

  /** Without enough data, the evidence is `unknown` and gives the reason. */
  evaluate(subject: LevelInput): Evidence {
    const ready = this.#prepare(subject);
    const runKey =
      ready.segment === null ? '' : this.#recordRun(subject.container.facts, ready.segment);
    if ('missing' in ready) return this.#unknown(subject, ready.segment, ready.missing);
    const found = this.#assess(subject, ready);
    return found === null
      ? this.#unknown(subject, ready.segment, 'too few samples since the container started')
      : this.#evidence(subject, ready, found, runKey);
  }

  keepOnly(containers: ReadonlySet<string>): void {
    for (const key of this.#runKeys.keys()) if (!containers.has(key)) this.#runKeys.delete(key);
    const runKeys = new Set(this.#runKeys.values());
    this.#calibration.keepOnly(runKeys);
    this.#confirmations.keepOnly(runKeys);
  }

  /** Records the current run and returns its key. Reuses the stored string, to avoid equal copies in memory. */
  #recordRun(facts: ContainerFacts, segment: Segment): string {
    const key = containerKey(facts.ref.pod.uid, facts.ref.container);
    const [known, runKey] = [this.#runKeys.get(key), runKeyOf(facts, segment)];
    if (known === runKey) return known;
    this.#runKeys.set(key, runKey);
    return runKey;
  }

  /** Returns the inputs for a verdict, or what is missing. */
  #prepare({
    container,
    source,
    nowMs,
  }: LevelInput): PreparedInput | { readonly missing: string; readonly segment: Segment | null } {
    const { startedAtMs, memoryLimitBytes } = container.facts;
    const { resolutionMs } = this.#setting;
    if (source === null) {
      return { missing: container.unused ?? 'no memory metrics have been received', segment: null };
    }
    if (isStarting(container.facts))
      return { missing: 'the pod has not been Ready since the container started', segment: null };
    if (startedAtMs === null) return { missing: 'the container is not running', segment: null };
    const segment = currentSegment(source.gauge.buckets, startedAtMs, nowMs);
    if (!isFresh(source.gauge, nowMs)) {
      return { missing: 'the latest memory sample is stale', segment };
    }
    if (segment === null)
      return { missing: 'no memory sample since the container started', segment };
    if (isContested(source.gauge, nowMs, resolutionMs)) {
      return { missing: 'senders contradict each other or send too much', segment };
    }
    if (memoryLimitBytes === null || !(memoryLimitBytes > 0)) {
      return { missing: 'the container has no memory limit', segment };
    }
    const age = (nowMs - segment.startMs) / resolutionMs;
    if (age < MINIMUM_AGE_BUCKETS) {
      return { missing: 'the container started too recently for a verdict', segment };
    }
    return { source, segment, limitBytes: memoryLimitBytes, age };
  }

  /** `null` if the run has too few samples. */
  #assess(
    subject: LevelInput,
    { source, segment, limitBytes, age }: PreparedInput,
  ): Assessment | null {
    const { container, nowMs, reclassify, urgency } = subject;
    const { resolutionMs, minSlopeBytesPerHour, leastPoints } = this.#setting;
    const runAge = (nowMs - segment.bornMs) / resolutionMs;
    const floor = measureFloor({
      buckets: source.gauge.buckets,
      segment,
      limitBytes,
      requests: container.requests(),
      cutBuckets: Math.min(WARM_UP_BUCKETS, WARM_UP_SHARE * runAge),
    });
    const windowEnd = Math.floor(nowMs / resolutionMs);
    const { pod, container: name } = container.facts.ref;
    const options = {
      limitBytes,
      age,
      leastPoints,
      widening: this.#calibration.wideningAt(windowEnd),
      random: new Random(seedOf(`${containerKey(pod.uid, name)}/${windowEnd}`)),
    };
    const first = assess(floor, options);
    if (first === null) return null;
    const nearBuckets = urgency.anyGrowthMs / resolutionMs;
    const found = unlessMisledByLoad(first, () => assess({ ...floor, requests: null }, options), {
      limitBytes,
      nearBuckets,
    });
    if (found === null || !LEAK_CLASSES.has(found.classification)) return found;
    const none = { ...found, risk: 'none' } as const;
    if ((found.trend.slope * HOUR_MS) / resolutionMs < minSlopeBytesPerHour) {
      return { ...none, classification: 'noise' };
    }
    const fromMs = segment.startMs + found.trendStart * resolutionMs;
    const growth = { fromMs, bytesPerMs: found.trend.slope / resolutionMs };
    if (source.resident !== null && growsOnlyAsPageCache(source.resident.buckets, growth)) {
      return { ...none, classification: 'cache-bounded' };
    }
    const other = reclassify?.(found, fromMs) ?? null;
    if (other !== null) return { ...none, classification: other };
    const canWait =
      found.time.median >= nearBuckets + CONFIRMING_BUCKETS &&
      found.highBytes < WAIT_SHARE * limitBytes;
    return canWait && risesWithLoad(floor) ? { ...none, classification: 'load-growth' } : found;
  }

  #evidence(
    subject: LevelInput,
    ready: PreparedInput,
    found: Assessment,
    runKey: string,
  ): Evidence {
    const { container, nowMs, urgency } = subject;
    const { resolutionMs } = this.#setting;
    const { segment, source, limitBytes } = ready;
    const passes = found.risk !== 'none';
    // Count by the newest sample, not by the clock: evaluating the same data twice confirms nothing.
    const { buckets } = source.gauge;
    const newest = buckets.startMs / resolutionMs + newestFilled(buckets, segment);
    const confirmations = this.#confirmations.count(runKey, passes, newest);
    const needed = urgency.confirmations(found, resolutionMs);
    const context = {
      facts: container.facts,
      limitBytes,
      resolutionMs,
      nowMs,
      confirmations,
      needed,
    };
    const evidence: Evidence = {
      ...this.#about(subject),
      classification: found.classification,
      firing: passes && confirmations >= needed,
      window: { fromMs: segment.startMs + found.trendStart * resolutionMs, toMs: nowMs },
      summary: summarise(found, context),
      measures: {
        ...this.#measures(subject, segment),
        ...trendMeasures(found, context),
        horizonMs: urgency.horizonMs(found, resolutionMs),
        confirmations,
      },
    };
    if (LEAK_CLASSES.has(found.classification)) {
      this.#calibration.observe({
        key: runKey,
        segmentStart: segment.startMs,
        now: Math.floor(nowMs / resolutionMs),
        level: found.floorBytes,
        slope: found.trend.slope,
        trendAge: found.trendAge,
        time: found.time,
      });
    }
    return evidence;
  }

  #unknown(subject: LevelInput, segment: Segment | null, missing: string): Evidence {
    const { nowMs, container } = subject;
    return {
      ...this.#about(subject),
      classification: 'unknown',
      firing: false,
      window: { fromMs: segment?.startMs ?? nowMs, toMs: nowMs },
      summary: `${container.facts.ref.container}: unknown, ${missing}`,
      measures: this.#measures(subject, segment),
    };
  }

  #about({ container, source }: LevelInput) {
    const { trigger, detector } = this.#setting;
    return {
      detector,
      trigger,
      subject: container.facts.ref,
      quantity: source?.quantity ?? ('container.memory.working_set' as const),
      newestSampleMs: source?.gauge.newestSampleMs ?? 0,
      sampleIntervalMs: intervalOf(source),
      samples: source?.gauge.samples ?? 0,
    };
  }

  /** The measures that are known even without a verdict. */
  #measures(subject: LevelInput, segment: Segment | null): Record<string, number> {
    const { container, source, nowMs, urgency } = subject;
    const { restartCount, memoryLimitBytes: limitBytes } = container.facts;
    const { resolutionMs } = this.#setting;
    const ageMs = segment === null ? 0 : nowMs - segment.startMs;
    const minimumAgeMs = MINIMUM_AGE_BUCKETS * resolutionMs;
    const measures: Record<string, number> = {
      ageMs,
      minimumAgeMs,
      reachedMinimumAge: ageMs >= minimumAgeMs ? 1 : 0,
      restartCount,
      horizonMs: urgency.leastMs,
      resolutionMs,
      buckets: segment === null ? 0 : segment.to - segment.from,
      confirmations: 0,
    };
    if (limitBytes !== null) measures['limitBytes'] = limitBytes;
    // Growth may then be page cache, so a restart asks.
    if (source?.quantity === 'container.memory.working_set' && source.resident === null)
      measures['lacksResident'] = 1;
    if (source !== null && segment !== null) {
      const floor = at(source.gauge.buckets.p30, newestFilled(source.gauge.buckets, segment));
      measures['floorBytes'] = floor;
      if (limitBytes !== null) measures['headroomBytes'] = limitBytes - floor;
    }
    return measures;
  }
}
