// SPDX-License-Identifier: Apache-2.0
// `watch` from the packed file on 1,000 pods, with their history in a real Prometheus. It prints the numbers of docs/performance.md.
import { expect, it, onTestFinished } from 'vitest';
import { openTab, startBrowser } from '../../rig/browser.ts';
import { consoleClient } from '../../rig/console-client.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { apply, namespaceObject, webDeployment } from '../../rig/operator/objects.ts';
import { startPrometheus } from '../../rig/prometheus.ts';
import { historyOf } from '../../rig/watch/history.ts';
import { installPackage, startWatch } from '../../rig/watch/packed.ts';

const NAMESPACES = Array.from({ length: 10 }, (_, at) => `team-${at}`);
const NAMES = Array.from({ length: 10 }, (_, at) => `web${at}`);
const REPLICAS = 10;
const MAX_MIB = 500;
/** Four polls of Prometheus. */
const FOLLOWED_MS = 60_000;

const workloadOf = (namespace: string, name: string) => {
  const { spec, ...deployment } = webDeployment(namespace, name);
  const env = Array.from({ length: 20 }, (_, at) => ({
    name: `SETTING_${at}`,
    value: 'x'.repeat(40),
  }));
  for (const each of spec.template.spec.containers) Object.assign(each, { name: 'app', env });
  const service = { selector: spec.selector.matchLabels, ports: [{ port: 8080 }] };
  return [
    { ...deployment, spec: { ...spec, replicas: REPLICAS } },
    { apiVersion: 'v1', kind: 'Service', metadata: { namespace, name }, spec: service },
  ];
};

it('shows 1,000 pods, and the one workload that fails, within 500 MiB', {
  timeout: 15 * 60_000,
}, async () => {
  const cluster = await startControlPlane({ name: 'watch-scale', kwok: true });
  onTestFinished(() => cluster.stop());
  const [command] = await Promise.all([
    installPackage(cluster.dir, 'file'),
    cluster.addKwokNodes(10),
  ]);
  await apply(cluster, NAMESPACES.map(namespaceObject));
  await apply(
    cluster,
    NAMESPACES.flatMap((each) => NAMES.flatMap((name) => workloadOf(each, name))),
  );
  await cluster.waitFor('all pods are Ready', async () => {
    const ready = '-o=jsonpath={.items[*].status.readyReplicas}';
    const counts = (await cluster.kubectl(['get', 'deployments', '-A', ready])).stdout.split(' ');
    return counts.reduce((sum, each) => sum + Number(each), 0) === 1_000;
  });
  const { body } = await cluster.request<{ items: Parameters<typeof historyOf>[0] }>(
    'GET',
    '/api/v1/pods',
  );
  const browser = await startBrowser();
  onTestFinished(() => browser.close());
  const history = historyOf(
    body.items,
    ({ namespace, name }) => namespace === 'team-3' && name.startsWith('web7-'),
  );
  const prometheus = await startPrometheus({ history });
  onTestFinished(() => prometheus.stop());

  const startMs = performance.now();
  const seconds = () => Math.round((performance.now() - startMs) / 100) / 10;
  const watch = await startWatch(command, cluster.kubeconfigPath, '--prometheus', prometheus.url);
  onTestFinished(async () => void (await watch.stop()));
  const addressS = seconds();
  const { page } = await openTab(browser, watch.url);
  await page.locator('main[aria-busy=false] .summary').waitFor();
  console.log({ addressS, firstScreenS: seconds(), ...(await watch.usage()) });
  // On a slow machine it gives up on the history, and must say so.
  const { broken, missing } = await cluster.waitFor('the history has been read', async () => {
    const view = await consoleClient(watch.url).view('overview');
    return Boolean(view.broken.value?.rows.length || view.missing.length) && view;
  });
  const shownMs = performance.now();
  console.log({ historyS: seconds(), missing, ...(await watch.usage()) });
  await cluster.waitFor(
    'it has followed the cluster',
    () => performance.now() > shownMs + FOLLOWED_MS,
  );
  const usage = await watch.usage();
  console.log({ endS: seconds(), ...usage });

  const failing = [{ workload: { namespace: 'team-3', name: 'web7' } }];
  if (missing.length === 0) expect(broken.value?.rows).toMatchObject(failing);
  else expect(missing).toMatchObject([{ what: 'the history of Prometheus' }]);
  expect(usage.peakMiB).toBeLessThan(MAX_MIB);
});
