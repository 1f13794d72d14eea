// SPDX-License-Identifier: Apache-2.0
/** OTLP/HTTP by HTTP/2: what clients change to when TLS offers it. */
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import type { ClientHttp2Session, IncomingHttpHeaders } from 'node:http2';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { Agent, fetch } from 'undici';
import { describe, expect, it } from 'vitest';
import { conformance } from '../../fixtures/otlp/conformance.ts';
import { call, frame, GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { type HttpAnswer, JSON_TYPE, PROTOBUF, statusOf } from '../../fixtures/otlp/http-client.ts';
import { decode } from '../../fixtures/otlp/oracle.ts';
import {
  HeldAnalysis,
  receiverSuite,
  SHORT_TIMEOUT_MS,
  until,
} from '../../fixtures/otlp/receiver-suite.ts';
import { sampleBytes } from '../../fixtures/otlp/samples.ts';
import { createPki } from '../../rig/control-plane/pki.ts';

const { start, connect, onEnd } = receiverSuite();
const body = () => sampleBytes('metrics', Date.now());

/** Sends one request; one without a body ends with its headers. */
const send = (
  session: ClientHttp2Session,
  headers: Record<string, string>,
  content?: Uint8Array,
): Promise<HttpAnswer> =>
  new Promise((resolve, reject) => {
    const fields = { ':method': 'POST', ':path': '/v1/metrics', ...PROTOBUF, ...headers };
    const stream = session.request(fields, { endStream: content === undefined });
    let got: IncomingHttpHeaders = {};
    const chunks: Buffer[] = [];
    stream.on('response', (value) => {
      got = value;
    });
    stream.on('data', (chunk: Buffer) => chunks.push(chunk));
    stream.on('error', reject);
    stream.on('close', () => {
      resolve({ status: Number(got[':status']), headers: got, body: Buffer.concat(chunks) });
    });
    if (content !== undefined) stream.end(content);
  });

describe('OTLP/HTTP by HTTP/2', () => {
  conformance(
    [15, 25],
    'http',
    'a client that changes to HTTP/2 by itself is served on the port of gRPC',
    async () => {
      const folder = await mkdtemp(join(tmpdir(), 'homeostat-http2-'));
      onEnd(() => rm(folder, { recursive: true, force: true }));
      const pki = await createPki(folder);
      const addresses = ['localhost', '127.0.0.1'];
      const tls = await pki.issue({ name: 'server', commonName: 'homeostat', addresses });
      const rig = await start({ security: { tls } });
      const ca = await readFile(pki.cluster.certFile);
      const dispatcher = new Agent({ allowH2: true, connect: { ca } });
      onEnd(() => dispatcher.destroy());
      for (const port of [rig.grpcPort, rig.httpPort]) {
        const url = `https://127.0.0.1:${port}/v1/metrics`;
        const request = { method: 'POST', headers: PROTOBUF, body: body(), dispatcher };
        const answer = await fetch(url, request);
        expect(answer.status).toBe(200);
        expect(decode('ExportResponse', Buffer.from(await answer.arrayBuffer()))).toBeDefined();
      }
      expect(rig.counters()).toMatchObject({
        requests: { http: { metrics: 2 }, grpc: { metrics: 0 } },
        // The port of HTTP prefers HTTP/1.1.
        grpcSessions: 1,
        httpConnections: 1,
      });
    },
  );

  it('answers as HTTP/1.1 does, beside calls of gRPC on the same connection', async () => {
    const rig = await start({ limits: { bodyBytes: 100_000 } });
    const session = await connect(rig);
    const packed = { 'content-encoding': 'gzip' };
    for (const [status, headers, content] of [
      [200, {}, body()],
      [200, packed, gzipSync(body())],
      [200, {}, undefined],
      [200, JSON_TYPE, Buffer.from('{}')],
      [400, {}, body().subarray(1)],
      [400, JSON_TYPE, undefined],
      [404, { ':path': '/v1/traces/x' }, body()],
      [405, { ':method': 'PUT' }, body()],
      [413, {}, Buffer.alloc(2_000_000)],
      [413, { 'content-length': '100001' }, Buffer.alloc(100_001)],
      [415, { 'content-type': 'text/plain' }, body()],
      [415, { 'content-encoding': 'snappy' }, body()],
    ] as const) {
      const answer = await send(session, headers, content);
      // A path that is not of OTLP/HTTP is no business of it: gRPC says what it says to all else.
      const expected = status === 404 ? 415 : status;
      expect([status, answer.status]).toEqual([status, expected]);
      if (status >= 400 && status !== 404) {
        expect(statusOf(answer)).toMatchObject({ message: expect.any(String) });
      }
      expect((await call(session, GRPC_PATHS.metrics, frame(body()))).status).toBe(0);
    }
    expect((await send(session, { ':method': 'HEAD' })).status).toBe(405);
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, inFlight: 0, grpcSessions: 1 });
  });

  it('compresses long answers for a client that asks', async () => {
    const message = 'the time must not be 0; '.repeat(200);
    const rig = await start({ forward: async () => ({ kind: 'partial', rejected: 2, message }) });
    const answer = await send(await connect(rig), { 'accept-encoding': 'gzip' }, body());
    expect(answer.headers['content-encoding']).toBe('gzip');
    expect(decode('ExportResponse', gunzipSync(answer.body))).toMatchObject({
      partialSuccess: { errorMessage: message },
    });
  });

  it('applies nothing of a body whose client went away, and gives its memory back', async () => {
    const rig = await start();
    const session = await connect(rig);
    // What has come would be a whole message.
    for (const target of [session, await connect(rig)]) {
      const stream = target.request({ ':method': 'POST', ':path': '/v1/metrics', ...PROTOBUF });
      stream.on('error', () => {});
      stream.write(body());
      await until(() => rig.counters().inFlight === 1);
      if (target === session) stream.destroy();
      else target.destroy();
      await until(() => rig.counters().inFlight === 0);
    }
    expect(rig.counters()).toMatchObject({ budgetBytes: 0, refused: { reset: 2 } });
    expect(rig.sink.batches).toHaveLength(0);
  });

  it('gives up a slow body, and refuses what comes when it is busy, with a delay', async () => {
    const slow = await start({ limits: { bodyTimeoutMs: SHORT_TIMEOUT_MS } });
    const session = await connect(slow);
    const stream = session.request({ ':method': 'POST', ':path': '/v1/metrics', ...PROTOBUF });
    const response = new Promise<IncomingHttpHeaders>((resolve) => stream.on('response', resolve));
    stream.resume().write('x');
    expect((await response)[':status']).toBe(503);
    await until(() => slow.counters().inFlight === 0 && stream.closed);
    const analysis = new HeldAnalysis();
    const rig = await start({ forward: analysis.forward, limits: { requests: 1 } });
    const busy = await connect(rig);
    const first = send(busy, {}, body());
    await until(() => analysis.jobs.length === 1);
    const refused = await send(busy, {}, body());
    expect(refused).toMatchObject({ status: 429, headers: { 'retry-after': '1' } });
    analysis.release();
    expect((await first).status).toBe(200);
  });
});
