// SPDX-License-Identifier: Apache-2.0
import { verify } from 'node:crypto';
import { decodeProtectedHeader } from 'jose/decode/protected_header';
import { decodeJwt } from 'jose/jwt/decode';
import type { Fields } from '../../../base/domain/runtime/json.ts';
import type { SigningAlgorithm, SigningKey } from './issuer-keys.ts';

/** A signed token (RFC 7515, compact form) as its sender wrote it: nothing of it is proven yet. */
export interface JsonWebToken {
  readonly algorithm: unknown;
  readonly keyId: string;
  readonly claims: Fields;
  /** The bytes that are signed. */
  readonly signed: string;
  readonly signature: string;
}

/** Those of Kubernetes have about 1,000; the longest names make it 3,000. */
const MAX_CHARACTERS = 8_192;
const HASHES: Readonly<Record<SigningAlgorithm, string>> = {
  RS256: 'sha256',
  ES256: 'sha256',
  ES384: 'sha384',
  ES512: 'sha512',
};
/** The bytes that are signed, and the signature. Both are base64url without padding. */
const COMPACT = /^([\w-]+\.[\w-]+)\.([\w-]+)$/;

/** Takes a token apart; `null` when it is none. */
export const readJsonWebToken = (text: string): JsonWebToken | null => {
  const [, signed, signature] = (text.length <= MAX_CHARACTERS && COMPACT.exec(text)) || [];
  if (signed === undefined || signature === undefined) return null;
  try {
    const { alg, kid, crit } = decodeProtectedHeader(text);
    // Extensions that must be understood (`crit`) are not.
    if (typeof kid !== 'string' || crit !== undefined) return null;
    return { algorithm: alg, keyId: kid, claims: decodeJwt(text), signed, signature };
  } catch {
    return null;
  }
};

/**
 * Whether a token was signed with a key, by the algorithm of that key.
 *
 * Not by `jose`, which verifies on the thread pool of the whole process, where anyone could then queue work with
 * forged tokens. Measured: a file read waited 20 ms behind 1,000 RS256 tokens and 1.2 s behind as many of ES384, and
 * RS256 took five times the CPU.
 */
export const isSignedWith = (
  { algorithm, signed, signature }: JsonWebToken,
  { algorithm: expected, key }: SigningKey,
): boolean =>
  algorithm === expected &&
  verify(
    HASHES[expected],
    Buffer.from(signed),
    { key, dsaEncoding: 'ieee-p1363' },
    Buffer.from(signature, 'base64url'),
  );
