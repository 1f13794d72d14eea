// SPDX-License-Identifier: Apache-2.0
/** The console for many users: the page and the routes of the local one, behind a login. TLS ends in front of it. */
import { once } from 'node:events';
import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { AUTH_PATHS, isScreenFragment, SHARED_ATTRIBUTE } from '../model/login.ts';
import { type Assets, type ErrorBody, UPDATES_PATH } from '../model/protocol.ts';
import { checkJson, checkOrigin, Refused } from '../request-checks.ts';
import { objectName } from '../screens.ts';
import {
  type Backend,
  expectMethod,
  HEADERS,
  refusalOf,
  sendJson,
  serveApi,
  streamUpdates,
} from '../server.ts';
import { Cookies } from './cookies.ts';
import {
  accountOf,
  GROUP_OVERAGE,
  hasGroupOverage,
  type Identity,
  withAccount,
} from './identity.ts';
import { LoginFailure } from './login-failure.ts';
import { LOGIN_STYLE, LOGIN_STYLE_PATH, loginPage } from './login-page.ts';
import type { Login, Sessions } from './sessions.ts';

/** Requests under way, streams of updates included. A visible tab has up to four. */
const MAX_REQUESTS = { user: 32, total: 1_024 } as const;
/** Room for the largest session, and for what a proxy adds. */
const MAX_HEADER_BYTES = 32_768;
/** With the cookies' names, a larger session exceeds the 8 KiB that nginx allows one header. */
const LARGE_SESSION_BYTES = 8_000;
/** Longer than a load balancer keeps an idle connection: else it may send a request into one that is just being closed. */
const KEEP_ALIVE_MS = 620_000;
const REQUEST_MS = 30_000;
const DRAIN_MS = 20_000;

/** The cluster, as each user may see it. */
export interface Users {
  /** Returns the user's name in the cluster; `null`: it could not be asked. @throws LoginFailure if it refuses them */
  admit(identity: Identity): Promise<string | null>;
  /** @param namespace `null`: all */
  serve(
    identity: Identity,
    namespace: string | null,
    use: (backend: Backend) => Promise<void>,
  ): Promise<void>;
  /** Makes the next views read again. */
  forgetReads(identity: Identity): void;
  /** Changes with the objects that are watched for this identity, and with no others. */
  revision(identity: Identity): number;
}

export interface SharedSite {
  /** Of the address that users open. No header of a request is trusted for it. */
  readonly origin: string;
  readonly assets: Assets;
  readonly sessions: Sessions;
  readonly users: Users;
  readonly log: Readonly<
    Record<'info' | 'warn' | 'error', (message: string, keys: Record<string, string>) => void>
  >;
}

export interface SharedServer {
  readonly port: number;
  /** Fails the readiness probe and goes on serving. */
  withdraw(): void;
  /** Ends the streams, and waits for other requests. */
  close(): Promise<void>;
}

interface Call {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  readonly path: string;
  readonly query: URLSearchParams;
  readonly cookies: Cookies;
}

const LOGGED_OUT = {
  reason: 'LoggedOut',
  title: 'You are logged out',
  message:
    'You may still be logged in at your identity provider, which would let this browser in again without a password. On a shared device, log out there too.',
};

const WITHOUT_GROUPS = {
  reason: 'GroupOverage',
  title: 'You are logged in without your groups',
  message: `${GROUP_OVERAGE} Until then, you have only the roles that are bound to your own name.`,
  isLoggedIn: true,
};

const send = (response: ServerResponse, status: number, type: string, body: unknown): void =>
  void response.writeHead(status, { ...HEADERS, 'content-type': type }).end(body);

const sendPage = (response: ServerResponse, status: number, page: string): void =>
  send(response, status, 'text/html; charset=utf-8', page);

const redirect = (response: ServerResponse, location: string): void =>
  void response.writeHead(303, { ...HEADERS, location }).end();

const askForLogin = (response: ServerResponse): void =>
  sendJson(response, 401, { error: 'You are not logged in.' } satisfies ErrorBody);

class Routes {
  state: 'ready' | 'withdrawn' | 'closing' = 'ready';
  readonly #site: SharedSite;
  /** By subject. */
  readonly #underWay = new Map<string, number>();
  #total = 0;

