// SPDX-License-Identifier: Apache-2.0
/** The one parser of logs: joins lines into records, keeps the errors, and finds the reason of each. It masks nothing. */

import type { ErrorClass } from '../../diagnosis/fault.ts';
import { beginningOf } from '../../text/redact.ts';
import { classifyError } from './error-classes.ts';
import { errorHas } from './error-traits.ts';
import { fieldsOf } from './fields.ts';
import {
  isAccessLine,
  type Level,
  levelNamed,
  splitLine,
  statusIn,
  withoutRequest,
} from './line.ts';

export interface ParsedError {
  /** The index of the line that has the reason. */
  readonly line: number;
  readonly isFatal: boolean;
  readonly isException: boolean;
  /** The innermost cause that has a class, else the innermost one, else the message. */
  readonly reason: string;
  /** The other messages of the record. */
  readonly context: readonly string[];
  /** Those of the reason come first. */
  readonly classes: readonly ErrorClass[];
}

const EXCEPTION =
  /^\s*(?:(?:Caused by:|\[cause\]:|--->|Uncaught|Unhandled exception\.|Exception in thread "[^"]*"|\|) ?)?(?:[\w$.:\\]{0,160}(?:Error|Exception)\b(?: \[\w+\])?(?::| \(|$))|^\s*(?:Caused by: \S|\*\* \()/;
const FRAME =
  /^\s+(?:at |File "|from |raise |throw |\/|\.\.\. \d|[~^]+$)|^goroutine \d|^created by |^#\d+ |^[\w./*()-]{1,256}\((?:[^)]{0,512})\)$|^\S+:\d+:in [`'][^']*'$/;
const TRACEBACK = /^Traceback \(most recent/;
const JOINS =
  /^(?:\s|[}\]]|Caused by:|During handling of|The above exception|Stack trace:|Emitted '\w+' event |\[(?:SQL|parameters|signal)|\(Background on|LINE \d+:|\*\* \()/;
const CHAINED = /^(?:During handling of|The above exception)/;
/** PostgreSQL repeats its prefix before these. */
const ADDITION = /(?:^|\s)(DETAIL|HINT|CONTEXT|STATEMENT|QUERY): {2}/;
/** Lines that continue a record with a statement, its values, or a property of a Node.js error. */
const DATA =
  /^(?:\[(?:SQL|parameters)|LINE \d|\(Background)|^\s+(?!message|code)\[?[a-z]\w*\]?: (?:['"[{\d-]|undefined|null|true|false)/;

const FATAL = /^(?:PHP )?(?:fatal|panic)\b|\b(?:panicked at|out of memory|segmentation fault)\b/i;
const FAILURE =
  /(?<![\w/.=-]|\b(?:0|no|without) )(?:errors?|err=|exception|fail(?:ed|ure|ing|s)|cannot|can't|could not|couldn't|unable|denied|refused|invalid|not found|no such|missing|timed out|exceeded|panic|fatal|5\d\d:)(?![\w/-]|[=:] ?(?:0|<?nil|null|none|false)\b)/i;
const ERROR_TYPE = /(?<![\w/])[A-Z]\w{1,64}(?:Error|Exception)\b/;
const MAX_PARTS = 12;

export const isFrame = (line: string): boolean => FRAME.test(line);

interface Part {
  readonly line: number;
  readonly text: string;
  /** A `detail` may hold the data of a user, so it counts only if it has a class. */
  readonly role: 'message' | 'exception' | 'detail';
}

interface LogRecord {
  readonly level: Level | undefined;
  readonly parts: Part[];
  /** Set if it records a request. */
  readonly response?: { readonly line: number; readonly status: number };
  hasError: boolean;
  /** `traceback`: Python's exception is still to come. `statement`: the further lines are SQL. */
  state: 'message' | 'traceback' | 'stack' | 'statement';
}

const add = (record: LogRecord, line: number, text: string, role: Part['role']): void => {
  if (role === 'detail' && record.parts.length >= MAX_PARTS) return;
  if (record.parts.length >= MAX_PARTS) record.parts.splice(1, 1);
  record.parts.push({ line, text: withoutRequest(text), role });
  if (role !== 'exception') return;
  record.hasError = true;
  record.state = 'stack';
};

const continues = ({ state, level }: LogRecord, text: string): boolean => {
  if (JOINS.test(text) || isFrame(text) || ADDITION.test(text)) return true;
  if (state === 'traceback') return TRACEBACK.test(text) || /^[a-z_][\w.]*(?::|$)/i.test(text);
  const isOpen = state === 'message' && level !== undefined && level !== 'info';
  return isOpen && (TRACEBACK.test(text) || EXCEPTION.test(text));
};

const extend = (record: LogRecord, line: number, text: string): void => {
  const addition = ADDITION.exec(text);
  if (addition?.[1] === 'DETAIL') add(record, line, text.slice(addition.index), 'detail');
  else if (addition !== null || record.state === 'statement') record.state = 'statement';
  else if (TRACEBACK.test(text) || CHAINED.test(text) || /^\s+File "/.test(text))
    record.state = 'traceback';
  else if (record.state === 'traceback') {
    if (/^\S/.test(text)) add(record, line, text, 'exception');
  } else if (EXCEPTION.test(text)) add(record, line, text, 'exception');
  else if (isFrame(text)) record.state = 'stack';
  else if (!DATA.test(text)) add(record, line, text, 'detail');
};

const emptyRecord = (level?: Level): LogRecord => ({
  level,
  parts: [],
  hasError: false,
  state: 'message',
});

const structuredRecord = (line: number, text: string): LogRecord | undefined => {
  const fields = fieldsOf(text);
  if (fields === undefined) return undefined;
  const isAccess = isAccessLine(fields.message);
  const record = {
    ...emptyRecord(levelNamed(fields.level)),
    hasError: fields.errors.length > 0,
    response: { line, status: fields.status ?? (isAccess ? statusIn(fields.message) : 0) },
  };
  const values = [isAccess ? '' : fields.message, ...fields.errors]
    .slice(0, MAX_PARTS)
    .map((value) => value.split('\n').map(beginningOf));
  const firsts = [...new Set(values.map(([first = '']) => first))].filter(
    (each) => each !== '' && !TRACEBACK.test(each) && !isFrame(each),
  );
  const distinct = firsts.filter((a) => !firsts.some((b) => a !== b && b.includes(a)));
  add(record, line, beginningOf(distinct.join(': ')), 'message');
  for (const each of values.flatMap((lines) => lines.slice(1)))
    if (each !== '') extend(record, line, each);
  record.state = 'stack';
  return record;
};

const plainRecord = (line: number, text: string): LogRecord => {
  const isException = EXCEPTION.test(text);
  if (
    isException ||
    /^\s/.test(text) ||
    TRACEBACK.test(text) ||
    isFrame(text) ||
    ADDITION.test(text)
  ) {
    const record = emptyRecord();
    extend(record, line, text);
    return record;
  }
  if (isAccessLine(withoutRequest(text)))
    return { ...emptyRecord(), response: { line, status: statusIn(text) } };
  const { level, message } = splitLine(text);
  const record = emptyRecord(level);
  add(record, line, message, 'message');
  return record;
};

const isFailure = ({ text }: Part): boolean => FAILURE.test(text) || ERROR_TYPE.test(text);

const errorOf = ({ level, parts, hasError }: LogRecord): ParsedError | undefined => {
  const isCertain = hasError || level === 'error' || level === 'fatal';
  const saysSo = isCertain || parts.some(isFailure);
  if (level === 'info' && !saysSo) return undefined;
  const all = parts
    .filter(({ text }) => text !== '')
    .map((part) => ({ ...part, classes: classifyError(part.text) }));
  const classes = all.flatMap((each) => each.classes);
  const hasClass = classes.some(
    (each) => level === 'warning' || !errorHas(each, 'appearsInOrdinaryLines'),
  );
  if (!isCertain && !hasClass && (level === 'info' || !saysSo)) return undefined;
  const told = all.filter(({ role }) => role !== 'detail');
  // .NET writes only the category beside the level, and Rust only the place of a panic.
  const isHeading = told.length <= 1 && /^$|^\S+\]$|:$/.test(told[0]?.text ?? '');
  const reason =
    told.findLast((each) => each.classes.length > 0) ??
    all.find((each) => each.classes.length > 0) ??
    (isHeading ? all[told.length] : undefined) ??
    told.at(-1);
  if (reason === undefined) return undefined;
  const others = all.filter(
    (each) => each !== reason && (each.role !== 'detail' || each.classes.length > 0),
  );
  // Only the server's detail tells a dropped role from a wrong password.
  const refined = others.flatMap((each) => (each.text.startsWith('DETAIL:') ? each.classes : []));
  return {
    line: reason.line,
    isFatal: level === 'fatal' || told.some(({ text }) => FATAL.test(text)),
    isException: told.some(({ role }) => role === 'exception'),
    reason: reason.text,
    context: others.map(({ text }) => text),
    classes: [...new Set([...refined, ...reason.classes, ...classes])],
  };
};

/** Room for a stack in a field. */
const MAX_STRUCTURED = 32_768;

/** Some loggers repeat their header before each line of a traceback, such as oslo.log and mod_wsgi. */
const HEADER = /^([^\s{][^"]{7,200}?\S) (?=Traceback \(most recent| {2}File "|\tat [\w$.]+\()/;
const FRACTION = /(?<=:\d\d[.,])\d+/;

const withoutHeaders = (lines: readonly string[]): readonly string[] => {
  const shapeOf = (text: string): string => text.replace(FRACTION, '');
  let header = '';
  return lines.map((text) => {
    const isRepeated = header !== '' && shapeOf(text.slice(0, header.length)) === shapeOf(header);
    const found = isRepeated ? header : HEADER.exec(text)?.[1];
    if (found === undefined) return text;
    header = found;
    return text.slice(header.length + 1);
  });
};

const recordsOf = (lines: readonly string[]): readonly LogRecord[] => {
  const records: LogRecord[] = [];
  for (const [line, whole] of withoutHeaders(lines).entries()) {
    const [text, last] = [beginningOf(whole).trimEnd(), records.at(-1)];
    if (text === '') continue;
    const structured = structuredRecord(line, whole.length > MAX_STRUCTURED ? text : whole);
    if (structured === undefined && last && continues(last, text)) extend(last, line, text);
    else records.push(structured ?? plainRecord(line, text));
  }
  return records;
};

/**
 * Returns the errors, the first message of every record, and the status of each request.
 * @param lines without colors, and without the kubelet's timestamps
 * @param level that of records which state none
 */
export const parseLog = (lines: readonly string[], level?: Level) => {
  const records = recordsOf(lines);
  return {
    errors: records.flatMap((record) => errorOf({ ...record, level: record.level ?? level }) ?? []),
    messages: records.flatMap(({ parts }) => parts.slice(0, 1)),
    responses: records.flatMap(({ response }) => response ?? []),
  };
};
