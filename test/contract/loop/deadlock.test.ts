// SPDX-License-Identifier: Apache-2.0
// From a deadlock to the restart of its blocker, and from the other concurrency findings to no restart.
import { describe, expect, it } from 'vitest';
import type { Evidence } from '../../../src/base/domain/evidence/evidence.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { DeadlockWorld } from '../../model/deadlock-world.ts';
import { say } from '../../model/people.ts';

const EFFECTIVE = 'Auto Succeeded Effective';
const BOTH_TRIGGERS = {
  triggers: [
    { name: 'deadlock', deadlock: {} },
    { name: 'errors', errorRate: {} },
  ],
};
/** The first pod, which is not the subject of the evidence. */
const first = (world: DeadlockWorld) => world.pods('stock').slice(0, 1);
const orders = (world: DeadlockWorld) =>
  world.records().map(({ spec }) => spec.action.restart?.order);

describe('the blocker of a deadlock', () => {
  it.each([
    ['Threads', 'ReplacementFirst'],
    ['Pool', 'ReplacementFirst'],
    ['LockHolder', 'EvictFirst'],
  ] as const)('of kind %s is restarted, %s, and no other pod', async (kind, order) => {
    const world = await DeadlockWorld.start();
    const blocker = world.lock(kind, first(world));
    await world.pass(45);
    expect(world.evicted()).toEqual(blocker);
    expect(orders(world)).toEqual([order]);
    expect(world.outcomes()).toEqual([EFFECTIVE]);
    expect(world.incidents()).toEqual(['stock Resolved Effective']);
  });

  it('waits for approval if it can write to a volume claim, and the policy says so', async () => {
    const actions = [{ name: 'restart', restart: { stateful: 'RequireApproval' } }];
    const world = await DeadlockWorld.start({ actions });
    world.server.update(PODS, first(world)[0]!.metadata, ({ spec }) => {
      spec.volumes = [{ name: 'data', ephemeral: {} }];
    });
    world.lock('Threads', first(world));
    await world.pass(10);
    expect(world.incidents()).toEqual(['stock Open AwaitingApproval']);
    expect(world.evicted()).toEqual([]);
  });

  it('is restarted although its waiters are not Ready and the diagnosis blames the database', async () => {
    const world = await DeadlockWorld.start();
    for (const name of ['stock', 'cart'])
      for (const { metadata } of world.pods(name))
        world.workloads.get(name)!.setReady(metadata.name, false);
    world.waiters = ['cart'];
    world.blame({ kind: 'Database' }, ['postgres', 'stock', 'cart']);
    await world.pass(5);
    const holder = world.lock('LockHolder', first(world));
    await world.pass(10);
    expect(world.evicted()).toEqual(holder);
    expect(world.incidents()).toEqual(['stock Mitigating Verifying']);
  });

  it('waits out a storm that it does not explain', async () => {
    const world = await DeadlockWorld.start();
    for (const { metadata } of world.pods('web'))
      world.workloads.get('web')!.setReady(metadata.name, false);
    world.lock('Threads', first(world));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Open StormActive']);
    const { message, blockedUntil } = world.state.incidents()[0]?.status ?? {};
    expect(message).toContain(world.pods('web')[0]?.metadata.name);
    expect(message).toContain(blockedUntil ?? 'an end');
  });

  it('is left alone if its threads wait for a fault elsewhere', async () => {
    const world = await DeadlockWorld.start();
    world.blame({ kind: 'Database' }, ['postgres', 'stock']);
    world.lock('Threads', first(world));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Open Inhibited']);
  });

  it('is verified only once its process is gone, however long it ignores SIGTERM', async () => {
    const world = await DeadlockWorld.start();
    world.server.gracePeriodMs = 100_000;
    world.lock('LockHolder', first(world));
    await world.pass(95);
    expect(world.outcomes()).toEqual(['Auto Settling']);
    await world.pass(55);
    expect(world.outcomes()).toEqual([EFFECTIVE]);
  });

  it.each([
    ['the policy', { actions: [{ name: 'restart', restart: { order: 'ReplacementFirst' } }] }],
    ['a PodDisruptionBudget', {}],
  ])('holds a lock, but its replacement starts first if %s requires that', async (who, policy) => {
    const world = await DeadlockWorld.start(policy);
    if (who !== 'the policy') world.addBudget('stock', 0);
    world.lock('LockHolder', first(world));
    await world.pass(6);
    expect(orders(world)).toEqual(['ReplacementFirst']);
  });

  it.each([
    [true, 'ReplacementFirst'],
    [false, 'EvictFirst'],
  ])(
    'holds a lock under `maxUnavailable: 0`: if its readiness is %s, %s',
    async (isReady, order) => {
      const world = await DeadlockWorld.start();
      world.server.update(
        { group: 'apps', resource: 'deployments' },
        { namespace: 'shop', name: 'stock' },
        ({ spec }) => {
          spec.strategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 0 } };
        },
      );
      world.workloads.get('stock')!.setReady(first(world)[0]!.metadata.name, isReady);
      world.lock('LockHolder', first(world));
      await world.pass(6);
      expect(orders(world)).toEqual([order]);
    },
  );

  it('does not keep its release from being rolled back for errors', async () => {
    const world = await DeadlockWorld.start(BOTH_TRIGGERS, 'polled');
    world.workloads.get('stock')!.rollOut();
    await world.pass(20);
    world.lock('Threads', first(world));
    world.fail('stock');
    await world.pass(4);
    world.blame({ kind: 'Rollout' });
    await world.pass(6);
    expect(world.writes()).toEqual(['deployments stock']);
  });

  it('counts for minHealthy if only some of its threads are stuck', async () => {
    const world = await DeadlockWorld.start({
      actions: [{ name: 'restart', restart: { order: 'EvictFirst' } }],
    });
    world.lock('Threads', first(world));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Open MinHealthy']);
  });

  it('is left alone if the kubelet has just restarted it', async () => {
    const world = await DeadlockWorld.start();
    world.workloads.get('stock')!.oomKill(first(world)[0]!);
    world.lock('Threads', first(world));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Open TargetChanged']);
  });
});

