// SPDX-License-Identifier: Apache-2.0
// The command on a modelled cluster, with a real Prometheus in which the errors began before it was started.
import { expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import { BUILT_IN } from '../../../src/kubernetes/client/resource.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { CHARTS } from '../../fixtures/monitoring/services.ts';
import { DEADLINE } from '../../patience.ts';
import { consoleClient } from '../../rig/console-client.ts';
import { startPrometheus } from '../../rig/prometheus.ts';
import { ShopCluster } from '../../rig/watch/shop.ts';
import { say } from './canned-cluster.ts';

const [STEP_S, STEPS, FAILING_STEPS] = [15, 120, 16];

/** Twenty requests a second for each pod. Of those of `web`, half have failed for four minutes. */
const historyOf = (pods: readonly string[]): string => {
  const endS = Math.floor(Date.now() / 1_000);
  const lines = pods.flatMap((pod) =>
    ['200', '500'].flatMap((code) =>
      Array.from({ length: STEPS + 1 }, (_, step) => {
        const failed = pod.startsWith('web') ? 150 * Math.max(0, step - STEPS + FAILING_STEPS) : 0;
        const labels = `namespace="shop",pod="${pod}",container="app",job="pods",instance="${pod}",code="${code}"`;
        const count = code === '500' ? failed : 300 * step - failed;
        return `http_requests_total{${labels}} ${count} ${endS - (STEPS - step) * STEP_S}`;
      }),
    ),
  );
  return ['# TYPE http_requests counter', ...lines].join('\n');
};

it('finds Prometheus, and reports from its history a fault that is already there', async () => {
  const shop = new ShopCluster({ ...systemClock, wallMs: () => Date.now() - 3_600_000 });
  const history = historyOf(shop.server.peek(PODS).map(({ metadata }) => metadata.name));
  const prometheus = await startPrometheus({ history });
  onTestFinished(() => prometheus.stop());
  for (const each of CHARTS['kube-prometheus-stack'])
    shop.server.put(BUILT_IN.services, Object(each));
  shop.proxy = async (path, query) =>
    (await fetch(`${prometheus.url}${path}?${new URLSearchParams(Object(query))}`)).json();
  const printed: string[] = [];
  const others = process.listeners('SIGINT');
  const ended = say(shop, ['watch', '-o', 'json'], {
    out: (text) => printed.push(text),
    now: Date.now,
  });

  await Promise.race([
    ended,
    vi.waitFor(() => expect(printed.length).toBeGreaterThan(1), DEADLINE),
  ]);
  const [{ url }, incident] = printed.map((each) => JSON.parse(each));
  expect(incident.workload.name).toBe('web');
  expect(Date.now() - incident.sinceMs).toBeGreaterThan(120_000);
  const { broken, missing } = await consoleClient(url).view('overview');
  expect([broken.value?.rows.length, missing]).toEqual([1, []]);

  for (const stop of process.listeners('SIGINT')) if (!others.includes(stop)) stop('SIGINT');
  expect(await ended).toMatchObject({ code: 0, complaint: '' });
  expect(shop.sent.filter((each) => !/^(GET|WATCH) /.test(each))).toEqual([]);
});
