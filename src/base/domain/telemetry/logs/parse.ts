// SPDX-License-Identifier: Apache-2.0
/**
 * The parser for all logs. It first joins lines into records: a record is one message with the lines that continue it,
 * such as a stack trace or a chain of causes. It then keeps the records that report an error, and picks the part of each
 * that gives the reason. It masks nothing, so its results must not be shown as they are; see records.ts.
 */

import type { ErrorClass } from '../../diagnosis/fault.ts';
import { beginningOf } from '../../text/redact.ts';
import { classifyError, meaningIn, withoutOptions } from './error-classes.ts';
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
  /** The classes of the whole record. Those of the reason come before those of the context. */
  readonly classes: readonly ErrorClass[];
}

/** A line that names an exception or one of its causes: `TypeError: x is null`, `Caused by: ...`. */
const EXCEPTION =
  /^\s*(?:(?:Caused by:|\[cause\]:|--->|Uncaught|Unhandled exception\.|Exception in thread "[^"]*"|\|) ?)?(?:[\w$.:\\]{0,160}(?:Error|Exception)\b(?: \[\w+\])?(?::| \(|$))|^\s*(?:Caused by: \S|\*\* \()/;
/** A frame of a stack trace, such as `  at main (app.js:3)`, `  File "app.py"` or `goroutine 1`. */
const FRAME =
  /^\s+(?:at |File "|from |raise |throw |\/|\.\.\. \d|[~^]+$)|^goroutine \d|^created by |^#\d+ |^[\w./*()-]{1,256}\((?:[^)]{0,512})\)$|^\S+:\d+:in [`'][^']*'$/;
const TRACEBACK = /^Traceback \(most recent/;
/** The start of a line that continues the previous record. */
const CONTINUATION =
  /^(?:\s|[}\]]|Caused by:|During handling of|The above exception|Stack trace:|Emitted '\w+' event |\[(?:SQL|parameters|signal)|\(Background on|LINE \d+:|\*\* \()/;
/** The lines that Python writes between the tracebacks of chained exceptions. */
const CHAINED = /^(?:During handling of|The above exception)/;
/** The extra lines of a PostgreSQL error. Each repeats the log prefix, so it looks like a new record. A driver may join them to the error's line. */
const ADDITION =
  /(?:^|\s)(DETAIL|HINT|CONTEXT|STATEMENT|QUERY): {2}(?<!(?:ERROR|FATAL|PANIC): {2}.{0,500})/;
/** Lines that continue a record with a statement, its values, or a property of a Node.js error. */
const DATA =
  /^(?:\[(?:SQL|parameters)|LINE \d|\(Background)|^\s+(?!message|code)\[?[a-z]\w*\]?: (?:['"[{\d-]|undefined|null|true|false)/;

const FATAL = /^(?:PHP )?(?:fatal|panic)\b|\b(?:panicked at|out of memory|segmentation fault)\b/i;
/** Words that report a failure, unless they are negated or empty, as in `0 errors` or `error=nil`. */
const FAILURE =
  /(?<![\w/.=-]|\b(?:0|no|without) )(?:errors?|err=|exception|fail(?:ed|ure|ing|s)|cannot|can't|could not|couldn't|unable|denied|refused|invalid|not found|no such|missing|timed out|exceeded|panic|fatal|5\d\d:)(?![\w/-]|[=:] ?(?:0|<?nil|null|none|false)\b)/i;
const ERROR_TYPE = /(?<![\w/])[A-Z]\w{1,64}(?:Error|Exception)\b/;
/** How many lines of one record are kept as possible reasons. */
const MAX_PARTS = 12;

export const isFrame = (line: string): boolean => FRAME.test(line);

/** A line of a record that may give its reason. */
interface Part {
  readonly line: number;
  readonly text: string;
  /** A `detail` may hold the data of a user, so it counts only if it has a class. */
  readonly role: 'message' | 'exception' | 'detail';
}

interface LogRecord {
  readonly level: Level | undefined;
  readonly parts: Part[];
  /** Set if the record is about a request. */
  readonly response?: { readonly line: number; readonly status: number };
  hasError: boolean;
  /** `traceback`: Python's exception is still to come. `statement`: the further lines are SQL. */
  state: 'message' | 'traceback' | 'stack' | 'statement';
}

const addPart = (record: LogRecord, line: number, text: string, role: Part['role']): void => {
  // A full record drops new details. For any other part it drops its second, so that the first and the last ones stay.
  if (role === 'detail' && record.parts.length >= MAX_PARTS) return;
  if (record.parts.length >= MAX_PARTS) record.parts.splice(1, 1);
  record.parts.push({ line, text: withoutRequest(text), role });
  if (role !== 'exception') return;
  record.hasError = true;
  record.state = 'stack';
};

/** Returns whether a line belongs to the previous record. */
const continues = ({ state, level }: LogRecord, text: string): boolean => {
  if (CONTINUATION.test(text) || isFrame(text) || ADDITION.test(text)) return true;
  // A Python traceback ends with its exception, such as `app.errors.Conflict: ...`.
  if (state === 'traceback') return TRACEBACK.test(text) || /^[a-z_][\w.]*(?::|$)/i.test(text);
  const mayGetException = state === 'message' && level !== undefined && level !== 'info';
  return mayGetException && (TRACEBACK.test(text) || EXCEPTION.test(text));
};

/** Adds a continuing line to its record, or only notes what kind of lines follow. */
const extend = (record: LogRecord, line: number, text: string): void => {
  const addition = ADDITION.exec(text);
  if (addition?.[1] === 'DETAIL') {
    addPart(record, line, text.slice(addition.index), 'detail');
  } else if (addition !== null || record.state === 'statement') {
    record.state = 'statement';
  } else if (TRACEBACK.test(text) || CHAINED.test(text) || /^\s+File "/.test(text)) {
    record.state = 'traceback';
  } else if (record.state === 'traceback') {
    // Python's exception is the first line after the traceback that is not indented.
    if (/^\S/.test(text)) addPart(record, line, text, 'exception');
  } else if (EXCEPTION.test(text)) {
    addPart(record, line, text, 'exception');
  } else if (isFrame(text)) {
    record.state = 'stack';
  } else if (!DATA.test(text)) {
    addPart(record, line, text, 'detail');
  }
};

const emptyRecord = (level?: Level): LogRecord => ({
  level,
  parts: [],
  hasError: false,
  state: 'message',
});

/** Makes a record of a line in JSON or logfmt. Returns `undefined` for plain text. */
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
  // The first lines of the message and the errors form one message. They often repeat each other.
  const firstLines = [...new Set(values.map(([first = '']) => first))].filter(
    (first) => first !== '' && !TRACEBACK.test(first) && !isFrame(first),
  );
  const distinct = firstLines.filter((a) => !firstLines.some((b) => a !== b && b.includes(a)));
  addPart(record, line, beginningOf(distinct.join(': ')), 'message');
  for (const further of values.flatMap((lines) => lines.slice(1))) {
    if (further !== '') extend(record, line, further);
  }
  record.state = 'stack';
  return record;
};

const plainRecord = (line: number, text: string): LogRecord => {
  const lacksHeader =
    EXCEPTION.test(text) ||
    /^\s/.test(text) ||
    TRACEBACK.test(text) ||
    isFrame(text) ||
    ADDITION.test(text);
  if (lacksHeader) {
    const record = emptyRecord();
    extend(record, line, text);
    return record;
  }
  if (isAccessLine(withoutRequest(text)))
    return { ...emptyRecord(), response: { line, status: statusIn(text) } };
  const { level, message } = splitLine(text);
  const record = emptyRecord(level);
  addPart(record, line, message, 'message');
  return record;
};

const isFailure = ({ text }: Part): boolean => {
  const words = withoutOptions(text);
  return FAILURE.test(words) || ERROR_TYPE.test(words);
};

type ClassifiedPart = Part & { readonly classes: readonly ErrorClass[] };

const hasClass = ({ classes }: ClassifiedPart): boolean => classes.length > 0;
const isDetail = ({ role }: Part): boolean => role === 'detail';

/** Picks the part that best says what went wrong. */
const reasonAmong = (parts: readonly ClassifiedPart[]): ClassifiedPart | undefined => {
  const messages = parts.filter((part) => !isDetail(part));
  const classified = messages.findLast(hasClass) ?? parts.find(hasClass);
  if (classified !== undefined) return classified;
  // .NET writes only the category beside the level, and Rust only the place of a panic. The reason is on the next line.
  const isHeading = messages.length <= 1 && /^$|^\S+\]$|:$/.test(messages[0]?.text ?? '');
  const afterHeading = isHeading ? parts[messages.length] : undefined;
  return afterHeading ?? messages.at(-1);
};

/** Returns the error that a record reports, if any. */
const errorOf = (record: LogRecord): ParsedError | undefined => {
  const { level } = record;
  const isCertain = record.hasError || level === 'error' || level === 'fatal';
  const mentionsFailure = isCertain || record.parts.some(isFailure);
  if (level === 'info' && !mentionsFailure) return undefined;

  const parts = record.parts
    .filter(({ text }) => text !== '')
    .map((part) => ({ ...part, classes: classifyError(part.text) }));
  const classes = parts.flatMap((part) => part.classes);
  const hasErrorClass = classes.some(
    (errorClass) => level === 'warning' || !errorHas(errorClass, 'appearsInOrdinaryLines'),
  );
  // At level info, words of failure alone are not enough.
  const isError = isCertain || hasErrorClass || (level !== 'info' && mentionsFailure);
  const reason = isError ? reasonAmong(parts) : undefined;
  if (reason === undefined) return undefined;

  const messages = parts.filter((part) => !isDetail(part));
  const context = parts.filter((part) => part !== reason && (!isDetail(part) || hasClass(part)));
  // PostgreSQL's detail comes first, because only it distinguishes a dropped role from a wrong password.
  const detailClasses = context
    .filter(({ text }) => text.startsWith('DETAIL:'))
    .flatMap((part) => part.classes);
  // One part may have only the code of a look-alike, and another the words that tell it apart.
  const whole = parts.map(({ text }) => text).join('\n');
  const ranked = [...new Set([...detailClasses, ...reason.classes, ...classes])];
  return {
    line: reason.line,
    isFatal: level === 'fatal' || messages.some(({ text }) => FATAL.test(text)),
    isException: messages.some(({ role }) => role === 'exception'),
    reason: reason.text,
    context: context.map(({ text }) => text),
    classes: [...new Set(ranked.map((errorClass) => meaningIn(whole, errorClass)))],
  };
};

/** The longest structured line that is read whole. It allows for a stack trace in a field. */
const MAX_STRUCTURED = 32_768;

/** Some loggers repeat their header before each line of a traceback, such as oslo.log and mod_wsgi. */
const HEADER = /^([^\s{][^"]{7,200}?\S) (?=Traceback \(most recent| {2}File "|\tat [\w$.]+\()/;
/** The fraction of a second in a timestamp: `123` in `10:15:30.123`. */
const FRACTION = /(?<=:\d\d[.,])\d+/;

/** Strips such repeated headers. The fraction of a second may differ from line to line. */
const withoutHeaders = (lines: readonly string[]): readonly string[] => {
  const shapeOf = (text: string): string => text.replace(FRACTION, '');
  let header = '';
  return lines.map((text) => {
    const isRepeated = header !== '' && shapeOf(text.slice(0, header.length)) === shapeOf(header);
    const prefix = isRepeated ? header : HEADER.exec(text)?.[1];
    if (prefix === undefined) return text;
    header = prefix;
    return text.slice(header.length + 1);
  });
};

const recordsOf = (lines: readonly string[]): readonly LogRecord[] => {
  const records: LogRecord[] = [];
  for (const [line, whole] of withoutHeaders(lines).entries()) {
    const text = beginningOf(whole).trimEnd();
    const last = records.at(-1);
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
 * @param level the level of records that state none
 */
export const parseLog = (lines: readonly string[], level?: Level) => {
  const records = recordsOf(lines);
  return {
    errors: records.flatMap((record) => errorOf({ ...record, level: record.level ?? level }) ?? []),
    messages: records.flatMap(({ parts }) => parts.slice(0, 1)),
    responses: records.flatMap(({ response }) => response ?? []),
  };
};
