// SPDX-License-Identifier: Apache-2.0
/**
 * Why a span failed, short and without values: it is shown in Incidents and notifications. The diagnosis also
 * looks for the words of a failed connection in it.
 */

import { messageIn, wordsIn } from '../../../../analysis/signals/logs/template.ts';
import { HashCache } from '../../../../base/domain/runtime/hash-cache.ts';
import { valueHasher } from '../../../../base/domain/runtime/hash-value.ts';
import {
  classifyError,
  errorPhrases,
} from '../../../../base/domain/telemetry/logs/error-classes.ts';
import { dialedAddressIn } from '../../../../base/domain/telemetry/logs/error-place.ts';
import {
  DNS_SERVER_FAULT,
  NOT_RESOLVED,
} from '../../../../base/domain/telemetry/logs/lookup-errors.ts';
import { withoutData } from '../../../../base/domain/telemetry/logs/quote/without-data.ts';
import { redact } from '../../../../base/domain/text/redact.ts';
import { type AttributeTable, type Columns, VALUE } from '../../decode/columns.ts';
import { HASH_SEED, leadingText } from '../attribute-text.ts';

const MAX_CHARS = 120;
const MAX_MESSAGE_BYTES = 1_024;
/** Say nothing about an error. The last two are Go's types of all plain errors. */
const NO_TYPES = ['', 'none', 'None', '_OTHER', 'errorString', 'wrapError'];
/** A class, with or without its package, or a constant such as ECONNREFUSED. */
const TYPE = /^\*?(?:[\w$/-]+(?:\.|::|\\))*([a-z_][\w$]{0,63})$/i;
/** What log templates do not mask: a quote that was cut off, backticks, and a value after a key in brackets. */
const QUOTED =
  /`[^`]*(?:`|$)|(?<!\w)'[^']*(?:'|$)|=\([^)]*(?:\)|$)|[\u201c\u2018«][^\u201d\u2019»]*(?:[\u201d\u2019»]|$)/g;
/** Host names, file names and hexadecimal ids. */
const NAME_OR_ID = /\w[.\\]\w|^[a-f-]{8,}$/i;

const textOf = (
  columns: Columns,
  table: AttributeTable,
  [first, count]: readonly [number, number],
  key: string,
): string => {
  const id = columns.wanted?.id(key) || -1;
  for (let row = first; row < first + count; row += 1) {
    if (table.key[row] !== id || table.kind[row] !== VALUE.string) continue;
    return leadingText(columns, table.offset[row]!, table.length[row]!, MAX_MESSAGE_BYTES);
  }
  return '';
};

const statusOf = (columns: Columns, span: number): string => {
  const { statusMessageOffset: offset, statusMessageLength: length } = columns.spans;
  return leadingText(columns, offset[span]!, length[span]!, MAX_MESSAGE_BYTES);
};

/** The last exception of a span is the one that ended it. */
const exceptionOf = (columns: Columns, span: number): { type: string; message: string } => {
  const { spans, events, detailAttributes } = columns;
  const first = spans.firstEvent[span]!;
  for (let row = first + spans.eventCount[span]! - 1; row >= first; row -= 1) {
    const range = [events.firstAttribute[row]!, events.attributeCount[row]!] as const;
    const type = textOf(columns, detailAttributes, range, 'exception.type');
    const message = textOf(columns, detailAttributes, range, 'exception.message');
    if (type !== '' || message !== '') return { type, message };
  }
  return { type: '', message: '' };
};

/** Returns the type and message of a span's exception, and its status message, unmasked. */
export const exceptionTextOf = (columns: Columns, span: number): string => {
  const { type, message } = exceptionOf(columns, span);
  return `${type}\n${message}\n${statusOf(columns, span)}`;
};

/** Libraries wrap these in long texts, at whose end or in whose quotes they would be lost. */
const NETWORK_FAULT =
  /connection (?:refused|reset|aborted|timed out)|(?:read|connect|operation) timed out|no route to host|network is unreachable|no such host|name or service not known|temporary failure in name resolution|name resolver error|broken pipe|certificate (?:has expired|verify failed)/i;
const ERRNO = /\bE(?:CONNREFUSED|CONNRESET|HOSTUNREACH|NOTFOUND|AI_AGAIN|TIMEDOUT)\b/;

const OBJECT = '(?:relation|table|column|view|function|schema|database|sequence|index|type)';
const IDENTIFIER = '["\'`]?[a-z_][\\w$.]{0,62}["\'`]?';
const MISSING = new RegExp(
  [
    `\\b${OBJECT} ${IDENTIFIER} (?:of relation ${IDENTIFIER} )?does(?: not|n't) exist`,
    `\\bno such ${OBJECT}: ${IDENTIFIER}`,
    "\\b(?:unknown (?:column|table|database)|no module named) '[a-z_][\\w$.]{0,62}'",
  ].join('|'),
  'i',
);

/**
 * Returns the phrase that matters in a message; `undefined`: it has none of them.
 * Their one important word would be masked as a value: the host that cannot be reached, or the table that does
 * not exist. It is kept only in these phrases of runtimes and drivers, where it is no data of a user.
 */
const knownErrorOf = (message: string, redacted: string): string | undefined => {
  const fault = DNS_SERVER_FAULT.test(message)
    ? 'DNS server failure'
    : (NETWORK_FAULT.exec(message)?.[0].toLowerCase() ??
      (NOT_RESOLVED.test(message) ? 'name not resolved' : undefined));
  const kind = fault ?? ERRNO.exec(message)?.[0];
  if (kind === undefined) return MISSING.exec(redacted)?.[0].replace(/["`]|(?<!n)'|'(?!t )/g, '');
  const host = dialedAddressIn(redacted);
  return host === undefined ? fault : `${kind} (${host})`;
};

/** The filter is slow, and errors mostly differ only in these values. So it sees each form of an error once. */
const VARYING =
  /"[^"]*(?:"|$)|(?<![^\s[\](){},;:=|])[^\s[\](){},;:=|\d@/]*[\d@/][^\s[\](){},;:=|]*/g;
const FORMS = new HashCache<string>(512);
const hashMessage = valueHasher(HASH_SEED);

const formWithoutData = (line: string): string => {
  const form = line.replace(VARYING, '*');
  const hash = hashMessage(form);
  return FORMS.get(hash) ?? FORMS.set(hash, withoutData(form));
};

const withoutValues = (redacted: string): string => {
  const line = messageIn(redacted).replace(QUOTED, ' * ').replace(/\p{C}/gu, ' ');
  const words = wordsIn(formWithoutData(line))
    .map((word) => (NAME_OR_ID.test(word) ? '*' : word))
    .filter((word, at, all) => word !== '*' || (at > 0 && all[at - 1] !== '*'));
  return words.some((word) => /\p{L}/u.test(word)) ? words.join(' ') : '';
};

/** The type and the status code come before the summary. */
const SURELY_KEPT = 90;

const summaryOf = (message: string): string => {
  const redacted = redact(message);
  const known = knownErrorOf(message, redacted);
  if (known !== undefined) return known;
  const words = withoutValues(redacted);
  const [name, phrase = ''] = errorPhrases(redacted.split('\n', 1)[0] ?? '')[0] ?? [];
  if (name === undefined || classifyError(words.slice(0, SURELY_KEPT)).includes(name)) return words;
  // The reason was in quotes, or far behind.
  const reason = /^[\w-]+$/.test(phrase) ? phrase : withoutValues(phrase);
  return classifyError(reason).includes(name) ? reason : words;
};

/** Masking is slow, and most errors repeat. */
const SUMMARIES = new HashCache<string>(512);

const masked = (message: string): string => {
  const hash = hashMessage(message);
  return SUMMARIES.get(hash) ?? SUMMARIES.set(hash, summaryOf(message));
};

/** @param code the status code as text, or empty */
export const errorTextOf = (columns: Columns, span: number, code: string): string => {
  const { spans, attributes } = columns;
  const range = [spans.firstAttribute[span]!, spans.attributeCount[span]!] as const;
  const exception = exceptionOf(columns, span);
  const types = ['error.type', 'exception'].map((key) => textOf(columns, attributes, range, key));
  const type = [exception.type, ...types]
    .map((each) => (each.length > 256 ? '' : (TYPE.exec(each)?.[1] ?? '')))
    .find((each) => !NO_TYPES.includes(each) && !code.endsWith(` ${each}`));
  const message = exception.message || statusOf(columns, span);
  const words = masked(message.startsWith(`${type}:`) ? message.slice(`${type}:`.length) : message);
  const isTypeSaid = type !== undefined && words.split(' ').includes(type);
  const cause = [isTypeSaid ? '' : type, words].filter(Boolean).join(': ');
  return [code, cause].filter(Boolean).join(', ').slice(0, MAX_CHARS);
};
