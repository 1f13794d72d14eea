// SPDX-License-Identifier: Apache-2.0
/** Both transports on each port, in plain text: whatever the first packets look like. */
import { once } from 'node:events';
import { constants } from 'node:http2';
import { type AddressInfo, connect as connectSocket, createServer, type Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { conformance } from '../../fixtures/otlp/conformance.ts';
import { begin, call, finish, frame, GRPC_PATHS, open } from '../../fixtures/otlp/grpc-client.ts';
import { callByGrpcJs } from '../../fixtures/otlp/grpc-js-client.ts';
import { PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import { decode } from '../../fixtures/otlp/oracle.ts';
import type { Rig } from '../../fixtures/otlp/receiver-rig.ts';
import { HeldAnalysis, receiverSuite, until } from '../../fixtures/otlp/receiver-suite.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';

const { start, onEnd } = receiverSuite();
const METRICS = GRPC_PATHS.metrics;
const PREFACE = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
const body = () => sampleBytes('metrics', Date.now());
const portsOf = (rig: Rig): readonly number[] => [rig.grpcPort, rig.httpPort];

/** A whole request of HTTP/1.1. */
const httpRequest = (content: Buffer, ...more: string[]): Buffer =>
  Buffer.concat([
    Buffer.from(
      [
        'POST /v1/metrics HTTP/1.1',
        'Host: x',
        'Content-Type: application/x-protobuf',
        `Content-Length: ${content.length}`,
        ...more,
        '\r\n',
      ].join('\r\n'),
    ),
    content,
  ]);

const connectTo = async (port: number, localAddress = '127.0.0.1'): Promise<Socket> => {
  const socket = connectSocket({ port, host: '127.0.0.1', localAddress });
  onEnd(() => socket.destroy());
  socket.on('error', () => {});
  await once(socket, 'connect');
  return socket;
};

/** Waits for the end of a connection, a reset or not. */
const end = (socket: Socket): Promise<void> =>
  new Promise((resolve) => {
    socket.resume().once('close', () => resolve());
  });

/** What a connection says until it is closed. */
const textOf = async (socket: Socket): Promise<string> => {
  const heard: Buffer[] = [];
  socket.on('data', (chunk: Buffer) => heard.push(chunk));
  await end(socket);
  return Buffer.concat(heard).toString();
};

/** What a client of HTTP/2 writes before it has heard anything: recorded from Node's own. */
const recordCall = async (message: Buffer): Promise<Buffer> => {
  const chunks: Buffer[] = [];
  const server = createServer((socket) =>
    socket.on('error', () => {}).on('data', (chunk: Buffer) => chunks.push(chunk)),
  );
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = await open((server.address() as AddressInfo).port);
  const stream = begin(session, METRICS);
  finish(stream).catch(() => undefined);
  stream.end(frame(message));
  await until(() => endsStream(Buffer.concat(chunks)));
  session.destroy();
  server.close();
  return Buffer.concat(chunks);
};

/** Tells whether a frame of DATA with the flag END_STREAM is complete. */
const endsStream = (bytes: Buffer): boolean => {
  let at = PREFACE.length;
  while (at + 9 <= bytes.length) {
    const next = at + 9 + bytes.readUIntBE(at, 3);
    if (bytes[at + 3] === 0 && (bytes[at + 4]! & 1) === 1) return next <= bytes.length;
    at = next;
  }
  return false;
};

const nothingIsLeft = (rig: Rig): Promise<void> =>
  until(() => {
    const { undecidedConnections, grpcSessions, httpConnections, inFlight } = rig.counters();
    return undecidedConnections + grpcSessions + httpConnections + inFlight === 0;
  });

describe('OtlpPort', () => {
  conformance(25, 'both', 'each port takes gRPC, HTTP/1.1 and fetch side by side', async () => {
    const rig = await start();
    for (const port of portsOf(rig)) {
      expect((await callByGrpcJs(port, body())).code).toBe(0);
      expect((await send(port, { body: body() })).status).toBe(200);
      const url = `http://127.0.0.1:${port}/v1/metrics`;
      const answer = await fetch(url, { method: 'POST', headers: PROTOBUF, body: body() });
      expect(answer.status).toBe(200);
      expect(decode('ExportResponse', Buffer.from(await answer.arrayBuffer()))).toBeDefined();
    }
    expect(rig.counters().requests).toMatchObject({ grpc: { metrics: 2 }, http: { metrics: 4 } });
    expect(rig.sink.batches).toHaveLength(6);
  });

  conformance(
    25,
    'grpc',
    'a call is read whole when it comes with the preface in one packet, in two, or byte by byte',
    async () => {
      const rig = await start();
      const small = await recordCall(body());
      let sent = 0;
      const check = async (port: number, pieces: readonly Buffer[]): Promise<void> => {
        const socket = await connectTo(port);
        socket.resume().setNoDelay(true);
        for (const piece of pieces) {
          await new Promise((written) => socket.write(piece, written));
          // So that the other side reads each for itself.
          await new Promise((resolve) => setImmediate(resolve));
        }
        sent += 1;
        await until(() => rig.counters().acknowledged.metrics === sent);
        socket.destroy();
      };
      for (const port of portsOf(rig)) {
        await check(port, [small]);
        await check(
          port,
          [...small].map((byte) => Buffer.from([byte])),
        );
        for (const at of [1, 3, 4, 23, 24, 25, 40]) {
          await check(port, [small.subarray(0, at), small.subarray(at)]);
        }
      }
      await nothingIsLeft(rig);
    },
  );

  conformance(
    25,
    'http',
    'a request is read whole when it comes in one packet, byte by byte, or with its end',
    async () => {
      const rig = await start({ forward: async () => ({ kind: 'accepted' }) });
      const small = httpRequest(body(), 'Connection: close');
      const large = httpRequest(Buffer.alloc(300_000, 7), 'Connection: close');
      const bytes = [...small].map((byte) => Buffer.from([byte]));
      const check = async (port: number, pieces: readonly Buffer[], isEnded: boolean) => {
        const socket = await connectTo(port);
        const heard = textOf(socket.setNoDelay(true));
        for (const piece of pieces) socket.write(piece);
        if (isEnded) socket.end();
        expect(await heard).toMatch(/^HTTP\/1.1 200 /);
      };
      for (const port of portsOf(rig)) {
        for (const pieces of [[small], bytes, [large]]) {
          await check(port, pieces, false);
          await check(port, pieces, true);
        }
      }
      expect(rig.counters().bodyBytes).toBe(2 * (4 * body().length + 2 * 300_000));
      await nothingIsLeft(rig);
    },
  );

  it('reads on after a first packet that fills the buffer of the socket', async () => {
    const rig = await start({ forward: async () => ({ kind: 'accepted' }) });
    // As much as a client may send before it has heard of larger windows: more than is read at a time.
    const message = Buffer.alloc(65_530);
    const large = await recordCall(message);
    expect(large.length).toBeGreaterThan(65_536);
    let sent = 0;
    for (const port of portsOf(rig)) {
      for (const first of [large, httpRequest(Buffer.alloc(1_000_000))]) {
        const socket = await connectTo(port);
        socket.resume().write(first);
        sent += 1;
        await until(() => rig.counters().acknowledged.metrics === sent);
        socket.destroy();
      }
    }
    expect(rig.counters().bodyBytes).toBe(2 * (65_530 + 1_000_000));
  });

  it('lives on when a connection breaks, ends or floods in its first packet', async () => {
    const rig = await start();
    const ping = Buffer.concat([Buffer.from([0, 0, 8, 6, 0, 0, 0, 0, 0]), Buffer.alloc(8)]);
    const settings = Buffer.from([0, 0, 0, 4, 0, 0, 0, 0, 0]);
    const goaway = Buffer.concat([Buffer.from([0, 0, 8, 7, 0, 0, 0, 0, 0]), Buffer.alloc(8)]);
    const hello = Buffer.concat([PREFACE, settings]);
    const firsts = [
      Buffer.alloc(0),
      PREFACE.subarray(0, 3),
      PREFACE,
      hello,
      Buffer.concat([hello, Buffer.alloc(100, 255)]),
      Buffer.concat([hello, goaway]),
      Buffer.concat([hello, ...Array.from({ length: 400 }, () => ping)]),
      Buffer.concat([hello, Buffer.alloc(200_000, ping)]),
      Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3]),
      Buffer.from('P'),
      Buffer.alloc(200_000, 'x'),
    ];
    for (const port of portsOf(rig)) {
      for (const first of firsts) {
        for (const how of ['end', 'destroy', 'resetAndDestroy'] as const) {
          const socket = await connectTo(port);
          socket.resume();
          socket.write(first);
          socket[how]();
        }
      }
    }
    await nothingIsLeft(rig);
    expect(rig.counters().pingFloods).toBeGreaterThan(0);
    for (const port of portsOf(rig)) {
      expect((await callByGrpcJs(port, body())).code).toBe(0);
      expect((await send(port, { body: body() })).status).toBe(200);
    }
  });

  it('answers what is neither transport with a Status, on each port', async () => {
    const rig = await start();
    for (const port of portsOf(rig)) {
      const socket = await connectTo(port);
      socket.write('nonsense\r\n\r\n');
      const [head = '', text = ''] = (await textOf(socket)).split('\r\n\r\n');
      expect(head).toMatch(/^HTTP\/1.1 400 /);
      const headers = { 'content-type': 'application/json' };
      expect(statusOf({ status: 400, headers, body: Buffer.from(text) })).toMatchObject({
        code: 3,
      });
    }
    expect(rig.counters().refused.badFraming).toBe(2);
  });

  it('ends a connection that does not say in time what it speaks', async () => {
    const rig = await start({ limits: { bodyTimeoutMs: 100 } });
    for (const port of portsOf(rig)) {
      const silent = await connectTo(port);
      const slow = await connectTo(port);
      slow.write('PRI * HT');
      // Whoever trickles has no more time.
      const trickle = await connectTo(port);
      const left = [...PREFACE.subarray(0, -1)];
      const drip = setInterval(() => trickle.write(Buffer.from(left.splice(0, 1))), 20);
      onEnd(() => clearInterval(drip));
      await Promise.all([silent, slow, trickle].map(end));
      clearInterval(drip);
    }
    await nothingIsLeft(rig);
  });

  it('counts connections of both kinds, and silent ones, against the limit of their port', async () => {
    const rig = await start({ limits: { connections: 3 } });
    for (const port of portsOf(rig)) {
      const before = rig.counters().droppedConnections;
      const session = await open(port);
      onEnd(() => session.destroy());
      expect((await call(session, METRICS, frame(body()))).status).toBe(0);
      const http = await connectTo(port);
      http.write(httpRequest(body()));
      await once(http, 'data');
      await connectTo(port);
      await until(() => rig.counters().undecidedConnections > 0);
      const fourth = await connectTo(port);
      await end(fourth);
      expect(rig.counters().droppedConnections).toBe(before + 1);
      // Another address gets the place of the oldest that is idle, whatever it speaks.
      const goaway = once(session, 'goaway') as Promise<[number]>;
      const other = await connectTo(port, '127.0.0.2');
      other.write(httpRequest(body()));
      await once(other, 'data');
      expect((await goaway)[0]).toBe(constants.NGHTTP2_NO_ERROR);
      for (const socket of [http, other]) socket.destroy();
    }
  });

  it('finishes what is open on each port when it stops, and does not wait for the silent', async () => {
    const analysis = new HeldAnalysis();
    const rig = await start({ forward: analysis.forward, limits: { drainTimeoutMs: 60_000 } });
    const running = portsOf(rig).map(async (port) => {
      const session = await open(port);
      onEnd(() => session.destroy());
      const [grpc, http] = await Promise.all([
        call(session, METRICS, frame(body())),
        send(port, { body: body() }),
      ]);
      return [grpc.status, http.status, http.headers.connection];
    });
    for (const port of portsOf(rig)) await connectTo(port);
    await until(() => analysis.jobs.length === 4 && rig.counters().undecidedConnections === 2);
    const stopped = rig.stop();
    for (const port of portsOf(rig)) await expect(send(port, { body: body() })).rejects.toThrow();
    analysis.release();
    expect(await Promise.all(running)).toEqual([
      [0, 200, 'close'],
      [0, 200, 'close'],
    ]);
    await stopped;
    await nothingIsLeft(rig);
  });
});
