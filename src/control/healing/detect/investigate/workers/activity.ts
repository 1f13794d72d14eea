// SPDX-License-Identifier: Apache-2.0
/**
 * Decides from logs and CPU time whether a worker has gone quiet at about the onset of a fault, and since when. Pure.
 * A *routine* is a kind of line that the worker logged steadily before. A quiet worker is no fault by itself: it may
 * have no work.
 */

import type { WorkerActivity } from '../../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { BUSY_CORES, type CpuHistory } from '../../../../../base/domain/telemetry/telemetry.ts';
import type { RunLog } from '../pod-logs.ts';
import type { LineKind } from './work-sample.ts';

/** Clients notice late that their results are missing, and an onset is only as exact as a scrape. */
export const NEAR_ONSET_MS = { before: 180_000, after: 90_000 } as const;
/** A routine was logged in so many seconds, over so much time, and for at least `beforeMs` before the onset. */
const ROUTINE = { seconds: 8, spanMs: 60_000, beforeMs: 30_000, lookBackMs: 300_000 } as const;
/** A silence must outlast a reconnect, and so many of the routine's longest and average gaps. */
const SILENCE = { ms: 45_000, longestGaps: 3, meanGaps: 10 } as const;
/** The present, in which a routine has slowed to this part of so many expected lines. */
const PRESENT = { ms: 60_000, part: 1 / 3, expected: 12 } as const;
const MIN_REPEATS = 4;
/** CPU use has stopped if it has fallen to this part of at least so many cores. Timers keep using a little. */
const CPU_STOP = { part: 0.1, cores: 0.02 } as const;

export interface WorkerSigns {
  /** Of the running containers. */
  readonly logs: readonly RunLog[];
  readonly cpu: readonly CpuHistory[];
  readonly onsetMs: UnixMs;
  /** Since when its broker and database have been Ready. It could not work before. */
  readonly reachableMs: UnixMs;
}

interface Routine extends LineKind {
  readonly lastMs: UnixMs;
  readonly longestGapMs: number;
  readonly meanGapMs: number;
}

/** Joins the lines of each kind in all pods. */
const kindsIn = (logs: readonly RunLog[]): readonly LineKind[] => {
  const all = logs.flatMap(({ work, toMs }) =>
    (work?.kinds ?? []).map((kind) => ({ ...kind, times: kind.times.filter((ms) => ms <= toMs) })),
  );
  return [...Map.groupBy(all, ({ key }) => key)].map(([key, same]) => ({
    key,
    isWarning: same.some(({ isWarning }) => isWarning),
    times: [...new Set(same.flatMap(({ times }) => times))].sort((a, b) => a - b),
  }));
};

const routineOf = (kind: LineKind, { logs, onsetMs }: WorkerSigns): Routine | undefined => {
  const untilMs = onsetMs - ROUTINE.beforeMs;
  const times = kind.times.filter((ms) => ms >= untilMs - ROUTINE.lookBackMs && ms <= untilMs);
  const [firstMs = 0, lastMs = 0] = [times[0], kind.times.at(-1)];
  // A busy log may have been read in two parts, and the time between them is no gap.
  const gaps = times.slice(1).flatMap((ms, index) => {
    const previousMs = times[index] ?? ms;
    const wasRead = logs.some(({ fromMs, toMs }) => fromMs <= previousMs + 1_000 && toMs >= ms);
    return wasRead ? ms - previousMs : [];
  });
  const longestGapMs = Math.max(...gaps);
  const fillsPart = logs.some(
    (log) => log.part === 'Early' && firstMs <= log.firstMs + longestGapMs && log.toMs < untilMs,
  );
  if (gaps.length < ROUTINE.seconds || (lastMs - firstMs < ROUTINE.spanMs && !fillsPart))
    return undefined;
  const meanGapMs = gaps.reduce((sum, ms) => sum + ms, 0) / gaps.length;
  return { ...kind, lastMs, longestGapMs, meanGapMs };
};

/** The time that the tails of all pods cover. */
interface Present {
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
}

/** Returns when a routine ended, if that was at about the onset. */
const endOf = (routine: Routine, present: Present, signs: WorkerSigns): UnixMs | undefined => {
  const { lastMs, longestGapMs, meanGapMs } = routine;
  const { logs, onsetMs, reachableMs } = signs;
  const silentMs = present.toMs - Math.max(lastMs, present.fromMs);
  const isSilent =
    present.toMs - Math.max(lastMs, reachableMs) >= SILENCE.ms &&
    silentMs >= Math.max(SILENCE.longestGaps * longestGapMs, SILENCE.meanGaps * meanGapMs);
  if (!isSilent || lastMs > onsetMs + NEAR_ONSET_MS.after) return undefined;
  if (lastMs >= onsetMs - NEAR_ONSET_MS.before) return lastMs;
  // It ended in the time between the two parts that were read.
  const lastedAsRead = logs.some(
    ({ part, toMs }) => part === 'Early' && lastMs >= toMs - longestGapMs - 1_000,
  );
  return lastedAsRead ? onsetMs : undefined;
};

