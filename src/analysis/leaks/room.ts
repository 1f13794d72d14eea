// SPDX-License-Identifier: Apache-2.0
/**
 * Give room first, and restart on proof. This wraps the analysis of one workload for a policy with a
 * `resize` step, and follows each container run through these states (see base/domain/evidence/room.ts):
 *
 * | State | Evidence |
 * | --- | --- |
 * | It nears its limit, or its trend will soon call for a restart. | fires with `needsRoom` |
 * | It has room. | the trend against the raised limit, with `originalLimitBytes`; a leak `awaitsProof` |
 * | Its resident memory has passed the original limit. | a leak that is due, with `passedLimit` |
 * | It has room, and has stopped growing. | as with room, and `leveledBytes` |
 * | It has room, and no usable samples. | as with room, and `unseenMs` |
 *
 * The trend goes on underneath. It decides alone where no room is given, where the resident memory is unknown, and
 * for a leak inside a heap, which room does not help.
 */

import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { Evidence, TriggerRef } from '../../base/domain/evidence/evidence.ts';
import { NEAR_LIMIT } from '../../base/domain/evidence/room.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { wholeMib } from '../../base/domain/text/format.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { ContainerView } from '../core/view.ts';
import { chooseMemorySource, isFresh, MEMORY_PREFERENCE } from '../windows/memory-source.ts';
import { LEAK_CLASSES } from './assess.ts';
import { measureOf } from './evaluation.ts';
import type { FactsOfPlateau } from './full-heaps.ts';
import { isContested } from './level.ts';
import {
  LEAST_SHARE,
  NEAR_SHARE,
  paceAt,
  type RunMemory,
  recentGrowth,
  riseToLimit,
} from './near-limit.ts';
import { evidenceOfPace } from './pace.ts';
import { leastNotResident, withReclaimed } from './page-cache.ts';
import { COUNTDOWN_STEP_MS, neededMs, usualReplacementMs } from './urgency.ts';

/** A smaller step, as a fraction of the limit, is no new high. */
const NEW_HIGH_SHARE = 0.0025;
/** The same with room, as a fraction of the original limit: a full cache wanders by that much. */
const WANDERING_SHARE = 0.01;
/** Memory has stopped growing after this time without a new high. */
const FLAT_MS = 300_000;
/** Without room, a high is forgotten after this time, so that an old peak does not hide a new rise. */
const HIGH_KEPT_MS = 1_200_000;
/** A known leak gets room this long before its kill, or at twice its horizon, so that the restart never comes first. */
const AHEAD_MS = 600_000;
/** Growth that cannot be measured counts as this fraction of the limit per ms: a hundredth in an hour. */
const SLOWEST_SHARE = 0.01 / 3_600_000;

/** One run of a container under one limit. */
interface Run {
  readonly restartCount: number;
  readonly limitBytes: number;
  /** The newest result of the trend analysis, which leaves out what has not changed. */
  trend: Evidence | undefined;
  /** The highest newest sample of each gauge, indexed like `MEMORY_PREFERENCE`, and when one of them last rose. */
  highs: number[];
  highAtMs: UnixMs;
  /** When it last had usable samples, or was first followed. */
  seenAtMs?: UnixMs;
  /** The rate of the rise for which it needs room. */
  bytesPerMs: number | null;
  /** The least that its working set has held beyond resident memory. That may be shared memory, which stays. */
  sharedBytes?: number;
  /** Whether the last evidence was more than the trend's, and so must be renewed or taken back. */
  isChanged: boolean;
}

interface Step {
  readonly run: Run;
  readonly facts: FactsOfPlateau;
  readonly memory: RunMemory;
  /** The trend, or evidence without a verdict. */
  readonly known: Evidence;
  readonly replacementMs: number;
}

const keyOf = ({ pod, container }: ContainerFacts['ref']): string =>
  containerKey(pod.uid, container);

const newestOf = (container: ContainerView): readonly number[] =>
  MEMORY_PREFERENCE.map((quantity) => container.newest(quantity) ?? 0);