describe('a pod that only waits', () => {
  it.each([
    ['unknown', 'stock'],
    ['in a workload without a trigger', 'cart'],
  ])('is not restarted when the blocker is %s', async (_, name) => {
    const world = await DeadlockWorld.start({
      targets: [{ name, kind: 'Deployment', resourceName: name }],
    });
    world.waiters = ['cart'];
    world.lock('LockHolder', first(world));
    const { finding } = world;
    if (name === 'stock')
      world.finding = (each) => ({
        ...finding(each),
        deadlock: { kind: 'LockHolder', blockers: [], witnesses: [] },
      });
    await world.pass(8);
    expect(world.incidents()).toEqual([`${name} Open NoRemedy`]);
    expect(world.records()).toEqual([]);
  });

  it('is not restarted for its errors either, which belong to the Incident of the deadlock', async () => {
    const world = await DeadlockWorld.start({ ...BOTH_TRIGGERS, mode: 'Approve' });
    world.lock('LockHolder', first(world));
    await world.pass(4);
    world.fail('cart');
    world.blame({ kind: 'PoolExhausted', podUid: world.subject('cart').pod.uid }, ['cart']);
    await world.pass(25);
    expect(world.records().map(({ spec }) => spec.cause.type)).toEqual(['Deadlock']);
    expect(world.incidents()).toEqual(['stock Open AwaitingApproval']);
  });

  it('is not restarted on an approval for its errors from before the deadlock was found', async () => {
    const world = await DeadlockWorld.start({ ...BOTH_TRIGGERS, mode: 'Approve' });
    world.fail('cart');
    world.blame({ kind: 'PoolExhausted', podUid: world.subject('cart').pod.uid }, ['cart']);
    await world.pass(6);
    world.lock('LockHolder', first(world));
    await world.pass(6);
    say(world.server, world.records()[0]!);
    await world.pass(4);
    expect(world.outcomes()).toEqual(['Approve Blocked Inhibited', 'Approve AwaitingApproval']);
    expect(world.incidents()).toEqual(['cart Open Inhibited', 'stock Open AwaitingApproval']);
  });

  it('is not restarted on an approval from when it was taken for the blocker', async () => {
    const world = await DeadlockWorld.start({ mode: 'Approve' });
    world.lock('LockHolder', first(world));
    await world.pass(6);
    world.unlock();
    world.lock('LockHolder', world.pods('stock').slice(1));
    say(world.server, world.records()[0]!);
    await world.pass(8);
    expect(world.outcomes()).toEqual(['Approve Blocked NotConfident', 'Approve AwaitingApproval']);
    expect(world.evicted()).toEqual([]);
  });
});

