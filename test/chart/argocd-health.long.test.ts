// SPDX-License-Identifier: Apache-2.0
// What the real Argo CD makes of a running operator: the health of our kinds, and the gate as a PostSync hook.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { applicationPath } from '../rig/gitops/argo-cd.ts';
import { applyObjects } from '../rig/gitops/controller.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { type ArgoStage, addArgoCd, healthOf } from './argocd-stage.ts';
import {
  broken,
  exampleObjects,
  filesOf,
  NOWHERE,
  SHOP,
  type SimulatedStage,
  startSimulatedStage,
  VALID,
  workload,
} from './gitops-stage.ts';
import { CHART, mustHelm, NAMESPACE, NO_POLICY } from './helm.ts';

interface HookPod {
  readonly metadata: { readonly name: string };
  readonly spec: {
    readonly serviceAccountName: string;
    readonly containers: readonly { readonly args: readonly string[] }[];
  };
}

describe('Argo CD', () => {
  let stage: SimulatedStage;
  let argo: ArgoStage;

  beforeAll(async () => {
    stage = await startSimulatedStage();
    const install = [
      'install',
      'homeostat',
      CHART,
      NO_POLICY,
      '-n',
      NAMESPACE,
      '--create-namespace',
    ];
    const installed = Promise.all([mustHelm(install, stage.cluster.kubeconfigPath), stage.main()]);
    [argo] = await Promise.all([addArgoCd(stage), installed.then(stage.startOperator)]);
  }, 60 * 60_000);

  afterAll(() => stage?.stop());

  it.concurrent('shows valid objects Healthy, also beside an ill workload, and broken ones Degraded', async () => {
    const ill = workload('ill', 'good');
    Object.assign(ill.spec.template.spec, NOWHERE);
    await applyObjects(stage.cluster, ill);
    const repository = await argo.deploy('policies', filesOf('app', VALID));
    await argo.ready('policies');
    const objects = broken('argocd-application-controller');
    await repository.commit('broken', filesOf('app', objects));
    await argo.refresh('policies');
    const expected = Object.fromEntries(
      [...VALID, ...objects].map(({ kind, metadata: { name } }) => [
        `${kind}/${name}`,
        { status: name === 'broken' ? 'Degraded' : 'Healthy' },
      ]),
    );
    await argo.until('policies', (status) => expect(healthOf(status)).toMatchObject(expected));
    expect(await argo.refresh('policies')).toMatchObject({
      sync: { status: 'Synced' },
      health: { status: 'Degraded' },
    });
  });

  /** Stands for the kubelet of the hook's pod: runs it as its container says, with its account. */
  const runHook = async (): Promise<string> => {
    const { cluster, main } = stage;
    const pods = `/api/v1/namespaces/${SHOP}/pods`;
    const { metadata, spec } = await cluster.waitFor('the pod of the hook', async () => {
      const query = '?labelSelector=job-name=web-gate&fieldSelector=status.phase=Pending';
      return (await cluster.request<{ items: readonly HookPod[] }>('GET', pods + query)).body
        .items[0];
    });
    const serviceAccount = { namespace: SHOP, name: spec.serviceAccountName };
    const flags = [
      '-n',
      SHOP,
      '-o',
      'json',
      '--kubeconfig',
      await cluster.kubeconfigFor({ serviceAccount }),
    ];
    const { code, stdout } = await runCommand(process.execPath, [
      await main(),
      ...spec.containers[0]!.args,
      ...flags,
    ]);
    const status = { phase: code === 0 ? 'Succeeded' : 'Failed' };
    await cluster.request('PATCH', `${pods}/${metadata.name}/status`, { status });
    return JSON.parse(stdout).reason;
  };

  it.concurrent('runs the gate as a PostSync hook, which fails the sync of a bad release', async () => {
    const [job] = await exampleObjects('gate/post-sync.yaml');
    // The simulated node would report success at once.
    Object.assign(job.spec.template.spec, NOWHERE);
    const gate = [...(await exampleObjects('gate/rbac.yaml')), job];
    const repository = await argo.deploy(
      'web',
      filesOf('app', [...gate, workload('web', 'good-1')]),
    );
    const synced = async (revision: string, reason: string, phase: string) => {
      expect(await runHook()).toBe(reason);
      await argo.until('web', (status) =>
        expect(status.operationState).toMatchObject({ phase, syncResult: { revision } }),
      );
    };
    const release = async (version: string) => {
      const commit = await repository.commit(version, filesOf('app', [workload('web', version)]));
      await argo.refresh('web');
      return commit;
    };
    await synced(await repository.head(), 'NoBaseline', 'Succeeded');
    await synced(await release('good-2'), 'NoWorse', 'Succeeded');
    // Automated syncs are retried five times by default.
    await stage.cluster.request('PATCH', applicationPath('web'), {
      spec: { syncPolicy: { retry: { limit: 0 } } },
    });
    await synced(await release('bad-3'), 'Errors', 'Failed');
  });
});