/** Notes a new high. It builds no series, so a container that does not grow costs next to nothing. */
const hasNewHigh = (run: Run, container: ContainerView, nowMs: UnixMs): boolean => {
  const [newest, { originalLimitBytes }] = [newestOf(container), container.facts];
  const stepBytes = originalLimitBytes
    ? WANDERING_SHARE * originalLimitBytes
    : NEW_HIGH_SHARE * run.limitBytes;
  const isHigher = (bytes: number, index: number): boolean =>
    bytes > (run.highs[index] ?? 0) + stepBytes;
  if (!newest.some(isHigher)) return false;
  run.highs = newest.map((bytes, index) => Math.max(bytes, run.highs[index] ?? 0));
  run.highAtMs = nowMs;
  return true;
};

/** `null` while the container starts or leaves, or its samples are stale, contested or those of the previous run. */
const memoryOf = (container: ContainerView, limitBytes: number, nowMs: UnixMs) => {
  const { startedAtMs, podLeaving, podTrouble } = container.facts;
  if (startedAtMs === null || podLeaving || podTrouble?.state === 'Starting') return null;
  const source = chooseMemorySource(container, nowMs);
  const isUsable = [source?.gauge, source?.resident ?? source?.gauge].every(
    (gauge) =>
      gauge !== undefined &&
      isFresh(gauge, nowMs) &&
      gauge.newestSampleMs > startedAtMs &&
      !isContested(gauge, nowMs, COUNTDOWN_STEP_MS),
  );
  return source && isUsable ? { ...source, startedAtMs, limitBytes, nowMs } : null;
};

const withoutVerdict = (
  trigger: TriggerRef,
  { ref, restartCount, memoryLimitBytes }: ContainerFacts,
  nowMs: UnixMs,
): Evidence => ({
  detector: 'MemoryLeak',
  trigger,
  subject: ref,
  classification: 'unknown',
  firing: false,
  quantity: 'container.memory.working_set',
  window: { fromMs: nowMs, toMs: nowMs },
  newestSampleMs: 0,
  sampleIntervalMs: 0,
  samples: 0,
  summary: `${ref.container}: unknown, its memory has not been evaluated yet`,
  measures: { restartCount, limitBytes: memoryLimitBytes ?? 0, confirmations: 0 },
});

const withMeasures = (evidence: Evidence, more: Evidence['measures']): Evidence => ({
  ...evidence,
  measures: { ...evidence.measures, ...more },
});

/** Builds firing evidence from the newest samples alone. */
const ofGrowth = ({ facts, memory, known, replacementMs }: Step, bytesPerMs: number): Evidence => {
  const { quantity, gauge, limitBytes, nowMs } = memory;
  const sampleIntervalMs = gauge.sampleIntervalMs || 0;
  const horizonMs = neededMs(replacementMs, sampleIntervalMs);
  const base = {
    ...known,
    quantity,
    sampleIntervalMs,
    newestSampleMs: gauge.newestSampleMs,
    samples: gauge.samples,
    measures: {
      restartCount: facts.restartCount,
      limitBytes,
      replacementMs: horizonMs / 2,
      lowestFloorBytes: recentGrowth(memory).lowestBytes,
    },
  };
  return evidenceOfPace(base, paceAt(memory, bytesPerMs), { summary: '', horizonMs, nowMs });
};

const isInsideHeap = ({ measures }: Evidence): boolean => measures['fullHeapBytes'] !== undefined;

const withoutRoom = (step: Step, isHigher: boolean, asks: boolean): Evidence => {
  const { run, memory, known, facts } = step;
  const { gauge, limitBytes, nowMs } = memory;
  if (isHigher) run.bytesPerMs = riseToLimit(memory, asks) ?? run.bytesPerMs;
  if (nowMs - run.highAtMs >= FLAT_MS || gauge.newestValue < LEAST_SHARE * limitBytes)
    run.bytesPerMs = null;
  if (known.firing) {
    const isSoon =
      measureOf(known, 'lower80TimeToOomMs') <
      Math.max(AHEAD_MS, 2 * measureOf(known, 'horizonMs'));
    const isNear = isSoon || run.bytesPerMs !== null || gauge.newestValue > NEAR_SHARE * limitBytes;
    return isNear && !isInsideHeap(known) ? withMeasures(known, { needsRoom: 1 }) : known;
  }
  // Where room was refused, a detached pod is tested beside its spare, which needs the measures of the trend.
  const isTested =
    facts.templateHash === '' &&
    ('runsUntilMs' in known.measures || 'plateauBytes' in known.measures);
  if (run.bytesPerMs === null || isTested) return known;
  return {
    ...withMeasures(ofGrowth(step, run.bytesPerMs), { needsRoom: 1 }),
    classification: NEAR_LIMIT,
    summary: `${facts.ref.container}: memory has risen to ${wholeMib(gauge.newestValue)}, and nears its limit of ${wholeMib(limitBytes)}`,
  };
};

