// SPDX-License-Identifier: Apache-2.0
// Faults of the platform on a real control plane, with the chart's roles and its policy. The teams belong
// to the second shard, which watches neither the operator's namespace nor that of the webhook.
import { afterAll, beforeAll, expect, it } from 'vitest';
import { SHARD_LABEL } from '../../../src/base/domain/cluster/shards.ts';
import { CHART, mustHelm, NAMESPACE } from '../../chart/helm.ts';
import { customKind, webhook } from '../../model/platform-objects.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { NoticeReceiver } from '../../rig/notice-receiver.ts';
import {
  apply,
  namespaceObject,
  ourObjects,
  podsOf,
  webDeployment,
} from '../../rig/operator/objects.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { ShardedInstallation } from './sharded-installation.ts';

const TEAMS = ['red', 'green', 'blue'];
const WAIT_MS = 300_000;
let cluster: ControlPlane;
let shards: ShardedInstallation;
let receiver: NoticeReceiver;

const kubectl = async (line: string): Promise<void> => {
  const { code, stderr } = await cluster.kubectl(line.split(' '));
  expect(code, stderr).toBe(0);
};
const deployment = (namespace: string, name: string, pool: string) => {
  const made: Json = webDeployment(namespace, name);
  made.spec.replicas = 1;
  made.spec.template.spec.nodeSelector = { pool };
  return made;
};
const manifest = ({ metadata: { name, namespace }, ...rest }: Json) => ({
  ...rest,
  metadata: { name, namespace },
});
const incidentsIn = (namespace: string): Promise<readonly Json[]> =>
  ourObjects(cluster, 'incidents', namespace);
const notified = (path: string) =>
  receiver.received.filter((each) => each.path.endsWith(path)).map(({ body }) => body);
const failed = (reason: string, types = ['Ready']) => ({
  conditions: types.map((type) => ({
    type,
    status: 'False',
    reason,
    lastTransitionTime: new Date().toISOString(),
  })),
});

beforeAll(async () => {
  cluster = await startControlPlane({ name: 'platform', kwok: true });
  receiver = await NoticeReceiver.start();
  const to = (name: string) => ({
    name,
    webhook: { url: `${receiver.url}/${name}` },
  });
  receiver.write({ receivers: [to('chat'), { ...to('pager'), minSeverity: 'error' }] });
  await Promise.all(
    ['good', 'bad'].map((pool) => cluster.addKwokNodes(1, { namePrefix: pool, labels: { pool } })),
  );
  const values =
    'replicas=0,shards.names={a,b},lease.duration=30s,lease.renewDeadline=25s,recommendedPolicy.mode=Auto,rbac.rollback=true';
  await mustHelm(
    [
      'install',
      'homeostat',
      CHART,
      '-n',
      NAMESPACE,
      '--create-namespace',
      '--wait=legacy',
      '--set',
      values,
    ],
    cluster.kubeconfigPath,
  );
  await apply(cluster, [
    customKind('cert-manager.io', 'Certificate'),
    namespaceObject('policy'),
    ...TEAMS.flatMap((name) => [
      { ...namespaceObject(name), metadata: { name, labels: { [SHARD_LABEL]: 'b' } } },
      deployment(name, 'web', 'bad'),
      deployment(name, 'cart', 'good'),
    ]),
  ]);
  shards = new ShardedInstallation(cluster, ['a', 'b']);
  await Promise.all(['a', 'b'].map((each) => shards.start(each, [`--notices=${receiver.path}`])));
  await kubectl(
    'wait deployments -A -l !app.kubernetes.io/name --for=condition=Available --timeout=300s',
  );
  await cluster.waitFor(
    'the teams have their shard',
    async () => (await shards.claims())['blue'] === 'b Owned',
    WAIT_MS,
  );
}, 20 * 60_000);

afterAll(async () => {
  await shards?.stop();
  await receiver?.close();
  await cluster?.stop();
});

it(
  'pages once in each shard for a dead webhook, once for a bad node, and not for a replaced one',
  async () => {
    await cluster.addKwokNodes(1, { namePrefix: 'next', labels: { pool: 'good' } });
    await kubectl('drain good-0 --ignore-daemonsets');
    await kubectl('delete node/good-0');
    const objectSelector = { matchLabels: { app: 'api' } };
    await apply(
      cluster,
      [webhook('Validating', { objectSelector, timeoutSeconds: 1 })].map(manifest),
    );
    await cluster.waitFor('the webhook is in force', async () =>
      (
        await cluster.kubectl('run probe --image=web -l app=api --dry-run=server'.split(' '))
      ).stderr.includes('webhook'),
    );
    await apply(cluster, [
      ...TEAMS.map((team) => deployment(team, 'api', 'good')),
      {
        apiVersion: 'cert-manager.io/v1',
        kind: 'Certificate',
        metadata: { namespace: 'red', name: 'site' },
        status: failed('Failed'),
      },
    ]);
    for (const team of TEAMS) {
      const pod = (await podsOf(cluster, team)).find(({ metadata }) =>
        metadata.name.startsWith('web'),
      );
      await kubectl(
        `patch pod/${pod?.metadata.name} -n ${team} --subresource=status -p ${JSON.stringify({ status: failed('ContainersNotReady', ['Ready', 'ContainersReady']) })}`,
      );
    }
    // Three faults of the platform, six victims and the Certificate.
    await cluster.waitFor(
      'all is announced',
      async () => notified('chat').length >= 10 && notified('pager').length >= 3,
      WAIT_MS,
    );

    const shared = (await incidentsIn(NAMESPACE)).map(({ metadata, spec, status: { platform } }) =>
      [
        metadata.labels[SHARD_LABEL],
        spec.objectRef.name,
        platform.reason,
        platform.victimCount,
      ].join(' '),
    );
    expect(shared.sort()).toEqual([
      'a policy WebhookUnavailable 0',
      'b bad-0 PodsFailOnNode 3',
      'b policy WebhookUnavailable 3',
    ]);
    expect(notified('pager').map(({ namespace }) => namespace)).toEqual([
      NAMESPACE,
      NAMESPACE,
      NAMESPACE,
    ]);
    const own = await incidentsIn('red');
    expect(
      own.map(({ spec, status }) => (spec.objectRef ?? status.outage.causedBy)?.name).sort(),
    ).toEqual(['bad-0', 'policy', 'site']);
    expect(JSON.stringify(own)).not.toMatch(/green|blue/);
    expect(await ourObjects(cluster, 'healingactions', 'red')).toEqual([]);
    expect(
      shards.processes.flatMap((each) => each.log()).filter(({ level }) => level === 'error'),
    ).toEqual([]);
  },
  10 * 60_000,
);
