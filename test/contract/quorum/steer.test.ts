// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { GROUPS } from '../../../src/api/quorum-group.ts';
import { PROTECTED, SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { finish } from '../../../src/operator/uninstall/finish.ts';
import { installAdmission, say } from '../../model/people.ts';
import { calmWorld, ETCD, type QuorumWorld } from '../../model/quorum-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { silentLog } from '../../rig/silent-log.ts';

type Change = (world: QuorumWorld) => unknown;

const SERVICES = { group: '', resource: 'services' };
const SETS = { group: 'apps', resource: 'statefulsets' };
const STEER = { name: 'steer', steer: {} };
const MOVE = { name: 'move', moveLeader: {} };
const matchLabels = { [SERVING]: 'true' };

const label = ({ server }: QuorumWorld, member: number, labels: object) =>
  server.update(PODS, { ...ETCD, name: `etcd-${member}` }, ({ metadata }) =>
    Object.assign(metadata.labels ?? {}, labels),
  );
const withdrawn = ({ server }: QuorumWorld) =>
  server
    .peek(PODS)
    .flatMap(({ metadata }) => (metadata.labels?.[SERVING] === 'withdrawn' ? metadata.name : []));
const outcomes = ({ status }: QuorumWorld) => status.steered?.map(({ outcome }) => outcome) ?? [];

const steerable = async (policy: object = {}, size = 3) => {
  const world = await calmWorld(size, { actions: [STEER], ...policy });
  for (const member of world.etcd.members) label(world, member, matchLabels);
  world.server.put(SERVICES, { metadata: ETCD, spec: { selector: matchLabels } });
  installAdmission(world.server);
  return world;
};

const isolated = async (policy: object = {}, prepare?: Change) => {
  const world = await steerable(policy);
  prepare?.(world);
  world.etcd.cut([1]);
  await world.run(16);
  return world;
};

it.each([
  [{}, 10],
  [{ healthyDelay: '30s' }, 30],
])('withdraws a member, and returns it when it has served again: %j', async (steer, seconds) => {
  const world = await isolated({ actions: [{ ...STEER, steer }] }, ({ etcd }) =>
    Object.assign(etcd, { hidden: [1] }),
  );
  await world.run(130);
  Object.assign(world.etcd, { hidden: [] }).heal();
  await world.run(seconds - 1);
  expect([withdrawn(world), outcomes(world)]).toEqual([['etcd-1'], ['Withdrawn']]);
  await world.run(5);
  expect([withdrawn(world), outcomes(world), world.foreignWrites.length]).toEqual([
    [],
    ['Returned'],
    2,
  ]);
  expect(world.events.filter(({ reason }) => reason === 'ClientsSteered')).toHaveLength(2);
});

it('gives a member half a minute to come back when the majority has', async () => {
  const world = await isolated({}, ({ etcd }) => Object.assign(etcd, { hidden: [0, 2] }));
  await world.run(10);
  expect(world.status.verdict).toBe('MinorityView');
  Object.assign(world.etcd, { hidden: [] });
  await world.run(25);
  expect(world.foreignWrites).toEqual([]);
  expect(world.status).toMatchObject({ verdict: 'Isolated', reason: 'Unsettled' });
  await world.run(10);
  expect(withdrawn(world)).toEqual(['etcd-1']);
});

it('withdraws a whole minority, and never more', async () => {
  const world = await steerable({ actions: [{ ...STEER, steer: { healthyDelay: '1h' } }] }, 5);
  world.etcd.cut([3, 4]);
  await world.run(20);
  world.etcd.heal();
  world.etcd.cut([1]);
  await world.run(20);
  expect([withdrawn(world), world.status.reason]).toEqual([['etcd-3', 'etcd-4'], 'MinHealthy']);
});

it.each([
  [[STEER], ['Withdrawn']],
  [[STEER, MOVE], []],
])('withdraws a starved follower unless a move frees it: %j', async (actions, expected) => {
  const world = await steerable({ actions });
  world.etcd.cut([0], [1]);
  await world.run(20);
  expect(outcomes(world)).toEqual(expected);
});

it.each<[string, Change]>([
  ['the operator alone misses a member', ({ etcd }) => Object.assign(etcd, { hidden: [1] })],
  ['it is with the minority', ({ etcd }) => Object.assign(etcd, { hidden: [0, 2] }).cut([1])],
  [
    'a follower has yet to miss its leader',
    ({ etcd }) => Object.assign(etcd, { lie: () => ({ leader: 'a0' }) }).cut([0], [1]),
  ],
  ['a member has crashed', ({ etcd }) => Object.assign(etcd, { dead: [1] })],
  ['nobody has a majority', ({ etcd }) => Object.assign(etcd, { dead: [0] }).cut([1])],
  [
    'metrics invent a cut',
    (world) => Object.assign(world, { tell: (a: number, b: number) => a !== 1 && b !== 1 }),
  ],
  ['metrics deny one', (world) => Object.assign(world, { tell: () => true }).etcd.cut([1])],
  ['metrics are late', (world) => Object.assign(world, { skewMs: -120_000 }).etcd.cut([1])],
  ['their clock is ahead', (world) => Object.assign(world, { skewMs: 120_000 }).etcd.cut([1])],
  [
    'members have one identity',
    ({ etcd }) => Object.assign(etcd, { lie: () => ({ id: 'a0' }) }).cut([1]),
  ],
  [
    'another cluster answers',
    ({ etcd }) => Object.assign(etcd, { lie: () => ({ clusterId: 'c2' }) }).cut([1]),
  ],
  [
    'nothing can be recorded',
    (world) => {
      world.faults = ({ request }) =>
        request.resource === GROUPS.resource ? { kind: 'refuse', status: 503 } : null;
      world.etcd.cut([1]);
    },
  ],
])('writes nothing when %s', async (_, fault) => {
  const world = await steerable();
  fault(world);
  await world.run(30);
  expect([...outcomes(world), ...world.foreignWrites]).toEqual([]);
});

it.each([
  ['Observe', []],
  ['DryRun', ['Simulated']],
])('changes no pod in mode %s, and does once it is Auto', async (mode, expected) => {
  const world = await isolated({ mode });
  await world.run(10);
  expect([outcomes(world), world.foreignWrites]).toEqual([expected, []]);
  world.edit({ mode: 'Auto' });
  await world.run(6);
  expect(withdrawn(world)).toEqual(['etcd-1']);
});

it.each([
  ['Approve', ['etcd-1']],
  ['Reject', []],
] as const)('does what a person says, that one time: %s', async (decision, expected) => {
  const world = await isolated({ mode: 'Approve' });
  expect([world.status.phase, withdrawn(world)]).toEqual(['AwaitingApproval', []]);
  say(world.server, world.record, { decision });
  await world.run(6);
  expect(withdrawn(world)).toEqual(expected);
  world.etcd.heal();
  await world.run(15);
  world.etcd.cut([1]);
  await world.run(20);
  expect([world.status.phase, withdrawn(world)]).toEqual(['AwaitingApproval', []]);
});

const put =
  (group: string, resource: string, spec: object): Change =>
  ({ server }) =>
    server.put({ group, resource }, { metadata: ETCD, spec });
const inSet =
  (change: object): Change =>
  ({ server }) =>
    server.update(SETS, ETCD, ({ spec }) => Object.assign(spec, change));

it.each<[string, string, Change]>([
  [
    'MinHealthy',
    'no member',
    (world) => [0, 2].map((each) => label(world, each, { [SERVING]: 'false' })),
  ],
  ['NotSteerable', 'pod template', (world) => label(world, 1, { [SERVING]: undefined })],
  ['NotSteerable', 'no Service', ({ server }) => server.remove(SERVICES, ETCD)],
  ['NotSteerable', "peers' Service", inSet({ serviceName: 'etcd' })],
  ['NotSteerable', 'StatefulSet etcd', inSet({ selector: { matchLabels } })],
  [
    'NotSteerable',
    'NetworkPolicy',
    put('networking.k8s.io', 'networkpolicies', { podSelector: { matchLabels } }),
  ],
  [
    'NotSteerable',
    'PodDisruptionBudget',
    put('policy', 'poddisruptionbudgets', { selector: { matchLabels } }),
  ],
])('is blocked: %s (%s)', async (reason, words, change) => {
  const world = await isolated({}, change);
  expect(world.status).toMatchObject({
    phase: 'Blocked',
    reason,
    message: expect.stringContaining(words),
  });
  expect(world.foreignWrites).toEqual([]);
});

it.each([
  ['10.96.0.9', { role: 'primary' }, ['etcd-1']],
  ['10.96.0.9', {}, []],
  ['None', { role: 'primary' }, []],
])('steers if `serviceName` is only for the primary: %s, %j', async (clusterIP, role, expected) => {
  const world = await isolated({}, (each) => {
    const spec = { clusterIP, selector: { ...matchLabels, ...role } };
    each.server.put(SERVICES, { metadata: { ...ETCD, name: 'primary' }, spec });
    inSet({ serviceName: 'primary' })(each);
  });
  expect(withdrawn(world)).toEqual(expected);
});

describe('a withdrawn member gets its clients back', () => {
  it.each<[string, number, Change]>([
    ['the policy is deleted', 5, ({ server }) => server.remove(POLICIES, ETCD)],
    [
      'it heals, and its deleted QuorumGroup cannot be created again',
      15,
      (world) => {
        world.faults = ({ request }) =>
          request.verb === 'create' ? { kind: 'refuse', status: 403 } : null;
        world.server.remove(GROUPS, ETCD);
        world.etcd.heal();
      },
    ],
    ['the step is removed', 5, (world) => world.edit({ actions: [MOVE] })],
    ['the mode is lowered', 5, (world) => world.edit({ mode: 'DryRun' })],
    ['it is protected', 5, (world) => label(world, 1, { [PROTECTED]: 'true' })],
    ['a person sets the label', 60, (world) => label(world, 1, matchLabels)],
    ['it heals during a pause', 15, (world) => [world.edit({ suspend: true }), world.etcd.heal()]],
    [
      'it heals after operator and record were lost',
      15,
      (world) => [world.server.remove(GROUPS, ETCD), world.restart(), world.etcd.heal()],
    ],
    ['the operator stays blind', 125, ({ etcd }) => Object.assign(etcd, { hidden: etcd.members })],
    [
      'Homeostat is uninstalled',
      1,
      ({ operator, server, clock }) => {
        operator.kill();
        return finish({ cluster: server.portFor('finish'), clock, log: silentLog }, ETCD);
      },
    ],
  ])('when %s', async (_, seconds, change) => {
    const world = await isolated();
    expect(withdrawn(world)).toEqual(['etcd-1']);
    await Promise.all([change(world), world.run(seconds)]);
    expect(withdrawn(world)).toEqual([]);
  });
});

describe.each(['dropped', 'lost'] as const)('a write is %s and the operator dies', (kind) => {
  it.each(['"Pending"', '"withdrawn"}]', '"Withdrawn"', '"true"}]', '"Returned"'])(
    'at %s',
    async (words) => {
      let isStruck = false;
      const world = await isolated({}, (each) => {
        each.faults = ({ request }) => {
          if (isStruck || request.dryRun || !JSON.stringify(request).includes(words)) return null;
          isStruck = true;
          void each.clock.sleep(1).then(() => each.restart());
          return { kind };
        };
      });
      await world.run(30);
      expect(withdrawn(world)).toEqual(['etcd-1']);
      world.etcd.heal();
      await world.run(30);
      expect([
        isStruck,
        withdrawn(world),
        outcomes(world).at(-1),
        world.foreignWrites.length,
      ]).toEqual([true, [], 'Returned', 2]);
    },
  );
});

it('returns a member while its policy is invalid, and withdraws it again afterwards', async () => {
  const world = await isolated();
  world.edit({ windows: [{ name: 'eve', kind: 'deny', schedule: '0 24 * * *', duration: '1h' }] });
  await world.run(5);
  expect([withdrawn(world), outcomes(world)]).toEqual([[], ['Returned']]);
  world.edit({ windows: undefined });
  await world.run(16);
  expect([withdrawn(world), outcomes(world)]).toEqual([['etcd-1'], ['Returned', 'Withdrawn']]);
});
