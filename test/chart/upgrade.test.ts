// SPDX-License-Identifier: Apache-2.0
// The last release, from the history of this repository, asks for a rollback under each version of its recommended
// policy. Then `helm upgrade` and this checkout's operator replace it. One operator serves all four Helm releases.
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { requestOf } from '../../src/kubernetes/objects/approval-request.ts';
import { textAt } from '../../src/kubernetes/objects/raw-json.ts';
import { readConfig } from '../../src/operator/config.ts';
import { RECOMMENDED_POLICY } from '../../tools/generate/recommended-policy.ts';
import { ROOT, textOf } from '../docs/markdown.ts';
import type { ControlPlane } from '../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../rig/control-plane/start-control-plane.ts';
import { kubectlOrThrow } from '../rig/gitops/controller.ts';
import {
  apply,
  namespaceObject,
  ourObjects,
  podsReady,
  webDeployment,
} from '../rig/operator/objects.ts';
import { type OperatorProcess, startOperatorProcess } from '../rig/operator/operator-process.ts';
import { type ProcessNode, startProcessNode } from '../rig/process-node/process-node.ts';
import { runCommand } from '../rig/toolchain/run-command.ts';
import { CHART, helm, mustHelm, NAMESPACE, RELEASE, RELEASED_CHART } from './helm.ts';

const API = 'homeostat.dev/v1alpha1';
const SUCCESS = { code: 0, stderr: expect.not.stringContaining('Error') };
const ASKING = 'recommendedPolicy.enabled=true,recommendedPolicy.mode=Approve,rbac.rollback=true';
/** The first has a ClusterHealingPolicy, which changes together with its CRD. The others' policies take precedence. */
const RELEASES = [
  { shop: 'v4', name: 'homeostat', values: `${ASKING},recommendedPolicy.version=4` },
  ...[1, 2, 3].map((version) => ({
    shop: `v${version}`,
    name: `homeostat-v${version}`,
    values: `${ASKING},crds.enabled=false,watchNamespaces={v${version}},recommendedPolicy.version=${version}`,
  })),
];
const SHOPS = RELEASES.map(({ shop }) => shop);

const { code } = await runCommand('git', ['cat-file', '-e', RELEASE], { cwd: ROOT });
if (code !== 0) console.warn(`this clone lacks the commit ${RELEASE}`);

