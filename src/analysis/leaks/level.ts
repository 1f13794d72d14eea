// SPDX-License-Identifier: Apache-2.0
/**
 * One look at one container at one resolution: may it be judged, what does its memory do, and do enough looks
 * agree? Every duration inside is a multiple of the resolution.
 */
import type { UnixMs } from '../../base/domain/clock.ts';
import { type ContainerFacts, containerKey } from '../../base/domain/entity.ts';
import type { Evidence, TriggerRef } from '../../base/domain/evidence.ts';
import { at } from '../../theory/series/element.ts';
import { Random, seedOf } from '../../theory/series/random.ts';
import type { BucketSeries, GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';
import { Confirmations } from '../triggers/confirmations.ts';
import { isFresh, type MemorySource } from '../windows/memory-source.ts';
import { type Assessment, assess, LEAK_CLASSES } from './assess.ts';
import { Calibration } from './calibration.ts';
import { measureFloor } from './floor.ts';
import { growsOnlyAsPageCache } from './page-cache.ts';
import { summarise, trendMeasures } from './report.ts';
import { currentSegment, type Segment } from './segment.ts';
import type { Urgency } from './urgency.ts';

/** Buckets of one life before anything is said about it. */
export const MINIMUM_AGE_BUCKETS = 18;
const WARM_UP_BUCKETS = 9;
const WARM_UP_SHARE = 0.2;
const HOUR_MS = 3_600_000;

/** What a level is made for. */
export interface Setting {
  readonly trigger: TriggerRef;
  readonly detector: string;
  readonly resolutionMs: number;
  readonly minSlopeBytesPerHour: number;
  /** Fewest points of the floor for a verdict. */
  readonly leastPoints: number;
}

/** One container at one moment, with the facts that a verdict needs. */
export interface Case {
  readonly container: ContainerView;
  readonly source: MemorySource | null;
  readonly nowMs: UnixMs;
  readonly urgency: Urgency;
  /** What else is known of this life tells that the growth is none; `null`: nothing does. */
  readonly excuse?:
    | ((found: Assessment, fromMs: UnixMs) => Assessment['classification'] | null)
    | undefined;
}

/** A case that can be judged. */
interface Judgeable {
  readonly source: MemorySource;
  readonly segment: Segment;
  readonly limitBytes: number;
  /** Buckets since the data of this life began. */
  readonly age: number;
}

/** The newest complete bucket of a segment that holds samples; -1: none does. */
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
 * Names one life of a container; a restart begins another, also one that only the floor shows. Joined, the name is one
 * text; a template would be kept as a tree of its parts, at four times the size.
 */
const lifeOf = ({ ref, restartCount }: ContainerFacts, segment: Segment): string =>
  [ref.pod.uid, ref.container, restartCount, segment.bornMs].join('/');

/** Share of the limit by which a floor may be above all that was seen. */
const ABOVE_SHARE = 0.03;

/** Below this share of the limit, no account of the load hides an end that is near. */
const HIGH_SHARE = 0.5;

/**
 * Judges memory again without regard to requests where their account may mislead: just before the end it does not
 * matter what memory grows with, and a floor above all that was ever seen is no true one.
 */
const unlessMisledByLoad = (
  found: Assessment,
  assessBlind: () => Assessment | null,
  { limitBytes, nearBuckets }: { readonly limitBytes: number; readonly nearBuckets: number },
): Assessment | null => {
  if (!found.byLoad) return found;
  const follows = found.classification === 'load-growth';
  if (!follows && found.floorBytes > found.highBytes + ABOVE_SHARE * limitBytes)
    return assessBlind();
  if (!follows && found.highBytes < HIGH_SHARE * limitBytes) return found;
  const blind = assessBlind();
  if (blind === null || blind.risk === 'none' || !(blind.time.median < nearBuckets)) return found;
  return found.risk === 'none' || blind.time.median < found.time.median ? blind : found;
};

/** Judges containers at one resolution, and remembers of each life how its predictions came true. */
export class Level {
  readonly #setting: Setting;
  readonly #calibration = new Calibration();
  readonly #confirmations = new Confirmations();
  /** The life of each container that was judged last. */
  readonly #lives = new Map<string, string>();

  constructor(setting: Setting) {
    this.#setting = setting;
  }

  /** Gives evidence about a container; what keeps it from a verdict is `unknown`, with the reason. */
  judge(subject: Case): Evidence {
    const ready = this.#prepare(subject);
    const life =
      ready.segment === null ? '' : this.#noteLife(subject.container.facts, ready.segment);
    if ('missing' in ready) return this.#unknown(subject, ready.segment, ready.missing);
    const found = this.#assess(subject, ready);
    return found === null
      ? this.#unknown(subject, ready.segment, 'too few samples since the container started')
      : this.#evidence(subject, ready, found, life);
  }

  /** Forgets containers that are gone and lives that have ended, so that the state is bounded by the view. */
  keepOnly(containers: ReadonlySet<string>): void {
    for (const key of this.#lives.keys()) if (!containers.has(key)) this.#lives.delete(key);
    const lives = new Set(this.#lives.values());
    this.#calibration.keepOnly(lives);
    this.#confirmations.keepOnly(lives);
  }

  /** Remembers which life is judged. @returns its name, the same text as before: equal ones are two in memory */
  #noteLife(facts: ContainerFacts, segment: Segment): string {
    const key = containerKey(facts.ref.pod.uid, facts.ref.container);
    const [known, life] = [this.#lives.get(key), lifeOf(facts, segment)];
    if (known === life) return known;
    this.#lives.set(key, life);
    return life;
  }

  /** Everything a verdict needs, or what is missing. */
  #prepare({
    container,
    source,
    nowMs,
  }: Case): Judgeable | { readonly missing: string; readonly segment: Segment | null } {
    const { startedAtMs, memoryLimitBytes } = container.facts;
    const { resolutionMs } = this.#setting;
    if (source === null) {
      return { missing: container.unused ?? 'no memory metrics have been received', segment: null };
    }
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

  /** Judges one container; `null` when its life has too few samples. */
  #assess(subject: Case, { source, segment, limitBytes, age }: Judgeable): Assessment | null {
    const { container, nowMs, excuse, urgency } = subject;
    const { resolutionMs, minSlopeBytesPerHour, leastPoints } = this.#setting;
    const lifeAge = (nowMs - segment.bornMs) / resolutionMs;
    const floor = measureFloor({
      buckets: source.gauge.buckets,
      segment,
      limitBytes,
      requests: container.requests(),
      cutBuckets: Math.min(WARM_UP_BUCKETS, WARM_UP_SHARE * lifeAge),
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
    const found = unlessMisledByLoad(first, () => assess({ ...floor, requests: null }, options), {
      limitBytes,
      nearBuckets: urgency.anyGrowthMs / resolutionMs,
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
    const other = excuse?.(found, fromMs) ?? null;
    return other === null ? found : { ...none, classification: other };
  }

  #evidence(subject: Case, ready: Judgeable, found: Assessment, life: string): Evidence {
    const { container, nowMs, urgency } = subject;
    const { resolutionMs } = this.#setting;
    const { segment, source, limitBytes } = ready;
    const passes = found.risk !== 'none';
    // By the newest figures, not by the clock: looking twice at the same ones confirms nothing.
    const { buckets } = source.gauge;
    const newest = buckets.startMs / resolutionMs + newestFilled(buckets, segment);
    const confirmations = this.#confirmations.count(life, passes, newest);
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
        key: life,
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

  /** Evidence that says what keeps the detector from judging. */
  #unknown(subject: Case, segment: Segment | null, missing: string): Evidence {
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

  #about({ container, source }: Case) {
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

  /** Figures that are known even when there is no verdict. */
  #measures(subject: Case, segment: Segment | null): Record<string, number> {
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
    if (source !== null && segment !== null) {
      const floor = at(source.gauge.buckets.p30, newestFilled(source.gauge.buckets, segment));
      measures['floorBytes'] = floor;
      if (limitBytes !== null) measures['headroomBytes'] = limitBytes - floor;
    }
    return measures;
  }
}
