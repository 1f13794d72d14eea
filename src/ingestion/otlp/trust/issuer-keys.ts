// SPDX-License-Identifier: Apache-2.0
import { createPublicKey, type KeyObject, type webcrypto } from 'node:crypto';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** How the API server may sign the token of a ServiceAccount; there is no other way. */
export type SigningAlgorithm = 'RS256' | 'ES256' | 'ES384' | 'ES512';

/** A public key, with the one algorithm it is for. */
export interface SigningKey {
  /** `kid` of the tokens that it signs. */
  readonly id: string;
  readonly algorithm: SigningAlgorithm;
  readonly key: KeyObject;
}

/** What the API server publishes for those who check its tokens; it can be posted to a thread. */
export interface IssuerKeys {
  /** `iss` of the tokens. */
  readonly issuer: string;
  readonly keys: readonly SigningKey[];
  /** When they were asked for: keys that are newer may be missing. */
  readonly askedAtMs: UnixMs;
}

/** Where the API server publishes them. */
export const ISSUER_PATHS = {
  configuration: '/.well-known/openid-configuration',
  keys: '/openid/v1/jwks',
} as const;

/** A cluster has one key, or a few while they change. */
const MAX_KEYS = 100;
const CURVES: Readonly<Record<string, SigningAlgorithm>> = {
  'P-256': 'ES256',
  'P-384': 'ES384',
  'P-521': 'ES512',
};

/** A key as an issuer publishes it. Web Crypto's type has no key ID. */
export type JsonWebKey = webcrypto.JsonWebKey & { readonly kid?: unknown };

/** The key decides the algorithm, never the token: else a public key could be taken for a shared secret. */
const algorithmOf = ({ kty, crv = '' }: JsonWebKey): SigningAlgorithm | undefined => {
  if (kty === 'RSA') return 'RS256';
  return kty === 'EC' && Object.hasOwn(CURVES, crv) ? CURVES[crv] : undefined;
};

/** Reads one key; none when it is for something else. */
const signingKeys = (jwk: JsonWebKey | null): readonly SigningKey[] => {
  const { kid, alg, use } = jwk ?? {};
  const algorithm = jwk === null ? undefined : algorithmOf(jwk);
  if (jwk === null || algorithm === undefined || typeof kid !== 'string') return [];
  if ((alg ?? algorithm) !== algorithm || (use ?? 'sig') !== 'sig') return [];
  try {
    return [{ id: kid, algorithm, key: createPublicKey({ key: jwk, format: 'jwk' }) }];
  } catch {
    return [];
  }
};

/**
 * Reads the two documents that the API server publishes. Keys that cannot be used are left out.
 * @throws when there is no issuer or no usable key
 */
export const readIssuerKeys = (
  configuration: unknown,
  keySet: unknown,
  askedAtMs: UnixMs,
): IssuerKeys => {
  const { issuer } = (configuration ?? {}) as { readonly issuer?: unknown };
  if (typeof issuer !== 'string' || issuer === '') {
    throw new Error(`${ISSUER_PATHS.configuration} names no issuer`);
  }
  const { keys } = (keySet ?? {}) as { readonly keys?: unknown };
  const listed: readonly JsonWebKey[] = Array.isArray(keys) ? keys : [];
  const usable = listed.slice(0, MAX_KEYS).flatMap(signingKeys);
  if (usable.length === 0) throw new Error(`${ISSUER_PATHS.keys} has no key that can be used`);
  return { issuer, keys: usable, askedAtMs };
};
