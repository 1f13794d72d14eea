// SPDX-License-Identifier: Apache-2.0
/**
 * Bad input through the real servers: each request gets a right status and is counted, nothing of a
 * refused one is applied, memory comes back, and a good request afterwards is served.
 */
import { Agent } from 'node:http';
import { connect as connectSocket } from 'node:net';
import { gzipSync, zstdCompressSync } from 'node:zlib';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { begin, call, frame, GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { JSON_TYPE, PROTOBUF, send } from '../../fixtures/otlp/http-client.ts';
import { nextInput, Random } from '../../fixtures/otlp/mutations.ts';
import { encode, REQUEST_TYPES, requests, SIGNALS } from '../../fixtures/otlp/oracle.ts';
import { jsonOf } from '../../fixtures/otlp/otlp-json.ts';
import type { Rig } from '../../fixtures/otlp/receiver-rig.ts';
import { HeldAnalysis, receiverSuite, until } from '../../fixtures/otlp/receiver-suite.ts';
import {
  gauge,
  metricsRequest,
  nano,
  POD,
  sample,
  sampleBytes,
} from '../../fixtures/otlp/samples.ts';
import { delimited } from '../../fixtures/otlp/wire.ts';
import { ofLength } from '../../length.ts';
import { heldBytes } from '../../rig/held-memory.ts';

const { start, connect, onEnd } = receiverSuite();
const MIB = 2 ** 20;
const METRICS = GRPC_PATHS.metrics;
const good = () => sampleBytes('metrics', Date.now());

/** Nothing is left of what was refused, and the next sender is served. */
const expectHealthy = async (rig: Rig): Promise<void> => {
  await until(() => rig.counters().inFlight === 0);
  expect(rig.counters().budgetBytes).toBe(0);
  const before = rig.sink.batches.length;
  expect((await send(rig.httpPort, { body: good() })).status).toBe(200);
  expect((await call(await connect(rig), METRICS, frame(good()))).status).toBe(0);
  expect(rig.sink.batches).toHaveLength(before + 2);
};

/** Where a body is cut off: nowhere, before its first byte, and in between. */
const lengthsOf = (body: Buffer): readonly number[] => {
  const step = ofLength(7, 1);
  const between = Array.from({ length: Math.ceil(body.length / step) }, (_, i) => i * step);
  return [...between, body.length];
};

/** Refusals of all reasons together. */
const refusals = (rig: Rig): number =>
  Object.values(rig.counters().refused).reduce((sum, count) => sum + count, 0);

describe('bad input', () => {
  it('each truncation of a request is 400 or a shorter request, in each encoding and coding', async () => {
    const rig = await start();
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onEnd(() => agent.destroy());
    const cases = SIGNALS.flatMap((signal) => {
      const request = sample(signal, Date.now());
      const protobuf = encode(REQUEST_TYPES[signal], request);
      const json = jsonOf(request);
      return [
        // The empty request is one, and the whole one.
        { signal, type: PROTOBUF, coding: '', body: protobuf, whole: 2 },
        { signal, type: PROTOBUF, coding: 'gzip', body: gzipSync(protobuf), whole: 1 },
        { signal, type: PROTOBUF, coding: 'zstd', body: zstdCompressSync(protobuf), whole: 1 },
        { signal, type: JSON_TYPE, coding: '', body: json, whole: 1 },
        { signal, type: JSON_TYPE, coding: 'gzip', body: gzipSync(json), whole: 1 },
        { signal, type: JSON_TYPE, coding: 'zstd', body: zstdCompressSync(json), whole: 1 },
      ];
    });
    let refused = 0;
    for (const { signal, type, coding, body, whole } of cases) {
      rig.sink.batches.length = 0;
      const headers = { ...type, 'content-encoding': coding };
      const path = `/v1/${signal}`;
      const statuses: number[] = [];
      for (const length of lengthsOf(body)) {
        const part = body.subarray(0, length);
        statuses.push((await send(rig.httpPort, { path, headers, body: part, agent })).status);
      }
      const bad = statuses.filter((status) => status === 400).length;
      expect([signal, headers, bad]).toEqual([signal, headers, statuses.length - whole]);
      expect(statuses.filter((status) => status === 200)).toHaveLength(whole);
      expect(rig.sink.batches).toHaveLength(whole);
      refused += bad;
    }
    expect(rig.counters().refused.invalid).toBe(refused);
    expect(rig.counters().httpConnections).toBe(1);
    await expectHealthy(rig);
  });

  it('any change of any request gets a right status over both transports', async () => {
    const rig = await start({ limits: { bodyBytes: 2 ** 18 } });
    const session = await connect(rig);
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onEnd(() => agent.destroy());
    const right = {
      same: [[0, 200]],
      any: [
        [0, 200],
        [3, 400],
        [8, 413],
      ],
      invalid: [[3, 400]],
      tooLarge: [[8, 413]],
      unsupportedEncoding: [[12, 415]],
    } as const;
    const signals = fc.constantFrom(...SIGNALS);
    const two = signals.chain((signal) =>
      fc.tuple(fc.constant(signal), requests[signal], requests[signal], fc.integer()),
    );
    await fc.assert(
      fc.property(two, async ([signal, one, other, seed]) => {
        const [first, second] = [one, other].map((message) => ({
          protobuf: encode(REQUEST_TYPES[signal], message),
          json: jsonOf(message),
        })) as [{ protobuf: Buffer; json: Buffer }, { protobuf: Buffer; json: Buffer }];
        const input = nextInput(new Random(seed), first, second);
        if (input.limitBytes !== 2 ** 18) return;
        const { acknowledged } = rig.counters();
        const before = [
          acknowledged.traces + acknowledged.metrics + acknowledged.logs,
          refusals(rig),
        ];
        const type = input.contentType === 'json' ? JSON_TYPE : PROTOBUF;
        const http = await send(rig.httpPort, {
          path: `/v1/${signal}`,
          headers: { ...type, 'content-encoding': input.encoding },
          body: input.body,
          agent,
        });
        const pairs: readonly (readonly [number, number])[] = right[input.expected];
        expect(pairs.map(([, status]) => status)).toContain(http.status);
        let sent = 1;
        if (input.contentType === 'protobuf') {
          sent = 2;
          const isPlain = ['', 'identity'].includes(input.encoding);
          const headers = { 'grpc-encoding': input.encoding };
          const message = frame(input.body, isPlain ? 0 : 1);
          const { status } = await call(session, GRPC_PATHS[signal], message, headers);
          // Both transports say the same.
          expect(pairs).toContainEqual([status, http.status]);
        }
        const now = rig.counters();
        const taken = now.acknowledged.traces + now.acknowledged.metrics + now.acknowledged.logs;
        // Each is acknowledged or refused, once.
        expect(taken + refusals(rig)).toBe(before[0]! + before[1]! + sent);
        expect(now).toMatchObject({ budgetBytes: 0, inFlight: 0 });
        expect(rig.sink.batches).toHaveLength(taken);
      }),
      { numRuns: ofLength(100, 300) },
    );
    await expectHealthy(rig);
  });

  it('nesting without end is refused, of values, groups and JSON', async () => {
    const rig = await start();
    const nested = (open: string, close: string, depth: number) =>
      Buffer.from(`{"resourceLogs":${open.repeat(depth)}1${close.repeat(depth)}}`);
    for (const body of [
      nested('[', ']', 100_000),
      nested('{"a":', '}', 100_000),
      Buffer.from('['.repeat(1_000_000)),
      Buffer.from('{"a":'.repeat(200_000)),
      Buffer.from(`{"x":${'['.repeat(10_000)}${']'.repeat(10_000)}}`),
    ]) {
      expect((await send(rig.httpPort, { headers: JSON_TYPE, body })).status).toBe(400);
    }
    const session = await connect(rig);
    const groups = Buffer.alloc(2 * MIB, 0x0b);
    expect((await call(session, METRICS, frame(groups))).status).toBe(3);
    expect(rig.sink.batches).toHaveLength(0);
    await expectHealthy(rig);
  });

  it('bombs are refused within the limit, however they are packed, and their memory comes back', async () => {
    const rig = await start({ limits: { bodyBytes: 4 * MIB, budgetBytes: 8 * MIB } });
    const zeros = Buffer.alloc(64 * MIB);
    const bombs: [string, Buffer][] = [
      ['gzip', gzipSync(zeros)],
      ['zstd', zstdCompressSync(zeros)],
      ['gzip', Buffer.concat(Array.from({ length: 500 }, () => gzipSync(Buffer.alloc(10_000))))],
      [
        'zstd',
        Buffer.concat(Array.from({ length: 500 }, () => zstdCompressSync(Buffer.alloc(10_000)))),
      ],
    ];
    const before = heldBytes();
    for (let round = 0; round < 5; round += 1) {
      for (const [coding, body] of bombs) {
        const headers = { ...PROTOBUF, 'content-encoding': coding };
        expect((await send(rig.httpPort, { headers, body })).status).toBe(413);
      }
    }
    expect(heldBytes() - before).toBeLessThan(64 * MIB);
    // A gzip of a gzip is not undone twice.
    const twice = gzipSync(gzipSync(good()));
    const headers = { ...PROTOBUF, 'content-encoding': 'gzip' };
    expect((await send(rig.httpPort, { headers, body: twice })).status).toBe(400);
    expect(rig.counters().refused).toMatchObject({ tooLarge: 20, invalid: 1 });
    await expectHealthy(rig);
  });

  it('a body of the cheapest rows is refused before it takes more memory than its share', async () => {
    const rig = await start();
    const session = await connect(rig);
    // Two bytes make a span, a metric, a log record, a scope, an attribute, a resource.
    const many = (tag: number): Buffer => Buffer.alloc(8_000_000, Buffer.from([tag, 0]));
    const items = delimited(1, delimited(2, many(0x12)));
    const before = heldBytes();
    for (const [signal, body] of [
      ['traces', items],
      ['metrics', items],
      ['logs', items],
      ['traces', delimited(1, delimited(1, many(0x0a)))],
      ['traces', delimited(1, many(0x12))],
      ['traces', many(0x0a)],
    ] as const) {
      const answer = await call(session, GRPC_PATHS[signal], frame(body));
      expect(answer).toMatchObject({ status: 8, details: [] });
    }
    expect(rig.sink.batches).toHaveLength(0);
    // Tables are kept for the next request up to a bound; they do not add up.
    expect(heldBytes() - before).toBeLessThan(256 * MIB);
    await expectHealthy(rig);
  });

  it('a hundred thousand series do not make the state grow without end', async () => {
    const rig = await start({ normaliser: { maxSeries: 1_000, maxResources: 1_000 } });
    const session = await connect(rig);
    const now = Date.now();
    for (let round = 0; round < 20; round += 1) {
      const resources = Array.from({ length: 500 }, (_, index) =>
        metricsRequest(
          [gauge('container.memory.rss', [{ timeUnixNano: nano(now + round), asInt: '1' }])],
          { ...POD, 'k8s.pod.uid': `uid-${round}-${index}` },
        ),
      );
      const body = Buffer.concat(resources.map((each) => encode(REQUEST_TYPES.metrics, each)));
      expect((await call(session, METRICS, frame(body))).status).toBe(0);
      rig.sink.batches.length = 0;
    }
    // What was pushed out is counted.
    expect(rig.normaliser.counters.evicted).toBeGreaterThan(5_000);
    await expectHealthy(rig);
  });

  it('a flood beyond the budget stays in it, and everybody is told to come back', async () => {
    const analysis = new HeldAnalysis();
    const limits = { bodyBytes: MIB, budgetBytes: 4 * MIB, requests: 40 };
    const rig = await start({ forward: analysis.forward, limits });
    const sessions = await Promise.all(Array.from({ length: 8 }, () => connect(rig)));
    const agent = new Agent({ maxSockets: 64 });
    onEnd(() => agent.destroy());
    let highest = 0;
    const watch = setInterval(() => {
      highest = Math.max(highest, rig.counters().budgetBytes);
    }, 1);
    onEnd(() => clearInterval(watch));
    const large = Buffer.alloc(500_000);
    const grpc = sessions.flatMap((session) =>
      Array.from({ length: 20 }, () => call(session, METRICS, frame(large))),
    );
    const http = Array.from({ length: 160 }, () => send(rig.httpPort, { body: large, agent }));
    await until(() => analysis.jobs.length + refusals(rig) >= 320);
    expect(rig.counters().inFlight).toBeLessThanOrEqual(40);
    analysis.release();
    const statuses = [
      ...(await Promise.all(grpc)).map(({ status, details }) => {
        if (status === 14) expect(details).toMatchObject([{ type: 'RetryInfo' }]);
        return status;
      }),
      ...(await Promise.all(http)).map(({ status, headers }) => {
        if (status === 429) expect(headers['retry-after']).toMatch(/^\d+$/);
        return status;
      }),
    ];
    expect(new Set(statuses)).toEqual(new Set([0, 14, 200, 429]));
    const taken = statuses.filter((status) => status === 0 || status === 200);
    expect(taken).toHaveLength(analysis.jobs.length);
    expect(highest).toBeLessThanOrEqual(4 * MIB);
    expect(rig.counters().refused.budget).toBe(320 - taken.length);
    await until(() => rig.counters().inFlight === 0);
    expect(rig.counters().budgetBytes).toBe(0);
  });

  it('slow senders on every connection keep nobody out', async () => {
    const rig = await start({ limits: { bodyTimeoutMs: 2_000 } });
    const slow = Array.from({ length: 100 }, () => {
      const socket = connectSocket(rig.httpPort, '127.0.0.1');
      socket.on('error', () => {});
      socket.resume();
      onEnd(() => socket.destroy());
      socket.write(
        'POST /v1/logs HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-protobuf\r\nContent-Length: 9000000\r\n\r\n.',
      );
      return socket;
    });
    const session = await connect(rig);
    const streams = Array.from({ length: 100 }, () => {
      const stream = begin(session, METRICS);
      stream.write(Buffer.from([0, 0, 0x89, 0x54, 0x40, 1]));
      return stream;
    });
    await until(() => rig.counters().inFlight === 200);
    // They declare 1.8 GB and hold 64 KiB each.
    expect(rig.counters().budgetBytes).toBe(200 * 65_536);
    expect((await send(rig.httpPort, { body: good() })).status).toBe(200);
    expect((await call(await connect(rig), METRICS, frame(good()))).status).toBe(0);
    // Their time runs out, and then they are gone.
    await until(() => rig.counters().inFlight === 0);
    expect(rig.counters()).toMatchObject({ refused: { slowBody: 200 }, budgetBytes: 0 });
    for (const each of [...slow, ...streams]) each.destroy();
    await expectHealthy(rig);
  });

  it('clients that come and go at every moment leave nothing behind', async () => {
    const rig = await start();
    const request = Buffer.concat([
      Buffer.from(
        `POST /v1/metrics HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-protobuf\r\nContent-Length: ${good().length}\r\n\r\n`,
      ),
      good(),
    ]);
    for (let length = 0; length <= request.length; length += 3) {
      const socket = connectSocket(rig.httpPort, '127.0.0.1');
      socket.on('error', () => {});
      await new Promise((resolve) => socket.once('connect', resolve));
      socket.write(request.subarray(0, length), () => {
        if (length % 2 === 0) socket.resetAndDestroy();
        else socket.destroy();
      });
    }
    const call1 = frame(good());
    for (let length = 0; length <= call1.length; length += 3) {
      const session = await connect(rig);
      begin(session, METRICS).write(call1.subarray(0, length), () => session.destroy());
    }
    await until(() => rig.counters().httpConnections + rig.counters().grpcSessions === 0);
    await expectHealthy(rig);
  });
});
