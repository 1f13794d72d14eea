// SPDX-License-Identifier: Apache-2.0
/**
 * Reduces a part of a log to the signs of work in it. A worker that stops seldom logs an error, and may go on with its
 * other queues or its heartbeat. So lines are grouped into *kinds*, by the words that stay the same, and followed into
 * *jobs*, by the id that they share. Nothing here is ever shown.
 */

import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';

export interface DatedLine {
  readonly atMs: UnixMs;
  readonly text: string;
}

export interface LineKind {
  /** Empty for the kind that all lines belong to. */
  readonly key: string;
  readonly isWarning: boolean;
  /** The seconds in which it was logged, in order. */
  readonly times: readonly UnixMs[];
}

export interface WorkSample {
  readonly kinds: readonly LineKind[];
  /** A kind that is missing may have been logged in this many seconds, since only the commonest are kept. */
  readonly droppedSeconds: number;
  /** The jobs that took long, or still have no end. */
  readonly longJobs: readonly { readonly fromMs: UnixMs; readonly toMs: UnixMs }[];
  /** When it announced a pause that it has not ended. */
  readonly pausedMs?: UnixMs | undefined;
  /** When it announced that it leaves a queue, unless it has joined one since. */
  readonly leftQueueMs?: UnixMs | undefined;
}

const MAX = { kinds: 24, words: 16, characters: 400, longJobs: 8 } as const;
const LONG_JOB_MS = 10_000;
/** Behind a long job, a worker may fetch many more than it has finished in the part that was read. */
const OPEN_RATIO = 0.1;

/** Words that differ between lines of one kind: those with a digit, hexadecimal ids, and parts of a date. */
const VARIES =
  /\d|^[a-f-]{8,}$|^(?:mon|tue|wed|thu|fri|sat|sun|jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec|am|pm)$/i;
/** A UUID, a long hexadecimal id, or the number of a job or task, as in `job 17`, `Job #17` or `"jobId":"17"`. */
const IDS =
  /\b[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}\b|\b[\da-f]{16,40}\b|(?<=\b(?:job|task)(?:[ _-]?id)?["']?[ =:#]{1,3}["']?)\d+\b/gi;
const WARNING = /\bWARN(?:ING)?\b|level["']?[=:] ?["']?warn/;
const PAUSE =
  /\b(?:paused|pausing|quieting|rate[ -]limited|no longer accepting new work)\b(?!["']?[=:] ?false)/i;
const RESUME = /\b(?:resum(?:ed|ing)|unpaus(?:ed|ing))\b/i;
const LEAVE = /\b(?:cancell?ing|unsubscrib(?:ed|ing) from) (?:queue|topic)\b/i;
const JOIN = /\b(?:started consuming|subscrib(?:ed|ing) to)\b/i;

const keyOf = (text: string): string =>
  (text.match(/[\p{L}\d][\p{L}\d_.-]*/gu) ?? [])
    .filter((word) => !VARIES.test(word))
    .slice(0, MAX.words)
    .join(' ');

type KeyedLine = DatedLine & { readonly key: string };

const kindOf = (key: string, lines: readonly KeyedLine[]): LineKind => ({
  key,
  isWarning: key !== '' && WARNING.test(lines[0]?.text ?? ''),
  times: [...new Set(lines.map(({ atMs }) => 1_000 * Math.floor(atMs / 1_000)))],
});

/** Groups lines by their first id. One that most lines have is that of the process. */
const jobsIn = (lines: readonly KeyedLine[]): readonly (readonly KeyedLine[])[] => {
  const ids = lines.map(({ text }) => text.match(IDS) ?? []);
  const linesOf = Map.groupBy(ids.flat(), (id) => id);
  const namesJob = (id: string) => 2 * (linesOf.get(id)?.length ?? 0) <= lines.length;
  const jobs: KeyedLine[][] = [];
  const newest = new Map<string, KeyedLine[]>();
  for (const [index, line] of lines.entries()) {
    const id = ids[index]?.find(namesJob);
    if (id === undefined) continue;
    const job = newest.get(id);
    // An id is used again for a retry, or once a broker has lost its data.
    const beginsAgain = job?.[0]?.key === line.key && job.at(-1)?.key !== line.key;
    if (job && !beginsAgain) job.push(line);
    else {
      const next = [line];
      jobs.push(next);
      newest.set(id, next);
    }
  }
  return jobs;
};

/**
 * A job is open if its last line is of a kind that more lines follow in other jobs. It no longer counts once a
 * later job has finished: it then holds nothing up, or was lost with a connection.
 */
const longJobsIn = (lines: readonly KeyedLine[], endMs: UnixMs): WorkSample['longJobs'] => {
  const jobs = jobsIn(lines);
  const followed = Map.groupBy(
    jobs.flatMap((job) => job.slice(0, -1)),
    ({ key }) => key,
  );
  const last = Map.groupBy(
    jobs.flatMap((job) => job.slice(-1)),
    ({ key }) => key,
  );
  const spans = jobs.map((job) => {
    const { key, atMs: toMs } = job.at(-1) as KeyedLine;
    const isOpen = (followed.get(key)?.length ?? 0) >= OPEN_RATIO * (last.get(key)?.length ?? 0);
    return { fromMs: job[0]?.atMs ?? toMs, toMs, isOpen, isWhole: job.length > 1 && !isOpen };
  });
  const lastFinished = spans.findLastIndex(({ isWhole }) => isWhole);
  const long = spans
    .filter(({ isOpen }, index) => !isOpen || index > lastFinished)
    .map(({ fromMs, toMs, isOpen }) => ({ fromMs, toMs: isOpen ? endMs : toMs }))
    .filter(({ fromMs, toMs }) => toMs - fromMs >= LONG_JOB_MS)
    .sort((a, b) => a.toMs - b.toMs);
  // The oldest show whether long jobs are usual, and the newest whether one runs now.
  return long.filter((_, at) => Math.min(at, long.length - 1 - at) < MAX.longJobs / 2);
};

/** @param endMs the time up to which the lines are complete */
export const workSampleOf = (dated: readonly DatedLine[], endMs: UnixMs): WorkSample => {
  // An indented line continues another.
  const lines = dated
    .filter(({ text }) => /^\S/.test(text))
    .map(({ atMs, text }) => ({ atMs, text: text.slice(0, MAX.characters) }))
    .map((line) => ({ ...line, key: keyOf(line.text) }));
  const kinds = [...Map.groupBy(lines, ({ key }) => key)]
    .filter(([key]) => key !== '')
    .map(([key, same]) => kindOf(key, same))
    .sort((a, b) => b.times.length - a.times.length);
  const announced = lines.findLast(({ text }) => PAUSE.test(text) || RESUME.test(text));
  const moved = lines.findLast(({ text }) => LEAVE.test(text) || JOIN.test(text));
  return {
    leftQueueMs: moved && LEAVE.test(moved.text) ? moved.atMs : undefined,
    kinds: [kindOf('', lines), ...kinds.slice(0, MAX.kinds)],
    droppedSeconds: kinds[MAX.kinds]?.times.length ?? 0,
    longJobs: longJobsIn(lines, endMs),
    pausedMs: announced && !RESUME.test(announced.text) ? announced.atMs : undefined,
  };
};
