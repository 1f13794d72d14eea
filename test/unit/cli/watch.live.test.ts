// SPDX-License-Identifier: Apache-2.0
// The command on a modelled cluster, with a real Prometheus in which the errors began before it was started.
import { expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/base/instrumentation/system-clock.ts';
import { BUILT_IN } from '../../../src/kubernetes/client/resource.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { CHARTS } from '../../fixtures/monitoring/services.ts';
import { consoleClient } from '../../rig/console-client.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import { startPrometheus } from '../../rig/prometheus.ts';
import { historyOf } from '../../rig/watch/history.ts';
import { watchInProcess } from '../../rig/watch/in-process.ts';
import { ShopCluster } from '../../rig/watch/shop.ts';

it('finds Prometheus, and reports from its history a fault that is already there', async () => {
  const shop = new ShopCluster({ ...systemClock, wallMs: () => Date.now() - 3_600_000 });
  const history = historyOf(Object(shop.server.peek(PODS)), ({ name }) => name.startsWith('web'));
  const prometheus = await startPrometheus({ history });
  onTestFinished(() => prometheus.stop());
  for (const each of CHARTS['kube-prometheus-stack'])
    shop.server.put(BUILT_IN.services, Object(each));
  shop.proxy = async (path, query) => {
    // The chart has an Alertmanager too, which the recommended policy reads.
    if (path === '/api/v2/alerts') return [];
    return (await fetch(`${prometheus.url}${path}?${new URLSearchParams(Object(query))}`)).json();
  };
  const { url, printed, stop } = await watchInProcess(shop, '--trust', 'monitoring');

  const incident = await waitFor('watch prints an Incident', () => printed[1]);
  expect(incident).toMatchObject({ workload: { name: 'web' } });
  expect(Date.now() - Number(incident['sinceMs'])).toBeGreaterThan(120_000);
  const { broken, missing } = await consoleClient(url).view('overview');
  expect([broken.value?.rows.length, missing]).toEqual([1, []]);

  expect(await stop()).toMatchObject({ code: 0, complaint: '' });
  expect(shop.sent.filter((each) => !/^(GET|WATCH) /.test(each))).toEqual([]);
});
