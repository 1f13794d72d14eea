// SPDX-License-Identifier: Apache-2.0
/**
 * A restarted cache fills again, so a restart proves no leak. Before a template is restarted again, a pod runs on, with
 * a higher limit or beside its Ready replacement, to show whether its memory levels off. This wraps the analysis of one
 * workload, remembers the answer for each template, and tells the controllers by measures of the evidence:
 *
 * - `untested`: the question is open.
 * - `runsUntilMs`: until this time the pod may stay beside its replacement.
 * - `plateauBytes`: the memory levels off here, and growth up to it does not fire.
 * - `reachedLimit`: a pod of the template has reached its limit.
 * - `unprovenRestarts`: so many of its pods were restarted without an answer that the next restart needs approval.
 */
import { z } from 'zod';
import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import { setNewest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { wholeMib } from '../../base/domain/text/format.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { chooseMemorySource, type MemorySource } from '../windows/memory-source.ts';
import { isDue, measureOf } from './evaluation.ts';
import type { FactsOfPlateau } from './full-heaps.ts';
import {
  hasJumped,
  hasPeaks,
  hasSkipped,
  MAX_INTERVAL_MS,
  NOISE_SHARE,
  presentLeftMs,
  steadyLeftMs,
} from './measured-headroom.ts';
import { shareOfLimit } from './near-limit.ts';
import { isSeriesTooLong, seriesAfter } from './restart-series.ts';
import { COUNTDOWN_STEP_MS } from './urgency.ts';

/** A pod beside its replacement is evicted this long before its limit. */
const MARGIN_MS = 25_000;
/** Slower growth would not end within the default `timeout` of a restart. */
const MAX_TEST_MS = 420_000;
/** A test that ran out of time proves nothing either, and is repeated after this time. */
const RETEST_MS = 24 * 3_600_000;
/** Memory has leveled off after this time without a new high, and not before its growth would have killed it. */
const FLAT = { leastMs: 120_000, intervals: 3, newHighShare: 0.01, unevenMs: 600_000 } as const;
/** A steady rise has ended if the program gives back this fraction of its limit. */
const FREED_SHARE = 0.25;
const MAX_TEMPLATES = 16;

const templateSchema = z.object({
  /** The limit before any resize. */
  limitBytes: z.number().positive(),
  wasRestarted: z.boolean(),
  hasReachedLimit: z.boolean(),
  /** One of its pods has shown peaks or bursts. Another has them too, even if they fall between its samples. */
  isUneven: z.boolean().optional(),
  testedAtMs: z.number().optional(),
  restartsInSeries: z.number().optional(),
  plateauBytes: z.number().positive().optional(),
});
const savedSchema = z.array(z.tuple([z.string().max(512), templateSchema])).max(MAX_TEMPLATES);

type Template = z.output<typeof templateSchema>;

/** A run that has fired. A detached pod loses its template's label, so the run keeps the template. */
interface Run {
  readonly template: Template;
  readonly restartCount: number;
  readonly podCreatedAtMs: UnixMs;
  newest: Evidence;
  /** The first evidence with its restart due, only postponed, or begun early by an approval. */
  near?: Evidence;
  isSteady: boolean;
  high: { readonly bytes: number; readonly atMs: UnixMs };
  topBytes: number;
  /** The highest `shareOfLimit`. With room it is the newest, since earlier ones may count page cache. */
  topShare: number;
  /** Until when its own memory last let it stay beside a replacement. */
  untilMs: UnixMs;
}

const keyOf = ({ pod, container }: ContainerFacts['ref']): string =>
  containerKey(pod.uid, container);
const templateKey = ({ templateHash, ref }: ContainerFacts): string =>
  `${templateHash}/${ref.container}`;

const isUntested = (template: Template, nowMs: UnixMs): boolean =>
  !template.hasReachedLimit &&
  template.plateauBytes === undefined &&
  nowMs - (template.testedAtMs ?? -Infinity) > RETEST_MS;

const isNear = (evidence: Evidence): boolean =>
  isDue(evidence) ||
  (evidence.firing &&
    measureOf(evidence, 'lower80TimeToOomMs') < 2 * measureOf(evidence, 'replacementMs'));

const isDetached = ({ templateHash }: ContainerFacts): boolean => templateHash === '';

/** The leaking containers that cannot be restarted while another pod stays beside its replacement. */
interface Queue {
  /** The most urgent first. */
  readonly waiting: readonly { readonly key: string; readonly leftMs: number }[];
  readonly turnMs: number;
  readonly isReplacing: boolean;
  /** The pods that stay, whether they leak or not. */
  readonly replicas: number;
}

/** A cache fills ever more slowly, so by its fastest rise it would be evicted before it is full. `null`: not steady. */
const leftMsOf = (
  { isSteady, near }: Pick<Run, 'isSteady' | 'near'>,
  container: ContainerView,
  nowMs: UnixMs,
) => {
  const fastestMs = isSteady && near ? steadyLeftMs(container, near, nowMs) : null;
  return fastestMs === null
    ? null
    : { fastestMs, presentMs: Math.max(fastestMs, presentLeftMs(container, nowMs)) };
};

/** It has no replacement yet, so it waits beyond its horizon only if frequent samples show a steady rise. */
const waitingLeftMs = (
  container: ContainerView,
  evidence: Evidence,
  run: Run | undefined,
  nowMs: UnixMs,
): number =>
  (run && evidence.sampleIntervalMs <= MAX_INTERVAL_MS ? leftMsOf(run, container, nowMs) : null)
    ?.presentMs ?? measureOf(evidence, 'lower80TimeToOomMs') - measureOf(evidence, 'horizonMs');

/** A kill, growth beyond the plateau, or a failure on it overrules what was learned. */
const refute = (template: Template, facts: FactsOfPlateau, memory?: MemorySource | null): void => {
  // A process that sized itself by a raised limit says nothing about pods with the template's limit.
  const used = facts.startedWithRoom ? undefined : memory;
  const { limitBytes, plateauBytes = Infinity } = template;
  const [bytes, share] = used
    ? [used.gauge.newestValue, shareOfLimit(used, facts, limitBytes)]
    : [0, 0];
  template.hasReachedLimit ||= facts.lastTermination?.reason === 'OOMKilled' || share >= 1;
  const noiseBytes = Math.min(NOISE_SHARE * limitBytes, (limitBytes - plateauBytes) / 2);
  const isBeyond = plateauBytes >= limitBytes || bytes > plateauBytes + noiseBytes;
  if (template.hasReachedLimit || facts.failsOnPlateau || isBeyond)
    template.plateauBytes = undefined;
};

const noteRestart = ({ template, podCreatedAtMs, topShare }: Run, nowMs: UnixMs): void => {
  template.wasRestarted = true;
  template.restartsInSeries = seriesAfter(template.restartsInSeries ?? 0, {
    lifeMs: nowMs - podCreatedAtMs,
    topShare,
  });
};

const hasLeveledOff = (
  run: Run,
  near: Evidence,
  facts: FactsOfPlateau,
  gauge: GaugeView,
): boolean => {
  const { limitBytes } = run.template;
  const { newestValue: bytes, newestSampleMs: atMs, sampleIntervalMs } = gauge;
  run.topBytes = Math.max(run.topBytes, bytes);
  // A pod that is not Ready gets no requests, so its leak rests.
  const worksAsBefore = facts.podReady && !facts.worksDifferently;
  if (bytes > run.high.bytes + FLAT.newHighShare * limitBytes || !worksAsBefore)
    run.high = { bytes: run.topBytes, atMs };
  if (run.isSteady && worksAsBefore && bytes < run.topBytes - FREED_SHARE * limitBytes) return true;
  const killMs = (1_000 * (limitBytes - run.high.bytes)) / measureOf(near, 'slopeBytesPerSecond');
  const neededMs = Math.max(
    run.isSteady ? FLAT.leastMs : FLAT.unevenMs,
    FLAT.intervals * sampleIntervalMs,
    killMs,
  );
  const isResized = (facts.memoryLimitBytes ?? 0) > limitBytes;
  const hasStayed = run.isSteady && bytes > run.topBytes - 2 * NOISE_SHARE * limitBytes;
  return (
    (hasStayed || isResized) &&
    near.classification !== 'staircase' &&
    atMs - run.high.atMs >= neededMs
  );
};

const timeBesideSpare = (
  run: Run,
  container: ContainerView,
  { waiting, turnMs }: Queue,
  nowMs: UnixMs,
) => {
  // Its samples do not show how close to the limit it really is.
  if (run.template.isUneven) return null;
  // A higher limit is the better test, since no second pod runs.
  if ((container.facts.memoryLimitBytes ?? 0) > run.template.limitBytes) return null;
  // An approval can begin the restart at any time.
  const course = run.near ? run : { near: run.newest, isSteady: !hasPeaks(run.newest) };
  const left = leftMsOf(course, container, nowMs);
  if (left === null || left.fastestMs > MAX_TEST_MS) return null;
  const leftMs = left.presentMs;
  if (run.near) run.untilMs = nowMs + leftMs - MARGIN_MS;
  const ownKey = keyOf(container.facts.ref);
  const spareMs = waiting
    .filter(({ key }) => key !== ownKey)
    .reduce((ms, other, index) => Math.min(ms, other.leftMs - (index + 1) * turnMs), leftMs);
  return { runsUntilMs: nowMs + spareMs - MARGIN_MS };
};

const asBounded = (evidence: Evidence, plateauBytes: number, limitBytes: number): Evidence =>
  evidence.classification === 'unknown'
    ? evidence
    : {
        ...evidence,
        classification: 'cache-bounded',
        firing: false,
        summary: `the memory of container ${evidence.subject.container} levels off at ${wholeMib(plateauBytes)} of ${wholeMib(limitBytes)}, like a cache, so it is not restarted below that. To leave room for peaks, raise its limit to ${wholeMib(Math.max(1.25 * plateauBytes, 1.1 * limitBytes))} or make it use less`,
        measures: { ...evidence.measures, confirmations: 0, plateauBytes },
      };

const withMeasures = (evidence: Evidence, more: Evidence['measures']): Evidence => ({
  ...evidence,
  measures: { ...more, ...evidence.measures },
});

export class Plateaus implements BoundDetector {
  readonly resolutionMs: number;
  readonly windowBuckets: number;
  readonly furtherWindows?: readonly WindowSpec[];
  readonly analysisIntervalMs: number;
  readonly #trend: BoundDetector;
  readonly #templates = new Map<string, Template>();
  readonly #runs = new Map<string, Run>();

  constructor(trend: BoundDetector) {
    this.resolutionMs = trend.resolutionMs;
    this.windowBuckets = trend.windowBuckets;
    if (trend.furtherWindows !== undefined) this.furtherWindows = trend.furtherWindows;
    this.analysisIntervalMs = trend.analysisIntervalMs;
    this.#trend = trend;
  }

  save(): unknown {
    return this.#templates.size === 0 ? undefined : [...this.#templates];
  }

  restore(saved: unknown): void {
    for (const [key, template] of savedSchema.parse(saved))
      setNewest(
        this.#templates,
        key,
        Object.assign(this.#templates.get(key) ?? {}, template),
        MAX_TEMPLATES,
      );
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const found = this.#trend.detect(view, nowMs);
    if (this.#templates.size === 0 && !found.some(({ firing }) => firing)) return found;
    const fresh = new Map(found.map((each) => [keyOf(each.subject), each]));
    const containers = new Map(view.containers().map((each) => [keyOf(each.facts.ref), each]));
    this.#sweep(containers, nowMs);
    for (const [key, container] of containers) this.#follow(container, fresh.get(key), nowMs);
    // Afterwards, so that one pod's plateau never hides another that grows beyond it.
    for (const container of containers.values()) {
      const template = this.#templateOf(container.facts);
      if (template) refute(template, container.facts, chooseMemorySource(container, nowMs));
    }
    const queue = this.#queue(containers, fresh, nowMs);
    return [...containers].flatMap(([key, container]) => {
      const run = this.#runs.get(key);
      // The trend is silent while nothing is due, but a pod that runs on needs its time renewed.
      const evidence =
        fresh.get(key) ??
        (run && nowMs < run.untilMs && run.untilMs < Infinity ? run.newest : undefined);
      return evidence ? this.#report(evidence, container, queue, nowMs) : [];
    });
  }

  #templateOf(facts: ContainerFacts): Template | undefined {
    return this.#runs.get(keyOf(facts.ref))?.template ?? this.#templates.get(templateKey(facts));
  }

  #sweep(containers: ReadonlyMap<string, ContainerView>, nowMs: UnixMs): void {
    for (const [key, run] of this.#runs) {
      const { template, restartCount, newest, near, untilMs } = run;
      const facts = containers.get(key)?.facts;
      if (facts !== undefined) refute(template, facts);
      if (facts?.restartCount === restartCount && !facts.podLeaving) continue;
      this.#runs.delete(key);
      // An approved restart can be over before it is due, and between two evaluations.
      if (near !== undefined || newest.firing) noteRestart(run, nowMs);
      // The next pod of the same wave may yet level off.
      const isLast = [...this.#runs.values()].every((other) => other.near === undefined);
      if (untilMs <= nowMs && isLast) template.testedAtMs = nowMs;
    }
  }

  #begin(facts: ContainerFacts, newest: Evidence): Run | undefined {
    const { memoryLimitBytes, originalLimitBytes, restartCount } = facts;
    const limitBytes = originalLimitBytes ?? memoryLimitBytes;
    if (facts.startedWithRoom) return undefined;
    // A declared ceiling already says where healthy growth ends.
    if (!limitBytes || facts.heapCeiling || facts.podLeaving || isDetached(facts)) return undefined;
    const template = this.#templates.get(templateKey(facts)) ?? {
      limitBytes,
      wasRestarted: false,
      hasReachedLimit: false,
    };
    setNewest(this.#templates, templateKey(facts), template, MAX_TEMPLATES);
    const run = {
      template,
      restartCount,
      podCreatedAtMs: facts.podCreatedAtMs,
      newest,
      isSteady: false,
      high: { bytes: 0, atMs: 0 },
      topBytes: 0,
      topShare: 0,
      untilMs: Infinity,
    };
    this.#runs.set(keyOf(facts.ref), run);
    return run;
  }

  #follow(container: ContainerView, evidence: Evidence | undefined, nowMs: UnixMs): void {
    const { facts } = container;
    const run =
      this.#runs.get(keyOf(facts.ref)) ??
      (evidence?.firing ? this.#begin(facts, evidence) : undefined);
    if (run === undefined) return;
    const memory = chooseMemorySource(container, nowMs);
    run.newest = evidence ?? run.newest;
    if (run.near === undefined && (isNear(run.newest) || isDetached(facts))) {
      run.near = run.newest;
      run.isSteady = !hasPeaks(run.near) && steadyLeftMs(container, run.near, nowMs) !== null;
      run.template.isUneven ||= hasSkipped(container, run.near, nowMs);
    }
    run.template.isUneven ||= hasJumped(container, run.template.limitBytes, nowMs);
    if (!memory || !run.near) return;
    const share = shareOfLimit(memory, facts, run.template.limitBytes);
    run.topShare = facts.originalLimitBytes ? share : Math.max(run.topShare, share);
    if (hasLeveledOff(run, run.near, facts, memory.gauge))
      run.template.plateauBytes = Math.max(run.template.plateauBytes ?? 0, run.topBytes);
  }

  #queue(
    containers: ReadonlyMap<string, ContainerView>,
    fresh: ReadonlyMap<string, Evidence>,
    nowMs: UnixMs,
  ): Queue {
    const staying = [...containers].filter(
      ([, { facts }]) => !facts.podLeaving && !isDetached(facts),
    );
    const [youngest] = staying
      .map(([, { facts }]) => facts)
      .sort((a, b) => b.podCreatedAtMs - a.podCreatedAtMs);
    const waiting = staying.flatMap(([key, container]) => {
      const run = this.#runs.get(key);
      const evidence = run?.newest ?? fresh.get(key);
      return evidence?.firing
        ? { key, leftMs: waitingLeftMs(container, evidence, run, nowMs) }
        : [];
    });
    return {
      waiting: waiting.sort((a, b) => a.leftMs - b.leftMs),
      turnMs:
        COUNTDOWN_STEP_MS + (youngest?.readyAfterMs ?? nowMs - (youngest?.podCreatedAtMs ?? nowMs)),
      isReplacing: [...containers.values()].some(({ facts }) => isDetached(facts)),
      replicas: new Set(staying.map(([, { facts }]) => facts.ref.pod.uid)).size,
    };
  }

  #report(evidence: Evidence, container: ContainerView, queue: Queue, nowMs: UnixMs): Evidence {
    const facts: FactsOfPlateau = container.facts;
    const run = this.#runs.get(keyOf(facts.ref));
    const template = this.#templateOf(facts);
    if (template === undefined) return evidence;
    const { plateauBytes, limitBytes, wasRestarted, hasReachedLimit } = template;
    if (plateauBytes !== undefined && (facts.memoryLimitBytes ?? 0) >= limitBytes)
      return asBounded(evidence, plateauBytes, limitBytes);
    if (hasReachedLimit) return withMeasures(evidence, { reachedLimit: 1 });
    if (facts.failsOnPlateau) return evidence;
    const { restartsInSeries = 0 } = template;
    const series = isSeriesTooLong(restartsInSeries, queue.replicas)
      ? { unprovenRestarts: restartsInSeries }
      : undefined;
    if (run === undefined || !isUntested(template, nowMs))
      return series ? withMeasures(evidence, series) : evidence;
    // Its own restart may begin before the next evaluation.
    const isNext = wasRestarted || (queue.isReplacing && !isDetached(facts));
    return withMeasures(evidence, {
      ...series,
      untested: 1,
      ...(isNext && timeBesideSpare(run, container, queue, nowMs)),
    });
  }
}
