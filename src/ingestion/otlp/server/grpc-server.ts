// SPDX-License-Identifier: Apache-2.0
import {
  constants,
  performServerHandshake,
  type ServerHttp2Session,
  type ServerOptions,
} from 'node:http2';
import type { Socket } from 'node:net';
import type { BookedConnection } from './connection-book.ts';
import { GrpcCall, type GrpcConnection } from './grpc-call.ts';
import type { TransportServer } from './otlp-port.ts';
import type { ReceiverContext } from './receiver-context.ts';

/** Flow-control window of one stream; the default of 64 KiB throttles. */
const STREAM_WINDOW_BYTES = 2 ** 20;
/** Flow-control window of a connection. */
const SESSION_WINDOW_BYTES = 16 * 2 ** 20;
/** Resets by the client that a connection may have at once, and per second after that. */
const RESET_BURST = 200;
const RESETS_PER_SECOND = 33;
/** Pings that a connection may send at once, and per second after that. */
const PING_BURST = 100;
const PINGS_PER_SECOND = 2;
/** The debug data by which gRPC clients know why they were sent away. */
const TOO_MANY_PINGS = Buffer.from('too_many_pings');

/** The OTLP/gRPC server: unary calls over HTTP/2, without a gRPC library. */
export class GrpcServer implements TransportServer {
  readonly #context: ReceiverContext;
  readonly #options: ServerOptions;
  readonly #sessions = new Map<ServerHttp2Session, Socket>();
  /** Sessions that were destroyed at the last look, but not their connections. */
  #dying: readonly ServerHttp2Session[] = [];
  readonly #looks: NodeJS.Timeout;

  constructor(context: ReceiverContext) {
    const { limits } = context;
    this.#context = context;
    this.#options = {
      settings: {
        maxConcurrentStreams: limits.concurrentStreams,
        initialWindowSize: STREAM_WINDOW_BYTES,
        maxHeaderListSize: limits.headerBytes,
        enablePush: false,
      },
      maxHeaderListPairs: 64,
      maxSessionInvalidFrames: 100,
      maxSessionRejectedStreams: 100,
      streamResetBurst: RESET_BURST,
      streamResetRate: RESETS_PER_SECOND,
    };
    this.#looks = setInterval(() => this.#closeForgotten(), limits.bodyTimeoutMs).unref();
  }

  /** Begins HTTP/2 on a connection. */
  take(socket: Socket, booked: BookedConnection): void {
    // HTTP/2 does not know connections that are half closed.
    socket.allowHalfOpen = false;
    const session = performServerHandshake(socket, this.#options);
    // Without a listener a broken connection would end the thread.
    session.on('error', () => {});
    const connection: GrpcConnection = { booked, socket };
    session.on('stream', (stream, headers) =>
      new GrpcCall(this.#context, stream, connection).start(headers),
    );
    const { counters, limits } = this.#context;
    this.#sessions.set(session, socket);
    counters.grpcSessions += 1;
    socket.once('close', () => {
      this.#sessions.delete(session);
      counters.grpcSessions -= 1;
    });
    this.#limitPings(session);
    session.setLocalWindowSize(SESSION_WINDOW_BYTES);
    session.setTimeout(limits.idleTimeoutMs, () => this.#end(session));
    session.once('goaway', () => this.#end(session));
    // Not before Node has read what the connection began with: it would read into a session without a handle.
    setImmediate(() => {
      booked.close = () => this.#end(session);
      if (this.#context.isDraining) session.close();
    });
  }

  /** Tells each connection to go away when its open calls have ended. */
  drain(): void {
    clearInterval(this.#looks);
    for (const session of this.#sessions.keys()) session.close();
  }

  /** Ends each connection with whatever is open on it. */
  cut(): void {
    for (const socket of this.#sessions.values()) socket.destroy();
  }

  /**
   * Ends a connection when its open calls have ended. Node waits for ever when what comes after a GOAWAY
   * is no HTTP/2: so there is an end to that, later than any call may take.
   */
  #end(session: ServerHttp2Session): void {
    const { bodyTimeoutMs, answerTimeoutMs } = this.#context.limits;
    session.close();
    const timer = setTimeout(() => session.destroy(), bodyTimeoutMs + answerTimeoutMs);
    session.once('close', () => clearTimeout(timer));
  }

  /** Node may forget the connection of a session that ends by an error while it writes, mostly with TLS. */
  #closeForgotten(): void {
    for (const session of this.#dying) this.#sessions.get(session)?.destroy();
    this.#dying = [...this.#sessions.keys()].filter(({ destroyed }) => destroyed);
  }

  /** Sends those away who ping far more often than any keep-alive does, as other gRPC servers do. */
  #limitPings(session: ServerHttp2Session): void {
    const { clock, counters } = this.#context;
    let left = PING_BURST;
    let refilledMs = clock.monoMs();
    session.on('ping', () => {
      const nowMs = clock.monoMs();
      left = Math.min(PING_BURST, left + ((nowMs - refilledMs) / 1_000) * PINGS_PER_SECOND);
      refilledMs = nowMs;
      if (left < 1) {
        counters.pingFloods += 1;
        session.goaway(constants.NGHTTP2_ENHANCE_YOUR_CALM, 0, TOO_MANY_PINGS);
        session.destroy(undefined, constants.NGHTTP2_ENHANCE_YOUR_CALM);
        return;
      }
      left -= 1;
    });
  }
}
