// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { type Fields, isRecord } from '../../../base/domain/runtime/json.ts';

/** A ServiceAccount. */
export interface ServiceAccount {
  readonly namespace: string;
  readonly name: string;
}

/** What the token of a ServiceAccount says, in the form that Kubernetes gives it. */
export interface ServiceAccountClaims {
  readonly account: ServiceAccount;
  readonly issuer: string;
  readonly audiences: readonly unknown[];
  readonly issuedAtMs: UnixMs;
  readonly notBeforeMs: UnixMs;
  readonly expiresMs: UnixMs;
}

/** What the name of a namespace looks like (RFC 1123 label). */
export const NAMESPACE = /^[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?$/;
const NAME = /^[a-z0-9]([-.a-z0-9]{0,251}[a-z0-9])?$/;

/** A time in seconds, as tokens have it; NaN when it is none. */
const millisOf = (seconds: unknown): UnixMs =>
  typeof seconds === 'number' ? seconds * 1_000 : Number.NaN;

const isNamed = (value: unknown): value is Fields & { readonly name: string } =>
  isRecord(value) && typeof value['name'] === 'string' && typeof value['uid'] === 'string';

/** Reads the account; `null` unless all that names it agrees. */
const accountOf = ({ sub, 'kubernetes.io': bound }: Fields): ServiceAccount | null => {
  if (!isRecord(bound)) return null;
  const { namespace, serviceaccount, pod } = bound;
  if (typeof namespace !== 'string' || !NAMESPACE.test(namespace)) return null;
  if (!isNamed(serviceaccount) || !NAME.test(serviceaccount.name)) return null;
  // A token that was asked for by hand belongs to no pod.
  if (pod !== undefined && !isNamed(pod)) return null;
  const { name } = serviceaccount;
  return sub === `system:serviceaccount:${namespace}:${name}` ? { namespace, name } : null;
};

/** Reads the claims of a token; `null` when it is not one of a ServiceAccount that ends at some time. */
export const readServiceAccountClaims = (claims: Fields): ServiceAccountClaims | null => {
  const account = accountOf(claims);
  const { iss: issuer, aud } = claims;
  const [issuedAtMs, expiresMs] = [millisOf(claims['iat']), millisOf(claims['exp'])];
  const notBeforeMs = claims['nbf'] === undefined ? issuedAtMs : millisOf(claims['nbf']);
  const isTimed = [issuedAtMs, expiresMs, notBeforeMs].every(Number.isFinite);
  if (account === null || typeof issuer !== 'string' || !isTimed) return null;
  const audiences = Array.isArray(aud) ? aud : [aud];
  return { account, issuer, audiences, issuedAtMs, notBeforeMs, expiresMs };
};
