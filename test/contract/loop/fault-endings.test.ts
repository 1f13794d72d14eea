// SPDX-License-Identifier: Apache-2.0
// The Incident of a workload's symptoms: what joins it, and how it ends.
import { expect, it } from 'vitest';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';

const incidents = ({ state }: CauseWorld) =>
  state
    .incidents()
    .map(({ spec, status }) =>
      [spec.subject.workload.name, status?.state, status?.outcome, status?.outcomeDoubt]
        .filter(Boolean)
        .join(' '),
    );

const failing = async (mode: string, kind: 'Rollout' | 'Code'): Promise<CauseWorld> => {
  const world = new CauseWorld({ mode });
  await world.clock.advance(120_000);
  world.workloads.get('stock')!.rollOut();
  await world.pass(20);
  await world.clock.advance(kind === 'Code' ? 600_000 : 20_000);
  world.fail(...CHAIN);
  world.blame({ kind });
  await world.pass(10);
  return world;
};

it.each([
  ['Healed', 'Auto', 'Rollout'],
  ['FixedBySomeone', 'Observe', 'Rollout'],
  ['GoneByItself', 'Observe', 'Code'],
] as const)('ends as %s', async (outcome, mode, kind) => {
  const world = await failing(mode, kind);
  if (outcome === 'FixedBySomeone') world.workloads.get('stock')!.rollOut('f1xed');
  await world.pass(outcome === 'Healed' ? 0 : 20);
  world.recover();
  await world.pass(60);
  expect(incidents(world)).toEqual([`stock Resolved ${outcome}`]);
});

it('is reopened by a recurrence, also under another leader, unless that comes much later', async () => {
  const world = await failing('Observe', 'Code');
  const recur = async (afterMs: number): Promise<void> => {
    world.recover();
    await world.pass(3);
    world.restart();
    await world.clock.advance(afterMs);
    world.fail(...CHAIN);
    world.blame({ kind: 'Code' });
    await world.pass(5);
  };
  await recur(3_600_000);
  expect(incidents(world)).toEqual(['stock Flapping']);
  expect(world.state.incidents()[0]?.status?.occurrences?.count).toBe(2);
  await recur(7 * 3_600_000);
  expect(incidents(world).sort()).toEqual(['stock Open', 'stock Resolved GoneByItself']);
});

it('stays escalated while the fault lasts, and ends with it', async () => {
  const world = await failing('Auto', 'Rollout');
  await world.pass(120);
  expect(incidents(world)).toEqual(['stock Escalated']);
  world.restart();
  await world.pass(25);
  expect(incidents(world)).toEqual(['stock Escalated']);
  world.recover();
  await world.pass(3);
  // The release that it blames was rolled back, so it neither claims a cure nor denies one.
  expect(incidents(world)).toEqual(['stock Resolved NoLongerObserved FixUnknown']);
});

it.each([
  ['Resolved NoLongerObserved FixUnknown', 'stock'],
  ['Resolved NoLongerObserved FixUnknown', 'web'],
  ['Resolved GoneByItself', undefined],
])('ends as %s without a confirmed cause, just after a release of %s', async (ending, name) => {
  const world = new CauseWorld({ mode: 'Observe' });
  await world.clock.advance(600_000);
  await world.pass(20);
  world.fail('web');
  world.blame({ kind: 'Code', probability: 0.13 }, ['web']);
  await world.pass(45);
  world.workloads.get(name ?? '')?.rollOut();
  await world.pass(20);
  world.recover();
  await world.pass(5);
  expect(incidents(world)).toEqual([`web ${ending}`]);
});

it('lists an unexplained symptom of a caller that began with it, until that outlasts it', async () => {
  const world = new CauseWorld({ mode: 'Observe' });
  world.called = ['stock'];
  await world.pass(2);
  world.fail('stock', 'web');
  world.blame({ kind: 'Code', probability: 0.13 }, ['web']);
  const unexplained = world.disturbances;
  world.blame({ kind: 'Crash' }, ['stock']);
  world.disturbances = [...world.disturbances, ...unexplained];
  await world.pass(45);
  expect(incidents(world)).toEqual(['stock Open']);
  expect(world.state.incidents()[0]?.status?.diagnosis?.chain).toMatchObject([{ name: 'web' }]);
  world.fail('web');
  await world.pass(150);
  expect(incidents(world).sort()).toEqual(['stock Resolved GoneByItself', 'web Open']);
});

it('stays the only one when a caller nearer to a cause without symptoms shows the fault later', async () => {
  const [, near, far] = CHAIN;
  const world = new CauseWorld({ mode: 'Observe' });
  await world.pass(2);
  for (const failing of [[far!], [far!, near!]]) {
    world.fail(...failing);
    world.blame({ kind: 'Scaling' });
    await world.pass(40);
  }
  expect(incidents(world)).toEqual([`${far} Open`]);
});

it('keeps its victims under a new leader that has no diagnosis yet', async () => {
  const world = await failing('Observe', 'Code');
  world.restart();
  world.disturbances = [];
  await world.pass(60);
  expect(incidents(world)).toEqual(['stock Open']);
});

it('stays folded while doubtful suspects take turns', async () => {
  const world = new CauseWorld({ mode: 'Observe' });
  world.fail('web', 'cart');
  await world.pass(30);
  for (const first of ['cart', 'web', 'cart', 'web']) {
    world.blame({ kind: 'Code', probability: 0.6 }, [...new Set([first, 'cart', 'web'])]);
    await world.pass(4);
    const folded = world.state.incidents().filter(({ status }) => status?.foldedInto);
    expect(folded.map(({ spec }) => spec.subject.workload.name)).toEqual(['web']);
  }
});

it('ends after a scaling to zero, but not while callers fail', async () => {
  const world = await failing('Observe', 'Code');
  world.workloads.get('stock')!.scale(0);
  world.blame({ kind: 'Scaling' });
  await world.pass(150);
  expect(incidents(world)).toEqual(['stock Open']);
  // The last evidence about a workload without pods is never replaced.
  world.fail('stock');
  await world.pass(5);
  expect(incidents(world)).toEqual(['stock Resolved NoLongerObserved']);
});
