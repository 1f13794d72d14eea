// SPDX-License-Identifier: Apache-2.0
/**
 * Evaluates memory at several resolutions at once, so that users need not know how fast a leak is: the coarse ones
 * cover hours and days, the fine one minutes. A container far from its limit costs one cheap check a minute.
 *
 * Is it a leak? Each window's trend says so (`level.ts`), or bursts (`burst-watch.ts`), or the newest samples
 * (`fast-leaks.ts`). Is it urgent? See `urgency.ts`. README.md lists what each estimate contributes.
 */

import { type ContainerFacts, containerKey } from '../../base/domain/cluster/entity.ts';
import type { Evidence } from '../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { at } from '../../theory/series/element.ts';
import type { WindowSpec } from '../core/bucket-frame.ts';
import type { BoundDetector } from '../core/detector.ts';
import type { GaugeView } from '../core/gauge-view.ts';
import type { ContainerView, DetectorView } from '../core/view.ts';
import { chooseMemorySource, isFresh, type MemorySource } from '../windows/memory-source.ts';
import { BurstWatch } from './burst-watch.ts';
import { NEW_HIGH_SHARE, usualHigh } from './earlier-highs.ts';
import {
  adjustedToGrowth,
  asOfNow,
  type ContainerSnapshot,
  chooseEvaluation,
  type Evaluation,
  isUnknown,
  measureOf,
  pauseBuckets,
  unlessFallen,
  untilActMs,
} from './evaluation.ts';
import { urgentFastLeak } from './fast-leaks.ts';
import {
  isContested,
  Level,
  type LevelInput,
  type LevelSettings,
  MINIMUM_AGE_BUCKETS,
} from './level.ts';
import { unlessSamplesLeaveTime } from './measured-headroom.ts';
import { samplesSince } from './pace.ts';
import { PreviousRuns, RunGrowth } from './previous-runs.ts';
import { isStarting } from './startup.ts';
import { TemplateHistory } from './template-history.ts';
import {
  asLateAsSafe,
  COUNTDOWN_STEP_MS,
  longestLeadMs,
  neededMs,
  usualReplacementMs,
  within,
  withReplacementTime,
} from './urgency.ts';

/** A window, and the minimum number of points for a verdict. */
interface LadderWindow extends WindowSpec {
  readonly leastPoints: number;
}

/** Twenty minutes at the most common export interval. With one sample a minute, a verdict takes eight minutes. */
const FINE: LadderWindow = { resolutionMs: 10_000, windowBuckets: 120, leastPoints: 8 };
/**
 * Two hours, one day and five days: under a daily cycle, a slow leak shows only over several days. Each window gives
 * its first verdict before the finer one is full, so that every run length is covered.
 */
const COARSE: readonly LadderWindow[] = [
  { resolutionMs: 60_000, windowBuckets: 120, leastPoints: 12 },
  { resolutionMs: 300_000, windowBuckets: 288, leastPoints: 12 },
  { resolutionMs: 3_600_000, windowBuckets: 120, leastPoints: 12 },
];
/** Index of the coarse window that provides the usual high. */
const DAY = 1;

/** An OOM kill is near if the fastest recent growth reaches the limit within this multiple of `neededMs`. */
const NEAR = 3;
/** A run that is not near its limit is evaluated again after this fraction of its age. */
const AGE_SHARE = 0.06;
const MIN_PAUSE_MS = 60_000;
/** Evidence that needs no action yet is reported this often. */
const REPORT_MS = 60_000;
/** An action that is due later than this counts as far away. */
const FAR_MS = 600_000;
/** How often finished runs are removed. Deleted containers are removed at once. */
const SWEEP_MS = 600_000;
/** Samples this recent belong to the current rise, and do not count as earlier highs. */
const PRESENT_MS = 600_000;

/** Each run that leaks passes on this fraction of its predecessors' fastest burst, so that an outlier fades. */
const FADING = 0.9;

