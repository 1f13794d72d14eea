// SPDX-License-Identifier: Apache-2.0
/** TLS and mTLS of both servers, with certificates that change while requests flow. */
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { Agent, request as httpsRequest } from 'node:https';
import { connect as connectSocket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { credentials } from '@grpc/grpc-js';
import { OTLPMetricExporter as GrpcMetrics } from '@opentelemetry/exporter-metrics-otlp-grpc';
import { OTLPMetricExporter as ProtoMetrics } from '@opentelemetry/exporter-metrics-otlp-proto';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  MeterProvider,
  PeriodicExportingMetricReader,
  type PushMetricExporter,
} from '@opentelemetry/sdk-metrics';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import type { ReceiverLimits } from '../../../src/ingestion/otlp/server/receiver-context.ts';
import { call, frame, GRPC_PATHS, open } from '../../fixtures/otlp/grpc-client.ts';
import { send } from '../../fixtures/otlp/http-client.ts';
import { type MountedSecret, mountSecret } from '../../fixtures/otlp/mounted-secret.ts';
import { type Rig, startRig } from '../../fixtures/otlp/receiver-rig.ts';
import { POD, sampleBytes } from '../../fixtures/otlp/samples.ts';
import { type CertificateFiles, createPki, type Pki } from '../../rig/control-plane/pki.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';

const METRICS = GRPC_PATHS.metrics;
const LOOK_MS = 10;
const body = () => sampleBytes('metrics', Date.now());

let folder = '';
let pki: Pki;
let otherPki: Pki;
let client: { cert: Buffer; key: Buffer };
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'homeostat-tls-'));
  pki = await createPki(join(folder, 'pki'));
  otherPki = await createPki(join(folder, 'other'));
  client = await pair(await pki.issue({ name: 'client', commonName: 'shop-collector' }));
});
afterAll(() => rm(folder, { recursive: true, force: true }));

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const pair = async ({ certFile, keyFile }: CertificateFiles) => ({
  cert: await readFile(certFile),
  key: await readFile(keyFile),
});

let issued = 0;
/** A Secret of the kind `kubernetes.io/tls` with a new certificate of the receiver. */
const secretFiles = async (from: Pki = pki) => {
  issued += 1;
  const { cert, key } = await pair(
    await from.issue({
      name: `server-${issued}`,
      commonName: 'homeostat',
      addresses: ['localhost', '127.0.0.1'],
    }),
  );
  return { 'tls.crt': cert, 'tls.key': key, 'ca.crt': await readFile(pki.cluster.certFile) };
};

const start = async (
  withClients: boolean,
  limits: Partial<ReceiverLimits> = {},
): Promise<{ rig: Rig; secret: MountedSecret }> => {
  const secret = await mountSecret(await secretFiles());
  opened.push(() => secret.remove());
  const rig = await startRig({
    limits: { drainTimeoutMs: 500, ...limits },
    security: {
      tls: {
        certFile: secret.path('tls.crt'),
        keyFile: secret.path('tls.key'),
        ...(withClients && { clientCaFile: secret.path('ca.crt') }),
      },
      reloadIntervalMs: LOOK_MS,
    },
  });
  opened.push(() => rig.stop());
  return { rig, secret };
};

const ca = () => readFile(pki.cluster.certFile);

const openTls = async (rig: Rig, options: object = {}): Promise<ClientHttp2Session> => {
  const session = connectHttp2(`https://127.0.0.1:${rig.grpcPort}`, { ca: await ca(), ...options });
  opened.push(() => session.destroy());
  session.on('error', () => {});
  await once(session, 'connect');
  return session;
};

const serialOf = (socket: TLSSocket): string => socket.getPeerCertificate().serialNumber;

/** The serial of the certificate that a new connection is shown. */
const serialShown = async (port: number): Promise<string> => {
  const socket = connectTls({
    host: '127.0.0.1',
    port,
    ca: await ca(),
    ALPNProtocols: ['h2'],
    ...client,
  });
  socket.on('error', () => {});
  await once(socket, 'secureConnect');
  const serial = serialOf(socket);
  socket.destroy();
  return serial;
};

const post = (port: number, agent: Agent): Promise<{ status: number; socket: TLSSocket }> =>
  new Promise((resolve, reject) => {
    const outgoing = httpsRequest(
      {
        host: '127.0.0.1',
        port,
        path: '/v1/metrics',
        method: 'POST',
        agent,
        headers: { 'content-type': 'application/x-protobuf' },
      },
      (incoming) => {
        const socket = incoming.socket as TLSSocket;
        incoming.resume().on('end', () => resolve({ status: incoming.statusCode ?? 0, socket }));
      },
    );
    outgoing.on('error', reject);
    outgoing.end(body());
  });

const exportOnce = async (exporter: PushMetricExporter): Promise<void> => {
  const reader = new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 3_600_000 });
  const provider = new MeterProvider({ resource: resourceFromAttributes(POD), readers: [reader] });
  provider
    .getMeter('test')
    .createObservableGauge('process.memory.usage', { unit: 'By' })
    .addCallback((result) => result.observe(1_000_000));
  // Exports once.
  await provider.shutdown();
};

