// SPDX-License-Identifier: Apache-2.0
import type { IncomingHttpHeaders, ServerHttp2Stream } from 'node:http2';
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { Attribution } from '../../../base/domain/telemetry/sender.ts';
import type { SignalKind } from '../../../base/domain/telemetry/telemetry.ts';
import { ACCEPTED_ENCODINGS, isAcceptedEncoding } from '../decode/decompress.ts';
import type { PeerSocket } from '../trust/sender-gate.ts';
import { budgetKeyOf } from '../trust/senders.ts';
import { BodyBuffer } from './body-buffer.ts';
import type { Reader } from './budget.ts';
import type { BookedConnection } from './connection-book.ts';
import {
  type Acknowledged,
  encodeExportResponse,
  type Outcome,
  refusedBy,
} from './export-response.ts';
import { isExportTarget } from './http-export.ts';
import { takeHttp2Export } from './http2-export.ts';
import { isRefused, type ReceiverContext } from './receiver-context.ts';
import { CODE, cut, encodeStatus, type Refused } from './rpc-status.ts';
import { askToStopSending } from './stop-sending.ts';

const PATHS: Readonly<Record<string, SignalKind>> = {
  '/opentelemetry.proto.collector.trace.v1.TraceService/Export': 'traces',
  '/opentelemetry.proto.collector.metrics.v1.MetricsService/Export': 'metrics',
  '/opentelemetry.proto.collector.logs.v1.LogsService/Export': 'logs',
};
/** `application/grpc`, `application/grpc+proto`, each with parameters. */
const CONTENT_TYPE = /^application\/grpc(\+proto)?\s*(;.*)?$/i;
const TIMEOUT = /^([0-9]{1,8})([HMSmun])$/;
const TIMEOUT_UNIT_MS: Readonly<Record<string, number>> = {
  H: 3_600_000,
  M: 60_000,
  S: 1_000,
  m: 1,
  u: 1e-3,
  n: 1e-6,
};
const PREFIX_BYTES = 5;
/** The text of an error comes three times, in headers: clients take as little as 8 KiB of them. */
const MAX_HEADER_CHARACTERS = 256;
/** Shared by all answers, and so never to be changed: nothing is added to it, not even a date. */
const GRPC_HEADERS: readonly string[] = [
  ':status',
  '200',
  'content-type',
  'application/grpc',
  'grpc-accept-encoding',
  ACCEPTED_ENCODINGS.join(','),
];
const WITH_TRAILERS = { waitForTrailers: true, sendDate: false };
const TRAILERS_ONLY = { endStream: true, sendDate: false };
const OK_TRAILERS = { 'grpc-status': '0' };
/** A message without a byte: everything was accepted. */
const EMPTY_FRAME = Buffer.alloc(PREFIX_BYTES);

/** Writes a text as `grpc-message` wants it: printable ASCII, the rest as percent-encoded UTF-8. */
const percentEncode = (text: string): string =>
  text
    .toWellFormed()
    .replace(/[^ -$&-~]+/gu, (part) =>
      [...Buffer.from(part, 'utf8')]
        .map((byte) => `%${byte.toString(16).toUpperCase().padStart(2, '0')}`)
        .join(''),
    );

const malformed = (message: string): Refused => ({
  reason: 'badFraming',
  code: CODE.internal,
  message,
});

/** The connection that calls come by. */
export interface GrpcConnection {
  readonly booked: BookedConnection;
  /** For a certificate. */
  readonly socket: PeerSocket;
}

/** The call of each stream, so that listeners need not be made anew for each of them. */
const CALL = Symbol('call');
type CallStream = ServerHttp2Stream & { [CALL]?: GrpcCall };

const onData = function (this: CallStream, chunk: Buffer): void {
  this[CALL]?.read(chunk);
};
const onEnd = function (this: CallStream): void {
  this[CALL]?.end();
};
const onGone = function (this: CallStream): void {
  this[CALL]?.abandon();
};
const onClose = function (this: CallStream): void {
  this[CALL]?.close();
};
const onWantTrailers = function (this: CallStream): void {
  this.sendTrailers(OK_TRAILERS);
};

/**
 * One unary call. States: reading the prefix, reading the message, waiting for the answer, done.
 * The reservation is given back exactly once: when the call ends before the body is handed over,
 * otherwise by the answer.
 */
export class GrpcCall implements Reader {
  readonly #context: ReceiverContext;
  readonly #stream: CallStream;
  readonly #connection: GrpcConnection;
  readonly #startedMs: MonoMs;
  sender: string;
  #signal: SignalKind = 'traces';
  #encoding = '';
  #attribution: Attribution = {};
  #deadlineMs = Number.POSITIVE_INFINITY;
  /** Bytes of the prefix that have come. */
  #prefixBytes = 0;
  #flag = 0;
  /** Length of the message as its prefix says. */
  #length = 0;
  #body: BodyBuffer | null = null;
  #isDone = false;
  #isHandedOver = false;
  #timer: NodeJS.Timeout | undefined;

