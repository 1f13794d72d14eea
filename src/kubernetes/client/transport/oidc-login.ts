// SPDX-License-Identifier: Apache-2.0
/** `auth-provider: oidc`: refreshes an expired ID token and saves it. Source: client-go plugin/pkg/client/auth/oidc. */
import { fetch, type RequestInit } from 'undici';
import type { Fields } from '../../../base/domain/runtime/json.ts';
import { redact, secretsOfHeader } from '../../../base/domain/text/redact.ts';
import { connectionFailureOf } from './connection-failure.ts';
import type { Login } from './credentials.ts';
import { buildDispatcher } from './dispatcher.ts';
import { type Entry, pemOf, textOf, unusable } from './kubeconfig-entry.ts';
import { expectWritable, saveProviderConfig } from './kubeconfig-files.ts';
import { type Environment, proxyFor } from './proxy-variables.ts';

/** A token that expires within this time is refreshed. */
const MARGIN_MS = 10_000;
const TIMEOUT_MS = 30_000;
const MAX_QUOTED = 200;

/** `users[].user.auth-provider.config`, and where it is saved. */
export interface Provider extends Entry {
  readonly user: string;
}

const loginOf = (token: string): Login => {
  try {
    const { exp } = JSON.parse(Buffer.from(token.split('.')[1] ?? '', 'base64url').toString());
    const validUntilMs = 1_000 * (Number(exp) || 0) - MARGIN_MS;
    return { validUntilMs, tls: {}, headers: { authorization: `Bearer ${token}` } };
  } catch {
    throw new Error('the OIDC id-token is not a JWT: log in again');
  }
};

type Ask = (url: string, init?: RequestInit) => Promise<{ status: number; body: Fields }>;

const askerOf =
  (ca: Buffer | undefined, environment: Environment): Ask =>
  async (url, init) => {
    const route = { server: url, proxyUrl: proxyFor(url, environment) };
    const dispatcher = buildDispatcher(route, ca ? { ca } : {}, 1);
    try {
      const signal = AbortSignal.timeout(TIMEOUT_MS);
      const response = await fetch(url, { ...init, dispatcher, signal });
      return { status: response.status, body: Object(await response.json().catch(() => ({}))) };
    } catch (cause) {
      const why = connectionFailureOf(cause).explanation.replace(/certificate-authority/, 'idp-$&');
      throw new Error(`cannot reach the OIDC issuer at ${url}: ${why}`, { cause });
    } finally {
      await dispatcher.destroy();
    }
  };

const refreshed = async (provider: Provider, ask: Ask): Promise<Record<string, string>> => {
  const issuer = textOf(provider, 'idp-issuer-url').replace(/\/$/, '');
  if (!URL.canParse(issuer)) throw unusable(provider, 'idp-issuer-url', 'must be a URL');
  const discovery = await ask(`${issuer}/.well-known/openid-configuration`);
  const url = String(discovery.body['token_endpoint']);
  if (!URL.canParse(url)) {
    throw new Error(`the OIDC issuer ${issuer} names no token_endpoint (HTTP ${discovery.status})`);
  }
  const [id, secret] = [textOf(provider, 'client-id'), textOf(provider, 'client-secret')];
  const grant = { grant_type: 'refresh_token', refresh_token: textOf(provider, 'refresh-token') };
  const post = (form: Record<string, string>, headers = {}) =>
    ask(url, { method: 'POST', body: new URLSearchParams(form), headers, redirect: 'manual' });
  const authorization = `Basic ${btoa(`${encodeURIComponent(id)}:${encodeURIComponent(secret)}`)}`;
  // Issuers differ in where they want the client's name and secret.
  const first = await post(grant, { authorization });
  const { status, body } =
    first.status === 200 || first.body['error'] === 'invalid_grant'
      ? first
      : await post({ ...grant, client_id: id, ...(secret && { client_secret: secret }) });
  const { id_token: token, refresh_token: next, error, error_description: description } = body;
  if (status === 200 && typeof token === 'string' && token !== '') {
    return { 'id-token': token, ...(next ? { 'refresh-token': String(next) } : {}) };
  }
  const said = [`HTTP ${status}`, error, description].filter(Boolean).join(' ');
  const secrets = [grant.refresh_token, secret, ...secretsOfHeader(authorization).slice(0, 1)];
  const why = redact(said, secrets).slice(0, MAX_QUOTED);
  throw new Error(`the OIDC issuer ${issuer} returned no new ID token (${why}): log in again`);
};

/** @throws Error when there is no valid ID token and none can be had */
export const oidcLogin = async (provider: Provider, environment: Environment): Promise<Login> => {
  const token = textOf(provider, 'id-token');
  const login = token === '' ? null : loginOf(token);
  if (login !== null && Date.now() < login.validUntilMs) return login;
  if (textOf(provider, 'refresh-token') === '') {
    throw new Error('the OIDC id-token has expired, and there is no refresh-token: log in again');
  }
  // A refresh token may work only once, and kubectl needs its successor too.
  await expectWritable(provider.file);
  const ca = await pemOf(provider, 'idp-certificate-authority');
  const tokens = await refreshed(provider, askerOf(ca, environment));
  await saveProviderConfig(provider.file, provider.user, tokens);
  return loginOf(tokens['id-token'] ?? '');
};