describe('the receiver with TLS', () => {
  it('serves a client that trusts its authority, and counts the time its certificate ends', async () => {
    const { rig } = await start(false);
    expect((await call(await openTls(rig), METRICS, frame(body()))).status).toBe(0);
    const agent = new Agent({ ca: await ca() });
    opened.push(() => agent.destroy());
    expect((await post(rig.httpPort, agent)).status).toBe(200);
    const { notAfterSeconds } = rig.counters().tls;
    const days = ((notAfterSeconds ?? 0) * 1_000 - Date.now()) / 86_400_000;
    expect(Math.round(days)).toBe(365);
  });

  it('closes a connection in plain text, or of a protocol it does not have, and lives on', async () => {
    const { rig } = await start(false);
    await expect(send(rig.httpPort, { body: body() })).rejects.toThrow();
    const plain = await open(rig.grpcPort).catch(() => null);
    if (plain !== null && !plain.closed) await once(plain, 'close');
    const old = connectTls({
      host: '127.0.0.1',
      port: rig.grpcPort,
      ca: await ca(),
      ALPNProtocols: ['http/1.0'],
    });
    await expect(once(old, 'secureConnect')).rejects.toThrow();
    await waitFor('three failures', () => rig.counters().tls.failedHandshakes >= 3);
    expect(rig.counters().refused.badFraming).toBe(0);
    expect((await call(await openTls(rig), METRICS, frame(body()))).status).toBe(0);
  });

  it('makes room for another address when one holds all connections and never shakes hands', async () => {
    const { rig } = await start(false, { connections: 3 });
    for (const port of [rig.grpcPort, rig.httpPort]) {
      const silent = Array.from({ length: 3 }, () => connectSocket(port, '127.0.0.1'));
      for (const socket of silent) {
        opened.push(() => socket.destroy());
        socket.on('error', () => {}).resume();
        await once(socket, 'connect');
      }
      const protocol = port === rig.grpcPort ? 'h2' : 'http/1.1';
      const other = connectTls({
        socket: connectSocket({ host: '127.0.0.1', port, localAddress: '127.0.0.2' }),
        ca: await ca(),
        ALPNProtocols: [protocol],
        servername: 'localhost',
      });
      opened.push(() => other.destroy());
      await once(other, 'secureConnect');
      await waitFor('the oldest has gone', () => silent[0]?.destroyed);
      expect(silent.map(({ destroyed }) => destroyed)).toEqual([true, false, false]);
    }
  });

  it('takes TLS 1.2 and nothing older', async () => {
    const { rig } = await start(false);
    const session = await openTls(rig, { maxVersion: 'TLSv1.2' });
    expect((await call(session, METRICS, frame(body()))).status).toBe(0);
    const old = connectTls({
      host: '127.0.0.1',
      port: rig.httpPort,
      ca: await ca(),
      minVersion: 'TLSv1',
      maxVersion: 'TLSv1.1',
      ciphers: 'DEFAULT@SECLEVEL=0',
    });
    await expect(once(old, 'secureConnect')).rejects.toThrow();
  });
});

