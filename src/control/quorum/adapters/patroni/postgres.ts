// SPDX-License-Identifier: Apache-2.0
/**
 * One login to PostgreSQL and one query. The package `pg` is not used because it trusts its server: an unterminated error
 * message makes its parser loop forever, so one tenant's pod could stop the operator.
 */
import { createHash, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import type { SqlLogin } from '../../../../base/domain/evidence/quorum.ts';
import { finalMessages, formsOf } from './scram.ts';

const MAX_BYTES = 64 * 1024;
const SSL_REQUEST = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);
const VERSION = '\0\x03\0\0';
const AUTH = { ok: 0, md5: 5, sasl: 10, saslContinue: 11, saslFinal: 12 } as const;

const SQLSTATE = { notInHba: '28000', wrongPassword: '28P01' } as const;

export interface Server {
  readonly host: string;
  readonly port: number;
}

export type QueryResult =
  /** `second` is the value of a second statement, unless that failed. */
  | { readonly kind: 'value'; readonly value: string; readonly second?: string }
  /** `routine` is the function that raised it, which unlike the message is not translated. */
  | { readonly kind: 'error'; readonly sqlState: string; readonly routine: string }
  /** The server wants a kind of password that is not sent. */
  | { readonly kind: 'unsupported' }
  /** The server did not prove who it is. */
  | { readonly kind: 'unverified'; readonly by: 'certificate' | 'signature' }
  | { readonly kind: 'silent' };

/** One way to log in. */
interface Attempt {
  readonly login: SqlLogin | undefined;
  readonly scramPassword: string;
}

type Messages = ReturnType<typeof messagesOf>;

const int32 = (value: number): Buffer => Buffer.from(value.toString(16).padStart(8, '0'), 'hex');

const message = (type: string, ...parts: readonly (string | Buffer)[]): Buffer => {
  const body = Buffer.concat(parts.map((part) => Buffer.from(part)));
  return Buffer.concat([Buffer.from(type), int32(body.length + 4), body]);
};

async function* messagesOf(socket: Socket) {
  let [bytes, at] = [Buffer.alloc(0), 0];
  for await (const chunk of socket as AsyncIterable<Buffer>) {
    bytes = Buffer.concat([bytes, chunk]);
    if (bytes.length > MAX_BYTES) return;
    while (at + 5 <= bytes.length) {
      const end = at + 1 + bytes.readUInt32BE(at + 1);
      if (end > bytes.length) break;
      yield { type: bytes.toString('latin1', at, at + 1), body: bytes.subarray(at + 5, end) };
      at = end;
    }
  }
}

/** Answers each kind of request at most once, and none for the password in clear text. `undefined`: it has no answer. */
const authenticator = ({ user, password, ca }: SqlLogin, scramPassword: string) => {
  const nonce = randomBytes(18).toString('base64');
  const md5 = (text: string, salt: string | Buffer) =>
    createHash('md5').update(text).update(salt).digest('hex');
  const first = `n,,n=,r=${nonce}`;
  let expected: string | undefined;
  let isSigned = false;
  const replies = new Map<number, (data: Buffer) => Promise<Buffer> | Buffer | ''>([
    [AUTH.ok, () => ''],
    [AUTH.sasl, () => message('p', 'SCRAM-SHA-256\0', int32(first.length), first)],
    [
      AUTH.saslContinue,
      async (data) => {
        const { client, server } = await finalMessages(scramPassword, nonce, `${data}`);
        expected = server;
        return message('p', client);
      },
    ],
    [
      AUTH.saslFinal,
      (data) => {
        isSigned = `${data}` === expected;
        return '';
      },
    ],
  ]);
  // Whatever answers at the pod's address can ask for MD5, whose reply is cheap to crack and proves nothing of the server.
  if (ca) replies.set(AUTH.md5, (salt) => message('p', `md5${md5(md5(password, user), salt)}\0`));
  return {
    replyTo: (request: Buffer) => {
      const reply = replies.get(request.readUInt32BE());
      replies.delete(request.readUInt32BE());
      return reply?.(request.subarray(4));
    },
    lacksSignature: () => !(isSigned || (replies.has(AUTH.sasl) && expected === undefined)),
  };
};

const errorOf = (body: Buffer): QueryResult => {
  const field = (pattern: RegExp): string => pattern.exec(`\0${body}`)?.[1] ?? '';
  return { kind: 'error', sqlState: field(/\0C([\dA-Z]{5})\0/), routine: field(/\0R(\w+)\0/) };
};

