// SPDX-License-Identifier: Apache-2.0
/** The points of OTLP that concern HTTP, against a real server on a real socket. */
import { Agent } from 'node:http';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect } from 'vitest';
import { startReceiver } from '../../../src/ingestion/otlp/server/receiver.ts';
import {
  DEFAULT_LIMITS,
  type Forward,
} from '../../../src/ingestion/otlp/server/receiver-context.ts';
import { SETTINGS } from '../../../src/operator/config.ts';
import { conformance } from '../../fixtures/otlp/conformance.ts';
import {
  emptyRequests,
  OLD_NAME_WARNING,
  oldName,
  threeGoodTwoBad,
} from '../../fixtures/otlp/conformance-requests.ts';
import { detailsOf } from '../../fixtures/otlp/grpc-client.ts';
import {
  type HttpCall,
  JSON_TYPE,
  PROTOBUF,
  send,
  statusOf,
} from '../../fixtures/otlp/http-client.ts';
import { decode, encode, REQUEST_TYPES, SIGNALS } from '../../fixtures/otlp/oracle.ts';
import { jsonOf } from '../../fixtures/otlp/otlp-json.ts';
import { HeldAnalysis, receiverSuite, until } from '../../fixtures/otlp/receiver-suite.ts';
import { sample, sampleBytes } from '../../fixtures/otlp/samples.ts';
import { padding } from '../../fixtures/otlp/wire.ts';
import { heldBytes } from '../../rig/held-memory.ts';

const { start, onEnd } = receiverSuite();
const MIB = 2 ** 20;
const body = () => sampleBytes('metrics', Date.now());
const jsonBody = () => jsonOf(sample('metrics', Date.now()));
/** Both encodings of a request, and how its answers are typed. */
const FORMS = [
  { headers: PROTOBUF, of: (message: object, type: string) => encode(type, { ...message }) },
  { headers: JSON_TYPE, of: (message: object) => jsonOf(message) },
] as const;

