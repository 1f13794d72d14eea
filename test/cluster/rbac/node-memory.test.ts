// SPDX-License-Identifier: Apache-2.0
// The bounds of a resize near the limit, with the roles of an operator that watches one namespace. Only the metrics are made up.
import { expect, it, onTestFinished } from 'vitest';
import type { ClusterPort } from '../../../src/base/domain/cluster/cluster.ts';
import { resize } from '../../../src/control/healing/actions/resize/action.ts';
import { scopedLists } from '../../../src/kubernetes/cache/scoped-lists.ts';
import { createClusterPort } from '../../../src/kubernetes/client/cluster-port.ts';
import { kubeconfigEndpoint } from '../../../src/kubernetes/client/transport/kubeconfig.ts';
import { bulkOf, trimmed } from '../../../src/kubernetes/objects/trimmed.ts';
import { type Grant, rbac } from '../../../src/operator/rbac.ts';
import { PATIENCE_MS } from '../../patience.ts';
import { decide, nodeMetrics } from '../../unit/control/healing/actions/resize/decide.ts';
import { connect, connectAdmin, OPEN_GUARD } from '../kube/connect.ts';
import { sharedControlPlane } from '../shared-control-plane.ts';

const [OURS, THEIRS, NODE] = ['memory-ours', 'memory-theirs', 'memory-node'];
/** A new role takes a moment to apply. */
const POLL = { timeout: PATIENCE_MS, interval: 250 };
const RBAC = '/apis/rbac.authorization.k8s.io/v1';

it('counts the requests and resizes of a namespace that is not watched', {
  timeout: 20 * 60_000,
}, async () => {
  const plane = await sharedControlPlane();
  const admin = await connectAdmin(plane);
  onTestFinished(() => admin.close());
  const post = async (path: string, body: object) =>
    (await admin.request({ method: 'POST', path, body })).body;
  const asAdmin = createClusterPort(admin, OPEN_GUARD);
  for (const name of [OURS, THEIRS]) {
    await post('/api/v1/namespaces', { metadata: { name } });
    await post(`/api/v1/namespaces/${name}/serviceaccounts`, { metadata: { name: 'app' } });
  }
  const capacity = { memory: '1800Mi', pods: '10' };
  await post('/api/v1/nodes', {
    metadata: { name: NODE },
    spec: { unschedulable: true },
    status: { capacity },
  });
  onTestFinished(
    async () => void (await admin.request({ method: 'DELETE', path: `/api/v1/nodes/${NODE}` })),
  );

  const runPod = async (namespace: string, name: string, memory: string) => {
    const amounts = { memory, cpu: '100m' };
    const app = { name: 'app', image: 'none', resources: { limits: amounts, requests: amounts } };
    const spec = { nodeName: NODE, serviceAccountName: 'app', containers: [app] };
    await post(`/api/v1/namespaces/${namespace}/pods`, { metadata: { name }, spec });
    const containerStatuses = [{ ...app, imageID: '', ready: true, restartCount: 0 }];
    const reply = await asAdmin.send({
      verb: 'patch',
      group: '',
      version: 'v1',
      resource: 'pods',
      subresource: 'status',
      namespace,
      name,
      patchType: 'merge',
      body: { status: { phase: 'Running', containerStatuses } },
    });
    if (reply.kind !== 'ok') throw new Error(reply.message);
    return reply.body;
  };
  const ours = await runPod(OURS, 'ours', '400Mi');
  const theirs = await runPod(THEIRS, 'theirs', '400Mi');

  const grant = async (name: string, grants: readonly Grant[], namespace?: string) => {
    const rules = grants.map(({ why, ...rule }) => rule);
    await post(`${RBAC}/clusterroles`, { metadata: { name }, rules });
    await post(
      namespace ? `${RBAC}/namespaces/${namespace}/rolebindings` : `${RBAC}/clusterrolebindings`,
      {
        metadata: { name },
        roleRef: { apiGroup: 'rbac.authorization.k8s.io', kind: 'ClusterRole', name },
        subjects: [{ kind: 'ServiceAccount', namespace: OURS, name: 'app' }],
      },
    );
  };
  await grant('memory-watched', rbac.watched, OURS);
  await grant('memory-cluster', rbac.cluster);
  const path = await plane.kubeconfigFor({ serviceAccount: { namespace: OURS, name: 'app' } });
  const transport = connect(await kubeconfigEndpoint({ path }));
  onTestFinished(() => transport.close());
  const withMetrics = (cluster: ClusterPort): ClusterPort => ({
    send: async (request) =>
      request.group === 'metrics.k8s.io'
        ? { kind: 'ok', status: 200, body: nodeMetrics(200 * 2 ** 20) }
        : cluster.send(request),
  });
  const operator = withMetrics(
    scopedLists(createClusterPort(transport, OPEN_GUARD, trimmed, bulkOf), [OURS]),
  );
  const decideOurs = () => decide(operator, ours);
  await expect
    .poll(async () => (await decideOurs()).refusal?.message, POLL)
    .toContain('rbac.nodePods');

  await grant('memory-node-pods', rbac.nodePods);
  await expect.poll(async () => (await decideOurs()).to, POLL).toBe('800Mi');

  // Another operator records a resize, and has not yet written it. That leaves 220Mi below the reserve.
  const { record } = await decide(withMetrics(asAdmin), theirs);
  await post(`/apis/homeostat.dev/v1alpha1/namespaces/${THEIRS}/healingactions`, {
    apiVersion: 'homeostat.dev/v1alpha1',
    kind: 'HealingAction',
    ...record,
  });
  const { to, record: own } = await decideOurs();
  expect(to).toBe('620Mi');

  const intent = own.spec.intents[0]!;
  const target = { namespace: OURS, name: 'ours', workload: own.spec.workload };
  const request = resize.request(intent, target, { ...intent, dryRun: false });
  const amounts = { memory: '620Mi' };
  expect(await operator.send(request)).toMatchObject({
    body: { spec: { containers: [{ resources: { limits: amounts, requests: amounts } }] } },
  });
});
