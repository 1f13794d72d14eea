// SPDX-License-Identifier: Apache-2.0
/**
 * Logins and sessions. All of their state is in encrypted cookies, so any replica can serve any request.
 *
 * A cookie opens the API for a few minutes. Then the page asks for a renewal, which uses the refresh token. No other request
 * does, and the page holds a lock across its tabs meanwhile: so a token that rotates is used once, whichever replica gets it.
 */
import { randomUUID } from 'node:crypto';
import { FairMap } from '../../base/domain/runtime/bounded-cache.ts';
import type { Clock, UnixMs } from '../../base/domain/runtime/clock.ts';
import { type Cookies, MAX_LONG_CHARACTERS } from './cookies.ts';
import {
  type Identity,
  type IdToken,
  type Impersonation,
  identityOf,
  lacksClaims,
  withAccount,
  withUserInfo,
} from './identity.ts';
import { LoginFailure } from './login-failure.ts';
import type { Challenge, Provider, Tokens } from './provider.ts';
import { seal, unseal } from './sealer.ts';

/** How long a cookie opens the API at most, and so how long a copy of it does without the provider's consent. */
const OPEN_MS = { renewable: 5 * 60_000, other: 60 * 60_000 } as const;
/** For clocks that differ, and for requests under way when the ID token expires. */
const MARGIN_MS = 30_000;
const LOGIN_MS = 10 * 60_000;
/** Logins under way in the tabs of one browser. */
const MAX_LOGINS = 4;
const MAX_LOGGED_OUT = 10_000;
const SESSION = 'session';
const LOGIN = 'login-';

export interface SessionSettings {
  /** The first encrypts, all decrypt. */
  readonly keys: () => readonly string[];
  /** Names this console and how it identifies users. A cookie of another is refused even if the key is the same. */
  readonly audience: string;
  /** From a login to the next. */
  readonly durationMs: number;
  readonly impersonation: Impersonation | null;
}

export interface Session {
  readonly id: string;
  readonly identity: Identity;
  readonly refreshToken: string | null;
  /** When the ID token expires. */
  readonly expiresMs: UnixMs;
  /** When it must be renewed. */
  readonly openUntilMs: UnixMs;
  /** When it can no longer be renewed. */
  readonly endMs: UnixMs;
}

/** A login under way. */
export interface Login extends Challenge {
  /** The fragment of the screen that the user wanted. */
  readonly next: string;
  readonly endMs: UnixMs;
}

/** A token with 200 group IDs fits the 8 KiB that proxies allow a header only if its claims are compressed as text, not as base64. */
const packed = (session: Session): unknown => {
  if (!('idToken' in session.identity)) return { session };
  const [head, body = '', signature] = session.identity.idToken.split('.');
  const claims = Buffer.from(body, 'base64url').toString();
  if (Buffer.from(claims).toString('base64url') !== body) return { session };
  const identity = { ...session.identity, idToken: `${head}..${signature}` };
  return { session: { ...session, identity }, claims };
};

const unpacked = (value: unknown): Session => {
  const { session, claims } = value as { session: Session; claims?: string };
  if (claims === undefined || !('idToken' in session.identity)) return session;
  const body = Buffer.from(claims).toString('base64url');
  const idToken = session.identity.idToken.replace('..', `.${body}.`);
  return { ...session, identity: { ...session.identity, idToken } };
};

export class Sessions {
  readonly #settings: SessionSettings;
  readonly #provider: Provider;
  readonly #clock: Pick<Clock, 'wallMs'>;
  /** Known only to this replica. A user who logs out again and again displaces nobody else's entry. */
  readonly #loggedOut = new FairMap<true>(MAX_LOGGED_OUT);

  constructor(settings: SessionSettings, provider: Provider, clock: Pick<Clock, 'wallMs'>) {
    this.#settings = settings;
    this.#provider = provider;
    this.#clock = clock;
  }

