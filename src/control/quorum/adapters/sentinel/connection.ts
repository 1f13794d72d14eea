// SPDX-License-Identifier: Apache-2.0
// One conversation with a server or a Sentinel. Each uses a new connection: on a reused one, a dead process and a lost
// request look alike. Nothing that the other side sends is ever quoted, so no reason can contain a password.
import { connect, type Socket } from 'node:net';
import { Duplex } from 'node:stream';
import {
  checkServerIdentity,
  connect as connectTls,
  createSecureContext,
  type SecureContext,
} from 'node:tls';
import type { Redis, RedisOptions } from 'ioredis';
import type { GroupAccess, MemberAddress } from '../../../../base/domain/evidence/quorum.ts';
import { expectingName } from '../../../../base/domain/runtime/tls-trust.ts';
import { ReplyFilter } from './reply-filter.ts';

/** Why there is no answer. `dropped`: the connection was ended, as in a failover or where TLS is required. `full`: `maxclients` is reached. */
interface Failure {
  readonly kind: 'closed' | 'silent' | 'dropped' | 'full' | 'failed';
  readonly reason: string;
}

export type Outcome<T> = { readonly kind: 'ok'; readonly value: T } | Failure;

/** Ends a conversation with this failure. */
export class Unanswered extends Error {
  readonly failure: Failure;

  constructor(kind: Failure['kind'], reason: string) {
    super(reason);
    this.failure = { kind, reason };
  }
}

export type Command = readonly [name: string, ...args: string[]];

/** An open connection. */
export interface Conversation {
  /** Sends the commands in one write. An error that the server returns is an `Error` among the replies. */
  send(...commands: readonly Command[]): Promise<readonly unknown[]>;
}

export const CREDENTIALS = "the Secret of the chart's `quorum.existingSecret`";

const FULL = '-ERR max number of clients';

const CLIENT_OPTIONS = {
  lazyConnect: true,
  retryStrategy: null,
  autoResendUnfulfilledCommands: false,
  enableOfflineQueue: false,
  // With these it sends nothing by itself, and follows no address that a server announces.
  protocol: 2,
  enableReadyCheck: false,
  disableClientInfo: true,
  maintNotifications: 'disabled',
  // Its stream is not a socket.
  noDelay: false,
  keepAlive: null as never,
} as const satisfies RedisOptions;

const failureOf = ({ code = '' }: NodeJS.ErrnoException): Unanswered => {
  if (code === 'ECONNREFUSED') return new Unanswered('closed', 'the connection was refused');
  if (/^E(HOSTUNREACH|NETUNREACH|TIMEDOUT)$/.test(code))
    return new Unanswered('silent', `it cannot be reached (${code})`);
  if (/^E(CONNRESET|PIPE)$|^$/.test(code))
    return new Unanswered('dropped', 'the connection was ended without an answer');
  if (/ALERT/.test(code))
    return new Unanswered(
      'failed',
      `TLS failed (${code}): put a client certificate that it accepts into ${CREDENTIALS}`,
    );
  return /CERT|SSL|TLS|SIGNATURE/.test(code)
    ? new Unanswered(
        'failed',
        `TLS failed (${code}): check the port, \`quorum.serverName\`, and ca.crt in ${CREDENTIALS}`,
      )
    : new Unanswered('silent', `the connection failed (${code})`);
};

/** Parsing the certificates costs more than a handshake. */
const contexts = new WeakMap<object, SecureContext>();

const open = ({ host, port, serverName }: MemberAddress, tls: GroupAccess['tls']): Socket => {
  if (tls === undefined) return connect({ host, port });
  const secureContext = contexts.getOrInsertComputed(tls, () => createSecureContext(tls));
  return connectTls({
    host,
    port,
    ...expectingName(serverName, checkServerIdentity),
    secureContext,
    rejectUnauthorized: true,
  });
};

const clientOn = async (socket: Socket, filter: ReplyFilter, fail: (why: Unanswered) => void) => {
  const stream = new Duplex({
    read: () => {},
    write: (chunk, _encoding, done) => {
      socket.write(chunk);
      done();
    },
  });
  socket.on('close', () => stream.destroy());
  socket.on('data', (chunk: Buffer) => {
    if (chunk.toString('latin1', 0, FULL.length) === FULL)
      fail(new Unanswered('full', 'it has reached `maxclients`'));
    const replies = filter.take(chunk);
    if (replies === null)
      fail(new Unanswered('failed', 'the response is too large or not from Redis: check the port'));
    else if (replies.length > 0) stream.push(replies);
  });
  class Connector {
    connect = async () => stream;
    check = () => true;
    disconnect = () => socket.destroy();
  }
  // Loaded here, so that an operator without such a target does not pay for it.
  const { default: ioredis } = await import('ioredis').catch(() => {
    throw new Unanswered('failed', 'the operator cannot load ioredis: reinstall it');
  });
  const client: Redis = new ioredis.Redis({ ...CLIENT_OPTIONS, Connector: Connector as never });
  await client.on('error', () => {}).connect();
  return client;
};

/** Connects, lets `talk` send commands, and disconnects. Sends nothing twice and never rejects. */
export const converse = async <T>(
  at: MemberAddress,
  tls: GroupAccess['tls'],
  signal: AbortSignal,
  talk: (conversation: Conversation) => Promise<T>,
): Promise<Outcome<T>> => {
  const { promise: ended, reject: fail } = Promise.withResolvers<never>();
  ended.catch(() => {});
  let silence = 'no answer in time';
  const onAbort = (): void => fail(new Unanswered('silent', silence));
  let opened: Socket | undefined;
  try {
    if (signal.aborted) return { kind: 'silent', reason: silence };
    signal.addEventListener('abort', onAbort);
    const socket = open(at, tls);
    opened = socket.setNoDelay();
    socket.on('error', (error) => fail(failureOf(error)));
    // The replies that came before the end are delivered first.
    socket.on('close', () => setImmediate(fail, failureOf(new Error('closed'))));
    socket.once('connect', () => {
      silence = `connected, but no answer in time${tls ? ': check that the port has TLS' : ''}`;
    });
    const connected = new Promise((resolve) =>
      socket.once(tls ? 'secureConnect' : 'connect', resolve),
    );
    await Promise.race([ended, connected]);
    const filter = new ReplyFilter();
    // A server that turns a client away says why at once, so the first reply may precede its command.
    socket.pause();
    const client = await Promise.race([ended, clientOn(socket, filter, fail)]);
    const send: Conversation['send'] = (...commands) => {
      filter.awaited += commands.length;
      socket.cork();
      const replies = commands.map(([name, ...args]) =>
        client.call(name, args).catch((error) => (error?.name === 'ReplyError' ? error : ended)),
      );
      socket.resume().uncork();
      return Promise.race([ended, Promise.all(replies)]);
    };
    return { kind: 'ok', value: await talk({ send }) };
  } catch (error) {
    return (error instanceof Unanswered ? error : failureOf(error as Error)).failure;
  } finally {
    signal.removeEventListener('abort', onAbort);
    opened?.destroy();
  }
};
