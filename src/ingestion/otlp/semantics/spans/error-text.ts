// SPDX-License-Identifier: Apache-2.0
/**
 * Why a span failed, short and without values: it is shown in Incidents and notifications. The diagnosis also
 * looks for the words of a failed connection in it.
 */
import { wordsOf } from '../../../../analysis/signals/logs/template.ts';
import { type AttributeTable, type Columns, VALUE } from '../../decode/columns.ts';
import { knownErrorOf } from './known-errors.ts';

const MAX_CHARS = 120;
const MAX_MESSAGE_BYTES = 1_024;
/** Say nothing about an error. The last two are Go's types of all plain errors. */
const NO_TYPES = ['', 'none', 'None', '_OTHER', 'errorString', 'wrapError'];
/** A class, with or without its package, or a constant such as ECONNREFUSED. */
const TYPE = /^\*?(?:[\w$/-]+(?:\.|::|\\))*([a-z_][\w$]{0,63})$/i;
/** What log templates do not mask: a quote that was cut off, backticks, and a value after a key in brackets. */
const QUOTED = /`[^`]*(?:`|$)|(?<!\w)'[^']*(?:'|$)|=\([^)]*(?:\)|$)|[“‘«][^”’»]*(?:[”’»]|$)/g;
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
    return columns.text(table.offset[row]!, Math.min(MAX_MESSAGE_BYTES, table.length[row]!));
  }
  return '';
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
  const length = Math.min(MAX_MESSAGE_BYTES, columns.spans.statusMessageLength[span]!);
  return `${type}\n${message}\n${columns.text(columns.spans.statusMessageOffset[span]!, length)}`;
};

const mask = (message: string): string => {
  const known = knownErrorOf(message);
  if (known !== undefined) return known;
  const words = wordsOf(message.replace(QUOTED, ' * ').replace(/[^\P{C}\n]/gu, ' '))
    .map((word) => (NAME_OR_ID.test(word) ? '*' : word))
    .filter((word, at, all) => word !== '*' || (at > 0 && all[at - 1] !== '*'));
  return words.some((word) => /\p{L}/u.test(word)) ? words.join(' ') : '';
};

/** Masking is slow, and in an outage most spans have the message of the one before. */
const last = { message: '', masked: '' };

const masked = (message: string): string => {
  if (message !== last.message) Object.assign(last, { message, masked: mask(message) });
  return last.masked;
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
  const length = Math.min(MAX_MESSAGE_BYTES, spans.statusMessageLength[span]!);
  const message = exception.message || columns.text(spans.statusMessageOffset[span]!, length);
  const words = masked(message.startsWith(`${type}:`) ? message.slice(`${type}:`.length) : message);
  const isTypeSaid = type !== undefined && words.split(' ').includes(type);
  const cause = [isTypeSaid ? '' : type, words].filter(Boolean).join(': ');
  return [code, cause].filter(Boolean).join(', ').slice(0, MAX_CHARS);
};
