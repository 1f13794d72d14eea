// SPDX-License-Identifier: Apache-2.0
/** Reads the level, the message and the error of a line in JSON or logfmt. The line may have been cut off. */
import { beginningOf } from '../../text/redact.ts';
import { classifyError } from './error-classes.ts';

export interface LogFields {
  readonly level: string | undefined;
  readonly message: string;
  /** The status of the response, if the line records a request. */
  readonly status: number | undefined;
  /** The values of the error's fields, each of which may have a stack. */
  readonly errors: readonly string[];
}

/** One field of a line. The key of a nested field is its whole path, joined by dots. */
type Field = readonly [key: string, value: string];

const ESCAPED: Readonly<Record<string, string>> = { n: '\n', t: '\t', r: '' };

const unescaped = (text: string): string =>
  text.replace(/\\(?:u([\da-f]{4})|(.))/gi, (_, code: string | undefined, char: string) =>
    code === undefined ? (ESCAPED[char] ?? char) : String.fromCharCode(Number.parseInt(code, 16)),
  );

/** A string, which is a key if a colon follows, a brace, or a number. `JSON.parse` would reject a line that is cut off. */
const JSON_TOKEN = /"((?:[^"\\]|\\.)*)(?:"(\s*:)?|\\?$)|[{}]|\d+/g;
const MAX_DEPTH = 6;
const MAX_KEY_LENGTH = 64;

const jsonFields = (line: string): readonly Field[] => {
  const fields: Field[] = [];
  // The current key of each open object.
  const keys: string[] = [];
  for (const [token, text, colon] of line.matchAll(JSON_TOKEN)) {
    if (token === '{') keys.push('');
    else if (token === '}') keys.pop();
    else if (colon !== undefined) keys.splice(-1, 1, (text ?? '').slice(0, MAX_KEY_LENGTH));
    else if (keys.length <= MAX_DEPTH) fields.push([keys.join('.'), text ?? token]);
  }
  return fields;
};

/** A field of logfmt: `level=error`, `msg="two words"`. */
const PAIR = /(?<!\S)([\w.@-]+)=(?:"((?:[^"\\]|\\.)*)"?|(\S*))/g;

const logfmtFields = (line: string): readonly Field[] =>
  [...line.matchAll(PAIR)].map(([, key = '', quoted, bare = '']) => [key, quoted ?? bare]);

/** `LEVEL`, `MESSAGE`, `ERROR` and `STATUS` match the keys that common loggers use, such as `lvl`, `msg` or `err.stack`. */
const LEVEL = /^@?(?:(?:log[._]?)?level(?:[._]?name)?|lvl|(?:error_)?severity(?:_?text)?|[ls])$/i;
const MESSAGE =
  /^@?(?:fields\.|message\.)?(?:msg|(?:short_|rendered)?message|event|log|body|mt?)$/i;
const ERROR =
  /(?:^|\.)(?:@x|err(?:ors?)?|exception|exc_info|thrown|cause|reason|details?|stack(?:_?trace)?|traceback)(?:[._]?(?:message|msg|text|str|type|kind|class|name|code|detail|value))?$/i;
const STATUS =
  /^(?:(?:http|res(?:ponse)?|downstream)[._]?){0,2}(?:status(?:_?code)?|response_code)$/i;
/** Fields with what a client has sent, which must not be taken for the program's error. */
const CLIENT_INPUT_FIELD = /(?:^|\.)(?:req|request|headers?|query|params|body|args|command)\./i;
/** Values of an error field that report nothing to read: `nil`, `null`, `-`, or a bare number. */
const NO_ERROR = /^(?:|<?nil>?|null|none|false|-|\d{1,4})$/i;
/** On a line of level info or debug, these fields explain normal behavior and are no error. */
const REASON = /^(?:reason|cause|details?)$/i;

const isErrorField = ([key, value]: Field): boolean => {
  if (!ERROR.test(key) || CLIENT_INPUT_FIELD.test(key) || NO_ERROR.test(value)) return false;
  // The detail of a database error may be a row of data, so it counts only if it has an error class.
  const isDetail = /details?$/i.test(key);
  return !isDetail || classifyError(beginningOf(value)).length > 0;
};

/** MongoDB's `msg` is a fixed heading, and what went wrong is in this field. */
const ATTRIBUTE_MESSAGE = /^attr\.message(?:\.msg)?$/;

/**
 * A supervisor, such as CloudNativePG's, writes each line of its server as a `record`, always at its own level info.
 * Returns the fields of that record, or all fields of any other line.
 */
const unwrapped = (fields: readonly Field[]): readonly Field[] => {
  const message = fields.find(([key]) => MESSAGE.test(key))?.[1] ?? 'record';
  if (message !== 'record') return fields;
  const inner = fields
    .filter(([key]) => key.startsWith('record.'))
    .map(([key, value]): Field => [key.slice('record.'.length), value]);
  return inner.some(([key]) => LEVEL.test(key)) ? inner : fields;
};

const summaryOf = (fields: readonly Field[]): LogFields => {
  const level = fields.findLast(([key]) => LEVEL.test(key))?.[1];
  // Info and debug, by their initial or by the numbers of pino (10 is trace).
  const isInfo = /^(?:i|d|[123]0$)/i.test(level ?? 'info');
  const isError = /^[ef]/i.test(level ?? '');
  const errors = fields
    .filter((field) => isErrorField(field) || (isError && ATTRIBUTE_MESSAGE.test(field[0])))
    .filter(([key]) => !(isInfo && REASON.test(key)))
    .map(([, value]) => unescaped(value));
  return {
    level,
    message: unescaped(fields.find(([key]) => MESSAGE.test(key))?.[1] ?? ''),
    status: Number(fields.find(([key]) => STATUS.test(key))?.[1]) || undefined,
    errors,
  };
};

const JSON_START = /^\{\s*"/;
/** A `key=`, perhaps after a timestamp. */
const LOGFMT_START = /^[\d\s/:.TZ+-]{0,40}[\w.@-]{1,64}=/;

/** Returns `undefined` for a line of plain text. */
export const fieldsOf = (line: string): LogFields | undefined => {
  if (JSON_START.test(line)) return summaryOf(unwrapped(jsonFields(line)));
  if (!LOGFMT_START.test(line)) return undefined;
  const fields = summaryOf(logfmtFields(line));
  const isEmpty = fields.message === '' && fields.errors.length === 0 && fields.level === undefined;
  return isEmpty ? undefined : fields;
};
