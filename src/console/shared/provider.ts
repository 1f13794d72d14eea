// SPDX-License-Identifier: Apache-2.0
/** The OpenID provider: the authorization code flow with PKCE, state and nonce, and refresh tokens. */
import * as oidc from 'openid-client';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import { redact } from '../../base/domain/text/redact.ts';
import type { IdToken } from './identity.ts';
import { LoginFailure } from './login-failure.ts';

const TIMEOUT_SECONDS = 8;
/**
 * The provider's metadata is read again for almost every login: a browser that is sent to a provider that is down shows
 * only an error of its own. The pause bounds what anonymous requests can make the console send.
 */
const DISCOVERY_PAUSE_MS = 2_000;

export interface ProviderSettings {
  readonly issuer: string;
  readonly clientId: string;
  /** Empty for a public client. */
  readonly clientSecret: () => string;
  readonly scopes: readonly string[];
  readonly redirectUri: string;
  readonly fetch: oidc.CustomFetch;
}

/** The secrets of one login, which the provider's response must match. */
export interface Challenge {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

/** What the provider issued. A refresh may yield neither. */
export interface Tokens {
  readonly idToken: IdToken | null;
  readonly refreshToken: string | null;
  readonly accessToken: string;
}

/** No response, or one that says to try later. */
class Outage extends Error {}

const causesOf = (error: unknown): readonly Error[] =>
  error instanceof Error ? [error, ...causesOf(error.cause)] : [];

const tokensOf = (
  response: oidc.TokenEndpointResponse & oidc.TokenEndpointResponseHelpers,
): Tokens => {
  const [text, claims] = [response.id_token, response.claims()];
  return {
    idToken: text === undefined || claims === undefined ? null : { text, claims },
    refreshToken: response.refresh_token ?? null,
    accessToken: response.access_token,
  };
};

/** Prefers the request's body: providers disagree on how a secret is encoded in a Basic header. */
const authenticationWith =
  (secret: string): oidc.ClientAuth =>
  (server, ...request) => {
    const takesBody = server.token_endpoint_auth_methods_supported?.includes('client_secret_post');
    const method = takesBody ? oidc.ClientSecretPost : oidc.ClientSecretBasic;
    return (secret === '' ? oidc.None() : method(secret))(server, ...request);
  };

/** Many providers refuse `select_account`. Google takes it without listing it, and does not document `login`. */
const promptOf = (at: oidc.Configuration): string => {
  const { issuer, prompt_values_supported: supported } = at.serverMetadata();
  const canSelect =
    issuer === 'https://accounts.google.com' ||
    (Array.isArray(supported) && supported.includes('select_account'));
  return canSelect ? 'select_account' : 'login';
};

/** Every method throws a {@link LoginFailure}. Nothing is sent before the first call. */
export class Provider {
  readonly #settings: ProviderSettings;
  readonly #discovered: ReadCache<oidc.Configuration>;

  constructor(settings: ProviderSettings, clock: Pick<Clock, 'monoMs'>) {
    this.#settings = settings;
    this.#discovered = new ReadCache(clock);
  }

  /** Returns where to send the browser. */
  async begin(
    asksForAccount: boolean,
  ): Promise<{ readonly url: string; readonly challenge: Challenge }> {
    const challenge = {
      state: oidc.randomState(),
      nonce: oidc.randomNonce(),
      verifier: oidc.randomPKCECodeVerifier(),
    };
    const parameters = {
      redirect_uri: this.#settings.redirectUri,
      scope: this.#settings.scopes.join(' '),
      state: challenge.state,
      nonce: challenge.nonce,
      code_challenge: await oidc.calculatePKCECodeChallenge(challenge.verifier),
      code_challenge_method: 'S256',
    };
    const url = await this.#call([], async (at) =>
      oidc.buildAuthorizationUrl(at, {
        ...parameters,
        ...(asksForAccount && { prompt: promptOf(at) }),
      }),
    );
    return { url: url.href, challenge };
  }