  constructor(context: ReceiverContext, stream: ServerHttp2Stream, connection: GrpcConnection) {
    this.#context = context;
    this.#stream = stream;
    this.#connection = connection;
    this.#startedMs = context.clock.monoMs();
    this.sender = connection.booked.address;
  }

  /** Begins the call. Never throws. */
  start(headers: IncomingHttpHeaders): void {
    const stream = this.#stream;
    stream[CALL] = this;
    stream.on('error', onGone);
    stream.on('aborted', onGone);
    stream.on('close', onClose);
    this.#connection.booked.open += 1;
    if (this.#isGone()) {
      this.abandon();
      return;
    }
    const isGrpc = CONTENT_TYPE.test(headers['content-type'] ?? '');
    if (!isGrpc && isExportTarget(headers[':path'] ?? '')) {
      // From here on only the end of the stream is ours.
      this.#finish();
      takeHttp2Export(this.#context, stream, { headers, socket: this.#connection.socket });
      return;
    }
    const status = this.#httpRefusal(headers, isGrpc);
    if (status !== 0) {
      this.#finish();
      stream.respond({ ':status': status }, TRAILERS_ONLY);
      askToStopSending(stream);
      return;
    }
    const refused = this.#identify(headers) ?? this.#readHeaders(headers);
    if (refused !== null) {
      this.#refuse(refused);
      return;
    }
    const { bodyTimeoutMs } = this.#context.limits;
    this.#timer = setTimeout(overdue, Math.min(bodyTimeoutMs, this.#deadlineMs), this);
    stream.on('data', onData);
    stream.on('end', onEnd);
  }

  /** Another sender needs the room more. */
  giveUp(): void {
    this.#refuse(this.#context.overBudget());
  }

  /** The body has not come in time. */
  expire(): void {
    const isClientLimit = this.#deadlineMs < this.#context.limits.bodyTimeoutMs;
    this.#refuse(isClientLimit ? refusedBy({ kind: 'deadline' }, 0) : SLOW_BODY);
  }

  /** What is not gRPC at all gets a plain HTTP status. */
  #httpRefusal(headers: IncomingHttpHeaders, isGrpc: boolean): number {
    if (headers[':method'] !== 'POST') {
      this.#context.countRefusal('badMethod');
      return 405;
    }
    if (!isGrpc) {
      this.#context.countRefusal('badContentType');
      return 415;
    }
    return 0;
  }

