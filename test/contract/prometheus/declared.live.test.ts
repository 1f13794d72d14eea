// SPDX-License-Identifier: Apache-2.0
/** Declared metrics, polled from a real Prometheus. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { MetricPoint } from '../../../src/base/domain/telemetry/metrics.ts';
import { Ingest } from '../../../src/ingestion/otlp/ingest.ts';
import { Normaliser } from '../../../src/ingestion/otlp/semantics/normalise.ts';
import { HttpApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { exportJobOf } from '../../../src/ingestion/prometheus/otlp-form.ts';
import { PrometheusPoller } from '../../../src/ingestion/prometheus/poller.ts';
import { readProposals } from '../../../src/ingestion/prometheus/proposals.ts';
import { growing, histogram, openMetrics, series } from '../../fixtures/prometheus/series.ts';
import { type Prometheus, startPrometheus } from '../../rig/prometheus.ts';
import { checkDeclared, EXPOSED, OPTIONS, START_MS } from './declared-cases.ts';
import { PolledWorld } from './polled-world.ts';

const FILTER = { ...OPTIONS, matchLabels: {} };
const END_MS = START_MS + 155_000;

const scraped = Object.entries(EXPOSED).flatMap(([key, exposed], at) =>
  exposed.flatMap(({ type, name, labels: own, value }) => {
    const [namespace = '', pod = ''] = key.split('/');
    const labels = { ...own, namespace, pod, job: 'pods', instance: `10.1.0.${at}:80` };
    if (type === 'histogram') return histogram(name, labels, growing(value));
    return [series(name, labels, type === 'gauge' ? () => value : growing(value))];
  }),
);
const TRAEFIK = { job: 'pods', code: '200', protocol: 'http', service: 'other-web-80@kubernetes' };
const awkward = [
  // The second proxy is in another cluster that writes to the same store.
  ...['ours-0', 'theirs-0'].map((pod) =>
    series(
      'haproxy_backend_http_responses_total',
      { namespace: 'monitoring', pod, proxy: 'team_web_80', code: '5xx' },
      growing(10),
    ),
  ),
  // The reset of one route must cost the others nothing.
  ...histogram(
    'traefik_service_request_duration_seconds',
    {
      ...TRAEFIK,
      namespace: 'edge',
      pod: 'traefik-0',
      instance: `10.1.0.${Object.keys(EXPOSED).indexOf('edge/traefik-0')}:80`,
    },
    (seconds) => seconds % 120,
  ),
  ...histogram(
    'traefik_service_request_duration_seconds',
    { ...TRAEFIK, namespace: 'other', pod: 'traefik-0' },
    growing(1),
  ),
];

const points: MetricPoint[] = [];
let prometheus: Prometheus;
let api: HttpApi;
let poller: PrometheusPoller;

beforeAll(async () => {
  const history = openMetrics([...scraped, ...awkward], {
    startMs: START_MS,
    seconds: 300,
    every: 30,
  });
  prometheus = await startPrometheus({ history });
  api = new HttpApi({ url: prometheus.url, access: '', headers: {} }, 120_000);
  const ingest = new Ingest({
    normaliser: new Normaliser(OPTIONS),
    limitBytes: 2 ** 24,
    sink: {
      offer: async ({ metrics = [] }) => {
        points.push(...metrics);
        return { kind: 'accepted' };
      },
    },
  });
  poller = new PrometheusPoller(api, FILTER, (request) =>
    ingest.accept(exportJobOf(request, END_MS)),
  );
  for (let atMs = START_MS + 5_000; atMs <= END_MS; atMs += 30_000)
    await poller.poll(['shop'], atMs);
});
afterAll(async () => {
  await api?.close();
  await prometheus?.stop();
});

// The route that was reset counts from zero.
checkDeclared(() => points, { [TRAEFIK.service]: { count: 0, failed: 0, ms: 0 } });

it('names a declaration without series, and a proxy that is not trusted', () => {
  const { unmatched, sources } = poller.status();
  expect(unmatched).toEqual(['misspelled']);
  expect(sources.find(({ exporter }) => exporter === 'Traefik')?.untrusted).toEqual(['other']);
});

it('proposes only what counts served requests and is not read', async () => {
  expect(await readProposals(api, ['shop', 'edge'], FILTER, END_MS)).toEqual([
    {
      name: 'echo_request_duration_seconds',
      fields: { type: 'histogram', unit: 's', statusLabel: 'code' },
    },
  ]);
});

it('counts a trusted proxy of this cluster for the workload behind it', async () => {
  const world = new PolledWorld(api, START_MS).deploy('monitoring/ours').deploy('team/web');
  expect((await world.run(200)).served('team/web')).toMatchObject({
    requests: 1_200,
    errors: 1_200,
  });
});
