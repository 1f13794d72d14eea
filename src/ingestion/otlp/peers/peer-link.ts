// SPDX-License-Identifier: Apache-2.0
/** The way to one peer: a connection that is kept open and made anew, and requests over it. */
import {
  type ClientHttp2Session,
  type ClientHttp2Stream,
  connect as connectHttp2,
  constants,
  type OutgoingHttpHeaders,
} from 'node:http2';
import { connect as connectTls } from 'node:tls';
import { backoffMs } from '../../../base/domain/runtime/backoff.ts';
import type { ExportJob, ReceiverAnswer } from '../server/port-messages.ts';
import type { CopyDrop, PeerCounters } from './peer-counters.ts';
import { fingerprintOf, type PeerKeys, presharedKey } from './peer-keys.ts';
import type { PeerEndpoint } from './peer-messages.ts';
import { fetchState } from './peer-state.ts';
import {
  CHANNEL,
  MAX_ANSWER_BYTES,
  MAX_HEADER_BYTES,
  type PeerCall,
  readAnswer,
  writeHeaders,
} from './peer-wire.ts';

/** How long a link waits, in milliseconds. */
export const DEFAULT_LINK_TIMES = {
  /** A connection that is not open after this is given up. */
  connectMs: 3_000,
  /** A relayed request waits so long for a connection. */
  readyMs: 1_500,
  /** First pause between two connections; it doubles up to {@link maxBackoffMs}. */
  backoffMs: 100,
  maxBackoffMs: 2_000,
  /** Between two pings. */
  pingMs: 2_000,
  /** A peer that does not answer a ping for so long is given up. */
  pongMs: 5_000,
  /** A request without an answer is given up after this. */
  answerMs: 30_000,
};

export type PeerLinkTimes = Readonly<typeof DEFAULT_LINK_TIMES>;

/** What a link works with. */
export interface PeerLinkOptions {
  readonly keys: PeerKeys;
  readonly times: PeerLinkTimes;
  readonly counters: PeerCounters;
}

/** The peer's answer, or why there is none; then it is not known whether the peer took the request in. */
export type SendResult =
  | ReceiverAnswer
  | {
      readonly kind: 'failed';
      readonly reason: Extract<CopyDrop, 'unreachable' | 'lost' | 'oversized'>;
    };

const failed = (reason: 'unreachable' | 'lost' | 'oversized'): SendResult => ({
  kind: 'failed',
  reason,
});

/** Answers are small. */
const STREAM_WINDOW_BYTES = 2 ** 17;

export class PeerLink {
  readonly peer: PeerEndpoint;
  readonly #options: PeerLinkOptions;
  readonly #psk: Buffer | null;
  readonly #identity: string;
  #session: ClientHttp2Session | null = null;
  /** The newest one, also before it is open and when no new request goes over it. */
  #newest: ClientHttp2Session | null = null;
  #ready = Promise.withResolvers<void>();
  #isClosed: boolean = false;
  #failures = 0;
  #retry: NodeJS.Timeout | undefined;

  constructor(peer: PeerEndpoint, options: PeerLinkOptions) {
    this.peer = peer;
    this.#options = options;
    this.#psk = presharedKey(options.keys, peer.key);
    this.#identity = fingerprintOf(options.keys.publicKey);
    this.#connect();
  }

  /** True while requests can be sent at once. */
  get isConnected(): boolean {
    return this.#session !== null;
  }

  /**
   * Sends a request; never rejects. The body is only read, and nothing holds on to it any more once the
   * promise has settled with an answer that acknowledges.
   */
  async send(job: ExportJob, call: PeerCall): Promise<SendResult> {
    const headers = writeHeaders(job, call, job.body.byteLength);
    if (headers === null) return failed('oversized');
    if (call === 'relay' && this.#session === null) await this.#whenReady();
    const session = this.#session;
    return session === null ? failed('unreachable') : this.#exchange(session, headers, job.body);
  }

  /** Asks what the peer has learned; never rejects. */
  async state(signal: AbortSignal): Promise<Uint8Array | null> {
    return this.#session && fetchState(this.#session, signal);
  }

  /** Cuts the connection; requests without an answer fail. */
  close(): void {
    this.#isClosed = true;
    clearTimeout(this.#retry);
    this.#ready.resolve();
    this.#newest?.destroy();
  }

  #whenReady(): Promise<void> {
    return new Promise((resolve) => {
      const timer = setTimeout(resolve, this.#options.times.readyMs);
      void this.#ready.promise.then(() => {
        clearTimeout(timer);
        resolve();
      });
    });
  }