describe('when all replicas are stuck', () => {
  const afterFirstRestart = async () => {
    const world = await DeadlockWorld.start();
    const stuck = world.lock('Pool', world.pods('stock'));
    await world.pass(50);
    expect(world.evicted()).toEqual(stuck.slice(0, 1));
    return { world, stuck };
  };

  it('the second follows once the first new pod has stayed well', async () => {
    const { world, stuck } = await afterFirstRestart();
    await world.pass(65);
    expect(world.evicted()).toEqual(stuck);
    expect(world.outcomes()).toEqual([EFFECTIVE, EFFECTIVE]);
    expect(world.incidents()).toEqual(['stock Resolved Effective']);
  });

  it('none follows if the new pod gets stuck too, not when the deadlock recurs either', async () => {
    const { world, stuck } = await afterFirstRestart();
    world.lock('Pool', world.pods('stock').slice(1));
    await world.pass(45);
    expect(world.incidents()).toEqual(['stock Escalated Ineffective']);
    world.unlock();
    world.lock('Pool', first(world));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Escalated Recurrence']);
    expect(world.evicted()).toEqual(stuck.slice(0, 1));
  });

  it.each([
    [
      'fails its requests',
      {
        requests: 100,
        errors: 60,
        duration: { p50: 5, p95: 9, p99: 9 },
        observedMs: 100_000,
        perSecond: 1,
      },
      'Ineffective',
    ],
    ['serves nothing', null, 'TooFewSamples'],
  ])('none follows if the new pod %s', async (_, served, reason) => {
    const { world, stuck } = await afterFirstRestart();
    world.served = served;
    await world.pass(55);
    expect(world.incidents()).toEqual([`stock Escalated ${reason}`]);
    expect(world.evicted()).toEqual(stuck.slice(0, 1));
  });
});

describe('the verification', () => {
  it('makes way for the restart of a lock holder that is found later', async () => {
    const world = await DeadlockWorld.start();
    world.served = null;
    const pods = world.lock('Pool', world.pods('stock'));
    await world.pass(10);
    world.kind = 'LockHolder';
    await world.pass(55);
    expect(world.evicted()).toEqual(pods);
    expect(world.outcomes()).toEqual(['Auto Failed TargetChanged', EFFECTIVE]);
  });

  it.each([
    [{ callsFinished: 30, callsStuck: 30, requestsFinished: 60 }, 'Failed Ineffective'],
    [{ callsFinished: 0, callsStuck: 0, requestsFinished: 60 }, 'Inconclusive TooFewSamples'],
    [{ requestsFinished: 60 }, 'Succeeded Effective'],
  ])('takes the word of the callers, where there are any: %j', async (calls, outcome) => {
    const world = await DeadlockWorld.start();
    world.calls = calls;
    world.lock('Threads', first(world));
    await world.pass(100);
    expect(world.outcomes()).toEqual([`Auto ${outcome}`]);
  });
});

