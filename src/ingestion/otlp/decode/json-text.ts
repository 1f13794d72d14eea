// SPDX-License-Identifier: Apache-2.0

/**
 * Finds the end of the plain part of a JSON string: the first quote, backslash or control character from
 * `from` on, or `length` if there is none. Looks at four bytes at once; as a borrow only goes upwards, the
 * lowest byte that is marked is a real one. Source: Warren, "Hacker's Delight", 6-1, "Find First 0-Byte".
 *
 * @param length bytes of the view
 */
export const plainEnd = (view: DataView, from: number, length: number): number => {
  let pos = from;
  for (; pos + 4 <= length; pos += 4) {
    const word = view.getInt32(pos, true);
    // Quotes and spaces change places: what is sought is then all below 0x21, but for the backslash.
    const low = word ^ 0x02020202;
    const slash = word ^ 0x5c5c5c5c;
    const marks = (((low - 0x21212121) & ~low) | ((slash - 0x01010101) & ~slash)) & 0x80808080;
    if (marks !== 0) return pos + ((31 - Math.clz32(marks & -marks)) >>> 3);
  }
  for (; pos < length; pos += 1) {
    const byte = view.getUint8(pos);
    if (byte === 0x22 || byte === 0x5c || byte < 0x20) return pos;
  }
  return length;
};