interface WatchedRun {
  readonly facts: ContainerFacts;
  fine: Evaluation | null;
  /** Indexed like {@link COARSE}. */
  readonly coarse: (Evaluation | null)[];
  /** The result of the rules that use only the recent growth rate. */
  pace: Evaluation | null;
  burst: Evaluation | null;
  reported: Evaluation | null;
  readonly bursts: BurstWatch;
  growth: RunGrowth;
}

/**
 * The API server shows only when a pod last became Ready. After a failed probe or a lost node, that would overstate the
 * time that a new pod needs, and make healthy growth seem urgent.
 */
class StartupTimes {
  #readyAfterMs = new Map<string, number>();

  /** Returns the facts with the shortest time to Ready seen for each pod. */
  of(containers: readonly ContainerFacts[]): readonly ContainerFacts[] {
    const known = this.#readyAfterMs;
    this.#readyAfterMs = new Map();
    return containers.map((facts) => {
      const { uid } = facts.ref.pod;
      const readyAfterMs = Math.min(facts.readyAfterMs ?? Infinity, known.get(uid) ?? Infinity);
      if (readyAfterMs === Infinity) return facts;
      this.#readyAfterMs.set(uid, readyAfterMs);
      return readyAfterMs === facts.readyAfterMs ? facts : { ...facts, readyAfterMs };
    });
  }
}

const ageOf = ({ fine: { facts }, nowMs }: ContainerSnapshot): number =>
  nowMs - (facts.startedAtMs ?? nowMs);

/** Samples are fresh, and no senders contradict each other. */
const hasUsableSamples = ({ source, nowMs }: ContainerSnapshot): boolean =>
  source !== null &&
  isFresh(source.gauge, nowMs) &&
  !isContested(source.gauge, nowMs, FINE.resolutionMs);

/** A coarse window is evaluated rarely, and more often as the limit approaches. */
const isDue = (
  { resolutionMs }: LadderWindow,
  last: Evaluation | null,
  subject: ContainerSnapshot,
): boolean => {
  if (ageOf(subject) < MINIMUM_AGE_BUCKETS * resolutionMs) return false;
  if (last === null) return true;
  const bytes = subject.source?.gauge.newestValue ?? Number.NaN;
  return subject.nowMs - last.atMs >= pauseBuckets(last, resolutionMs, bytes) * resolutionMs;
};

/** Returns whether the last report on a run called for its replacement. */
const wasDue = ({ reported }: WatchedRun): boolean =>
  reported?.evidence.firing === true && untilActMs(reported, reported.atMs) <= 0;

const hasCoarseVerdict = ({ coarse }: WatchedRun): boolean =>
  coarse.some((evaluation) => !isUnknown(evaluation));

/** The container can be skipped until the next report, because the last one found no action due soon. */
const canSkip = ({ fine, reported, bursts }: WatchedRun, nowMs: UnixMs): boolean => {
  if (fine !== null || reported === null || bursts.isBursty) return false;
  const sinceMs = nowMs - reported.atMs;
  return sinceMs > 0 && sinceMs < REPORT_MS && untilActMs(reported, nowMs) > FAR_MS;
};

/**
 * Classifies growth as noise if the longer window has seen the same level earlier in this run. It compares observed
 * highs, because the baseline at mean load can be above every actual sample.
 */
const noiseBelowEarlierHighs =
  (longer: ContainerView | undefined, source: MemorySource | null): LevelInput['reclassify'] =>
  ({ headroomBytes, highBytes }, fromMs) => {
    const limitBytes = longer?.facts.memoryLimitBytes ?? 0;
    const bytes = Math.min(limitBytes - headroomBytes, highBytes);
    return bytes <= usualHigh(longer, source?.quantity, fromMs) + NEW_HIGH_SHARE * limitBytes
      ? 'noise'
      : null;
  };

/** Growth is measured over these trailing fractions of the window. */
const PARTS = [0.25, 0.5, 1] as const;

