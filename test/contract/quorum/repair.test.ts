// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { GROUPS } from '../../../src/api/quorum-group.ts';
import { PROTECTED } from '../../../src/base/domain/cluster/marks.ts';
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { ofLength } from '../../length.ts';
import { isWrite } from '../../model/fault-port.ts';
import { APPROVALS, say } from '../../model/people.ts';
import { calmWorld, ETCD, TARGET } from '../../model/quorum-world.ts';
import {
  afterLoss,
  CLAIMS,
  JOIN,
  MAPS,
  NODES,
  type RepairWorld,
  SETS,
  VOLUMES,
} from '../../model/repair-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';

type Change = (world: RepairWorld) => unknown;

const changing =
  (kind: typeof SETS, change: (object: ModelObject) => unknown): Change =>
  ({ server }) => {
    for (const { metadata } of server.peek(kind)) server.update(kind, metadata, change);
  };
const silenceNodes = changing(NODES, ({ status }) =>
  Object.assign(status.conditions[0], { status: 'Unknown' }),
);
const ofEtcd = (change: object) =>
  changing(SETS, ({ spec }) => Object.assign(spec.template.spec.containers[0], change));
const ofRunningEtcd = (change: object) =>
  changing(PODS, ({ spec }) => Object.assign(spec.containers[0], change));
const written = ({ foreignWrites }: RepairWorld) =>
  foreignWrites.map((each) => each.split(' ')[0]).join(' ');
const expectUntouched = (world: RepairWorld) =>
  expect([world.changes, written(world)]).toEqual([[], '']);
const MANAGED = { targets: [{ ...TARGET, quorum: { system: 'etcd', managedBy: 'druid' } }] };

describe.each([
  {
    action: 'replaceMember',
    dead: [2],
    changes: 'remove,addLearner,promote',
    writes: 'etcd-join data-etcd-2 etcd-2',
  },
  {
    action: 'recoverQuorum',
    dead: [0, 1],
    changes: 'addLearner,promote,addLearner,promote',
    writes: 'etcd-join data-etcd-0 etcd-0 data-etcd-1 etcd-1 etcd-2 etcd-2 etcd-join etcd-join',
  },
])('$action', ({ action, dead, changes, writes }) => {
  const expectRepaired = (world: RepairWorld) => {
    expect(world.status.repair, world.status.repair?.message).toMatchObject({
      state: 'Done',
      approver: 'alice',
    });
    expect([world.changes.join(), written(world)]).toEqual([changes, writes]);
  };

  it('waits for a person also in mode Auto, then does each step once, and holds all else', async () => {
    const world = await afterLoss(dead);
    expect(world.status).toMatchObject({
      phase: 'AwaitingApproval',
      repair: { action, member: 'etcd-2', state: 'Asked' },
    });
    expectUntouched(world);
    await world.approved(400, () =>
      expect(world.operator.loop.group(world.record.spec.workload.uid)?.isCalm).toBe(false),
    );
    expectRepaired(world);
    expect(world.server.peek(APPROVALS)[0]?.status).toMatchObject({ result: 'Counted' });
    expect(world.events.findLast(({ reason }) => reason === 'RepairChanged')?.note).toContain(
      'Done',
    );
  });

  it.each(ofLength(['after'] as const, ['before', 'after'] as const))(
    'does each step once when the operator dies %s every write',
    async (when) => {
      const world = await afterLoss(dead);
      const struck = new Set<string>();
      world.faults = ({ request }) => {
        const text = JSON.stringify(request);
        const point = [
          world.record.status.repair.done,
          request.resource,
          /"done":\d+/.exec(text),
          text.includes('sentAt'),
        ].join();
        if (!isWrite(request) || struck.has(point)) return null;
        struck.add(point);
        return { kind: 'crash', when };
      };
      await world.approved(900, () => world.operator.isStruck && world.restart());
      expectRepaired(world);
      expect(struck.size).toBeGreaterThan(2 * world.status.repair!.steps.length);
    },
  );

  it('is cancelled by a heal between record and call', async () => {
    const world = await afterLoss(dead);
    await world.approved(60, () => {
      if (world.status.repair?.sentAt) world.etcd.dead = [];
    });
    expect(world.status.repair?.state).toBe('Cancelled');
    expectUntouched(world);
  });

  it('is not prepared before `after`', async () => {
    const world = await afterLoss(dead, (each) =>
      each.edit({ actions: [{ name: 'late', [action]: { after: '40s' } }] }),
    );
    expect(world.status.repair).toBeUndefined();
    await world.run(20);
    expect(world.status.repair?.state).toBe('Asked');
  });

  it('waits for a silent node to be marked out of service', async () => {
    const world = await afterLoss(dead, silenceNodes);
    expect(world.status.repair).toMatchObject({ state: 'Prepared', reason: 'NotFenced' });
    changing(NODES, ({ spec }) =>
      Object.assign(spec, { taints: [{ key: 'node.kubernetes.io/out-of-service' }] }),
    )(world);
    await world.run(12);
    expect(world.status.repair?.state).toBe('Asked');
  });

  it('deletes nothing once somebody has taken back whom to join', async () => {
    const world = await afterLoss(dead);
    await world.approved(50, () => {
      const { steps, done } = world.status.repair!;
      if (steps[done]?.deed === 'DeleteClaims') world.server.put(MAPS, { metadata: JOIN });
    });
    expect([world.status.repair?.reason, written(world)]).toEqual(['NotFenced', 'etcd-join']);
  });
});