describe.skipIf(code !== 0)(`an upgrade from ${RELEASE}`, () => {
  let cluster: ControlPlane;
  let node: ProcessNode;
  let operator: OperatorProcess;
  let before: Awaited<ReturnType<typeof stateOf>>[];

  const kubectl = (...args: readonly string[]) => kubectlOrThrow(cluster, args);
  const policies = async (): Promise<{ metadata: { uid: string }; spec: object }[]> =>
    JSON.parse(await kubectl('get', 'chpol,hpol', '-A', '-o', 'json')).items;

  const startOperator = async (main?: string) => {
    const serviceAccount = { namespace: NAMESPACE, name: 'homeostat' };
    operator = await startOperatorProcess({
      ...(main && { main }),
      kubeconfig: await cluster.kubeconfigFor({ serviceAccount }),
      namespace: NAMESPACE,
      // The checkpoint stands in for the state that a new pod gets from the replica beside it.
      args: ['--checkpoint-interval=1s'],
      logFile: join(cluster.dir, 'operator.log'),
      watchdog: cluster.watchdog,
    });
  };

  const stateOf = async (shop: string) => ({
    incidents: (await ourObjects(cluster, 'incidents', shop)).map(({ metadata, status }) => ({
      uid: metadata.uid,
      isOpen: textAt(status, 'state') !== 'Resolved',
    })),
    actions: (await ourObjects(cluster, 'healingactions', shop)).map((each) => ({
      name: each.metadata.name,
      uid: each.metadata.uid,
      phase: each.status?.phase,
      request: requestOf('healingaction', each).id,
    })),
  });

  /** Without `Recreate`, the previous pod would serve on, and a rollback would wait for `startupGrace`. */
  const webOf = (shop: string, image: string) => {
    const web = webDeployment(shop);
    Object.assign(web.spec.template.spec.containers[0]!, { image });
    return { ...web, spec: { ...web.spec, replicas: 1, strategy: { type: 'Recreate' } } };
  };

  beforeAll(async () => {
    cluster = await startControlPlane({ name: 'upgrade' });
    node = await startProcessNode(cluster, {
      programs: {
        good: { command: '/bin/sleep', args: ['3600'] },
        bad: { command: '/bin/false', args: [] },
      },
    });
    await apply(cluster, [NAMESPACE, ...SHOPS].map(namespaceObject));
    await apply(
      cluster,
      SHOPS.map((shop) => webOf(shop, 'good')),
    );
    for (const { name, values } of RELEASES) {
      const flags = ['-n', NAMESPACE, '--wait=legacy', '--set', `replicas=0,${values}`];
      await mustHelm(['install', name, RELEASED_CHART, ...flags], cluster.kubeconfigPath);
    }
    const old = join(cluster.dir, 'released');
    const script = `mkdir ${old}
      git -c safe.directory='*' archive ${RELEASE} src package.json | tar -x -C ${old}
      ln -s "$PWD/node_modules" ${old}/node_modules`;
    expect(await runCommand('bash', ['-ec', script], { cwd: ROOT })).toMatchObject({ code: 0 });
    await Promise.all([startOperator(join(old, 'src/main.ts')), podsReady(cluster, SHOPS, 1)]);
    await kubectl('wait', '--for=condition=Ready', 'chpol,hpol', '--all', '-A', '--timeout=5m');
    for (const shop of SHOPS) await kubectl('set', 'image', 'deploy/web', '*=bad', '-n', shop);
    before = await cluster.waitFor('each rollback awaits approval', async () => {
      const all = await Promise.all(SHOPS.map(stateOf));
      const pending = { incidents: [{ isOpen: true }], actions: [{ phase: 'AwaitingApproval' }] };
      expect(all).toMatchObject(SHOPS.map(() => pending));
      return all;
    });
  }, 20 * 60_000);

  afterAll(async () => {
    await operator?.stop();
    await node?.stop();
    await cluster?.stop();
  });

  const upgrade = (name: string, ...flags: readonly string[]) =>
    helm(['upgrade', name, CHART, '-n', NAMESPACE, ...flags], cluster.kubeconfigPath);

  it('refuses `--reuse-values`, which would keep the old defaults, and names the flag to use', async () => {
    expect(await upgrade('homeostat', '--reuse-values')).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('--reset-then-reuse-values'),
    });
  });

  it('keeps each policy with its mode, and brings the new steps and defaults', async () => {
    const old = await policies();
    for (const { name } of RELEASES)
      expect(await upgrade(name, '--reset-then-reuse-values')).toMatchObject(SUCCESS);
    const { actions } = parse(textOf(RECOMMENDED_POLICY.source)).spec;
    expect(await policies()).toMatchObject(
      old.map(({ metadata: { uid } }) => ({
        metadata: { uid },
        spec: { mode: 'Approve', actions },
      })),
    );
    const args = await kubectl('get', 'deploy/homeostat', '-n', NAMESPACE, '-o=jsonpath={..args}');
    expect(readConfig(JSON.parse(args), {})).toMatchObject({
      queryAddress: { host: '127.0.0.1' },
      watchStores: true,
      otlpTrustedSenders: [
        `${NAMESPACE}/homeostat-node-collector`,
        `${NAMESPACE}/homeostat-gateway`,
      ],
    });
  });

  it('carries the Incidents on, and accepts an approval of each earlier request', async () => {
    await operator.stop();
    await startOperator();
    await cluster.waitFor(
      'it leads',
      async () => JSON.parse((await operator.page('/decisions')).body).leader,
    );
    expect(await Promise.all(SHOPS.map(stateOf))).toEqual(before);
    const approver = await kubectl('auth', 'whoami', '-o=jsonpath={.status.userInfo.username}');
    for (const [index, namespace] of SHOPS.entries()) {
      const { name, uid, request } = before[index]!.actions[0]!;
      const spec = { actionRef: { name, uid }, request, decision: 'Approve', approver };
      const approval = { apiVersion: API, kind: 'HealingApproval', metadata: { name }, spec };
      const path = `/apis/${API}/namespaces/${namespace}/healingapprovals`;
      expect(await cluster.request('POST', path, approval)).toMatchObject({ status: 201 });
    }
    await cluster.waitFor('each request is carried out', async () => {
      expect(await Promise.all(SHOPS.map(stateOf))).toMatchObject(
        before.map(({ incidents: [incident], actions: [action] }) => ({
          incidents: [{ uid: incident?.uid }],
          actions: [{ uid: action?.uid, phase: expect.stringMatching(/Verifying|Succeeded/) }],
        })),
      );
      return true;
    });
    expect(await kubectl('get', 'deploy', '-A', '-o=jsonpath={..image}')).not.toContain('bad');
  });

  it("then takes the released README's command with `--reuse-values`", async () => {
    const values = '--set=offerFixes=true,recommendedPolicy.version=4';
    expect(await upgrade('homeostat', '--reuse-values', values)).toMatchObject(SUCCESS);
    await kubectl('get', 'secret/homeostat-revert', '-n', NAMESPACE);
  });
});