describe('OTLP/HTTP', () => {
  conformance(
    [1, 7, 16],
    'http',
    'takes each signal in each coding and answers in its type',
    async () => {
      const rig = await start();
      for (const signal of SIGNALS) {
        for (const { headers, of } of FORMS) {
          const plain = of(sample(signal, Date.now()), REQUEST_TYPES[signal]);
          for (const [coding, content] of [
            [undefined, plain],
            ['', plain],
            ['identity', plain],
            ['gzip', gzipSync(plain)],
            ['GZIP', gzipSync(plain)],
            ['zstd', zstdCompressSync(plain)],
          ] as const) {
            const answer = await send(rig.httpPort, {
              path: `/v1/${signal}`,
              headers: { ...headers, ...(coding !== undefined && { 'content-encoding': coding }) },
              body: content,
            });
            expect([coding, answer.status]).toEqual([coding, 200]);
            expect(answer.headers['content-type']).toBe(headers['content-type']);
            expect(answer.body.toString()).toBe(headers === JSON_TYPE ? '{}' : '');
          }
        }
      }
      expect(rig.sink.batches.map(({ items }) => items)).toEqual(new Array(36).fill(1));
      expect(rig.counters()).toMatchObject({
        acknowledged: { traces: 12, metrics: 12, logs: 12 },
        inFlight: 0,
      });
    },
  );

  conformance(1, 'http', 'says 415 to another coding and lists its own', async () => {
    const rig = await start();
    for (const coding of ['snappy', 'deflate', 'zlib', 'lz4', 'br', 'gzip, gzip', 'nosuch']) {
      for (const { headers } of FORMS) {
        const answer = await send(rig.httpPort, {
          headers: { ...headers, 'content-encoding': coding },
          body: body(),
        });
        expect([coding, answer.status]).toEqual([coding, 415]);
        expect(answer.headers['accept-encoding']).toBe('gzip, zstd');
        expect(statusOf(answer)).toMatchObject({
          code: 12,
          message: expect.stringContaining(coding),
        });
      }
    }
    expect(rig.sink.batches).toHaveLength(0);
  });

  conformance(5, 'http', 'shortens ten MiB of reasons and keeps their count', async () => {
    const rig = await start();
    rig.sink.answer = { kind: 'partial', rejected: 1, message: '"'.repeat(10 * MIB) };
    const protobuf = await send(rig.httpPort, { body: body() });
    expect(decode('ExportResponse', protobuf.body)).toMatchObject({
      partialSuccess: { rejected: '1', errorMessage: expect.stringMatching(/^"+…$/) },
    });
    const json = await send(rig.httpPort, { headers: JSON_TYPE, body: jsonBody() });
    expect(JSON.parse(json.body.toString())).toMatchObject({
      partialSuccess: { rejectedDataPoints: '1', errorMessage: expect.stringMatching(/^"+…$/) },
    });
    for (const answer of [protobuf, json]) {
      expect(answer.status).toBe(200);
      expect(answer.body.length).toBeLessThan(4 * MIB);
    }
  });

  conformance([6, 7], 'http', 'takes no bytes and empty envelopes of each signal', async () => {
    const rig = await start();
    for (const signal of SIGNALS) {
      const path = `/v1/${signal}`;
      for (const message of emptyRequests(signal)) {
        for (const { headers, of } of FORMS) {
          const bytes = of(message, REQUEST_TYPES[signal]);
          const answer = await send(rig.httpPort, { path, headers, body: bytes });
          expect(answer.status).toBe(200);
          expect(answer.body.toString()).toBe(headers === JSON_TYPE ? '{}' : '');
        }
      }
      // No length at all, and no chunk.
      expect((await send(rig.httpPort, { path })).status).toBe(200);
      expect((await send(rig.httpPort, { path, body: [] })).status).toBe(200);
    }
    expect(rig.sink.batches.every(({ items, rejected }) => items + rejected === 0)).toBe(true);
  });

  conformance(8, 'http', 'counts 2 of 5 points as rejected, in JSON as a string', async () => {
    const rig = await start();
    const errorMessage = expect.stringContaining('1 rejected: the time must not be 0');
    const message = threeGoodTwoBad(Date.now());
    const protobuf = await send(rig.httpPort, { body: encode(REQUEST_TYPES.metrics, message) });
    expect(protobuf.status).toBe(200);
    expect(decode('ExportResponse', protobuf.body)).toEqual({
      partialSuccess: { rejected: '2', errorMessage },
    });
    const again = threeGoodTwoBad(Date.now() + 10);
    const json = await send(rig.httpPort, { headers: JSON_TYPE, body: jsonOf(again) });
    expect(json.status).toBe(200);
    expect(JSON.parse(json.body.toString())).toEqual({
      partialSuccess: { rejectedDataPoints: '2', errorMessage },
    });
    expect(rig.sink.batches.map(({ gauges }) => gauges.length)).toEqual([3, 3]);
    expect(rig.counters()).toMatchObject({
      acknowledged: { metrics: 2 },
      rejectedItems: { metrics: 4 },
    });
  });

  conformance(8, 'http', 'names the count by its signal in JSON', async () => {
    const rig = await start();
    rig.sink.answer = { kind: 'partial', rejected: 1, message: 'the pod is not known' };
    for (const [signal, key] of [
      ['traces', 'rejectedSpans'],
      ['metrics', 'rejectedDataPoints'],
      ['logs', 'rejectedLogRecords'],
    ] as const) {
      const answer = await send(rig.httpPort, {
        path: `/v1/${signal}`,
        headers: JSON_TYPE,
        body: jsonOf(sample(signal, Date.now())),
      });
      expect(JSON.parse(answer.body.toString())).toEqual({
        partialSuccess: { [key]: '1', errorMessage: 'the pod is not known' },
      });
    }
  });

  conformance(9, 'http', 'warns of an old name with a count of 0, once an hour', async () => {
    const rig = await start();
    const first = await send(rig.httpPort, {
      headers: JSON_TYPE,
      body: jsonOf(oldName(Date.now())),
    });
    expect(JSON.parse(first.body.toString())).toEqual({
      partialSuccess: { errorMessage: OLD_NAME_WARNING },
    });
    const other = encode(REQUEST_TYPES.metrics, oldName(Date.now() + 1));
    expect(await send(rig.httpPort, { body: other })).toMatchObject({
      status: 200,
      body: Buffer.alloc(0),
    });
  });

  conformance(14, 'http', 'names the port and the setting when the port is in use', async () => {
    const rig = await start();
    const free = { host: '127.0.0.1', port: 0, setting: '--otlp-grpc-address' };
    const taken = { host: '127.0.0.1', port: rig.httpPort, setting: '--otlp-http-address' };
    const forward: Forward = async () => ({ kind: 'accepted' });
    await expect(startReceiver({ grpc: free, http: taken, forward })).rejects.toThrow(
      `port ${rig.httpPort} on 127.0.0.1 is in use; set another one with \`--otlp-http-address\``,
    );
    expect(SETTINGS.otlpHttpAddress.default).toBe('0.0.0.0:4318');
  });

  conformance(
    15,
    'http',
    'says 405 to other methods and 404 to other paths and profiles',
    async () => {
      const rig = await start();
      for (const method of ['GET', 'PATCH', 'PUT', 'DELETE']) {
        for (const { headers } of FORMS) {
          const answer = await send(rig.httpPort, { method, headers });
          expect([method, answer.status, answer.headers.allow]).toEqual([method, 405, 'POST']);
          expect(answer.headers['content-type']).toBe(headers['content-type']);
          expect(statusOf(answer)).toMatchObject({ code: 12 });
        }
      }
      for (const path of [
        '/',
        '/v1',
        '/V1/metrics',
        '/v1/profiles',
        '/v1development/profiles',
        '/constructor',
        '/v1/metrics/x',
      ]) {
        const answer = await send(rig.httpPort, { path, body: body() });
        expect([path, answer.status]).toEqual([path, 404]);
        expect(statusOf(answer)).toMatchObject({ code: 12 });
      }
      // The Collector makes the second of an endpoint that ends with a slash.
      for (const path of ['/v1/metrics?a=b', '//v1/metrics', '/v1/metrics/']) {
        const answer = await send(rig.httpPort, { path, body: body() });
        expect([path, answer.status]).toEqual([path, 200]);
      }
      expect(rig.counters().refused).toMatchObject({ badMethod: 8, badPath: 7 });
    },
  );

  conformance(
    16,
    'http',
    'takes a type in any case with parameters, and says 415 to others',
    async () => {
      const rig = await start();
      for (const [type, content, answered] of [
        ['APPLICATION/JSON; charset=utf-8', jsonBody(), 'application/json'],
        ['application/json;charset=UTF-8', jsonBody(), 'application/json'],
        ['Application/X-Protobuf ; a=b', body(), 'application/x-protobuf'],
      ] as const) {
        const headers = { 'content-type': type };
        const answer = await send(rig.httpPort, { headers, body: content });
        expect(answer).toMatchObject({ status: 200, headers: { 'content-type': answered } });
      }
      for (const type of [
        'text/plain',
        'application/protobuf',
        'application/grpc',
        'invalid',
        '',
      ]) {
        const headers = { 'content-type': type };
        const refused = await send(rig.httpPort, { headers, body: body() });
        expect([type, refused.status]).toEqual([type, 415]);
        expect(statusOf(refused)).toMatchObject({
          message: expect.stringContaining('Content-Type'),
        });
      }
      expect((await send(rig.httpPort, { headers: {}, body: body() })).status).toBe(415);
      expect(rig.counters().refused.badContentType).toBe(6);
    },
  );

  conformance(
    17,
    'http',
    'takes a body of the limit, and says 413 to one byte more and to bombs',
    async () => {
      expect(DEFAULT_LIMITS.bodyBytes).toBe(64 * MIB);
      const limit = 10_000;
      const rig = await start({ limits: { bodyBytes: limit } });
      const coded = (coding: string) => ({ ...PROTOBUF, 'content-encoding': coding });
      const ways: ((message: Buffer) => HttpCall)[] = [
        (message) => ({ body: message }),
        (message) => ({ body: [message.subarray(0, 10), message.subarray(10)] }),
        (message) => ({ body: gzipSync(message), headers: coded('gzip') }),
        (message) => ({ body: zstdCompressSync(message), headers: coded('zstd') }),
        (message) => ({ body: [zstdCompressSync(message)], headers: coded('zstd') }),
        (message) => ({
          body: Buffer.concat(
            [' '.repeat(message.length - 2), '{}'].map((text) => Buffer.from(text)),
          ),
          headers: JSON_TYPE,
        }),
      ];
      for (const way of ways) {
        expect((await send(rig.httpPort, way(padding(limit)))).status).toBe(200);
        const answer = await send(rig.httpPort, way(padding(limit + 1)));
        expect(answer.status).toBe(413);
        expect(statusOf(answer)).toMatchObject({ code: 8 });
        expect(answer.headers['retry-after']).toBeUndefined();
      }
      for (const way of ways.slice(2, 5)) {
        expect((await send(rig.httpPort, way(padding(64 * MIB)))).status).toBe(413);
      }
      expect(rig.counters()).toMatchObject({
        refused: { tooLarge: 9 },
        budgetBytes: 0,
        inFlight: 0,
      });
    },
  );

  conformance(17, 'http', 'answers 413 while a large body is still being sent', async () => {
    const rig = await start({ limits: { bodyBytes: 100 } });
    const headers = { ...PROTOBUF, 'content-length': String(8 * MIB) };
    const answer = await send(rig.httpPort, { headers, body: [Buffer.alloc(8 * MIB)] });
    expect(answer.status).toBe(413);
    expect(answer.headers.connection).toBe('close');
    expect(statusOf(answer)).toMatchObject({ code: 8 });
  });

  conformance(17, 'http', 'allocates nothing for a declared length of 4 GiB', async () => {
    const rig = await start();
    const before = heldBytes();
    const headers = { ...PROTOBUF, 'content-length': String(4 * 2 ** 30) };
    const agent = new Agent({ maxSockets: 50 });
    onEnd(() => agent.destroy());
    for (const answer of await Promise.all(
      Array.from({ length: 50 }, () => send(rig.httpPort, { headers, agent, withoutEnd: true })),
    )) {
      expect(answer.status).toBe(413);
    }
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(16 * MIB);
    expect(rig.counters()).toMatchObject({ refused: { tooLarge: 50 }, budgetBytes: 0 });
  });

  conformance(
    [18, 19],
    'http',
    'says 400 with BadRequest in the encoding of the request',
    async () => {
      const rig = await start();
      const gzip = { 'content-encoding': 'gzip' };
      const cut = (bytes: Buffer) => bytes.subarray(0, bytes.length - 9);
      const cases: HttpCall[] = [
        { headers: PROTOBUF, body: body().subarray(0, 20) },
        { headers: PROTOBUF, body: jsonBody() },
        { headers: JSON_TYPE, body: body() },
        { headers: JSON_TYPE, body: Buffer.alloc(0) },
        { headers: JSON_TYPE, body: Buffer.from('{"resourceMetrics":') },
        { headers: JSON_TYPE, body: Buffer.from('[]') },
        { headers: { ...PROTOBUF, ...gzip }, body: body() },
        { headers: { ...PROTOBUF, ...gzip }, body: Buffer.alloc(0) },
        { headers: { ...PROTOBUF, ...gzip }, body: cut(gzipSync(body())) },
        { headers: { ...JSON_TYPE, ...gzip }, body: cut(gzipSync(jsonBody())) },
        { headers: { ...JSON_TYPE, 'content-encoding': 'zstd' }, body: Buffer.from('not zstd') },
        {
          headers: { ...PROTOBUF, 'content-encoding': 'zstd' },
          body: cut(zstdCompressSync(body())),
        },
      ];
      for (const each of cases) {
        const answer = await send(rig.httpPort, each);
        expect([cases.indexOf(each), answer.status]).toEqual([cases.indexOf(each), 400]);
        const type = each.headers!['content-type']!;
        expect(answer.headers['content-type']).toBe(type);
        const status = statusOf(answer);
        expect(status).toMatchObject({ code: 3, message: expect.stringMatching(/\w/) });
        if (type === 'application/json') {
          expect(status).toMatchObject({
            details: [
              {
                '@type': 'type.googleapis.com/google.rpc.BadRequest',
                fieldViolations: [{ field: 'body', description: expect.stringMatching(/\w/) }],
              },
            ],
          });
        } else {
          expect(detailsOf(status)).toMatchObject([
            { type: 'BadRequest', fieldViolations: [{ field: 'body' }] },
          ]);
        }
      }
      expect(rig.sink.batches).toHaveLength(0);
      expect(rig.counters().refused.invalid).toBe(cases.length);
    },
  );

  conformance(
    20,
    'http',
    'says 429 with whole seconds when busy, 503 when nobody is there',
    async () => {
      const rig = await start();
      for (const [retryAfterMs, seconds, delay] of [
        [2_500, '3', '2.5s'],
        [13_000, '13', '13s'],
        [1, '1', '0.001s'],
      ] as const) {
        rig.sink.answer = { kind: 'busy', retryAfterMs };
        const busy = await send(rig.httpPort, { headers: JSON_TYPE, body: jsonBody() });
        expect(busy).toMatchObject({ status: 429, headers: { 'retry-after': seconds } });
        expect(statusOf(busy)).toMatchObject({
          code: 14,
          details: [{ '@type': 'type.googleapis.com/google.rpc.RetryInfo', retryDelay: delay }],
        });
      }
      const lost = await start({ forward: () => Promise.reject(new Error('the worker died')) });
      const silent = await start({
        forward: () => new Promise(() => {}),
        limits: { answerTimeoutMs: 20 },
      });
      for (const { httpPort } of [lost, silent]) {
        const answer = await send(httpPort, { body: body() });
        expect(answer).toMatchObject({ status: 503, headers: { 'retry-after': '1' } });
        expect(detailsOf(statusOf(answer))).toMatchObject([{ type: 'RetryInfo' }]);
      }
    },
  );

  conformance(
    20,
    'http',
    'says 429 beyond the budget, for declared and for chunked bodies',
    async () => {
      const message = body();
      const analysis = new HeldAnalysis();
      const limits = { bodyBytes: message.length, budgetBytes: message.length };
      const rig = await start({ forward: analysis.forward, limits });
      const first = send(rig.httpPort, { body: message });
      await until(() => analysis.jobs.length === 1);
      for (const refused of [{ body: message }, { body: [message] }]) {
        const answer = await send(rig.httpPort, refused);
        expect(answer).toMatchObject({ status: 429, headers: { 'retry-after': '1' } });
        expect(detailsOf(statusOf(answer))).toMatchObject([{ type: 'RetryInfo' }]);
      }
      analysis.release();
      expect((await first).status).toBe(200);
      expect((await send(rig.httpPort, { body: [message] })).status).toBe(200);
      expect(rig.counters()).toMatchObject({ refused: { budget: 2 }, budgetBytes: 0, inFlight: 0 });
    },
  );
});