const resultOf = async (socket: Socket, messages: Messages, sql: string): Promise<QueryResult> => {
  socket.write(message('Q', sql, '\0'));
  const values: string[] = [];
  for await (const { type, body } of messages) {
    if (type === 'E' && values.length === 0) return errorOf(body);
    if (type === 'D') values.push(body.toString('utf8', 6));
    if (type === 'Z') socket.write(message('X'));
  }
  const [value, second] = values;
  return value === undefined
    ? { kind: 'silent' }
    : { kind: 'value', value, ...(second && { second }) };
};

const converse = async (
  socket: Socket,
  sql: string,
  { login, scramPassword }: Attempt,
): Promise<QueryResult> => {
  const { user = 'homeostat', database = 'postgres' } = login ?? {};
  const settings = Object.entries({ user, database, application_name: 'homeostat' });
  socket.write(message('', VERSION, settings.flat().join('\0'), '\0\0'));
  const auth = login && authenticator(login, scramPassword);
  const messages = messagesOf(socket);
  for await (const { type, body } of messages) {
    if (type === 'E') return errorOf(body);
    if (type === 'Z' && auth?.lacksSignature()) return { kind: 'unverified', by: 'signature' };
    if (type === 'Z') return await resultOf(socket, messages, sql);
    const reply = type === 'R' ? await auth?.replyTo(body) : '';
    if (reply === undefined) return { kind: 'unsupported' };
    socket.write(reply);
  }
  return { kind: 'silent' };
};

/** `undefined`: the connection or `use` failed. */
const connected = async <T>(
  { host, port }: Server,
  signal: AbortSignal,
  use: (socket: Socket, closed: AbortSignal) => Promise<T>,
): Promise<T | undefined> => {
  if (signal.aborted) return undefined;
  const closed = new AbortController();
  const socket = connect({ host, port, signal });
  socket.on('error', () => undefined).on('close', () => closed.abort());
  return await use(socket, closed.signal)
    .catch(() => undefined)
    .finally(() => socket.destroy());
};

/** A server answers the SSLRequest with one letter before any login. */
const offersTls = async (socket: Socket, signal: AbortSignal): Promise<boolean> => {
  socket.write(SSL_REQUEST);
  const letter = `${await once(socket, 'data', { signal })}`;
  if (letter !== 'S' && letter !== 'N') throw new Error('not PostgreSQL');
  return letter === 'S';
};

/** Tells whether PostgreSQL runs at this address. The kernel accepts connections for a frozen server too. */
export const postgresAnswers = async (host: string, port: number, signal: AbortSignal) =>
  (await connected({ host, port }, signal, offersTls)) !== undefined;

const failedWith = (result: QueryResult, sqlState: string): boolean =>
  result.kind === 'error' && result.sqlState === sqlState;

/**
 * Without a CA, as with `sslmode=prefer`: Spilo requires TLS, with a certificate that each pod signs itself. With one, as with
 * `verify-ca`: the server is reached by its pod's address, which certificates do not name.
 */
const tryLogin = (server: Server, attempt: Attempt, sql: string, signal: AbortSignal) =>
  connected(server, signal, async (socket, closed): Promise<QueryResult | undefined> => {
    const ca = attempt.login?.ca;
    const unverified = { kind: 'unverified', by: 'certificate' } as const;
    if (!(await offersTls(socket, closed))) return ca ? unverified : converse(socket, sql, attempt);
    const secure = connectTls({
      socket,
      ca,
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    secure.on('error', () => undefined);
    await once(secure, 'secureConnect', { signal: closed });
    if (ca) return secure.authorized ? converse(secure, sql, attempt) : unverified;
    const result = await converse(secure, sql, attempt);
    if (!(attempt.login && failedWith(result, SQLSTATE.notInHba))) return result;
    return connected(server, signal, (plain) => converse(plain, sql, attempt));
  });

/**
 * Runs statements that return one value each. Without a login it only learns whether the server turns every client away.
 * Never rejects.
 */
export const queryOnce = async (
  server: Server,
  login: SqlLogin | undefined,
  sql: string,
  signal: AbortSignal,
): Promise<QueryResult> => {
  let result: QueryResult = { kind: 'silent' };
  for (const scramPassword of formsOf(login?.password ?? '')) {
    result = (await tryLogin(server, { login, scramPassword }, sql, signal)) ?? { kind: 'silent' };
    if (!failedWith(result, SQLSTATE.wrongPassword)) break;
  }
  return result;
};