/** A restart is due at once: the rest of the room is the time for it, and for its approval. */
const asProven = (step: Step, originalLimitBytes: number): Evidence => {
  const { known, memory, facts } = step;
  const bytesPerMs = Math.max(
    recentGrowth(memory).bytesPerMs,
    (known.measures['slopeLowBytesPerSecond'] ?? 0) / 1_000,
    SLOWEST_SHARE * memory.limitBytes,
  );
  const own = ofGrowth(step, bytesPerMs);
  const leftMs = (evidence: Evidence): number => measureOf(evidence, 'lower80TimeToOomMs');
  const evidence = known.firing && leftMs(known) < leftMs(own) ? known : own;
  const horizonMs = Math.max(measureOf(evidence, 'horizonMs'), leftMs(evidence) + 1);
  const { untested, runsUntilMs, unprovenRestarts, ...measures } = evidence.measures;
  return {
    ...evidence,
    summary: `${facts.ref.container}: resident memory has passed the original limit of ${wholeMib(originalLimitBytes)}, where the container would have been OOM-killed; it was given room up to ${wholeMib(memory.limitBytes)}`,
    measures: { ...measures, horizonMs, originalLimitBytes, passedLimit: 1, reachedLimit: 1 },
  };
};

/**
 * A container that has exited with a full heap starts again under the raised limit, which it never nears. Its rise to
 * the original limit is reported as a new pod's would be, since it may exit again before the trend has a result.
 */
const asRefilling = (step: Step, originalLimitBytes: number): Evidence | undefined => {
  const { run, memory, known, facts } = step;
  if (!facts.failsOnPlateau || known.classification !== 'unknown') return undefined;
  run.bytesPerMs =
    riseToLimit({ ...memory, limitBytes: originalLimitBytes }, false) ?? run.bytesPerMs;
  if (run.bytesPerMs === null) return undefined;
  return {
    ...withMeasures(ofGrowth(step, run.bytesPerMs), { originalLimitBytes }),
    classification: NEAR_LIMIT,
    firing: false,
    summary: `${facts.ref.container}: memory has risen to ${wholeMib(memory.gauge.newestValue)} again`,
  };
};

/** The trend follows the working set, but the kernel reclaims the page cache in it before it kills. */
const beyondPageCache = ({ run, memory, known }: Step): Evidence => {
  const { gauge, resident, startedAtMs } = memory;
  if (resident === null) return known;
  const otherBytes = Math.max(0, gauge.newestValue - resident.newestValue);
  run.sharedBytes ??= leastNotResident(gauge.buckets, resident.buckets, startedAtMs);
  run.sharedBytes = Math.min(run.sharedBytes, otherBytes);
  return known.firing ? withReclaimed(known, otherBytes - run.sharedBytes) : known;
};

const withRoom = (step: Step, originalLimitBytes: number): Evidence => {
  const { run, memory } = step;
  const resident = memory.resident;
  // A process that started under the raised limit may pass the original one while it is healthy.
  const canProve = resident !== null && !step.facts.startedWithRoom;
  const known = canProve ? beyondPageCache(step) : step.known;
  // A peak that is over, such as that of a snapshot, leaves nothing for a restart to free.
  if (canProve && resident.newestValue >= originalLimitBytes)
    return asProven(step, originalLimitBytes);
  // The room is the test for a cache, so no other is made.
  const { untested, runsUntilMs, ...kept } = known.measures;
  const evidence = { ...known, measures: { ...kept, originalLimitBytes } };
  if (known.firing) {
    // Little room, or a slow start, leaves no time for the proof.
    const hasTime = measureOf(known, 'ttoMedianTimeToOomMs') > measureOf(known, 'replacementMs');
    const waits = canProve && hasTime && !isInsideHeap(known);
    return waits ? withMeasures(evidence, { awaitsProof: 1 }) : evidence;
  }
  const { podReady, worksDifferently, failsOnPlateau } = step.facts;
  const mayLeak =
    !podReady ||
    worksDifferently ||
    failsOnPlateau ||
    (LEAK_CLASSES as ReadonlySet<string>).has(known.classification);
  return !mayLeak && memory.gauge.newestSampleMs - run.highAtMs >= FLAT_MS
    ? withMeasures(evidence, { leveledBytes: (resident ?? memory.gauge).newestValue })
    : (asRefilling(step, originalLimitBytes) ?? evidence);
};

