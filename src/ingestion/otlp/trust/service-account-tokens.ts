// SPDX-License-Identifier: Apache-2.0
import { hash } from 'node:crypto';
import { dropOldest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { CODE, type Refused, unauthenticated } from '../server/rpc-status.ts';
import { isSignedWith, readJsonWebToken } from './json-web-token.ts';
import type { KeyRing } from './key-ring.ts';
import {
  readServiceAccountClaims,
  type ServiceAccount,
  type ServiceAccountClaims,
} from './service-account-claims.ts';

/** So far may clocks differ; the API server allows the same. */
const TOLERANCE_MS = 60_000;
/** Tokens whose signature need not be checked again; each takes some 400 bytes. */
const MAX_VERIFIED = 4_096;
/** Keys that are asked for come sooner, unless the API server is away. */
const RETRY_AFTER_MS = 5_000;

const NO_TOKEN = unauthenticated('the bearer token is not known');
const OTHER_AUDIENCE = unauthenticated('the ServiceAccount token is for another audience');
const NOT_YET = unauthenticated('the ServiceAccount token is not valid yet');
const EXPIRED = unauthenticated('the ServiceAccount token has expired');
const NOT_OURS = unauthenticated('the ServiceAccount token is not signed by this cluster');
/** Unknown is not "no": a sender that is told "no" throws its telemetry away. */
const NO_KEYS: Refused = {
  reason: 'unavailable',
  code: CODE.unavailable,
  message: "the cluster's keys for verifying the ServiceAccount token have not been loaded yet",
  retryAfterMs: RETRY_AFTER_MS,
};

/** What a {@link ServiceAccountTokens} works with. */
export interface ServiceAccountTokensOptions {
  /** Tokens must be made for it. */
  readonly audience: string;
  readonly keys: KeyRing;
  readonly wallMs: () => UnixMs;
}

/**
 * Tells whose a ServiceAccount token is, without a call to the API server: telemetry comes in while
 * that is away, and no right to review tokens is needed. A signature is checked once for each token and
 * set of keys, the times for each request. A token with an unknown key may be newer than our keys: its
 * sender is told to come again, and refused only once the keys have been read anew.
 */
export class ServiceAccountTokens {
  readonly #options: ServiceAccountTokensOptions;
  /** By hash, so that no token is kept. The oldest makes room. */
  readonly #verified = new Map<string, ServiceAccountClaims>();
  #edition = 0;

  constructor(options: ServiceAccountTokensOptions) {
    this.#options = options;
    options.keys.want();
  }

  /** Tells whose a token is, or why it is refused. */
  identify(token: string): ServiceAccount | Refused {
    this.#forgetFormerKeys();
    const place = hash('sha256', token, 'base64');
    const known = this.#verified.get(place);
    if (known !== undefined) return this.#untimely(known) ?? known.account;
    const claims = this.#verify(token);
    if ('reason' in claims) return claims;
    dropOldest(this.#verified, MAX_VERIFIED - 1);
    this.#verified.set(place, claims);
    return claims.account;
  }

  /** A key that is no longer published makes no token good. */
  #forgetFormerKeys(): void {
    const { edition } = this.#options.keys;
    if (edition !== this.#edition) this.#verified.clear();
    this.#edition = edition;
  }

  #untimely({ issuedAtMs, notBeforeMs, expiresMs }: ServiceAccountClaims): Refused | null {
    const nowMs = this.#options.wallMs();
    if (nowMs >= expiresMs + TOLERANCE_MS) return EXPIRED;
    return nowMs < Math.max(issuedAtMs, notBeforeMs) - TOLERANCE_MS ? NOT_YET : null;
  }

  /** The signature comes last: it costs the most. */
  #verify(text: string): ServiceAccountClaims | Refused {
    const { audience, keys } = this.#options;
    const token = readJsonWebToken(text);
    const claims = token && readServiceAccountClaims(token.claims);
    if (token === null || claims === null) return NO_TOKEN;
    if (!claims.audiences.includes(audience)) return OTHER_AUDIENCE;
    const untimely = this.#untimely(claims);
    if (untimely !== null) return untimely;
    const key = keys.find(claims.issuer, token.keyId);
    if (key === undefined) {
      keys.want();
      // A key that is younger than ours may have signed it.
      return keys.isNewerThan(claims.issuedAtMs + TOLERANCE_MS) ? NOT_OURS : NO_KEYS;
    }
    return isSignedWith(token, key) ? claims : NOT_OURS;
  }
}
