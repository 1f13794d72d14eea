// SPDX-License-Identifier: Apache-2.0
// Requests to etcd's JSON gateway. Each uses a new connection: on a reused one, a dead member and a lost request look
// alike, and only a refused connection proves that nothing was sent.
import { Agent, type IncomingMessage, request } from 'node:http';
import { Agent as TlsAgent } from 'node:https';
import { checkServerIdentity } from 'node:tls';
import { z } from 'zod';
import type {
  Answer,
  GroupAccess,
  MemberAddress,
} from '../../../../base/domain/evidence/quorum.ts';
import { parseJson } from '../../../../base/domain/runtime/json.ts';
import { expectingName } from '../../../../base/domain/runtime/tls-trust.ts';
import { redact } from '../../../../base/domain/text/redact.ts';

const MAX_ANSWER_BYTES = 256 * 1024;
const MAX_REASON_LENGTH = 200;

/** One request, and the shape of its answer. */
export interface EtcdCall<T> {
  readonly path: string;
  /** Absent: a GET whose response is text, of which only the start is read. */
  readonly body?: object;
  readonly answer: z.ZodType<T>;
  readonly token?: string;
  /** The password in the body, which no reason may quote. */
  readonly password?: string;
}

/** It quotes nothing, and redacting it would reveal a password that contains one of its words. */
const LOGIN_FAILED = 'etcdserver: authentication failed, invalid user ID or password';

const errorBody = z.object({ message: z.string() });

const failed = (reason: string): Answer<never> => ({
  kind: 'failed',
  reason: reason
    .replaceAll(/[^ -~]+/g, ' ')
    .trim()
    .slice(0, MAX_REASON_LENGTH),
});

const answerOf = async <T>(response: IncomingMessage, call: EtcdCall<T>): Promise<Answer<T>> => {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes <= MAX_ANSWER_BYTES) chunks.push(chunk);
    else if (call.body === undefined) break;
    else return failed(`the response exceeds ${MAX_ANSWER_BYTES} bytes`);
  }
  const text = Buffer.concat(chunks).toString();
  if (response.statusCode !== 200) {
    // Reasons are shown to users, so the response of a server that is not etcd is not quoted.
    const words = errorBody.safeParse(parseJson(text)).data?.message ?? text;
    const isEtcd = /^(etcdserver: |auth: |CommonName of client )/.test(words);
    if (!isEtcd) return failed(`${call.path} returned status ${response.statusCode}`);
    const { token = '', password = '' } = call;
    return failed(words === LOGIN_FAILED ? words : redact(words, [token, password]));
  }
  const parsed = call.answer.safeParse(call.body === undefined ? text : parseJson(text));
  return parsed.success
    ? { kind: 'ok', value: parsed.data }
    : failed(`${call.path} did not return an etcd response`);
};

const failureOf = ({ code, message }: NodeJS.ErrnoException): Answer<never> => {
  if (code === 'ECONNREFUSED') return { kind: 'closed', reason: 'the connection was refused' };
  const isUnreached = code === 'EHOSTUNREACH' || code === 'ENETUNREACH' || code === 'ETIMEDOUT';
  return isUnreached ? { kind: 'silent', reason: message } : failed(message);
};

/** The gateways of one group's members. */
export class EtcdGateway {
  readonly #agent: Agent;

  constructor(tls: GroupAccess['tls']) {
    this.#agent =
      tls === undefined ? new Agent() : new TlsAgent({ ...tls, rejectUnauthorized: true });
  }

  /** Sends once and never rejects. If etcd returns an error, the reason is its message. */
  async send<T>(at: MemberAddress, call: EtcdCall<T>, signal: AbortSignal): Promise<Answer<T>> {
    const options = {
      agent: this.#agent,
      protocol: this.#agent instanceof TlsAgent ? 'https:' : 'http:',
      host: at.host,
      port: at.port,
      ...expectingName(at.serverName, checkServerIdentity),
      method: call.body === undefined ? 'GET' : 'POST',
      path: call.path,
      headers: {
        'content-type': 'application/json',
        ...(call.token ? { authorization: call.token } : {}),
      },
      signal,
    };
    let silence = 'no answer in time';
    const onConnect = (): void => {
      silence = 'connected, but no answer in time';
    };
    try {
      signal.throwIfAborted();
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        request(options, resolve)
          .on('socket', (socket) => socket.once('connect', onConnect))
          .on('error', reject)
          .end(JSON.stringify(call.body));
      });
      return await answerOf(response, call);
    } catch (error) {
      return signal.aborted ? { kind: 'silent', reason: silence } : failureOf(error as Error);
    }
  }

  /** Ends the requests that are under way. */
  close(): void {
    this.#agent.destroy();
  }
}
