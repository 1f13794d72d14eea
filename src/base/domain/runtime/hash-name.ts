// SPDX-License-Identifier: Apache-2.0
/** Hashes for the names of objects, and keyed digests of values that must not be stored. */
import { createHmac, hash, randomBytes } from 'node:crypto';

/** RFC 4648 base32 in lower case. Every character is valid anywhere in a DNS label. */
const ALPHABET = 'abcdefghijklmnopqrstuvwxyz234567';
/** Characters of the hash in a name: 20 x 5 = 100 bits. */
const HASH_LENGTH = 20;
/** What a DNS label of 63 characters has left beside the hash and a hyphen. */
const MAX_PREFIX = 42;

const base32 = (bytes: Uint8Array, length: number): string => {
  let text = '';
  let bits = 0;
  let value = 0;
  for (const byte of bytes) {
    value = (value << 8) | byte;
    bits += 8;
    while (bits >= 5 && text.length < length) {
      text += ALPHABET[(value >>> (bits - 5)) & 31];
      bits -= 5;
    }
    value &= (1 << bits) - 1;
    if (text.length === length) break;
  }
  return text;
};

/** Turns an API name or any text into the start of a DNS label: `MemoryLeak` becomes `memory-leak`. */
const labelPrefix = (text: string): string =>
  text
    .replaceAll(/([a-z0-9])([A-Z])/g, '$1-$2')
    .toLowerCase()
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, MAX_PREFIX)
    .replaceAll(/^-+|-+$/g, '') || 'x';

/**
 * Derives an object's name from what it is about, so that a second attempt to create it conflicts with the first. The
 * name is `<prefix>-<100 bits of SHA-256 over the parts>`, a DNS label of at most 63 characters. Equal parts give equal
 * names on every machine. The parts are hashed as a JSON array, so `['ab', 'c']` and `['a', 'bc']` differ.
 */
export const hashName = (prefix: string, parts: readonly (string | number | boolean)[]): string =>
  `${labelPrefix(prefix)}-${base32(hash('sha256', JSON.stringify(parts), 'buffer'), HASH_LENGTH)}`;

export const newDigestKey = (): string => randomBytes(32).toString('base64');

/** Returns a digest of a value that only a holder of the key can reproduce. */
export const digestWith = (key: string, value: unknown): string =>
  createHmac('sha256', key).update(JSON.stringify(value)).digest('hex').slice(0, 32);

const KEY = newDigestKey();

/** Shows whether a value has changed. Only this process knows the key, so a digest does not help to guess a password. */
export const digest = (value: unknown): string =>
  hash('sha256', KEY + JSON.stringify(value), 'base64url').slice(0, 6);

/** A plain hash, for reproducing the names that other programs derive. */
export const sha256Hex = (text: string): string => hash('sha256', text);
