// SPDX-License-Identifier: Apache-2.0
/** HTTP/1.1 as it really comes, byte by byte (the seventh of the usual mistakes in Node). */
import diagnostics from 'node:diagnostics_channel';
import { Agent, type IncomingMessage } from 'node:http';
import { connect, type Socket } from 'node:net';
import { describe, expect, it } from 'vitest';
import { conformance, mistake } from '../../fixtures/otlp/conformance.ts';
import { PROTOBUF, send, statusOf } from '../../fixtures/otlp/http-client.ts';
import type { Rig } from '../../fixtures/otlp/receiver-rig.ts';
import {
  HeldAnalysis,
  receiverSuite,
  SHORT_TIMEOUT_MS,
  until,
} from '../../fixtures/otlp/receiver-suite.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';

const { start, onEnd } = receiverSuite();
const body = () => sampleBytes('metrics', Date.now());
const head = (length: number, ...more: string[]): string =>
  [
    'POST /v1/metrics HTTP/1.1',
    'Host: x',
    'Content-Type: application/x-protobuf',
    `Content-Length: ${length}`,
    ...more,
    '\r\n',
  ].join('\r\n');

/** A connection of bytes; `text` is what has come, `closed` settles when the server has ended it. */
const raw = (rig: Rig, first: string | Buffer) => {
  const socket = connect(rig.httpPort, '127.0.0.1');
  onEnd(() => socket.destroy());
  socket.on('error', () => {});
  const talk = { socket, text: '', closed: new Promise((done) => socket.once('close', done)) };
  socket.on('data', (chunk) => {
    talk.text += chunk.toString('latin1');
  });
  socket.write(first);
  return talk;
};

/** Reads google.rpc.Status of JSON after the headers. */
const statusIn = (text: string): unknown => JSON.parse(text.slice(text.indexOf('\r\n\r\n') + 4));

/** The server's side of the connections that have had an answer. */
const serverSockets = (): Set<Socket> => {
  const sockets = new Set<Socket>();
  const note = (message: unknown): void => {
    sockets.add((message as { request: IncomingMessage }).request.socket);
  };
  diagnostics.subscribe('http.server.response.finish', note);
  onEnd(() => diagnostics.unsubscribe('http.server.response.finish', note));
  return sockets;
};

