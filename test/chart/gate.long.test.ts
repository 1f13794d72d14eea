// SPDX-License-Identifier: Apache-2.0
// `gate` with the permissions of examples/gate, against the real operator with two replicas: as a CI job, and from the
// operator's image in an analysis Job of the real Argo Rollouts.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { gate } from '../../src/cli/commands/gate.ts';
import { runCommandLine } from '../../src/cli/program.ts';
import { startArgoRollouts } from '../rig/control-plane/argo-rollouts.ts';
import { applyObjects } from '../rig/gitops/controller.ts';
import { reasonToSkipRealNode } from '../rig/real-node/requirements.ts';
import {
  ownObject,
  ROOT,
  SHOP,
  type Stage,
  startRealStage,
  WATCHING,
  workload,
} from './gitops-stage.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY, TRUST_HOST } from './helm.ts';

const skip = await reasonToSkipRealNode();
const ARGO = { apiVersion: 'argoproj.io/v1alpha1', kind: 'Rollout' };

const rollout = (version: string) => {
  const { metadata, spec } = workload('canary', version);
  const analysis = {
    templates: [{ templateName: 'homeostat-gate' }],
    args: [{ name: 'rollout', valueFrom: { fieldRef: { fieldPath: 'metadata.name' } } }],
  };
  const strategy = { canary: { steps: [{ setWeight: 25 }, { analysis }] } };
  return { ...ARGO, metadata, spec: { ...spec, strategy } };
};

describe.skipIf(skip !== undefined)('gate', () => {
  let stage: Stage;
  let kubeconfig: string;

  const run = async (target: string, config = kubeconfig) => {
    let out = '';
    const code = await runCommandLine({
      argv: ['gate', target, '-n', SHOP, '--kubeconfig', config, '--timeout=5m', '-o', 'json'],
      commands: [gate],
      program: 'homeostat',
      environment: {},
      now: Date.now,
      columns: null,
      isColoured: false,
      complain: (text) => console.log(target, text),
      out: (text) => {
        out += text;
      },
    });
    return { code, ...JSON.parse(out) };
  };

  beforeAll(async () => {
    stage = await startRealStage();
    const { cluster, kubectl } = stage;
    await startArgoRollouts(cluster, SHOP);
    await kubectl(
      'apply',
      '-n',
      SHOP,
      ...['rbac', 'analysis-template'].flatMap((name) => [
        '-f',
        `${ROOT}/examples/gate/${name}.yaml`,
      ]),
    );
    kubeconfig = await cluster.kubeconfigFor({
      serviceAccount: { namespace: SHOP, name: 'homeostat-gate' },
    });
    await applyObjects(
      cluster,
      workload('web', 'good-1'),
      workload('quiet', 'good-1'),
      rollout('good-1'),
    );
  }, 25 * 60_000);

  afterAll(() => stage?.stop());

  it('says what is missing', async () => {
    const { cluster } = stage;
    expect(await run('web')).toMatchObject({ code: 3, reason: 'NotInstalled' });
    const install = [
      'install',
      'homeostat',
      CHART,
      NO_POLICY,
      TRUST_HOST,
      '-n',
      NAMESPACE,
      '--create-namespace',
      '--wait',
    ];
    await mustHelm(install, cluster.kubeconfigPath);
    expect(await run('web', cluster.kubeconfigPath)).toMatchObject({
      code: 3,
      reason: 'NotSelected',
    });
    const stranger = await cluster.kubeconfigFor({ user: 'stranger' });
    expect(await run('web', stranger)).toMatchObject({ code: 3, reason: 'Forbidden' });
    const targets = [...WATCHING.targets, { name: 'canary', ...ARGO, resourceName: 'canary' }];
    await applyObjects(cluster, ownObject('HealingPolicy', 'releases', { ...WATCHING, targets }));
    await Promise.all(['deployment-web', 'deployment-quiet', 'rollout-canary'].map(stage.baseline));
  });

  it.concurrent('passes a good release across a change of leader, and fails a bad one', async () => {
    const { cluster, kubectl } = stage;
    await applyObjects(cluster, workload('web', 'good-2'));
    const result = run('deploy/web');
    const newest = '{.status.releases[0].reason}=Comparing';
    await kubectl(
      'wait',
      '-n',
      SHOP,
      'releaseverdict/deployment-web',
      `--for=jsonpath=${newest}`,
      '--timeout=5m',
    );
    const holder = await kubectl(
      'get',
      'lease/homeostat',
      '-n',
      NAMESPACE,
      '-o=jsonpath={.spec.holderIdentity}',
    );
    await kubectl('delete', 'pod', '-n', NAMESPACE, holder.split('_')[0]!);
    expect(await result).toMatchObject({
      code: 0,
      release: { revision: 2, after: { errorPercent: 0 } },
    });
    await applyObjects(cluster, workload('web', 'bad-3'));
    expect(await run('deploy/web')).toMatchObject({
      code: 1,
      reason: 'Errors',
      release: { revision: 3 },
    });
    await cluster.waitFor('both have an Event', async () => {
      const events = await kubectl('events', '-n', SHOP, '--for=deployment/web');
      return events.includes('ReleaseGood') && events.includes('ReleaseBad');
    });
  });

  it.concurrent('has a code of its own for a release without traffic', async () => {
    await applyObjects(stage.cluster, workload('quiet', 'idle-2'));
    expect(await run('quiet')).toMatchObject({ code: 4, reason: 'NotEnoughTraffic' });
  });

  it.concurrent('aborts a bad canary, and lets a good one through', async () => {
    const { cluster, kubectl } = stage;
    const analysed = async (version: string, revision: number) => {
      await applyObjects(cluster, rollout(version));
      return cluster.waitFor(`revision ${revision} is analysed`, async () => {
        const { items } = JSON.parse(
          await kubectl('get', 'analysisruns', '-n', SHOP, '-o', 'json'),
        );
        const { phase } = items.find(
          ({ metadata }: { metadata: { annotations: Record<string, string> } }) =>
            metadata.annotations['rollout.argoproj.io/revision'] === `${revision}`,
        ).status;
        return !['', 'Pending', 'Running'].includes(phase) && phase;
      });
    };
    expect(await analysed('bad-2', 2)).toBe('Failed');
    expect(await run('rollout/canary')).toMatchObject({ code: 1, reason: 'Errors' });
    expect(await analysed('good-3', 3)).toBe('Successful');
    const codes = '-o=jsonpath={.items[*].status.containerStatuses[0].state.terminated.exitCode}';
    const jobs = await kubectl('get', 'pods', '-n', SHOP, '-l', 'job-name', codes);
    expect(jobs.split(' ').toSorted()).toEqual(['0', '1']);
  });
});
