// SPDX-License-Identifier: Apache-2.0
import type { Columns } from '../../decode/columns.ts';

const SLASH = 0x2f;
const COLON = 0x3a;
const AT = 0x40;
const OPEN = 0x5b;
const CLOSE = 0x5d;
const QUESTION = 0x3f;
const HASH = 0x23;
const isLetter = (byte: number): boolean => (byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a;

/**
 * Finds the host in the URL that an attribute is, without its port, and gives its symbol; 0: there is
 * none. Only the host becomes a symbol, since the rest is different each time.
 */
export const hostOfUrl = ({ bytes, attributes, symbols }: Columns, row: number): number => {
  const offset = attributes.offset[row]!;
  const end = offset + attributes.length[row]!;
  let start = offset;
  while (start < end && isLetter(bytes[start]!)) start += 1;
  const isUrl = bytes[start] === COLON && bytes[start + 1] === SLASH && bytes[start + 2] === SLASH;
  if (!isUrl || start + 3 >= end) return 0;
  start += 3;
  let stop = start;
  let colon = -1;
  for (; stop < end; stop += 1) {
    const byte = bytes[stop];
    if (byte === SLASH || byte === QUESTION || byte === HASH) break;
    if (byte === AT) {
      start = stop + 1;
      colon = -1;
    } else if (byte === CLOSE) colon = -1;
    else if (byte === COLON && colon < 0) colon = stop;
  }
  if (colon >= 0) stop = colon;
  if (bytes[start] === OPEN && bytes[stop - 1] === CLOSE) {
    start += 1;
    stop -= 1;
  }
  return stop > start ? symbols.id(start, stop - start, attributes.key[row]!) : 0;
};
