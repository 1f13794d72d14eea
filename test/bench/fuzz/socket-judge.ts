// SPDX-License-Identifier: Apache-2.0
/** Sends inputs of a fuzz run to real servers, and says when the status is not the right one. */

import { Agent } from 'node:http';
import type { ClientHttp2Session } from 'node:http2';
import type { SignalKind } from '../../../src/base/domain/telemetry/telemetry.ts';
import { call, frame, GRPC_PATHS, open } from '../../fixtures/otlp/grpc-client.ts';
import { send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { type Input, LIMIT_BYTES } from '../../fixtures/otlp/mutations.ts';
import { type Rig, startRig } from '../../fixtures/otlp/receiver-rig.ts';

/** Status of gRPC and of HTTP for what may become of an input. */
const RIGHT: Readonly<Record<string, readonly [grpc: number, http: number]>> = {
  same: [0, 200],
  invalid: [3, 400],
  tooLarge: [8, 413],
  unsupportedEncoding: [12, 415],
};
const ANY: readonly (readonly [number, number])[] = [
  [0, 200],
  [3, 400],
  [8, 413],
];

/** A receiver on real sockets; gRPC and HTTP in turn. */
export class SocketJudge {
  readonly #rig: Rig;
  readonly #session: ClientHttp2Session;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: 1 });
  #turn = 0;

  private constructor(rig: Rig, session: ClientHttp2Session) {
    this.#rig = rig;
    this.#session = session;
  }

  /** Starts the receiver and connects. */
  static async start(): Promise<SocketJudge> {
    const rig = await startRig({
      limits: { bodyBytes: LIMIT_BYTES, budgetBytes: 2 * LIMIT_BYTES },
    });
    return new SocketJudge(rig, await open(rig.grpcPort));
  }

  /** Ends it. */
  async stop(): Promise<void> {
    this.#session.destroy();
    this.#agent.destroy();
    await this.#rig.stop();
  }

  /** Sends one input. @throws when its status is not one that it may have */
  async judge(input: Input, signal: SignalKind): Promise<void> {
    // The limit belongs to the receiver, not to the request.
    if (input.limitBytes !== LIMIT_BYTES) return;
    this.#turn += 1;
    const isGrpc = this.#turn % 2 === 0 && input.contentType === 'protobuf';
    const status = isGrpc ? await this.#byGrpc(input, signal) : await this.#byHttp(input, signal);
    const right = input.expected === 'any' ? ANY : [RIGHT[input.expected]!];
    if (!right.some((pair) => pair[isGrpc ? 0 : 1] === status)) {
      throw new Error(`status ${status} of ${isGrpc ? 'gRPC' : 'HTTP'} for ${input.expected}`);
    }
    const { budgetBytes, inFlight } = this.#rig.counters();
    if (budgetBytes !== 0 || inFlight !== 0) throw new Error('memory did not come back');
    this.#rig.sink.batches.length = 0;
  }

  async #byGrpc(input: Input, signal: SignalKind): Promise<number> {
    const { encoding, body } = input;
    const isPlain = encoding === '' || encoding === 'identity';
    const headers: Record<string, string> = encoding === '' ? {} : { 'grpc-encoding': encoding };
    const message = frame(body, isPlain ? 0 : 1);
    return (await call(this.#session, GRPC_PATHS[signal], message, headers)).status;
  }

  async #byHttp(input: Input, signal: SignalKind): Promise<number> {
    const type = input.contentType === 'json' ? 'application/json' : 'application/x-protobuf';
    const headers = { 'content-type': type, 'content-encoding': input.encoding };
    const path = `/v1/${signal}`;
    const answer = await send(this.#rig.httpPort, {
      path,
      headers,
      body: input.body,
      agent: this.#agent,
    });
    if (answer.headers['content-type'] !== type) throw new Error('the answer has another type');
    if (answer.status !== 200 && typeof statusOf(answer)['message'] !== 'string') {
      throw new Error('an error without a Status');
    }
    return answer.status;
  }
}