/** Returns the run of a container, unless it is far from its limit and there is nothing to take back. */
const runOf = (
  container: ContainerView,
  before: Run | undefined,
  fresh: Evidence | undefined,
): Run | undefined => {
  const { restartCount, memoryLimitBytes: limitBytes, originalLimitBytes } = container.facts;
  if (limitBytes === null) return undefined;
  const { isChanged = false } = before ?? {};
  const trend = fresh ?? before?.trend;
  const isHigh = newestOf(container).some((bytes) => bytes >= LEAST_SHARE * limitBytes);
  if (!(isHigh || originalLimitBytes || trend?.firing || isChanged)) return undefined;
  if (before?.restartCount === restartCount && before.limitBytes === limitBytes)
    return Object.assign(before, { trend });
  const start = { highs: [], highAtMs: 0, bytesPerMs: null };
  return { restartCount, limitBytes, trend: fresh, isChanged, ...start };
};

interface Round {
  /** The resize needs approval. */
  readonly asks: boolean;
  readonly trigger: TriggerRef;
  readonly nowMs: UnixMs;
  readonly replacementMs: () => number;
}

/** Returns the evidence that replaces the trend's; `undefined` if that stands. */
const evaluate = (run: Run, container: ContainerView, round: Round): Evidence | undefined => {
  const [{ facts }, { nowMs }, wasChanged] = [container, round, run.isChanged];
  const { originalLimitBytes } = facts;
  if (!originalLimitBytes && nowMs - run.highAtMs > HIGH_KEPT_MS) run.highs = [];
  const isHigher = hasNewHigh(run, container, nowMs);
  if (!(isHigher || wasChanged || originalLimitBytes || run.trend?.firing)) return undefined;

  const known = run.trend ?? withoutVerdict(round.trigger, facts, nowMs);
  const memory = memoryOf(container, run.limitBytes, nowMs);
  const step = memory && { run, facts, memory, known, replacementMs: round.replacementMs() };
  if (step || run.seenAtMs === undefined) run.seenAtMs = nowMs;
  let evidence = known;
  if (originalLimitBytes)
    evidence = step
      ? withRoom(step, originalLimitBytes)
      : withMeasures(known, { originalLimitBytes, unseenMs: nowMs - run.seenAtMs });
  else if (step) evidence = withoutRoom(step, isHigher, round.asks);
  run.isChanged = evidence !== known;
  return run.isChanged || wasChanged ? evidence : undefined;
};

/** Wraps the analysis of one workload. */
export const givingRoom = (
  analysis: BoundDetector,
  trigger: TriggerRef,
  asks = false,
): BoundDetector => {
  let runs = new Map<string, Run>();
  const { resolutionMs, windowBuckets, furtherWindows, analysisIntervalMs } = analysis;
  return {
    resolutionMs,
    windowBuckets,
    analysisIntervalMs,
    ...(furtherWindows && { furtherWindows }),
    save: () => analysis.save?.(),
    restore: (saved) => analysis.restore?.(saved),
    detect: (view, nowMs) => {
      const found = new Map(
        analysis.detect(view, nowMs).map((each) => [keyOf(each.subject), each]),
      );
      const present = new Map<string, Run>();
      let usualMs: number | undefined;
      const replacementMs = (): number => {
        usualMs ??= usualReplacementMs(view.containers().map(({ facts }) => facts));
        return usualMs;
      };
      for (const container of view.containers()) {
        const key = keyOf(container.facts.ref);
        const run = runOf(container, runs.get(key), found.get(key));
        if (run === undefined) continue;
        present.set(key, run);
        const evidence = evaluate(run, container, { trigger, asks, nowMs, replacementMs });
        if (evidence !== undefined) found.set(key, evidence);
      }
      runs = present;
      return [...found.values()];
    },
  };
};