  /** Starts a login, and returns the provider's URL. @throws LoginFailure */
  async begin(cookies: Cookies, next: string, asksForAccount = false): Promise<string> {
    const { url, challenge } = await this.#provider.begin(asksForAccount);
    const earlier = cookies.names.filter((name) => name.startsWith(LOGIN));
    for (const name of earlier.slice(0, 1 - MAX_LOGINS)) cookies.delete(name);
    const login: Login = { ...challenge, next, endMs: this.#clock.wallMs() + LOGIN_MS };
    const name = LOGIN + challenge.state;
    cookies.set(name, this.#seal(name, login), LOGIN_MS);
    return url;
  }

  /** Takes the login that this browser started with this state. @throws LoginFailure */
  takeLogin(cookies: Cookies, state: string): Login {
    const name = LOGIN + state;
    const login = this.#unseal(name, cookies.get(name)) as Login | undefined;
    cookies.delete(name);
    if (login !== undefined && this.#clock.wallMs() < login.endMs) return login;
    throw new LoginFailure(
      'UnknownLogin',
      'It was already used, took more than ten minutes, or began in another browser. The browser must also accept cookies from this site.',
    );
  }

  /** Returns the session for the provider's response; {@link save} makes it the browser's. @throws LoginFailure */
  async finish(query: URLSearchParams, login: Login) {
    const { idToken, refreshToken, accessToken } = await this.#provider.finish(query, login);
    if (idToken === null)
      throw new LoginFailure('InvalidResponse', 'The identity provider sent no ID token.');
    const session = this.#opened({
      id: randomUUID(),
      identity: await this.#identityOf(idToken, accessToken).catch((error: unknown) => {
        throw withAccount(error, idToken);
      }),
      refreshToken,
      expiresMs: idToken.claims.exp * 1_000,
      endMs: this.#clock.wallMs() + this.#settings.durationMs,
    });
    if (this.isOpen(session)) return { session, idToken };
    throw new LoginFailure(
      'InvalidResponse',
      'The ID token has already expired. The clock of the console or of the identity provider may be wrong.',
    );
  }

  /** Returns its size in bytes. @throws LoginFailure if it is too large for cookies */
  save(cookies: Cookies, session: Session): number {
    const value = this.#seal(SESSION, packed(session));
    if (value.length > MAX_LONG_CHARACTERS)
      throw new LoginFailure(
        'UnusableAccount',
        'Your ID token is too large for a cookie. Ask the administrator of the identity provider to put fewer groups into it.',
      );
    cookies.setLong(SESSION, value, session.endMs - this.#clock.wallMs());
    return value.length;
  }

  /** The browser's session, which may need a renewal; `null`: it has none that is genuine and has not ended. */
  read(cookies: Cookies): Session | null {
    const value = this.#unseal(SESSION, cookies.getLong(SESSION));
    if (value === undefined) return null;
    const session = unpacked(value);
    return this.#clock.wallMs() < session.endMs && !this.#loggedOut.get(session.id)
      ? session
      : null;
  }

  isOpen({ id, openUntilMs }: Session): boolean {
    return this.#clock.wallMs() < openUntilMs && !this.#loggedOut.get(id);
  }

  /** Returns whether the browser now has an open session. @throws LoginFailure */
  async renew(cookies: Cookies): Promise<boolean> {
    const old = this.read(cookies);
    if (old === null) return false;
    // Another tab was first.
    if (old.openUntilMs - this.#clock.wallMs() > MARGIN_MS) return true;
    if (old.refreshToken === null) return false;
    const session = await this.#renewed(old, await this.#provider.refresh(old.refreshToken));
    if (session === null || !this.isOpen(session)) return false;
    this.save(cookies, session);
    return true;
  }

  /** Logs out. @throws LoginFailure if the provider was not told; the cookies are deleted all the same */
  async end(cookies: Cookies): Promise<void> {
    const session = this.read(cookies);
    cookies.setLong(SESSION, '', 0);
    if (session === null) return;
    this.#loggedOut.set(session.identity.subject, session.id, true);
    if (session.refreshToken !== null) await this.#provider.revoke(session.refreshToken);
  }

  async #identityOf(token: IdToken, accessToken: string): Promise<Identity> {
    const { impersonation } = this.#settings;
    if (impersonation === null || !lacksClaims(token, impersonation))
      return identityOf(token, impersonation);
    const info = await this.#provider
      .userInfo(accessToken, token.claims.sub)
      .catch((error: unknown) => {
        // A user without groups must not depend on an endpoint that the console may be unable to reach.
        if (lacksClaims(token, { ...impersonation, groups: [] })) throw error;
        return {};
      });
    return identityOf(withUserInfo(token, info), impersonation);
  }

  async #renewed(
    old: Session,
    { idToken, refreshToken, accessToken }: Tokens,
  ): Promise<Session | null> {
    const kept = { ...old, refreshToken: refreshToken ?? old.refreshToken };
    // A provider need not issue a new ID token. The session then ends with the old one.
    if (idToken === null)
      return this.#clock.wallMs() < old.expiresMs - MARGIN_MS ? this.#opened(kept) : null;
    if (idToken.claims.sub !== old.identity.subject) return null;
    const identity = await this.#identityOf(idToken, accessToken);
    return this.#opened({ ...kept, identity, expiresMs: idToken.claims.exp * 1_000 });
  }

  #opened(session: Omit<Session, 'openUntilMs'>): Session {
    const { refreshToken, expiresMs, endMs } = session;
    const nowMs = this.#clock.wallMs();
    const longestMs = refreshToken === null ? OPEN_MS.other : OPEN_MS.renewable;
    const marginMs = Math.min(MARGIN_MS, (expiresMs - nowMs) / 2);
    return { ...session, openUntilMs: Math.min(nowMs + longestMs, expiresMs - marginMs, endMs) };
  }

  #seal(name: string, value: unknown): string {
    return seal(this.#settings.keys(), `${name} ${this.#settings.audience}`, value);
  }

  #unseal(name: string, text: string): unknown {
    return unseal(this.#settings.keys(), `${name} ${this.#settings.audience}`, text);
  }
}
