// SPDX-License-Identifier: Apache-2.0
/** Both transports on each port, by TLS: what is agreed on, who the client is, which certificate it sees. */
import { once } from 'node:events';
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { type ClientHttp2Session, connect as connectHttp2 } from 'node:http2';
import { Agent, request as httpsRequest } from 'node:https';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type ConnectionOptions, connect as connectTls, type TLSSocket } from 'node:tls';
import { credentials } from '@grpc/grpc-js';
import { OTLPMetricExporter as GrpcMetrics } from '@opentelemetry/exporter-metrics-otlp-grpc';
import { OTLPMetricExporter as ProtoMetrics } from '@opentelemetry/exporter-metrics-otlp-proto';
import { resourceFromAttributes } from '@opentelemetry/resources';
import {
  MeterProvider,
  PeriodicExportingMetricReader,
  type PushMetricExporter,
} from '@opentelemetry/sdk-metrics';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { ReceiverLimits } from '../../../src/ingestion/otlp/server/receiver-context.ts';
import { conformance } from '../../fixtures/otlp/conformance.ts';
import { call, frame, GRPC_PATHS } from '../../fixtures/otlp/grpc-client.ts';
import { PROTOBUF } from '../../fixtures/otlp/http-client.ts';
import { type MountedSecret, mountSecret } from '../../fixtures/otlp/mounted-secret.ts';
import type { Rig } from '../../fixtures/otlp/receiver-rig.ts';
import { receiverSuite, until } from '../../fixtures/otlp/receiver-suite.ts';
import { POD, sampleBytes } from '../../fixtures/otlp/samples.ts';
import { ofLength } from '../../length.ts';
import { createPki, type Pki } from '../../rig/control-plane/pki.ts';

const { start, onEnd } = receiverSuite();
const METRICS = GRPC_PATHS.metrics;
const SENDERS = JSON.stringify({
  senders: [{ name: 'shop', namespaces: ['shop'], certificate: { commonName: 'shop-collector' } }],
});
const body = () => sampleBytes('metrics', Date.now());
const portsOf = (rig: Rig): readonly number[] => [rig.grpcPort, rig.httpPort];

let folder = '';
let pki: Pki;
let client: { ca: Buffer; cert: Buffer; key: Buffer };
beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), 'homeostat-ports-'));
  pki = await createPki(join(folder, 'pki'));
  const { certFile, keyFile } = await pki.issue({ name: 'client', commonName: 'shop-collector' });
  const ca = await readFile(pki.cluster.certFile);
  client = { ca, cert: await readFile(certFile), key: await readFile(keyFile) };
});
afterAll(() => rm(folder, { recursive: true, force: true }));

let issued = 0;
const secretFiles = async () => {
  issued += 1;
  const addresses = ['localhost', '127.0.0.1'];
  const name = `server-${issued}`;
  const { certFile, keyFile } = await pki.issue({ name, commonName: 'homeostat', addresses });
  return {
    'tls.crt': await readFile(certFile),
    'tls.key': await readFile(keyFile),
    'ca.crt': client.ca,
    'senders.yaml': SENDERS,
  };
};

/** A receiver that knows its senders by their certificates. */
const startSecure = async (
  limits: Partial<ReceiverLimits> = {},
): Promise<{ rig: Rig; secret: MountedSecret }> => {
  const secret = await mountSecret(await secretFiles());
  onEnd(() => secret.remove());
  const tls = {
    certFile: secret.path('tls.crt'),
    keyFile: secret.path('tls.key'),
    clientCaFile: secret.path('ca.crt'),
  };
  const sendersFile = secret.path('senders.yaml');
  const rig = await start({ limits, security: { tls, sendersFile, reloadIntervalMs: 10 } });
  return { rig, secret };
};

const shake = async (port: number, options: ConnectionOptions = {}): Promise<TLSSocket> => {
  const socket = connectTls({ host: '127.0.0.1', port, ...client, ...options });
  onEnd(() => socket.destroy());
  socket.on('error', () => {});
  await once(socket, 'secureConnect');
  return socket;
};

const openHttp2 = (socket: TLSSocket): ClientHttp2Session => {
  const session = connectHttp2('https://127.0.0.1', { createConnection: () => socket });
  onEnd(() => session.destroy());
  return session.on('error', () => {});
};

const post = (port: number, agent: Agent): Promise<number> =>
  new Promise((resolve, reject) => {
    const target = { host: '127.0.0.1', port, path: '/v1/metrics', method: 'POST' };
    const outgoing = httpsRequest({ ...target, agent, headers: PROTOBUF }, (incoming) =>
      incoming.resume().on('end', () => resolve(incoming.statusCode ?? 0)),
    );
    outgoing.on('error', reject).end(body());
  });

const exportOnce = async (exporter: PushMetricExporter): Promise<void> => {
  const reader = new PeriodicExportingMetricReader({ exporter, exportIntervalMillis: 3_600_000 });
  const provider = new MeterProvider({ resource: resourceFromAttributes(POD), readers: [reader] });
  const gauge = provider.getMeter('test').createObservableGauge('process.memory.usage');
  gauge.addCallback((result) => result.observe(1_000_000));
  // Exports once.
  await provider.shutdown();
};

