// SPDX-License-Identifier: Apache-2.0
// Work that cabea28 was in the middle of, as a real API server stored it, is carried on by this version.
import { describe, expect, it, onTestFinished } from 'vitest';
import { FLOOR } from '../../../src/base/domain/cluster/marks.ts';
import { learnedFrom } from '../../../src/control/scaling/decide/learned.ts';
import { say } from '../../model/people.ts';
import { UpgradedWorld } from './upgraded-world.ts';

const upgraded = (name: string, isApproved = true): UpgradedWorld => {
  const world = new UpgradedWorld(name, isApproved);
  onTestFinished(() => world.operator.stop());
  return world;
};

/** The kind has the one object that the release stored, and no other. */
const expectSame = (world: UpgradedWorld, kind: string, status: object): void =>
  expect(world.all(kind)).toMatchObject([
    { metadata: { uid: world.before(kind).metadata.uid }, status },
  ]);

describe('a ReplicaHold with a floor on an HPA', () => {
  it('keeps its forecast, and learns on from it', async () => {
    const world = upgraded('floor');
    const { learned } = world.before('ReplicaHold').status;
    const { day, trust, service } = JSON.parse(learned);
    world.rate = 160;
    await world.run(150, () => {
      const now = learnedFrom(world.now('ReplicaHold').status.learned);
      return now.service.weight !== service.weight;
    });
    expectSame(world, 'ReplicaHold', { phase: 'Holding', held: { before: 2 } });
    const now = learnedFrom(world.now('ReplicaHold').status.learned);
    expect(now.service.weight).toBeGreaterThan(service.weight);
    expect(now.demand.trust).toEqual(trust);
    expect(now.demand.day).toMatchObject(
      day.map((rate: number | null, minute: number) => rate ?? now.demand.day[minute]),
    );
  });

  it('gives the floor back when the demand has fallen, and not while it is unknown', async () => {
    const world = upgraded('floor');
    const hpa = () => world.now('HorizontalPodAutoscaler');
    await world.run(30);
    expect(hpa().spec.minReplicas).toBe(16);
    world.rate = 10;
    await world.run(900, () => hpa().spec.minReplicas === 2);
    expect([hpa().spec.minReplicas, hpa().metadata.annotations?.[FLOOR]]).toEqual([2, undefined]);
  });

  it('gives the floor back when the policy is deleted', async () => {
    const world = upgraded('floor');
    const policies = { group: 'homeostat.dev', resource: 'healingpolicies' };
    world.server.remove(policies, world.now('HealingPolicy').metadata);
    await world.run(30);
    expect(world.now('HorizontalPodAutoscaler').spec.minReplicas).toBe(2);
  });
});

describe('a repair of etcd goes on at its step', () => {
  it.each([
    ['replacement', ['promote'], ['persistentvolumeclaims/data-etcd-2', 'pods/etcd-2']],
    ['recovery', ['addLearner', 'promote', 'addLearner', 'promote'], []],
  ])('%s', async (name, changes, deleted) => {
    const world = upgraded(name);
    await world.run(300, () => world.now('QuorumGroup').status.repair.state !== 'Running');
    const { steps, approver } = world.before('QuorumGroup').status.repair;
    expectSame(world, 'QuorumGroup', { repair: { state: 'Done', done: steps.length, approver } });
    expect(world.etcd?.changes).toEqual(changes);
    expect(world.etcd?.members.map(({ isLearner }) => isLearner)).toEqual([false, false, false]);
    expect(world.changes.filter((each) => each.startsWith('delete'))).toEqual(
      deleted.map((each) => `delete ${each}`),
    );
  });
});

it('a rollback is verified, and not sent again', async () => {
  const world = upgraded('rollback');
  await world.run(120, () => world.now('Incident').status.state === 'Resolved');
  expectSame(world, 'HealingAction', { phase: 'Succeeded', reason: 'Effective' });
  expectSame(world, 'Incident', { state: 'Resolved' });
  expect(world.now('Deployment').spec).toEqual(world.before('Deployment').spec);
});

it('the Incident of an invariant stays open, and is resolved when the invariant holds', async () => {
  const world = upgraded('violation');
  await world.run(20);
  expectSame(world, 'Incident', { state: 'Open' });
  const deployments = { group: 'apps', resource: 'deployments' };
  world.server.update(deployments, world.now('Deployment').metadata, ({ spec }) => {
    spec.replicas = 2;
  });
  await world.run(120, () => world.now('Incident').status.state === 'Resolved');
  expectSame(world, 'Incident', { state: 'Resolved' });
});

describe.each(['before', 'after'])('an approval in the old form, given %s the upgrade', (when) => {
  const approved = async (name: string, prepare?: (world: UpgradedWorld) => void) => {
    const world = upgraded(name, when === 'before');
    prepare?.(world);
    if (when === 'after') {
      await world.run(25);
      expect(world.changes).toEqual([]);
      world.approve();
    }
    return world;
  };

  it.each(['restart', 'rollback'])('lets a %s run', async (action) => {
    const world = await approved(`${action}-approval`, (each) => {
      if (action === 'restart') each.leakingUid = each.before('HealingAction').spec.target.uid;
    });
    await world.run(150, () => world.now('Incident').status.state === 'Resolved');
    expectSame(world, 'HealingApproval', { result: 'Counted' });
    expectSame(world, 'HealingAction', { phase: 'Succeeded', reason: 'Effective' });
    expectSame(world, 'Incident', { state: 'Resolved', reason: 'Effective' });
  });

  it('deletes no data: the repair waits for the command that names its request', async () => {
    const world = await approved('replacement-approval');
    await world.run(30);
    const { request } = world.now('QuorumGroup').status.approval;
    const message = expect.stringContaining(`--request ${request}`);
    expectSame(world, 'HealingApproval', { result: 'Ignored', message });
    expectSame(world, 'Incident', { state: 'Open' });
    expect([world.changes, world.etcd?.changes]).toEqual([[], []]);
    say(world.server, world.now('QuorumGroup'), { request });
    await world.run(120, () => world.now('QuorumGroup').status.repair.state === 'Done');
    expectSame(world, 'QuorumGroup', { repair: { state: 'Done' } });
  });

  it('lets a ReplicaHold scale', async () => {
    const world = await approved('scaling-approval', (each) => {
      each.rate = 100;
      each.requestMs = 1_000;
    });
    await world.run(120, () => world.now('Deployment').spec.replicas > 2);
    expect(world.now('Deployment').spec.replicas).toBeGreaterThan(2);
    expectSame(world, 'ReplicaHold', { approval: { decision: 'Approve' } });
  });
});
