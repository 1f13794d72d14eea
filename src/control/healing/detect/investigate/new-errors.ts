// SPDX-License-Identifier: Apache-2.0
/** Healthy programs log errors too. This compares logs with the time before a fault, and with each other. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { ErrorClue, ResponseClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { SampledError } from './log-sample.ts';
import type { RunLog } from './pod-logs.ts';

const MINUTE_MS = 60_000;
const BASELINE_MS = 30 * MINUTE_MS;
/** A usual error must become this many times as frequent, in at least `MIN_RECORDS`. */
const RISE = 4;
const MIN_RECORDS = 5;
/** A short log shows that an error is absent only if it would have had this many. */
const MIN_EXPECTED = 3;
const MAX_CHANCE = 0.03;
/** An exit is explained by the last few errors, if they came just before it. */
const LAST_WORDS = { errors: 3, ms: 15_000 } as const;
const MAX = { clues: 4, baselines: 12 } as const;

const timesIn = ({ errors, toMs }: RunLog, key: string): readonly UnixMs[] =>
  errors.find((each) => each.key === key)?.times.filter((ms) => ms <= toMs) ?? [];

/** The end of a run that crashed was not healthy, even if it came before the onset. */
const healthyUntil = ({ part, toMs }: RunLog, sinceMs: UnixMs): UnixMs =>
  part === 'Crash' ? Math.min(sinceMs, toMs - LAST_WORDS.ms) : sinceMs;

const coveredBefore = (log: RunLog, sinceMs: UnixMs): number =>
  Math.min(log.toMs, healthyUntil(log, sinceMs)) - Math.max(log.fromMs, sinceMs - BASELINE_MS);

const coveredAfter = ({ fromMs, toMs }: RunLog, sinceMs: UnixMs): number =>
  toMs - Math.max(fromMs, sinceMs);

/** Picks the log of each container that covers most of the time before. */
export const baselinesIn = (logs: readonly RunLog[], sinceMs: UnixMs): readonly RunLog[] => {
  const longestFirst = logs
    .filter((each) => coveredBefore(each, sinceMs) > 0)
    .sort((a, b) => coveredBefore(b, sinceMs) - coveredBefore(a, sinceMs));
  return [...Map.groupBy(longestFirst, ({ pod, container }) => `${pod.uid}/${container}`).values()]
    .flatMap((same) => same.slice(0, 1))
    .slice(0, MAX.baselines);
};

interface Seen {
  readonly log: RunLog;
  readonly error: SampledError;
  /** Since the fault began; not empty. */
  readonly times: readonly UnixMs[];
}

const isLastWord = ({ log, error, times }: Seen): boolean =>
  log.part === 'Crash' &&
  log.errors.slice(-LAST_WORDS.errors).includes(error) &&
  (log.toMs - Math.max(...times) < LAST_WORDS.ms ||
    (!log.hasRecovered && error === log.errors.at(-1)));

const continues = (seen: Seen): boolean => {
  const { log, times } = seen;
  if (isLastWord(seen)) return !log.hasRecovered;
  if (seen.error.isState) return log.part === 'Early' || log.part === 'Tail';
  if (log.part === 'Early' || times.length < 2) return false;
  const [firstMs, lastMs] = [Math.min(...times), Math.max(...times)];
  return log.toMs - lastMs <= Math.max(10_000, (4 * (lastMs - firstMs)) / (times.length - 1));
};

/** The highest rate of any pod counts, because a leader logs what its followers do not. `null`: not known. */
const usualRate = (baselines: readonly RunLog[], key: string, after: number, sinceMs: UnixMs) => {
  const rates = baselines.flatMap((log) => {
    const minutes = coveredBefore(log, sinceMs) / MINUTE_MS;
    const times = timesIn(log, key).filter(
      (ms) => ms < healthyUntil(log, sinceMs) && ms >= sinceMs - BASELINE_MS,
    );
    // An error that was kept has all its times.
    const isComplete = !log.isPartial || log.errors.some((each) => each.key === key);
    const showsAbsence = isComplete && (minutes >= 1 || minutes * after >= MIN_EXPECTED);
    if (times.length === 0) return showsAbsence ? 0 : [];
    // The log may have been rotated, or the traffic have begun, just before the first one.
    const spanMs = Math.max(4 * MINUTE_MS, Math.min(log.toMs, sinceMs) - Math.min(...times));
    return times.length / Math.min(minutes, spanMs / MINUTE_MS);
  });
  return rates.length === 0 ? null : Math.max(...rates);
};

