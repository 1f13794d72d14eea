// SPDX-License-Identifier: Apache-2.0
/** Fast, non-cryptographic hashes of telemetry values. They have 53 bits, so they fit into a JavaScript number. */

/** Turns a key, a parameter or a path into a number, so that the value itself need not be kept. */
export type HashValue = (value: string) => number;

/** Mixes the bits of a word (the finalizer of MurmurHash3). */
export const mix = (word: number): number => {
  const once = Math.imul(word ^ (word >>> 16), 0x85ebca6b);
  const twice = Math.imul(once ^ (once >>> 13), 0xc2b2ae35);
  return (twice ^ (twice >>> 16)) >>> 0;
};

/** Folds two words to 53 bits, which a number holds exactly. */
export const fold = (high: number, low: number): number => (high & 0x1fffff) * 2 ** 32 + low;

const ID_BYTES = Buffer.alloc(16);

/** Formats up to four words of an id in hexadecimal. Joining the digits in JavaScript is slower, and keeps the pieces. */
export const hex = (words: Uint32Array, first: number, count: number): string => {
  for (let at = 0; at < count; at += 1) ID_BYTES.writeUInt32BE(words[first + at] ?? 0, 4 * at);
  return ID_BYTES.toString('hex', 0, 4 * count);
};

/** Creates a 53-bit hash. It need not be cryptographic: its results never leave the analysis. */
export const valueHasher =
  (seed: number): HashValue =>
  (value) => {
    let high = seed ^ 0x9e3779b1;
    let low = ~seed;
    for (let at = 0; at < value.length; at += 1) {
      const unit = value.charCodeAt(at);
      high = Math.imul(high ^ unit, 0x01000193) ^ (low >>> 15);
      low = Math.imul(low ^ unit, 0x5bd1e995) ^ (high >>> 13);
    }
    return fold(mix(high), mix(low));
  };

/** Continues a 53-bit hash over bytes, four at a time. */
export const hashBytes = (
  hash: number,
  bytes: DataView,
  offset: number,
  length: number,
): number => {
  const end = offset + length;
  let high = (hash / 2 ** 32) ^ mix(length);
  let low = hash | 0;
  for (let at = offset; at < end;) {
    const isWhole = at + 4 <= end;
    const word = isWhole ? bytes.getInt32(at, true) : bytes.getUint8(at);
    at += isWhole ? 4 : 1;
    const left = Math.imul(high ^ word, 0xcc9e2d51);
    const right = Math.imul(low + word, 0x5bd1e995);
    high = (((left << 15) | (left >>> 17)) + right) | 0;
    low = ((right << 13) | (right >>> 19)) ^ high;
  }
  return fold(mix(high), mix(low));
};
