// SPDX-License-Identifier: Apache-2.0
/**
 * Reduces one log to its templates and its responses. It knows no phrase of any program: a template matters because it
 * is an error, is new, has stopped, or is among the last. Only text that has passed the filter is returned.
 */

import { isAlike, merged, wordsIn } from '../../../analysis/signals/logs/template.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { maskedLines } from '../../../base/domain/telemetry/log-text.ts';
import { fieldsOf } from '../../../base/domain/telemetry/logs/fields.ts';
import { levelNamed, splitLine } from '../../../base/domain/telemetry/logs/line.ts';
import { isFrame, type ParsedError, parseLog } from '../../../base/domain/telemetry/logs/parse.ts';
import { withoutData } from '../../../base/domain/telemetry/logs/quote/without-data.ts';
import { INVISIBLE, TIMESTAMP } from '../../../base/domain/telemetry/logs/records.ts';
import { classText, logQuote } from '../../../base/domain/telemetry/quotation.ts';
import { listed, shortened } from './wording.ts';

interface TimedLine {
  readonly atMs: UnixMs;
  readonly text: string;
}

interface Span {
  readonly firstMs: UnixMs;
  readonly lastMs: UnixMs;
}

interface LogTemplate extends Span {
  readonly count: number;
  readonly trend: 'new' | 'stopped' | undefined;
  /** The level, and the quote of its last line or the class of its error. */
  readonly text: string;
  /** Lower is more telling. */
  readonly rank: number;
}

export interface LogDigest {
  readonly lines: number;
  readonly span: Span | undefined;
  /** In the order of their last lines. */
  readonly templates: readonly LogTemplate[];
  readonly otherTemplates: number;
  /** Periods in each of which the same statuses were logged. */
  readonly responses: readonly { readonly fromMs: UnixMs; readonly counts: Map<number, number> }[];
}

interface Setting {
  readonly sinceMs: UnixMs;
  readonly nowMs: UnixMs;
  readonly hasEnded: boolean;
  readonly isWithheld: boolean;
}

/** A message with the lines that continue it, or a request. Its parts still have their data. */
interface Entry {
  readonly line: number;
  readonly parts: readonly string[];
  readonly error: ParsedError | undefined;
  /** 0 if it is no request. */
  readonly status: number;
}

interface Group {
  words: readonly string[];
  readonly entries: Entry[];
}

