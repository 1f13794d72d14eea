// SPDX-License-Identifier: Apache-2.0
/** A real Collector with a token and a client certificate, as the page on secure ingestion shows it. */
import { copyFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { codeBlocks, textOf } from '../docs/markdown.ts';
import { type MountedSecret, mountSecret } from '../fixtures/otlp/mounted-secret.ts';
import { type Rig, startRig } from '../fixtures/otlp/receiver-rig.ts';
import { type Collector, startCollector } from '../rig/collector/collector.ts';
import { createPki, type Pki } from '../rig/control-plane/pki.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { runTelemetrygen } from '../rig/otlp-senders/telemetrygen.ts';

const TOKEN = 'shop-token-0123456789';
const SHOP = { 'k8s.pod.uid': 'uid-1', 'k8s.pod.name': 'web-1', 'k8s.namespace.name': 'shop' };
const LIST = 'senders: [{ name: shop, namespaces: [shop], tokenFile: token }]';

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const shown = (): Record<string, unknown> => {
  const block = codeBlocks(textOf('docs/howto/secure-ingestion.md')).find(({ body }) =>
    body.startsWith('extensions:'),
  );
  return parse(block?.body ?? '') as Record<string, unknown>;
};

interface Setup {
  readonly rig: Rig;
  readonly secret: MountedSecret;
  /** What the Collector reads. */
  readonly secrets: string;
  newServerFiles(): Promise<Readonly<Record<string, Buffer | string>>>;
}

const setUp = async (): Promise<Setup> => {
  const secrets = await mkdtemp(join(tmpdir(), 'homeostat-secure-'));
  opened.push(() => rm(secrets, { recursive: true, force: true }));
  const pki: Pki = await createPki(join(secrets, 'pki'));
  let issued = 0;
  const newServerFiles: Setup['newServerFiles'] = async () => {
    issued += 1;
    const { certFile, keyFile } = await pki.issue({
      name: `server-${issued}`,
      commonName: 'homeostat',
      addresses: ['127.0.0.1'],
    });
    return {
      'tls.crt': await readFile(certFile),
      'tls.key': await readFile(keyFile),
      'senders.yaml': LIST,
      token: TOKEN,
    };
  };
  const secret = await mountSecret(await newServerFiles());
  opened.push(() => secret.remove());
  const client = await pki.issue({ name: 'client', commonName: 'collector' });
  await copyFile(pki.cluster.certFile, join(secrets, 'ca.crt'));
  await copyFile(client.certFile, join(secrets, 'tls.crt'));
  await copyFile(client.keyFile, join(secrets, 'tls.key'));
  await writeFile(join(secrets, 'shop.token'), TOKEN);
  const rig = await startRig({
    security: {
      tls: {
        certFile: secret.path('tls.crt'),
        keyFile: secret.path('tls.key'),
        clientCaFile: pki.cluster.certFile,
      },
      sendersFile: secret.path('senders.yaml'),
      reloadIntervalMs: 20,
    },
  });
  opened.push(() => rig.stop());
  return { rig, secret, secrets, newServerFiles };
};

const collectorOf = async ({ rig, secrets }: Setup): Promise<Collector> => {
  const collector = await startCollector({
    env: { SECRETS: secrets, HOMEOSTAT: `127.0.0.1:${rig.grpcPort}` },
    configs: ({ grpc }) => [
      shown(),
      {
        receivers: { otlp: { protocols: { grpc: { endpoint: `127.0.0.1:${grpc}` } } } },
        service: {
          extensions: ['bearertokenauth'],
          pipelines: { metrics: { receivers: ['otlp'], exporters: ['otlp_grpc'] } },
        },
      },
    ],
  });
  opened.push(() => collector.stop());
  return collector;
};

const send = (collector: Collector, count: number): Promise<unknown> =>
  runTelemetrygen({
    signal: 'metrics',
    port: collector.ports.grpc,
    count,
    resource: SHOP,
    args: ['--metric-type=Gauge', '--otlp-metric-name=container.memory.working_set'],
  });

describe('a Collector with a token and a client certificate', () => {
  it('sends everything while the certificate of the receiver changes, as one that may speak for shop', async () => {
    const setup = await setUp();
    const { rig, secret } = setup;
    const collector = await collectorOf(setup);
    for (let turn = 1; turn <= 3; turn += 1) {
      const sending = send(collector, 100);
      await secret.replace(await setup.newServerFiles());
      await waitFor('it is in force', () => rig.counters().tls.files.loads === 1 + turn);
      await sending;
    }
    const figures = await collector.waitForFigures(
      'everything was sent',
      (now) => now.sum('otelcol_exporter_sent_metric_points') === 300,
    );
    expect(figures.sum('otelcol_exporter_send_failed_metric_points')).toBe(0);
    const gauges = rig.sink.batches.flatMap((batch) => batch.gauges);
    expect(gauges.length).toBeGreaterThan(0);
    expect(new Set(gauges.map(({ claim }) => String(claim.speaksFor)))).toEqual(new Set(['shop']));
    expect(Object.values(rig.counters().refused).filter((count) => count > 0)).toEqual([]);
  });

  it('does not send again what was refused for a token that is wrong', async () => {
    const setup = await setUp();
    await writeFile(join(setup.secrets, 'shop.token'), 'another-token-0123456789');
    const collector = await collectorOf(setup);
    await send(collector, 10);
    await collector.waitForFigures(
      'it gave up',
      (now) => now.sum('otelcol_exporter_send_failed_metric_points') === 10,
    );
    expect(setup.rig.sink.batches).toHaveLength(0);
    expect(setup.rig.counters().refused.unauthenticated).toBeGreaterThan(0);
    const lines = (await collector.log()).map((line) => JSON.stringify(line)).join('\n');
    expect(lines).toContain('Unauthenticated');
  });
});
