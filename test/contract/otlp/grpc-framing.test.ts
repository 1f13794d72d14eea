// SPDX-License-Identifier: Apache-2.0
/** HTTP/2 as it really comes, and what no gRPC library would send (the sixth of the usual mistakes). */
import { constants } from 'node:http2';
import { connect as connectSocket } from 'node:net';
import { gzipSync } from 'node:zlib';
import { describe, expect } from 'vitest';
import type { Forward } from '../../../src/ingestion/otlp/server/receiver-context.ts';
import { mistake } from '../../fixtures/otlp/conformance.ts';
import { begin, call, finish, frame, GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import {
  HeldAnalysis,
  receiverSuite,
  SHORT_TIMEOUT_MS,
  until,
} from '../../fixtures/otlp/receiver-suite.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';

const { start, connect, onEnd } = receiverSuite();
const METRICS = GRPC_PATHS.metrics;
const body = () => sampleBytes('metrics', Date.now());

/** One frame of HTTP/2. */
const http2Frame = (type: number, flags: number, stream: number, payload: Buffer): Buffer => {
  const head = Buffer.alloc(9);
  head.writeUIntBE(payload.length, 0, 3);
  head[3] = type;
  head[4] = flags;
  head.writeUInt32BE(stream, 5);
  return Buffer.concat([head, payload]);
};

describe('GrpcServer', () => {
  mistake(6, 'joins a message whose prefix and content arrive byte by byte', async () => {
    const rig = await start();
    const stream = begin(await connect(rig), METRICS);
    const answer = finish(stream);
    for (const byte of frame(body())) stream.write(Buffer.from([byte]));
    stream.end();
    expect((await answer).status).toBe(0);
    expect(rig.sink.batches).toHaveLength(1);
  });

  mistake(6, 'refuses a compressed flag without an encoding, and an unknown flag', async () => {
    const rig = await start();
    const session = await connect(rig);
    expect((await call(session, METRICS, frame(gzipSync(body()), 1))).status).toBe(13);
    const identity = { 'grpc-encoding': 'identity' };
    expect((await call(session, METRICS, frame(body(), 1), identity)).status).toBe(13);
    expect((await call(session, METRICS, frame(body(), 2))).status).toBe(13);
    expect(rig.sink.batches).toHaveLength(0);
  });

  mistake(6, 'refuses an encoding it lacks cleanly, and lists what it takes', async () => {
    const rig = await start();
    const headers = { 'grpc-encoding': 'snappy' };
    const answer = await call(await connect(rig), METRICS, frame(body(), 1), headers);
    expect(answer).toMatchObject({ status: 12, isTrailersOnly: true });
    expect(answer.headers['grpc-accept-encoding']).toBe('identity,gzip,zstd');
    expect(answer.message).toContain('snappy');
  });

  mistake(6, 'refuses no message, two messages and a message cut short', async () => {
    const rig = await start();
    const session = await connect(rig);
    const message = frame(body());
    expect((await call(session, METRICS, Buffer.alloc(0))).status).toBe(12);
    expect((await call(session, METRICS, Buffer.concat([message, message]))).status).toBe(12);
    expect((await call(session, METRICS, message.subarray(0, 3))).status).toBe(13);
    expect((await call(session, METRICS, message.subarray(0, message.length - 1))).status).toBe(13);
    expect(rig.sink.batches).toHaveLength(0);
    expect(rig.counters()).toMatchObject({
      refused: { badFraming: 4 },
      budgetBytes: 0,
      inFlight: 0,
    });
  });

  mistake(
    6,
    'takes each form of the gRPC content type and says 415 or 405 to anything else',
    async () => {
      const rig = await start();
      const session = await connect(rig);
      for (const type of ['application/grpc', 'application/grpc+proto', 'Application/GRPC; a=b']) {
        const answer = await call(session, METRICS, frame(body()), { 'content-type': type });
        expect([type, answer.status]).toEqual([type, 0]);
      }
      for (const type of ['application/json', 'application/grpc+json', 'application/grpcx', '']) {
        const answer = await call(session, METRICS, frame(body()), { 'content-type': type });
        expect([type, answer.headers[':status']]).toEqual([type, 415]);
      }
      const put = await call(session, METRICS, frame(body()), { ':method': 'PUT' });
      expect(put.headers[':status']).toBe(405);
    },
  );

  mistake(6, 'percent-encodes grpc-message', async () => {
    const forward: Forward = async () => ({ kind: 'invalid', message: '100 % größer\n\u{1f600}' });
    const rig = await start({ forward });
    const answer = await call(await connect(rig), METRICS, frame(body()));
    expect(answer.headers['grpc-message']).toBe('100 %25 gr%C3%B6%C3%9Fer%0A%F0%9F%98%80');
    expect(answer.message).toBe('100 % größer\n\u{1f600}');
  });

  mistake(6, 'honours grpc-timeout while the body comes and while the analysis works', async () => {
    const forward: Forward = () => new Promise(() => {});
    const rig = await start({ forward });
    const session = await connect(rig);
    const timeout = { 'grpc-timeout': '20m' };
    expect((await call(session, METRICS, frame(body()), timeout)).status).toBe(4);
    const stream = begin(session, METRICS, timeout);
    const answer = finish(stream);
    stream.write(frame(body()).subarray(0, 7));
    expect((await answer).status).toBe(4);
    const wrong = await call(session, METRICS, frame(body()), { 'grpc-timeout': '1x' });
    expect(wrong.status).toBe(13);
  });

  mistake(6, 'gives up a body that stalls', async () => {
    const rig = await start({ limits: { bodyTimeoutMs: SHORT_TIMEOUT_MS } });
    const stream = begin(await connect(rig), METRICS);
    const answer = finish(stream);
    stream.write(frame(body()).subarray(0, 7));
    expect((await answer).status).toBe(4);
    expect(rig.counters()).toMatchObject({ refused: { slowBody: 1 }, budgetBytes: 0, inFlight: 0 });
  });

  mistake(6, 'gives the memory back when the client resets in the middle of a body', async () => {
    const rig = await start();
    const session = await connect(rig);
    const stream = begin(session, METRICS);
    const prefix = Buffer.alloc(5);
    prefix.writeUInt32BE(32 * 2 ** 20, 1);
    stream.write(Buffer.concat([prefix, Buffer.alloc(1_000)]));
    await until(() => rig.counters().budgetBytes === 65_536);
    stream.destroy();
    await until(() => rig.counters().budgetBytes === 0);
    expect(rig.counters()).toMatchObject({ refused: { reset: 1 }, inFlight: 0 });
    expect((await call(session, METRICS, frame(body()))).status).toBe(0);
  });

  mistake(
    6,
    'leaves room for others beside senders that declare much and send little',
    async () => {
      const rig = await start({ limits: { bodyBytes: 2 ** 20, budgetBytes: 2 ** 21 } });
      const session = await connect(rig);
      const prefix = Buffer.alloc(6);
      prefix.writeUInt32BE(2 ** 20, 1);
      const slow = Array.from({ length: 8 }, () => begin(session, METRICS));
      for (const stream of slow) stream.write(prefix);
      await until(() => rig.counters().inFlight === slow.length);
      expect(rig.counters().budgetBytes).toBe(slow.length * 65_536);
      expect((await call(session, METRICS, frame(body()))).status).toBe(0);
      for (const stream of slow) stream.destroy();
      await until(() => rig.counters().budgetBytes === 0);
    },
  );

  mistake(6, 'takes a large body in pieces and hands on exactly its bytes', async () => {
    const bodies: ArrayBuffer[] = [];
    const rig = await start({
      forward: (job) => {
        bodies.push(job.body);
        return Promise.resolve({ kind: 'accepted' });
      },
    });
    const large = Buffer.from(Array.from({ length: 300_001 }, (_, index) => index % 251));
    expect((await call(await connect(rig), METRICS, frame(large))).status).toBe(0);
    expect(bodies.map((each) => Buffer.compare(Buffer.from(each), large))).toEqual([0]);
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, inFlight: 0, bodyBytes: 300_001 });
  });

  mistake(6, 'gives the memory back when the connection breaks', async () => {
    const rig = await start();
    const session = await connect(rig);
    begin(session, METRICS).write(frame(Buffer.alloc(1_000)).subarray(0, 500));
    await until(() => rig.counters().budgetBytes === 1_000);
    session.destroy();
    await until(() => rig.counters().grpcSessions === 0);
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, inFlight: 0 });
  });

  mistake(6, 'keeps the connection usable after refusing much more than its window', async () => {
    const rig = await start({ limits: { bodyBytes: 1_000 } });
    const session = await connect(rig);
    for (let round = 0; round < 30; round += 1) {
      const answer = await call(session, METRICS, frame(Buffer.alloc(2 ** 20)));
      expect(answer.status).toBe(8);
    }
    expect((await call(session, METRICS, frame(body()))).status).toBe(0);
  });

  mistake(6, 'cuts off a client that opens and resets calls without end', async () => {
    const rig = await start();
    const session = await connect(rig);
    // Each round opens and resets a hundred calls; a patient server would let all rounds pass.
    let rounds = 0;
    while (!session.closed && !session.destroyed && rounds < 500) {
      rounds += 1;
      for (let index = 0; index < 100 && !session.closed && !session.destroyed; index += 1) {
        begin(session, METRICS).close(8);
      }
      await new Promise((resolve) => setTimeout(resolve, 1));
    }
    expect(rounds).toBeLessThan(500);
    const other = await connect(rig);
    expect((await call(other, METRICS, frame(body()))).status).toBe(0);
    await until(() => rig.counters().inFlight === 0);
  });

  mistake(
    6,
    'closes a connection that begins as HTTP/2 and goes on as something else',
    async () => {
      const rig = await start();
      const socket = connectSocket(rig.grpcPort, '127.0.0.1');
      socket.on('error', () => {});
      socket.resume();
      const closed = new Promise((resolve) => socket.once('close', resolve));
      socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\nGET / HTTP/1.1\r\n\r\n');
      await closed;
      expect((await call(await connect(rig), METRICS, frame(body()))).status).toBe(0);
    },
  );

  mistake(6, 'ends a connection that says GOAWAY and goes on as something else', async () => {
    const rig = await start({ limits: { bodyTimeoutMs: SHORT_TIMEOUT_MS, answerTimeoutMs: 100 } });
    const socket = connectSocket(rig.grpcPort, '127.0.0.1');
    onEnd(() => socket.destroy());
    socket.on('error', () => {}).resume();
    const settings = http2Frame(4, 0, 0, Buffer.alloc(0));
    // POST, https, / and the host x: a call that is answered, if only with a refusal.
    const headers = http2Frame(1, 4, 1, Buffer.from([0x83, 0x87, 0x84, 0x41, 1, 0x78]));
    const goaway = http2Frame(7, 0, 0, Buffer.alloc(8));
    const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    const call = Buffer.concat([preface, settings, headers]);
    const rest = Buffer.concat([goaway, Buffer.alloc(100, 255)]);
    socket.write(call);
    await until(() => rig.counters().refused.badContentType === 1);
    socket.write(rest);
    await until(() => rig.counters().grpcSessions === 0);
    // In one read, the connection may end before the call is seen.
    const hasty = connectSocket(rig.grpcPort, '127.0.0.1');
    onEnd(() => hasty.destroy());
    hasty.on('error', () => {}).resume();
    hasty.write(Buffer.concat([call, rest]));
    await until(() => hasty.destroyed && rig.counters().grpcSessions === 0);
  });

  mistake(6, 'finishes open calls when it stops, sends GOAWAY and takes no new ones', async () => {
    const analysis = new HeldAnalysis();
    const rig = await start({ forward: analysis.forward, limits: { drainTimeoutMs: 20_000 } });
    const session = await connect(rig);
    const away = new Promise<number>((resolve) => session.once('goaway', resolve));
    const running = call(session, METRICS, frame(body()));
    await until(() => analysis.jobs.length === 1);
    const stopped = rig.stop();
    expect(await away).toBe(constants.NGHTTP2_NO_ERROR);
    await expect(connect(rig)).rejects.toThrow();
    analysis.release();
    expect((await running).status).toBe(0);
    await stopped;
  });

  mistake(6, 'says GOAWAY without an error to a connection that is idle too long', async () => {
    const rig = await start({ limits: { idleTimeoutMs: 1_000 } });
    const session = await connect(rig);
    const codes: number[] = [];
    session.on('goaway', (code) => codes.push(code));
    await until(() => rig.counters().grpcSessions === 1);
    await until(() => rig.counters().grpcSessions === 0);
    await until(() => session.destroyed);
    expect(new Set(codes)).toEqual(new Set([constants.NGHTTP2_NO_ERROR]));
  });

  mistake(6, 'answers pings, however many there are', async () => {
    const rig = await start();
    const session = await connect(rig);
    for (let index = 0; index < 100; index += 1) {
      const sent = Buffer.from(String(index).padStart(8, '0'));
      const [error, , echo] = await new Promise<unknown[]>((resolve) => {
        session.ping(sent, (...answer) => resolve(answer));
      });
      expect([error, echo]).toEqual([null, sent]);
    }
    expect((await call(session, METRICS, frame(body()))).status).toBe(0);
  });

  mistake(
    6,
    'takes bodies larger than the default window without waiting for each 64 KiB',
    async () => {
      const rig = await start({ forward: async () => ({ kind: 'accepted' }) });
      const session = await connect(rig);
      await until(() => session.remoteSettings.initialWindowSize === 2 ** 20);
      expect(session.remoteSettings).toMatchObject({
        initialWindowSize: 2 ** 20,
        maxConcurrentStreams: 128,
        enablePush: false,
      });
      await until(() => (session.state.remoteWindowSize ?? 0) > 15 * 2 ** 20);
      const large = frame(Buffer.alloc(20 * 2 ** 20));
      expect((await call(session, METRICS, large)).status).toBe(0);
    },
  );

  mistake(6, 'ends a header block without end, in any number of CONTINUATION frames', async () => {
    const rig = await start();
    const socket = connectSocket(rig.grpcPort, '127.0.0.1');
    onEnd(() => socket.destroy());
    socket.on('error', () => {});
    socket.resume();
    let isClosed = false;
    socket.once('close', () => {
      isClosed = true;
    });
    socket.write('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    socket.write(http2Frame(4, 0, 0, Buffer.alloc(0)));
    // A literal header without indexing, of 60 bytes, as often as it takes.
    const literal = Buffer.concat([Buffer.from([0, 4]), Buffer.from('much'), Buffer.from([54])]);
    const field = Buffer.concat([literal, Buffer.alloc(54, 'x')]);
    const block = Buffer.concat(Array.from({ length: 200 }, () => field));
    socket.write(http2Frame(1, 0, 1, block));
    let frames = 0;
    while (!isClosed && frames < 5_000) {
      frames += 1;
      socket.write(http2Frame(9, 0, 1, block));
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(frames).toBeLessThan(5_000);
    const session = await connect(rig);
    expect((await call(session, METRICS, frame(body()))).status).toBe(0);
  });

  mistake(6, 'refuses a header list beyond its limits', async () => {
    const rig = await start();
    const session = await connect(rig);
    // Clients are told of 16 KiB; one that does not listen ends at 64 fields or 64 KiB of them.
    await until(() => session.remoteSettings.maxHeaderListSize === 16_384);
    for (const [fields, bytes] of [
      [80, 1],
      [60, 1_200],
    ] as const) {
      const much = Array.from({ length: fields }, (_, index) => [`x-${index}`, 'x'.repeat(bytes)]);
      const ended = call(await connect(rig), METRICS, frame(body()), Object.fromEntries(much));
      await expect(ended).rejects.toThrow('no answer');
    }
    expect(rig.sink.batches).toHaveLength(0);
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, inFlight: 0 });
    expect((await call(session, METRICS, frame(body()))).status).toBe(0);
  });
});
