// SPDX-License-Identifier: Apache-2.0
// `--watch-stores`: recognized stores are reported without a policy or a Collector, and never acted on.
import { expect, it } from 'vitest';
import { GROUPS, MAX_STORES, MAX_STORES_OF_NAMESPACE } from '../../../src/api/quorum-group.ts';
import { PROTECTED, SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { databases } from '../../../src/cli/doctor/databases.ts';
import { quorumSetup } from '../../../src/cli/doctor/quorum-setup.ts';
import { workloadWithStore } from '../../../src/kubernetes/objects/stores/recognize.ts';
import { watchedForm } from '../../../src/kubernetes/objects/trimmed.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { ETCD, QuorumWorld } from '../../model/quorum-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { CannedTransport } from '../../unit/cli/canned-cluster.ts';

const SETS = { group: 'apps', resource: 'statefulsets' };
const INCIDENTS = { group: GROUPS.group, resource: 'incidents' };
const NAMESPACES = { group: '', resource: 'namespaces' };
const CUT = { triggers: [{ name: 'own', networkPartition: {} }] };

const templateOf = (image: string) => ({ spec: { containers: [{ name: 'app', image }] } });

const discovering = async (prepare?: (world: QuorumWorld) => unknown) => {
  const world = new QuorumWorld(3, {});
  world.server.remove(POLICIES, ETCD);
  world.server.update(SETS, ETCD, ({ spec }) => {
    spec.template = templateOf('etcd:3.7');
  });
  for (const { metadata } of world.server.peek(PODS))
    world.server.update(PODS, metadata, (pod) => {
      pod.metadata.labels = { ...pod.metadata.labels, [SERVING]: 'true' };
    });
  Object.assign(world, { hasCollector: false, watchStores: true });
  prepare?.(world);
  world.restart();
  await world.run(20);
  return world;
};

const addStores = ({ server }: QuorumWorld, namespace: string, count: number, labels = {}) => {
  server.put(NAMESPACES, { metadata: { name: namespace, labels } });
  for (let index = 0; index < count; index += 1)
    server.put(SETS, {
      metadata: { namespace, name: `set${index}` },
      spec: { replicas: 3, template: templateOf('etcd') },
    });
};

const incidents = ({ server }: QuorumWorld) =>
  server.peek(INCIDENTS).map(({ spec, status }) => `${spec.detector} ${status.state}`);

const countIn = ({ server }: QuorumWorld, namespace: string): number =>
  server.peek(GROUPS).filter(({ metadata }) => metadata.namespace === namespace).length;

const doctor = async ({ server, clock }: QuorumWorld) => {
  const transport = new CannedTransport(
    [GROUPS, SETS, POLICIES].flatMap((type) =>
      server.peek(type).map((each) => ({ in: type.resource, object: { ...each } })),
    ),
  ) as unknown as Cluster['transport'];
  const cluster = new Cluster(transport, { namespace: 'db', server: '' });
  const patient = { cluster, operator: 'ops', program: 'homeostat', now: clock.wallMs() };
  return [...(await databases(patient)), ...(await quorumSetup(patient))];
};

it('is off by default, and doctor names the chart value', async () => {
  const world = await discovering((each) => Object.assign(each, { watchStores: false }));
  expect([world.server.peek(GROUPS), [...world.etcd.asked]]).toEqual([[], []]);
  expect(await doctor(world)).toMatchObject([
    { state: 'warning', says: expect.stringContaining('quorum.watchStores') },
  ]);
});

it.each([[[1]], [[1, 2]]])('reports a cut of the leader from %j, and only that', async (others) => {
  const world = await discovering();
  expect(world.status).toMatchObject({ verdict: 'Healthy', discovered: true, mode: 'Observe' });
  expect(await doctor(world)).toMatchObject([{ state: 'fine' }]);
  world.etcd.cut([0], others);
  await world.run(40);
  expect(incidents(world)).toEqual(['NetworkPartition Open']);
  expect(world.operator.loop.group(world.workload.uid)).toBeUndefined();
  world.restart();
  await world.run(20);
  world.etcd.heal();
  await world.run(40);
  expect(incidents(world)).toEqual(['NetworkPartition Resolved']);
  expect([world.etcd.moves, world.foreignWrites]).toEqual([[], []]);
  expect(world.server.audit.filter(({ request }) => request.resource === 'secrets')).toEqual([]);
});

it('a store that needs a login opens no Incident, and doctor names its keys', async () => {
  const refusal = { kind: 'failed', reason: 'etcdserver: user name is empty' };
  const world = await discovering(({ etcd }) =>
    Object.assign(etcd.adapter, { proveCommit: () => Promise.resolve(refusal) }),
  );
  await world.run(100);
  expect([world.status.verdict, incidents(world)]).toEqual(['Unknown', []]);
  expect(await doctor(world)).toEqual([
    {
      state: 'note',
      says: expect.stringMatching(/user name is empty.*db_etcd_/),
      mend: ['homeostat manifests quorum etcd -n db --operator ops'],
    },
  ]);
});

it('a policy takes over the store with its Incident, and gives both back', async () => {
  const world = await discovering();
  world.etcd.cut([1]);
  await world.run(40);
  world.hasCollector = true;
  world.addPolicy(ETCD.name, CUT);
  await world.run(30);
  expect(world.status).toMatchObject({ verdict: 'Isolated', mode: 'Auto' });
  expect(world.status.discovered).toBeUndefined();
  expect(world.operator.loop.group(world.workload.uid)).toMatchObject({ isCalm: false });
  world.server.remove(POLICIES, ETCD);
  await world.run(40);
  expect(world.status).toMatchObject({ verdict: 'Isolated', discovered: true });
  expect(incidents(world)).toEqual(['NetworkPartition Open']);
});

it('a policy without triggers silences the store', async () => {
  const world = await discovering((each) => each.addPolicy(ETCD.name, { mode: 'Observe' }));
  world.hasCollector = true;
  world.etcd.cut([1]);
  await world.run(40);
  expect([world.status.verdict, incidents(world)]).toEqual(['Isolated', []]);
});

it.each([true, false])('beside an invalid policy, discovered: %s', async (isDiscovered) => {
  const world = await discovering((each) => isDiscovered || each.addPolicy(ETCD.name));
  if (isDiscovered) world.addPolicy(ETCD.name);
  world.edit({ actions: [] });
  await world.run(10);
  // A typo must neither end the protection of a policy's group, nor begin one.
  expect([world.status.discovered, world.operator.loop.group(world.workload.uid)?.isCalm]).toEqual(
    isDiscovered ? [true, undefined] : [undefined, false],
  );
});

it.each<[string, (world: QuorumWorld) => unknown]>([
  ['is deleted', ({ server }) => server.remove(SETS, ETCD)],
  [
    'runs another program',
    ({ server }) =>
      server.update(SETS, ETCD, ({ spec }) => {
        spec.template = templateOf('shop');
      }),
  ],
  ['loses the flag', (world) => Object.assign(world, { watchStores: false }).restart()],
])('a store that %s leaves nothing open', async (_, change) => {
  const world = await discovering();
  world.etcd.cut([1]);
  await world.run(40);
  change(world);
  await world.run(15);
  expect([world.server.peek(GROUPS), incidents(world)]).toEqual([
    [],
    ['NetworkPartition Resolved'],
  ]);
});

it('crowded namespaces are limited and give way to a later one, and some are left out', async () => {
  const crowded = ['a', 'b', 'c', 'd', 'e'];
  const world = await discovering((each) => {
    addStores(each, 'a', MAX_STORES_OF_NAMESPACE + 2);
    addStores(each, 'kube-system', 1);
    addStores(each, 'vault', 1, { [PROTECTED]: 'true' });
  });
  expect(['a', 'kube-system', 'vault'].map((name) => countIn(world, name))).toEqual([
    MAX_STORES_OF_NAMESPACE,
    0,
    0,
  ]);
  for (const name of crowded.slice(1)) addStores(world, name, MAX_STORES_OF_NAMESPACE);
  await world.run(5);
  addStores(world, 'late', 2);
  await world.run(15);
  expect([world.server.peek(GROUPS).length, countIn(world, 'late'), world.status.verdict]).toEqual([
    MAX_STORES,
    2,
    'Healthy',
  ]);
});

it('the watch keeps what it has recognized, and drops the template', () => {
  const metadata = { ...ETCD, uid: 'a', resourceVersion: '1' };
  const kept = watchedForm(SETS).trim({ metadata, spec: { template: templateOf('etcd') } });
  expect(kept.spec.template).toBeUndefined();
  expect(workloadWithStore(kept, 'StatefulSet')?.store?.target.system).toBe('etcd');
});
