// SPDX-License-Identifier: Apache-2.0
/** A bounded store of each service's log templates and when they occurred. The lines themselves are not kept. */

import type { Quote } from '../../../base/domain/diagnosis/disturbance.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { loggedErrors } from '../../../base/domain/telemetry/logs/records.ts';
import { logQuote } from '../../../base/domain/telemetry/quotation.ts';
import type { LogLevel, LogLine } from '../../../base/domain/telemetry/telemetry.ts';
import {
  ESTABLISHED,
  evidenceOfChange,
  isRaised,
  SLOT_EVIDENCE,
  SLOT_MS,
} from '../../../theory/inference/shift.ts';
import { Quota, withReserve } from '../../core/quota.ts';
import { IDLE_MS, type KnownService } from '../services.ts';
import type { ObservationSource } from '../signals.ts';
import {
  commonQuote,
  digestOf,
  isAlike,
  merged,
  nameOf,
  wordsOf,
  wordsOfFields,
} from './template.ts';

const LIMITS = { all: withReserve(8_192), ofLevel: 64 };
/** A run ends when its service is active without it for this many mean gaps; a run of one slot, after `slots`. */
const PAUSE = { distances: 4, slots: 12 };
/** Longer than a week, so that a weekly job is remembered. */
const FORGET_MS = 8 * 86_400_000;
const MAX_EXAMPLES = 5;

/** Lines of one template without a long pause. */
export interface LogRun {
  /** Slots with this template before the run, excluding those during faults. */
  readonly usualTimes: number;
  /** Counted in the service's active slots. */
  readonly fromSlot: number;
  toSlot: number;
  readonly fromMs: UnixMs;
  /** Set for a run that began before this process started. */
  onsetMs?: UnixMs | undefined;
  toMs: UnixMs;
  lines: number;
  /** Slots of 5 s with a line. */
  times: number;
  /** The newest lines, as examples. */
  witnesses: readonly ObservationSource[];
  error?: {
    readonly slot: number;
    /** What the first line of its newest slot says. */
    readonly fields: Pick<Quote, 'errors' | 'hosts'>;
    /** What the first lines of its slots have in common, without data. */
    readonly quote: string | undefined;
  };
}

export interface LogPattern {
  readonly level: LogLevel;
  /** The template of the first line, without data. It identifies the pattern. */
  readonly name: string;
  /** For matching lines. They may be data, so they are never shown, and saved only as digests. */
  words: readonly string[];
  readonly firstMs: UnixMs;
  /** The newest run. */
  run: LogRun;
}

/** The log templates of one service. */
export interface ServiceLogs {
  /** Slots of 5 s with a line or a span. Time without telemetry does not show that a template is absent. */
  slots: number;
  readonly sinceMs: UnixMs;
  newestMs: UnixMs;
  /** When a warning or an error was last dropped because of a limit; `null`: never. */
  fullMs: UnixMs | null;
  patterns: LogPattern[];
}

/** Runs are not saved as ongoing: only new lines can show a fault. */
export interface SavedServiceLogs extends Pick<ServiceLogs, 'slots' | 'sinceMs' | 'newestMs'> {
  readonly hasLogged: boolean;
  readonly patterns: readonly (Omit<LogPattern, 'run'> &
    Pick<LogRun, 'usualTimes' | 'toMs' | 'onsetMs'>)[];
}

const runFrom = (fromMs: UnixMs, fromSlot: number, usualTimes: number): LogRun => ({
  usualTimes,
  fromSlot,
  toSlot: fromSlot,
  fromMs,
  toMs: fromMs,
  lines: 0,
  times: 1,
  witnesses: [],
});

export const isRunOngoing = (
  { fromSlot, toSlot, times }: LogRun,
  { slots }: ServiceLogs,
): boolean =>
  slots - toSlot <
  (times === 1 ? PAUSE.slots : (PAUSE.distances * (toSlot - fromSlot)) / (times - 1));

/** Evidence, in nats, against the template having always been this frequent. */
export const evidenceOfRun = ({ usualTimes, fromSlot, toSlot, times }: LogRun): number => {
  const before = { count: fromSlot - 1, odd: usualTimes };
  const since = { count: toSlot - fromSlot + 1, odd: times };
  return isRaised(since, before)
    ? Math.min(times * SLOT_EVIDENCE, evidenceOfChange(before, since))
    : 0;
};

/** Slots with this template up to the end of a run, excluding those during faults. */
const usualTimesAfter = (run: LogRun): number =>
  run.usualTimes + (evidenceOfRun(run) >= ESTABLISHED ? 0 : run.times);

/** A restored run has no lines. A run that soon follows it inherits its onset. */
const runAfter = (before: LogRun, { slots }: ServiceLogs, timeMs: UnixMs): LogRun => {
  const run = runFrom(timeMs, slots, usualTimesAfter(before));
  const isResumed = before.lines === 0 && slots - before.toSlot < 2 * PAUSE.slots;
  return isResumed ? { ...run, onsetMs: before.onsetMs } : run;
};

/** Earlier releases saved templates without the error's field. Those keep their lines, or an upgrade would make them new. */
const matchOf = (
  patterns: readonly LogPattern[],
  level: LogLevel,
  line: string,
): [readonly string[], LogPattern | undefined] => {
  const find = (words: readonly string[]) => patterns.find((each) => isAlike(each.words, words));
  const whole = level === 'info' ? undefined : wordsOfFields(line);
  const found = whole && find(whole);
  if (whole && found) return [whole, found];
  const plain = wordsOf(line);
  const known = find(plain);
  return [known ? plain : (whole ?? plain), known];
};

