// SPDX-License-Identifier: Apache-2.0
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { BookedConnection } from './connection-book.ts';
import { type HttpAnswer, refusalOf } from './http-answer.ts';
import { takeExport } from './http-export.ts';
import type { TransportServer } from './otlp-port.ts';
import type { ReceiverContext } from './receiver-context.ts';
import { CODE, encodeStatus, type Refused } from './rpc-status.ts';

/** The rest of a refused body is read and dropped up to this size, so that the connection lives on. */
const MAX_DROPPED_BYTES = 2 ** 20;
/** So long a client may go on sending a larger one before the connection is closed. */
const LINGER_MS = 2_000;

/**
 * Requests that may wait on one connection behind one that is not answered yet. Each holds memory, and no
 * exporter sends the next one before it has the answer.
 */
const MAX_WAITING = 32;

/** The OTLP/HTTP server, for protobuf and JSON. */
export class HttpServer implements TransportServer {
  readonly #context: ReceiverContext;
  /** Does not listen itself. */
  readonly #server: Server;
  readonly #connections = new WeakMap<Socket, BookedConnection>();

  constructor(context: ReceiverContext) {
    const { limits } = context;
    this.#context = context;
    this.#server = createServer({
      keepAliveTimeout: limits.idleTimeoutMs,
      headersTimeout: limits.bodyTimeoutMs,
      // The own timer comes first and gives the answer; this one is for a client that never ends.
      requestTimeout: limits.bodyTimeoutMs + 30_000,
      // Node looks at both only so often; its default of 30 s would double the time for headers.
      connectionsCheckingInterval: Math.min(5_000, limits.bodyTimeoutMs),
      maxHeaderSize: limits.headerBytes,
      requireHostHeader: false,
    });
    this.#server.on('request', (request, response) => this.#handle(request, response));
    this.#server.on('checkContinue', (request, response) => this.#handle(request, response));
    this.#server.on('checkExpectation', (request, response) =>
      this.#refuse(request, response, BAD_EXPECTATION),
    );
    this.#server.on('clientError', (error, socket) => this.#badRequest(error, socket as Socket));
    // Node looks after its connections, and at the time they take, only from this event on.
    this.#server.emit('listening');
  }

  /** Begins HTTP/1.1 on a connection. */
  take(socket: Socket, booked: BookedConnection): void {
    const { counters } = this.#context;
    this.#connections.set(socket, booked);
    counters.httpConnections += 1;
    socket.once('close', () => {
      counters.httpConnections -= 1;
    });
    this.#server.emit('connection', socket);
  }

  /** Ends idle connections; the others end with the answer to their request. */
  drain(): void {
    this.#server.close();
  }

  /** Ends each connection with whatever is open on it. */
  cut(): void {
    this.#server.closeAllConnections();
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    request.on('error', () => {});
    response.on('error', () => {});
    // The parser goes on with what it has read of a connection that was cut off.
    if (request.socket.destroyed) return;
    const connection = this.#connections.get(request.socket);
    if (connection !== undefined) {
      if (connection.open >= MAX_WAITING) {
        this.#context.counters.droppedConnections += 1;
        request.socket.destroy();
        return;
      }
      connection.open += 1;
      response.once('close', () => {
        connection.open -= 1;
      });
    }
    if (this.#context.cors?.handle(request, response) === true) return;
    takeExport(this.#context, {
      method: request.method,
      target: request.url,
      headers: request.headers,
      socket: request.socket,
      body: request,
      mayBeChunked: request.headers['transfer-encoding'] !== undefined,
      // The parser copies each of them out of what it reads.
      ownsChunks: true,
      isGone: () => false,
      proceed: () => {
        if (request.headers.expect !== undefined) response.writeContinue();
      },
      answer: (answer) => this.#answer(response, answer),
      refuse: (refused) => this.#refuse(request, response, refused),
    });
  }

  #answer(response: ServerResponse, { status, headers, body }: HttpAnswer): void {
    const isLast = this.#context.isDraining;
    response.writeHead(status, { ...headers, ...(isLast && { Connection: 'close' }) });
    response.end(body);
  }

  #refuse(request: IncomingMessage, response: ServerResponse, refused: Refused): void {
    this.#context.countRefusal(refused.reason);
    if (response.destroyed || response.headersSent) return;
    const { status, headers, body } = refusalOf(refused, request.headers);
    const declared = Number(request.headers['content-length'] ?? Number.POSITIVE_INFINITY);
    const isRead = request.complete || !hasBody(request);
    const isSmall = isRead || declared <= MAX_DROPPED_BYTES;
    const mustClose =
      !isSmall ||
      refused.reason === 'slowBody' ||
      refused.endsConnection ||
      this.#context.isDraining;
    const isBare = request.method === 'HEAD';
    response.writeHead(status, {
      ...headers,
      ...(isBare && { 'Content-Length': 0 }),
      ...(mustClose && { Connection: 'close' }),
    });
    if (isBare) {
      response.end();
      return;
    }
    request.resume();
    if (isSmall) response.end(body);
    else lingerAndEnd(request, response, body);
  }

  /** Answers what is not HTTP; there is no request to take an encoding from. */
  #badRequest(error: NodeJS.ErrnoException, socket: Socket): void {
    // The end of an answered connection is told here as well.
    if (socket.destroyed || socket.writableEnded) return;
    const { status, refused } = parserRefusal(error.code);
    this.#context.countRefusal(refused.reason);
    if (!socket.writable) {
      socket.destroy();
      return;
    }
    const body = encodeStatus(refused, 'json');
    socket.end(
      `HTTP/1.1 ${status}\r\nConnection: close\r\nContent-Type: application/json\r\n` +
        `Content-Length: ${body.length}\r\n\r\n${body.toString()}`,
    );
  }
}

const BAD_EXPECTATION: Refused = {
  reason: 'badFraming',
  code: CODE.invalidArgument,
  message: '`Expect` must be 100-continue',
};

/** What is wrong with bytes that became no request. */
const parserRefusal = (code: string | undefined): { status: string; refused: Refused } => {
  const reason = 'badFraming';
  switch (code) {
    case 'ERR_HTTP_REQUEST_TIMEOUT': {
      const message = 'the request did not arrive in time';
      return {
        status: '408 Request Timeout',
        refused: { reason: 'slowBody', code: CODE.deadlineExceeded, message },
      };
    }
    case 'HPE_HEADER_OVERFLOW': {
      const message = 'the headers are too large';
      return {
        status: '431 Request Header Fields Too Large',
        refused: { reason, code: CODE.invalidArgument, message },
      };
    }
    default: {
      const message = 'the request must be HTTP/1.1';
      return {
        status: '400 Bad Request',
        refused: { reason, code: CODE.invalidArgument, message },
      };
    }
  }
};

const hasBody = (request: IncomingMessage): boolean =>
  request.headers['transfer-encoding'] !== undefined ||
  Number(request.headers['content-length'] ?? 0) > 0;

/**
 * Closing while the client still sends would reset the connection and lose the answer: the answer is
 * written at once, the connection is closed when the client has ended or some time has passed.
 */
const lingerAndEnd = (request: IncomingMessage, response: ServerResponse, body: Buffer): void => {
  response.write(body);
  const end = () => {
    clearTimeout(timer);
    response.end();
  };
  const timer = setTimeout(end, LINGER_MS);
  request.once('end', end);
  request.once('close', end);
};
