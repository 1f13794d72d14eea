// SPDX-License-Identifier: Apache-2.0
/** Proxies that are large, reload or have canaries, and what polling an idle cluster returns. */
import { expect, it } from 'vitest';
import { ApiFailure, type JsonApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { ModelPrometheus } from '../../soak/telemetry/model-prometheus.ts';
import { PolledWorld } from './polled-world.ts';

const START_MS = Date.UTC(2026, 2, 2);
const HAPROXY = 'haproxy_backend_http_responses_total';

const record = (
  store: ModelPrometheus,
  name: string,
  labels: Record<string, string>,
  totalAt: (second: number) => number,
) => {
  const series = store.series(name, labels);
  for (let second = 0; second <= 600; second += 15)
    series.append(START_MS + 1_000 * second, totalAt(second));
};
const proxyPod = (at = 0) => ({
  namespace: 'monitoring',
  pod: `proxy-x7k2${at}`,
  instance: `10.2.0.${at}:9100`,
});
const BACKEND = { proxy: 'shop_svc_web_80', code: '5xx' };
const worldOf = (api: JsonApi) =>
  new PolledWorld(api, START_MS).deploy('shop/web').watch(['ErrorRate', 'shop/web']);

// haproxytech/kubernetes-ingress#452
it.each([
  [40, 600],
  [65, 850],
])('sees an outage behind a proxy that reloads every %i s', async (everyS, errors) => {
  const store = new ModelPrometheus();
  record(store, HAPROXY, { ...proxyPod(), ...BACKEND }, (second) => 10 * (second % everyS));
  const world = await worldOf(store).run(300);
  expect(world.newest('ErrorRate', 'shop/web')?.firing).toBe(true);
  // Only what was counted between a scrape and the next reload is lost.
  expect(world.served('shop/web')?.errors).toBe(errors);
});

it('does not count old errors again when a part of a sum expires', async () => {
  const store = new ModelPrometheus();
  record(store, HAPROXY, { ...proxyPod(), ...BACKEND }, (second) => (second < 200 ? 9_000 : 8_000));
  record(store, HAPROXY, { ...proxyPod(), ...BACKEND, code: '2xx' }, (second) => 10 * second);
  expect((await worldOf(store).run(300)).served('shop/web')).toMatchObject({ errors: 0 });
});

it.each([
  [7, 1_080, []],
  [2, undefined, ['monitoring']],
])(
  'reads nine pods of a proxy from a store that returns %i rows at most',
  async (most, errors, oversized) => {
    const store = new ModelPrometheus();
    for (let at = 0; at < 9; at += 1)
      record(store, HAPROXY, { ...proxyPod(at), ...BACKEND }, (second) => second);
    const json: JsonApi['json'] = async (path, form) => {
      const response = await store.json(path, form);
      if (form?.['query']?.startsWith('topk') && Object(response).data.result.length > most)
        throw new ApiFailure('too many', true);
      return response;
    };
    const world = await worldOf({ json }).run(240);
    expect([world.served('shop/web')?.errors, world.poller.status().sources[0]?.oversized]).toEqual(
      [errors, oversized],
    );
  },
);

// kubernetes/ingress-nginx#9865
it("counts a canary's requests for its own Service", async () => {
  const store = new ModelPrometheus();
  const labels = {
    ...proxyPod(),
    exported_namespace: 'shop',
    exported_service: 'main',
    ingress: 'main',
    canary: 'shop-web-80',
    status: '500',
  };
  record(
    store,
    'nginx_ingress_controller_request_duration_seconds_count',
    labels,
    (second) => second,
  );
  const world = await worldOf(store).deploy('shop/main').run(240);
  expect([world.served('shop/web'), world.served('shop/main')]).toMatchObject([
    { errors: 120 },
    null,
  ]);
});

it('reads the CPU time of an idle namespace less often, until one container is busy', async () => {
  const rowsWith = async (cores: number) => {
    const store = new ModelPrometheus();
    for (let at = 0; at < 100; at += 1)
      record(
        store,
        'container_cpu_usage_seconds_total',
        { namespace: 'shop', pod: `web-${at}`, container: 'app' },
        (second) => second * (at === 0 ? cores : 0.002),
      );
    return (await worldOf(store).run(240)).poller.status().rowsPerHour ?? 0;
  };
  // Two rows for each container, at 120 polls an hour.
  expect((await rowsWith(1)) / 24_000).toBeCloseTo(1, 1);
  expect((await rowsWith(0.002)) / 24_000).toBeCloseTo(1 / 3, 1);
});