describe('the receiver with client certificates', () => {
  it('serves the real SDK over gRPC and HTTP', async () => {
    const { rig } = await start(true);
    await exportOnce(
      new GrpcMetrics({
        url: `https://localhost:${rig.grpcPort}`,
        credentials: credentials.createSsl(await ca(), client.key, client.cert),
      }),
    );
    await exportOnce(
      new ProtoMetrics({
        url: `https://127.0.0.1:${rig.httpPort}/v1/metrics`,
        httpAgentOptions: { ca: await ca(), ...client, keepAlive: true },
      }),
    );
    expect(rig.sink.batches.map(({ gauges }) => gauges.length)).toEqual([1, 1]);
  });

  it.each(['none', 'of another authority'])(
    'refuses a client with a certificate: %s',
    async (which) => {
      const { rig } = await start(true);
      const stranger =
        which === 'none'
          ? {}
          : await pair(
              await otherPki.issue({ name: `stranger-${issued}`, commonName: 'shop-collector' }),
            );
      for (const port of [rig.grpcPort, rig.httpPort]) {
        const before = rig.counters().tls.failedHandshakes;
        const protocol = port === rig.grpcPort ? 'h2' : 'http/1.1';
        const socket = connectTls({
          host: '127.0.0.1',
          port,
          ca: await ca(),
          ALPNProtocols: [protocol],
          ...stranger,
        });
        socket.on('error', () => {});
        socket.write(`POST /v1/metrics HTTP/1.1\r\nContent-Length: 0\r\n\r\n`);
        const heard: Buffer[] = [];
        socket.on('data', (chunk: Buffer) => heard.push(chunk));
        await new Promise((resolve) => socket.once('close', resolve));
        expect(Buffer.concat(heard)).toHaveLength(0);
        await waitFor('it is counted', () => rig.counters().tls.failedHandshakes > before);
      }
      expect(rig.counters()).toMatchObject({ grpcSessions: 0, inFlight: 0 });
      expect(rig.sink.batches).toHaveLength(0);
    },
  );

  it('shows a new certificate to new connections, keeps open ones, and loses no request', async () => {
    const { rig, secret } = await start(true);
    const session = await openTls(rig, client);
    const agent = new Agent({ ca: await ca(), ...client, keepAlive: true, maxSockets: 1 });
    opened.push(() => agent.destroy());
    const first = await post(rig.httpPort, agent);
    const before = await serialShown(rig.grpcPort);
    let isOver: boolean = false;
    const sent = { grpc: 0, http: 0 };
    const flow = async (what: 'grpc' | 'http', one: () => Promise<number>, success: number) => {
      while (!isOver) {
        expect(await one()).toBe(success);
        sent[what] += 1;
      }
    };
    const flows = [
      flow('grpc', async () => (await call(session, METRICS, frame(body()))).status, 0),
      flow('http', async () => (await post(rig.httpPort, agent)).status, 200),
    ];
    for (let turn = 1; turn <= 3; turn += 1) {
      const [grpc, http] = [sent.grpc, sent.http];
      await secret.replace(await secretFiles());
      await waitFor('it is in force', () => rig.counters().tls.files.loads === 1 + turn);
      await waitFor('requests went on', () => sent.grpc > grpc && sent.http > http);
    }
    isOver = true;
    await Promise.all(flows);
    const [grpcSerial, httpSerial] = [
      await serialShown(rig.grpcPort),
      await serialShown(rig.httpPort).catch(() => ''),
    ];
    expect(grpcSerial).not.toBe(before);
    expect(httpSerial === '' || httpSerial === grpcSerial).toBe(true);
    expect(session.closed).toBe(false);
    expect((await post(rig.httpPort, agent)).socket).toBe(first.socket);
    const { acknowledged, refused, tls } = rig.counters();
    expect(acknowledged.metrics).toBe(sent.grpc + sent.http + 2);
    expect(Object.values(refused).reduce((sum, count) => sum + count, 0)).toBe(0);
    expect(tls.files).toEqual({ loads: 4, failures: 0, isFailing: 0 });
  });

  it('takes clients of a new authority only after the authority has changed', async () => {
    const { rig, secret } = await start(true);
    const stranger = await pair(await otherPki.issue({ name: `late-${issued}`, commonName: 'x' }));
    const files = await secretFiles();
    const both = Buffer.concat([files['ca.crt'], await readFile(otherPki.cluster.certFile)]);
    await secret.replace({ ...files, 'ca.crt': both });
    await waitFor('it is in force', () => rig.counters().tls.files.loads === 2);
    expect((await call(await openTls(rig, stranger), METRICS, frame(body()))).status).toBe(0);
    await secret.replace(files);
    await waitFor('it is in force', () => rig.counters().tls.files.loads === 3);
    const agent = new Agent({ ca: await ca(), ...stranger });
    opened.push(() => agent.destroy());
    await expect(post(rig.httpPort, agent)).rejects.toThrow();
  });

  it('keeps the former certificate when the new one is broken, says so once, and counts it', async () => {
    const { rig, secret } = await start(true);
    const before = await serialShown(rig.grpcPort);
    const [one, two] = [await secretFiles(), await secretFiles()];
    const broken = [
      { ...one, 'tls.key': two['tls.key'] },
      { ...one, 'tls.crt': Buffer.from('no certificate') },
      {
        ...one,
        'ca.crt': Buffer.from('-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n'),
      },
    ];
    for (const [index, files] of broken.entries()) {
      await secret.replace(files);
      await waitFor('it is noticed', () => rig.counters().tls.files.failures === index + 1);
      expect(await serialShown(rig.grpcPort)).toBe(before);
      expect(rig.counters().tls.files.isFailing).toBe(1);
    }
    expect(rig.notices.map(({ level }) => level)).toEqual(['error', 'error', 'error']);
    expect(rig.notices[0]?.message).toContain('is not the key of the certificate');
    await secret.replace(two);
    await waitFor('it is mended', () => rig.counters().tls.files.isFailing === 0);
    expect(await serialShown(rig.grpcPort)).not.toBe(before);
    expect(rig.notices.at(-1)?.level).toBe('info');
  });

  it('does not start with files that it cannot use, and names them', async () => {
    const secret = await mountSecret({ 'tls.crt': 'x', 'tls.key': 'y' });
    opened.push(() => secret.remove());
    const tls = { certFile: secret.path('tls.crt'), keyFile: secret.path('tls.key') };
    await expect(startRig({ security: { tls } })).rejects.toThrow(
      'tls.crt contains no PEM certificate',
    );
    const missing = { ...tls, certFile: secret.path('gone') };
    await expect(startRig({ security: { tls: missing } })).rejects.toThrow(/no such file.*gone/);
  });
});
