// SPDX-License-Identifier: Apache-2.0
/**
 * The test that tells a cache from a leak: does a pod's memory level off before its limit in force? A pod with room just
 * runs on. Once its restart is due, with or without room, it may still stay beside its Ready replacement.
 */
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView } from '../core/view.ts';
import type { MemorySource } from '../windows/memory-source.ts';
import { LEAK_CLASSES } from './assess.ts';
import { isDue, measureOf } from './evaluation.ts';
import type { FactsOfPlateau } from './full-heaps.ts';
import {
  hasJumped,
  hasPeaks,
  hasSkipped,
  LATE_MS,
  MAX_INTERVAL_MS,
  NOISE_SHARE,
  presentLeftMs,
  steadyLeftMs,
} from './measured-headroom.ts';
import type { Template } from './templates.ts';
import { COUNTDOWN_STEP_MS } from './urgency.ts';

/** A pod beside its replacement is evicted this long before its limit. */
const MARGIN_MS = 25_000;
/** Slower growth would not end within the default `timeout` of a restart. */
const MAX_TEST_MS = 420_000;
/** The least time without a new high: far from the limit, near it, and near it after an uneven rise. */
const FLAT_MS = { far: 300_000, near: 120_000, uneven: 600_000 } as const;
/** A smaller step, as a fraction of the template's limit, is no new high: a full cache wanders by that much. */
const NEW_HIGH_SHARE = 0.01;
/** With room, the memory must be level for as long as its trend would need for this fraction of that limit. */
const MISSED_SHARE = 0.1;
/** A steady rise has ended if the program gives back this fraction. */
const FREED_SHARE = 0.25;

/** A run under one limit that has fired, or has room. A detached pod loses its template's label, so the run keeps it. */
export interface Run {
  readonly template: Template;
  /** As first seen. */
  readonly facts: FactsOfPlateau;
  readonly hasRoom: boolean;
  /** The newest result of the trend analysis, which leaves out what has not changed. */
  trend: Evidence;
  /** The newest forecast for the limit in force. */
  newest: Evidence;
  /** The first forecast with its restart due, only postponed, or begun early by an approval. */
  near?: Evidence;
  isSteady: boolean;
  /** `afterMs` is the time since the high before. */
  high: { readonly bytes: number; readonly atMs: UnixMs; readonly afterMs: number };
  topBytes: number;
  /** The most that cannot have been page cache, which fills any room. */
  neededBytes: number;
  /** What it may hold in shared memory that is not counted as resident. */
  sharedBytes: number;
  isLevel: boolean;
  /** It is restarted for its original limit, so it is no test of the raised one. */
  isExempt: boolean;
  /** When it last had usable samples, or was first followed. */
  seenAtMs: UnixMs;
  /** Until when its own memory last let it stay beside a replacement. */
  untilMs: UnixMs;
}

export const startRun = (
  own: Pick<Run, 'template' | 'facts' | 'hasRoom' | 'trend' | 'seenAtMs'>,
): Run => ({
  ...own,
  newest: own.trend,
  isSteady: false,
  high: { bytes: 0, atMs: 0, afterMs: 0 },
  topBytes: 0,
  neededBytes: 0,
  sharedBytes: Infinity,
  isLevel: false,
  isExempt: false,
  untilMs: Infinity,
});

export const isNear = (evidence: Evidence): boolean =>
  isDue(evidence) ||
  (evidence.firing &&
    measureOf(evidence, 'lower80TimeToOomMs') < 2 * measureOf(evidence, 'replacementMs'));

/** Its room is used by more than page cache. */
export const hasOutgrown = (run: Run | undefined): boolean =>
  run?.hasRoom === true && run.neededBytes >= run.template.limitBytes;

export const isDetached = ({ templateHash }: FactsOfPlateau): boolean => templateHash === '';

/** Notes whether a run nears its limit, and how evenly. */
export const noteCourse = (run: Run, container: ContainerView, nowMs: UnixMs): void => {
  const { template, newest } = run;
  if (!run.near && !run.isExempt && (isNear(newest) || isDetached(container.facts))) {
    run.near = newest;
    run.isSteady = !hasPeaks(newest) && steadyLeftMs(container, newest, nowMs, LATE_MS) !== null;
    template.isUneven ||= hasSkipped(container, newest, nowMs);
  }
  template.isUneven ||= hasJumped(container, template.limitBytes, nowMs);
};

/** Returns how long a run must be without a new high. Its last growth must clearly be overdue. */
const flatMsOf = ({ near, trend, high, hasRoom, isSteady, template, facts }: Run): number => {
  const growth =
    near ?? ((LEAK_CLASSES as ReadonlySet<string>).has(trend.classification) ? trend : undefined);
  if (growth?.classification === 'staircase') return Infinity;
  const freeBytes = (facts.memoryLimitBytes ?? 0) - high.bytes;
  const missedBytes = Math.min(freeBytes, hasRoom ? MISSED_SHARE * template.limitBytes : Infinity);
  return Math.max(
    near ? FLAT_MS[isSteady ? 'near' : 'uneven'] : FLAT_MS.far,
    growth ? (1_000 * missedBytes) / measureOf(growth, 'slopeBytesPerSecond') : 0,
    high.bytes >= template.limitBytes ? 3 * high.afterMs : 0,
  );
};

