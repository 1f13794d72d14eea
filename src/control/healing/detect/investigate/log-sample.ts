// SPDX-License-Identifier: Apache-2.0
/** Reduces a part of a log to its distinct errors and their times. The text itself is not kept. Pure. */

import { LOG_PART, type LogRequest, textOfError } from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { type LoggedError, readLog } from '../../../../base/domain/telemetry/logs/records.ts';

/** Of the most frequent errors, and again of the newest. */
const MAX_ERRORS = 12;
const RECENT_RECORDS = 20;
/** The kubelet's default. */
const ROTATION_BYTES = 10 * 2 ** 20;

export interface SampledError extends Omit<LoggedError, 'atMs'> {
  readonly times: readonly UnixMs[];
}

export interface LogSample {
  /** The time that it covers. `-Infinity`: since the container started. */
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** Of its first line. */
  readonly firstMs: UnixMs;
  /** How long a file takes to fill at its rate. */
  readonly rotationMs: number;
  /** Ordered by their last record. */
  readonly errors: readonly SampledError[];
  /** The times of the access lines with each status from 500 up. */
  readonly failures: readonly { readonly status: number; readonly times: readonly UnixMs[] }[];
  /** It had more errors than were kept, so one that is missing may have been logged. */
  readonly isPartial: boolean;
  /** It was saved without timestamps, so it shows nothing about the time before. */
  readonly isUndated?: true;
}

const timeOf = (line = ''): UnixMs | undefined =>
  Date.parse(/^\d{4}-\d\d-\d\dT\S+/.exec(line)?.[0] ?? '') || undefined;

/** Records of one kind may differ in a name, as refused logins do. The oldest may then be a usual one. */
const typicalOf = (newestFirst: readonly LoggedError[]): LoggedError => {
  const [commonest = []] = [
    ...Map.groupBy(newestFirst.slice(0, RECENT_RECORDS), textOfError).values(),
  ].sort((a, b) => b.length - a.length);
  return (commonest.length > 1 ? commonest : newestFirst).at(-1) as LoggedError;
};

export const sampleOf = (log: string, { sinceMs }: LogRequest, nowMs: UnixMs): LogSample => {
  const isCut = Buffer.byteLength(log) >= LOG_PART.bytes;
  // A line that is cut may have lost what a secret is recognized by.
  const text = isCut ? log.slice(0, log.lastIndexOf('\n') + 1) : log;
  const lines = text.trimEnd().split('\n');
  const [firstMs = nowMs, lastMs = nowMs] = [timeOf(lines[0]), timeOf(lines.at(-1))];
  const { errors: all, states, failures } = readLog(text);
  const newestFirst = [...Map.groupBy(all.toReversed(), ({ key }) => key).values()];
  const frequent = newestFirst.toSorted((a, b) => b.length - a.length).slice(0, MAX_ERRORS);
  const kept = newestFirst.filter((same, index) => index < MAX_ERRORS || frequent.includes(same));
  const errors = [...states.map((each) => [each]), ...kept.reverse()].map((same) => ({
    ...typicalOf(same),
    times: same.map(({ atMs = lastMs }) => atMs).sort((a, b) => a - b),
  }));
  const isQuiet = !isCut && lines.length < LOG_PART.lines;
  return {
    fromMs: sinceMs ?? (isQuiet ? -Infinity : firstMs),
    firstMs,
    rotationMs:
      (ROTATION_BYTES * Math.max(1_000, (isCut ? lastMs : nowMs) - firstMs)) / text.length,
    toMs: isCut ? lastMs : Math.max(lastMs, nowMs),
    // Parts of a string keep all of it in memory.
    errors: structuredClone(errors),
    failures: [...Map.groupBy(failures, ({ status }) => status)].map(([status, same]) => ({
      status,
      times: same.map(({ atMs = lastMs }) => atMs),
    })),
    isPartial: kept.length < newestFirst.length,
  };
};
