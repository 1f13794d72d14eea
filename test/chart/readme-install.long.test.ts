// SPDX-License-Identifier: Apache-2.0
// The README's install, as written, on a real node; then a release that crashes.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Condition } from '../../src/api/scalars.ts';
import type { Finding } from '../../src/cli/doctor/check.ts';
import { textOf } from '../docs/markdown.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startTutorialCluster, type TutorialCluster } from '../rig/tutorial/cluster.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const helmCommandsOf = (page: string): readonly string[] =>
  textOf(page).match(/^helm (.*\\\n)*.*/gm) ?? [];

describe.skipIf(skip !== undefined)('the install of README.md', () => {
  let tutorial: TutorialCluster;

  /** Waits until the operator has seen the mode and a workload, and returns the status of each condition. */
  const conditionsIn = (mode: string) =>
    tutorial.cluster.waitFor(`the policy watches a workload in ${mode}`, async () => {
      const { body } = await tutorial.cluster.request<{
        status?: { effectiveMode: string; conditions: readonly Condition[] };
      }>('GET', '/apis/homeostat.dev/v1alpha1/clusterhealingpolicies/homeostat-recommended');
      const { effectiveMode, conditions = [] } = body.status ?? {};
      const all = Object.fromEntries(conditions.map(({ type, status }) => [type, status]));
      return effectiveMode === mode && all['Ready'] === 'True' && all['Verified'] === 'True' && all;
    });

  const doctorOnRollback = async (): Promise<readonly string[]> => {
    const found: readonly Finding[] = JSON.parse(
      await tutorial.shell('kubectl homeostat doctor -o json || true'),
    );
    return found.filter(({ says }) => says.includes('rbac.rollback')).map(({ state }) => state);
  };

  beforeAll(async () => {
    tutorial = await startTutorialCluster('readme');
    // The node has imported the image that the README pushes.
    await tutorial.shell(`IMAGE=homeostat
      ${helmCommandsOf('README.md').join('\n')}
      kubectl create namespace tutorial
      kubectl create deployment web -n tutorial --replicas=2 --image=node:24-slim -- \\
        /usr/local/bin/node -e 'process.env.BROKEN ? process.exit(1) : setInterval(() => 0, 1e6)'
      kubectl patch deployment web -n tutorial -p '{"spec":{"minReadySeconds":10}}'
      kubectl rollout status deployment/web -n tutorial`);
  }, 25 * 60_000);

  afterAll(() => tutorial?.cluster.stop());

  it('gives a policy that is Ready, and says what Auto will need', async () => {
    expect(await conditionsIn('DryRun')).toMatchObject({
      RBACSatisfied: 'True',
      PermittedToAct: 'False',
    });
    expect(await doctorOnRollback()).toEqual(['warning']);
  });

  it('simulates a rollback without the permission', async () => {
    await tutorial.shell('kubectl set env deployment/web -n tutorial BROKEN=1');
    const { spec } = await tutorial.cluster.waitFor('an action is simulated', async () => {
      const { body } = await tutorial.cluster.request<{ items: readonly HealingAction[] }>(
        'GET',
        '/apis/homeostat.dev/v1alpha1/healingactions',
      );
      return body.items.find(({ status }) => status?.phase === 'Simulated');
    });
    expect(spec.action).toHaveProperty('rollback');
    expect(spec.missingPermission).toContain('rbac.rollback=true');
    expect(await tutorial.shell('kubectl set env deployment/web -n tutorial --list')).toContain(
      'BROKEN',
    );
  });

  it('asks to roll back after the upgrade of docs/howto/install.md', async () => {
    const upgrade = helmCommandsOf('docs/howto/install.md').find((each) => / upgrade /.test(each));
    await tutorial.shell(`CHART=charts/homeostat; ${upgrade}`);
    await tutorial.cluster.waitFor('an approval is asked for', async () =>
      (await tutorial.list<HealingAction>('healingactions')).some(
        ({ status }) => status?.phase === 'AwaitingApproval',
      ),
    );
    expect(await conditionsIn('Approve')).not.toHaveProperty('PermittedToAct');
    expect(await doctorOnRollback()).toEqual([]);
  });
});
