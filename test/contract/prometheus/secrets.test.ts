// SPDX-License-Identifier: Apache-2.0
/** Helm's revisions and changed Secrets, from the series of kube-state-metrics to the change log and its deploys. */
import { describe, expect, it } from 'vitest';
import { deploysIn } from '../../../src/base/domain/diagnosis/deploy.ts';
import { ApiFailure } from '../../../src/ingestion/prometheus/http-api.ts';
import { PrometheusPoller } from '../../../src/ingestion/prometheus/poller.ts';
import { MAX_QUERY_BYTES } from '../../../src/ingestion/prometheus/promql.ts';
import { watchedState } from '../../../src/offline/backtest/watched-state.ts';
import { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import {
  ModelKubeStateMetrics,
  SECRETS,
  storeRevision,
  writeSecret,
} from '../../model/kube-state-metrics.ts';
import { Cluster } from '../../soak/cluster/cluster.ts';
import { DEPLOYMENTS, type Json } from '../../soak/cluster/objects.ts';
import { START_MS } from '../../soak/episode.ts';
import { helmApply } from '../../soak/world/chart.ts';
import { deployment, service } from '../loop/chart-stage.ts';

const namespace = 'shop';
const RELEASE = { namespace, name: 'shop' };
const LOGIN = { namespace, name: 'login' };
const WEB = { kind: 'Deployment', namespace, name: 'web' };

const web = (tag: string): Json => {
  const manifest = deployment('web', tag, []);
  manifest.spec.template.spec.containers[0].envFrom = [{ secretRef: { name: LOGIN.name } }];
  return manifest;
};

const installed = async (prepare?: (metrics: ModelKubeStateMetrics) => unknown) => {
  const clock = new VirtualClock(START_MS);
  const cluster = new Cluster(clock, { nodes: 1, provisionS: 1, programOf: () => ({ startS: 1 }) });
  const { server } = cluster;
  server.put({ group: '', resource: 'namespaces' }, { metadata: { name: namespace } });
  const { changes } = watchedState({
    nowMs: () => clock.wallMs(),
    all: (kind) => server.all(kind),
    onChange: (listener) => cluster.onChange(listener),
  });
  const metrics = new ModelKubeStateMetrics(server);
  prepare?.(metrics);
  const poller = new PrometheusPoller(metrics.prometheus, metrics, async () => undefined);
  const run = async (seconds: number) => {
    for (let left = seconds; left > 0; left -= 1) {
      cluster.step();
      const phase = (clock.wallMs() - START_MS) % 15_000;
      if (phase === 0) metrics.scrape(clock.wallMs());
      if (phase === 5_000) changes.seePolled(await poller.pollSecrets([namespace], clock.wallMs()));
      await clock.advance(1_000);
    }
  };
  storeRevision(server, RELEASE);
  writeSecret(server, LOGIN, { password: 'a' });
  for (const each of [service('web', 80), web('1')]) helmApply(cluster, each);
  await run(121);
  const sinceMs = clock.wallMs();
  const deploys = () =>
    deploysIn(changes.in(namespace, sinceMs)).map(({ helm, changes }) => [
      helm && `${helm.from} to ${helm.to}`,
      ...changes.map(({ kind }) => kind),
    ]);
  const seen = () => changes.of(WEB, sinceMs);
  return { cluster, server, metrics, run, sinceMs, deploys, seen };
};

describe('a Helm revision', () => {
  it('has the Secret that it changed, which takes effect when a pod starts', async () => {
    const { cluster, server, run, sinceMs, deploys, seen } = await installed();
    storeRevision(server, RELEASE);
    writeSecret(server, LOGIN, { password: 'b' });
    await run(400);
    expect(deploys()).toEqual([['1 to 2', 'Release', 'Secret']]);
    expect(seen()).toMatchObject([
      { kind: 'Release', atMs: sinceMs },
      { kind: 'Secret', operation: 'Updated', atMs: sinceMs, effectiveMs: null },
    ]);
    expect(seen()[1]?.mayBeUnchanged).toBeUndefined();
    cluster.edit('web', { template: web('2').spec.template }, 'kubectl-set');
    await run(10);
    expect(seen()[1]?.effectiveMs).toBeGreaterThanOrEqual(sinceMs + 400_000);
  });

  it('is apart from the next, however soon that comes', async () => {
    const { cluster, server, run, deploys } = await installed();
    for (const manifest of [service('web', 81), web('2')]) {
      storeRevision(server, RELEASE);
      helmApply(cluster, manifest);
      await run(5);
    }
    await run(30);
    expect(deploys()).toEqual([
      ['1 to 2', 'Release', 'Service'],
      ['2 to 3', 'Release', 'Template'],
    ]);
  });

  it('has the writes after a slow hook, but none that may be of the next revision', async () => {
    const { cluster, server, run, deploys } = await installed();
    storeRevision(server, RELEASE);
    await run(180);
    helmApply(cluster, web('2'));
    expect(deploys()).toEqual([
      ['1 to 2', 'Release'],
      [undefined, 'Template'],
    ]);
    await run(30);
    expect(deploys()).toEqual([['1 to 2', 'Release', 'Template']]);
  });

  it('may only have relabeled a Secret, if it has relabeled other objects', async () => {
    const { server, run, seen } = await installed();
    storeRevision(server, RELEASE);
    writeSecret(server, LOGIN, { password: 'b' });
    server.update(DEPLOYMENTS, WEB, ({ metadata }: Json) => {
      metadata.labels['app.kubernetes.io/version'] = '2';
    });
    await run(30);
    expect(seen()).toMatchObject([{ kind: 'Release' }, { kind: 'Secret', mayBeUnchanged: true }]);
  });

  it("is left out if no workload is of that release of Helm's CLI", async () => {
    const { server, run, deploys } = await installed();
    storeRevision(server, { namespace, name: 'of-flux' });
    await run(30);
    expect(deploys()).toEqual([]);
  });
});

describe('a Secret', () => {
  it('that is changed by hand is dated by two scrapes, and reported once', async () => {
    const { server, run, sinceMs, deploys, seen } = await installed();
    writeSecret(server, LOGIN, { password: 'b' });
    await run(400);
    expect(seen()).toMatchObject([{ earliestMs: sinceMs - 1_000, atMs: sinceMs + 14_000 }]);
    expect([seen()[0]?.origin, deploys()]).toEqual([undefined, []]);
  });

  it('is deleted when its series ends, but not when kube-state-metrics is away or moves', async () => {
    const { server, metrics, run, seen } = await installed();
    storeRevision(server, { namespace, name: 'other' });
    metrics.isDown = true;
    await run(60);
    metrics.isDown = false;
    metrics.labelsOf = () => ({ namespace, instance: '10.0.0.10:8080' });
    await run(60);
    expect(seen()).toEqual([]);
    server.remove(SECRETS, LOGIN);
    await run(400);
    expect(seen()).toMatchObject([{ operation: 'Deleted' }]);
  });
});

describe('the series', () => {
  it.each([
    [2, { namespace: 'kube-system', exported_namespace: namespace }],
    [2, { namespace, kubernetes_namespace: 'kube-system' }],
    [0, { namespace: 'tenant', exported_namespace: namespace }],
    [0, { namespace, kubernetes_namespace: 'tenant' }],
    [
      0,
      { namespace: 'kube-system', exported_namespace: namespace, kubernetes_namespace: 'tenant' },
    ],
    [0, { namespace, exported_namespace: 'other' }],
  ])('make %d changes with the labels %j', async (count, labels) => {
    const { server, run, seen } = await installed((each) => (each.labelsOf = () => labels));
    storeRevision(server, RELEASE);
    writeSecret(server, LOGIN, { password: 'b' });
    await run(30);
    expect(seen()).toHaveLength(count);
  });

  it('make none if two clusters report the namespace', async () => {
    const { server, metrics, run, sinceMs, seen } = await installed();
    const labels = { namespace, cluster: 'staging', secret: 'sh.helm.release.v1.shop.v7' };
    metrics.prometheus.series('kube_secret_created', labels).append(sinceMs, sinceMs / 1_000);
    writeSecret(server, LOGIN, { password: 'b' });
    await run(30);
    expect(seen()).toEqual([]);
  });

  it('of a namespace are read although those of another are too large', async () => {
    const { server, metrics, sinceMs } = await installed();
    storeRevision(server, RELEASE);
    metrics.scrape(sinceMs);
    const json: typeof metrics.prometheus.json = async (path, form) => {
      if (JSON.stringify(form).includes('noisy')) throw new ApiFailure('too large', true);
      return metrics.prometheus.json(path, form);
    };
    const poller = new PrometheusPoller({ json }, metrics, async () => 0);
    expect(await poller.pollSecrets(['noisy', namespace], sinceMs)).toContainEqual(
      expect.objectContaining({ kind: 'Release' }),
    );
  });

  it('of many namespaces are read with queries that every store takes', async () => {
    const queries: string[] = [];
    const json = async (_: string, form?: Readonly<Record<string, string>>) => {
      queries.push(form?.['query'] ?? '');
      return { status: 'success', data: { result: [] } };
    };
    const filter = { matchLabels: {}, trustedNamespaces: ['kube-system'] };
    const namespaces = Array.from({ length: 200 }, (_, at) => `team-${at}-prod`);
    await new PrometheusPoller({ json }, filter, async () => 0).pollSecrets(namespaces, START_MS);
    expect(queries).toHaveLength(4);
    expect(Math.max(...queries.map(({ length }) => length))).toBeLessThan(MAX_QUERY_BYTES);
  });
});
