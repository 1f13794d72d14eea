// SPDX-License-Identifier: Apache-2.0
// The live memory of the analysis when Traefik's metrics count the requests of every pod, on a virtual clock.
import { globSync } from 'node:fs';
import { resolve } from 'node:path';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { type ContainerFacts, containerKey } from '../../src/base/domain/cluster/entity.ts';
import type { MetricPoint } from '../../src/base/domain/telemetry/metrics.ts';
import { benchFlags } from './bench-flags.ts';

const flags = benchFlags({
  routes: { type: 'string', default: '1000', about: 'how many; each has ten pods' },
  checkout: { type: 'string', default: '.', about: 'measures the analysis in this folder' },
});
const load = (path: string) => import(resolve(flags.checkout, 'src', path));
const { createEngine }: typeof import('../../src/analysis/engine.ts') =
  await load('analysis/engine.ts');
const { DETECTORS } = await load('analysis/registry.ts');
// Earlier releases have this file in another folder.
const [metrics] = globSync('base/domain/**/metrics.ts', { cwd: resolve(flags.checkout, 'src') });
// A release without it does not ask Prometheus for these series.
const { PROXY_METRIC } = await load(metrics!);
setFlagsFromString('--expose-gc');
const collect: () => void = runInNewContext('gc');

const [START_MS, SCRAPE_MS, SCRAPES] = [1.8e12, 30_000, 26];
const TRIGGERS = ['ErrorRate', 'Latency', 'RolloutRegression', 'MemoryLeak'];
const routes = Array.from({ length: Number(flags.routes) }, (_, at) => ({
  namespace: `team${at % 100}`,
  name: `web${at}`,
}));
const pods = routes.flatMap(({ namespace, name }) =>
  Array.from(
    { length: 10 },
    (_, at): ContainerFacts => ({
      ref: {
        pod: { namespace, name: `${name}-${at}`, uid: `${name}-${at}` },
        workload: { apiVersion: 'apps/v1', kind: 'Deployment', namespace, name, uid: name },
        container: 'app',
      },
      templateHash: 'v1',
      memoryLimitBytes: 2 ** 30,
      restartCount: 0,
      lastTermination: null,
      startedAtMs: START_MS - 4e6,
      podCreatedAtMs: START_MS - 4e6,
      podReady: true,
    }),
  ),
);

const pointsAt = (timeMs: number): MetricPoint[] =>
  routes.map(({ namespace, name }) => ({
    kind: 'distribution',
    fromMs: timeMs - SCRAPE_MS,
    timeMs,
    series: {
      claim: { namespace: 'traefik', podName: 'traefik' },
      via: 'Traefik',
      quantity: PROXY_METRIC,
      scope: 'pod',
      sender: 'traefik',
      instance: '',
      attributes: [
        ['http.response.status_code', '200'],
        ['proxy.backend', `${namespace}-${name}-80@kubernetes`],
      ],
    },
    distribution: {
      count: 303,
      sum: 20,
      min: null,
      max: null,
      buckets: {
        kind: 'explicit',
        bounds: Float64Array.of(0.1, 0.3, 1.2, 5),
        counts: Float64Array.of(281, 19, 3, 0, 0),
      },
    },
  }));

const liveMiB = (): number => {
  // Buffers are freed one collection later.
  collect();
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
};

const engine = createEngine({
  detectors: DETECTORS,
  trustedNamespaces: ['traefik'],
});
const emptyMiB = liveMiB();
engine.apply(
  pods.map((each, at) => ({
    kind: 'upsert',
    podUid: each.ref.pod.uid,
    labels: { app: each.ref.workload?.name ?? '' },
    placement: { nodeName: 'node', ips: [`10.0.${at >> 8}.${at & 255}`] },
    containers: [each],
  })),
  routes.map((each) => ({
    kind: 'upsert',
    service: { ...each, ips: [], selector: { app: each.name } },
  })),
);
for (const [namespace, own] of Map.groupBy(PROXY_METRIC ? routes : [], (each) => each.namespace)) {
  const rules = own.map(({ name }) => ({ host: name, path: '', service: name, port: '80' }));
  engine.apply([], [{ kind: 'routes', namespace, rules }]);
}
engine.bind(
  TRIGGERS.map((detector) => ({
    trigger: { policyUid: 'all', policyNamespace: '', policyName: 'all', trigger: detector },
    detector,
    params: {},
    containers: pods.map(({ ref }) => containerKey(ref.pod.uid, ref.container)),
  })),
);
for (let scrape = 0; scrape < SCRAPES; scrape += 1) {
  const timeMs = START_MS + scrape * SCRAPE_MS;
  engine.ingest(
    {
      signal: 'metrics',
      receivedAtMs: timeMs,
      gauges: pods.map(({ ref: { pod, container } }) => ({
        claim: { podUid: pod.uid, container },
        quantity: 'container.memory.working_set',
        timeMs,
        value: 2 ** 27,
      })),
      metrics: PROXY_METRIC ? pointsAt(timeMs) : [],
      items: pods.length,
      rejected: 0,
      rejectionMessage: '',
    },
    timeMs,
  );
  engine.expire(timeMs);
  engine.tick(timeMs);
}
const usedMiB = liveMiB() - emptyMiB;
console.log({
  liveMiB: usedMiB.toFixed(1),
  KiBPerPod: ((1_024 * usedMiB) / pods.length).toFixed(1),
  droppedSamples: Object.values(engine.counters().dropped).reduce((sum, each) => sum + each, 0),
  failedTriggers: engine.failures().length,
});
