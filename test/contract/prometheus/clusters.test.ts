// SPDX-License-Identifier: Apache-2.0
/** Whom a series may speak for: one store for several clusters, and pods that name another namespace. */

import { describe, expect, it } from 'vitest';
import {
  REQUEST_SOURCES,
  readClusterLabel,
  readHistory,
} from '../../../src/ingestion/prometheus/history.ts';
import { PART, queryOf } from '../../../src/ingestion/prometheus/promql.ts';
import { SOURCES } from '../../../src/ingestion/prometheus/sources.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import type { Labels } from '../../soak/telemetry/time-series.ts';
import { PolledWorld } from './polled-world.ts';

const START_MS = 1_699_999_200_000;
const WEB = 'shop/web';

/** A histogram with the labels of its exporter, and those of a failed request. */
type Exporter = readonly [metric: string, labels: Labels, failed: Labels];
const POD = { namespace: 'shop', pod: 'web-0', job: 'web' };
const OK = { status: '200', response_code: '200', http_response_status_code: '200' };
const AGENT = { namespace: 'monitoring', k8s_namespace_name: 'shop', k8s_pod_name: 'web-0' };
const EXPORTERS = {
  nginx: [
    'nginx_ingress_controller_request_duration_seconds',
    {
      namespace: 'ingress-nginx',
      job: 'nginx',
      ingress: 'web',
      exported_namespace: 'shop',
      exported_service: 'web',
      controller_namespace: 'ingress-nginx',
      controller_pod: 'nginx-0',
    },
    { status: '500' },
  ],
  micrometer: ['http_server_requests_seconds', POD, { status: '500' }],
  istio: [
    'istio_request_duration_milliseconds',
    { ...POD, reporter: 'destination' },
    { response_code: '500' },
  ],
  beyla: ['http_server_request_duration_seconds', AGENT, { http_response_status_code: '500' }],
  spanmetrics: [
    'traces_span_metrics_duration_seconds',
    { ...AGENT, span_kind: 'SPAN_KIND_SERVER', span_name: 'GET /' },
    { status_code: 'STATUS_CODE_ERROR', http_response_status_code: '500' },
  ],
} as const satisfies Record<string, Exporter>;
const { nginx, micrometer } = EXPORTERS;
const EACH = Object.entries(EXPORTERS);

class Store extends ModelPrometheus {
  /** Ten requests a second. */
  serve([metric, own]: Exporter, labels: Labels, fromS = 0, untilS = 600): this {
    const all = { ...OK, instance: '10.7.0.1:80', ...own, ...labels };
    return this.#scrape(`${metric}_count`, all, (at) => 10 * at, fromS, untilS);
  }

  /** The same, and all of them fail. */
  fail(exporter: Exporter, labels: Labels): this {
    return this.serve(exporter, { instance: '10.9.0.1:80', ...exporter[2], ...labels });
  }

  memory(labels: Labels): this {
    const all = { ...POD, container: 'app', job: 'kubelet', ...labels };
    return this.#scrape('container_memory_working_set_bytes', all, () => 1e8, 0, 600);
  }

  #scrape(
    name: string,
    labels: Labels,
    value: (at: number) => number,
    fromS: number,
    untilS: number,
  ): this {
    const series = this.series(name, labels);
    for (let at = fromS; at <= untilS; at += 30) series.append(START_MS + 1_000 * at, value(at));
    return this;
  }
}

/** Polls for four minutes. The pods of a StatefulSet have the same names in every cluster. */
const outcome = async (
  store: Store,
  { kind = 'StatefulSet', also = [] as string[], matchLabels = {} } = {},
) => {
  const world = new PolledWorld(store, START_MS, matchLabels).deploy(WEB, ['v1'], kind);
  for (const uid of also) world.deploy(uid);
  await world.watch(['ErrorRate', WEB]).run(250);
  const { otherClusters = [] } = world.engine.query({ kind: 'coverage', nowMs: world.nowMs });
  const summary = {
    state: world.evidence.some(({ firing }) => firing)
      ? 'firing'
      : world.newest('ErrorRate', WEB)?.classification,
    requests: world.served(WEB)?.requests,
    labels: otherClusters.map(({ namespace, label }) => `${namespace} ${label}`),
  };
  return Object.assign(summary, { world, otherClusters });
};
const HEALTHY = { state: 'healthy', requests: 1_200, labels: [] };
const unknownBy = (label: string) => ({
  state: 'unknown',
  requests: undefined,
  labels: [`shop ${label}`],
});

