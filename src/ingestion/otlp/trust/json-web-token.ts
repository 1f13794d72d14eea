// SPDX-License-Identifier: Apache-2.0
import { verify } from 'node:crypto';
import { type Fields, parseJson } from '../../../base/domain/runtime/json.ts';
import type { SigningAlgorithm, SigningKey } from './issuer-keys.ts';

/** A signed token (RFC 7515, compact form) as its sender wrote it: nothing of it is proven yet. */
export interface JsonWebToken {
  readonly algorithm: unknown;
  readonly keyId: string;
  readonly claims: Fields;
  /** The bytes that are signed. */
  readonly signed: Buffer;
  readonly signature: Buffer;
}

/** Those of Kubernetes have about 1,000; the longest names make it 3,000. */
const MAX_CHARACTERS = 8_192;
const HASHES: Readonly<Record<SigningAlgorithm, string>> = {
  RS256: 'sha256',
  ES256: 'sha256',
  ES384: 'sha384',
  ES512: 'sha512',
};

/** Decodes what is base64url in its one canonical form; Node alone would pass over what is not. */
const bytesOf = (text: string): Buffer | null => {
  const bytes = Buffer.from(text, 'base64url');
  return bytes.length > 0 && bytes.toString('base64url') === text ? bytes : null;
};

const fieldsOf = (bytes: Buffer | null): Fields | null => {
  if (bytes === null) return null;
  const value = parseJson(bytes.toString('utf8'));
  return typeof value === 'object' && value !== null ? (value as Fields) : null;
};

/** Takes a token apart; `null` when it is none. */
export const readJsonWebToken = (text: string): JsonWebToken | null => {
  if (text.length > MAX_CHARACTERS) return null;
  const parts = text.split('.', 4);
  const [head = '', body = '', tail = ''] = parts;
  const header = parts.length === 3 ? fieldsOf(bytesOf(head)) : null;
  const keyId = header?.['kid'];
  // Extensions that must be understood (`crit`) are not.
  if (header === null || typeof keyId !== 'string' || header['crit'] !== undefined) return null;
  const claims = fieldsOf(bytesOf(body));
  const signature = bytesOf(tail);
  if (claims === null || signature === null) return null;
  const signed = Buffer.from(`${head}.${body}`, 'latin1');
  return { algorithm: header['alg'], keyId, claims, signed, signature };
};

/** Whether a token was signed with a key, by the algorithm of that key. */
export const isSignedWith = (
  { algorithm, signed, signature }: JsonWebToken,
  { algorithm: expected, key }: SigningKey,
): boolean =>
  algorithm === expected &&
  verify(HASHES[expected], signed, { key, dsaEncoding: 'ieee-p1363' }, signature);