/**
 * A cheap lower bound on the time to OOM, from the fastest recent growth. It selects the containers that need a full
 * evaluation.
 */
export const earliestOomMs = (
  { buckets, newestValue }: GaugeView,
  { startedAtMs, memoryLimitBytes }: Pick<ContainerFacts, 'startedAtMs' | 'memoryLimitBytes'>,
  nowMs: UnixMs,
): number => {
  const { count, p30, stepMs, startMs, length } = buckets;
  const born = Math.max(0, Math.floor(((startedAtMs ?? 0) - startMs) / stepMs));
  const left = (memoryLimitBytes ?? Number.POSITIVE_INFINITY) - newestValue;
  let soonest = Number.POSITIVE_INFINITY;
  for (const part of PARTS) {
    let from = Math.floor(length - part * (length - born));
    while (from < length && !(at(count, from) > 0)) from += 1;
    if (from >= length) continue;
    const grown = newestValue - at(p30, from);
    const tookMs = nowMs - (startMs + from * stepMs);
    if (grown > 0 && tookMs > 0) soonest = Math.min(soonest, (left * tookMs) / grown);
  }
  return Math.max(0, soonest);
};

export class Ladder implements BoundDetector {
  readonly resolutionMs = FINE.resolutionMs;
  readonly windowBuckets = FINE.windowBuckets;
  readonly furtherWindows = COARSE;
  readonly analysisIntervalMs = COUNTDOWN_STEP_MS;
  readonly #fine: Level;
  readonly #coarse: readonly Level[];
  readonly #horizonMs: number | null;
  readonly #leastBytesPerMs: number;
  readonly #watched = new Map<string, WatchedRun>();
  readonly #previousRuns = new PreviousRuns();
  /** The fastest burst of the runs that leaked. */
  readonly #leaked = new TemplateHistory<number>();
  readonly #startupTimes = new StartupTimes();
  #sweptMs = 0;

  /** `horizonMs` is the horizon that the user set; `null`: act as late as is safe. */
  constructor(
    setting: Omit<LevelSettings, 'resolutionMs' | 'leastPoints'>,
    horizonMs: number | null,
  ) {
    this.#fine = new Level({ ...setting, ...FINE });
    this.#coarse = COARSE.map((spec) => new Level({ ...setting, ...spec }));
    this.#horizonMs = horizonMs;
    this.#leastBytesPerMs = setting.minSlopeBytesPerHour / 3_600_000;
  }

