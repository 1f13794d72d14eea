// SPDX-License-Identifier: Apache-2.0
// What is read from a kube-prometheus-stack in `monitoring`, with and without trust in that namespace.
import { expect, it } from 'vitest';
import { readAlerts } from '../../../src/ingestion/prometheus/alerts.ts';
import { PrometheusPoller } from '../../../src/ingestion/prometheus/poller.ts';
import { TRUSTED_NAMESPACES } from '../../../src/ingestion/prometheus/settings.ts';
import { Telemetry } from '../../../src/offline/watch/telemetry.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';

const NOW_MS = 1_700_000_000_000;
const POD = { namespace: 'shop', pod: 'web-0' };
const CLAIM = { namespace: 'shop', persistentvolumeclaim: 'data', job: 'kubelet' };
/** The chart scrapes the kubelet and kube-state-metrics with `honorLabels`. */
const SERIES = {
  container_memory_working_set_bytes: { ...POD, container: 'web', id: '/1', job: 'kubelet' },
  kubelet_volume_stats_available_bytes: CLAIM,
  kube_pod_spec_volumes_persistentvolumeclaims_info: {
    ...CLAIM,
    ...POD,
    job: 'kube-state-metrics',
  },
  http_server_requests_seconds_count: { ...POD, status: '200' },
  http_server_request_duration_seconds_count: {
    namespace: 'monitoring',
    pod: 'beyla',
    k8s_namespace_name: 'shop',
    k8s_pod_name: 'web-0',
  },
};
const ALERTS = [
  { alertname: 'Own', ...POD },
  { alertname: 'Relayed', namespace: 'monitoring', exported_namespace: 'shop' },
].map((labels) => ({ labels, startsAt: '2023-11-14T00:00:00Z', status: { state: 'active' } }));

const scraped = () => {
  const store = new ModelPrometheus();
  for (const [name, labels] of Object.entries(SERIES)) {
    const series = store.series(name, labels);
    for (let step = 0; step <= 24; step++) series.append(NOW_MS + 15_000 * (step - 20), 100 + step);
  }
  return store;
};

it.each([
  [TRUSTED_NAMESPACES, ['memory', 'volumes', 'micrometer'], ['monitoring'], ['Own']],
  [
    [...TRUSTED_NAMESPACES, 'monitoring'],
    ['memory', 'volumes', 'micrometer', 'http'],
    [],
    ['Own', 'Relayed'],
  ],
])(
  'with trust in %j reads %j, and names %j as ignored',
  async (trustedNamespaces, read, ignored, alerts) => {
    const store = scraped();
    const poller = new PrometheusPoller(
      store,
      { matchLabels: {}, trustedNamespaces },
      async () => {},
    );
    for (let step = 0; step <= 4; step++) await poller.poll(['shop'], NOW_MS + 15_000 * step);
    const { sources } = poller.status();
    expect(sources.flatMap(({ id, series }) => (series > 0 ? id : []))).toEqual(read);
    expect(sources.flatMap(({ untrusted }) => untrusted)).toEqual(ignored);
    const firing = await readAlerts({ json: async () => ALERTS }, ['shop'], {}, trustedNamespaces);
    expect(firing.get('shop')?.map(({ name }) => name)).toEqual(alerts);
  },
);

it.each([
  [[], [expect.stringMatching(/monitoring.*--trust/)]],
  [['monitoring'], []],
])('with trust in %j, `watch` says what it ignores', async (trustedNamespaces, expected) => {
  const stopped = new AbortController();
  // It begins 20 minutes in the past.
  const clock = {
    wallMs: () => NOW_MS + 20 * 60_000,
    monoMs: () => 0,
    sleep: async () => stopped.abort(),
  };
  const filter = { matchLabels: {}, trustedNamespaces };
  const telemetry = new Telemetry(
    { prometheus: scraped(), alertmanager: undefined, filter },
    clock,
  );
  await telemetry.follow(() => ['shop'], stopped.signal);
  expect([...telemetry.problems.values()]).toEqual(expected);
});
