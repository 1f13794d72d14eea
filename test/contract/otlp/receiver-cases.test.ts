// SPDX-License-Identifier: Apache-2.0
/**
 * Cases that the receiver of the OpenTelemetry Collector is tested with, told again for ours: what
 * comes in, what the next consumer answers, and a stop under load. Encodings, sizes and statuses of
 * errors are in conformance-http and error-paths.
 */
import { Agent } from 'node:http';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect, it } from 'vitest';
import type { SignalKind, SinkAnswer } from '../../../src/base/domain/telemetry/telemetry.ts';
import { GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { GrpcJsClient } from '../../fixtures/otlp/grpc-js-client.ts';
import { JSON_TYPE, PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { encode, REQUEST_TYPES, SIGNALS } from '../../fixtures/otlp/oracle.ts';
import { jsonOf } from '../../fixtures/otlp/otlp-json.ts';
import type { Rig } from '../../fixtures/otlp/receiver-rig.ts';
import { receiverSuite, until } from '../../fixtures/otlp/receiver-suite.ts';
import { sampleBytes, serverSpan, tracesRequest } from '../../fixtures/otlp/samples.ts';

const { start, onEnd } = receiverSuite();
const pathOf = (signal: SignalKind) => `/v1/${signal}`;

/** A request that only one test sends: its span's id is new each time. */
const oneSpan = () => encode(REQUEST_TYPES.traces, tracesRequest([serverSpan(Date.now())]));
const client = (rig: Rig): GrpcJsClient => {
  const made = new GrpcJsClient(rig.grpcPort);
  onEnd(() => made.close());
  return made;
};

describe('the cases of the receiver of the Collector', () => {
  it('refuses each invalid request of each signal with one status and one body', async () => {
    const rig = await start();
    for (const signal of SIGNALS) {
      for (const [method, type, status] of [
        ['POST', '', 415],
        ['POST', 'invalid', 415],
        ['PATCH', 'application/json', 405],
        ['GET', 'application/json', 405],
      ] as const) {
        const answer = await send(rig.httpPort, {
          path: pathOf(signal),
          method,
          headers: { 'content-type': type },
          ...(method === 'GET' ? {} : { body: Buffer.from('{}') }),
        });
        expect([signal, method, type, answer.status]).toEqual([signal, method, type, status]);
        expect(statusOf(answer)).toMatchObject({ message: expect.stringMatching(/[a-z]/) });
      }
    }
    expect(rig.sink.batches).toHaveLength(0);
  });

  it('reads one trace alike, whichever way it comes', async () => {
    const now = Date.now();
    const spans = [
      serverSpan(now, { traceId: Buffer.from('5B8EFFF798038103D269B633813FC60C', 'hex') }),
      serverSpan(now, { kind: 3, parentSpanId: Buffer.from('EEE19B7EC3C1B173', 'hex') }),
    ];
    const request = tracesRequest(spans);
    const protobuf = encode(REQUEST_TYPES.traces, request);
    const json = jsonOf(request);
    const read: unknown[] = [];
    for (const [type, plain] of [
      ['application/x-protobuf', protobuf],
      ['application/json', json],
      ['application/json; charset=utf-8', json],
      ['APPLICATION/JSON', json],
    ] as const) {
      for (const [coding, body] of [
        ['', plain],
        ['gzip', gzipSync(plain)],
        ['zstd', zstdCompressSync(plain)],
      ] as const) {
        // A receiver of its own each time: the same span would be a duplicate.
        const rig = await start();
        const headers = { 'content-type': type, 'content-encoding': coding };
        const answer = await send(rig.httpPort, { path: '/v1/traces', headers, body });
        expect(answer.status).toBe(200);
        read.push(
          rig.sink.batches.map(({ items, rejected, requests }) => ({ items, rejected, requests })),
        );
      }
    }
    const rig = await start();
    expect((await client(rig).call(protobuf, { path: GRPC_PATHS.traces })).code).toBe(0);
    read.push(
      rig.sink.batches.map(({ items, rejected, requests }) => ({ items, rejected, requests })),
    );
    expect(read[0]).toMatchObject([
      { items: 2, rejected: 0, requests: [{ count: 1, timeMs: now }] },
    ]);
    for (const each of read) expect(each).toEqual(read[0]);
  });

  it('tells each sender what the next consumer said, and counts both', async () => {
    for (const signal of SIGNALS) {
      const rig = await start();
      const grpc = client(rig);
      const states: [SinkAnswer, number, number][] = [
        [{ kind: 'accepted' }, 0, 200],
        [{ kind: 'busy', retryAfterMs: 1_000 }, 14, 429],
        [{ kind: 'accepted' }, 0, 200],
      ];
      for (const [answer, code, status] of states) {
        rig.sink.answer = answer;
        const body = sampleBytes(signal, Date.now());
        expect((await grpc.call(body, { path: GRPC_PATHS[signal] })).code).toBe(code);
        expect((await send(rig.httpPort, { path: pathOf(signal), body })).status).toBe(status);
      }
      expect(rig.sink.batches).toHaveLength(4);
      expect(rig.counters()).toMatchObject({
        requests: { grpc: { [signal]: 3 }, http: { [signal]: 3 } },
        acknowledged: { [signal]: 4 },
        refused: { busy: 2 },
      });
    }
  });

  it('says 400 to a body that is not what its coding says', async () => {
    const rig = await start();
    const text = Buffer.from('{"key": "value"}');
    const body = sampleBytes('traces', Date.now());
    for (const [headers, coding, content] of [
      [JSON_TYPE, 'gzip', text],
      [PROTOBUF, 'gzip', text],
      [JSON_TYPE, 'zstd', text],
      [PROTOBUF, 'zstd', text],
      // The head is right, and then it is not.
      [PROTOBUF, 'gzip', Buffer.concat([gzipSync(body).subarray(0, 20), Buffer.alloc(40, 7)])],
      [
        PROTOBUF,
        'zstd',
        Buffer.concat([zstdCompressSync(body).subarray(0, 9), Buffer.alloc(40, 7)]),
      ],
      [PROTOBUF, 'zstd', gzipSync(body)],
      [PROTOBUF, 'gzip', zstdCompressSync(body)],
    ] as const) {
      const answer = await send(rig.httpPort, {
        path: '/v1/traces',
        headers: { ...headers, 'content-encoding': coding },
        body: content,
      });
      expect(answer).toMatchObject({ status: 400, headers });
      expect(statusOf(answer)).toMatchObject({ code: 3, message: `the body is not ${coding}` });
    }
    expect(rig.sink.batches).toHaveLength(0);
  });

  it('takes a batch of fifty thousand spans, whole', async () => {
    const rig = await start();
    const now = Date.now();
    const spans = Array.from({ length: 50_000 }, () => serverSpan(now));
    const body = encode(REQUEST_TYPES.traces, tracesRequest(spans));
    expect(body.length).toBeGreaterThan(2 * 2 ** 20);
    expect((await client(rig).call(body, { path: GRPC_PATHS.traces })).code).toBe(0);
    expect(rig.sink.batches).toMatchObject([
      { items: 50_000, rejected: 0, requests: [{ count: 50_000 }] },
    ]);
  });

  it('keeps a connection for many requests, or closes it when the client asks', async () => {
    const rig = await start();
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onEnd(() => agent.destroy());
    for (let index = 0; index < 50; index += 1) {
      const body = sampleBytes('logs', Date.now());
      const answer = await send(rig.httpPort, { path: '/v1/logs', body, agent });
      expect(answer).toMatchObject({ status: 200, headers: { connection: 'keep-alive' } });
    }
    expect(rig.counters().httpConnections).toBe(1);
    const headers = { ...PROTOBUF, connection: 'close' };
    const last = await send(rig.httpPort, {
      path: '/v1/logs',
      headers,
      body: Buffer.alloc(0),
      agent,
    });
    expect(last.headers.connection).toBe('close');
    await until(() => rig.counters().httpConnections === 0);
  });

  it('stops under load without losing what it acknowledged or taking what it did not', async () => {
    const rig = await start({ limits: { drainTimeoutMs: 30_000 } });
    let applied = 0;
    rig.sink.offer = async (batch) => {
      // Some time passes: there is always something on its way.
      await new Promise((resolve) => setTimeout(resolve, 2));
      applied += rig.sink.requestsIn(batch).reduce((sum, { count }) => sum + count, 0);
      return { kind: 'accepted' };
    };
    let isStopping = false;
    const outcomes = { acknowledged: 0, refused: 0, unknown: 0 };
    const sender = async (one: () => Promise<keyof typeof outcomes>) => {
      while (!isStopping || outcomes.acknowledged === 0) outcomes[await one()] += 1;
    };
    const grpc = client(rig);
    const agent = new Agent({ keepAlive: true, maxSockets: 8 });
    onEnd(() => agent.destroy());
    const byGrpc = async () => {
      const { code } = await grpc.call(oneSpan(), { path: GRPC_PATHS.traces });
      if (code === 0) return 'acknowledged';
      // UNAVAILABLE is also what a client says when it does not reach us.
      expect([1, 14]).toContain(code);
      return 'refused';
    };
    const byHttp = async () => {
      try {
        const { status } = await send(rig.httpPort, { path: '/v1/traces', body: oneSpan(), agent });
        expect([200, 503]).toContain(status);
        return status === 200 ? 'acknowledged' : 'refused';
      } catch {
        return 'unknown';
      }
    };
    const senders = [byGrpc, byHttp, byGrpc, byHttp, byGrpc, byHttp].map(sender);
    await until(() => outcomes.acknowledged > 100);
    await rig.stop();
    isStopping = true;
    await Promise.all(senders);
    // A client that was cut off does not know; it may be in, but nothing that was refused is.
    expect(applied).toBeGreaterThanOrEqual(outcomes.acknowledged);
    expect(applied).toBeLessThanOrEqual(outcomes.acknowledged + outcomes.unknown + 6);
    expect(rig.counters()).toMatchObject({
      acknowledged: { traces: applied },
      inFlight: 0,
      budgetBytes: 0,
    });
  });
});
