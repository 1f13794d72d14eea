// SPDX-License-Identifier: Apache-2.0
// `cart` and `stock` call each other and are both stuck. Each has its own policy.
import { describe, expect, it } from 'vitest';
import { PROTECTED } from '../../../src/base/domain/cluster/marks.ts';
import { requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { DeadlockWorld } from '../../model/deadlock-world.ts';
import { approveAll, say } from '../../model/people.ts';

const POLICIES = { group: 'homeostat.dev', resource: 'healingpolicies' };
const targeting = (name: string) => ({
  targets: [{ name, kind: 'Deployment', resourceName: name }],
});
const sides = (world: DeadlockWorld) => [...world.pods('stock'), ...world.pods('cart')];

/** `stock` gets the Incident, so `cart` is the side that is easy to forget. @param cart `null`: it has no policy */
const start = async (cart: object | null = {}) => {
  const world = await DeadlockWorld.start(targeting('stock'));
  if (cart !== null) world.addPolicy('cart', { ...targeting('cart'), ...cart });
  return world;
};

const inCycle = async (cart?: object | null) => {
  const world = await start(cart);
  const stuck = world.lock('Cycle', sides(world));
  await world.pass(8);
  return { world, stuck };
};

describe('a call cycle', () => {
  it('is one Incident and one request, whose approval evicts both sides at once', async () => {
    const { world, stuck } = await inCycle();
    expect(world.incidents()).toEqual(['stock Open AwaitingApproval']);
    expect(world.writes()).toEqual([]);
    const { what } = requestOf('healingaction', world.records()[0]);
    for (const name of stuck) expect(what).toContain(name);
    say(world.server, world.records()[0]!);
    await world.pass(1);
    expect(world.evicted()).toEqual(stuck);
    await world.pass(40);
    expect(world.outcomes()).toEqual(['Approve Succeeded Effective']);
    expect(world.incidents()).toEqual(['stock Resolved Effective']);
  });

  it('is not asked about again after a rejection', async () => {
    const { world } = await inCycle();
    say(world.server, world.records()[0]!, { decision: 'Reject' });
    await world.pass(20);
    expect(world.outcomes()).toEqual(['Approve Rejected Rejected']);
  });

  it('is not restarted again, as a whole or by one pod, if it comes back', async () => {
    const { world, stuck } = await inCycle();
    approveAll(world.server, world.clock);
    say(world.server, world.records()[0]!);
    await world.pass(10);
    world.lock('Cycle', sides(world));
    await world.pass(20);
    expect(world.incidents()).toEqual(['stock Escalated Ineffective']);
    world.unlock();
    world.lock('Threads', world.pods('cart'));
    await world.pass(10);
    expect(world.incidents()).toEqual([
      'stock Resolved SignalCleared',
      'cart Escalated Recurrence',
    ]);
    expect(world.evicted()).toEqual(stuck);
  });

  it('is offered after a single restart has failed', async () => {
    const world = await start();
    world.lock('Threads', world.pods('stock').slice(0, 1));
    await world.pass(12);
    world.lock('Threads', world.pods('stock'));
    await world.pass(10);
    expect(world.incidents()).toEqual(['stock Escalated Ineffective']);
    world.lock('Cycle', world.pods('cart'));
    await world.pass(8);
    expect(world.outcomes()).toEqual(['Auto Failed Ineffective', 'Approve AwaitingApproval']);
  });

  it('withdraws the request to restart one of its pods', async () => {
    const world = await DeadlockWorld.start({ mode: 'Approve' });
    world.lock('Threads', world.pods('stock'));
    await world.pass(6);
    world.lock('Cycle', world.pods('cart'));
    say(world.server, world.records()[0]!);
    await world.pass(8);
    expect(world.outcomes()).toEqual(['Approve Blocked NotConfident', 'Approve AwaitingApproval']);
    expect(world.evicted()).toEqual([]);
  });

  it('is verified on both sides', async () => {
    const { world } = await inCycle();
    const { finding } = world;
    say(world.server, world.records()[0]!);
    await world.pass(3);
    world.finding = (name) =>
      name === 'cart' ? { measures: { callsFinished: 5, callsStuck: 50 } } : finding(name);
    await world.pass(95);
    expect(world.outcomes()).toEqual(['Approve Failed Ineffective']);
  });

  it('never reaches into another namespace', async () => {
    const world = await start();
    const { finding } = world;
    world.finding = (name) => {
      const { deadlock, ...rest } = finding(name);
      if (deadlock === undefined) return rest;
      const { workload, ...own } = world.subject('web');
      const foreign = {
        ...own,
        pod: { ...own.pod, namespace: 'bank' },
        workload: { ...workload, namespace: 'bank', uid: 'other' },
      };
      return { ...rest, deadlock: { ...deadlock, blockers: [...deadlock.blockers, foreign] } };
    };
    world.lock('Cycle', sides(world));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Open NoRemedy']);
  });
});

describe('the other side', () => {
  it.each([
    ['no policy', null, 'NoRemedy'],
    ['a policy in mode Observe', { mode: 'Observe' }, 'NoRemedy'],
    ['no restart step', { actions: [{ name: 'back', rollback: {} }] }, 'NoRemedy'],
    ['a suspended policy', { suspend: true }, 'Paused'],
    [
      'no budget',
      { safety: { budgets: [{ name: 'none', max: 0, window: '1h', scope: 'Policy' }] } },
      'BudgetExhausted',
    ],
    [
      'to start replacements first',
      { actions: [{ name: 'restart', restart: { order: 'ReplacementFirst' } }] },
      'MinHealthy',
    ],
  ])('stops everything if it has %s', async (_, policy, reason) => {
    const { world } = await inCycle(policy);
    expect(world.incidents()).toEqual([`stock Open ${reason}`]);
    expect(world.records()).toEqual([]);
  });

  it('turns everything into a dry run if its policy is in that mode', async () => {
    const { world } = await inCycle({ mode: 'DryRun' });
    expect(world.outcomes()).toEqual(['DryRun Simulated DryRunPassed']);
    expect(world.writes()).toEqual([]);
  });

  it('stops everything if its PodDisruptionBudget allows only one of its two evictions', async () => {
    const world = await start();
    world.addBudget('cart', 1);
    world.lock('Cycle', sides(world));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Open PDBBlocked']);
  });

  it.each([
    [
      'Paused',
      ({ server }: DeadlockWorld) =>
        server.update(POLICIES, { namespace: 'shop', name: 'cart' }, ({ spec }) => {
          spec.suspend = true;
        }),
    ],
    [
      'Protected',
      (world: DeadlockWorld) =>
        world.server.update(
          PODS,
          { namespace: 'shop', name: world.pods('cart')[1]!.metadata.name },
          ({ metadata }) => {
            metadata.annotations = { [PROTECTED]: 'true' };
          },
        ),
    ],
  ])('is checked again after the approval: %s', async (reason, change) => {
    const { world } = await inCycle();
    change(world);
    say(world.server, world.records()[0]!);
    await world.pass(4);
    expect(world.outcomes()).toEqual([`Approve Blocked ${reason}`]);
    expect(world.writes()).toEqual([]);
  });

  it.each(['Policy', 'Workload'])('is charged, in a budget of scope %s', async (scope) => {
    const { world } = await inCycle({
      safety: { budgets: [{ name: 'one', max: 1, window: '1h', scope }], recurrence: { max: 3 } },
    });
    say(world.server, world.records()[0]!);
    await world.pass(40);
    world.lock('Threads', world.pods('cart').slice(0, 1));
    await world.pass(8);
    expect(world.incidents()).toEqual(['stock Resolved Effective', 'cart Open BudgetExhausted']);
  });

  it('is not evicted long after the first, when it would be a single restart', async () => {
    const { world, stuck } = await inCycle();
    world.server.onChange(({ resource, object }) => {
      const isFirst = resource === 'pods' && object.metadata.name === stuck[0];
      if (isFirst && object.metadata.deletionTimestamp) world.addBudget('cart', 0);
    });
    say(world.server, world.records()[0]!);
    await world.pass(2);
    await world.clock.advance(900_000);
    expect(world.outcomes()).toEqual(['Approve Failed Refused']);
  });
});

describe('an operator that is killed', () => {
  const strikes = [0, 1, 2, 3].flatMap((at) =>
    (['before', 'after'] as const).map((when) => ({ at, when })),
  );

  it.each(strikes)(
    '$when eviction $at: the next one evicts the rest, each once',
    async ({ at, when }) => {
      const { world, stuck } = await inCycle();
      world.restart(({ request }) =>
        request.subresource === 'eviction' && !request.dryRun && request.name === stuck[at]
          ? { kind: 'crash', when }
          : null,
      );
      await world.pass(3);
      say(world.server, world.records()[0]!);
      await world.pass(2);
      expect(world.operator.isStruck).toBe(true);
      world.restart();
      await world.pass(45);
      expect(world.evicted()).toEqual(stuck);
      expect(world.outcomes()).toEqual(['Approve Succeeded Effective']);
    },
  );
});