describe('HttpServer', () => {
  conformance(
    22,
    'http',
    'a connection that was idle for 90 s is used again without a reset',
    async () => {
      const rig = await start();
      const sockets = serverSockets();
      const agent = new Agent({ keepAlive: true, maxSockets: 1 });
      onEnd(() => agent.destroy());
      const first = await send(rig.httpPort, { body: body(), agent });
      expect(Number(/timeout=(\d+)/.exec(String(first.headers['keep-alive']))?.[1])).toBe(180);
      const [server] = [...sockets];
      // What ends an idle connection is this timer and nothing else: at 90 s it is half way.
      await until(() => server!.timeout === 180_000 || server!.timeout === 181_000);
      await send(rig.httpPort, { body: body(), agent });
      expect(rig.counters().httpConnections).toBe(1);
      expect(sockets.size).toBe(1);
      // The time is over.
      server!.emit('timeout');
      await until(() => rig.counters().httpConnections === 0);
      expect((await send(rig.httpPort, { body: body() })).status).toBe(200);
    },
  );

  conformance(22, 'http', 'a refusal does not cost the connection', async () => {
    const rig = await start();
    const agent = new Agent({ keepAlive: true, maxSockets: 1 });
    onEnd(() => agent.destroy());
    const statuses: number[] = [];
    for (const each of [
      { path: '/nowhere', body: body() },
      { method: 'PUT', body: body() },
      { headers: { 'content-type': 'text/plain' }, body: body() },
      { headers: { ...PROTOBUF, 'content-encoding': 'snappy' }, body: [body(), body()] },
      { body: body().subarray(1) },
      { body: body() },
    ]) {
      statuses.push((await send(rig.httpPort, { ...each, agent })).status);
    }
    expect(statuses).toEqual([404, 405, 415, 415, 400, 200]);
    expect(rig.counters().httpConnections).toBe(1);
  });

  mistake(7, 'an idle connection is closed when its time is over, not before', async () => {
    const rig = await start({ limits: { idleTimeoutMs: 50 } });
    const talk = raw(rig, Buffer.concat([Buffer.from(head(body().length)), body()]));
    await talk.closed;
    expect(talk.text).toMatch(/^HTTP\/1.1 200 /);
    await until(() => rig.counters().httpConnections === 0);
    expect(rig.counters().acknowledged.metrics).toBe(1);
  });

  mistake(7, 'a chunked body comes in any pieces, with extensions and trailers', async () => {
    const rig = await start();
    const message = body();
    const talk = raw(
      rig,
      'POST /v1/metrics HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-protobuf\r\n' +
        'Transfer-Encoding: chunked\r\nTrailer: a\r\nConnection: close\r\n\r\n',
    );
    for (let at = 0; at < message.length; at += 7) {
      const piece = message.subarray(at, at + 7);
      talk.socket.write(`${piece.length.toString(16)};why=not\r\n`);
      talk.socket.write(piece);
      talk.socket.write('\r\n');
    }
    talk.socket.write('0\r\na: b\r\n\r\n');
    await talk.closed;
    expect(talk.text).toMatch(/^HTTP\/1.1 200 /);
    expect(rig.sink.batches[0]?.gauges).toHaveLength(1);
  });

  mistake(7, '`Expect: 100-continue` asks for the body only after the checks', async () => {
    const rig = await start({ limits: { bodyBytes: 1_000 } });
    const message = body();
    const good = raw(rig, head(message.length, 'Expect: 100-continue', 'Connection: close'));
    await until(() => good.text === 'HTTP/1.1 100 Continue\r\n\r\n');
    good.socket.write(message);
    await good.closed;
    expect(good.text).toMatch(/^HTTP\/1.1 100 Continue\r\n\r\nHTTP\/1.1 200 OK/);
    const large = raw(rig, head(2_000, 'Expect: 100-continue', 'Connection: close'));
    await until(() => large.text.includes('\r\n\r\n'));
    expect(large.text).toMatch(/^HTTP\/1.1 413 /);
  });

  mistake(7, 'another expectation is refused with a Status', async () => {
    const rig = await start();
    const talk = raw(rig, head(body().length, 'Expect: a-miracle', 'Connection: close'));
    talk.socket.write(body());
    await talk.closed;
    expect(talk.text).toMatch(/^HTTP\/1.1 400 /);
    expect(talk.text).toMatch(/\r\nContent-Type: application\/x-protobuf\r\n/i);
    expect(talk.text).toContain('`Expect` must be 100-continue');
    expect(rig.sink.batches).toHaveLength(0);
  });

  mistake(7, 'HEAD has no body, and OPTIONS is refused while no origin is allowed', async () => {
    const rig = await start();
    expect(await send(rig.httpPort, { method: 'HEAD' })).toMatchObject({
      status: 405,
      body: Buffer.alloc(0),
    });
    const preflight = await send(rig.httpPort, {
      method: 'OPTIONS',
      headers: { origin: 'http://shop.example', 'access-control-request-method': 'POST' },
    });
    expect(preflight.status).toBe(405);
    const granted = Object.keys(preflight.headers).filter((name) => name.startsWith('access-'));
    expect(granted).toEqual([]);
    expect(statusOf(preflight)).toMatchObject({ code: 12 });
  });

  mistake(
    7,
    'an offer to change to HTTP/2 is passed over, as a target with its host is taken',
    async () => {
      const rig = await start();
      const upgrade = [
        'Connection: Upgrade, HTTP2-Settings',
        'Upgrade: h2c',
        'HTTP2-Settings: AAMAAABkAAQ',
      ];
      const offer = raw(rig, head(body().length, ...upgrade));
      offer.socket.write(body());
      await until(() => offer.text.includes('\r\n\r\n'));
      expect(offer.text).toMatch(/^HTTP\/1.1 200 /);
      // As a client behind a proxy writes it.
      const absolute = head(body().length).replace('/v1/metrics', 'http://x:4318/v1/metrics?a=b');
      const proxied = raw(rig, absolute);
      proxied.socket.write(body());
      await until(() => proxied.text.includes('\r\n\r\n'));
      expect(proxied.text).toMatch(/^HTTP\/1.1 200 /);
      for (const target of ['*', 'http://x:4318', 'x']) {
        const other = raw(rig, head(0, 'Connection: close').replace('/v1/metrics', target));
        await other.closed;
        expect([target, other.text.slice(0, 12)]).toEqual([
          target,
          expect.stringMatching(/40[04]$/),
        ]);
      }
      expect(rig.counters().acknowledged.metrics).toBe(2);
    },
  );

  mistake(7, 'a client that sends on and on without an answer is cut off', async () => {
    const analysis = new HeldAnalysis();
    onEnd(() => analysis.release());
    const rig = await start({ forward: analysis.forward });
    const one = Buffer.concat([Buffer.from(head(body().length)), body()]);
    const talk = raw(rig, Buffer.concat([one, Buffer.from(head(0).repeat(1_000))]));
    await talk.closed;
    expect(rig.counters().droppedConnections).toBe(1);
    analysis.release();
    await until(() => rig.counters().inFlight === 0 && rig.counters().httpConnections === 0);
  });

  mistake(7, 'pipelined requests are answered one by one, in their order', async () => {
    const rig = await start();
    const one = Buffer.concat([Buffer.from(head(body().length)), body()]);
    const bad = Buffer.from(`${head(3)}bad`);
    const last = Buffer.from(head(0, 'Connection: close'));
    const talk = raw(rig, Buffer.concat([one, bad, one, last]));
    await talk.closed;
    const statuses = [...talk.text.matchAll(/HTTP\/1.1 (\d+)/g)].map(([, status]) => status);
    expect(statuses).toEqual(['200', '400', '200', '200']);
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, inFlight: 0 });
  });

  mistake(7, 'a slow body is given up, however it trickles', async () => {
    const rig = await start({ limits: { bodyTimeoutMs: SHORT_TIMEOUT_MS } });
    const talk = raw(rig, head(5_000));
    const drip = setInterval(() => talk.socket.write('x'), 5);
    onEnd(() => clearInterval(drip));
    await talk.closed;
    expect(talk.text).toMatch(/^HTTP\/1.1 503 /);
    expect(talk.text).toMatch(/\r\nconnection: close\r\n/i);
    expect(rig.counters()).toMatchObject({ refused: { slowBody: 1 }, budgetBytes: 0, inFlight: 0 });
  });

  mistake(7, 'slow headers are given up with a Status', async () => {
    const rig = await start({ limits: { bodyTimeoutMs: SHORT_TIMEOUT_MS } });
    const talk = raw(rig, 'POST /v1/metrics HTTP/1.1\r\nHost: x\r\n');
    await talk.closed;
    expect(talk.text).toMatch(/^HTTP\/1.1 408 /);
    expect(statusIn(talk.text)).toMatchObject({ code: 4 });
    await until(() => rig.counters().httpConnections === 0);
    expect(rig.counters().refused).toMatchObject({ slowBody: 1, badFraming: 0 });
  });

  mistake(7, 'memory comes back when the client goes away in the middle of a body', async () => {
    const rig = await start();
    const talk = raw(rig, `${head(5_000)}abc`);
    await until(() => rig.counters().budgetBytes === 5_000);
    talk.socket.destroy();
    await until(() => rig.counters().inFlight === 0);
    expect(rig.counters()).toMatchObject({ refused: { reset: 1 }, budgetBytes: 0 });
  });

  mistake(7, 'memory comes back when the client does not wait for its answer', async () => {
    const analysis = new HeldAnalysis();
    const rig = await start({ forward: analysis.forward });
    const talk = raw(rig, Buffer.concat([Buffer.from(head(body().length)), body()]));
    await until(() => analysis.jobs.length === 1);
    talk.socket.destroy();
    await until(() => rig.counters().httpConnections === 0);
    // The analysis has it still.
    expect(rig.counters().inFlight).toBe(1);
    analysis.release();
    await until(() => rig.counters().inFlight === 0);
    expect(rig.counters().budgetBytes).toBe(0);
  });

  conformance(
    18,
    'http',
    'what is not HTTP, or has too large headers, gets a Status of JSON',
    async () => {
      const rig = await start({ limits: { headerBytes: 4_096 } });
      const { length } = body();
      for (const [bytes, status] of [
        ['nonsense\r\n\r\n', 400],
        [Buffer.from([0x16, 3, 1, 2, 0, 1, 0, 1, 252, 3, 3]), 400],
        [`${head(length, 'Transfer-Encoding: chunked')}`, 400],
        [head(length, 'Content-Length: 7'), 400],
        [head(-1), 400],
        [head(length, `X-Much: ${'x'.repeat(8_192)}`), 431],
      ] as const) {
        const talk = raw(rig, bytes);
        await talk.closed;
        expect(talk.text.split('\r\n')[0]).toMatch(new RegExp(`^HTTP/1.1 ${status} `));
        expect(talk.text).toMatch(/\r\nContent-Type: application\/json\r\n/i);
        expect(statusIn(talk.text)).toMatchObject({ code: 3, message: expect.any(String) });
      }
      expect(rig.counters().refused.badFraming).toBe(6);
      expect((await send(rig.httpPort, { body: body() })).status).toBe(200);
    },
  );

  it('finishes open requests when it stops and refuses new ones', async () => {
    const analysis = new HeldAnalysis();
    const rig = await start({ forward: analysis.forward, limits: { drainTimeoutMs: 20_000 } });
    const running = send(rig.httpPort, { body: body() });
    await until(() => analysis.jobs.length === 1);
    const stopped = rig.stop();
    await expect(send(rig.httpPort, { body: body() })).rejects.toThrow();
    analysis.release();
    expect(await running).toMatchObject({ status: 200, headers: { connection: 'close' } });
    await stopped;
  });
});
