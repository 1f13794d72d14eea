// SPDX-License-Identifier: Apache-2.0
import { type Columns, VALUE } from '../../decode/columns.ts';
import { byteAt, isAt } from './span-attributes.ts';
import { PATH_ATTRIBUTES } from './wanted-attributes.ts';

const SLASH = 47;
const QUESTION_MARK = 63;

/** Where the path begins in a path or a URL: at its first byte or at its third slash. */
const pathStart = (columns: Columns, offset: number, end: number): number => {
  if (offset === end || byteAt(columns, offset) === SLASH) return offset;
  let slashes = 0;
  for (let at = offset; at < end; at += 1) {
    if (byteAt(columns, at) === SLASH && ++slashes === 3) return at;
  }
  return end;
};

/** Returns whether the request of a span went to a path. Compares bytes: it runs for many server spans. */
export const hasPath = (columns: Columns, span: number, path: string): boolean => {
  const { key, kind, offset, length } = columns.attributes;
  const first = columns.spans.firstAttribute[span]!;
  const names: readonly string[] = PATH_ATTRIBUTES;
  for (let row = first; row < first + columns.spans.attributeCount[span]!; row += 1) {
    if (kind[row] !== VALUE.string) continue;
    if (!names.includes(columns.wanted?.names[key[row]! - 1] ?? '')) continue;
    const end = offset[row]! + length[row]!;
    const start = pathStart(columns, offset[row]!, end);
    const stop = start + path.length;
    if (stop > end || !isAt(columns, start, path)) return false;
    return stop === end || byteAt(columns, stop) === QUESTION_MARK;
  }
  return false;
};