  #connect(): void {
    const psk = this.#psk;
    // A key that is none stays one: the peer makes a new one when it starts again.
    if (psk === null || this.#isClosed) return;
    const { host, port } = this.peer;
    const session = connectHttp2('https://peer', {
      settings: { enablePush: false, initialWindowSize: STREAM_WINDOW_BYTES },
      maxSendHeaderBlockLength: 2 * MAX_HEADER_BYTES,
      createConnection: () =>
        connectTls({
          ...CHANNEL,
          ALPNProtocols: [...CHANNEL.ALPNProtocols],
          host,
          port,
          pskCallback: () => ({ psk, identity: this.#identity }),
          // There are no certificates: the server has proved that it has the key.
          checkServerIdentity: () => undefined,
        }),
    });
    this.#newest = session;
    const timer = setTimeout(() => session.destroy(), this.#options.times.connectMs);
    // The reason of a failure is told by `close`, which always follows.
    session.on('error', () => {});
    session.once('connect', () => {
      clearTimeout(timer);
      if (this.#isClosed) session.destroy();
      else this.#opened(session);
    });
    session.once('close', () => {
      clearTimeout(timer);
      this.#lost(session);
    });
    session.once('goaway', () => this.#forget(session));
  }

  #opened(session: ClientHttp2Session): void {
    this.#session = session;
    this.#failures = 0;
    this.#options.counters.connected += 1;
    this.#ready.resolve();
    this.#keepAlive(session);
  }

  /** Pings until the session ends; a peer that stands still must not keep senders waiting. */
  #keepAlive(session: ClientHttp2Session): void {
    const { pingMs, pongMs } = this.#options.times;
    let missing: NodeJS.Timeout | undefined;
    const timer = setInterval(() => {
      if (missing !== undefined || session.destroyed) return;
      missing = setTimeout(() => session.destroy(), pongMs);
      session.ping((error) => {
        clearTimeout(missing);
        missing = undefined;
        if (error !== null) session.destroy();
      });
    }, pingMs);
    session.once('close', () => {
      clearInterval(timer);
      clearTimeout(missing);
    });
  }

  /** No new request goes over this session any more. */
  #forget(session: ClientHttp2Session): void {
    if (this.#session !== session) return;
    this.#session = null;
    this.#options.counters.connected -= 1;
    this.#ready = Promise.withResolvers<void>();
  }

  #lost(session: ClientHttp2Session): void {
    this.#forget(session);
    if (this.#isClosed) return;
    const { backoffMs: firstMs, maxBackoffMs: maxMs } = this.#options.times;
    const pauseMs = backoffMs({ firstMs, maxMs }, this.#failures + 1);
    this.#failures = Math.min(this.#failures + 1, 16);
    this.#retry = setTimeout(() => this.#connect(), pauseMs);
  }

  #exchange(
    session: ClientHttp2Session,
    headers: OutgoingHttpHeaders,
    body: ArrayBuffer,
  ): Promise<SendResult> {
    let stream: ClientHttp2Stream;
    try {
      stream = session.request(headers);
    } catch {
      return Promise.resolve(failed('lost'));
    }
    return new Promise((resolve) => {
      const chunks: Buffer[] = [];
      let bytes = 0;
      let hasEnded = false;
      const cancel = (): void => stream.close(constants.NGHTTP2_CANCEL);
      const timer = setTimeout(cancel, this.#options.times.answerMs);
      stream.on('data', (chunk: Buffer) => {
        bytes += chunk.length;
        if (bytes > MAX_ANSWER_BYTES) cancel();
        else chunks.push(chunk);
      });
      stream.on('end', () => {
        hasEnded = bytes <= MAX_ANSWER_BYTES;
      });
      stream.on('error', () => {});
      stream.on('close', () => {
        clearTimeout(timer);
        const text = hasEnded ? Buffer.concat(chunks).toString() : '';
        resolve(this.#read(text, stream.writableFinished));
      });
      stream.end(Buffer.from(body));
    });
  }

  #read(text: string, isSent: boolean): SendResult {
    if (text === '') return failed('lost');
    const answer = readAnswer(text);
    // An acknowledgement of what has not been sent yet is none.
    if (answer !== null && (isSent || (answer.kind !== 'accepted' && answer.kind !== 'partial'))) {
      return answer;
    }
    this.#options.counters.malformed += 1;
    return failed('lost');
  }
}
