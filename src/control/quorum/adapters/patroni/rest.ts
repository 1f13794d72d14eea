// SPDX-License-Identifier: Apache-2.0
// Requests to Patroni's REST API. Each uses a new connection, so a failure to connect proves that nothing was sent.
import { Agent, type IncomingMessage, request } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { checkServerIdentity } from 'node:tls';
import type {
  Answer,
  ChangeOutcome,
  GroupAccess,
  MemberAddress,
} from '../../../../base/domain/evidence/quorum.ts';
import { parseJson } from '../../../../base/domain/runtime/json.ts';
import { readLimited } from '../../../../base/domain/runtime/read-limited.ts';
import { expectingName } from '../../../../base/domain/runtime/tls-trust.ts';

const MAX_ANSWER_BYTES = 256 * 1024;
const MAX_REQUEST_MS = 5_000;
const CREDENTIALS = "the Secret of the chart's `quorum.existingSecret`";

/** What a GET returned. */
export interface Reply {
  readonly body: unknown;
  /** The member's own clock, from the `Date` header. */
  readonly clockMs?: number;
}

interface Response {
  readonly status: number;
  readonly text: string;
  readonly clockMs: number;
}

const ADVICE: readonly (readonly [RegExp, string])[] = [
  [/^ECONNRESET$/, 'if the REST API uses TLS, set `quorum.serverName`'],
  [
    /CERTIFICATE_REQUIRED|BAD_CERTIFICATE|UNKNOWN_CA/,
    `put a client certificate that Patroni trusts into ${CREDENTIALS}`,
  ],
  [/ALTNAME/, '`quorum.serverName` must be a name in the certificate of the REST API'],
  [/CERT|SIGNATURE/, `check the certificate of the REST API against ca.crt in ${CREDENTIALS}`],
  [/^EPROTO$|WRONG_VERSION/, 'if the REST API does not use TLS, remove `quorum.serverName`'],
];

/** What to do about a server that is not Patroni. */
export const WRONG_PORT = "`quorum.port` must be the port of Patroni's REST API";

const SILENT = { kind: 'silent', reason: 'no answer in time' } as const;

const failureOf = (error: unknown): Answer<never> => {
  const { code = 'an error' } = error as NodeJS.ErrnoException;
  if (code === 'ECONNREFUSED') return { kind: 'closed', reason: 'the connection was refused' };
  if (['EHOSTUNREACH', 'ENETUNREACH', 'ETIMEDOUT', 'ABORT_ERR'].includes(code)) return SILENT;
  const [, advice = WRONG_PORT] = ADVICE.find(([codes]) => codes.test(code)) ?? [];
  return { kind: 'failed', reason: `the request failed with ${code}: ${advice}` };
};

const responseOf = async (message: IncomingMessage): Promise<Answer<Response>> => {
  const text = (await readLimited(message, MAX_ANSWER_BYTES))?.toString();
  if (text === undefined)
    return { kind: 'failed', reason: `the response is too long: ${WRONG_PORT}` };
  const clockMs = Date.parse(message.headers.date ?? '');
  return { kind: 'ok', value: { status: message.statusCode ?? 0, text, clockMs } };
};

/** Patroni's words for a change that it has not begun. No other text of a server is shown to users. */
const NOT_BEGUN =
  /^(leader name does not match|candidate name does not match with sync_standby|candidate does not exists|switchover is not possible: [a-z_ ]{1,60}|restart conditions are not satisfied|[a-z :]{1,40} already in progress)$/;

const outcomeOf = (path: string, { status, text }: Response): ChangeOutcome => {
  const refused = (why: string) =>
    ({ kind: 'refused', reason: `Patroni refused POST ${path}: ${why}` }) as const;
  if (status === 200 || status === 202) return { kind: 'ok' };
  if (status === 401)
    return refused(`put the username and password of its REST API into ${CREDENTIALS}`);
  if (status === 403)
    return refused(
      text.includes('certificate')
        ? `put a client certificate into ${CREDENTIALS}`
        : "add the addresses of the operator's pods to `restapi.allowlist`",
    );
  if (NOT_BEGUN.test(text.trim())) return refused(text.trim());
  // 400 is also the answer to a restart that failed half way, and 503 to a switchover that goes through later.
  return status === 412
    ? refused('a precondition failed')
    : { kind: 'unknown', reason: `POST ${path} returned status ${status}` };
};

