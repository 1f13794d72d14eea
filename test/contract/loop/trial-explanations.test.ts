// SPDX-License-Identifier: Apache-2.0
// When something other than the state of its pods explains why `cart` fails.

import { expect, it, onTestFinished } from 'vitest';
import type { Suspect } from '../../../src/base/domain/diagnosis/disturbance.ts';
import type { ErrorClass } from '../../../src/base/domain/diagnosis/fault.ts';
import { ofLength } from '../../length.ts';
import { CauseWorld } from '../../model/cause-world.ts';
import { ours } from './revert-stage.ts';

const failing = async (cause: Partial<Suspect>, at = 'cart', ...errors: ErrorClass[]) => {
  const world = new CauseWorld({ actions: [{ name: 'try', restartWorkload: {} }] });
  onTestFinished(() => world.operator.stop());
  await world.clock.advance(900_000);
  world.keepsFailing = true;
  world.fail('cart');
  const signs = [{ text: 'calls fail', namespace: 'shop', traceIds: [], errors }];
  world.blame({ ...cause, signs }, [...new Set([at, 'cart'])]);
  return world;
};

const phasesAfter = async (world: CauseWorld, seconds: number) => {
  await world.pass(seconds);
  return world.server.peek(ours('healingactions')).map(({ status }) => status.phase);
};

it.each([
  ['postgresql', true],
  ['10.0.0.7', true],
  ['db-0.db.shop', true],
  ['db.shop.svc.cluster.local', true],
  ['db.example.com', false],
])('knows whether a restarted neighbor may be the server %s', async (host, isOffered) => {
  const world = await failing({ kind: 'Database' }, host, 'Unreachable');
  world.workloads.get('stock')!.rollOut();
  expect(await phasesAfter(world, 55)).toEqual(isOffered ? ['AwaitingApproval'] : []);
});

it('does not blame a restarted neighbor for statements that are only slow', async () => {
  const world = await failing({ kind: 'SlowQuery' });
  world.workloads.get('stock')!.rollOut();
  expect(await phasesAfter(world, 55)).toEqual([]);
});

it('asks for no restart while a database outside the cluster refuses connections', async () => {
  const world = await failing(
    { kind: 'Database' },
    'db.example.com',
    'Unreachable',
    'StoppedListening',
  );
  expect(await phasesAfter(world, 130)).toEqual([]);
});

it('asks for no restart of a workload that its callers may never have reached', async () => {
  const world = await failing({});
  Object.assign(world, { disturbances: [], unanswered: ['cart'], measures: { refused: 1 } });
  expect(await phasesAfter(world, 80)).toEqual([]);
});

it('gives a host outside the cluster two minutes to come back', async () => {
  const world = await failing({ kind: 'Upstream' }, 'api.example.com', 'Unreachable');
  expect(await phasesAfter(world, 110)).toEqual([]);
  expect(await phasesAfter(world, 20)).toEqual(['AwaitingApproval']);
});

it.each([
  ['Rollout', []],
  ['Crash', []],
  ['Volume', ['AwaitingApproval']],
] as const)('weighs a simultaneous fault of a possible callee: %s', async (kind, phases) => {
  const world = await failing({ kind: 'Silent' });
  const own = world.disturbances;
  world.fail('cart', 'stock');
  world.blame({ kind }, ['stock']);
  world.disturbances = [...own, ...world.disturbances];
  expect(await phasesAfter(world, ofLength(80, 630))).toEqual(phases);
});

it.each([
  [0.3, []],
  [0.5, ['AwaitingApproval']],
])('weighs how likely it is that the fault is its own: %d', async (probability, phases) => {
  expect(await phasesAfter(await failing({ kind: 'Code', probability }), 70)).toEqual(phases);
});

it.each([
  ['Code', 0.5, 0.3, []],
  ['Code', 0.5, 0.6, ['AwaitingApproval']],
  ['Code', 0.99, 0.3, ['AwaitingApproval']],
  ['Silent', 0.5, 0.3, ['AwaitingApproval']],
  ['Silent', 0.5, 0.05, []],
] as const)(
  'weighs a fault (%s, %d) that fails %d of the requests',
  async (kind, probability, errorShare, phases) => {
    const world = await failing({ kind, probability, podUid: null });
    world.measures = { errorShare };
    expect(await phasesAfter(world, 70)).toEqual(phases);
  },
);

it.each<[Partial<Suspect>, string]>([
  [{ kind: 'Surge' }, 'AwaitingApproval'],
  [{ kind: 'Configuration', flag: { key: 'checkout' } }, 'Blocked'],
  [{ kind: 'Configuration', flag: { key: 'checkout' }, probability: 0.6 }, 'AwaitingApproval'],
])('withdraws a request only for a confirmed cause: %j', async (cause, phase) => {
  const world = await failing({ kind: 'Code' });
  expect(await phasesAfter(world, 15)).toEqual(['AwaitingApproval']);
  world.blame(cause, ['cart']);
  expect(await phasesAfter(world, 25)).toEqual([phase]);
});
