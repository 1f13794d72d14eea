// SPDX-License-Identifier: Apache-2.0
// A fault that begins while the fix of an earlier one is being verified.
import { expect, it } from 'vitest';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';
import { say } from '../../model/people.ts';
import { MAPS, ours, RevertStage, WEB } from './revert-stage.ts';

const verify = { initialDelay: '5s', window: '90s', interval: '5s' };

const incidents = ({ state }: CauseWorld) =>
  state
    .incidents()
    .toSorted((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp))
    .map(({ status }) => `${status?.diagnosis?.cause?.name} ${status?.outcome ?? 'open'}`);

const verifying = async (action: 'rollback' | 'restart') => {
  const world = new CauseWorld({ verify, actions: [{ name: 'fix', [action]: {} }] });
  await world.clock.advance(120_000);
  if (action === 'rollback') world.workloads.get('stock')!.rollOut();
  await world.pass(20);
  const fail = (): void => {
    world.fail(...CHAIN);
    world.blame(
      action === 'restart' ? { kind: 'Code', podUid: world.subject('stock').pod.uid } : {},
    );
  };
  fail();
  await world.pass(8);
  if (action === 'restart') say(world.server, world.server.all(ours('healingactions'))[0]!);
  await world.pass(17);
  const [{ metadata }] = world.state.actions() as [ReturnType<typeof world.state.actions>[0]];
  const fix = () =>
    world.state.actions().find((each) => each.metadata.uid === metadata.uid)?.status;
  expect(fix()?.phase).toBe('Verifying');
  return { world, fix, fail };
};

it.each([
  ['rollback', 'db', { kind: 'Database' }],
  ['rollback', 'stock', { kind: 'Code', probability: 0.5 }],
  ['restart', 'db', { kind: 'Database' }],
] as const)(
  'after a %s and a recovery, a fault of %s is diagnosed afresh',
  async (action, name, cause) => {
    const { world, fix } = await verifying(action);
    world.recover();
    await world.pass(5);
    world.restart();
    await world.pass(35);
    world.fail(...CHAIN);
    world.blame(cause, [...new Set([name, ...CHAIN])]);
    await world.pass(30);
    expect(incidents(world)).toEqual(['stock Healed', `${name} open`]);
    await world.pass(100);
    expect(fix()?.reason).toBe('Effective');
  },
);

it('a second bad release is rolled back while the first rollback is verified', async () => {
  const { world, fix, fail } = await verifying('rollback');
  world.recover();
  await world.pass(10);
  world.workloads.get('stock')!.rollOut('w0rse');
  await world.pass(15);
  fail();
  await world.pass(10);
  expect(incidents(world)).toEqual(['stock Healed', 'stock open']);
  expect(world.writes()).toEqual(['deployments stock', 'deployments stock']);
  await world.pass(125);
  expect(fix()?.reason).toBe('Effective');
});

it('a new cause without a recovery in between says nothing about the fix', async () => {
  const { world, fix } = await verifying('rollback');
  world.blame({ kind: 'Database' }, ['db', ...CHAIN]);
  await world.pass(160);
  expect(incidents(world)).toEqual(['stock Merged', 'db open']);
  expect(fix()?.phase).toBe('Inconclusive');
});

it.each([
  ['restart', 45],
  ['rollback', 10],
] as const)('a %s has not helped if the same fault is back after %i s', async (action, pauseS) => {
  const { world, fix, fail } = await verifying(action);
  world.recover();
  await world.pass(pauseS);
  fail();
  await world.pass(160 - pauseS);
  expect(incidents(world)).toEqual(['stock open']);
  expect(fix()?.reason).toBe('Ineffective');
});

it('a fault that outlasts a rollback shows its real cause before the verification ends', async () => {
  const { world, fix } = await verifying('rollback');
  const { onsetMs } = world.disturbances[0]!;
  world.blame({ kind: 'Database' }, ['db', ...CHAIN]);
  world.disturbances = [{ ...world.disturbances[0]!, onsetMs }];
  await world.pass(65);
  expect([...incidents(world), fix()?.phase]).toEqual(['db open', 'Verifying']);
});

