// SPDX-License-Identifier: Apache-2.0
/** The templates of what each party logs, and when each came. No line is kept. Bounded. */
import type { UnixMs } from '../../../base/domain/clock.ts';
import type { LogLevel } from '../../../base/domain/telemetry.ts';
import {
  ESTABLISHED,
  evidenceOfChange,
  isRaised,
  SLOT_EVIDENCE,
  SLOT_MS,
} from '../../../theory/inference/shift.ts';
import { Quota } from '../../core/sender-quota.ts';
import { IDLE_MS, type KnownParty } from '../parties.ts';
import type { Witness } from '../signals.ts';
import { isAlike, merged, wordsOf } from './template.ts';

const ROOM = { all: 8_192, ofLevel: 64 };
/** A run ends when its party is heard without it for so many of its usual distances; a single line after these slots. */
const PAUSE = { distances: 4, slots: 12 };
/** Longer than a week, so that a weekly job is known. */
const FORGET_MS = 8 * 86_400_000;
const WITNESSES = 5;

/** Lines of one template without a long pause. */
export interface Run {
  /** Slots with a line before it, but for those of faults. */
  readonly usualTimes: number;
  /** By the party's count of slots. */
  readonly fromSlot: number;
  toSlot: number;
  readonly fromMs: UnixMs;
  /** Of a run that began before the process did. */
  onsetMs?: UnixMs | undefined;
  toMs: UnixMs;
  lines: number;
  /** Slots of 5 s with a line. */
  times: number;
  /** Of the newest lines. */
  witnesses: readonly Witness[];
}

/** One template. */
export interface LogPattern {
  readonly level: LogLevel;
  /** As its first line had it: stays the same. */
  readonly name: string;
  words: readonly string[];
  readonly firstMs: UnixMs;
  /** The newest. */
  run: Run;
}

/** What one party has logged. */
export interface LogBook {
  /** Slots of 5 s with a line or a span. Time in which nothing is heard shows the absence of no template. */
  slots: number;
  readonly sinceMs: UnixMs;
  newestMs: UnixMs;
  /** When a warning or an error last found no room; `null`: never. */
  fullMs: UnixMs | null;
  patterns: LogPattern[];
}

/** A book as plain data. No run goes on in it: only new lines can show a fault. */
export interface SavedLogBook extends Pick<LogBook, 'slots' | 'sinceMs' | 'newestMs'> {
  readonly hasLogged: boolean;
  readonly patterns: readonly (Omit<LogPattern, 'run'> &
    Pick<Run, 'usualTimes' | 'toMs' | 'onsetMs'>)[];
}

const runFrom = (fromMs: UnixMs, fromSlot: number, usualTimes: number): Run => ({
  usualTimes,
  fromSlot,
  toSlot: fromSlot,
  fromMs,
  toMs: fromMs,
  lines: 0,
  times: 1,
  witnesses: [],
});

/** False when a run has ended. */
export const isGoingOn = ({ fromSlot, toSlot, times }: Run, { slots }: LogBook): boolean =>
  slots - toSlot <
  (times === 1 ? PAUSE.slots : (PAUSE.distances * (toSlot - fromSlot)) / (times - 1));

/** In nats, against a template that has always come so often. */
export const evidenceOfRun = ({ usualTimes, fromSlot, toSlot, times }: Run): number => {
  const before = { count: fromSlot - 1, odd: usualTimes };
  const since = { count: toSlot - fromSlot + 1, odd: times };
  return isRaised(since, before)
    ? Math.min(times * SLOT_EVIDENCE, evidenceOfChange(before, since))
    : 0;
};

/** Slots with a line up to the end of a run, but for those of faults. */
const usualTimesAfter = (run: Run): number =>
  run.usualTimes + (evidenceOfRun(run) >= ESTABLISHED ? 0 : run.times);

/** A restored run has no lines. One that soon follows it keeps its onset. */
const runAfter = (before: Run, { slots }: LogBook, timeMs: UnixMs): Run => {
  const run = runFrom(timeMs, slots, usualTimesAfter(before));
  const isResumed = before.lines === 0 && slots - before.toSlot < 2 * PAUSE.slots;
  return isResumed ? { ...run, onsetMs: before.onsetMs } : run;
};

export class LogPatterns {
  readonly books = new Map<KnownParty, LogBook>();
  /** Of workloads that have logged, by their uids. */
  readonly ofWorkloads = new Map<string, LogBook>();
  readonly #room = new Quota(ROOM.all);
  /** Lines whose template found no room. */
  overflows = 0;