  #identify(headers: IncomingHttpHeaders): Refused | null {
    const { socket } = this.#connection;
    const attribution = this.#context.senders.identify(headers.authorization, socket);
    if (isRefused(attribution)) return attribution;
    this.#attribution = attribution;
    this.sender = budgetKeyOf(attribution, socket);
    return null;
  }

  #readHeaders(headers: IncomingHttpHeaders): Refused | null {
    const path = headers[':path'] ?? '';
    const signal = Object.hasOwn(PATHS, path) ? PATHS[path] : undefined;
    if (signal === undefined) {
      return { reason: 'badPath', code: CODE.unimplemented, message: 'the method does not exist' };
    }
    this.#signal = signal;
    this.#context.counters.requests.grpc[signal] += 1;
    const encoding = headers['grpc-encoding'];
    this.#encoding = String(encoding ?? '').toLowerCase();
    const timeout = headers['grpc-timeout'];
    if (timeout === undefined) return null;
    const match = TIMEOUT.exec(String(timeout));
    if (match === null) return malformed('`grpc-timeout` must be digits and a unit');
    this.#deadlineMs = Number(match[1]) * TIMEOUT_UNIT_MS[match[2]!]!;
    return null;
  }

  /** Takes bytes of the call in. */
  read(chunk: Buffer): void {
    let offset = 0;
    // The prefix may be split, and mostly is not.
    while (this.#prefixBytes < PREFIX_BYTES && offset < chunk.length && !this.#isDone) {
      const byte = chunk[offset]!;
      if (this.#prefixBytes === 0) this.#flag = byte;
      else this.#length = this.#length * 256 + byte;
      this.#prefixBytes += 1;
      offset += 1;
      if (this.#prefixBytes === PREFIX_BYTES) this.#openBody();
    }
    if (this.#isDone || this.#body === null || offset === chunk.length) return;
    if (chunk.length - offset > this.#length - this.#body.length) {
      this.#refuse(NOT_ONE_MESSAGE);
      return;
    }
    const refused = this.#body.append(offset === 0 ? chunk : chunk.subarray(offset));
    if (refused !== null) this.#refuse(refused);
  }

  /** The prefix is complete: decides before anything is allocated. */
  #openBody(): void {
    const flag = this.#flag;
    if (flag > 1) {
      this.#refuse(malformed('the compressed flag must be 0 or 1'));
      return;
    }
    if (flag === 1 && (this.#encoding === '' || this.#encoding === 'identity')) {
      this.#refuse(malformed('the message is compressed without `grpc-encoding`'));
      return;
    }
    if (flag === 1 && !isAcceptedEncoding(this.#encoding)) {
      this.#refuse(refusedBy({ kind: 'unsupportedEncoding', encoding: this.#encoding }, 0));
      return;
    }
    if (flag === 0) this.#encoding = '';
    const body = BodyBuffer.open(this.#context, this.#length, this);
    if ('reason' in body) this.#refuse(body);
    else this.#body = body;
  }

  /** Nothing more comes. */
  end(): void {
    if (this.#isDone) return;
    // A reset ends the readable side too; then nobody is there to answer.
    if (this.#isGone()) {
      this.abandon();
      return;
    }
    if (this.#prefixBytes === 0) {
      this.#refuse(NOT_ONE_MESSAGE);
      return;
    }
    const body = this.#body;
    if (body === null || body.length < this.#length) {
      this.#refuse(malformed('the message is truncated'));
      return;
    }
    clearTimeout(this.#timer);
    this.#isHandedOver = true;
    this.#body = null;
    const leftMs = this.#deadlineMs - (this.#context.clock.monoMs() - this.#startedMs);
    const job = {
      signal: this.#signal,
      contentType: 'protobuf',
      encoding: this.#encoding,
      body: body.take(),
      ...this.#attribution,
    } as const;
    void this.#context
      .dispatch(job, body.reservation, Math.max(0, leftMs))
      .then((outcome) => this.#answer(outcome));
  }

  #isGone(): boolean {
    const stream = this.#stream;
    return stream.aborted || stream.closed || stream.destroyed;
  }

  #answer(outcome: Outcome): void {
    if (this.#isDone) return;
    if (this.#isGone()) {
      this.abandon();
      return;
    }
    if (outcome.kind !== 'accepted' && outcome.kind !== 'partial') {
      this.#refuse(refusedBy(outcome, this.#context.retryAfterMs()));
      return;
    }
    const { counters } = this.#context;
    counters.acknowledged[this.#signal] += 1;
    if (outcome.kind === 'partial') counters.rejectedItems[this.#signal] += outcome.rejected;
    this.#finish();
    const stream = this.#stream;
    stream.respond(GRPC_HEADERS, WITH_TRAILERS);
    stream.on('wantTrailers', onWantTrailers);
    stream.end(outcome.kind === 'accepted' ? EMPTY_FRAME : framed(outcome, this.#signal));
  }

  /** Answers with an error, as trailers only, and forgets the rest of the request. */
  #refuse(refused: Refused): void {
    if (this.#isDone) return;
    if (this.#isGone()) {
      this.abandon();
      return;
    }
    this.#context.countRefusal(refused.reason);
    this.#finish();
    const stream = this.#stream;
    const message = cut(refused.message, MAX_HEADER_CHARACTERS);
    const hasDetails = refused.retryAfterMs !== undefined || refused.code === CODE.invalidArgument;
    const headers = [
      ...GRPC_HEADERS,
      'grpc-status',
      String(refused.code),
      'grpc-message',
      percentEncode(message),
    ];
    if (hasDetails) {
      const details = encodeStatus({ ...refused, message }, 'protobuf').toString('base64');
      headers.push('grpc-status-details-bin', details.replace(/=+$/, ''));
    }
    stream.respond(headers, TRAILERS_ONLY);
    askToStopSending(stream);
    if (refused.endsConnection) stream.session?.close();
  }

  /** The client went away, or the stream broke. */
  abandon(): void {
    if (this.#isDone) return;
    this.#context.countRefusal('reset');
    this.#finish();
  }

  /** The stream has ended, in whichever way. */
  close(): void {
    this.#connection.booked.open -= 1;
    this.abandon();
  }

  #finish(): void {
    this.#isDone = true;
    clearTimeout(this.#timer);
    if (!this.#isHandedOver) this.#body?.reservation.release();
    this.#body = null;
  }
}

const overdue = (call: GrpcCall): void => call.expire();

/** Puts the prefix before a partial success. */
const framed = (answer: Acknowledged, signal: SignalKind): Buffer => {
  const message = encodeExportResponse(answer, signal, 'protobuf');
  const frame = Buffer.alloc(PREFIX_BYTES + message.length);
  frame.writeUInt32BE(message.length, 1);
  message.copy(frame, PREFIX_BYTES);
  return frame;
};

const NOT_ONE_MESSAGE: Refused = {
  ...malformed('a unary call must have one message'),
  code: CODE.unimplemented,
};

const SLOW_BODY: Refused = {
  reason: 'slowBody',
  code: CODE.deadlineExceeded,
  message: 'the body did not arrive in time',
};