const hasLeveledOff = (run: Run, facts: FactsOfPlateau, gauge: GaugeView): boolean => {
  const { limitBytes } = run.template;
  const { newestValue: bytes, newestSampleMs: atMs, sampleIntervalMs } = gauge;
  run.topBytes = Math.max(run.topBytes, bytes);
  // A pod that is not Ready gets no requests, so its leak rests.
  const worksAsBefore = facts.podReady && !facts.worksDifferently && !facts.failsOnPlateau;
  if (bytes > run.high.bytes + NEW_HIGH_SHARE * limitBytes || !worksAsBefore)
    run.high = { bytes: run.topBytes, atMs, afterMs: atMs - (run.high.atMs || atMs) };
  if (run.isSteady && worksAsBefore && bytes < run.topBytes - FREED_SHARE * limitBytes) return true;
  const hasStayed = run.isSteady && bytes > run.topBytes - 2 * NOISE_SHARE * limitBytes;
  const neededMs = Math.max(flatMsOf(run), 3 * (sampleIntervalMs || 0));
  return (hasStayed || run.hasRoom) && atMs - run.high.atMs >= neededMs;
};

/** Takes the newest sample of a run that has room, or is near its limit. A level that the limit did not allow, or barely, is the template's. */
export const noteLevel = (run: Run, facts: FactsOfPlateau, { gauge, resident }: MemorySource) => {
  const { template, hasRoom } = run;
  run.isLevel = hasLeveledOff(run, facts, (hasRoom && resident) || gauge);
  if (!hasRoom || resident) run.neededBytes = run.topBytes;
  if (run.isLevel && (run.near || run.topBytes >= template.limitBytes))
    template.plateauBytes = Math.max(template.plateauBytes ?? 0, run.topBytes);
};

/** The leaking containers that cannot be restarted while another pod stays beside its replacement. */
export interface Queue {
  /** The most urgent first. */
  readonly waiting: readonly { readonly container: ContainerView; readonly leftMs: number }[];
  readonly turnMs: number;
}

/** A cache fills ever more slowly, so by its fastest rise it would be evicted before it is full. `null`: not steady. */
const leftMsOf = (
  { isSteady, near }: Pick<Run, 'isSteady' | 'near'>,
  container: ContainerView,
  nowMs: UnixMs,
  lateMs?: number,
) => {
  const fastestMs = isSteady && near ? steadyLeftMs(container, near, nowMs, lateMs) : null;
  return fastestMs === null
    ? null
    : { fastestMs, presentMs: Math.max(fastestMs, presentLeftMs(container, nowMs)) };
};

/** A container with its newest forecast. */
interface Member {
  readonly container: ContainerView;
  readonly run: Run | undefined;
  readonly evidence: Evidence | undefined;
}

/** @param staying the containers of the pods that are neither detached nor leaving */
export const queueOf = (staying: readonly Member[], nowMs: UnixMs): Queue => {
  const [youngest] = staying
    .map(({ container }) => container.facts)
    .sort((a, b) => b.podCreatedAtMs - a.podCreatedAtMs);
  const waiting = staying.flatMap(({ container, run, evidence }) => {
    if (!evidence?.firing) return [];
    // It has no replacement yet, so it waits beyond its horizon only if frequent samples show a steady rise.
    const isSeen = run && evidence.sampleIntervalMs <= MAX_INTERVAL_MS;
    const leftMs =
      (isSeen ? leftMsOf(run, container, nowMs) : null)?.presentMs ??
      measureOf(evidence, 'lower80TimeToOomMs') - measureOf(evidence, 'horizonMs');
    return { container, leftMs };
  });
  return {
    waiting: waiting.sort((a, b) => a.leftMs - b.leftMs),
    turnMs:
      COUNTDOWN_STEP_MS + (youngest?.readyAfterMs ?? nowMs - (youngest?.podCreatedAtMs ?? nowMs)),
  };
};

/** Returns until when a pod may stay beside its replacement, so that each waiting pod still gets its turn. */
export const timeBesideSpare = (
  run: Run,
  container: ContainerView,
  { waiting, turnMs }: Queue,
  nowMs: UnixMs,
) => {
  // Its samples do not show how close to the limit it really is.
  if (run.template.isUneven) return null;
  // An approval can begin the restart at any time.
  const course = run.near ? run : { near: run.newest, isSteady: !hasPeaks(run.newest) };
  const left = leftMsOf(course, container, nowMs, LATE_MS);
  if (left === null || left.fastestMs > MAX_TEST_MS) return null;
  const leftMs = left.presentMs;
  if (run.near) run.untilMs = nowMs + leftMs - MARGIN_MS;
  const spareMs = waiting
    .filter((other) => other.container !== container)
    .reduce((ms, other, index) => Math.min(ms, other.leftMs - (index + 1) * turnMs), leftMs);
  return { runsUntilMs: nowMs + spareMs - MARGIN_MS };
};
