// SPDX-License-Identifier: Apache-2.0
// No OTLP at all. Debian's Prometheus scrapes a real kubelet and programs that only serve /metrics, and sends its alerts
// to Debian's Alertmanager. The operator knows the two addresses and nothing else.
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { PollingStatus } from '../../src/base/domain/telemetry/polled.ts';
import { at, listAt, textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { Alertmanager } from '../rig/alertmanager.ts';
import { freePort } from '../rig/control-plane/ports.ts';
import { waitFor } from '../rig/control-plane/wait-for.ts';
import { bundleOperator } from '../rig/operator/bundle-operator.ts';
import {
  apply,
  installKinds,
  namespaceObject,
  OPERATOR,
  operatorObjects,
  ourObjects,
  podsOf,
} from '../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../rig/operator/operator-process.ts';
import { cadvisorJob, type Prometheus, startPrometheus } from '../rig/prometheus.ts';
import { weighNodeGroup } from '../rig/real-node/cgroups.ts';
import type { RealNodeCluster } from '../rig/real-node/real-node-cluster.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startRealNode } from '../rig/real-node/start-real-node.ts';
import { scrapedImage, scrapedObjects } from '../rig/scraped/workload.ts';
import { isServed } from '../rig/surge/load.ts';
import { POD } from '../rig/surge/pod.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const [SHOP, HOME] = ['shop', 'homeostat-system'];
/** Replicas that a server-side apply sets are not Homeostat's to change, so the scaled workload leaves them out. */
const REPLICAS = { leaky: 2, surging: undefined, released: 2, paged: 2 } as const;
type Name = keyof typeof REPLICAS;

const policy = (name: Name, spec: object) => ({
  apiVersion: 'homeostat.dev/v1alpha1',
  kind: 'HealingPolicy',
  metadata: { name, namespace: SHOP },
  spec: { mode: 'Auto', targets: [{ name, kind: 'Deployment', resourceName: name }], ...spec },
});
const verify = { initialDelay: '10s', window: '30s', interval: '5s', minSamples: 3 };
const restart = [{ name: 'restart', restart: {} }];
const slo = { latency: '2s', concurrency: POD.workers };
const POLICIES = [
  policy('leaky', {
    triggers: [{ name: 'leak', memoryLeak: { horizon: '5m', resolution: '5s' } }],
    actions: restart,
    verify,
  }),
  policy('surging', {
    actions: [{ name: 'scale', autoscale: { slo, minReplicas: 1, maxReplicas: 5 } }],
  }),
  policy('released', {
    triggers: [
      { name: 'errors', errorRate: {} },
      { name: 'release', rolloutRegression: {} },
    ],
    actions: [{ name: 'back', rollback: {} }],
    verify,
  }),
  policy('paged', { triggers: [{ name: 'alerts', alert: {} }], actions: restart }),
];

/** Both always fire. The second is another tenant's. */
const RULES = [SHOP, 'other'].map((namespace) => ({
  alert: `Paging_${namespace}`,
  expr: 'vector(1)',
  labels: { namespace, deployment: 'paged', severity: 'critical' },
}));

let cluster: RealNodeCluster;
let prometheus: Prometheus;
let alertmanager: Alertmanager;
let discovery: Server;
let operator: OperatorProcess;
const loads = new Set<NodeJS.Timeout>();

const read = async (api: string, path: string): Promise<unknown> =>
  (await cluster.request('GET', `${api}/namespaces/${SHOP}/${path}`)).body;
const deployment = (name: Name) => read('/apis/apps/v1', `deployments/${name}`);
const podsNamed = async (name: Name) =>
  (await podsOf(cluster, SHOP)).filter(({ metadata }) => metadata.name.startsWith(name));
const ofPolicy = async (plural: 'incidents' | 'healingactions', name: Name) =>
  (await ourObjects(cluster, plural, SHOP)).filter(
    (each) => textAt(each, 'spec', 'policyRef', 'name') === name,
  );
/** The leak takes four and a half minutes to be found, healed and verified. */
const HEALING_MS = 480_000;
const succeeded = (name: Name) =>
  waitFor(
    `an action on ${name} has succeeded`,
    async () => {
      const actions = await ofPolicy('healingactions', name);
      const action = actions.find(({ status }) => status?.phase === 'Succeeded');
      if (action !== undefined) return action;
      const all = [...(await ofPolicy('incidents', name)), ...actions];
      throw new Error(JSON.stringify(all.map(({ status }) => status)));
    },
    HEALING_MS,
  );

/** Sends requests to a Service. @returns for each that has ended, whether it was served */
const load = async (name: Name, perSecond: number, workMs: number): Promise<readonly boolean[]> => {
  const host = textAt(await read('/api/v1', `services/${name}`), 'spec', 'clusterIP');
  await cluster.waitFor(`${name} answers`, () => isServed(host, 1));
  const results: boolean[] = [];
  const send = async (): Promise<void> => {
    const response = await fetch(`http://${host}:${POD.port}/busy/${workMs}`, {
      headers: { connection: 'close' },
      signal: AbortSignal.timeout(30_000),
    }).catch(() => null);
    results.push(response?.status === 200);
  };
  // By the clock, so that a starved test process sends no fewer.
  const startMs = performance.now();
  let sent = 0;
  const sendDue = (): void => {
    for (; sent < (perSecond * (performance.now() - startMs)) / 1_000; sent += 1) void send();
  };
  loads.add(setInterval(sendDue, 1_000 / perSecond));
  return results;
};

/** Debian's Prometheus has no Kubernetes discovery, so this lists the pods with the usual labels. */
const discover = async (): Promise<string> => {
  discovery = createServer(async (_, response) => {
    const pods = await podsOf(cluster, SHOP).catch(() => null);
    const targets = pods
      ?.filter((pod) => textAt(pod, 'status', 'podIP') !== '')
      .map((pod) => ({
        targets: [`${textAt(pod, 'status', 'podIP')}:${POD.port}`],
        labels: { namespace: SHOP, pod: pod.metadata.name },
      }));
    response.writeHead(targets ? 200 : 503, { 'content-type': 'application/json' });
    response.end(JSON.stringify(targets));
  });
  await once(discovery.listen(0, '127.0.0.1'), 'listening');
  return `http://127.0.0.1:${(discovery.address() as AddressInfo).port}`;
};

const startMonitoring = async (): Promise<readonly string[]> => {
  const [url, alerts] = [await discover(), `127.0.0.1:${await freePort()}`];
  alertmanager = await Alertmanager.start(alerts, url);
  const pods = { job_name: 'pods', http_sd_configs: [{ url, refresh_interval: '3s' }] };
  prometheus = await startPrometheus({
    rules: { groups: [{ name: 'all', rules: RULES }] },
    config: {
      global: { scrape_interval: '5s', evaluation_interval: '5s' },
      scrape_configs: [await cadvisorJob(cluster), pods],
      rule_files: ['rules.yaml'],
      alerting: { alertmanagers: [{ static_configs: [{ targets: [alerts] }] }] },
    },
  });
  return [`--prometheus-url=${prometheus.url}`, `--alertmanager-url=http://${alerts}`];
};

describe.skipIf(skip !== undefined)('with Prometheus and Alertmanager, and no OTLP', () => {
  beforeAll(async () => {
    const images = [await scrapedImage()];
    cluster = await startRealNode({ name: 'prometheus', dns: false, statsSeconds: 3, images });
    await weighNodeGroup(cluster.netnsName, 20);
    const [main, addresses] = await Promise.all([
      bundleOperator(cluster),
      startMonitoring(),
      installKinds(cluster),
    ]);
    await apply(cluster, [
      ...[SHOP, HOME].map(namespaceObject),
      ...operatorObjects({ namespace: HOME, watches: SHOP, rollback: true }),
      ...Object.entries(REPLICAS).flatMap(([name, count]) => scrapedObjects(SHOP, name, count)),
      ...POLICIES,
    ]);
    const serviceAccount = { namespace: HOME, name: OPERATOR };
    operator = await startOperatorProcess({
      main,
      namespace: HOME,
      watchdog: cluster.watchdog,
      kubeconfig: await cluster.kubeconfigFor({ serviceAccount }),
      logFile: join(cluster.dir, 'operator.log'),
      args: [`--watch-namespaces=${SHOP}`, '--prometheus-interval=5s', ...addresses],
    });
  });
  afterAll(async () => {
    for (const each of loads) clearInterval(each);
    discovery?.close().closeAllConnections();
    await Promise.all([prometheus?.stop(), alertmanager?.stop(), cluster?.stop()]);
  });

  it.concurrent('heals a leak', async () => {
    const leaking = await cluster.waitFor('a pod leaks', async () => {
      const [pod] = await podsNamed('leaky');
      const host = textAt(pod, 'status', 'podIP');
      if (host === '' || !(await isServed(host, 1))) return false;
      await fetch(`http://${host}:${POD.port}/leak`);
      return pod ?? false;
    });
    expect(at(await succeeded('leaky'), 'spec', 'target', 'uid')).toBe(leaking.metadata.uid);
    const pods = await podsNamed('leaky');
    expect(pods.map(({ metadata }) => metadata.uid)).not.toContain(leaking.metadata.uid);
    expect(pods).toHaveLength(REPLICAS.leaky);
  });

  it.concurrent('meets a surge', async () => {
    const calm = await load('surging', 3, POD.serviceMs);
    await cluster.waitFor('a minute of calm has passed', () => calm.length > 180);
    expect(at(await deployment('surging'), 'spec', 'replicas')).toBeLessThan(3);
    // Together twice what one pod can serve: it refuses the rest.
    const surge = await load('surging', 17, POD.serviceMs);
    const [hold] = listAt(await read('/apis/homeostat.dev/v1alpha1', 'replicaholds'), 'items');
    expect(at(hold, 'status', 'phase'), textAt(hold, 'status', 'message')).not.toBe('Advising');
    await cluster.waitFor('the surge is served', async () => {
      const ready = Number(at(await deployment('surging'), 'status', 'readyReplicas'));
      return ready >= 3 && surge.slice(-200).filter(Boolean).length >= 190;
    });
  });

  it.concurrent('rolls a bad release back', async () => {
    const results = await load('released', 8, 20);
    await cluster.waitFor('the good release has served for a while', () => results.length > 720);
    await cluster.kubectl(['set', 'env', 'deployment/released', 'FAILS=1', '-n', SHOP]);
    await succeeded('released');
    const [container] = listAt(
      await deployment('released'),
      'spec',
      'template',
      'spec',
      'containers',
    );
    expect(listAt(container, 'env')).toEqual([]);
    expect(results.slice(-50)).not.toContain(false);
  });

  it("opens an Incident for the alert of its own namespace, and does not act on the alert's word", async () => {
    const incidents = await ofPolicy('incidents', 'paged');
    expect(await alertmanager.firing()).toEqual(['Paging_other', 'Paging_shop']);
    expect(incidents).toHaveLength(1);
    expect(JSON.stringify(incidents)).toContain('Paging_shop');
    expect(JSON.stringify(incidents)).not.toContain('Paging_other');
    expect(await ofPolicy('healingactions', 'paged')).toEqual([]);
  });

  it("has read every one of the kubelet's names", async () => {
    const { prometheus: status }: PollingStatus = JSON.parse(
      (await operator.page('/telemetry/sources')).body,
    );
    const read = status?.sources.filter(({ series }) => series > 0).map(({ id }) => id);
    expect(read).toEqual(['memory', 'cpu', 'throttling', 'micrometer']);
    for (const name of ['container_memory_rss', 'container_cpu_cfs_throttled_periods_total']) {
      const response = await fetch(`${prometheus.url}/api/v1/query?query=count(${name})`);
      expect(listAt(await response.json(), 'data', 'result'), name).toHaveLength(1);
    }
  });

  it('says so when Prometheus hangs, and when it is back', async () => {
    const says = (value: number) =>
      cluster.waitFor(`homeostat_source_up is ${value}`, async () =>
        (await operator.page('/metrics')).body.includes(`{source="prometheus"} ${value}`),
      );
    prometheus.signal('SIGSTOP');
    await says(0);
    expect((await operator.page('/readyz')).status).toBe(200);
    prometheus.signal('SIGCONT');
    await says(1);
  });
});
