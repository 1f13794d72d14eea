// SPDX-License-Identifier: Apache-2.0

import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { createServer as createSecureServer, type TLSSocket } from 'node:tls';
import { listenHost } from '../../../base/domain/runtime/listen-host.ts';
import type { TlsCredentials } from '../trust/tls-credentials.ts';
import { type BookedConnection, ConnectionBook, UNBOOKED_CONNECTIONS } from './connection-book.ts';
import type { ReceiverContext } from './receiver-context.ts';

/** Speaks one transport on connections that a port hands to it. */
export interface TransportServer {
  /** Takes a connection over; what it began with can be read from it again. */
  take(socket: Socket, booked: BookedConnection): void;
}

/** What a client speaks: gRPC, which is HTTP/2, or HTTP/1.1. */
type Transport = 'grpc' | 'http';

/** What every connection of HTTP/2 begins with; no request of HTTP/1.1 does. */
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');

/** `null`: more bytes must come. What is neither is left to HTTP/1.1, which can say so. */
const transportOf = (bytes: Buffer): Transport | null => {
  const length = Math.min(bytes.length, PREFACE.length);
  if (bytes.compare(PREFACE, 0, length, 0, length) !== 0) return 'http';
  return length === PREFACE.length ? 'grpc' : null;
};

/**
 * Looks at what a new connection begins with and puts it back. A connection that has not shown what it
 * speaks in time, or ends before, is destroyed.
 * @param tell called at most once, and must hand the socket over before it returns: what was put back is
 * read in the next tick
 */
const lookAtFirstBytes = (
  socket: Socket,
  timeoutMs: number,
  tell: (transport: Transport) => void,
): void => {
  // Put back only when it is enough: what is put back is readable again at once, and without end.
  let bytes: Buffer = Buffer.alloc(0);
  const look = (): void => {
    const chunk = socket.read() as Buffer | null;
    if (chunk === null) return;
    bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk]);
    const transport = transportOf(bytes);
    if (transport === null) return;
    done();
    socket.unshift(bytes);
    tell(transport);
  };
  const giveUp = (): void => {
    socket.destroy();
  };
  const done = (): void => {
    clearTimeout(timer);
    socket.off('readable', look).off('end', giveUp).off('close', done);
  };
  const timer = setTimeout(giveUp, timeoutMs);
  socket.on('readable', look).on('end', giveUp).on('close', done);
};

/** The protocols of TLS, the wanted one first: a client that speaks both gets what the port is for. */
const PROTOCOLS: Readonly<Record<Transport, readonly string[]>> = {
  grpc: ['h2', 'http/1.1'],
  http: ['http/1.1', 'h2'],
};
/** Without a listener a connection that breaks would end the thread. */
const ignore = (): void => {};

/** Tells connections of one port apart, and is the same above and below TLS. */
const keyOf = ({ remoteAddress, remotePort }: Socket): string => `${remoteAddress} ${remotePort}`;

/** So long a connection may still show what it speaks after the port has stopped to listen. */
const LAST_WORDS_MS = 1_000;

/**
 * A port that takes both transports: it hands each new connection to the server of what the client
 * speaks, by what TLS has agreed on, else by the first bytes. The bound on connections is that of the port.
 */
export class OtlpPort {
  readonly #context: ReceiverContext;
  readonly #servers: Readonly<Record<Transport, TransportServer>>;
  readonly #server: Server;
  readonly #book: ConnectionBook;
  /** Those that have not shown what they speak, or not shaken hands. */
  readonly #undecided = new Set<BookedConnection>();

  /** @param purpose what clients of TLS get that speak both */
  constructor(
    context: ReceiverContext,
    servers: Readonly<Record<Transport, TransportServer>>,
    purpose: Transport,
    tls?: TlsCredentials,
  ) {
    this.#context = context;
    this.#servers = servers;
    this.#book = new ConnectionBook(context.limits.connections);
    this.#server = tls === undefined ? this.#plain() : this.#secure(tls, purpose);
    this.#server.maxConnections = context.limits.connections + UNBOOKED_CONNECTIONS;
  }

  #plain(): Server {
    // HTTP/1.1 answers those who have ended their side.
    const server = createServer({ allowHalfOpen: true, noDelay: true });
    return server.on('connection', (socket) => {
      const booked = this.#admit(socket);
      if (booked !== null) this.#context.senders.admit(socket, () => this.#look(socket, booked));
    });
  }

  #secure(tls: TlsCredentials, purpose: Transport): Server {
    const server = createSecureServer({ ...tls.options(PROTOCOLS[purpose]), noDelay: true });
    const shaking = new Map<string, BookedConnection>();
    server.on('connection', (socket: Socket) => {
      const booked = this.#admit(socket);
      if (booked === null) return;
      const key = keyOf(socket);
      shaking.set(key, booked);
      socket.once('close', () => {
        if (shaking.get(key) === booked) shaking.delete(key);
      });
    });
    server.on('tlsClientError', (_, socket) => {
      this.#context.counters.tls.failedHandshakes += 1;
      socket.destroy();
    });
    server.on('secureConnection', (socket: TLSSocket) => {
      const booked = shaking.get(keyOf(socket));
      if (booked === undefined) socket.destroy();
      else
        this.#context.senders.admit(socket.on('error', ignore), () =>
          this.#handSecure(socket, booked),
        );
    });
    tls.keep(server);
    return server;
  }

  #handSecure(socket: TLSSocket, booked: BookedConnection): void {
    if (socket.alpnProtocol === 'h2') this.#hand(socket, booked, 'grpc');
    else if (socket.alpnProtocol === 'http/1.1') this.#hand(socket, booked, 'http');
    else this.#look(socket, booked);
  }

  /** Takes a connection in, before it has said anything. @returns null when there was no room */
  #admit(socket: Socket): BookedConnection | null {
    const { counters } = this.#context;
    socket.on('error', ignore);
    const address = socket.remoteAddress ?? '';
    const booked = { address, open: 0, close: () => socket.destroy() };
    if (!this.#book.admit(booked)) {
      counters.droppedConnections += 1;
      socket.destroy();
      return null;
    }
    this.#undecided.add(booked);
    counters.undecidedConnections += 1;
    socket.once('close', () => {
      this.#book.remove(booked);
      this.#decided(booked);
    });
    return booked;
  }

  #decided(booked: BookedConnection): void {
    if (this.#undecided.delete(booked)) this.#context.counters.undecidedConnections -= 1;
  }

  #look(socket: Socket, booked: BookedConnection): void {
    lookAtFirstBytes(socket, this.#context.limits.bodyTimeoutMs, (transport) =>
      this.#hand(socket, booked, transport),
    );
  }

  #hand(socket: Socket, booked: BookedConnection, transport: Transport): void {
    this.#decided(booked);
    if (!socket.destroyed) this.#servers[transport].take(socket, booked);
  }

  /** Starts to listen. @returns the port. @throws what the system says */
  async listen(host: string, port: number): Promise<number> {
    await once(this.#server.listen({ host: listenHost(host), port }), 'listening');
    this.#server.on('error', ignore);
    return (this.#server.address() as AddressInfo).port;
  }

  /** Stops to listen and waits until the last connection has ended; those that are silent are ended. */
  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    const timer = setTimeout(
      () => {
        for (const { close } of this.#undecided) close();
      },
      Math.min(LAST_WORDS_MS, this.#context.limits.drainTimeoutMs),
    );
    await closed;
    clearTimeout(timer);
  }
}