  detect(view: DetectorView, nowMs: UnixMs): readonly Evidence[] {
    const coarse = COARSE.map(({ resolutionMs }) => view.at(resolutionMs).containers());
    const containers = view.containers();
    const replacementMs = usualReplacementMs(
      this.#startupTimes.of(containers.map(({ facts }) => facts)),
    );
    const keys = new Set<string>();
    const evidence = containers.flatMap((fine, index) => {
      const { pod, container } = fine.facts.ref;
      const key = containerKey(pod.uid, container);
      keys.add(key);
      const watched = this.#watchedOf(key, fine.facts);
      if (canSkip(watched, nowMs)) return [];
      const source = chooseMemorySource(fine, nowMs);
      const subject = {
        fine,
        coarse: coarse.map((each) => each[index] as ContainerView),
        source,
        nowMs,
        neededMs: neededMs(replacementMs, source?.gauge.sampleIntervalMs ?? Number.NaN),
      };
      this.#evaluate(watched, subject);
      return this.#report(watched, subject);
    });
    if (this.#watched.size > keys.size || Math.abs(nowMs - this.#sweptMs) >= SWEEP_MS) {
      this.#sweptMs = nowMs;
      for (const [key, watched] of this.#watched) {
        if (keys.has(key)) continue;
        this.#watched.delete(key);
        if (wasDue(watched)) this.#noteLeak(watched, nowMs);
      }
      for (const level of [this.#fine, ...this.#coarse]) level.keepOnly(keys);
    }
    return evidence;
  }

  #watchedOf(key: string, facts: ContainerFacts): WatchedRun {
    const present = this.#watched.get(key);
    const isSameRun = present?.facts.restartCount === facts.restartCount;
    // Results under a different limit are invalid.
    if (isSameRun && present.facts.memoryLimitBytes === facts.memoryLimitBytes) return present;
    const killed = facts.lastTermination?.reason === 'OOMKilled' ? facts.lastTermination : null;
    if (present !== undefined && !isSameRun && killed !== null) {
      this.#previousRuns.learn(facts, present.growth.bytesPerMs, killed.finishedAtMs);
      this.#noteLeak(present, killed.finishedAtMs);
    }
    const watched = {
      facts,
      fine: null,
      coarse: COARSE.map(() => null),
      pace: null,
      burst: null,
      reported: null,
      bursts: new BurstWatch(),
      growth: isSameRun ? present.growth : new RunGrowth(),
    };
    this.#watched.set(key, watched);
    return watched;
  }

  #noteLeak({ facts, bursts }: WatchedRun, atMs: UnixMs): void {
    const bytes = Math.max(bursts.fastestBytes, FADING * (this.#leaked.of(facts) ?? 0));
    this.#leaked.note(facts, bytes, atMs);
  }

  #urgency({ fine, source, neededMs: needed }: ContainerSnapshot) {
    if (this.#horizonMs !== null) return within(this.#horizonMs, needed);
    const longestMs = longestLeadMs(needed, source?.gauge.sampleIntervalMs ?? 0);
    return asLateAsSafe(needed, fine.facts.memoryLimitBytes ?? 0, longestMs);
  }

  #evaluate(watched: WatchedRun, subject: ContainerSnapshot): void {
    const { nowMs, fine, source, coarse } = subject;
    const urgency = this.#urgency(subject);
    if (!hasUsableSamples(subject)) {
      // Earlier results may be outdated, but are kept for when samples resume.
      const evidence = this.#fine.evaluate({ container: fine, source, nowMs, urgency });
      watched.fine = { atMs: nowMs, evidence };
      return;
    }
    for (const [index, container] of coarse.entries()) {
      if (!isDue(COARSE[index] as LadderWindow, watched.coarse[index] ?? null, subject)) continue;
      const evidence = (this.#coarse[index] as Level).evaluate({
        container,
        nowMs,
        urgency,
        reclassify: noiseBelowEarlierHighs(coarse[index + 1] ?? container, source),
        source: chooseMemorySource(container, nowMs),
      });
      watched.coarse[index] = { atMs: nowMs, evidence };
    }
    if (this.#isFineDue(watched, subject)) {
      const reclassify = noiseBelowEarlierHighs(coarse[DAY], source);
      const evidence = this.#fine.evaluate({ container: fine, source, nowMs, urgency, reclassify });
      watched.fine = { atMs: nowMs, evidence };
    } else if (hasCoarseVerdict(watched) && !this.#isNear(watched, subject)) {
      // The coarse windows suffice.
      watched.fine = null;
    }
    if (source !== null) watched.growth.add(source.gauge, isStarting(fine.facts));
    watched.pace = this.#fastLeak(watched.fine, subject, urgency.leastMs);
    const trends = [watched.fine, ...watched.coarse];
    const known = watched.fine ?? trends.find((trend) => !isUnknown(trend)) ?? null;
    const context = {
      isProven: trends.some((trend) => trend?.evidence.firing),
      leastBytesPerMs: this.#leastBytesPerMs,
      previousBytes: this.#leaked.of(fine.facts),
    };
    const evidence = known && watched.bursts.check(known.evidence, subject, context);
    watched.burst = evidence && { atMs: nowMs, evidence };
  }

