// SPDX-License-Identifier: Apache-2.0
// The README's install, as written, on a real node; then a release that crashes, and a bad Helm upgrade.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type { HealingAction } from '../../src/api/healing-action.ts';
import type { Condition } from '../../src/api/scalars.ts';
import type { Finding } from '../../src/cli/doctor/check.ts';
import { textOf } from '../docs/markdown.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import { startTutorialCluster, type TutorialCluster } from '../rig/tutorial/cluster.ts';

const skip = await reasonToSkipRealNode();
if (skip !== undefined) console.warn(skip);

const commandOf = (start: string): string => {
  const [command] = new RegExp(`^${start} (.*\\\\\\n)*.*`, 'm').exec(textOf('README.md')) ?? [];
  if (command === undefined) throw new Error(`README.md has no command "${start}"`);
  return command;
};

/** What the README says that a state must have been healthy for, and one evaluation. */
const HEALTHY_MS = 190_000;
const SHOP = 'shop test/fixtures/charts/shop -n shop';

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

  const doctorOn = async (subject: string): Promise<readonly Finding[]> => {
    const found: readonly Finding[] = JSON.parse(
      await tutorial.shell('kubectl homeostat doctor -o json || true'),
    );
    return found.filter(({ says }) => says.includes(subject));
  };

  beforeAll(async () => {
    tutorial = await startTutorialCluster('readme');
    // The node has imported the image that the README pushes.
    await tutorial.shell(`helm install ${SHOP} --create-namespace`);
    const printed = await tutorial.follow(
      `IMAGE=homeostat
      ${commandOf('kubectl homeostat setup')}
      ${commandOf('helm install')}`,
    );
    expect(printed).toContain(commandOf('helm install'));
    // The broken pod is Ready before it exits. Otherwise a rollback would wait five minutes for `startupGrace`.
    await tutorial.shell(`helm test homeostat -n homeostat-system
      kubectl create namespace tutorial
      kubectl create deployment web -n tutorial --replicas=2 --image=node:26-slim -- \\
        /usr/local/bin/node -e 'process.env.BROKEN ? setTimeout(process.exit, 4000, 1) : setInterval(() => 0, 1e6)'
      kubectl patch deployment web -n tutorial -p '{"spec":{"minReadySeconds":10}}'
      kubectl rollout status deployment/web -n tutorial`);
  }, 25 * 60_000);

  afterAll(() => tutorial?.cluster.stop());

  it('gives a policy that is Ready, and says what Auto will need', async () => {
    expect(await conditionsIn('DryRun')).toMatchObject({
      RBACSatisfied: 'True',
      PermittedToAct: 'False',
    });
    expect(await doctorOn('rbac.rollback=true')).toEqual([]);
    expect(await doctorOn('next step')).toMatchObject([{ mend: [commandOf('helm upgrade')] }]);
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

  it('asks to roll back once it may act', async () => {
    await tutorial.shell(commandOf('helm upgrade'));
    await tutorial.cluster.waitFor('an approval is asked for', async () =>
      (await tutorial.list<HealingAction>('healingactions')).some(
        ({ status }) => status?.phase === 'AwaitingApproval',
      ),
    );
    expect(await conditionsIn('Approve')).not.toHaveProperty('PermittedToAct');
    expect([await doctorOn('rbac.rollback'), await doctorOn('next step')]).toEqual([[], []]);
    await tutorial.shell('kubectl delete deployment web -n tutorial');
  });

  it(
    'undoes a bad Helm upgrade with one approval',
    async () => {
      const { cluster, shell } = tutorial;
      const field = (object: string, path: string) =>
        shell(`kubectl get ${object} -n shop -o jsonpath='{${path}}'`);
      const readyMs = Date.parse(
        await field(
          'deployment/shop',
          '.status.conditions[?(@.type=="Progressing")].lastUpdateTime',
        ),
      );
      await cluster.waitFor(
        'the shop has been healthy for long enough',
        async () => Date.now() - readyMs >= HEALTHY_MS,
      );
      await shell(`helm upgrade ${SHOP} --set poolSize=ten`);
      const actionIn = (phase: string) =>
        cluster.waitFor(`an action is ${phase}`, async () => {
          const { body } = await cluster.request<{ items: readonly HealingAction[] }>(
            'GET',
            '/apis/homeostat.dev/v1alpha1/namespaces/shop/healingactions',
          );
          return body.items.find(({ status }) => status?.phase === phase);
        });
      await actionIn('AwaitingApproval');
      // It exits with 1 while a request waits.
      const status = await shell(`set +e; ${commandOf('kubectl homeostat status')}\ntrue`);
      const [, action = ''] = /approve (\S+) -n shop/.exec(status) ?? [];
      expect(action, status).not.toBe('');
      await shell(
        commandOf('kubectl homeostat approve')
          .replace('ACTION', action)
          .replace('NAMESPACE', 'shop'),
      );

      expect((await actionIn('Verifying')).spec.action).toHaveProperty('revert');
      await shell('kubectl rollout status deployment/shop -n shop');
      expect(await field('configmap/shop', '.data.POOL_SIZE')).toBe('10');
      expect(await field('deployment/shop', '.status.readyReplicas')).toBe('2');
      await shell('helm rollback shop 1 -n shop --wait');
    },
    10 * 60_000,
  );
});