it.each([
  [true, 'Code'],
  [false, 'Rollout'],
])(
  'an alarm long after a rollback, with new failures: %s, has the cause %s',
  async (keepsFailing, kind) => {
    const { world, fix } = await verifying('rollback');
    const { onsetMs } = world.disturbances[0]!;
    const cause = () => world.state.incidents()[0]?.status?.diagnosis?.cause?.kind;
    world.keepsFailing = keepsFailing;
    world.blame({ kind: 'Code', probability: 0.5 });
    world.disturbances = [{ ...world.disturbances[0]!, onsetMs }];
    await world.pass(20);
    expect(cause()).toBe('Rollout');
    await world.pass(80);
    expect([cause(), fix()?.phase]).toEqual([kind, 'Verifying']);
    expect(world.writes()).toEqual(['deployments stock']);
  },
);

it.each(['Slow', 'Configuration'] as const)(
  'the fading errors of a victim open no Incident if it looks %s',
  async (kind) => {
    const { world } = await verifying('rollback');
    const { onsetMs } = world.disturbances[0]!;
    world.blame({ kind }, CHAIN.slice(1));
    world.disturbances = [{ ...world.disturbances[0]!, onsetMs }];
    await world.pass(30);
    expect(incidents(world)).toEqual(['stock open']);
  },
);

it.each([
  [true, ['stock open', 'cart open']],
  [false, ['stock open']],
])(
  'a victim outlasts the recovery of its cause; its requests still fail: %s',
  async (keepsFailing, expected) => {
    const { world } = await verifying('rollback');
    const { onsetMs } = world.disturbances[0]!;
    world.keepsFailing = keepsFailing;
    world.fail('cart', 'web');
    world.blame({ kind: 'Code' }, ['cart', 'web']);
    world.disturbances = [{ ...world.disturbances[0]!, onsetMs }];
    await world.pass(60);
    expect(incidents(world)).toEqual(expected);
  },
);

it('a second fault of the same trigger and workload is announced, once', async () => {
  const { world } = await verifying('rollback');
  const sent: unknown[] = [];
  world.notifier = {
    receivers: async () =>
      parseReceivers('receivers: [{ name: all, webhook: { url: "http://chat.test" } }]'),
    post: async ({ body }) => {
      sent.push(body);
      return { kind: 'taken', body: '' };
    },
  };
  world.restart();
  world.recover();
  await world.pass(40);
  world.fail(...CHAIN);
  world.blame({ kind: 'Database' }, ['db', ...CHAIN]);
  await world.pass(100);
  expect(sent).toMatchObject([
    { news: 'Found', diagnosis: { cause: { name: 'stock' } } },
    { news: 'Relapsed', diagnosis: { cause: { name: 'db' } } },
  ]);
});

it('a selector that is broken again after its revert gets a second request', async () => {
  const stage = await RevertStage.healthy({ policy: { verify: { ...verify, window: '3m' } } });
  stage.select('wbe');
  await stage.asked();
  say(stage.server, stage.records[0]);
  await stage.run(60);
  stage.select('ewb');
  await stage.run(150);
  expect(stage.server.peek(ours('incidents')).map(({ status }) => status)).toMatchObject([
    { outcome: 'Healed', supersededBy: expect.any(String) },
    { state: 'Open', reason: 'AwaitingApproval' },
  ]);
  expect(stage.records[0].status.reason).toBe('Effective');
  stage.kill();
});

it('a revert that only removed a key is no suspect of the next fault', async () => {
  const stage = await RevertStage.healthy();
  stage.crashes = () => 'EXTRA' in stage.get(MAPS).data;
  stage.edit({ EXTRA: 'x' });
  stage.restartPods();
  await stage.asked();
  stage.afterWrite = ({ resource }) => {
    if (resource === MAPS.resource)
      stage.server.update(MAPS, WEB, ({ metadata }) =>
        Object.assign(metadata, { managedFields: [] }),
      );
  };
  await stage.decide();
  stage.crashes = () => true;
  stage.restartPods();
  await stage.run(60);
  expect(stage.incident.state).toBe('Open');
  expect(stage.incident.changes).toContainEqual(
    expect.objectContaining({ kind: 'ConfigMap', manager: 'homeostat' }),
  );
  expect(stage.incident.changes).not.toContainEqual(
    expect.objectContaining({ kind: 'ConfigMap', suspect: true }),
  );
});