  /** Notes that a party is at work. */
  hear(party: KnownParty, timeMs: UnixMs): LogBook {
    const book = this.books.get(party) ?? {
      slots: 1,
      sinceMs: timeMs,
      newestMs: timeMs,
      fullMs: null,
      patterns: [],
    };
    if (Math.floor(timeMs / SLOT_MS) > Math.floor(book.newestMs / SLOT_MS)) book.slots += 1;
    book.newestMs = Math.max(book.newestMs, timeMs);
    this.books.set(party, book);
    return book;
  }

  /** Notes that a party logs. */
  hearLine(party: KnownParty, timeMs: UnixMs): void {
    const book = this.hear(party, timeMs);
    if (party.workload !== null) this.ofWorkloads.set(party.workload.uid, book);
  }

  /** Counts a line. @returns its template; `null`: there is no room */
  add(party: KnownParty, level: LogLevel, line: string, witness: Witness): LogPattern | null {
    const { timeMs } = witness;
    const book = this.hear(party, timeMs);
    const words = wordsOf(line);
    const ofLevel = book.patterns.filter((each) => each.level === level);
    let pattern = ofLevel.find((each) => isAlike(each.words, words));
    if (pattern === undefined) {
      if (ofLevel.length >= ROOM.ofLevel || !this.#room.has(party)) {
        this.overflows += 1;
        if (level !== 'info') book.fullMs = timeMs;
        return null;
      }
      this.#room.take(party);
      const run = runFrom(timeMs, book.slots, 0);
      pattern = { level, name: words.join(' '), words, firstMs: timeMs, run };
      book.patterns.push(pattern);
    }
    pattern.words = merged(pattern.words, words);
    if (!isGoingOn(pattern.run, book)) pattern.run = runAfter(pattern.run, book, timeMs);
    const { run } = pattern;
    if (book.slots > run.toSlot) run.times += 1;
    run.toSlot = book.slots;
    run.toMs = Math.max(run.toMs, timeMs);
    run.lines += 1;
    run.witnesses = [...run.witnesses, witness].slice(-WITNESSES);
    return pattern;
  }

  save(party: KnownParty): SavedLogBook | undefined {
    const book = this.books.get(party);
    if (book === undefined) return undefined;
    const patterns = book.patterns.map(({ run, ...pattern }) => ({
      ...pattern,
      usualTimes: usualTimesAfter(run),
      toMs: run.toMs,
      onsetMs: isGoingOn(run, book) ? (run.onsetMs ?? run.fromMs) : undefined,
    }));
    const { slots, sinceMs, newestMs } = book;
    const hasLogged = this.ofWorkloads.has(party.workload?.uid ?? '');
    return { slots, sinceMs, newestMs, hasLogged, patterns };
  }

  /** Replaces the book of a party. */
  restore(party: KnownParty, { hasLogged, patterns, ...saved }: SavedLogBook): void {
    for (const _ of this.books.get(party)?.patterns ?? []) this.#room.giveBack(party);
    const book: LogBook = { ...saved, fullMs: null, patterns: [] };
    for (const { usualTimes, toMs, onsetMs, ...pattern } of patterns) {
      if (!this.#room.has(party)) break;
      this.#room.take(party);
      // A run of one line that has ended, and counts itself when the next begins.
      const run = runFrom(toMs, book.slots - PAUSE.slots, Math.max(0, usualTimes - 1));
      book.patterns.push({ ...pattern, run: { ...run, onsetMs } });
    }
    this.books.set(party, book);
    const uid = party.workload?.uid;
    if (uid !== undefined && (hasLogged || this.ofWorkloads.has(uid)))
      this.ofWorkloads.set(uid, book);
  }

  /** Forgets old templates, and those of parties that are forgotten. */
  expire(nowMs: UnixMs): void {
    for (const [party, book] of this.books) {
      const isGone = nowMs - party.seenMs >= IDLE_MS;
      const kept = book.patterns.filter(
        ({ run, level }) => !isGone && nowMs - run.toMs < (level === 'info' ? IDLE_MS : FORGET_MS),
      );
      for (let left = book.patterns.length; left > kept.length; left -= 1)
        this.#room.giveBack(party);
      book.patterns = kept;
      if (!isGone) continue;
      this.books.delete(party);
      this.ofWorkloads.delete(party.workload?.uid ?? '');
    }
  }
}