describe('OtlpPort with TLS', () => {
  conformance(
    25,
    'both',
    'the JS SDK exports by TLS to the port of the other transport, and is known by its certificate',
    async () => {
      const { rig } = await startSecure();
      const { ca, cert, key } = client;
      const proof = credentials.createSsl(ca, key, cert);
      await exportOnce(
        new GrpcMetrics({ url: `https://localhost:${rig.httpPort}`, credentials: proof }),
      );
      const url = `https://127.0.0.1:${rig.grpcPort}/v1/metrics`;
      await exportOnce(new ProtoMetrics({ url, httpAgentOptions: { ca, cert, key } }));
      expect(rig.counters().requests).toMatchObject({ grpc: { metrics: 1 }, http: { metrics: 1 } });
      expect(rig.sink.batches.map(({ gauges }) => gauges[0]?.claim.speaksFor)).toEqual([
        ['shop'],
        ['shop'],
      ]);
    },
  );

  it('agrees on what the port is for with a client that speaks both, else on what it speaks', async () => {
    const { rig } = await startSecure();
    const agreed = async (port: number, ...offer: string[]) => {
      const { alpnProtocol } = await shake(port, { ALPNProtocols: offer });
      return alpnProtocol;
    };
    for (const [port, both] of [
      [rig.grpcPort, 'h2'],
      [rig.httpPort, 'http/1.1'],
    ] as const) {
      expect(await agreed(port, 'h2', 'http/1.1')).toBe(both);
      expect(await agreed(port, 'http/1.1', 'h2')).toBe(both);
      expect(await agreed(port, 'h2')).toBe('h2');
      expect(await agreed(port, 'grpc-exp', 'h2')).toBe('h2');
      expect(await agreed(port, 'http/1.1')).toBe('http/1.1');
      await expect(agreed(port, 'http/1.0')).rejects.toThrow();
    }
  });

  it('looks at the first bytes of a client that agrees on nothing', async () => {
    const { rig } = await startSecure();
    for (const port of portsOf(rig)) {
      const session = openHttp2(await shake(port));
      expect((await call(session, METRICS, frame(body()))).status).toBe(0);
      const old = await shake(port);
      const answer = once(old, 'data') as Promise<[Buffer]>;
      old.write(
        `POST /v1/metrics HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-protobuf\r\nContent-Length: ${body().length}\r\n\r\n`,
      );
      old.write(body());
      expect((await answer)[0].toString('latin1')).toMatch(/^HTTP\/1.1 200 /);
      // One that says nothing after it has shaken hands is not decided.
      await shake(port);
    }
    await until(() => rig.counters().undecidedConnections === 2);
  });

  it('shows a new certificate on both ports to both transports, and loses no request', async () => {
    const { rig, secret } = await startSecure();
    const agent = new Agent({ ...client, keepAlive: true, maxSockets: 1 });
    onEnd(() => agent.destroy());
    const sessions = await Promise.all(
      portsOf(rig).map(async (port) => openHttp2(await shake(port, { ALPNProtocols: ['h2'] }))),
    );
    const sendAll = async (): Promise<void> => {
      for (const session of sessions) {
        expect((await call(session, METRICS, frame(body()))).status).toBe(0);
      }
      for (const port of portsOf(rig)) expect(await post(port, agent)).toBe(200);
    };
    await sendAll();
    const serials = async () => {
      const all = new Set<string>();
      for (const port of portsOf(rig)) {
        for (const protocol of ['h2', 'http/1.1']) {
          const socket = await shake(port, { ALPNProtocols: [protocol] });
          all.add(socket.getPeerCertificate().serialNumber);
        }
      }
      return [...all];
    };
    const before = await serials();
    await secret.replace(await secretFiles());
    await until(() => rig.counters().tls.files.loads === 2);
    const after = await serials();
    expect([before.length, after.length]).toEqual([1, 1]);
    expect(after).not.toEqual(before);
    await sendAll();
    expect(rig.counters().acknowledged.metrics).toBe(8);
  });

  it('leaves nothing behind of clients that break off while they are answered', async () => {
    const { rig } = await startSecure({ bodyTimeoutMs: 200, answerTimeoutMs: 200 });
    const settings = [0, 0, 0, 4, 0, 0, 0, 0, 0];
    // POST, https, / and the host x: refused, and so answered at once.
    const headers = (stream: number) => [
      0,
      0,
      6,
      1,
      5,
      0,
      0,
      0,
      stream,
      0x83,
      0x87,
      0x84,
      0x41,
      1,
      0x78,
    ];
    const goaway = [0, 0, 8, 7, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0];
    const calls = [...settings, ...headers(1), ...headers(3), ...headers(5)];
    const hello = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
    const one = async (index: number): Promise<void> => {
      const port = portsOf(rig)[index % 2]!;
      const socket = await shake(port, { ALPNProtocols: ['h2'] });
      socket.resume().write(Buffer.concat([hello, Buffer.from(calls)]));
      if (index % 3 === 0) await new Promise((resolve) => setImmediate(resolve));
      socket.write(Buffer.from(index % 4 < 2 ? goaway : []));
      socket.write(Buffer.alloc(100, 255));
      if (index % 5 < 3) socket.end();
      else socket.destroy();
    };
    for (let round = 0; round < ofLength(5, 20); round += 1) {
      await Promise.all(Array.from({ length: 20 }, (_, index) => one(index)));
    }
    await until(() => rig.counters().grpcSessions + rig.counters().undecidedConnections === 0);
  });
});
