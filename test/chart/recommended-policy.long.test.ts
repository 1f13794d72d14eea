// SPDX-License-Identifier: Apache-2.0
// The recommended policy through the life of a release. Each case begins on a cluster without the CRDs.
import { beforeEach, expect, it } from 'vitest';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { CHART, mustHelm, NAMESPACE } from './helm.ts';

const ENABLED = 'recommendedPolicy.enabled=true';

let cluster: ControlPlane;
beforeEach(async () => {
  cluster = await startControlPlane({ name: 'recommended' });
  await cluster.kubectl(['create', 'namespace', 'shop']);
  return () => cluster.stop();
});

const helm = (command: string, ...args: readonly string[]) =>
  mustHelm([command, 'homeostat', ...args, '-n', NAMESPACE], cluster.kubeconfigPath);
// Without --wait, Helm may run the policy's hook before the API server serves its CRD.
// The legacy strategy does not wait for the policy's status, which no operator writes here.
const install = (values: string) =>
  helm('install', CHART, '--create-namespace', '--wait=legacy', '--set', `replicas=0,${values}`);
const upgrade = (values: string) =>
  helm('upgrade', CHART, '--reuse-values', '--wait=legacy', '--set', values);

const policies = async (): Promise<readonly { metadata: { uid: string }; spec: object }[]> => {
  const args = ['get', 'clusterhealingpolicies,healingpolicies', '-A', '-o', 'json'];
  return JSON.parse((await cluster.kubectl(args)).stdout).items;
};

it.each([ENABLED, `${ENABLED},watchNamespaces={shop}`])(
  'is kept over upgrades, and follows the values: %s',
  async (values) => {
    await install(values);
    const [first] = await policies();
    expect(first?.spec).toMatchObject({ mode: 'DryRun' });
    for (const mode of ['Approve', 'Observe']) {
      await upgrade(`recommendedPolicy.mode=${mode}`);
      expect(await policies()).toMatchObject([
        { metadata: { uid: first?.metadata.uid }, spec: { mode } },
      ]);
    }
    await helm('rollback', '1');
    expect(await policies()).toMatchObject([{ spec: { mode: 'DryRun' } }]);
    await helm('uninstall');
    expect(await policies()).toEqual([]);
  },
);

it('is removed by an uninstall right after the install, and comes back with the next', async () => {
  for (const values of [ENABLED, `${ENABLED},recommendedPolicy.excludeNamespaces={shop}`]) {
    await install(values);
    expect(await policies()).toHaveLength(1);
    await helm('uninstall');
    expect(await policies()).toEqual([]);
  }
});

it('is removed when the first upgrade turns it off', async () => {
  await install(`${ENABLED},recommendedPolicy.mode=Auto`);
  await upgrade('recommendedPolicy.enabled=false');
  expect(await policies()).toEqual([]);
});
