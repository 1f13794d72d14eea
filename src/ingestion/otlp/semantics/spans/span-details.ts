// SPDX-License-Identifier: Apache-2.0
/** Reads attributes of single spans on demand. They are decoded only while a detector wants them. */
import { PARAMETER_ATTRIBUTE } from '../../../../base/domain/telemetry/telemetry.ts';
import { type Columns, VALUE } from '../../decode/columns.ts';

const MAX_TEXT_BYTES = 512;
const MAX_LIST_BYTES = 4_096;
/** Tags of protobuf: an element of a list, and a text within it. */
const FIRST_FIELD = 10;
/** The elements of a Python tuple or list. */
const PYTHON_VALUE = /(?:\w+\()?'((?:[^'\\]|\\.)*)'\)?|"((?:[^"\\]|\\.)*)"|[\w.+-]+(?:\([^)]*\))?/g;

const rowOf = ({ attributes, spans, wanted }: Columns, span: number, name: string): number => {
  const id = wanted?.id(name) ?? 0;
  const first = spans.firstAttribute[span]!;
  const end = id === 0 ? first : first + spans.attributeCount[span]!;
  for (let row = first; row < end; row += 1) if (attributes.key[row] === id) return row;
  return -1;
};

const textAt = (columns: Columns, row: number, maxBytes = MAX_TEXT_BYTES): string => {
  const { kind, symbol, offset, length, intLo, intHi } = columns.attributes;
  if (kind[row] === VALUE.int) return String((intHi[row]! | 0) * 2 ** 32 + intLo[row]!);
  if (kind[row] !== VALUE.string) return '';
  if (symbol[row] !== 0) return columns.symbols.text(symbol[row]!);
  return columns.text(offset[row]!, Math.min(maxBytes, length[row]!));
};

/** Returns the first of some attributes that a span has, as text; empty: none. */
export const attributeText = (columns: Columns, span: number, names: readonly string[]): string => {
  for (const name of names) {
    const row = rowOf(columns, span, name);
    const text = row < 0 ? '' : textAt(columns, row);
    if (text !== '') return text;
  }
  return '';
};

/** Reads the texts of an encoded list, which the decoder has checked. Other elements are empty. */
const listTexts = (columns: Columns, row: number): string[] => {
  const { kind, offset, length } = columns.attributes;
  if (kind[row] !== VALUE.array) return [];
  const bytes = columns.slice(offset[row]!, Math.min(MAX_LIST_BYTES, length[row]!));
  let at = 0;
  const size = (): number => {
    let value = 0;
    for (let factor = 1; at < bytes.length; factor *= 128) {
      value += (bytes[at]! & 127) * factor;
      if (bytes[at++]! < 128) break;
    }
    return value;
  };
  const texts: string[] = [];
  while (bytes[at++] === FIRST_FIELD) {
    const end = size() + at;
    if (!(end <= bytes.length)) break;
    const textBytes = at < end && bytes[at++] === FIRST_FIELD ? size() : 0;
    texts.push(at + textBytes <= end ? columns.text(offset[row]! + at, textBytes) : '');
    at = end;
  }
  return texts;
};

/** Returns the parameters of a span's statement by position; one that was not sent is empty. */
export const parametersOf = (columns: Columns, span: number): readonly string[] => {
  const { numbered, node, python } = PARAMETER_ATTRIBUTE;
  if (rowOf(columns, span, numbered[0]!) >= 0) {
    return numbered.map((name) => attributeText(columns, span, [name]));
  }
  const list = rowOf(columns, span, node);
  if (list >= 0) return listTexts(columns, list);
  const row = rowOf(columns, span, python);
  const tuple = row < 0 ? '' : textAt(columns, row, MAX_LIST_BYTES);
  if (!/^[([]/.test(tuple)) return [];
  return Array.from(
    tuple.matchAll(PYTHON_VALUE),
    ([all, single, double]) => single ?? double ?? all,
  );
};
