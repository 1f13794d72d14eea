// SPDX-License-Identifier: Apache-2.0
/**
 * One login to PostgreSQL and one query. The package `pg` is not used because it trusts its server: an unterminated error
 * message makes its parser loop forever, so one tenant's pod could stop the operator.
 */
import { createHash, createHmac, pbkdf2, randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { connect as connectTls } from 'node:tls';
import { promisify } from 'node:util';
import type { SqlLogin } from '../../../../base/domain/quorum.ts';

const MAX_BYTES = 64 * 1024;
const MAX_ITERATIONS = 100_000;
const SSL_REQUEST = Buffer.from([0, 0, 0, 8, 4, 210, 22, 47]);
const VERSION = '\0\x03\0\0';
const AUTH = { ok: 0, md5: 5, sasl: 10, saslContinue: 11, saslFinal: 12 } as const;

export interface Server {
  readonly host: string;
  readonly port: number;
}

export type QueryResult =
  | { readonly kind: 'value'; readonly value: string }
  /** `routine` is the function that raised it, which unlike the message is not translated. */
  | { readonly kind: 'error'; readonly sqlState: string; readonly routine: string }
  /** The server wants a kind of password that is not sent. */
  | { readonly kind: 'unsupported' }
  | { readonly kind: 'silent' };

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

/** The client's final message of SCRAM-SHA-256 (RFC 5802). */
const scramProof = async (password: string, nonce: string, challenge: string): Promise<string> => {
  const [, both = '', salt = '', count] = /^r=([^,]+),s=([^,]+),i=(\d+)/.exec(challenge) ?? [];
  if (!both.startsWith(nonce) || Number(count) > MAX_ITERATIONS)
    throw new Error('invalid SCRAM challenge');
  const salted = await promisify(pbkdf2)(
    password.normalize('NFKC'),
    Buffer.from(salt, 'base64'),
    Number(count),
    32,
    'sha256',
  );
  const key = createHmac('sha256', salted).update('Client Key').digest();
  const signature = createHmac('sha256', createHash('sha256').update(key).digest())
    .update(`n=,r=${nonce},${challenge},c=biws,r=${both}`)
    .digest();
  const proof = Buffer.from(key.map((byte, at) => byte ^ signature.readUInt8(at)));
  return `c=biws,r=${both},p=${proof.toString('base64')}`;
};

/** Answers each kind of request at most once, and none for the password in clear text. `undefined`: it has no answer. */
const authenticator = ({ user, password }: SqlLogin) => {
  const nonce = randomBytes(18).toString('base64');
  const md5 = (text: string, salt: string | Buffer) =>
    createHash('md5').update(text).update(salt).digest('hex');
  const first = `n,,n=,r=${nonce}`;
  const replies = new Map<number, (data: Buffer) => Promise<Buffer> | Buffer | ''>([
    [AUTH.ok, () => ''],
    [AUTH.md5, (salt) => message('p', `md5${md5(md5(password, user), salt)}\0`)],
    [AUTH.sasl, () => message('p', 'SCRAM-SHA-256\0', int32(first.length), first)],
    [AUTH.saslContinue, async (data) => message('p', await scramProof(password, nonce, `${data}`))],
    [AUTH.saslFinal, () => ''],
  ]);
  return (request: Buffer) => {
    const reply = replies.get(request.readUInt32BE());
    replies.delete(request.readUInt32BE());
    return reply?.(request.subarray(4));
  };
};

const errorOf = (body: Buffer): QueryResult => {
  const field = (pattern: RegExp): string => pattern.exec(`\0${body}`)?.[1] ?? '';
  return { kind: 'error', sqlState: field(/\0C([\dA-Z]{5})\0/), routine: field(/\0R(\w+)\0/) };
};

const converse = async (socket: Socket, sql: string, login?: SqlLogin): Promise<QueryResult> => {
  const { user = 'homeostat', database = 'postgres' } = login ?? {};
  const settings = Object.entries({ user, database, application_name: 'homeostat' });
  socket.write(message('', VERSION, settings.flat().join('\0'), '\0\0'));
  const authenticate = login && authenticator(login);
  const requests = [message('Q', sql, '\0'), message('X')];
  let result: QueryResult = { kind: 'silent' };
  for await (const { type, body } of messagesOf(socket)) {
    if (type === 'E') return errorOf(body);
    if (type === 'D') result = { kind: 'value', value: body.toString('utf8', 6) };
    if (type === 'Z') socket.write(requests.shift() ?? '');
    if (type !== 'R') continue;
    const reply = await authenticate?.(body);
    if (reply === undefined) return { kind: 'unsupported' };
    socket.write(reply);
  }
  return result;
};

/** A server answers the SSLRequest with one letter before any login. `undefined`: it did not, or `use` failed. */
const connected = async <T>(
  server: Server,
  signal: AbortSignal,
  use: (socket: Socket, hasTls: boolean) => Promise<T> | T,
): Promise<T | undefined> => {
  if (signal.aborted) return undefined;
  const closed = new AbortController();
  const socket = connect({ ...server, signal });
  socket.on('error', () => undefined).on('close', () => closed.abort());
  socket.write(SSL_REQUEST);
  return await once(socket, 'data', { signal: closed.signal })
    .then(([data]) => (/^[SN]$/.test(`${data}`) ? use(socket, `${data}` === 'S') : undefined))
    .catch(() => undefined)
    .finally(() => socket.destroy());
};

/** Tells whether PostgreSQL runs at this address. The kernel accepts connections for a frozen server too. */
export const postgresAnswers = async (host: string, port: number, signal: AbortSignal) =>
  (await connected({ host, port }, signal, () => true)) ?? false;

/**
 * Runs a query that returns one value. Without a login it only learns whether the server turns every client away.
 * TLS is as with `sslmode=prefer`: Spilo requires it, with a certificate that each pod signs itself. Never rejects.
 */
export const queryOnce = async (
  server: Server,
  login: SqlLogin | undefined,
  sql: string,
  signal: AbortSignal,
): Promise<QueryResult> =>
  (await connected(server, signal, (socket, hasTls) =>
    converse(hasTls ? connectTls({ socket, rejectUnauthorized: false }) : socket, sql, login),
  )) ?? { kind: 'silent' };
