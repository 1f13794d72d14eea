// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the errors that came with a fault. Healthy programs log errors too, so an error counts only if it is new,
 * has become much more frequent, or has returned after a long pause.
 *
 * A baseline is a log that covers some time before the fault. A record is one occurrence of an error. `sinceMs` is
 * the earliest time at which the fault may have begun. Rates are in records per minute.
 *
 * Start at `newErrors`, near the end. It groups the records by error, and `clueOf` compares each with the baselines.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { ErrorClue, ResponseClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { SampledError } from './log-sample.ts';
import type { RunLog } from './pod-logs.ts';

const MINUTE_MS = 60_000;
/** Metrics show a fault up to two scrapes after the first error. */
export const LAG_MS = 60_000;
/** How far before the fault a baseline reaches. */
const BASELINE_MS = 30 * MINUTE_MS;
/** An error that was logged before the fault counts if it becomes this many times as frequent. */
const RISE_FACTOR = 4;
/** Once an error has risen, the pods that log it at this many times the usual rate count as affected. */
const AFFECTED_FACTOR = 2;
/** Fewer records than this give no reliable rate. */
const MIN_RECORDS = 5;
/** An error is steady if it was logged in at least this many different seconds. */
const MIN_STEADY_SECONDS = 2 * MIN_RECORDS;
/** Records are averaged over at least this time, so that a short burst does not give a huge rate. */
const MIN_SPAN_MS = { baseline: 4 * MINUTE_MS, fewRecords: MINUTE_MS, manyRecords: 100 } as const;
/** A short log shows that an error is absent only if it would have had this many records at the present rate. */
const MIN_EXPECTED = 3;
/** An error is new only if the probability that it missed the baseline by chance is at most this. */
const MAX_CHANCE = 0.03;
/** An exit is explained by the last few errors, if they came just before it. */
const BEFORE_EXIT = { errors: 3, ms: 15_000 } as const;
/** An error has stopped after a silence of this many of its average intervals. */
const STOPPED_AFTER = { intervals: 4, leastMs: 10_000 } as const;
/** An error has returned if it follows a silence of this many of its average intervals. */
const RETURNED_AFTER = { intervals: 20, leastMs: MINUTE_MS } as const;
const MAX = { clues: 4, baselines: 12 } as const;

/** The times of one error's records in a log. */
const timesIn = ({ errors, toMs }: RunLog, key: string): readonly UnixMs[] =>
  errors.find((each) => each.key === key)?.times.filter((ms) => ms <= toMs) ?? [];

/** Returns when the healthy part of a log ends. The last seconds before a crash never count as healthy. */
const healthyUntil = ({ part, toMs }: RunLog, sinceMs: UnixMs): UnixMs =>
  part === 'Crash' ? Math.min(sinceMs, toMs - BEFORE_EXIT.ms) : sinceMs;

/** How many milliseconds of healthy time a log covers; zero or less if it covers none. */
const coveredBefore = (log: RunLog, sinceMs: UnixMs): number =>
  Math.min(log.toMs, healthyUntil(log, sinceMs)) - Math.max(log.fromMs, sinceMs - BASELINE_MS);

/** How many milliseconds of the fault a log covers. */
const coveredAfter = ({ fromMs, toMs }: RunLog, sinceMs: UnixMs): number =>
  toMs - Math.max(fromMs, sinceMs);

/** Picks the log of each container that covers most of the time before the fault. */
export const baselinesIn = (logs: readonly RunLog[], sinceMs: UnixMs): readonly RunLog[] => {
  const longestFirst = logs
    .filter((each) => coveredBefore(each, sinceMs) > 0)
    .sort((a, b) => coveredBefore(b, sinceMs) - coveredBefore(a, sinceMs));
  return [...Map.groupBy(longestFirst, ({ pod, container }) => `${pod.uid}/${container}`).values()]
    .flatMap((containerLogs) => containerLogs.slice(0, 1))
    .slice(0, MAX.baselines);
};

/** One error in one log. */
interface Occurrence {
  readonly log: RunLog;
  readonly error: SampledError;
  /** The times of its records since the fault began; not empty. */
  readonly times: readonly UnixMs[];
}

/** Returns whether the error is among the last that a container logged before it crashed. */
const explainsExit = ({ log, error, times }: Occurrence): boolean => {
  if (log.part !== 'Crash' || !log.errors.slice(-BEFORE_EXIT.errors).includes(error)) return false;
  if (log.toMs - Math.max(...times) < BEFORE_EXIT.ms) return true;
  // While the container keeps crashing, its very last error counts however early it came.
  return !log.hasRecovered && error === log.errors.at(-1);
};

/** Returns whether the error still occurs at the end of the log. */
const continues = (occurrence: Occurrence): boolean => {
  const { log, error, times } = occurrence;
  if (explainsExit(occurrence)) return !log.hasRecovered;
  // A line that reports a state is logged only once, and that state lasts until the container ends.
  if (error.isState) return log.part === 'Early' || log.part === 'Tail';
  // An early part does not reach to the present, and a single record has no interval to judge a silence by.
  if (log.part === 'Early' || times.length < 2) return false;
  const lastMs = Math.max(...times);
  const spanMs = lastMs - Math.min(...times);
  const allowedSilenceMs = (STOPPED_AFTER.intervals * spanMs) / (times.length - 1);
  return log.toMs - lastMs <= Math.max(STOPPED_AFTER.leastMs, allowedSilenceMs);
};

/**
 * Returns the rate of an error before the fault; `null`: not known. The highest rate of any pod counts, because a leader
 * logs what its followers do not.
 * @param after its rate during the fault
 */
const usualRate = (baselines: readonly RunLog[], key: string, after: number, sinceMs: UnixMs) => {
  const rates = baselines.flatMap((log) => {
    const minutes = coveredBefore(log, sinceMs) / MINUTE_MS;
    const times = timesIn(log, key).filter(
      (ms) => ms < healthyUntil(log, sinceMs) && ms >= sinceMs - BASELINE_MS,
    );
    // A partial sample lacks some errors, but has all records of those that it kept.
    const isComplete = !log.isPartial || log.errors.some((each) => each.key === key);
    const showsAbsence = isComplete && (minutes >= 1 || minutes * after >= MIN_EXPECTED);
    // A log that cannot show the absence gives no rate, which `flatMap` expresses as an empty list.
    if (times.length === 0) return showsAbsence ? 0 : [];
    // The rate is measured from the first record, not over the whole baseline. The traffic may have begun, or the log
    // been rotated, just before that record, and the usual rate would then look too low.
    const spanMs = Math.max(MIN_SPAN_MS.baseline, Math.min(log.toMs, sinceMs) - Math.min(...times));
    return times.length / Math.min(minutes, spanMs / MINUTE_MS);
  });
  return rates.length === 0 ? null : Math.max(...rates);
};

/**
 * Returns whether an error is steady now, and had paused for long in every baseline. Its earlier records then belong to
 * a start or to another fault, and do not make it a usual error.
 */
const hasReturned = (
  occurrences: readonly Occurrence[],
  baselines: readonly RunLog[],
  sinceMs: UnixMs,
) =>
  occurrences.some(({ error: { key }, times }) => {
    const secondsWithRecords = new Set(times.map((ms) => Math.floor(ms / 1_000))).size;
    if (secondsWithRecords < MIN_STEADY_SECONDS) return false;
    const firstMs = Math.min(...times);
    const spanMs = Math.max(...times) - firstMs;
    const pauseMs = Math.max(
      RETURNED_AFTER.leastMs,
      (RETURNED_AFTER.intervals * spanMs) / secondsWithRecords,
    );
    const hasPaused = (log: RunLog): boolean =>
      timesIn(log, key).every((ms) => ms >= sinceMs || ms < Math.min(log.toMs, firstMs) - pauseMs);
    return baselines.every(hasPaused);
  });

/** The logs of one workload, and the baselines that they are compared with. */
interface Compared {
  readonly workload: WorkloadRef;
  readonly logs: readonly RunLog[];
  readonly baselines: readonly RunLog[];
  /** The earliest time at which the fault may have begun. */
  readonly sinceMs: UnixMs;
  readonly onsetMs: UnixMs;
}

const podsOf = (logs: readonly RunLog[]) => [
  ...new Map(logs.map(({ pod }) => [pod.uid, pod])).values(),
];

/** Returns whether an error is so rare that a short baseline may lack it by chance. */
const mayBeChance = (
  { logs, baselines, sinceMs }: Compared,
  container: string,
  count: number,
): boolean => {
  const sumOf = (all: readonly RunLog[], covered: typeof coveredAfter): number =>
    all
      .filter((log) => log.container === container)
      .reduce((sum, log) => sum + Math.max(0, covered(log, sinceMs)), 0);
  const afterMs = sumOf(logs, coveredAfter);
  const shareAfter = afterMs / (afterMs + sumOf(baselines, coveredBefore));
  // The probability that all records of an evenly spread error fall into the time of the fault.
  return shareAfter ** count > MAX_CHANCE;
};

const sourceOf = (
  occurrences: readonly Occurrence[],
  { isState }: SampledError,
): ErrorClue['source'] => {
  if (occurrences.some(explainsExit)) return 'Crash';
  return isState ? 'State' : 'Log';
};

/** Makes the clue for one error of one container, across all pods; `undefined`: the error is as usual. */
const clueOf = (occurrences: readonly Occurrence[], compared: Compared): ErrorClue | undefined => {
  const { workload, sinceMs, onsetMs } = compared;
  const { error, log: firstLog } = occurrences[0] as Occurrence;
  const { container } = firstLog;
  const { key, classes, quote, textWithData, host, port, path } = error;
  const baselines = compared.baselines.filter((each) => each.container === container);
  const rateOf = ({ log, times }: Occurrence): number => {
    // A few records are averaged over a longer time: one record in a run of a second is not sixty a minute.
    const shortestMs =
      times.length < MIN_RECORDS ? MIN_SPAN_MS.fewRecords : MIN_SPAN_MS.manyRecords;
    return (MINUTE_MS * times.length) / Math.max(coveredAfter(log, sinceMs), shortestMs);
  };
  // The rates during and before the fault. `before` is 0 if the error is new, and `null` if that is not known.
  const after = Math.max(...occurrences.map(rateOf));
  const before = usualRate(baselines, key, after, sinceMs);
  const hasRisen = occurrences.some(
    (each) => each.times.length >= MIN_RECORDS && rateOf(each) >= RISE_FACTOR * (before ?? 0),
  );
  const isAsUsual = before && !hasRisen && !hasReturned(occurrences, baselines, sinceMs);
  if (isAsUsual) return undefined;

  const times = occurrences.flatMap((each) => each.times);
  const firstMs = Math.min(...times);
  // A pod is clean if its log is complete, and long enough that the error should have appeared in it.
  const hasShownAbsence = (log: RunLog): boolean =>
    log.container === container &&
    log.part === 'Tail' &&
    !log.isPartial &&
    (coveredAfter(log, firstMs) * after) / MINUTE_MS >= MIN_EXPECTED;
  const affected = occurrences.filter(
    (each) => !hasRisen || rateOf(each) >= AFFECTED_FACTOR * (before ?? 0),
  );
  return {
    type: 'Error',
    workload,
    source: sourceOf(occurrences, error),
    container,
    classes,
    quote,
    textWithData,
    host,
    port,
    path,
    pods: podsOf(affected.map(({ log }) => log)),
    cleanPods: podsOf(compared.logs.filter(hasShownAbsence)),
    perMinute: {
      // A rare error that is missing from a short baseline is not known to be new.
      before: before === 0 && mayBeChance(compared, container, times.length) ? null : before,
      after,
    },
    count: times.length,
    firstMs,
    lastMs: Math.max(...times),
    continues: occurrences.some(continues),
    survivesRestart: affected.some((each) => each.log.startedMs > onsetMs && continues(each)),
  };
};

/** The criteria by which clues are sorted, the most important first. A higher value ranks first. */
const RANKS: readonly ((clue: ErrorClue) => number | boolean)[] = [
  (clue) => clue.continues,
  // The cause of a crash, or a reported state, says more than an ordinary line.
  ({ source }) => source !== 'Log',
  // It is known to be new or more frequent.
  ({ perMinute }) => perMinute.before !== null,
  ({ count }) => count >= MIN_RECORDS,
  ({ classes }) => classes.length > 0,
  // Of the errors before a crash the last matters most, and of the others the most frequent.
  ({ source, count, lastMs }) => (source === 'Crash' ? lastMs : count),
  ({ lastMs }) => lastMs,
];

const mostRelevantFirst = (a: ErrorClue, b: ErrorClue): number => {
  for (const rank of RANKS) {
    const difference = Number(rank(b)) - Number(rank(a));
    if (difference) return difference;
  }
  return 0;
};

/** Returns the clues for the errors that came with the fault, the most relevant first. */
export const newErrors = (compared: Compared): readonly ErrorClue[] => {
  const duringFault = compared.logs.flatMap((log) =>
    log.errors.toReversed().flatMap((error) => {
      const fromMs = healthyUntil(log, compared.sinceMs);
      const times = timesIn(log, error.key).filter((ms) => ms >= fromMs);
      return times.length > 0 ? { log, error, times } : [];
    }),
  );
  const byError = Map.groupBy(duringFault, ({ log, error }) => `${log.container} ${error.key}`);
  const clues = [...byError.values()]
    .flatMap((occurrences) => clueOf(occurrences, compared) ?? [])
    .sort(mostRelevantFirst);
  return clues.slice(0, MAX.clues).map((clue) => {
    // Replicas can word one failure differently, for example with their own names. A pod with a
    // similar error is therefore not clean.
    const alike = clues.filter(
      (each) => each === clue || (each.continues && each.classes[0] === clue.classes[0]),
    );
    const failing = new Set(alike.flatMap(({ pods }) => pods.map(({ uid }) => uid)));
    return { ...clue, cleanPods: clue.cleanPods.filter(({ uid }) => !failing.has(uid)) };
  });
};

/** Finds the most relevant new 5xx status in the access logs, by treating each status as an error. */
export const newResponses = ({ logs, baselines, ...rest }: Compared): readonly ResponseClue[] => {
  const asErrors = (all: readonly RunLog[]): readonly RunLog[] =>
    all.map((log) => ({
      ...log,
      // A failed request never explains an exit, so the log is relabelled: only a `Crash` log is searched for such a
      // cause.
      part: log.part === 'Crash' ? 'Killed' : log.part,
      isPartial: false,
      errors: log.failures.map(({ status, times }) => ({
        key: `${status}`,
        quote: `${status}`,
        classes: [],
        times,
      })),
    }));
  return newErrors({ ...rest, logs: asErrors(logs), baselines: asErrors(baselines) })
    .filter(({ count }) => count >= MIN_RECORDS)
    .slice(0, 1)
    .map(({ workload, quote, pods, cleanPods, count, continues: goesOn, lastMs }) => ({
      type: 'Responses',
      workload,
      status: Number(quote),
      pods,
      cleanPods,
      count,
      continues: goesOn,
      lastMs,
    }));
};