/** A steady error follows a long pause: the earlier records belong to a start, or to another fault. */
const hasReturned = (same: readonly Seen[], baselines: readonly RunLog[], sinceMs: UnixMs) =>
  same.some(({ error: { key }, times }) => {
    const [firstMs, { size }] = [
      Math.min(...times),
      new Set(times.map((ms) => Math.floor(ms / 1_000))),
    ];
    const pauseMs = Math.max(MINUTE_MS, (20 * (Math.max(...times) - firstMs)) / size);
    const hasPaused = (log: RunLog): boolean =>
      timesIn(log, key).every((ms) => ms >= sinceMs || ms < Math.min(log.toMs, firstMs) - pauseMs);
    return size >= 2 * MIN_RECORDS && baselines.every(hasPaused);
  });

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

/** A rare harmless error can miss a short baseline by chance. */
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
  return (afterMs / (afterMs + sumOf(baselines, coveredBefore))) ** count > MAX_CHANCE;
};

const clueOf = (same: readonly Seen[], compared: Compared): ErrorClue | undefined => {
  const { workload, sinceMs, onsetMs } = compared;
  const {
    error,
    log: { container },
  } = same[0] as Seen;
  const { key, classes, quote, textWithData, host, port, path } = error;
  const baselines = compared.baselines.filter((each) => each.container === container);
  // One record in a run of a second is not sixty a minute.
  const rateOf = ({ log, times: { length } }: Seen): number =>
    (MINUTE_MS * length) /
    Math.max(coveredAfter(log, sinceMs), length < MIN_RECORDS ? MINUTE_MS : 100);
  const after = Math.max(...same.map(rateOf));
  const before = usualRate(baselines, key, after, sinceMs);
  const hasRisen = same.some(
    (each) => each.times.length >= MIN_RECORDS && rateOf(each) >= RISE * (before ?? 0),
  );
  if (before && !hasRisen && !hasReturned(same, baselines, sinceMs)) return undefined;
  const times = same.flatMap((each) => each.times);
  const firstMs = Math.min(...times);
  const hasShownAbsence = (log: RunLog): boolean =>
    log.container === container &&
    log.part === 'Tail' &&
    !log.isPartial &&
    (coveredAfter(log, firstMs) * after) / MINUTE_MS >= MIN_EXPECTED;
  const affected = same.filter((each) => !hasRisen || rateOf(each) >= 2 * (before ?? 0));
  return {
    type: 'Error',
    workload,
    source: same.some(isLastWord) ? 'Crash' : error.isState ? 'State' : 'Log',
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
      before: before === 0 && mayBeChance(compared, container, times.length) ? null : before,
      after,
    },
    count: times.length,
    firstMs,
    lastMs: Math.max(...times),
    continues: same.some(continues),
    survivesRestart: affected.some((each) => each.log.startedMs > onsetMs && continues(each)),
  };
};

const RANKS: readonly ((clue: ErrorClue) => number | boolean)[] = [
  ({ continues: goesOn }) => goesOn,
  ({ source }) => source !== 'Log',
  ({ perMinute }) => perMinute.before !== null,
  ({ count }) => count >= MIN_RECORDS,
  ({ classes }) => classes.length > 0,
  ({ source, count, lastMs }) => (source === 'Crash' ? lastMs : count),
  ({ lastMs }) => lastMs,
];

const mostTellingFirst = (a: ErrorClue, b: ErrorClue): number =>
  RANKS.map((rank) => Number(rank(b)) - Number(rank(a))).find(Boolean) ?? 0;

export const newErrors = (compared: Compared): readonly ErrorClue[] => {
  const seen = compared.logs.flatMap((log) =>
    log.errors.toReversed().flatMap((error) => {
      const fromMs = healthyUntil(log, compared.sinceMs);
      const times = timesIn(log, error.key).filter((ms) => ms >= fromMs);
      return times.length > 0 ? { log, error, times } : [];
    }),
  );
  const clues = [...Map.groupBy(seen, ({ log, error }) => `${log.container} ${error.key}`).values()]
    .flatMap((same) => clueOf(same, compared) ?? [])
    .sort(mostTellingFirst);
  return clues.slice(0, MAX.clues).map((clue) => {
    // Replicas can word one failure differently, for example with their own names.
    const alike = clues.filter(
      (each) => each === clue || (each.continues && each.classes[0] === clue.classes[0]),
    );
    const failing = new Set(alike.flatMap(({ pods }) => pods.map(({ uid }) => uid)));
    return { ...clue, cleanPods: clue.cleanPods.filter(({ uid }) => !failing.has(uid)) };
  });
};

/** Compares failed requests as if each status were an error, and returns the most frequent. */
export const newResponses = ({ logs, baselines, ...rest }: Compared): readonly ResponseClue[] => {
  const asErrors = (all: readonly RunLog[]): readonly RunLog[] =>
    all.map((log) => ({
      ...log,
      // A response is nobody's last word.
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
