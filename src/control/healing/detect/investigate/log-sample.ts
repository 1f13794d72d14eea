// SPDX-License-Identifier: Apache-2.0
/** Reduces a part of a log to its distinct errors and their times. The text of the log is not kept. */

import {
  EARLIER_LINES,
  LOG_PART,
  type LogRequest,
  textOfError,
} from '../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { type LoggedError, readLog } from '../../../../base/domain/telemetry/logs/records.ts';
import { type WorkSample, workSampleOf } from './workers/work-sample.ts';

/** This many of the most frequent errors are kept, and as many of the newest. */
const MAX_ERRORS = 12;
/** How many of an error's newest records are searched for the text to quote. */
const RECENT_RECORDS = 20;
/** The size at which the kubelet rotates a log file by default. */
const ROTATION_BYTES = 10 * 2 ** 20;

export interface SampledError extends Omit<LoggedError, 'atMs'> {
  readonly times: readonly UnixMs[];
}

export interface LogSample {
  /** The time that it covers. `-Infinity`: since the container started. */
  readonly fromMs: UnixMs;
  readonly toMs: UnixMs;
  /** The time of its first line. */
  readonly firstMs: UnixMs;
  /** How long a log file takes to fill at this rate of logging. */
  readonly rotationMs: number;
  /** Ordered by their last record. */
  readonly errors: readonly SampledError[];
  /** The times of the access lines with each status from 500 up. */
  readonly failures: readonly { readonly status: number; readonly times: readonly UnixMs[] }[];
  /** Missing if the log has no timestamps. */
  readonly work?: WorkSample | undefined;
  /** It had more errors than were kept, so one that is missing may have been logged. */
  readonly isPartial: boolean;
  /** It was saved without timestamps, so it shows nothing about the time before. */
  readonly isUndated?: true;
}

const timeOf = (line = ''): UnixMs | undefined =>
  Date.parse(/^\d{4}-\d\d-\d\dT\S+/.exec(line)?.[0] ?? '') || undefined;

/**
 * Picks the record to quote for an error. Its records may differ in a detail, as refused logins do in the user's name,
 * and the oldest may have nothing to do with the fault. So the text that recent records repeat most is preferred. If
 * none repeats, the oldest record is used.
 */
const typicalOf = (newestFirst: readonly LoggedError[]): LoggedError => {
  const recentByText = Map.groupBy(newestFirst.slice(0, RECENT_RECORDS), textOfError);
  const [commonest = []] = [...recentByText.values()].sort((a, b) => b.length - a.length);
  return (commonest.length > 1 ? commonest : newestFirst).at(-1) as LoggedError;
};

export const sampleOf = (part: string, { sinceMs }: LogRequest, nowMs: UnixMs): LogSample => {
  const hasEarlierLines = part.startsWith(EARLIER_LINES);
  const log = hasEarlierLines ? part.slice(EARLIER_LINES.length) : part;
  // The API server stops at the limit of bytes, so a log of that size lacks its end.
  const isCut = Buffer.byteLength(log) >= LOG_PART.bytes;
  // The last, incomplete line is dropped: a secret in it may no longer be recognized and masked.
  const text = isCut ? log.slice(0, log.lastIndexOf('\n') + 1) : log;
  const lines = text.trimEnd().split('\n');
  const firstMs = timeOf(lines[0]) ?? nowMs;
  const lastMs = timeOf(lines.at(-1)) ?? nowMs;
  const { errors: all, states, failures } = readLog(text);
  // One list of records for each distinct error.
  const newestFirst = [...Map.groupBy(all.toReversed(), ({ key }) => key).values()];
  const frequent = newestFirst.toSorted((a, b) => b.length - a.length).slice(0, MAX_ERRORS);
  const kept = newestFirst.filter(
    (records, index) => index < MAX_ERRORS || frequent.includes(records),
  );
  // A line that reports a state, rather than an event, is always kept.
  const errors = [...states.map((each) => [each]), ...kept.reverse()].map((records) => ({
    ...typicalOf(records),
    times: records.map(({ atMs = lastMs }) => atMs).sort((a, b) => a - b),
  }));
  const isWholeLog = !isCut && !hasEarlierLines && lines.length < LOG_PART.lines;
  const spanMs = Math.max(1_000, (isCut ? lastMs : nowMs) - firstMs);
  const toMs = isCut ? lastMs : Math.max(lastMs, nowMs);
  const dated = lines.flatMap((line) => {
    const atMs = timeOf(line);
    return atMs ? { atMs, text: line.slice(line.indexOf(' ') + 1) } : [];
  });
  return {
    fromMs: sinceMs ?? (isWholeLog ? -Infinity : firstMs),
    firstMs,
    rotationMs: (ROTATION_BYTES * spanMs) / text.length,
    toMs,
    // The clone frees the log: a substring keeps its whole string in memory.
    errors: structuredClone(errors),
    failures: [...Map.groupBy(failures, ({ status }) => status)].map(([status, records]) => ({
      status,
      times: records.map(({ atMs = lastMs }) => atMs),
    })),
    work: dated.length > 0 ? structuredClone(workSampleOf(dated, toMs)) : undefined,
    isPartial: kept.length < newestFirst.length,
  };
};
