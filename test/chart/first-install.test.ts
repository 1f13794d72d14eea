// SPDX-License-Identifier: Apache-2.0
// `setup`, its Helm command and `doctor` on a healthy cluster with Prometheus. Nodes are simulated, so the operator
// runs beside the cluster, with the chart's flags and ServiceAccount.
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { connect } from '../../src/cli/cluster.ts';
import type { Finding } from '../../src/cli/doctor/check.ts';
import type { ForwardedRequest } from '../../src/kubernetes/client/transport/port-forward.ts';
import { listAt } from '../../src/kubernetes/objects/raw-json.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { type MetricsApi, registerMetricsApi } from '../rig/control-plane/metrics-api.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import {
  apply,
  namespaceObject,
  OPERATOR,
  podsOf,
  podsReady,
  webDeployment,
} from '../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../rig/operator/operator-process.ts';
import { ModelPrometheus } from '../soak/telemetry/model-prometheus.ts';
import { say } from '../unit/cli/canned-cluster.ts';
import { mustHelm, NAMESPACE } from './helm.ts';

const store = new ModelPrometheus();
const prometheus = createServer(async (request, response) => {
  const { pathname, search } = new URL(request.url ?? '', 'http://prometheus');
  const form = Object.fromEntries(new URLSearchParams(search || (await text(request))));
  const page = await store.json(pathname, form).catch(() => null);
  response.writeHead(page ? 200 : 404, { 'content-type': 'application/json' });
  response.end(JSON.stringify(page));
});

let cluster: ControlPlane;
let metricsApi: MetricsApi;
let operator: OperatorProcess;

/** Runs the plugin. No kubelet can forward a port, so that leads straight to the operator. */
const plugin = async (...args: readonly string[]) => {
  const { transport } = await connect({ kubeconfig: cluster.kubeconfigPath }, {});
  const forward = ({ target }: ForwardedRequest) => operator.page(target);
  const { out } = await say(Object.assign(transport, { forward }), [...args, '-o', 'json'], {
    now: Date.now,
  });
  return JSON.parse(out);
};

/** Gives Prometheus the steady memory of the shop's pods, for as long as this test can last. */
const scrapeShop = async (): Promise<void> => {
  for (const { metadata } of await podsOf(cluster, 'shop')) {
    const id = `/kubepods/${metadata.uid}/0`;
    const labels = { namespace: 'shop', pod: metadata.name, container: 'web', job: 'kubelet', id };
    for (const name of ['container_memory_working_set_bytes', 'container_memory_rss']) {
      const series = store.series(name, labels);
      for (let ms = 0; ms < 1_800_000; ms += 15_000) series.append(Date.now() + ms, 2 ** 26);
    }
  }
};

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'first-install', kwok: true });
  await cluster.addKwokNodes(1);
  metricsApi = await registerMetricsApi(cluster, () => []);
  await apply(cluster, [namespaceObject('shop'), webDeployment('shop')]);
  await podsReady(cluster, ['shop'], 3);
  await scrapeShop();
  await once(prometheus.listen(0, '127.0.0.1'), 'listening');
}, 20 * 60_000);

afterAll(async () => {
  await operator?.stop();
  prometheus.close();
  await metricsApi?.stop();
  await cluster?.stop();
});

it('leaves `doctor` nothing to warn of', async () => {
  const url = `http://127.0.0.1:${(prometheus.address() as AddressInfo).port}`;
  const file = join(cluster.dir, 'values.yaml');
  const { command } = await plugin('setup', '--no-input', '--prometheus', url, '--file', file);
  await mustHelm(command.split(' ').slice(1), cluster.kubeconfigPath);
  const path = `/apis/apps/v1/namespaces/${NAMESPACE}/deployments/${OPERATOR}`;
  const { body } = await cluster.request('GET', path);
  const [container] = listAt(body, 'spec', 'template', 'spec', 'containers');
  operator = await startOperatorProcess({
    kubeconfig: await cluster.kubeconfigFor({
      serviceAccount: { namespace: NAMESPACE, name: OPERATOR },
    }),
    namespace: NAMESPACE,
    // The rig has its own addresses, and a Lease that a slow machine does not lose.
    args: listAt(container, 'args')
      .map(String)
      .filter(
        (flag) => !/-address=|\$\(|^--(lease-duration|renew-deadline|retry-period)=/.test(flag),
      ),
    logFile: join(cluster.dir, 'operator.log'),
    watchdog: cluster.watchdog,
  });
  const found = await cluster.waitFor('Prometheus is read, and the policy is Ready', async () => {
    const policy = await cluster.request(
      'GET',
      '/apis/homeostat.dev/v1alpha1/clusterhealingpolicies/homeostat-recommended',
    );
    const isReady = listAt(policy.body, 'status', 'conditions').some(
      (each) => Object(each).type === 'Ready' && Object(each).status === 'True',
    );
    if (!isReady) return false;
    const all: readonly Finding[] = await plugin('doctor');
    return all.some(({ state, says }) => state === 'fine' && says.includes('cAdvisor')) && all;
  });
  expect(found.filter(({ state }) => ['warning', 'problem'].includes(state))).toEqual([]);
  expect(found.flatMap(({ mend = [] }) => mend)).toContainEqual(
    expect.stringMatching(/^helm upgrade .* offerFixes=true$/),
  );
});

it('names an exporter that is not heard, in `doctor` and in the policy', async () => {
  await apply(cluster, [namespaceObject('monitoring')]);
  const labels = {
    namespace: 'shop',
    pod: 'web',
    container: 'web',
    kubernetes_namespace: 'monitoring',
  };
  const series = store.series('container_memory_working_set_bytes', labels);
  for (let ms = 0; ms < 1_800_000; ms += 15_000) series.append(Date.now() + ms, 2 ** 26);
  const path = '/apis/homeostat.dev/v1alpha1/clusterhealingpolicies/homeostat-recommended';
  const condition = await cluster.waitFor('the policy has the condition', async () =>
    listAt((await cluster.request('GET', path)).body, 'status', 'conditions').find(
      (each) => Object(each).type === 'SourcesUnheard',
    ),
  );
  expect(condition).toMatchObject({
    status: 'True',
    message: expect.stringContaining('monitoring'),
  });
  expect(await plugin('doctor')).toContainEqual({
    state: 'warning',
    says: expect.stringContaining("'prometheus.trustedNamespaces={kube-system,monitoring}'"),
  });
});