describe('a namesake in another cluster', () => {
  it.each(EACH)(
    'makes the requests from %s unknown, until the label is matched',
    async (_, exporter) => {
      const store = new Store()
        .serve(exporter, { cluster: 'prod' })
        .fail(exporter, { cluster: 'test' });
      expect(await outcome(store)).toMatchObject(unknownBy('cluster'));
      expect(await outcome(store, { matchLabels: { cluster: 'prod' } })).toMatchObject(HEALTHY);
      expect(await outcome(store, { matchLabels: { cluster: 'test' } })).toMatchObject({
        state: 'firing',
      });
    },
  );

  it.each(['k8s_cluster_name', 'clusterID', 'env', 'region', 'prometheus'])(
    'is noticed by %s, also if one side lacks it',
    async (label) => {
      for (const [own, other] of [
        ['a', 'b'],
        ['', 'b'],
        ['a', ''],
      ] as const) {
        const store = new Store()
          .serve(nginx, { [label]: own })
          .fail(nginx, { [label]: other, job: 'another' });
        expect(await outcome(store)).toMatchObject(unknownBy(label));
      }
    },
  );

  it('does not count even once if it is scraped first', async () => {
    const store = new Store().serve(nginx, { env: 'a' }, 25).fail(nginx, { env: 'b' });
    expect(await outcome(store)).toMatchObject(unknownBy('env'));
  });

  it('is noticed if even the name and address of its pod are the same', async () => {
    const instance = '10.1.0.0:80';
    const store = new Store()
      .serve(micrometer, { instance, env: 'a' })
      .fail(micrometer, { instance, env: 'b' });
    expect(await outcome(store, { kind: 'Deployment' })).toMatchObject(unknownBy('env'));
  });

  it.each(EACH)('does not count if only it has series from %s', async (_, exporter) => {
    for (const [label, own] of [
      ['cluster', 'prod'],
      ['cluster', ''],
      ['env', 'prod'],
    ] as const) {
      const store = new Store()
        .memory({ pod: 'cart-0', [label]: own })
        .fail(exporter, { [label]: 'test' });
      const found = await outcome(store, { also: ['shop/cart'] });
      expect(found).toMatchObject({ ...unknownBy(label), otherClusters: [{ own }] });
    }
  });

  it('does not count if nothing shows which cluster this is', async () => {
    const store = new Store().memory({ cluster: 'prod' }).fail(micrometer, { cluster: 'test' });
    expect(await outcome(store)).toMatchObject(unknownBy('cluster'));
  });

  it('is told apart without any label, by the pods of this cluster', async () => {
    const ingress = new Store().serve(nginx, {}).fail(nginx, { controller_pod: 'nginx-x' });
    expect(await outcome(ingress, { also: ['ingress-nginx/nginx'] })).toMatchObject({
      ...HEALTHY,
      labels: ['shop controller_pod', 'ingress-nginx controller_pod'],
    });
    const pods = new Store().serve(micrometer, { instance: '10.1.0.0:80' }).fail(micrometer, {});
    expect(await outcome(pods)).toMatchObject({ ...HEALTHY, labels: ['shop instance'] });
  });

  it('leaves the pods with generated names their series and their own past', async () => {
    const name = 'web-7d9f8c6b5-x2x9z';
    const store = new Store()
      .serve(micrometer, { cluster: 'prod' })
      .serve(micrometer, { cluster: 'prod', pod: name })
      .fail(micrometer, { cluster: 'test', pod: name });
    const found = await outcome(store, { kind: 'Deployment' });
    expect(found).toMatchObject({ ...HEALTHY, labels: ['shop cluster'] });
    const { engine, nowMs } = found.world;
    engine.query({ kind: 'wanted-history', nowMs });
    await found.world.run(10);
    const { request } = engine.query({ kind: 'wanted-history', nowMs });
    const filter = { matchLabels: {}, trustedNamespaces: [] };
    const { lastDay } = await readHistory(store, request!, { ...filter, nowMs });
    expect(lastDay.at(-1)?.[1]).toBeCloseTo(10);

    const source = REQUEST_SOURCES.find(({ id }) => id === 'micrometer')!;
    const range = { fromMs: START_MS, toMs: START_MS + 600_000, stepMs: 60_000 };
    const labelWith = (matchLabels: Labels) =>
      readClusterLabel(
        store,
        source,
        { ...filter, matchLabels, workload: request!.workload },
        range,
      );
    expect([await labelWith({}), await labelWith({ cluster: 'prod' })]).toEqual([
      'cluster',
      undefined,
    ]);
  });

  it.each([
    ['prod', 'alert'],
    ['test', 'unknown'],
  ])('has its own alerts: %s', async (cluster, classification) => {
    const world = new PolledWorld(new Store().memory({ cluster: 'prod' }), START_MS).deploy(WEB);
    await world.watch(['Alert', WEB]).run(40);
    const alert = {
      name: 'Down',
      summary: '',
      sinceMs: START_MS,
      isSuppressed: false,
      labels: { cluster, deployment: 'web' },
    };
    const reading = {
      byNamespace: new Map([['shop', [alert]]]),
      intervalMs: 15_000,
      mayLackAlerts: false,
    };
    await world.run(20, () => world.engine.query({ kind: 'alerts', reading, nowMs: world.nowMs }));
    expect(world.newest('Alert', WEB)?.classification).toBe(classification);
  });
});

