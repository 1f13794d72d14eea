// SPDX-License-Identifier: Apache-2.0
/** The templates of what each party logs, and when each came. No line is kept. Bounded. */
import type { UnixMs } from '../../domain/clock.ts';
import type { LogLevel } from '../../domain/telemetry.ts';
import { SLOT_MS } from '../../theory/inference/shift.ts';
import { IDLE_MS, type KnownParty } from '../flows/parties.ts';
import type { Witness } from '../flows/signals.ts';
import { FairRoom } from '../traces/fair-room.ts';
import { isAlike, merged, wordsOf } from './template.ts';

const ROOM = { all: 8_192, ofLevel: 64 };
/** After so many slots in which its party was heard without it, a template comes anew. */
const PAUSE_SLOTS = 60;
/** Longer than a week, so that a weekly job is known. */
const FORGET_MS = 8 * 86_400_000;
const WITNESSES = 5;

/** Lines of one template without a long pause. */
export interface Run {
  /** Slots before it in which the party was heard without this template. */
  readonly quietSlots: number;
  /** By the party's count of slots. */
  readonly fromSlot: number;
  toSlot: number;
  readonly fromMs: UnixMs;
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

const runFrom = (fromMs: UnixMs, fromSlot: number, lastSlot: number): Run => ({
  quietSlots: fromSlot - lastSlot - 1,
  fromSlot,
  toSlot: fromSlot,
  fromMs,
  toMs: fromMs,
  lines: 0,
  times: 1,
  witnesses: [],
});

/** See the top of this file. */
export class LogPatterns {
  readonly books = new Map<KnownParty, LogBook>();
  readonly #room = new FairRoom(ROOM.all);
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
    const { toSlot } = pattern.run;
    if (book.slots - toSlot > PAUSE_SLOTS) pattern.run = runFrom(timeMs, book.slots, toSlot);
    const { run } = pattern;
    if (book.slots > run.toSlot) run.times += 1;
    run.toSlot = book.slots;
    run.toMs = Math.max(run.toMs, timeMs);
    run.lines += 1;
    run.witnesses = [...run.witnesses, witness].slice(-WITNESSES);
    return pattern;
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
      if (isGone) this.books.delete(party);
    }
  }
}