const MAX = {
  templates: 30,
  quietTemplates: 8,
  similar: 50,
  part: 2_000,
  quote: 360,
  details: 3,
  periods: 6,
} as const;
/** A fault is detected a little after its first line. */
const ONSET_MARGIN_MS = 45_000;
/** A template has stopped if it was regular for this long, and is silent for as long and for `gaps` of its usual gaps. */
const SILENCE = { ms: 20_000, gaps: 4, count: 4 } as const;
const PERIOD_MS = 10_000;
/** The method and the path, in plain text and in fields. */
const REQUEST = /\b(GET|HEAD|POST|PUT|PATCH|DELETE)\b[^/]{1,40}(\/[^\s"?]{0,200})/;
/** A status in a field, or after the protocol and the user agent. */
const STATUS = /(?:\bstatus(?:_?code)?"?[=:] ?"?|\bHTTP\/[\d.]+"? "[^"]*" )([1-5]\d\d)\b/i;

/** Splits a log that has the node's timestamps. */
export const linesOf = (log: string): readonly TimedLine[] =>
  log
    .replace(INVISIBLE, '')
    .split('\n')
    .flatMap((line) => {
      const stamp = TIMESTAMP.exec(line)?.[0] ?? '';
      const atMs = Date.parse(stamp.trim());
      return Number.isNaN(atMs) ? [] : [{ atMs, text: line.slice(stamp.length) }];
    });

/** Returns the lines that continue a message, up to its stack trace. */
const detailsIn = (following: readonly string[]): readonly string[] => {
  const lines = following.slice(0, MAX.details);
  const end = lines.findIndex((text) => text.trim() === '' || isFrame(text));
  return lines
    .slice(0, end < 0 ? undefined : end)
    .map((text) => (text.startsWith(' ') ? text : splitLine(text).message));
};

/** A stack trace is summed up by its message and its innermost cause. */
const partsOf = (first: string, lines: readonly string[], start: number, error?: ParsedError) => [
  first,
  ...(error?.isException ? error.context.slice(-1) : detailsIn(lines.slice(1))),
  ...(error ? [error.reason, ...detailsIn(lines.slice(error.line - start + 1))] : []),
];

const entriesOf = (texts: readonly string[]): readonly Entry[] => {
  const { messages, errors, responses } = parseLog(texts);
  const statuses = new Map(responses.map(({ line, status }) => [line, status]));
  const firsts = new Map(messages.map(({ line, text }) => [line, text]));
  const errorsAt = new Map(errors.map((error) => [error.line, error]));
  const starts = [...new Set([...firsts.keys(), ...statuses.keys()])].sort((a, b) => a - b);
  return starts.map((line, index) => {
    const lines = texts.slice(line, starts[index + 1]);
    const [whole = ''] = lines;
    const error = lines.map((_, offset) => errorsAt.get(line + offset)).find(Boolean);
    const status = statuses.get(line) || Number(STATUS.exec(whole)?.[1]) || 0;
    const request = status === 0 ? '' : (REQUEST.exec(whole)?.slice(1).join(' ') ?? '');
    const first = firsts.get(line) || (status === 0 ? whole : '');
    // Of a request that went well, the path says enough.
    const isRoutine = request !== '' && error === undefined && status < 400;
    const parts = [request, ...(isRoutine ? [] : partsOf(first, lines, line, error))];
    return {
      line,
      error,
      status,
      parts: [...new Set(parts.map((text) => text.trim()))].filter(Boolean),
    };
  });
};

/** Failures that begin alike often differ only at their end, so their class and last words must agree too. */
const groupsOf = (entries: readonly Entry[]): readonly Group[] => {
  const byKind = new Map<string, Group[]>();
  for (const entry of entries) {
    const { parts, error, status } = entry;
    const words = wordsIn(parts[0]?.slice(0, MAX.part).replaceAll('/', ' ') ?? '');
    const reason = error?.reason ?? (status >= 400 ? parts[1] : undefined) ?? '';
    const kind = [status, error?.classes[0], wordsIn(reason.slice(-60)).slice(-2), words[0]];
    const groups = byKind.getOrInsertComputed(kind.join(), () => []);
    const group = groups.slice(-MAX.similar).find((each) => isAlike(each.words, words));
    if (group === undefined) groups.push({ words, entries: [entry] });
    else {
      group.words = merged(group.words, words);
      group.entries.push(entry);
    }
  }
  return [...byKind.values()].flat();
};

const quoteOfEntry = ({ parts }: Entry): string =>
  maskedLines(parts.join('\n'), MAX.part).map(withoutData).join(' | ');

/** Returns nothing for a line of which the filter or the opt-out leaves nothing to say. */
const textOf = (entry: Entry, whole: string, isWithheld: boolean): string | undefined => {
  const { error, status } = entry;
  const level = levelNamed(fieldsOf(whole)?.level) ?? splitLine(whole).level;
  const quote = isWithheld ? '' : quoteOfEntry(entry);
  const said = /\p{L}{2}/u.test(quote)
    ? logQuote(shortened(quote, MAX.quote))
    : error && `(${classText(error.classes[0] ?? 'text not shown')})`;
  const severity = level !== 'info' && (level ?? (error && 'error'));
  return said && listed([severity, status > 0 && `status ${status}`, said], ' ');
};

const responsesOf = (entries: readonly Entry[], timeOf: (entry: Entry) => UnixMs) => {
  const periods: { fromMs: UnixMs; counts: Map<number, number> }[] = [];
  const requests = entries.filter(({ status }) => status >= 100 && status < 600);
  const steps = Map.groupBy(requests, (each) => Math.floor(timeOf(each) / PERIOD_MS));
  let lastClasses = '';
  for (const [step, own] of steps) {
    const statuses = own.map(({ status }) => status);
    const classes = [...new Set(statuses.map((each) => Math.floor(each / 100)))].sort().join();
    if (classes !== lastClasses) periods.push({ fromMs: step * PERIOD_MS, counts: new Map() });
    lastClasses = classes;
    const counts = periods.at(-1)?.counts;
    for (const status of statuses) counts?.set(status, (counts.get(status) ?? 0) + 1);
  }
  // The oldest periods become one.
  const earlier = periods.splice(1, Math.max(0, periods.length - MAX.periods));
  for (const [status, count] of earlier.flatMap(({ counts }) => [...counts]))
    periods[0]?.counts.set(status, (periods[0].counts.get(status) ?? 0) + count);
  return periods;
};

const trendOf = (
  { firstMs, lastMs, count }: Span & { readonly count: number },
  log: Span,
  { sinceMs, nowMs, hasEnded }: Setting,
): LogTemplate['trend'] => {
  const onsetMs = sinceMs - ONSET_MARGIN_MS;
  // In a log that begins with the fault, everything would be new.
  if (firstMs >= onsetMs && log.firstMs < Math.min(onsetMs, firstMs - SILENCE.ms)) return 'new';
  const silenceMs = (hasEnded ? log.lastMs : nowMs) - lastMs;
  const usualGapMs = (lastMs - firstMs) / (count - 1);
  const wasRegular = count >= SILENCE.count && lastMs - firstMs >= SILENCE.ms;
  return wasRegular && silenceMs > Math.max(SILENCE.ms, SILENCE.gaps * usualGapMs)
    ? 'stopped'
    : undefined;
};

type Candidate = Omit<LogTemplate, 'text' | 'rank'> & { readonly last: Entry };

/** Several orders take turns, so that no one kind of line fills the share of a log. A template gets its best rank. */
const ranksOf = (all: readonly Candidate[], { sinceMs, hasEnded }: Setting) => {
  const newestFirst = all.toReversed();
  const oldestFirst = all.toSorted((a, b) => a.firstMs - b.firstMs);
  const frequentFirst = all.toSorted((a, b) => b.count - a.count);
  const fails = ({ last, lastMs }: Candidate): boolean =>
    (last.error !== undefined || last.status >= 400) &&
    (hasEnded || lastMs >= sinceMs - ONSET_MARGIN_MS);
  const orders = [
    { start: 0, step: 1.5, list: newestFirst.filter(fails) },
    { start: 0, step: 2, list: oldestFirst.filter((each) => fails(each) && each.trend === 'new') },
    { start: 1, step: 3, list: frequentFirst.filter(fails) },
    { start: 0.5, step: hasEnded ? 0.7 : 2, list: newestFirst },
    { start: 1, step: 1.5, list: oldestFirst.filter(({ trend }) => trend === 'new') },
    { start: 1.5, step: 2, list: frequentFirst.filter(({ trend }) => trend === 'stopped') },
    // How a program has started: its version, and what it has warned of.
    { start: 4, step: 3, list: oldestFirst.filter(({ last }) => last.error !== undefined) },
    { start: 6, step: 4, list: oldestFirst },
  ];
  const ranks = new Map<Candidate, number>();
  for (const { start, step, list } of orders)
    for (const [index, each] of list.entries())
      ranks.set(each, Math.min(ranks.get(each) ?? Infinity, start + step * index));
  return [...ranks].sort(([, a], [, b]) => a - b);
};

export const digestOf = (lines: readonly TimedLine[], setting: Setting): LogDigest => {
  const texts = lines.map(({ text }) => text);
  const entries = entriesOf(texts);
  const timeOf = (entry: Entry | undefined): UnixMs => lines[entry?.line ?? 0]?.atMs ?? 0;
  const span = { firstMs: lines[0]?.atMs ?? 0, lastMs: lines.at(-1)?.atMs ?? 0 };
  const candidates = groupsOf(entries)
    .map(({ entries: own }): Candidate => {
      const last = own.at(-1) as Entry;
      const seen = { firstMs: timeOf(own[0]), lastMs: timeOf(last), count: own.length };
      return { ...seen, last, trend: trendOf(seen, span, setting) };
    })
    .sort((a, b) => a.last.line - b.last.line);
  // A log that ended before the fault mostly has the start of its program.
  const isQuiet = span.lastMs < setting.sinceMs - ONSET_MARGIN_MS;
  const templates = ranksOf(candidates, setting)
    .slice(0, isQuiet ? MAX.quietTemplates : MAX.templates)
    .sort(([a], [b]) => a.last.line - b.last.line)
    .flatMap(([{ last, ...rest }, rank]) => {
      const text = textOf(last, texts[last.line] ?? '', setting.isWithheld);
      return text === undefined ? [] : [{ ...rest, text, rank }];
    });
  return {
    lines: lines.length,
    span: lines.length === 0 ? undefined : span,
    templates,
    otherTemplates: candidates.length - templates.length,
    responses: responsesOf(entries, timeOf),
  };
};
