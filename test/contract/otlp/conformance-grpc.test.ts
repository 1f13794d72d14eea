// SPDX-License-Identifier: Apache-2.0
/** The points of OTLP that concern gRPC, against a real server on a real socket. */
import { gzipSync, zstdCompressSync } from 'node:zlib';
import { describe, expect } from 'vitest';
import type { SinkAnswer } from '../../../src/base/domain/telemetry/telemetry.ts';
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
import { begin, call, finish, frame, GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { callByGrpcJs, GrpcJsClient } from '../../fixtures/otlp/grpc-js-client.ts';
import {
  decode,
  encode,
  type Message,
  REQUEST_TYPES,
  SIGNALS,
} from '../../fixtures/otlp/oracle.ts';
import { HeldAnalysis, receiverSuite, until } from '../../fixtures/otlp/receiver-suite.ts';
import {
  gauge,
  metricsRequest,
  nano,
  POD,
  sample,
  sampleBytes,
} from '../../fixtures/otlp/samples.ts';
import { padding } from '../../fixtures/otlp/wire.ts';
import { heldBytes } from '../../rig/held-memory.ts';

const { start, connect, onEnd } = receiverSuite();
const METRICS = GRPC_PATHS.metrics;
const MIB = 2 ** 20;
const body = () => sampleBytes('metrics', Date.now());
const metrics = (message: Message) => encode(REQUEST_TYPES.metrics, message);
const EMPTY = Buffer.alloc(5);
/** What a client of OTLP sends again; RESOURCE_EXHAUSTED (8) only with RetryInfo. */
const RETRYABLE = [1, 4, 10, 11, 14, 15];

describe('OTLP/gRPC', () => {
  conformance(1, 'grpc', 'takes each signal plain, as identity, gzip and zstd', async () => {
    const rig = await start();
    const session = await connect(rig);
    for (const signal of SIGNALS) {
      const plain = sampleBytes(signal, Date.now());
      const forms = [
        { message: frame(plain), headers: {} },
        { message: frame(plain), headers: { 'grpc-encoding': '' } },
        { message: frame(plain), headers: { 'grpc-encoding': 'identity' } },
        { message: frame(plain), headers: { 'grpc-encoding': 'gzip' } },
        { message: frame(gzipSync(plain), 1), headers: { 'grpc-encoding': 'gzip' } },
        { message: frame(zstdCompressSync(plain), 1), headers: { 'grpc-encoding': 'zstd' } },
      ];
      for (const { message, headers } of forms) {
        const answer = await call(session, GRPC_PATHS[signal], message, headers);
        expect(answer).toMatchObject({ status: 0, body: EMPTY });
      }
    }
    expect(rig.sink.batches.map((batch) => batch.items)).toEqual(new Array(18).fill(1));
    expect(rig.counters()).toMatchObject({
      requests: { grpc: { traces: 6, metrics: 6, logs: 6 } },
      acknowledged: { traces: 6, metrics: 6, logs: 6 },
      budgetBytes: 0,
      inFlight: 0,
    });
  });

  conformance(1, 'grpc', 'says UNIMPLEMENTED to another encoding and lists its own', async () => {
    const rig = await start();
    const session = await connect(rig);
    for (const encoding of ['snappy', 'deflate', 'lz4', 'zlib', 'nosuchcompression']) {
      const headers = { 'grpc-encoding': encoding };
      const answer = await call(session, METRICS, frame(body(), 1), headers);
      expect(answer).toMatchObject({ status: 12, isTrailersOnly: true });
      expect(answer.headers['grpc-accept-encoding']).toBe('identity,gzip,zstd');
      expect(answer.message).toContain(encoding);
    }
    const byLibrary = await callByGrpcJs(rig.grpcPort, body(), { compression: 'deflate' });
    expect(byLibrary).toMatchObject({ code: 12, message: expect.stringContaining('deflate') });
    expect(rig.counters().refused.badEncoding).toBe(6);
    expect(rig.sink.batches).toHaveLength(0);
  });

  conformance(2, 'grpc', 'serves three services and says UNIMPLEMENTED to the rest', async () => {
    const rig = await start();
    for (const signal of SIGNALS) {
      const path = GRPC_PATHS[signal];
      const answer = await callByGrpcJs(rig.grpcPort, sampleBytes(signal, Date.now()), { path });
      expect([signal, answer.code]).toEqual([signal, 0]);
    }
    const profiles = '/opentelemetry.proto.collector.profiles.v1development.ProfilesService/Export';
    expect(await callByGrpcJs(rig.grpcPort, body(), { path: profiles })).toMatchObject({
      code: 12,
      details: [],
    });
    const session = await connect(rig);
    for (const path of ['/', '/constructor', `${METRICS}x`, METRICS.toLowerCase()]) {
      const answer = await call(session, path, frame(body()));
      expect(answer).toMatchObject({ status: 12, isTrailersOnly: true });
      expect(answer.headers[':status']).toBe(200);
    }
    expect(rig.counters().refused.badPath).toBe(5);
  });

  conformance(3, 'grpc', 'takes a message of the limit, and not one byte more', async () => {
    const message = body();
    expect(DEFAULT_LIMITS.bodyBytes).toBe(64 * MIB);
    const exact = await start({ limits: { bodyBytes: message.length } });
    expect((await callByGrpcJs(exact.grpcPort, message)).code).toBe(0);
    const short = await start({ limits: { bodyBytes: message.length - 1 } });
    // Without details there is no RetryInfo: nobody sends it again.
    expect(await callByGrpcJs(short.grpcPort, message)).toMatchObject({ code: 8, details: [] });
    expect(short.counters()).toMatchObject({ refused: { tooLarge: 1 }, bodyBytes: 0 });
  });

  conformance(
    3,
    'grpc',
    'holds the limit after decompression, for gzip and zstd bombs',
    async () => {
      const rig = await start({ limits: { bodyBytes: 10_000 } });
      const session = await connect(rig);
      for (const [encoding, pack] of [
        ['gzip', gzipSync],
        ['zstd', zstdCompressSync],
      ] as const) {
        const headers = { 'grpc-encoding': encoding };
        // The bytes are a message; only their number is wrong.
        const fits = await call(session, METRICS, frame(pack(padding(10_000)), 1), headers);
        expect(fits.status).toBe(0);
        for (const size of [10_001, 64 * MIB]) {
          const packed = pack(padding(size));
          expect(packed.length).toBeLessThan(100_000);
          const bomb = await call(session, METRICS, frame(packed, 1), headers);
          expect(bomb).toMatchObject({ status: 8, details: [] });
        }
      }
      expect(rig.counters()).toMatchObject({
        refused: { tooLarge: 4 },
        budgetBytes: 0,
        inFlight: 0,
      });
    },
  );

  conformance(3, 'grpc', 'allocates nothing for a declared length of 4 GiB', async () => {
    const rig = await start();
    const session = await connect(rig);
    const before = heldBytes();
    const answers = Array.from({ length: 100 }, () => {
      const stream = begin(session, METRICS);
      const answer = finish(stream);
      stream.write(Buffer.from([0, 0xff, 0xff, 0xff, 0xff]));
      return answer;
    });
    for (const answer of await Promise.all(answers)) {
      expect(answer).toMatchObject({ status: 8, details: [], isTrailersOnly: true });
    }
    expect(process.memoryUsage().arrayBuffers - before).toBeLessThan(16 * MIB);
    expect(rig.counters()).toMatchObject({ refused: { tooLarge: 100 }, budgetBytes: 0 });
  });

  conformance(
    4,
    'grpc',
    'answers 128 concurrent calls of one connection, and more in turn',
    async () => {
      const analysis = new HeldAnalysis();
      const rig = await start({ forward: analysis.forward });
      const session = await connect(rig);
      const answers = Array.from({ length: 200 }, () => call(session, METRICS, frame(body())));
      await until(() => analysis.jobs.length === 128);
      expect(rig.counters()).toMatchObject({ inFlight: 128, grpcSessions: 1 });
      analysis.release();
      const statuses = (await Promise.all(answers)).map((answer) => answer.status);
      expect(statuses).toEqual(new Array(200).fill(0));
    },
  );

  conformance(5, 'grpc', 'shortens ten MiB of reasons and keeps their count', async () => {
    const rig = await start();
    rig.sink.answer = { kind: 'partial', rejected: 1, message: 'ü'.repeat(10 * MIB) };
    const { code, response } = await callByGrpcJs(rig.grpcPort, body());
    expect(code).toBe(0);
    expect(response.length).toBeLessThan(4 * MIB);
    expect(decode('ExportResponse', response)).toMatchObject({
      partialSuccess: { rejected: '1', errorMessage: expect.stringMatching(/^ü+…$/) },
    });
  });

  conformance(5, 'grpc', 'shortens the text of an error too', async () => {
    const message = '€'.repeat(10 * MIB);
    const rig = await start({ forward: async () => ({ kind: 'invalid', message }) });
    const answer = await call(await connect(rig), METRICS, frame(body()));
    expect(answer).toMatchObject({ status: 3, details: [{ type: 'BadRequest' }] });
    expect(answer.message).toMatch(/^€+…?$/);
    // Java's client takes a header list of 8 KiB, counted as HTTP/2 counts it: 32 more per field.
    const size = Object.entries(answer.headers).reduce(
      (sum, [name, value]) => sum + name.length + String(value).length + 32,
      0,
    );
    expect(size).toBeLessThan(8_192);
  });

  conformance([6, 7], 'grpc', 'takes no bytes and empty envelopes of each signal', async () => {
    const rig = await start();
    const session = await connect(rig);
    for (const signal of SIGNALS) {
      for (const message of emptyRequests(signal)) {
        const bytes = encode(REQUEST_TYPES[signal], message);
        expect(await call(session, GRPC_PATHS[signal], frame(bytes))).toMatchObject({
          status: 0,
          body: EMPTY,
        });
      }
    }
    expect(rig.sink.batches.every(({ items, rejected }) => items + rejected === 0)).toBe(true);
  });

  conformance(8, 'grpc', 'counts 2 of 5 points as rejected, and says why', async () => {
    const rig = await start();
    const { code, response } = await callByGrpcJs(
      rig.grpcPort,
      metrics(threeGoodTwoBad(Date.now())),
    );
    expect(code).toBe(0);
    expect(decode('ExportResponse', response)).toEqual({
      partialSuccess: {
        rejected: '2',
        errorMessage: expect.stringContaining('1 rejected: the time must not be 0'),
      },
    });
    expect(rig.sink.batches[0]?.gauges).toHaveLength(3);
    expect(rig.counters()).toMatchObject({
      acknowledged: { metrics: 1 },
      rejectedItems: { metrics: 2 },
    });
  });

  conformance(9, 'grpc', 'warns of an old name with a count of 0, once an hour', async () => {
    const rig = await start();
    const first = await callByGrpcJs(rig.grpcPort, metrics(oldName(Date.now())));
    expect(decode('ExportResponse', first.response)).toEqual({
      partialSuccess: { errorMessage: OLD_NAME_WARNING },
    });
    const second = await callByGrpcJs(rig.grpcPort, metrics(oldName(Date.now() + 1)));
    expect(second).toMatchObject({ code: 0, response: Buffer.alloc(0) });
  });

  conformance(10, 'grpc', 'says UNAVAILABLE with the delay when the analysis is busy', async () => {
    const rig = await start();
    rig.sink.answer = { kind: 'busy', retryAfterMs: 2_500 };
    expect(await callByGrpcJs(rig.grpcPort, body())).toMatchObject({
      code: 14,
      message: 'the analysis is busy',
      details: [{ type: 'RetryInfo', retryDelay: { seconds: '2', nanos: 500_000_000 } }],
    });
    expect(rig.counters()).toMatchObject({ acknowledged: { metrics: 0 }, refused: { busy: 1 } });
  });

  conformance(
    11,
    'grpc',
    'says INVALID_ARGUMENT to every truncation but at a whole message',
    async () => {
      const rig = await start();
      const session = await connect(rig);
      for (const signal of SIGNALS) {
        const one = encode(REQUEST_TYPES[signal], sample(signal, Date.now()));
        const message = Buffer.concat([one, one]);
        rig.sink.batches.length = 0;
        const whole: number[] = [];
        for (let length = 0; length <= message.length; length += 1) {
          const part = frame(message.subarray(0, length));
          const answer = await call(session, GRPC_PATHS[signal], part);
          if (answer.status === 0) {
            whole.push(length);
            continue;
          }
          expect(answer.status).toBe(3);
          expect(answer.details).toMatchObject([
            { type: 'BadRequest', fieldViolations: [{ field: 'body' }] },
          ]);
        }
        expect(whole).toEqual([0, one.length, message.length]);
        expect(rig.sink.batches.map(({ items }) => items)).toEqual([0, 1, 2]);
      }
    },
  );

  conformance(12, 'grpc', 'has no retryable code for a permanent fault', async () => {
    const rig = await start({ limits: { bodyBytes: 1_000 } });
    const session = await connect(rig);
    const metric = body();
    const gzip = { 'grpc-encoding': 'gzip' };
    const faults: [string, Buffer, Record<string, string>, number][] = [
      ['not protobuf', frame(Buffer.from('{"resourceMetrics":[]}')), {}, 3],
      ['truncated', frame(metric.subarray(0, -1)), {}, 3],
      ['not gzip', frame(metric, 1), gzip, 3],
      ['a cut gzip', frame(gzipSync(metric).subarray(0, -9), 1), gzip, 3],
      ['not zstd', frame(metric, 1), { 'grpc-encoding': 'zstd' }, 3],
      ['too large', frame(Buffer.alloc(1_001)), {}, 8],
      ['a bomb', frame(gzipSync(Buffer.alloc(1_001)), 1), gzip, 8],
      ['an encoding that is not taken', frame(metric, 1), { 'grpc-encoding': 'snappy' }, 12],
      ['a method that is not there', frame(metric), { ':path': '/a.B/C' }, 12],
      ['no message', Buffer.alloc(0), {}, 12],
      ['two messages', Buffer.concat([frame(metric), frame(metric)]), {}, 12],
      ['compressed by nothing', frame(metric, 1), {}, 13],
      ['a timeout that is none', frame(metric), { 'grpc-timeout': 'soon' }, 13],
    ];
    for (const [name, bytes, headers, code] of faults) {
      const { status, details } = await call(session, METRICS, bytes, headers);
      expect([name, status]).toEqual([name, code]);
      expect(RETRYABLE).not.toContain(status);
      expect(details.filter(({ type }) => type === 'RetryInfo')).toEqual([]);
    }
    expect(rig.sink.batches).toHaveLength(0);
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, inFlight: 0 });
  });

  conformance(
    [12, 13],
    'grpc',
    'has a retryable code with a delay for a fault that passes',
    async () => {
      const lost = await start({ forward: () => Promise.reject(new Error('the worker died')) });
      const silent = await start({
        forward: () => new Promise(() => {}),
        limits: { answerTimeoutMs: 20 },
      });
      for (const rig of [lost, silent]) {
        const { code, details } = await callByGrpcJs(rig.grpcPort, body());
        expect(code).toBe(14);
        expect(details).toMatchObject([{ type: 'RetryInfo', retryDelay: { seconds: '1' } }]);
      }
      const late = await callByGrpcJs(silent.grpcPort, body(), {
        metadata: { 'grpc-timeout': '5m' },
      });
      expect(RETRYABLE).toContain(late.code);
    },
  );

  conformance(
    13,
    'grpc',
    'refuses beyond the budget before it reads the body, and takes it later',
    async () => {
      const message = body();
      const analysis = new HeldAnalysis();
      const rig = await start({
        forward: analysis.forward,
        limits: { bodyBytes: message.length, budgetBytes: message.length },
      });
      const session = await connect(rig);
      const first = call(session, METRICS, frame(message));
      await until(() => analysis.jobs.length === 1);
      const second = begin(session, METRICS);
      const answer = finish(second);
      second.write(frame(message).subarray(0, 5));
      expect(await answer).toMatchObject({ status: 14, details: [{ type: 'RetryInfo' }] });
      analysis.release();
      expect((await first).status).toBe(0);
      expect((await call(session, METRICS, frame(message))).status).toBe(0);
      expect(rig.counters()).toMatchObject({ refused: { budget: 1 }, budgetBytes: 0, inFlight: 0 });
    },
  );

  conformance(
    13,
    'grpc',
    'loses nothing of senders at ten times its rate that obey the delay',
    async () => {
      const rig = await start();
      const taken = new Map<string, number>();
      let offers = 0;
      rig.sink.offer = async (batch): Promise<SinkAnswer> => {
        offers += 1;
        // One in ten, until the storm has passed.
        if (offers <= 400 && offers % 10 !== 0) return { kind: 'busy', retryAfterMs: 15 };
        for (const { claim } of batch.gauges) {
          taken.set(claim.podUid!, (taken.get(claim.podUid!) ?? 0) + 1);
        }
        return { kind: 'accepted' };
      };
      const client = new GrpcJsClient(rig.grpcPort);
      onEnd(() => client.close());
      const names = Array.from({ length: 60 }, (_, index) => `pod-${index}`);
      await Promise.all(
        names.map(async (uid) => {
          const point = { timeUnixNano: nano(Date.now()), asInt: '1' };
          const message = metricsRequest([gauge('container.memory.rss', [point])], {
            ...POD,
            'k8s.pod.uid': uid,
          });
          const bytes = encode(REQUEST_TYPES.metrics, message);
          for (;;) {
            const { code, details } = await client.call(bytes);
            if (code === 0) return;
            expect(code).toBe(14);
            const delay = (details[0]!['retryDelay'] as { nanos: number }).nanos;
            await new Promise((resolve) => setTimeout(resolve, delay / 1e6));
          }
        }),
      );
      expect([...taken].sort()).toEqual(names.map((uid) => [uid, 1]).sort());
      expect(rig.counters()).toMatchObject({
        acknowledged: { metrics: 60 },
        refused: { busy: offers - 60 },
      });
      expect(offers).toBeGreaterThan(400);
    },
  );

  conformance(14, 'grpc', 'names the port and the setting when the port is in use', async () => {
    const rig = await start();
    const free = { host: '127.0.0.1', port: 0, setting: '--otlp-http-address' };
    const taken = { host: '127.0.0.1', port: rig.grpcPort, setting: '--otlp-grpc-address' };
    const forward: Forward = async () => ({ kind: 'accepted' });
    await expect(startReceiver({ grpc: taken, http: free, forward })).rejects.toThrow(
      `port ${rig.grpcPort} on 127.0.0.1 is in use; set another one with \`--otlp-grpc-address\``,
    );
    expect(SETTINGS.otlpGrpcAddress.default).toBe('0.0.0.0:4317');
  });
});