  /** Checks the newest samples, unless the trend already calls for action. */
  #fastLeak(trend: Evaluation | null, subject: ContainerSnapshot, horizonMs: number) {
    const { source, fine, coarse, nowMs } = subject;
    const { startedAtMs, memoryLimitBytes: limitBytes, podReady } = fine.facts;
    if (!trend || !source || startedAtMs === null || limitBytes === null) return null;
    const isProven = trend.evidence.firing;
    if (isProven && untilActMs(adjustedToGrowth(trend, source.gauge), nowMs) < 0) return null;
    const memory = {
      ...source,
      ...samplesSince(source.gauge.buckets, startedAtMs),
      startedAtMs,
      limitBytes,
      nowMs,
      isProven,
      neededMs: subject.neededMs,
      hasLeaked: this.#leaked.of(fine.facts) !== null,
      usualHighBytes: () => usualHigh(coarse[DAY], source.quantity, nowMs - PRESENT_MS),
    };
    // The start-up of a container also grows fast.
    const killedRun = podReady ? this.#previousRuns.of(fine.facts) : null;
    const context = { killedRun, horizonMs, leastBytesPerMs: this.#leastBytesPerMs };
    const evidence = urgentFastLeak(trend.evidence, memory, context);
    return evidence && { atMs: nowMs, evidence };
  }

  #isFineDue(watched: WatchedRun, subject: ContainerSnapshot): boolean {
    const { nowMs, source } = subject;
    const { fine } = watched;
    if (fine === null) return !hasCoarseVerdict(watched) || this.#isNear(watched, subject);
    if (nowMs === fine.atMs) return false;
    // The missing data may have arrived.
    if (fine.evidence.classification === 'unknown') return true;
    if (this.#isNear(watched, subject)) {
      return (source?.gauge.newestSampleMs ?? 0) > fine.evidence.newestSampleMs;
    }
    if (hasCoarseVerdict(watched)) return false;
    return nowMs - fine.atMs >= Math.max(MIN_PAUSE_MS, AGE_SHARE * ageOf(subject));
  }

  /** The limit may be reached soon, or an evaluation that said so awaits confirmation. */
  #isNear(
    { fine }: WatchedRun,
    { source, fine: view, nowMs, neededMs: needed }: ContainerSnapshot,
  ): boolean {
    if (source === null || view.facts.memoryLimitBytes === null) return false;
    if (fine !== null && measureOf(fine.evidence, 'confirmations') > 0) return true;
    const horizonMs = Math.max(needed, this.#horizonMs ?? 0);
    return earliestOomMs(source.gauge, view.facts, nowMs) < NEAR * horizonMs;
  }

  /** Returns nothing if the same result was reported recently and is not urgent. */
  #report(watched: WatchedRun, subject: ContainerSnapshot): readonly Evidence[] {
    const { nowMs, source } = subject;
    const { reported, fine, coarse, pace, burst } = watched;
    const evaluations = (hasUsableSamples(subject) ? [pace, burst, fine, ...coarse] : [fine])
      .filter((evaluation) => evaluation !== null)
      .map((evaluation) =>
        source === null
          ? evaluation
          : adjustedToGrowth(unlessFallen(evaluation, source.gauge), source.gauge),
      );
    const chosen = chooseEvaluation(evaluations, nowMs);
    if (chosen === undefined) return [];
    const mayBeCache =
      this.#horizonMs === null && burst === null && this.#leaked.of(watched.facts) === null;
    const evaluation = mayBeCache ? unlessSamplesLeaveTime(chosen, subject) : chosen;
    const { firing, classification } = evaluation.evidence;
    const canWait =
      reported !== null &&
      reported.atMs !== nowMs &&
      firing === reported.evidence.firing &&
      classification === reported.evidence.classification &&
      nowMs - reported.atMs < REPORT_MS &&
      !(firing && untilActMs(evaluation, nowMs) <= 0);
    if (canWait) return [];
    const evidence =
      source === null ? evaluation.evidence : asOfNow(evaluation, source.gauge, nowMs);
    watched.reported = { atMs: nowMs, evidence };
    return [withReplacementTime(evidence, subject.neededMs)];
  }
}
