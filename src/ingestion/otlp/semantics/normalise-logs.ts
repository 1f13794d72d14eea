// SPDX-License-Identifier: Apache-2.0
/**
 * Counts log records by severity, events by name and exceptions by type. The counts are increments of
 * canonical series like those of metrics.
 */

import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { hashBytes, valueHasher } from '../../../base/domain/runtime/hash-value.ts';
import {
  LOG_COUNTS,
  type LogCount,
  type MetricSeries,
  SEVERITIES,
} from '../../../base/domain/telemetry/metrics.ts';
import type { LogLevel } from '../../../base/domain/telemetry/telemetry.ts';
import { type Columns, VALUE } from '../decode/columns.ts';
import {
  type AttributeRange,
  attributeRow,
  attributeText,
  boundedText,
  HASH_SEED,
  isText,
  leadingText,
  MAX_TEXT_BYTES,
} from './attribute-text.ts';
import { type BatchDraft, nanoToMs } from './batch-draft.ts';
import { changeOf } from './flags.ts';
import { isNameless, type Source } from './identity-claim.ts';
import type { Context } from './normaliser-state.ts';
import { resentResources } from './resent-logs.ts';
import { isZero } from './spans/normalise-traces.ts';

/** Different texts of one quantity that one source may have; all others are one series. */
const MAX_TEXTS = 128;
/** Records within this time are one increment. */
const BIN_MS = 1_000;
/** Severity numbers of one name. */
const SEVERITY_STEP = 4;

/** Severities that senders write without a number. */
const SEVERITY_TEXTS: Readonly<Record<string, (typeof SEVERITIES)[number]>> = {
  TRACE: 'TRACE',
  DEBUG: 'DEBUG',
  INFO: 'INFO',
  INFORMATION: 'INFO',
  INFORMATIONAL: 'INFO',
  NOTICE: 'INFO',
  WARN: 'WARN',
  WARNING: 'WARN',
  ERROR: 'ERROR',
  ERR: 'ERROR',
  SEVERE: 'ERROR',
  ALERT: 'ERROR',
  FATAL: 'FATAL',
  CRIT: 'FATAL',
  CRITICAL: 'FATAL',
  EMERG: 'FATAL',
  EMERGENCY: 'FATAL',
  PANIC: 'FATAL',
};
/** The conventions number the levels between two names: `ERROR2`. */
const NUMBERED = /[2-4]$/;
const LONGEST_SEVERITY = 16;

const LEVELS: Readonly<Record<string, LogLevel>> = {
  WARN: 'warning',
  ERROR: 'error',
  FATAL: 'error',
};

/** What is counted together. */
interface Bin {
  readonly series: MetricSeries;
  timeMs: UnixMs;
  count: number;
}

/** Adds counts up before they become points. */
class Bins {
  readonly #bins = new Map<MetricSeries, Map<number, Bin>>();

  add(series: MetricSeries, timeMs: UnixMs): void {
    let ofSeries = this.#bins.get(series);
    if (ofSeries === undefined) {
      ofSeries = new Map();
      this.#bins.set(series, ofSeries);
    }
    const second = Math.floor(timeMs / BIN_MS);
    let bin = ofSeries.get(second);
    if (bin === undefined) {
      bin = { series, timeMs, count: 0 };
      ofSeries.set(second, bin);
    }
    bin.count += 1;
    bin.timeMs = Math.max(bin.timeMs, timeMs);
  }

  emit(draft: BatchDraft): void {
    for (const ofSeries of this.#bins.values()) {
      for (const { series, timeMs, count } of ofSeries.values()) {
        draft.metrics.push({ kind: 'increment', series, fromMs: null, timeMs, value: count });
      }
    }
  }
}

/** Counts the log records of a request, but for those that came before. */
export const normaliseLogs = (context: Context): void => {
  const { draft, state, counters } = context;
  const { logs, scopes } = draft.columns;
  const resent = resentResources(draft, state.logBlocks);
  const bins = new Bins();
  for (let row = 0; row < logs.rows; row += 1) {
    const scope = logs.scope[row]!;
    const source = draft.source(scope);
    const timeMs = logTime(draft, row);
    if (resent.has(scopes.resource[scope]!)) counters.duplicates += 1;
    else if (timeMs === undefined) counters.unused += 1;
    else if (isNameless(source)) counters.unidentified += 1;
    else countLog(context, bins, { row, source, timeMs });
  }
  bins.emit(draft);
};

/** When a record was made, else observed, else received; `undefined`: at no time that can be. */
const logTime = (draft: BatchDraft, row: number): UnixMs | undefined => {
  const { logs } = draft.columns;
  const isTimed = (logs.timeLo[row]! | logs.timeHi[row]!) !== 0;
  const lo = isTimed ? logs.timeLo[row]! : logs.observedLo[row]!;
  const hi = isTimed ? logs.timeHi[row]! : logs.observedHi[row]!;
  if ((lo | hi) === 0) return draft.receivedAtMs;
  return draft.refusedTime(lo, hi) === undefined ? nanoToMs(lo, hi) : undefined;
};

