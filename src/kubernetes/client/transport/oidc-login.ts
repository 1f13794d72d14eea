// SPDX-License-Identifier: Apache-2.0
/** `auth-provider: oidc`: refreshes an expired ID token and saves it. Source: client-go plugin/pkg/client/auth/oidc. */
import { decodeJwt } from 'jose/jwt/decode';
import * as oidc from 'openid-client';
import { type Dispatcher, fetch, type RequestInit } from 'undici';
import { redact, secretsOfHeader } from '../../../base/domain/text/redact.ts';
import { connectionFailureOf } from './connection-failure.ts';
import type { Login } from './credentials.ts';
import { buildDispatcher } from './dispatcher.ts';
import { type Entry, pemOf, textOf, unusable } from './kubeconfig-entry.ts';
import { expectWritable, saveProviderConfig } from './kubeconfig-files.ts';
import { type Environment, proxyFor } from './proxy-variables.ts';

/** A token that expires within this time is refreshed. */
const MARGIN_MS = 10_000;
const MAX_QUOTED = 200;

/** `users[].user.auth-provider.config`, and where it is saved. */
export interface Provider extends Entry {
  readonly user: string;
}

const loginOf = (token: string): Login => {
  try {
    const validUntilMs = 1_000 * (Number(decodeJwt(token).exp) || 0) - MARGIN_MS;
    return { validUntilMs, tls: {}, headers: { authorization: `Bearer ${token}` } };
  } catch {
    throw new Error('the OIDC id-token is not a JWT: log in again');
  }
};

/** Says why the issuer gave no token. Its own words may repeat a secret. */
const failureOf = (issuer: string, cause: unknown, secrets: readonly string[]): Error => {
  if (cause instanceof TypeError) {
    const why = connectionFailureOf(cause).explanation.replace(/certificate-authority/, 'idp-$&');
    return new Error(`cannot reach the OIDC issuer at ${issuer}: ${why}`, { cause });
  }
  const said =
    cause instanceof oidc.ResponseBodyError
      ? [`HTTP ${cause.status}`, cause.error, cause.error_description].filter(Boolean).join(' ')
      : (cause as Error).message;
  const why = redact(said, secrets).slice(0, MAX_QUOTED);
  return new Error(`the OIDC issuer ${issuer} returned no new ID token (${why}): log in again`);
};

const refreshed = async (
  provider: Provider,
  environment: Environment,
): Promise<Record<string, string>> => {
  const issuer = textOf(provider, 'idp-issuer-url').replace(/\/$/, '');
  if (!URL.canParse(issuer)) throw unusable(provider, 'idp-issuer-url', 'must be a URL');
  const ca = await pemOf(provider, 'idp-certificate-authority');
  const [secret, token] = [textOf(provider, 'client-secret'), textOf(provider, 'refresh-token')];
  const secrets = [secret, token];
  const dispatchers: Dispatcher[] = [];
  const send: oidc.CustomFetch = (server, init) => {
    const route = { server, proxyUrl: proxyFor(server, environment) };
    const dispatcher = buildDispatcher(route, ca ? { ca } : {}, 1);
    dispatchers.push(dispatcher);
    secrets.push(...secretsOfHeader(init.headers['authorization'] ?? '').slice(0, 1));
    const redirect = init.method === 'GET' ? 'follow' : 'manual';
    return fetch(server, { ...(init as RequestInit), dispatcher, redirect }) as Promise<Response>;
  };
  const refresh = async (authentication: oidc.ClientAuth) => {
    const url = new URL(`${issuer}/.well-known/openid-configuration`);
    const options = { [oidc.customFetch]: send, execute: [oidc.allowInsecureRequests] };
    const client = await oidc.discovery(
      url,
      textOf(provider, 'client-id'),
      {},
      authentication,
      options,
    );
    return oidc.refreshTokenGrant(client, token);
  };
  try {
    // A kubeconfig does not say where the issuer wants the client's secret, so kubectl tries both places too.
    const { id_token, refresh_token } = await (secret === ''
      ? refresh(oidc.None())
      : refresh(oidc.ClientSecretBasic(secret)).catch((error) => {
          if (error.status === undefined || error.error === 'invalid_grant') throw error;
          return refresh(oidc.ClientSecretPost(secret));
        }));
    if (!id_token) throw new Error('its response has none');
    return { 'id-token': id_token, ...(refresh_token && { 'refresh-token': refresh_token }) };
  } catch (error) {
    throw failureOf(issuer, error, secrets);
  } finally {
    await Promise.all(dispatchers.map((each) => each.destroy()));
  }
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
  const tokens = await refreshed(provider, environment);
  await saveProviderConfig(provider.file, provider.user, tokens);
  return loginOf(tokens['id-token'] ?? '');
};
