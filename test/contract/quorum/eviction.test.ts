// SPDX-License-Identifier: Apache-2.0
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { PROTECTED, SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { FORCE } from '../../../src/base/domain/cluster/repair-site.ts';
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import { ofLength } from '../../length.ts';
import { installAdmission, say } from '../../model/people.ts';
import { calmWorld, ETCD, type QuorumWorld, TARGET } from '../../model/quorum-world.ts';

type Change = (world: QuorumWorld) => unknown;

const SETS = { group: 'apps', resource: 'statefulsets' };
const selector = { [SERVING]: 'true' };
const DATA_DIR = { ETCD_DATA_DIR: '/data/etcd' };

/** Does for each pod what its template and the kubelet would. */
const equip = ({ server }: QuorumWorld): void => {
  for (const pod of server.peek(PODS).filter(({ spec }) => !spec.containers[0].volumeMounts))
    server.update(PODS, pod.metadata, ({ metadata, spec, status }) => {
      metadata.labels = { ...metadata.labels, ...selector };
      status.podIP ??= `192.0.2.${metadata.name.at(-1)}`;
      Object.assign(spec.containers[0], {
        args: ['--data-dir=/data/etcd'],
        volumeMounts: [{ name: 'data', mountPath: '/data' }],
      });
    });
};
const run = async (world: QuorumWorld, seconds: number): Promise<void> => {
  for (let left = seconds; left > 0; left -= 1) await world.run(1).then(() => equip(world));
};
const evictions = ({ foreignWrites }: QuorumWorld) =>
  foreignWrites.filter((each) => each.endsWith('eviction'));
const changes = ({ status }: QuorumWorld) =>
  (status.memberChanges ?? []).map(({ outcome }) => outcome);

const inSet =
  (change: (set: ModelObject) => unknown): Change =>
  ({ server }) =>
    server.update(SETS, ETCD, change);
const inPod =
  (change: (pod: ModelObject) => unknown): Change =>
  ({ server }) =>
    server.update(PODS, { ...ETCD, name: 'etcd-0' }, change);
const inContainer = (fields: object) =>
  inPod(({ spec }) => Object.assign(spec.containers[0], fields));
const annotated = (annotations: object) =>
  inPod(({ metadata }) => Object.assign(metadata, { annotations }));
const edited =
  (change: object): Change =>
  (world) =>
    world.edit(change);
const put =
  (group: string, resource: string, fields: object): Change =>
  ({ server }) =>
    server.put({ group, resource }, { metadata: ETCD, ...fields });

const evictable = async (size = 3) => {
  const world = await calmWorld(size, {
    actions: [{ name: 'steer', steer: { evictIsolated: true } }],
  });
  equip(world);
  inSet(({ spec }) =>
    Object.assign(spec, { volumeClaimTemplates: [{ metadata: { name: 'data' } }] }),
  )(world);
  put('', 'services', { spec: { selector } })(world);
  installAdmission(world.server);
  return world;
};

/** The leader etcd-0 has been cut off from its peers. */
const isolated = async (prepare?: Change) => {
  const world = await evictable();
  prepare?.(world);
  world.etcd.cut([0]);
  await run(world, 22);
  return world;
};

it('evicts a withdrawn member once for each partition, and not again soon after', async () => {
  const world = await isolated();
  expect(world.foreignWrites.slice(0, 2)).toEqual(['etcd-0 undefined', 'etcd-0 eviction']);
  world.restart();
  await run(world, 80);
  expect([changes(world), world.status.steered?.map(({ outcome }) => outcome)]).toEqual([
    ['Done'],
    ['Returned', 'Withdrawn'],
  ]);
  expect(world.status.manualSteps).toHaveLength(1);
  world.etcd.heal();
  await run(world, 25);
  expect([world.status.memberChanges?.[0]?.endedAt, world.status.manualSteps]).toEqual([
    expect.any(String),
    undefined,
  ]);
  world.etcd.cut([0]);
  await run(world, 30);
  expect([evictions(world).length, world.status.reason]).toEqual([1, 'Cooldown']);
  await run(world, 270);
  expect(evictions(world)).toHaveLength(2);
});

it.each<[string, Change]>([
  [
    'a ConfigMap names its data directory',
    (world) => [
      put('', 'configmaps', { data: DATA_DIR })(world),
      inContainer({ args: [], envFrom: [{ configMapRef: { name: ETCD.name } }] })(world),
    ],
  ],
  ['its hook only sleeps', inContainer({ lifecycle: { preStop: { sleep: { seconds: 5 } } } })],
  ['it is not forced', inContainer({ env: [{ name: 'ETCD_FORCE_NEW_CLUSTER', valueFrom: {} }] })],
])('evicts it if %s', async (_, prepare) => {
  expect(evictions(await isolated(prepare))).toEqual(['etcd-0 eviction']);
});

const withPeerUrl: Change = ({ etcd: { adapter } }) => {
  const { membership } = adapter;
  adapter.membership = async (...call) => {
    const answer = await membership(...call);
    if (answer.kind !== 'ok') return answer;
    const members = answer.value.members.map((each, at) => ({
      ...each,
      peerUrls: [`http://192.0.2.${at}:2380`],
    }));
    return { ...answer, value: { ...answer.value, members } };
  };
};
/** The model's controller writes the status anew whenever a pod changes. */
const rollingOut: Change = (world) => {
  const roll = inSet(({ status }) => Object.assign(status, { updateRevision: 'new' }));
  world.server.onChange(({ resource }) => {
    if (resource === 'pods') roll(world);
  });
};
const owner = {
  kind: 'Etcd',
  name: 'main',
  apiVersion: 'example.com/v1',
  uid: '1',
  controller: true,
};

it.each<[string, string, Change]>([
  [
    'its data is on no claim',
    'NotEvictable',
    inSet(({ spec }) => Object.assign(spec, { volumeClaimTemplates: [] })),
  ],
  [
    'its WAL is on no claim',
    'NotEvictable',
    inContainer({ env: [{ name: 'ETCD_WAL_DIR', value: '/tmp' }] }),
  ],
  [
    'a script starts it',
    'NotEvictable',
    inContainer({ command: ['sh', '-c', 'restore-if-alone; exec etcd "$@"', 'sh'] }),
  ],
  ['its image has a start script', 'NotEvictable', inContainer({ image: 'bitnami/etcd:3.6' })],
  [
    'an init container may replace its data',
    'NotEvictable',
    inPod(({ spec }) =>
      Object.assign(spec, { initContainers: [{ name: 'restore', image: 'restore' }] }),
    ),
  ],
  ['its data directory is not known', 'NotEvictable', inContainer({ args: [] })],
  [
    'a hook may remove it',
    'NotEvictable',
    inContainer({ lifecycle: { preStop: { exec: { command: ['prestop.sh'] } } } }),
  ],
  [
    'it would start a new cluster',
    'NotEvictable',
    inContainer({ env: [{ name: 'ETCD_FORCE_NEW_CLUSTER', value: 'true' }] }),
  ],
  ['a repair has forced it', 'NotEvictable', annotated({ [FORCE]: 'true' })],
  ['its peers know it by the address of its pod', 'NotEvictable', withPeerUrl],
  [
    'an operator owns it',
    'NotEvictable',
    inSet(({ metadata }) => Object.assign(metadata, { ownerReferences: [owner] })),
  ],
  [
    'the policy names a manager',
    'NotEvictable',
    edited({ targets: [{ ...TARGET, quorum: { system: 'etcd', managedBy: 'druid' } }] }),
  ],
  [
    'a disruption budget forbids it',
    'NotEvictable',
    put('policy', 'poddisruptionbudgets', {
      spec: { selector: { matchLabels: { app: 'etcd' } } },
      status: {
        observedGeneration: 1,
        disruptionsAllowed: 0,
        currentHealthy: 3,
        desiredHealthy: 3,
      },
    }),
  ],
  ['a rollout is pending', 'TargetBusy', rollingOut],
  [
    'it is not safe to evict',
    'Protected',
    annotated({ 'cluster-autoscaler.kubernetes.io/safe-to-evict': 'false' }),
  ],
  [
    'the withdrawal has used up the budget',
    'BudgetExhausted',
    edited({ safety: { budgets: [{ name: 'all', max: 1, window: '1h', scope: 'Namespace' }] } }),
  ],
  [
    'an invariant forbids it',
    'InvariantViolated',
    put('homeostat.dev', 'invariantspecs', {
      spec: {
        target: { kind: 'StatefulSet', resourceName: ETCD.name },
        enforcement: 'Gate',
        cel: { expression: 'pods.all(pod, pod.ready)' },
      },
    }),
  ],
])('only withdraws it, and gives advice, if %s', async (_, reason, prepare) => {
  const { foreignWrites, status } = await isolated(prepare);
  expect([foreignWrites, status.reason, status.manualSteps?.length]).toEqual([
    ['etcd-0 undefined'],
    reason,
    1,
  ]);
});

it.each<[string, Change, string[]]>([
  ['the option is not set', edited({ actions: [{ name: 'steer', steer: {} }] }), []],
  ['the mode is DryRun', edited({ mode: 'DryRun' }), ['Simulated']],
  ['the policy is suspended', edited({ suspend: true }), []],
  ['the pod is protected', annotated({ [PROTECTED]: 'true' }), []],
  ['there is no majority', ({ etcd }) => etcd.cut([1], [2]), []],
  [
    'the operator does not reach the majority',
    ({ etcd }) => Object.assign(etcd, { hidden: [1, 2] }),
    [],
  ],
  ['the member is silent', ({ etcd }) => Object.assign(etcd, { hidden: [0] }), []],
])('evicts nothing if %s', async (_, prepare, outcomes) => {
  const world = await isolated(prepare);
  await run(world, 20);
  expect([evictions(world), changes(world)]).toEqual([[], outcomes]);
});

it.each([
  ['Approve', 1],
  ['Reject', 0],
] as const)('asks for the withdrawal, and then for the eviction: %s', async (decision, count) => {
  const world = await isolated(edited({ mode: 'Approve' }));
  say(world.server, world.record);
  await run(world, 10);
  expect([world.foreignWrites.length, world.status.phase]).toEqual([1, 'AwaitingApproval']);
  say(world.server, world.record, { decision });
  await run(world, 10);
  expect(evictions(world)).toHaveLength(count);
});

const EVENTS: Readonly<Record<string, (world: QuorumWorld, member: number) => unknown>> = {
  isolate: ({ etcd }, member) => etcd.cut([member]),
  cut: ({ etcd }, member) => etcd.cut([member], [(member + 1) % 5]),
  hide: ({ etcd }, member) => Object.assign(etcd, { hidden: [member] }),
  crash: (world) => world.restart(),
};

it('evicts no member twice, and only beside a majority, in any order of faults and crashes', async () => {
  const step = fc.tuple(
    fc.constantFrom('isolate', ...Object.keys(EVENTS)),
    fc.nat(4),
    fc.constantFrom(2, 14, 17, 30),
  );
  await fc.assert(
    fc.property(fc.array(step, { minLength: 3, maxLength: 6 }), async (steps) => {
      const world = await evictable(5);
      const { etcd } = world;
      const follows = (member: number) => member === etcd.leader || etcd.hears(etcd.leader, member);
      const majorities: boolean[] = [];
      for (const [event, member, seconds] of steps) {
        EVENTS[event]?.(world, member);
        for (let left = seconds; left > 0; left -= 1) {
          const { length } = evictions(world);
          await run(world, 1);
          majorities.push(etcd.members.filter(follows).length > 2);
          // A further cut can come between the last probe and the request.
          const hadMajority = majorities.slice(-4).includes(true);
          const [evicted] = evictions(world).slice(length);
          if (evicted !== undefined)
            expect([follows(Number(evicted[5])), hadMajority]).toEqual([false, true]);
        }
      }
      world.operator.kill();
      expect(new Set(evictions(world)).size).toBe(evictions(world).length);
    }),
    { numRuns: ofLength(3, 100), seed: ofLength(1, 2), endOnFailure: true },
  );
});
