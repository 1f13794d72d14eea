// SPDX-License-Identifier: Apache-2.0
// Which waivers count after Helm has installed or upgraded the chart on a real API server. No pod runs.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { policyIn } from '../../src/api/cluster-healing-policy.ts';
import { known } from '../../src/base/domain/actions/fact.ts';
import type { ClusterPort } from '../../src/base/domain/cluster/cluster.ts';
import { RECOMMENDED_WAIVERS } from '../../src/base/domain/reasons/approval.ts';
import { whyWaiversUnchecked } from '../../src/control/change/approval/waiver-author.ts';
import { registered } from '../../src/control/registered.ts';
import {
  parseClusterHealingPolicy,
  parseHealingPolicy,
} from '../../src/kubernetes/objects/parse-kinds.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { apply } from '../rig/operator/objects.ts';
import { CHART, mustHelm, NAMESPACE, RELEASED_CHART } from './helm.ts';

const WAIVING = `recommendedPolicy.mode=Auto,recommendedPolicy.waive={${RECOMMENDED_WAIVERS}}`;
const RECOMMENDED = ['clusterhealingpolicy', 'homeostat-recommended'];

let cluster: ControlPlane;

const kubectl = async (...args: readonly string[]): Promise<string> => {
  const { code, stdout, stderr } = await cluster.kubectl(args);
  if (code !== 0) throw new Error(stderr);
  return stdout;
};

const release = (command: 'install' | 'upgrade', chart: string, ...args: readonly string[]) =>
  mustHelm([command, 'homeostat', chart, '-n', NAMESPACE, ...args], cluster.kubeconfigPath);

const uninstall = () =>
  mustHelm(['uninstall', 'homeostat', '-n', NAMESPACE, '--no-hooks'], cluster.kubeconfigPath);

const send: ClusterPort['send'] = async ({ group, version, resource, namespace, name }) => {
  const scope = namespace ? `/namespaces/${namespace}` : '';
  const path = `/apis/${group}/${version}${scope}/${resource}/${name}`;
  const { status, body } = await cluster.request('GET', path);
  if (status !== 200) throw new Error(`${status} for ${path}`);
  return { kind: 'ok', status, body };
};

/** What the operator says of the waivers of a policy in `shop`. */
const whyUnchecked = async (object: readonly string[]): Promise<string | null> => {
  const raw = JSON.parse(await kubectl('get', ...object, '-n', 'shop', '-o', 'json'));
  const policy = raw.metadata.namespace
    ? parseHealingPolicy(raw)!
    : policyIn(parseClusterHealingPolicy(raw)!, 'shop', []);
  const clock = { wallMs: Date.now };
  const ports = {
    cluster: { send },
    clock,
    leadership: { leaseName: 'homeostat' },
    loadChoices: async () => registered,
  };
  return whyWaiversUnchecked(ports, NAMESPACE, known(policy, Date.now(), 'kubectl'));
};

beforeAll(async () => {
  cluster = await startControlPlane({
    name: 'waivers',
    components: ['etcd', 'kube-apiserver', 'kube-controller-manager'],
  });
  for (const name of [NAMESPACE, 'shop']) await kubectl('create', 'namespace', name);
}, 20 * 60_000);
afterAll(() => cluster?.stop());

it('counts the waivers of a first installation', async () => {
  // Without --wait, Helm may run the policy's hook before the API server serves its CRD.
  await release('install', CHART, '--wait=legacy', '--set', `${WAIVING},replicas=0`);
  expect(await whyUnchecked(RECOMMENDED)).toBeNull();
});

it("after an upgrade, counts the chart's waivers, and an older one once it is confirmed", async () => {
  await uninstall();
  await apply(cluster, [
    {
      apiVersion: 'homeostat.dev/v1alpha1',
      kind: 'HealingPolicy',
      metadata: { name: 'own', namespace: 'shop' },
      spec: {
        mode: 'Auto',
        targets: [{ name: 'web', kind: 'Deployment', resourceName: 'web' }],
        triggers: [{ name: 'down', unavailable: {} }],
        actions: [{ name: 'undo', revert: {}, waive: ['UndoesDeploy'] }],
      },
    },
  ]);
  // The hook's policy has stayed, so it is older than the next admission policy, and Helm adopts it.
  await release(
    'install',
    RELEASED_CHART,
    '--set',
    `${WAIVING},offerFixes=true,recommendedPolicy.version=3`,
  );
  await release('upgrade', CHART, '--reset-then-reuse-values');
  expect(await whyUnchecked(RECOMMENDED)).toBeNull();

  const own = ['healingpolicy', 'own'];
  const [, command = ''] = /`kubectl (.*)`/.exec((await whyUnchecked(own)) ?? '') ?? [];
  await kubectl(...command.split(' '));
  expect(await whyUnchecked(own)).toBeNull();
});

it('does not vouch for a policy that differs from what the chart has rendered', async () => {
  const patch = JSON.stringify({ spec: { namespaceSelector: { matchLabels: { team: 'a' } } } });
  await kubectl('patch', ...RECOMMENDED, '--type=merge', '-p', patch);
  expect(await whyUnchecked(RECOMMENDED)).not.toBeNull();
});

it('counts the waivers of the policy in each watched namespace', async () => {
  await uninstall();
  await release('install', CHART, '--set', `${WAIVING},watchNamespaces={shop}`);
  expect(await whyUnchecked(['healingpolicy', 'homeostat-recommended'])).toBeNull();
});