it('recovers five from the survivor with the newest log', async () => {
  const world = await afterLoss(
    [0, 2, 4],
    (each) => each.edit({ triggers: [{ name: 'loss', quorumLoss: {} }] }),
    5,
  );
  expect(world.status.repair?.evidence).toContain('103 on etcd-3, 101 on etcd-1');
  await world.approved();
  expect(world.status.repair).toMatchObject({ state: 'Done', member: 'etcd-3' });
  expect(world.listed.map(({ id }) => id)).toEqual(['a3', 'b1', 'b3', 'b5', 'b7']);
  expect(world.server.peek({ ...POLICIES, resource: 'incidents' })).toMatchObject([
    { status: { outcome: 'Healed' } },
  ]);
});

it('prepares no recovery for a majority that is only cut apart', async () => {
  const world = await calmWorld(3, {
    actions: [{ name: 'recover', recoverQuorum: { after: '10s' } }],
  });
  for (const member of [0, 1]) world.etcd.cut([member]);
  await world.run(40);
  expect([world.status.verdict, world.status.repair]).toEqual(['NoMajority', undefined]);
});

it('counts `after` from the death of a majority, not from a cut before it', async () => {
  const world = await calmWorld(3, {
    actions: [{ name: 'recover', recoverQuorum: { after: '30s' } }],
  });
  for (const member of [0, 1]) world.etcd.cut([member]);
  await world.run(50);
  world.etcd.dead = [0, 1];
  await world.run(20);
  expect(world.status.repair).toBeUndefined();
  await world.run(15);
  expect(world.status.repair?.action).toBe('recoverQuorum');
});

it('recovers no majority that refuses the operator while Kubernetes says that it runs', async () => {
  const world = await afterLoss([0, 1]);
  await world.approved(1);
  for (const member of [0, 1]) world.setReady(member, true);
  await world.run(25);
  expectUntouched(world);
  const { status } = await afterLoss([0, 1], (each) => each.setReady(0, true));
  expect(status.repair).toMatchObject({ state: 'Prepared', reason: 'NotCorroborated' });
});

it.each<[string, object]>([
  ['Prepared', { args: [] }],
  ['Prepared', { args: ['--data-dir=/database'] }],
  ['Prepared', { args: ['--data-dir=/data/../tmp'] }],
  ['Prepared', { args: ['--data-dir=/data', '--wal-dir=/wal'] }],
  [
    'Prepared',
    {
      volumeMounts: [
        { name: 'scratch', mountPath: '/data/etcd' },
        { name: 'data', mountPath: '/data' },
      ],
    },
  ],
  ['Asked', { args: ['--data-dir', '/data/'] }],
  ['Asked', { args: [], command: ['sh', '-c', 'exec etcd --data-dir "/data/$POD" --name $POD'] }],
  ['Asked', { args: [], env: [{ name: 'ETCD_DATA_DIR', value: '/data/$(POD)' }] }],
])('asks only where the data is on a volume claim: %s with %j', async (state, settings) => {
  const { status } = await afterLoss([2], ofEtcd(settings));
  expect(status.repair?.state).toBe(state);
});

it('replaces no second member soon after the first', async () => {
  const world = await afterLoss([3, 4], undefined, 5);
  await world.approved();
  await world.run(45);
  expect(world.status).toMatchObject({
    verdict: 'Crashed',
    repair: { member: 'etcd-3', state: 'Done' },
  });
});

it.each<[string, Change]>([
  ['the mode is DryRun', (world) => world.edit({ mode: 'DryRun' })],
  ['`spec.suspend`', (world) => world.edit({ suspend: true })],
  [
    '`spec.windows`',
    (world) =>
      world.edit({
        windows: [{ name: 'never', kind: 'deny', schedule: '* * * * *', duration: '1h' }],
      }),
  ],
  ['druid manages', (world) => world.edit(MANAGED)],
  [
    'druid manages the members',
    (world) => world.addPolicy('other', { ...MANAGED, mode: 'Observe' }),
  ],
  [
    'Etcd main manages',
    changing(SETS, ({ metadata }) =>
      Object.assign(metadata, {
        ownerReferences: [{ kind: 'Etcd', name: 'main', controller: true }],
      }),
    ),
  ],
  [
    PROTECTED,
    changing(PODS, ({ metadata }) =>
      Object.assign(metadata, { annotations: { [PROTECTED]: 'true' } }),
    ),
  ],
  [
    'kubectl patch pv volume-2',
    changing(VOLUMES, ({ spec }) =>
      Object.assign(spec, { persistentVolumeReclaimPolicy: 'Delete' }),
    ),
  ],
  ['needs a ConfigMap', ofEtcd({ envFrom: [] })],
  ['from `envFrom` alone', ofEtcd({ args: ['--initial-cluster-state=new'] })],
])('is not begun, whatever was approved: %s', async (words, change) => {
  const world = await afterLoss([2]);
  change(world);
  await world.approved(12);
  expect(world.status.repair?.message).toContain(words);
  expectUntouched(world);
});

