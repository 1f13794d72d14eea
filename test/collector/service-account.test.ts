// SPDX-License-Identifier: Apache-2.0
/** A real Collector with the token of its ServiceAccount, as the page on secure ingestion shows it. */
import { readFile } from 'node:fs/promises';
import { afterEach, expect, it } from 'vitest';
import { parse } from 'yaml';
import { codeBlocks, textOf } from '../docs/markdown.ts';
import { mountSecret } from '../fixtures/otlp/mounted-secret.ts';
import { startRig } from '../fixtures/otlp/receiver-rig.ts';
import { createSigner, podClaims, publish, type Signer } from '../fixtures/otlp/token-issuer.ts';
import { startCollector } from '../rig/collector/collector.ts';
import { createPki } from '../rig/control-plane/pki.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { runTelemetrygen } from '../rig/otlp-senders/telemetrygen.ts';

const SHOP = { 'k8s.pod.uid': 'uid-1', 'k8s.pod.name': 'web-1', 'k8s.namespace.name': 'shop' };

const opened: (() => unknown)[] = [];
afterEach(async () => {
  for (const close of opened.splice(0).reverse()) await close();
});

const tokenBy = (signer: Signer): string =>
  signer.sign(podClaims(Date.now(), { namespace: 'shop', name: 'collector' }));

const shown = parse(
  codeBlocks(textOf('docs/howto/secure-ingestion.md')).find(({ body }) =>
    body.startsWith('exporters:'),
  )?.body ?? '',
) as Record<string, unknown>;

it('loses nothing while the kubelet renews the token and the cluster changes its key', async () => {
  const [former, next] = [createSigner('RS256'), createSigner('ES256')];
  const volume = await mountSecret({ token: tokenBy(former) });
  opened.push(() => volume.remove());
  const pki = await createPki(volume.path('pki'));
  const { certFile, keyFile } = await pki.issue({
    name: 'server',
    commonName: 'homeostat',
    addresses: ['127.0.0.1'],
  });
  const list = await mountSecret({ 'senders.yaml': 'serviceAccounts: { audience: homeostat }' });
  opened.push(() => list.remove());
  const rig = await startRig({
    security: { tls: { certFile, keyFile }, sendersFile: list.path('senders.yaml') },
  });
  opened.push(() => rig.stop());
  rig.context.issuerKeys.take(publish([former], Date.now()));

  const collector = await startCollector({
    configs: ({ grpc }) => [
      shown,
      {
        receivers: { otlp: { protocols: { grpc: { endpoint: `127.0.0.1:${grpc}` } } } },
        extensions: { bearertokenauth: { filename: volume.path('token') } },
        exporters: {
          otlp_grpc: {
            endpoint: `127.0.0.1:${rig.grpcPort}`,
            tls: { ca_file: pki.cluster.certFile },
          },
        },
        service: {
          extensions: ['bearertokenauth'],
          pipelines: { metrics: { receivers: ['otlp'], exporters: ['otlp_grpc'] } },
        },
      },
    ],
  });
  opened.push(() => collector.stop());
  const send = (): Promise<unknown> =>
    runTelemetrygen({
      signal: 'metrics',
      port: collector.ports.grpc,
      count: 50,
      resource: SHOP,
      args: ['--metric-type=Gauge', '--otlp-metric-name=container.memory.working_set'],
    });
  const sent = (count: number) =>
    collector.waitForFigures(
      `${count} were sent`,
      (now) => now.sum('otelcol_exporter_sent_metric_points') === count,
    );

  await send();
  await sent(50);
  const renewed = tokenBy(next);
  await volume.replace({ token: renewed });
  expect(await readFile(volume.path('token'), 'utf8')).toBe(renewed);
  await waitFor('the Collector shows the new token', async () => {
    await send();
    return rig.counters().refused.unavailable > 0;
  });
  rig.context.issuerKeys.take(publish([former, next], Date.now()));
  const figures = await collector.waitForFigures(
    'everything was sent',
    (now) =>
      now.sum('otelcol_exporter_sent_metric_points') ===
      now.sum('otelcol_receiver_accepted_metric_points'),
  );
  expect(figures.sum('otelcol_exporter_send_failed_metric_points')).toBe(0);
  expect(rig.counters().refused.unauthenticated).toBe(0);
});