/** Classifies the line, since a template has lost the quoted words and the host. One line of a slot is enough. */
export const classifyRun = (
  { level, run }: LogPattern,
  line: Pick<LogLine, 'text' | 'exception'>,
): void => {
  if (level === 'info' || run.error?.slot === run.toSlot) return;
  const cause = line.exception ? `\nCaused by: ${line.exception()}` : '';
  const all = loggedErrors(line.text() + cause, 'error');
  const { classes, host } = all.findLast((each) => each.classes.length > 0) ?? {};
  const [earlier, own] = [run.error?.quote, all[0]?.quote];
  const quote = earlier && own ? commonQuote(earlier, own) : own;
  const fields = { ...(classes && { errors: classes }), ...(host && { hosts: [host] }) };
  run.error = { slot: run.toSlot, fields, quote };
};

export const quoteOfPattern = ({ name, run }: LogPattern): string =>
  logQuote(run.error?.quote ?? name);

export class LogPatterns {
  readonly books = new Map<KnownService, ServiceLogs>();
  /** The entries of workloads that have logged, by UID. */
  readonly ofWorkloads = new Map<string, ServiceLogs>();
  readonly quota = new Quota(LIMITS.all);
  /** Lines whose template was dropped because of a limit. */
  overflows = 0;

  /** Records that a service is active. */
  noteActivity(service: KnownService, timeMs: UnixMs): ServiceLogs {
    const log = this.books.get(service) ?? {
      slots: 1,
      sinceMs: timeMs,
      newestMs: timeMs,
      fullMs: null,
      patterns: [],
    };
    if (Math.floor(timeMs / SLOT_MS) > Math.floor(log.newestMs / SLOT_MS)) log.slots += 1;
    log.newestMs = Math.max(log.newestMs, timeMs);
    this.books.set(service, log);
    return log;
  }

  noteLine(service: KnownService, timeMs: UnixMs): void {
    const log = this.noteActivity(service, timeMs);
    if (service.workload !== null) this.ofWorkloads.set(service.workload.uid, log);
  }

  /** Counts a line. @returns its template; `null`: a limit was reached */
  add(
    service: KnownService,
    level: LogLevel,
    line: string,
    witness: ObservationSource,
  ): LogPattern | null {
    const { timeMs } = witness;
    const log = this.noteActivity(service, timeMs);
    const ofLevel = log.patterns.filter((each) => each.level === level);
    let [words, pattern] = matchOf(ofLevel, level, line);
    if (pattern === undefined) {
      if (ofLevel.length >= LIMITS.ofLevel || !this.quota.take(service.tenant)) {
        this.overflows += 1;
        if (level !== 'info') log.fullMs = timeMs;
        return null;
      }
      const run = runFrom(timeMs, log.slots, 0);
      pattern = { level, name: nameOf(line), words, firstMs: timeMs, run };
      log.patterns.push(pattern);
    }
    pattern.words = merged(pattern.words, words);
    if (!isRunOngoing(pattern.run, log)) pattern.run = runAfter(pattern.run, log, timeMs);
    const { run } = pattern;
    if (log.slots > run.toSlot) run.times += 1;
    run.toSlot = log.slots;
    run.toMs = Math.max(run.toMs, timeMs);
    run.lines += 1;
    run.witnesses = [...run.witnesses, witness].slice(-MAX_EXAMPLES);
    return pattern;
  }

  save(service: KnownService): SavedServiceLogs | undefined {
    const log = this.books.get(service);
    if (log === undefined) return undefined;
    const patterns = log.patterns.map(({ run, ...pattern }) => ({
      ...pattern,
      words: pattern.words.map(digestOf),
      usualTimes: usualTimesAfter(run),
      toMs: run.toMs,
      onsetMs: isRunOngoing(run, log) ? (run.onsetMs ?? run.fromMs) : undefined,
    }));
    const { slots, sinceMs, newestMs } = log;
    const hasLogged = this.ofWorkloads.has(service.workload?.uid ?? '');
    return { slots, sinceMs, newestMs, hasLogged, patterns };
  }

  /** Replaces the templates of a service. */
  restore(service: KnownService, { hasLogged, patterns, ...saved }: SavedServiceLogs): void {
    this.quota.giveBack(service.tenant, this.books.get(service)?.patterns.length ?? 0);
    const log: ServiceLogs = { ...saved, fullMs: null, patterns: [] };
    for (const { usualTimes, toMs, onsetMs, ...pattern } of patterns) {
      if (!this.quota.take(service.tenant)) break;
      // An ended run of one slot, which is added back to `usualTimes` when the next run begins.
      const run = runFrom(toMs, log.slots - PAUSE.slots, Math.max(0, usualTimes - 1));
      // Earlier releases saved names with data.
      log.patterns.push({ ...pattern, name: nameOf(pattern.name), run: { ...run, onsetMs } });
    }
    this.books.set(service, log);
    const uid = service.workload?.uid;
    if (uid !== undefined && (hasLogged || this.ofWorkloads.has(uid)))
      this.ofWorkloads.set(uid, log);
  }

  /** Removes old templates, and those of expired services. */
  expire(nowMs: UnixMs): void {
    for (const [service, log] of this.books) {
      const isGone = nowMs - service.seenMs >= IDLE_MS;
      const kept = log.patterns.filter(
        ({ run, level }) => !isGone && nowMs - run.toMs < (level === 'info' ? IDLE_MS : FORGET_MS),
      );
      this.quota.giveBack(service.tenant, log.patterns.length - kept.length);
      log.patterns = kept;
      if (!isGone) continue;
      this.books.delete(service);
      this.ofWorkloads.delete(service.workload?.uid ?? '');
    }
  }
}
