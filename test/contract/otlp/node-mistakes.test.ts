// SPDX-License-Identifier: Apache-2.0
/**
 * The usual mistakes of OTLP servers written for Node, each shown not to be made. The sixth,
 * the seventh and the ninth have files of their own: grpc-framing, http-connection and wire-format.
 */
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect } from 'vitest';
import type { SinkAnswer } from '../../../src/base/domain/telemetry/telemetry.ts';
import { mistake } from '../../fixtures/otlp/conformance.ts';
import { GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { callByGrpcJs, type GrpcJsAnswer } from '../../fixtures/otlp/grpc-js-client.ts';
import { JSON_TYPE, PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { decode, encode, type Message, REQUEST_TYPES } from '../../fixtures/otlp/oracle.ts';
import { jsonOf } from '../../fixtures/otlp/otlp-json.ts';
import { HeldAnalysis, receiverSuite, until } from '../../fixtures/otlp/receiver-suite.ts';
import {
  gauge,
  logsRequest,
  metricsRequest,
  nano,
  sampleBytes,
  serverSpan,
  tracesRequest,
} from '../../fixtures/otlp/samples.ts';

const { start } = receiverSuite();
/** A whole second, in ms: 1.8e18 ns are far above 2^53. */
const second = () => Math.floor(Date.now() / 1_000) * 1_000;
const rss = (points: Message[]): Message => metricsRequest([gauge('container.memory.rss', points)]);
const metricsOf = (points: Message[]): Buffer => encode(REQUEST_TYPES.metrics, rss(points));
const partialOf = ({ response }: GrpcJsAnswer): Message =>
  decode('ExportResponse', response)['partialSuccess'] as Message;

describe('the twelve mistakes of Node', () => {
  mistake(1, 'the last nanosecond of a millisecond stays in it', async () => {
    const rig = await start();
    const timeMs = second();
    // A double would round it up to the next one.
    const timeUnixNano = String(BigInt(timeMs) * 1_000_000n + 999_999n);
    const body = metricsOf([{ timeUnixNano, asInt: '9007199254740992' }]);
    expect((await callByGrpcJs(rig.grpcPort, body)).code).toBe(0);
    await send(rig.httpPort, {
      headers: JSON_TYPE,
      body: jsonOf(metricsRequest([gauge('process.memory.usage', [{ timeUnixNano, asInt: '5' }])])),
    });
    expect(rig.sink.batches.map(({ gauges }) => gauges)).toMatchObject([
      [{ timeMs, value: 2 ** 53 }],
      [{ timeMs, value: 5 }],
    ]);
  });

  mistake(1, 'integers may be negative, and above 2^53', async () => {
    const rig = await start();
    const timeUnixNano = nano(Date.now());
    for (const asInt of ['-9223372036854775808', '-1']) {
      const answer = await callByGrpcJs(rig.grpcPort, metricsOf([{ timeUnixNano, asInt }]));
      expect(partialOf(answer)).toMatchObject({
        rejected: '1',
        errorMessage: expect.stringContaining('not negative'),
      });
    }
    // A negative attribute has ten bytes.
    const attributes = [{ key: 'n', value: { intValue: '-9223372036854775808' } }];
    const good = metricsOf([{ timeUnixNano, asInt: '9223372036854775807', attributes }]);
    expect(await callByGrpcJs(rig.grpcPort, good)).toMatchObject({ code: 0 });
    expect(rig.sink.batches.at(-1)?.gauges).toMatchObject([{ value: 2 ** 63 }]);
  });

  mistake(2, 'a time as a number of JSON is not rounded', async () => {
    const rig = await start();
    const timeMs = second();
    const text = jsonOf(rss([{ timeUnixNano: 'T', asInt: 5 }]))
      .toString()
      .replace('"T"', String(BigInt(timeMs) * 1_000_000n + 999_999n));
    await send(rig.httpPort, { headers: JSON_TYPE, body: Buffer.from(text) });
    expect(rig.sink.batches[0]?.gauges).toMatchObject([{ timeMs }]);
  });

  mistake(3, 'hex ids name the same spans as the bytes of protobuf', async () => {
    const rig = await start();
    const span = serverSpan(Date.now(), {
      traceId: Buffer.from('5b8efff798038103d269b633813fc60c', 'hex'),
    });
    const request = tracesRequest([span]);
    await callByGrpcJs(rig.grpcPort, encode(REQUEST_TYPES.traces, request), {
      path: GRPC_PATHS.traces,
    });
    const body = jsonOf(request).toString();
    expect(body).toContain('"5b8efff798038103d269b633813fc60c"');
    const path = '/v1/traces';
    const upper = body.replace('5b8efff798038103d269b633813fc60c', (id) => id.toUpperCase());
    await send(rig.httpPort, { path, headers: JSON_TYPE, body: Buffer.from(upper) });
    // It is the same span: it is not counted again.
    expect(rig.sink.batches.map(({ requests }) => requests.length)).toEqual([1, 0]);
    expect(rig.sink.requestsIn.duplicates()).toBe(1);
  });

  mistake(3, 'base64 ids and names of enums are refused, snake_case is not seen', async () => {
    const rig = await start();
    const path = '/v1/traces';
    const post = (span: object) =>
      send(rig.httpPort, { path, headers: JSON_TYPE, body: jsonOf(tracesRequest([{ ...span }])) });
    const base64 = Buffer.alloc(16, 0xfb).toString('base64');
    expect((await post({ traceId: base64 })).status).toBe(400);
    expect((await post({ kind: 'SPAN_KIND_SERVER' })).status).toBe(400);
    const snake = await post({ trace_id: 'ff'.repeat(16), span_id: 'ff'.repeat(8), kind: 2 });
    expect(JSON.parse(snake.body.toString())).toMatchObject({
      partialSuccess: { rejectedSpans: '1', errorMessage: expect.stringContaining('trace_id') },
    });
  });

  mistake(4, 'every frame and member is read, and the limit counts all', async () => {
    const rig = await start({ limits: { bodyBytes: 1_000 } });
    // Requests joined on the wire are one request with the resources of both.
    const body = sampleBytes('logs', Date.now());
    for (const [encoding, pack] of [
      ['zstd', zstdCompressSync],
      ['gzip', gzipSync],
    ] as const) {
      const headers = { ...PROTOBUF, 'content-encoding': encoding };
      const post = (bytes: Buffer) =>
        send(rig.httpPort, { path: '/v1/logs', headers, body: bytes });
      await post(Buffer.concat([pack(body), pack(body), pack(body)]));
      expect(rig.sink.batches.at(-1)?.items).toBe(3);
      const many = Array.from({ length: 10 }, () => pack(Buffer.alloc(101)));
      expect((await post(Buffer.concat(many))).status).toBe(413);
      const junk = await post(Buffer.concat([pack(body), Buffer.from('junk after the end')]));
      expect(junk.status).toBe(400);
      expect((await post(pack(body).subarray(0, -3))).status).toBe(400);
    }
    expect(rig.sink.batches).toHaveLength(2);
  });

  mistake(5, 'a message above 4 MiB is taken, plain and compressed', async () => {
    const rig = await start();
    const large = encode(
      REQUEST_TYPES.logs,
      logsRequest([{ body: { stringValue: 'x'.repeat(5 * 2 ** 20) } }]),
    );
    const path = GRPC_PATHS.logs;
    for (const compression of ['identity', 'gzip'] as const) {
      const answer = await callByGrpcJs(rig.grpcPort, large, { path, compression });
      expect(answer).toMatchObject({ code: 0, response: Buffer.alloc(0) });
    }
    const deflated = await callByGrpcJs(rig.grpcPort, large, { path, compression: 'deflate' });
    expect(deflated.code).toBe(12);
  });

  mistake(5, 'a bad message is INVALID_ARGUMENT, not INTERNAL', async () => {
    const rig = await start();
    for (const bytes of [Buffer.from('not protobuf'), sampleBytes('metrics', 1).subarray(1)]) {
      const answer = await callByGrpcJs(rig.grpcPort, bytes);
      expect(answer).toMatchObject({ code: 3, details: [{ type: 'BadRequest' }] });
    }
  });

  mistake(6, 'errors reach an independent client with code, text and details', async () => {
    const message = 'größer als 100 %\n';
    const rig = await start({ forward: async () => ({ kind: 'unavailable', message }) });
    expect(await callByGrpcJs(rig.grpcPort, sampleBytes('metrics', Date.now()))).toMatchObject({
      code: 14,
      message,
      details: [{ type: 'RetryInfo', retryDelay: { seconds: '1' } }],
    });
    const late = await callByGrpcJs(rig.grpcPort, Buffer.alloc(0), { path: '/no.Service/Method' });
    expect(late).toMatchObject({ code: 12, message: 'the method does not exist' });
  });

  mistake(8, 'an acknowledgement is an empty message that independent readers take', async () => {
    const rig = await start();
    const body = sampleBytes('traces', Date.now());
    const path = '/v1/traces';
    const protobuf = await send(rig.httpPort, { path, body });
    expect(protobuf.headers).toMatchObject({
      'content-type': 'application/x-protobuf',
      'content-length': '0',
    });
    expect(decode('ExportResponse', protobuf.body)).toEqual({});
    const text = await send(rig.httpPort, { path, headers: JSON_TYPE, body: Buffer.from('{}') });
    expect(text.headers).toMatchObject({
      'content-type': 'application/json',
      'content-length': '2',
    });
    expect(JSON.parse(text.body.toString())).toEqual({});
    const bad = await send(rig.httpPort, { path, body: body.subarray(1) });
    expect(bad.headers['content-type']).toBe('application/x-protobuf');
    expect(statusOf(bad)).toMatchObject({ code: 3 });
    const byGrpc = await callByGrpcJs(rig.grpcPort, body, { path: GRPC_PATHS.traces });
    expect(byGrpc).toMatchObject({ code: 0, response: Buffer.alloc(0) });
  });

  mistake(10, 'a sender hears nothing before the analysis has answered', async () => {
    const analysis = new HeldAnalysis();
    const rig = await start({ forward: analysis.forward });
    const body = sampleBytes('metrics', Date.now());
    let answers = 0;
    const all = [
      callByGrpcJs(rig.grpcPort, body).then(({ code }) => code),
      send(rig.httpPort, { body }).then(({ status }) => status),
    ].map((answer) => answer.finally(() => (answers += 1)));
    await until(() => analysis.jobs.length === 2);
    // Whole requests and answers of other connections go by meanwhile.
    for (let other = 0; other < 10; other += 1) {
      expect((await send(rig.httpPort, { path: '/nowhere' })).status).toBe(404);
    }
    expect(answers).toBe(0);
    expect(rig.counters().acknowledged.metrics).toBe(0);
    analysis.release();
    expect(await Promise.all(all)).toEqual([0, 200]);
  });

  mistake(10, 'what the sink does not take leaves nothing behind', async () => {
    const rig = await start();
    const answers: SinkAnswer[] = [{ kind: 'busy', retryAfterMs: 1 }, { kind: 'accepted' }];
    const offered: number[] = [];
    rig.sink.offer = async (batch) => {
      const answer = answers.shift() ?? { kind: 'accepted' };
      offered.push(answer.kind === 'busy' ? batch.items : rig.sink.requestsIn(batch).length);
      return answer;
    };
    const body = encode(REQUEST_TYPES.traces, tracesRequest([serverSpan(Date.now())]));
    const path = GRPC_PATHS.traces;
    expect((await callByGrpcJs(rig.grpcPort, body, { path })).code).toBe(14);
    expect((await callByGrpcJs(rig.grpcPort, body, { path })).code).toBe(0);
    // The retry is no duplicate: the span counts. A third one is.
    expect((await callByGrpcJs(rig.grpcPort, body, { path })).code).toBe(0);
    expect(offered).toEqual([1, 1, 0]);
  });

  mistake(11, 'time 0, bad ids and what the sink refuses are counted', async () => {
    const rig = await start();
    const now = Date.now();
    const spans = encode(
      REQUEST_TYPES.traces,
      tracesRequest([
        serverSpan(now),
        serverSpan(now, { spanId: Buffer.alloc(8) }),
        serverSpan(now, { spanId: Buffer.alloc(7, 1) }),
        serverSpan(now, { traceId: Buffer.alloc(15, 1) }),
        serverSpan(now, { traceId: Buffer.alloc(16) }),
        serverSpan(now, { traceId: Buffer.alloc(300, 1) }),
        serverSpan(now, { parentSpanId: Buffer.alloc(9, 1) }),
        serverSpan(now, { parentSpanId: Buffer.alloc(8) }),
      ]),
    );
    const rejected = async (path: string, body: Buffer) =>
      partialOf(await callByGrpcJs(rig.grpcPort, body, { path }));
    expect(await rejected(GRPC_PATHS.traces, spans)).toMatchObject({ rejected: '6' });
    expect(rig.normaliser.counters.rejected).toMatchObject({
      badSpanId: 2,
      badTraceId: 3,
      badParentId: 1,
    });
    rig.sink.answer = { kind: 'partial', rejected: 1, message: 'the pod is not known' };
    const points = metricsOf([
      { timeUnixNano: '0', asInt: '1' },
      { timeUnixNano: nano(now), asInt: '1' },
      { timeUnixNano: nano(now + 1), asInt: '1' },
    ]);
    expect(await rejected(GRPC_PATHS.metrics, points)).toEqual({
      rejected: '2',
      errorMessage: '1 rejected: the time must not be 0; the pod is not known',
    });
    rig.sink.answer = { kind: 'accepted' };
    // A log with bad ids is kept, it is just not linked.
    const logs = encode(REQUEST_TYPES.logs, logsRequest([{ traceId: Buffer.alloc(3, 1) }]));
    const kept = await callByGrpcJs(rig.grpcPort, logs, { path: GRPC_PATHS.logs });
    expect(kept).toMatchObject({ code: 0, response: Buffer.alloc(0) });
  });

  mistake(12, 'a content type in capitals with a charset is JSON', async () => {
    const rig = await start();
    const headers = { 'content-type': 'APPLICATION/JSON; charset=utf-8' };
    const body = jsonOf(rss([{ timeUnixNano: nano(Date.now()), asInt: '5' }]));
    const good = await send(rig.httpPort, { headers, body });
    expect(good).toMatchObject({ status: 200, headers: { 'content-type': 'application/json' } });
    const bad = await send(rig.httpPort, { headers, body: body.subarray(1) });
    expect(bad).toMatchObject({ status: 400, headers: { 'content-type': 'application/json' } });
    expect(rig.sink.batches[0]?.gauges).toHaveLength(1);
  });
});
