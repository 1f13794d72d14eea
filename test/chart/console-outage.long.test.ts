// SPDX-License-Identifier: Apache-2.0
// Outages on a real node, from the page to the screen: the kubelet's own statuses, Events and logs.

import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { connect } from '../../src/cli/cluster.ts';
import { liveBackend } from '../../src/cli/ui/live.ts';
import { pageAssets } from '../../src/console/page-assets.ts';
import { startConsole } from '../../src/console/server.ts';
import { NODE_PATH } from '../../tools/image/node-runtime.ts';
import { show } from '../browser/drive.ts';
import { expectUsable } from '../cluster/console/shared-stage.ts';
import { SETTINGS } from '../fixtures/console/fixed-reader.ts';
import { openTab, startBrowser } from '../rig/browser.ts';
import { consoleClient } from '../rig/console-client.ts';
import { NoticeReceiver } from '../rig/notice-receiver.ts';
import {
  apply,
  fastPolicy,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  podsReady,
  webDeployment,
} from '../rig/operator/objects.ts';
import { startOperatorProcess } from '../rig/operator/operator-process.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { SAMPLE_IMAGE, sampleImage } from '../rig/real-node/sample-workload.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';

const [SHOP, OWN] = ['shop', 'homeostat-system'];
const CRASH = `console.log('connecting to postgres://app:hunter2@db/shop');
throw new Error('relation <b>orders</b> does not exist');`;

const deployment = (name: string, container: object = {}) => {
  const { spec, ...rest } = webDeployment(SHOP, name);
  const containers = [{ name: 'app', image: SAMPLE_IMAGE, ...container }];
  const template = { ...spec.template, spec: { containers, terminationGracePeriodSeconds: 1 } };
  return { ...rest, spec: { ...spec, replicas: 2, strategy: { type: 'Recreate' }, template } };
};

const startStage = async () => {
  const cluster = await startRealNode({
    images: [await sampleImage()],
    dns: false,
    kubeProxy: false,
    metricsServer: false,
    kubelet: { crashLoopBackOff: { maxContainerRestartPeriod: '300s' } },
  });
  onTestFinished(() => cluster.stop());
  const pager = await NoticeReceiver.start();
  onTestFinished(() => pager.close());
  const pagerduty = { url: pager.url, routingKey: 'k'.repeat(32) };
  pager.write({
    receivers: [{ name: 'pager', minSeverity: 'error', pagerduty }],
  });
  await installKinds(cluster);
  await apply(cluster, [
    ...[SHOP, OWN].map(namespaceObject),
    ...operatorObjects({ namespace: OWN, watches: SHOP }),
    deployment('web'),
    fastPolicy(SHOP, {
      targets: [{ name: 'all', kind: 'Deployment', selector: {} }],
      triggers: [{ name: 'down', unavailable: { after: '10s' } }],
    }),
  ]);
  await podsReady(cluster, [SHOP], 2);
  const operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({ serviceAccount: { namespace: OWN, name: OPERATOR } }),
    namespace: OWN,
    args: [`--watch-namespaces=${SHOP}`, `--notices=${pager.path}`],
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  onTestFinished(async () => void (await operator.stop()));
  const consoleOf = async (kubeconfig: string) => {
    const operatorUrl = `http://127.0.0.1:${operator.ports.health}`;
    const backend = liveBackend(await connect({ kubeconfig }, {}), {
      ...SETTINGS,
      scope: SHOP,
      operatorUrl,
    });
    const server = await startConsole(backend, await pageAssets(), 0);
    onTestFinished(async () => void (await Promise.all([server.close(), backend.close()])));
    return { url: server.url, ...consoleClient(server.url) };
  };
  const kubectl = (command: string) => cluster.kubectl([...command.split(' '), '-n', SHOP]);
  return { cluster, pager, consoleOf, kubectl };
};

it.skipIf((await reasonToSkipRealNode()) !== undefined)(
  'pages for each outage, and shows the log only to a user who may read it',
  async () => {
    const { cluster, pager, consoleOf, kubectl } = await startStage();
    await kubectl(
      'create role read --verb=get,list,watch --resource=pods,events,deployments,incidents,healingactions,healingapprovals,replicaholds,quorumgroups',
    );
    await kubectl('create rolebinding read --role=read --user=bob');
    await apply(cluster, [deployment('search', { resources: { requests: { cpu: '900' } } })]);
    await cluster.waitFor('the first page', () => pager.received.length > 0);
    await apply(cluster, [deployment('web', { command: [`/${NODE_PATH}`, '-e', CRASH] })]);
    await cluster.waitFor('the second page', () => pager.received.length > 1);
    expect(pager.received.map(({ body }) => body.payload)).toMatchObject(
      ['search', 'web'].map((component) => ({ component, severity: 'critical' })),
    );
    const admin = await consoleOf(cluster.kubeconfigPath);
    const bob = await consoleOf(await cluster.kubeconfigFor({ user: 'bob' }));
    const { broken, unobserved } = await admin.view('overview');
    expect(unobserved.value?.rows).toEqual([]);
    const [crash = '', pending = ''] = broken.value?.rows.map(({ name }) => name) ?? [];
    const logOf = async ({ view }: typeof bob) =>
      (await view('incident', { namespace: SHOP, name: crash })).live?.log?.lines;
    const text = await cluster.waitFor(
      'the log',
      async () => (await logOf(admin))?.value?.join() || false,
    );
    expect([text.includes('REDACTED'), text.includes('hunter2')]).toEqual([true, false]);
    const browser = await startBrowser();
    onTestFinished(() => browser.close());
    for (const width of [1440, 390])
      for (const [name, { url }, route, shown] of [
        ['overview', admin, '#/', 'Outage'],
        ['crash', admin, `#/incidents/${SHOP}/${crash}`, 'does not exist'],
        ['pending', admin, `#/incidents/${SHOP}/${pending}`, 'cpu=900'],
        ['denied', bob, `#/incidents/${SHOP}/${crash}`, 'pods/log'],
      ] as const) {
        const { page, problems } = await openTab(browser, url, {
          viewport: { width, height: 900 },
        });
        await show(page, route);
        await page.getByText(shown).first().waitFor({ state: 'attached' });
        await expectUsable(page, `outage-${name}-${width}`);
        expect([problems, await page.locator('main b').count()]).toEqual([[], 0]);
        await page.close();
      }
    const { reason, command } = (await logOf(bob))?.missing ?? {};
    expect(reason).toBe('Forbidden');
    for (const each of `${command}`.split(' && ')) await kubectl(each.replace('kubectl ', ''));
    await cluster.waitFor('the advice has helped', async () => (await logOf(bob))?.value ?? false);
  },
  15 * 60_000,
);
