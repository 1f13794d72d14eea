// SPDX-License-Identifier: Apache-2.0
/** `--prometheus-surge-interval`, from the flag through the polling thread to a real Prometheus that scrapes. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import type { BackendCounts } from '../../../src/base/domain/telemetry/proxy-counters.ts';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import { readConfig } from '../../../src/operator/config.ts';
import type { AnalysisHost } from '../../../src/operator/threads/analysis-host.ts';
import { PollingHost } from '../../../src/operator/threads/polling-host.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import { startPrometheus } from '../../rig/prometheus.ts';
import { silentLog } from '../../rig/silent-log.ts';

const BACKENDS = [
  { exporter: 'Traefik', namespace: 'monitoring', name: 'shop-web-80@kubernetes' },
  { exporter: 'Envoy', namespace: 'monitoring', name: 'httproute/shop/web/rule/0' },
  { exporter: 'ingress-nginx', namespace: 'shop', name: 'web' },
];

/** Between two scrapes, each backend serves 40 requests of a quarter second, and fails 2. */
const pageOf = (scrapes: number): string =>
  ['web', 'batch']
    .flatMap((service) => {
      const timed = (name: string, labels: string, status: string) =>
        [
          [200, 40, 10],
          [502, 2, 60],
        ].flatMap(([code, count, sum]) => [
          `${name}_count{${labels},${status}="${code}"} ${scrapes * count!}`,
          `${name}_sum{${labels},${status}="${code}"} ${scrapes * sum!}`,
        ]);
      const cluster = `envoy_cluster_name="httproute/shop/${service}/rule/0"`;
      return [
        ...timed(
          'traefik_service_request_duration_seconds',
          `protocol="http",service="shop-${service}-80@kubernetes"`,
          'code',
        ),
        ...timed(
          'nginx_ingress_controller_request_duration_seconds',
          `namespace="shop",service="${service}",ingress="in"`,
          'status',
        ),
        `envoy_cluster_upstream_rq{${cluster},envoy_response_code="200"} ${40 * scrapes}`,
        `envoy_cluster_upstream_rq{${cluster},envoy_response_code="503"} ${2 * scrapes}`,
        `envoy_cluster_upstream_rq_time_count{${cluster}} ${42 * scrapes}`,
        `envoy_cluster_upstream_rq_time_sum{${cluster}} ${42 * 250 * scrapes}`,
      ];
    })
    .map((line) => `${line}\n`)
    .join('');

it('reads each scrape of the wanted backends, and measures the scrape interval', async () => {
  let scrapes = 0;
  const proxy = createServer((_, response) => response.end(pageOf(++scrapes)));
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close().closeAllConnections());
  const target = {
    targets: [`127.0.0.1:${(proxy.address() as AddressInfo).port}`],
    labels: { namespace: 'monitoring', pod: 'proxy-0', service: 'metrics' },
  };
  const job = { job_name: 'proxy', scrape_interval: '2s', static_configs: [target] };
  const prometheus = await startPrometheus({ config: { scrape_configs: [job] } });
  onTestFinished(() => prometheus.stop());
  await waitFor('the proxy has been scraped', () => scrapes >= 3);

  const counts: BackendCounts[] = [];
  const analysis = {
    status: () => ({ phase: 'ready', stateResets: 0 }),
    attachPoller: () => {},
    query: async (query: { readonly counts?: readonly BackendCounts[] }) => {
      counts.push(...(query.counts ?? []));
      return { backends: BACKENDS, queues: [], request: null };
    },
  } as unknown as AnalysisHost;
  const flags = [
    `url=${prometheus.url}`,
    'interval=1s',
    'surge-interval=1s',
    'trusted-namespaces=monitoring',
  ];
  const config = readConfig(
    flags.map((each) => `--prometheus-${each}`),
    {},
  );
  const host = new PollingHost(config, { clock: systemClock, log: silentLog, analysis });
  onTestFinished(() => host.stop());
  const surge = await waitFor('each backend has been read three times', () => {
    host.round(
      () => [],
      () => [],
    );
    const status = host.status.prometheus?.surge;
    return (
      counts.length >= 3 * BACKENDS.length && status?.proxies.length === BACKENDS.length && status
    );
  });

  expect(surge).toMatchObject({
    proxies: BACKENDS.map(() => ({ scrapeSeconds: 2, problem: null })),
  });
  expect(new Set(counts.map(({ backend }) => backend.name))).toEqual(
    new Set(BACKENDS.map(({ name }) => name)),
  );
  for (const { served, failed, seconds } of counts) {
    expect(served).toBeGreaterThan(0);
    expect([served % 40, served / failed, seconds / served]).toEqual([0, 20, expect.closeTo(0.25)]);
  }
});