  /** Exchanges the code, and verifies the ID token's signature, issuer, audience, times and nonce. */
  finish(query: URLSearchParams, { state, nonce, verifier }: Challenge): Promise<Tokens> {
    const url = new URL(`${this.#settings.redirectUri}?${query}`);
    const checks = { expectedState: state, expectedNonce: nonce, pkceCodeVerifier: verifier };
    return this.#call([query.get('code') ?? '', verifier], (at) =>
      oidc.authorizationCodeGrant(at, url, checks).then(tokensOf),
    );
  }

  refresh(token: string): Promise<Tokens> {
    return this.#call([token], (at) => oidc.refreshTokenGrant(at, token).then(tokensOf));
  }

  /** Returns the claims of UserInfo, which must be about this subject; none if the provider has no such endpoint. */
  userInfo(accessToken: string, subject: string): Promise<Readonly<Record<string, unknown>>> {
    return this.#call([accessToken], async (at) =>
      at.serverMetadata().userinfo_endpoint === undefined
        ? {}
        : oidc.fetchUserInfo(at, accessToken, subject),
    );
  }

  /** Without a revocation endpoint, the token is used and its successor dropped: a provider that rotates them then refuses it. */
  async revoke(token: string): Promise<void> {
    await this.#call<unknown>([token], (at) =>
      at.serverMetadata().revocation_endpoint === undefined
        ? oidc.refreshTokenGrant(at, token)
        : oidc.tokenRevocation(at, token, { token_type_hint: 'refresh_token' }),
    );
  }

  async #call<T>(secrets: readonly string[], send: (at: oidc.Configuration) => Promise<T>) {
    const configuration = await this.#discovered
      .throttle('', DISCOVERY_PAUSE_MS, () => this.#discover())
      .catch((cause: unknown) => {
        throw this.#failureOf(new Outage('discovery failed', { cause }), secrets);
      });
    return send(configuration).catch((error: unknown) => {
      throw this.#failureOf(error, secrets);
    });
  }

  #discover(): Promise<oidc.Configuration> {
    const { issuer, clientId, clientSecret, fetch } = this.#settings;
    return oidc.discovery(new URL(issuer), clientId, {}, authenticationWith(clientSecret()), {
      timeout: TIMEOUT_SECONDS,
      execute: [oidc.enableNonRepudiationChecks],
      [oidc.customFetch]: async (url, options) => {
        const response = await fetch(url, options).catch((cause: unknown) => {
          throw new Outage(`no response from ${url}`, { cause });
        });
        if (response.status >= 500 || response.status === 429)
          throw new Outage(`${url} responded with status ${response.status}`);
        return response;
      },
    });
  }

  #failureOf(error: unknown, secrets: readonly string[]): LoginFailure {
    const { issuer, clientSecret } = this.#settings;
    const causes = causesOf(error);
    const isRefusal =
      error instanceof oidc.AuthorizationResponseError || error instanceof oidc.ResponseBodyError;
    const said = isRefusal ? [error.error, error.error_description ?? ''] : [];
    const texts = [...causes.map(({ message }) => message), ...said].filter(Boolean);
    const detail = redact(texts.join(': '), [...secrets, clientSecret()]);
    const { host } = new URL(issuer);
    const inLog = "the console's log has the details for its administrator";
    if (causes.some((each) => each instanceof Outage))
      return new LoginFailure(
        'ProviderUnavailable',
        `The console gets no usable response from ${host}, so it cannot check who you are. Try again in a minute; ${inLog}. Homeostat itself keeps working, and kubectl homeostat does not need the console.`,
        detail,
      );
    // Only the code is shown: the description may be anyone's text from the address.
    const code = isRefusal && /^[a-z_]{1,40}$/.test(error.error) ? ` with ${error.error}` : '';
    return isRefusal
      ? new LoginFailure('Denied', `${host} responded${code}. Try again; ${inLog}.`, detail)
      : new LoginFailure(
          'InvalidResponse',
          `The response of ${host} is not valid for this login. Try again; ${inLog}.`,
          detail,
        );
  }
}
