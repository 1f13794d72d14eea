// SPDX-License-Identifier: Apache-2.0
/** From flags to ports: what the settings of TLS, senders and web pages do to the running threads. */
import { readFile } from 'node:fs/promises';
import { request } from 'node:https';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import type { Log } from '../../src/base/instrumentation/log.ts';
import { systemClock } from '../../src/base/instrumentation/system-clock.ts';
import { readConfig } from '../../src/operator/config.ts';
import { startTelemetry } from '../../src/operator/threads/telemetry-threads.ts';
import { mountSecret } from '../fixtures/otlp/mounted-secret.ts';
import { sampleBytes } from '../fixtures/otlp/samples.ts';
import { createPki } from '../rig/control-plane/pki.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';

const TOKEN = 'gateway-token-0123456789';
const PAGE = 'https://a.apps.example.com';
const LIST = 'senders: [{ name: gateway, namespaces: "*", tokenFile: token }]';

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const noLog = (lines: string[]): Log => {
  const write = (message: string) => void lines.push(message);
  return { debug: () => {}, info: write, warn: () => {}, error: write };
};

describe('startTelemetry', () => {
  it('serves only who has a certificate and a token, lets a web page in, and logs a broken list', async () => {
    const secret = await mountSecret({ 'senders.yaml': LIST, token: TOKEN });
    opened.push(() => secret.remove());
    const pki = await createPki(join(secret.folder, 'pki'));
    const addresses = ['localhost', '127.0.0.1'];
    const server = await pki.issue({ name: 'server', commonName: 'homeostat', addresses });
    const client = await pki.issue({ name: 'client', commonName: 'collector' });
    const config = readConfig(
      [
        '--otlp-grpc-address',
        '127.0.0.1:0',
        '--otlp-http-address',
        '127.0.0.1:0',
        '--otlp-tls-cert',
        server.certFile,
        '--otlp-tls-key',
        server.keyFile,
        '--otlp-client-ca',
        pki.cluster.certFile,
        '--otlp-senders',
        secret.path('senders.yaml'),
        '--otlp-cors-origins',
        'https://*.apps.example.com',
        '--otlp-connections',
        '9',
      ],
      {},
    );
    const lines: string[] = [];
    const log = noLog(lines);
    const threads = await startTelemetry({ config, clock: systemClock, log, peerKeys: null });
    opened.push(() => threads.stop());
    const [ca, cert, key] = await Promise.all(
      [pki.cluster.certFile, client.certFile, client.keyFile].map((path) => readFile(path)),
    );
    const post = (headers: Record<string, string>, own: object = { cert, key }) =>
      new Promise<readonly [number | undefined, unknown]>((resolve, reject) => {
        const outgoing = request(
          {
            host: '127.0.0.1',
            port: threads.ports.http,
            path: '/v1/metrics',
            method: 'POST',
            headers: { 'content-type': 'application/x-protobuf', ...headers },
            ca,
            agent: false,
            ...own,
          },
          (incoming) =>
            incoming
              .resume()
              .on('end', () =>
                resolve([incoming.statusCode, incoming.headers['access-control-allow-origin']]),
              ),
        );
        outgoing.on('error', reject);
        outgoing.end(sampleBytes('metrics', Date.now()));
      });
    await waitFor('the analysis answers', () => threads.analysis.status().phase === 'ready');
    const authorization = `Bearer ${TOKEN}`;
    await waitFor('it is accepted', async () => (await post({ authorization }))[0] === 200);
    expect(await post({ authorization, origin: PAGE })).toEqual([200, PAGE]);
    expect(await post({})).toEqual([401, undefined]);
    await expect(post({ authorization }, {})).rejects.toThrow();

    await secret.replace({ 'senders.yaml': LIST, token: 'short' });
    await waitFor('it is told', () => lines.some((line) => line.includes('list of OTLP senders')));
    const counters = await threads.counters();
    expect(counters).toMatchObject({
      'receiver.senders.known': 1,
      'receiver.senders.files.isFailing': 1,
      'receiver.tls.files.isFailing': 0,
      'receiver.refused.unauthenticated': 1,
    });
    expect(counters['receiver.tls.notAfterSeconds']).toBeGreaterThan(Date.now() / 1_000);
    expect((await post({ authorization }))[0]).toBe(200);
  });
});