const countLog = (
  context: Context,
  bins: Bins,
  record: { readonly row: number; readonly source: Source; readonly timeMs: UnixMs },
): void => {
  const { columns } = context.draft;
  const { logs } = columns;
  const { row, source, timeMs } = record;
  const severity = severityOf(columns, row);
  const of = (quantity: LogCount, text: string) => seriesOf(source, quantity, text);
  bins.add(of('log.records', severity), timeMs);
  const range = { first: logs.firstAttribute[row]!, count: logs.attributeCount[row]! };
  const name =
    boundedText(columns, logs.eventNameOffset[row]!, logs.eventNameLength[row]!) ??
    attributeText(columns, columns.attributes, range, 'event.name');
  if (name !== undefined) bins.add(of('log.events', name), timeMs);
  const type = attributeText(columns, columns.attributes, range, 'exception.type');
  const change = changeOf(columns, columns.attributes, range, {
    event: name,
    body: logs.body[row]! - 1,
  });
  if (change) context.draft.changes.push({ ...change, claim: source.claim, timeMs });
  context.draft.lines.push({
    claim: source.claim,
    timeMs,
    level: LEVELS[severity] ?? 'info',
    ids: namesSpan(logs, row) ? logs : null,
    row,
    text: () => bodyOf(columns, row) || (type ?? ''),
    ...(type !== undefined && {
      exception: () => `${type}: ${exceptionMessageOf(columns, range)}`,
    }),
  });
  if (type === undefined || !isFirst(context, logs, row, type)) return;
  bins.add(of('exceptions', type), timeMs);
};

const exceptionMessageOf = (columns: Columns, range: AttributeRange): string => {
  const { attributes: table } = columns;
  const row = attributeRow(columns, table, range, 'exception.message');
  if (row < 0 || table.kind[row] !== VALUE.string) return '';
  return leadingText(columns, table.offset[row]!, table.length[row]!, MAX_TEXT_BYTES);
};

const bodyOf = (columns: Columns, row: number): string => {
  const { logs, bodies } = columns;
  const body = logs.body[row]! - 1;
  if (body < 0 || bodies.kind[body] !== VALUE.string) return '';
  return leadingText(columns, bodies.offset[body]!, bodies.length[body]!, MAX_TEXT_BYTES);
};

/** Counts the exceptions that spans tell of in events; the same one in a log record counts once. */
export const normaliseSpanExceptions = (context: Context): void => {
  const { draft, counters } = context;
  const { columns } = draft;
  const { events, spans } = columns;
  const bins = new Bins();
  for (let row = 0; row < events.rows; row += 1) {
    if (!isText(columns, events.nameOffset[row]!, events.nameLength[row]!, 'exception')) continue;
    const range = { first: events.firstAttribute[row]!, count: events.attributeCount[row]! };
    const type = attributeText(columns, columns.detailAttributes, range, 'exception.type');
    if (type === undefined) continue;
    const [lo, hi] = [events.timeLo[row]!, events.timeHi[row]!];
    if (draft.refusedTime(lo, hi) !== undefined) continue;
    const span = events.span[row]!;
    const source = draft.source(spans.scope[span]!);
    const timeMs = nanoToMs(lo, hi);
    if (isNameless(source)) counters.unidentified += 1;
    else if (isFirst(context, spans, span, type)) {
      bins.add(seriesOf(source, 'exceptions', type), timeMs);
    }
  }
  bins.emit(draft);
};

/** A trace id and a span id. */
const IDS = new DataView(new ArrayBuffer(24));
const hashType = valueHasher(HASH_SEED);

/** False when an exception of this type was counted for the same span before. */
const isFirst = (
  { state, counters }: Context,
  table: Identified,
  row: number,
  type: string,
): boolean => {
  if (!namesSpan(table, row)) return true;
  for (let at = 0; at < 4; at += 1) IDS.setUint32(4 * at, table.traceId[4 * row + at]!);
  for (let at = 0; at < 2; at += 1) IDS.setUint32(16 + 4 * at, table.spanId[2 * row + at]!);
  const key = hashBytes(hashType(type), IDS, 0, IDS.byteLength);
  if (state.exceptions.get(key) === true) {
    counters.repeatedExceptions += 1;
    return false;
  }
  state.exceptions.set(key, true);
  return true;
};

interface Identified {
  readonly traceId: Uint32Array;
  readonly traceIdLength: Uint8Array;
  readonly spanId: Uint32Array;
  readonly spanIdLength: Uint8Array;
}

const namesSpan = (
  { traceId, traceIdLength, spanId, spanIdLength }: Identified,
  row: number,
): boolean =>
  traceIdLength[row] === 16 &&
  spanIdLength[row] === 8 &&
  !isZero(traceId, row, 4) &&
  !isZero(spanId, row, 2);

const severityOf = (columns: Columns, row: number): string => {
  const { logs } = columns;
  const number = logs.severity[row]!;
  const known = SEVERITIES[Math.floor((number - 1) / SEVERITY_STEP)];
  if (known !== undefined) return known;
  const length = logs.severityTextLength[row]!;
  if (length === 0 || length > LONGEST_SEVERITY) return 'UNSPECIFIED';
  const written = columns.text(logs.severityTextOffset[row]!, length).toUpperCase();
  const text = written.replace(NUMBERED, '');
  return Object.hasOwn(SEVERITY_TEXTS, text) ? SEVERITY_TEXTS[text]! : 'UNSPECIFIED';
};

/** The canonical series of a text; beyond the limit all texts are one, which says so. */
const seriesOf = (source: Source, quantity: LogCount, text: string): MetricSeries => {
  const name = `${quantity} ${text}`;
  source.logSeries ??= new Map();
  const known = source.logSeries.get(name);
  if (known !== undefined) return known;
  const isOverflow = source.logSeries.size >= MAX_TEXTS;
  const overflow = `${quantity}`;
  const found = isOverflow ? source.logSeries.get(overflow) : undefined;
  if (found !== undefined) return found;
  const made: MetricSeries = {
    claim: source.claim,
    scope: 'container',
    quantity,
    attributes: isOverflow
      ? [['otel.metric.overflow', 'true']]
      : [[LOG_COUNTS[quantity].attribute, text]],
    sender: source.digest,
    instance: source.instance,
  };
  source.logSeries.set(isOverflow ? overflow : name, made);
  return made;
};