it.each<[string, Change]>([
  [
    'NotRepairable',
    changing(SETS, ({ spec }) => Object.assign(spec, { podManagementPolicy: 'OrderedReady' })),
  ],
  ['NotRepairable', ofRunningEtcd({ env: [] })],
  ['NotRepairable', ofRunningEtcd({ args: ['--data-dir=/tmp/etcd'] })],
  [
    'BudgetExhausted',
    (world) =>
      world.server.update(POLICIES, ETCD, ({ spec }) => {
        spec.safety.budgets = [{ name: 'none', max: 0, window: '1h', scope: 'Policy' }];
      }),
  ],
  [
    'Refused',
    (world) => {
      world.faults = ({ request }) =>
        request.verb === 'delete' ? { kind: 'refuse', status: 403 } : null;
    },
  ],
  [
    'FactMissing',
    (world) => {
      world.faults = ({ request }) =>
        request.resource === VOLUMES.resource ? { kind: 'dropped' } : null;
    },
  ],
])('asks nobody about a recovery that could not end: %s', async (reason, change) => {
  const { status } = await afterLoss([0, 1], change);
  expect(status).toMatchObject({ phase: 'Watching', repair: { state: 'Prepared', reason } });
});

it.each<[string, Change]>([
  ['another cluster answers', (world) => Object.assign(world, { clusterId: 'c2' })],
  ['the node falls silent', silenceNodes],
  ['a second member dies', ({ etcd }) => Object.assign(etcd, { dead: [1, 2] })],
  [
    'the action is taken out',
    (world) => world.edit({ actions: [{ name: 'move', moveLeader: {} }] }),
  ],
  [
    'nothing can be recorded',
    (world) => {
      world.faults = ({ request: { resource, verb } }) =>
        resource === GROUPS.resource && verb === 'patch' ? { kind: 'refuse', status: 503 } : null;
    },
  ],
])('sends nothing when, just after the approval, %s', async (_, change) => {
  const world = await afterLoss([2]);
  await world.approved(1);
  expect(world.status.repair?.state).toBe('Running');
  change(world);
  await world.run(25);
  expectUntouched(world);
});

it('shows why etcd refuses, and tries again', async () => {
  const world = await afterLoss([2], ({ etcd }) => Object.assign(etcd, { fate: 'refused' }));
  await world.approved(20);
  expect([world.status.repair?.message, world.changes]).toEqual([
    'unhealthy cluster',
    ['remove', 'remove'],
  ]);
});

it('asks nobody about what an enforced invariant forbids', async () => {
  const spec = { target: { kind: 'StatefulSet', resourceName: 'etcd' }, minReady: { replicas: 1 } };
  const { status } = await afterLoss([0, 1], ({ server }) =>
    server.put({ ...GROUPS, resource: 'invariantspecs' }, { metadata: ETCD, spec }),
  );
  expect(status.repair).toMatchObject({ state: 'Prepared', reason: 'InvariantViolated' });
});

it('does not count the time in which it could not follow the group', async () => {
  const world = await afterLoss([2], (each) =>
    each.edit({ actions: [{ name: 'late', replaceMember: { after: '60s' } }] }),
  );
  world.faults = ({ request }) =>
    request.resource === GROUPS.resource ? { kind: 'dropped' } : null;
  await world.run(70);
  world.faults = () => null;
  await world.run(5);
  expect(world.status.repair).toBeUndefined();
});

it('takes a no for an answer', async () => {
  const world = await afterLoss([2]);
  say(world.server, world.record, { decision: 'Reject' });
  await world.run(15);
  expect(world.status).toMatchObject({ phase: 'Watching', repair: { state: 'Rejected' } });
});

it('counts no approval from before the question, also where the clock of the API server is ahead', async () => {
  const world = await afterLoss([2], (each) => each.edit({ suspend: true }));
  say(world.server, world.record);
  const creationTimestamp = new Date(world.clock.wallMs() + 120_000).toISOString();
  changing(APPROVALS, ({ metadata }) => Object.assign(metadata, { creationTimestamp }))(world);
  world.edit({ suspend: false });
  await world.run(10);
  expect(world.status.repair?.state).toBe('Asked');
});

it('deletes no claim but the one that was approved', async () => {
  const world = await afterLoss([2]);
  await world.approved(1);
  world.server.put(CLAIMS, { metadata: { ...ETCD, name: 'data-etcd-2' } });
  await world.run(40);
  expect(written(world)).toBe('etcd-join');
});