describe('mode Auto', () => {
  const notReady = (world: DeadlockWorld) =>
    world.workloads.get('stock')!.setReady(first(world)[0]!.metadata.name, false);
  const sidecarNotReady = (world: DeadlockWorld) => {
    notReady(world);
    world.server.update(
      PODS,
      { namespace: 'shop', name: first(world)[0]!.metadata.name },
      ({ status }) => {
        status.containerStatuses[0].ready = true;
      },
    );
  };
  const starting = (world: DeadlockWorld) =>
    world.server.update(
      PODS,
      { namespace: 'shop', name: first(world)[0]!.metadata.name },
      ({ status }) => {
        status.conditions[0].status = 'False';
      },
    );
  const ready = () => undefined;

  it.each([
    ['Auto', 'a probe fails', 'polled', ['stock'], notReady],
    ['Auto', 'known senders of two workloads agree', 'known', ['stock', 'cart'], ready],
    ['Approve', 'they are unattributed', 'unattributed', ['stock', 'cart'], ready],
    ['Approve', 'they are unattributed, and a probe fails', 'unattributed', ['stock'], notReady],
    ['Approve', 'Prometheus is not trusted', 'polled', ['stock', 'cart'], ready],
    ['Approve', 'only the workload itself says so', 'known', ['stock', 'stock'], ready],
    ['Approve', 'only other workloads say so', 'known', ['cart', 'web'], ready],
    ['Approve', 'only a sidecar is not Ready', 'known', ['stock'], sidecarNotReady],
    ['Approve', 'the pod was never Ready', 'known', ['stock'], starting],
  ] as const)('becomes %s if %s', async (mode, _, from, witnesses, prepare) => {
    const world = await DeadlockWorld.start({}, from);
    world.witnesses = witnesses;
    prepare(world);
    const blocker = world.lock('Threads', first(world));
    await world.pass(12);
    const [record] = world.records();
    expect([record?.spec.mode, record?.spec.approvalReason !== undefined]).toEqual([
      mode,
      mode === 'Approve',
    ]);
    if (mode === 'Approve') {
      expect(world.writes()).toEqual([]);
      say(world.server, record!);
      await world.pass(10);
    }
    expect(world.evicted()).toEqual(blocker);
  });

  it('stops waiting for approval once a probe fails', async () => {
    const world = await DeadlockWorld.start({}, 'polled');
    const blocker = world.lock('Threads', first(world));
    await world.pass(6);
    notReady(world);
    await world.pass(70);
    expect(world.evicted()).toEqual(blocker);
  });
});

it.each([
  ['DryRun', ['DryRun Simulated DryRunPassed']],
  ['Observe', []],
])('mode %s changes nothing', async (mode, outcomes) => {
  const world = await DeadlockWorld.start({ mode }, 'polled');
  world.lock('Threads', world.pods('stock'));
  await world.pass(15);
  expect(world.outcomes()).toEqual(outcomes);
  expect(world.writes()).toEqual([]);
});

describe('a finding that no restart fixes', () => {
  const fire = (world: DeadlockWorld, more: Partial<Evidence>) => {
    const symptom = { sinceMs: world.clock.wallMs(), traceIds: [] };
    world.finding = (name) => (name === 'stock' ? { firing: true, symptom, ...more } : {});
  };

  it.each(['livelock', 'race', 'staleRead'])(
    '%s is an Incident, and nothing else',
    async (trigger) => {
      const world = await DeadlockWorld.start({ triggers: [{ name: 'found', [trigger]: {} }] });
      world.workloads.get('stock')!.rollOut();
      await world.pass(20);
      world.blame({ kind: 'Rollout', podUid: world.subject('stock').pod.uid });
      fire(world, {});
      await world.pass(6);
      expect(world.incidents()).toEqual(['stock Open NoRemedy']);
      world.finding = () => ({});
      await world.pass(4);
      expect(world.incidents()).toEqual(['stock Resolved SignalCleared']);
      expect(world.records()).toEqual([]);
    },
  );

  it.each([
    ['a release brought them', true, 600_000, ['deployments stock']],
    ['the previous release had them too', true, 30_000, []],
    ['there was no release', false, 600_000, []],
  ])('deadlocks that the database broke, when %s', async (_, isReleased, quietBeforeMs, writes) => {
    const world = await DeadlockWorld.start();
    if (isReleased) world.workloads.get('stock')!.rollOut();
    await world.pass(20);
    fire(world, {
      deadlock: { kind: 'Database', blockers: [], witnesses: [] },
      measures: { quietBeforeMs },
    });
    await world.pass(8);
    expect(world.writes()).toEqual(writes);
    world.finding = () => ({});
    await world.pass(35);
    expect(world.incidents()).toEqual([
      `stock Resolved ${writes.length > 0 ? 'Effective' : 'SignalCleared'}`,
    ]);
  });
});