/** Resolves with `late` as soon as the signal aborts. */
export const until = <T>(signal: AbortSignal, work: Promise<T>, late: T): Promise<T> =>
  new Promise((resolve) => {
    const end = (): void => resolve(late);
    if (signal.aborted) end();
    signal.addEventListener('abort', end, { once: true });
    void work.then(resolve, end).finally(() => signal.removeEventListener('abort', end));
  });

/** The REST APIs of one group's members. No method rejects. */
export class RestApi {
  readonly #agent: Agent;
  readonly #login: GroupAccess['login'];
  /** Requests that a member has accepted, and was too slow to answer. */
  readonly #overdue = new Set<string>();

  constructor({ tls, login }: GroupAccess) {
    this.#login = login;
    this.#agent =
      tls === undefined ? new Agent() : new TlsAgent({ ...tls, rejectUnauthorized: true });
  }

  /**
   * Patroni has five threads for requests and goes on with one that was abandoned. So that its liveness probe still
   * finds a thread, a request that is overdue is not repeated while it is open.
   */
  async get(at: MemberAddress, path: string, signal: AbortSignal): Promise<Answer<Reply>> {
    const key = `${at.host} ${path}`;
    if (signal.aborted || this.#overdue.has(key)) return SILENT;
    const unconnected = new AbortController();
    const limit = AbortSignal.any([unconnected.signal, AbortSignal.timeout(MAX_REQUEST_MS)]);
    const { answer, isConnected } = this.#send(at, path, undefined, limit);
    const result = await until(signal, answer, SILENT);
    if (result.kind !== 'ok') {
      if (!isConnected()) unconnected.abort();
      else if (signal.aborted) {
        this.#overdue.add(key);
        void answer.then(() => this.#overdue.delete(key));
      }
      return result;
    }
    const { status, text, clockMs } = result.value;
    if (status !== 200 && !(status === 503 && path === '/health'))
      return { kind: 'failed', reason: `GET ${path} returned status ${status}: ${WRONG_PORT}` };
    const body = parseJson(text) ?? null;
    return { kind: 'ok', value: { body, ...(Number.isNaN(clockMs) ? {} : { clockMs }) } };
  }

  /** Sends a change, once. */
  async post(
    at: MemberAddress,
    path: string,
    body: object,
    signal: AbortSignal,
  ): Promise<ChangeOutcome> {
    if (signal.aborted) return { kind: 'refused', reason: `no time was left for POST ${path}` };
    const { answer, isConnected } = this.#send(at, path, JSON.stringify(body), signal);
    const result = await answer;
    if (result.kind === 'ok') return outcomeOf(path, result.value);
    return {
      kind: isConnected() ? 'unknown' : 'refused',
      reason: `POST ${path}: ${result.reason}`,
    };
  }

  #send(at: MemberAddress, path: string, body: string | undefined, signal: AbortSignal) {
    const isTls = this.#agent instanceof TlsAgent;
    // Only changes need the login, so the password does not cross the network every second.
    const login = body === undefined ? undefined : this.#login;
    const options = {
      agent: this.#agent,
      protocol: isTls ? 'https:' : 'http:',
      host: at.host,
      port: at.port,
      ...expectingName(at.serverName, checkServerIdentity),
      method: body === undefined ? 'GET' : 'POST',
      path,
      ...(login && { auth: `${login.user}:${login.password}` }),
      signal,
    };
    let isConnected = false;
    const onConnect = (): void => {
      isConnected = true;
    };
    const answer = new Promise<IncomingMessage>((resolve, reject) => {
      request(options, resolve)
        .on('socket', (socket) => socket.once(isTls ? 'secureConnect' : 'connect', onConnect))
        .on('error', reject)
        .end(body);
    })
      .then(responseOf)
      .catch((error: unknown) => (signal.aborted ? SILENT : failureOf(error)));
    return { answer, isConnected: () => isConnected };
  }

  /** Ends the requests that are under way. */
  close(): void {
    this.#agent.destroy();
  }
}