const hasSlowed = ({ times, meanGapMs }: Routine, present: Present, signs: WorkerSigns) => {
  const fromMs = Math.max(present.toMs - PRESENT.ms, present.fromMs, signs.reachableMs);
  const expected = (present.toMs - fromMs) / meanGapMs;
  const seen = times.filter((ms) => ms >= fromMs).length;
  return expected >= PRESENT.expected && seen > 0 && seen <= PRESENT.part * expected;
};

const isNewWarning = ({ isWarning, times }: LineKind, present: Present, signs: WorkerSigns) => {
  const sinceMs = signs.onsetMs - NEAR_ONSET_MS.before;
  const [firstMs = 0, lastMs = 0] = [times[0], times.at(-1)];
  const wasAbsent = signs.logs.some(({ fromMs }) => fromMs <= firstMs - ROUTINE.spanMs);
  return (
    isWarning &&
    wasAbsent &&
    times.length >= MIN_REPEATS &&
    firstMs >= sinceMs &&
    lastMs >= Math.max(present.toMs - SILENCE.ms, signs.reachableMs + SILENCE.ms)
  );
};

const coresOf = ({ cpu, onsetMs, reachableMs }: WorkerSigns) => {
  const sum = (of: (cores: CpuHistory['cores']) => number) =>
    cpu.reduce((total, { cores }) => total + of(cores), 0);
  const isKnown = cpu.every(
    ({ seenMs, cores }) =>
      cores.before !== null && seenMs >= Math.max(onsetMs, reachableMs) + SILENCE.ms,
  );
  return { isKnown, before: sum(({ before }) => before ?? 0), now: sum(({ now }) => now) };
};

const tailsOf = ({ logs }: WorkerSigns) => logs.filter(({ part }) => part === 'Tail');

const hasLongJob = (signs: WorkerSigns): boolean =>
  tailsOf(signs).some(({ work, toMs }) =>
    work?.longJobs.some((job) => job.toMs >= toMs - PRESENT.ms),
  );

const hasNewLongJobs = (signs: WorkerSigns): boolean =>
  hasLongJob(signs) &&
  signs.logs
    .flatMap(({ work }) => work?.longJobs ?? [])
    .every(({ fromMs }) => fromMs >= signs.onsetMs - NEAR_ONSET_MS.before);

/** @param isAllQuiet otherwise, the work that goes on explains a CPU use that has not risen */
const computes = (signs: WorkerSigns, isAllQuiet: boolean): boolean => {
  const { before, now } = coresOf(signs);
  return (
    signs.cpu.some(({ cores }) => cores.now >= BUSY_CORES) && now >= (isAllQuiet ? 0.5 : 2) * before
  );
};

const usesNoCpu = (signs: WorkerSigns): boolean => {
  const { isKnown, before, now } = coresOf(signs);
  return isKnown && before >= CPU_STOP.cores && now <= CPU_STOP.part * before;
};

const isPaused = (signs: WorkerSigns, stoppedMs: UnixMs): boolean =>
  tailsOf(signs).some(({ work }) => (work?.pausedMs ?? -Infinity) >= stoppedMs - PRESENT.ms);

const stateOf = (
  signs: WorkerSigns,
  routines: readonly Routine[],
  present: Present,
): Pick<WorkerActivity, 'state' | 'sinceMs'> => {
  const ends = routines.flatMap((each) => endOf(each, present, signs) ?? []);
  const sinceMs = ends.length > 0 ? Math.min(...ends) : signs.onsetMs;
  // CPU time decides alone only for a worker that logs no routine.
  const hasStopped = routines.length > 0 ? ends.length > 0 : usesNoCpu(signs);
  if (hasStopped && isPaused(signs, sinceMs)) return { state: 'Paused', sinceMs };
  if (hasStopped || routines.some((each) => hasSlowed(each, present, signs))) {
    if (hasLongJob(signs) || computes(signs, ends.length === routines.length))
      return { state: 'Busy', sinceMs };
    return { state: hasStopped ? 'Stopped' : 'Slowed', sinceMs };
  }
  if (routines.length > 0 && hasNewLongJobs(signs)) return { state: 'Busy', sinceMs };
  const goesOn = routines.some(({ lastMs }) => lastMs >= present.toMs - SILENCE.ms);
  return { state: goesOn ? 'Working' : 'Unknown' };
};

export const activityOf = (signs: WorkerSigns): WorkerActivity => {
  const tails = tailsOf(signs);
  const present = {
    fromMs: Math.max(...tails.map(({ fromMs }) => fromMs)),
    toMs: Math.min(...tails.map(({ toMs }) => toMs)),
  };
  const kinds = tails.length > 0 ? kindsIn(signs.logs) : [];
  const isKept = ({ key }: LineKind): boolean =>
    tails.every(
      ({ work }) =>
        !work || work.droppedSeconds < MIN_REPEATS || work.kinds.some((each) => each.key === key),
    );
  const routines = kinds.filter(isKept).flatMap((kind) => routineOf(kind, signs) ?? []);
  return {
    ...stateOf(signs, routines, present),
    hasLeftQueue: tails.some(
      ({ work }) => (work?.leftQueueMs ?? -Infinity) >= signs.onsetMs - NEAR_ONSET_MS.before,
    ),
    warns: kinds.some((each) => isNewWarning(each, present, signs)),
  };
};