  constructor(site: SharedSite) {
    this.#site = site;
  }

  async serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const [path = '', ...rest] = (request.url ?? '').split('?');
    const query = new URLSearchParams(rest.join('?'));
    try {
      await this.#route({
        request,
        response,
        path,
        query,
        cookies: new Cookies(request, response),
      });
    } catch (error) {
      const { status, message } = refusalOf(error);
      if (status === 500) this.#site.log.error('a request failed', { error: message });
      const shown = status === 500 ? 'The console failed; its log has the details.' : message;
      if (response.headersSent) response.destroy();
      else sendJson(response, status, { error: shown } satisfies ErrorBody);
    }
  }

  async #route(call: Call): Promise<void> {
    const { request, response, path } = call;
    if (/^(i?frame|embed|object)$/.test(String(request.headers['sec-fetch-dest'])))
      throw new Refused(403, 'the console cannot be shown inside another page');
    if (path.startsWith('/api/')) return this.#api(call);
    if (path === AUTH_PATHS.renew) return this.#renew(call);
    if (path === AUTH_PATHS.logout) return this.#logOut(call);
    expectMethod(request, 'GET');
    switch (path) {
      case '/healthz':
        return send(response, 200, 'text/plain', 'ok\n');
      case '/readyz':
        return send(response, this.state === 'ready' ? 200 : 503, 'text/plain', `${this.state}\n`);
      case AUTH_PATHS.login:
      case AUTH_PATHS.callback:
        return this.#logIn(call);
      case AUTH_PATHS.loggedOut:
        return sendPage(response, 200, loginPage(LOGGED_OUT, ''));
      case LOGIN_STYLE_PATH:
        return send(response, 200, 'text/css', LOGIN_STYLE);
    }
    const asset = this.#site.assets.get(path);
    if (asset === undefined) throw new Refused(404, 'not found');
    const { contentType, body } = asset;
    const marked = path === '/' && String(body).replace('<html', `<html ${SHARED_ATTRIBUTE}`);
    send(response, 200, contentType, marked || body);
  }

  /** Both halves of a login: to the provider, and back from it. */
  async #logIn(call: Call): Promise<void> {
    const { response, path, query, cookies } = call;
    const { sessions } = this.#site;
    let next = '';
    try {
      if (path === AUTH_PATHS.login) {
        next = query.get('next') ?? '';
        if (next !== '' && !isScreenFragment(next))
          throw new LoginFailure('InvalidLink', 'It does not lead to a screen of this console.');
        return redirect(
          response,
          await sessions.begin(cookies, next, query.get('account') === 'other'),
        );
      }
      const login = sessions.takeLogin(cookies, query.get('state') ?? '');
      next = login.next;
      await this.#admit(call, login);
    } catch (error) {
      const failure = this.#logged('a login failed', error);
      sendPage(response, failure.status, loginPage(failure, next));
    }
  }

  async #admit({ response, query, cookies }: Call, login: Login): Promise<void> {
    const { sessions, users, origin, log } = this.#site;
    const { session, idToken } = await sessions.finish(query, login);
    const user = await users.admit(session.identity).catch((error: unknown) => {
      throw withAccount(error, idToken);
    });
    const bytes = sessions.save(cookies, session);
    const entity = accountOf(idToken);
    log.info('a user has logged in', {
      entity,
      detail: user ?? `subject ${session.identity.subject}`,
    });
    if (bytes > LARGE_SESSION_BYTES)
      log.warn('a session may be too large for the proxy in front of the console', {
        entity,
        reason: 'LargeSession',
        detail: `its cookies have ${bytes} bytes: raise the proxy's limit for headers, or put fewer groups into the token`,
      });
    if (
      'groups' in session.identity &&
      session.identity.groups.length === 0 &&
      hasGroupOverage(idToken)
    )
      return sendPage(response, 200, loginPage(WITHOUT_GROUPS, login.next));
    // Always with a fragment: without one, a browser keeps that of the provider's address.
    redirect(response, `${origin}/${login.next || '#/'}`);
  }

  async #renew({ request, response, cookies }: Call): Promise<void> {
    this.#checkPost(request);
    const isOpen = await this.#site.sessions.renew(cookies).catch((error: unknown) => {
      const failure = this.#logged('a session was not renewed', error);
      // The session stays, so that it goes on when the provider is back.
      if (failure.reason === 'ProviderUnavailable') throw failure;
      return false;
    });
    if (isOpen) sendJson(response, 200, {});
    else askForLogin(response);
  }

  async #logOut({ request, response, cookies }: Call): Promise<void> {
    this.#checkPost(request);
    await this.#site.sessions
      .end(cookies)
      .catch((error: unknown) => this.#logged('a refresh token was not revoked', error));
    sendJson(response, 200, {});
  }

  async #api({ request, response, path, query, cookies }: Call): Promise<void> {
    const { sessions, users, origin } = this.#site;
    if (request.method === 'POST') this.#checkPost(request);
    else checkOrigin(request.headers, origin);
    const session = sessions.read(cookies);
    if (session === null || !sessions.isOpen(session)) return askForLogin(response);
    const { identity } = session;
    // The last, as in the parameters of the view.
    const named = query.getAll('namespace').findLast(Boolean);
    if (named !== undefined && !objectName.safeParse(named).success)
      throw new Refused(400, 'invalid: namespace');
    await this.#counted(identity, async () => {
      if (path !== UPDATES_PATH) {
        await users.serve(identity, named ?? null, (each) => serveApi(each, request, response));
        if (request.method === 'POST') users.forgetReads(identity);
        return;
      }
      expectMethod(request, 'GET');
      const isOver = () => this.state === 'closing' || !sessions.isOpen(session);
      streamUpdates(response, { revision: () => users.revision(identity) }, isOver);
      if (!response.closed) await once(response, 'close');
    });
  }

  /** A browser sends the cookies with a form of a neighboring domain too, but always says where a POST comes from. */
  #checkPost(request: IncomingMessage): void {
    expectMethod(request, 'POST');
    checkOrigin({ origin: '', ...request.headers }, this.#site.origin);
    checkJson(request.headers);
  }

  async #counted({ subject }: Identity, run: () => Promise<void>): Promise<void> {
    const own = () => this.#underWay.get(subject) ?? 0;
    if (own() >= MAX_REQUESTS.user)
      throw new Refused(429, 'You have too many requests under way. Close some tabs.');
    if (this.#total >= MAX_REQUESTS.total)
      throw new Refused(503, 'The console is busy. Try again in a moment.');
    const add = (count: number): void => {
      this.#total += count;
      this.#underWay.set(subject, own() + count);
      if (own() === 0) this.#underWay.delete(subject);
    };
    add(1);
    await run().finally(() => add(-1));
  }

  /** @throws the error, unless it is a LoginFailure */
  #logged(message: string, error: unknown): LoginFailure {
    if (!(error instanceof LoginFailure)) throw error;
    this.#site.log.warn(message, { reason: error.reason, detail: error.detail || error.message });
    return error;
  }
}

/** @param address `undefined`: all @throws the listen error */
export const startSharedServer = async (
  site: SharedSite,
  { port, address }: { readonly port: number; readonly address: string | undefined },
): Promise<SharedServer> => {
  const routes = new Routes(site);
  const server = createServer(
    {
      maxHeaderSize: MAX_HEADER_BYTES,
      keepAliveTimeout: KEEP_ALIVE_MS,
      requestTimeout: REQUEST_MS,
      headersTimeout: REQUEST_MS,
    },
    (request, response) => void routes.serve(request, response),
  );
  await once(server.listen(port, address), 'listening');
  return {
    port: (server.address() as AddressInfo).port,
    withdraw: () => {
      routes.state = 'withdrawn';
    },
    close: async () => {
      routes.state = 'closing';
      // `close` ends only the connections that are idle at that moment.
      const sweeps = setInterval(() => server.closeIdleConnections(), 100);
      const limit = setTimeout(() => server.closeAllConnections(), DRAIN_MS);
      await new Promise((resolve) => server.close(resolve));
      clearInterval(sweeps);
      clearTimeout(limit);
    },
  };
};