it('writes queries that VictoriaMetrics accepts by default', async () => {
  const filter = {
    matchLabels: { cluster: 'prod' },
    trustedNamespaces: ['monitoring', 'ingress-nginx'],
  };
  const queries = SOURCES.map((source) => queryOf(source, ['shop'], filter));
  for (const { exporter, series } of REQUEST_SOURCES.filter(({ id }) => id !== 'ingress-nginx')) {
    const json = async (_: string, { query = '' } = {}) => {
      queries.push(query);
      const result = query.includes(`${series.count}{`)
        ? [{ metric: { [PART]: 'requests' }, values: [[0, '1']] }]
        : [];
      return { status: 'success', data: { result } };
    };
    const workload = {
      apiVersion: '',
      kind: 'Deployment',
      namespace: 'shop',
      name: 'web',
      uid: '',
    };
    await readHistory(
      { json },
      { workload, exporter, hasDurations: true },
      { ...filter, nowMs: START_MS },
    );
  }
  expect(Math.max(...queries.map(({ length }) => length))).toBeLessThan(16_384);
});

describe('a single cluster needs no setting', () => {
  const own = { instance: '10.1.0.0:80' };
  it.each<readonly [string, (store: Store) => Store]>([
    [
      'with a label on every series',
      (store) => store.memory({ cluster: 'a', pod: 'cart-0' }).serve(nginx, { cluster: 'a' }),
    ],
    [
      'with a label only on those of the kubelet',
      (store) => store.memory({ cluster: 'a', pod: 'cart-0' }).serve(nginx, {}),
    ],
    [
      'with two replicas of Prometheus',
      (store) =>
        store.serve(nginx, { prometheus_replica: '0' }).serve(nginx, { prometheus_replica: '1' }),
    ],
    [
      'with two servers that scrape the same',
      (store) => store.serve(nginx, { prometheus: 'a' }).serve(nginx, { prometheus: 'b' }),
    ],
    [
      'with two servers that scrape different things',
      (store) => store.memory({ prometheus: 'a', pod: 'cart-0' }).serve(nginx, { prometheus: 'b' }),
    ],
    [
      'with labels that are copied from pods',
      (store) => store.serve(micrometer, { pod: 'cart-0', env: 'a' }).serve(nginx, { env: 'b' }),
    ],
    [
      'with a database whose pods name their own cluster',
      (store) => store.memory({ pod: 'cart-0' }).serve(micrometer, { ...own, cluster_name: 'db' }),
    ],
    [
      'with two jobs of which one copies labels',
      (store) =>
        store.serve(micrometer, { ...own, env: 'a' }).serve(micrometer, { ...own, job: 'pods' }),
    ],
    [
      'with a pod that gets another address',
      (store) =>
        store.serve(micrometer, {}, 0, 30).serve(micrometer, { instance: '10.7.0.2:80' }, 60),
    ],
    [
      "with another tenant's labels",
      (store) => store.memory({ namespace: 'lab', cluster: 'b' }).serve(nginx, { cluster: 'a' }),
    ],
  ])('%s', async (_, fill) => {
    expect(await outcome(fill(new Store()), { also: ['shop/cart', 'lab/web'] })).toMatchObject(
      HEALTHY,
    );
  });
});

describe('a pod of another namespace', () => {
  const LAB = { namespace: 'lab', pod: 'proxy-0', job: 'proxy' };
  const also = ['lab/proxy'];

  it.each([
    'web',
    'web.shop',
    'web.shop.svc',
    'web.shop.svc.cluster.local',
    'web-0.web.shop.svc',
    '10-1-0-0.shop.pod',
  ])('does not reach a Service as %s', async (name) => {
    const store = new Store()
      .serve(nginx, {})
      .fail(nginx, { ...LAB, exported_namespace: '', exported_service: name })
      .fail(nginx, { ...LAB, exported_namespace: 'shop', exported_service: name });
    expect(await outcome(store, { also })).toMatchObject(HEALTHY);
  });

  it('makes no trigger of a workload fire by the calls that it reports', async () => {
    const calls = {
      reporter: 'source',
      destination_workload_namespace: 'shop',
      destination_workload: 'web',
    };
    const store = new Store().serve(nginx, {}).fail(EXPORTERS.istio, { ...LAB, ...calls });
    expect(await outcome(store, { also })).toMatchObject(HEALTHY);
  });

  it('does not fill a volume', async () => {
    const store = new Store();
    const claim = { namespace: 'shop', persistentvolumeclaim: 'data' };
    for (let atMs = START_MS; atMs < START_MS + 120_000; atMs += 30_000) {
      const forged = { ...claim, kubernetes_namespace: 'lab' };
      store.series('kubelet_volume_stats_available_bytes', forged).append(atMs, 1);
      store.series('kubelet_volume_stats_capacity_bytes', forged).append(atMs, 1e9);
      store
        .series('kube_pod_spec_volumes_persistentvolumeclaims_info', { ...claim, pod: 'web-0' })
        .append(atMs, 1);
    }
    const world = new PolledWorld(store, START_MS).deploy(WEB).deploy('lab/proxy');
    await world.watch(['VolumeFilling', WEB]).run(120);
    expect(world.newest('VolumeFilling', WEB)?.classification).toBe('unknown');
  });
});
