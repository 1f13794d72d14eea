// SPDX-License-Identifier: Apache-2.0

import { constants as cryptoConstants } from 'node:crypto';
import { once } from 'node:events';
import {
  constants,
  createSecureServer,
  type Http2SecureServer,
  type IncomingHttpHeaders,
  type ServerHttp2Stream,
} from 'node:http2';
import type { AddressInfo, Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { listenHost } from '../../../base/domain/runtime/listen-host.ts';
import { BodyBuffer } from '../server/body-buffer.ts';
import type { Reader, Reservation } from '../server/budget.ts';
import type { ExportJob, ReceiverAnswer } from '../server/port-messages.ts';
import { isRefused, type ReceiverContext } from '../server/receiver-context.ts';
import type { Refused } from '../server/rpc-status.ts';
import { askToStopSending } from '../server/stop-sending.ts';
import type { PeerCounters } from './peer-counters.ts';
import { fingerprintOf, type PeerKeys, presharedKey } from './peer-keys.ts';
import type { PeerEndpoint } from './peer-messages.ts';
import { asksForState, type StateSource, sendState } from './peer-state.ts';
import {
  CHANNEL,
  MAX_HEADER_BYTES,
  type PeerRequest,
  readHeaders,
  writeAnswer,
} from './peer-wire.ts';

const STREAM_WINDOW_BYTES = 2 ** 20;
const SESSION_WINDOW_BYTES = 4 * 2 ** 20;
const CONCURRENT_STREAMS = 128;
const CONNECTIONS = 256;
const HANDSHAKE_MS = 3_000;
const HEADER_PAIRS = 32;

/** What the server works with. */
export interface PeerServerOptions {
  readonly context: ReceiverContext;
  readonly keys: PeerKeys;
  readonly counters: PeerCounters;
  readonly state: StateSource;
}

/** A refusal of the receiver as an answer to a replica. */
const answerOf = ({ reason, message, retryAfterMs = 0 }: Refused): ReceiverAnswer => {
  if (reason === 'tooLarge') return { kind: 'tooLarge', message };
  return reason === 'budget' ? { kind: 'busy', retryAfterMs } : { kind: 'unavailable', message };
};

/** Takes requests from other replicas, and from nobody else: a port of its own, a key for each pair. */
export class PeerServer {
  readonly #options: PeerServerOptions;
  readonly #server: Http2SecureServer;
  readonly #sockets = new Map<TLSSocket, string>();
  readonly #connections = new Set<Socket>();
  #keys: ReadonlyMap<string, Buffer> = new Map();

  constructor(options: PeerServerOptions) {
    this.#options = options;
    const server = createSecureServer({
      ...CHANNEL,
      ALPNProtocols: [...CHANNEL.ALPNProtocols],
      allowHTTP1: false,
      handshakeTimeout: HANDSHAKE_MS,
      // Whoever is no peer any more must not come back with a ticket.
      secureOptions: cryptoConstants.SSL_OP_NO_TICKET,
      pskCallback: (socket, identity) => {
        const key = this.#keys.get(identity) ?? null;
        if (key !== null) this.#watch(socket as TLSSocket, identity);
        return key;
      },
      settings: {
        maxConcurrentStreams: CONCURRENT_STREAMS,
        initialWindowSize: STREAM_WINDOW_BYTES,
        maxHeaderListSize: MAX_HEADER_BYTES,
        enablePush: false,
      },
      maxHeaderListPairs: HEADER_PAIRS,
    });
    server.maxConnections = CONNECTIONS;
    server.on('connection', (socket: Socket) => {
      this.#connections.add(socket);
      socket.once('close', () => this.#connections.delete(socket));
    });
    server.on('tlsClientError', (_, socket) => {
      options.counters.failedHandshakes += 1;
      socket.destroy();
    });
    server.on('session', (session) => {
      session.on('error', () => {});
      session.setLocalWindowSize(SESSION_WINDOW_BYTES);
    });
    server.on('stream', (stream: ServerHttp2Stream, headers) => this.#serve(stream, headers));
    // Without listeners a broken connection would end the thread.
    server.on('sessionError', () => {});
    server.on('error', () => {});
    this.#server = server;
  }

  /** Starts to listen. @returns the port. @throws what the system says */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#server.listen({ host: listenHost(host), port }), 'listening');
    return (this.#server.address() as AddressInfo).port;
  }

  /** Says who may connect; connections of others are cut. */
  admit(peers: readonly PeerEndpoint[]): void {
    this.#keys = new Map(
      peers.flatMap(({ key }) => {
        const psk = presharedKey(this.#options.keys, key);
        return psk === null ? [] : [[fingerprintOf(key), psk] as const];
      }),
    );
    for (const [socket, identity] of this.#sockets) {
      if (!this.#keys.has(identity)) socket.destroy();
    }
  }

  /** Stops to listen and cuts every connection. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    for (const socket of this.#sockets.keys()) socket.destroy();
    // Those that have not come so far as to say who they are.
    for (const socket of this.#connections) socket.destroy();
    await closed;
  }

  #watch(socket: TLSSocket, identity: string): void {
    this.#sockets.set(socket, identity);
    socket.once('close', () => this.#sockets.delete(socket));
  }

  #serve(stream: ServerHttp2Stream, headers: IncomingHttpHeaders): void {
    const { context, counters } = this.#options;
    stream.on('error', () => {});
    if (asksForState(headers)) {
      void sendState(stream, this.#options.state);
      return;
    }
    const request = readHeaders(headers);
    if (request === null) {
      counters.malformed += 1;
      stream.close(constants.NGHTTP2_PROTOCOL_ERROR);
      return;
    }
    const { call, bytes, ...rest } = request;
    this.#receive(stream, bytes, (whole, reservation) => {
      counters.received[call] += 1;
      const job = jobOf(rest, whole, call);
      void context
        .dispatch(job, reservation)
        .then((outcome) =>
          reply(
            stream,
            outcome.kind === 'deadline'
              ? { kind: 'unavailable', message: 'the deadline has passed' }
              : outcome,
          ),
        );
    });
  }

  /** Collects the body; whatever goes wrong gives the reservation back, once. */
  #receive(
    stream: ServerHttp2Stream,
    bytes: number,
    complete: (whole: ArrayBuffer, reservation: Reservation) => void,
  ): void {
    const { context } = this.#options;
    const refuse = (refused: Refused): void => {
      if (!finish()) return;
      body.reservation.release();
      this.#refuse(stream, refused);
    };
    // Together the peers are as one sender: one that never ends its bodies cannot keep them out.
    const reader: Reader = { sender: 'peers', giveUp: () => refuse(context.overBudget()) };
    const opened = BodyBuffer.open(context, bytes, reader);
    if (isRefused(opened)) {
      this.#refuse(stream, opened);
      return;
    }
    const body = opened;
    let isDone = false;
    const finish = (): boolean => {
      if (isDone) return false;
      isDone = true;
      clearTimeout(timer);
      return true;
    };
    const drop = (): void => {
      if (!finish()) return;
      body.reservation.release();
      stream.close(constants.NGHTTP2_CANCEL);
    };
    const timer = setTimeout(drop, context.limits.bodyTimeoutMs);
    stream.on('data', (chunk: Buffer) => {
      if (isDone) return;
      const refused = body.append(chunk);
      if (refused !== null) refuse(refused);
    });
    stream.on('end', () => {
      if (stream.aborted || body.length !== bytes) drop();
      else if (finish()) complete(body.take(), body.reservation);
    });
    stream.on('close', drop);
  }

  #refuse(stream: ServerHttp2Stream, refused: Refused): void {
    this.#options.context.countRefusal(refused.reason);
    reply(stream, answerOf(refused));
    askToStopSending(stream);
  }
}

const jobOf = (
  request: PeerRequest,
  body: ArrayBuffer,
  forwarded: NonNullable<ExportJob['forwarded']>,
): Omit<ExportJob, 'receivedAtMs'> => ({ ...request, body, forwarded });

const reply = (stream: ServerHttp2Stream, answer: ReceiverAnswer): void => {
  if (stream.aborted || stream.closed || stream.destroyed) return;
  stream.respond({ ':status': 200, 'content-type': 'application/json' });
  stream.end(writeAnswer(answer));
};
