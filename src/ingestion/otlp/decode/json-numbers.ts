// SPDX-License-Identifier: Apache-2.0
import type { ProtobufWriter } from './protobuf-writer.ts';

/** Characters of a number that is read here: its digits are below 2^31, and a double holds them. */
const MAX_CHARACTERS = 9;
const POWERS_OF_TEN = Array.from({ length: MAX_CHARACTERS }, (_, power) => 10 ** power);

/**
 * Transcodes the counts or bounds of buckets, of which a histogram has dozens, as long as they are written
 * as nearly all are: short, without white space, sign or exponent; counts in quotes.
 *
 * @param start where the first number of the list begins
 * @param isDouble doubles without quotes; otherwise `fixed64` in quotes
 * @returns the offset behind the last number that was written; `start` if none was
 */
export const transcodeShortNumbers = (
  bytes: Uint8Array,
  start: number,
  isDouble: boolean,
  out: ProtobufWriter,
): number => {
  const last = bytes.length - 2;
  let end = start;
  for (let first = start; first < last; first = end + 1) {
    if (!isDouble) {
      if (bytes[first] !== 0x22) return end;
      first += 1;
    }
    const stop = Math.min(first + MAX_CHARACTERS, last);
    let pos = first;
    let value = 0;
    let point = 0;
    for (; pos < stop; pos += 1) {
      const digit = bytes[pos]! - 0x30;
      if (digit >= 0 && digit <= 9) value = value * 10 + digit;
      else if (digit === -2 && isDouble && point === 0 && pos > first) point = pos;
      else break;
    }
    if (pos === first || point === pos - 1) return end;
    if (isDouble) {
      const whole = (point === 0 ? pos : point) - first;
      if (whole > 1 && bytes[first] === 0x30) return end;
    } else if (bytes[pos] === 0x22) pos += 1;
    else return end;
    const next = bytes[pos];
    if (next !== 0x2c && next !== 0x5d) return end;
    if (isDouble) out.double(0, point === 0 ? value : value / POWERS_OF_TEN[pos - point - 1]!);
    else out.fixed64(0, value, 0);
    end = pos;
    if (next === 0x5d) return end;
  }
  return end;
};
