// SPDX-License-Identifier: Apache-2.0
// An explanation lasts only while its cause does.
import { expect, it } from 'vitest';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';

const incidents = ({ state }: CauseWorld) =>
  state
    .incidents()
    .map(
      ({ spec, status }) =>
        `${spec.subject.workload.name} ${status?.state} ${status?.diagnosis?.cause?.name}`,
    )
    .sort();

const observing = (): CauseWorld =>
  Object.assign(new CauseWorld({ mode: 'Observe' }), { keepsFailing: true });

// alertmixer/amixr#7: a group is resolved with the first of its alerts.
it('has an open Incident in every second in which a victim still fails', async () => {
  const world = observing();
  world.fail(...CHAIN);
  world.blame({ kind: 'Code' });
  await world.pass(5);
  world.fail('web');
  world.disturbances = [];
  for (let second = 0; second < 50; second += 1) {
    await world.pass(1);
    expect(
      world.state.incidents().filter(({ status }) => status?.state !== 'Resolved'),
    ).not.toEqual([]);
  }
  expect(incidents(world)).toEqual(['stock Resolved stock', 'web Open undefined']);
});

// 2i2c-org/infrastructure#7520: while an alert is open, further events go unreported.
it('gives each callee that fails behind one alarm its own Incident', async () => {
  const world = observing();
  world.fail('web');
  world.blame({ kind: 'Upstream' }, ['bank', 'web']);
  await world.pass(25);
  await world.clock.advance(120_000);
  world.blame({ kind: 'Upstream' }, ['mail', 'web']);
  await world.pass(8);
  expect(incidents(world)).toEqual(['web Open mail', 'web Resolved bank']);
});

it.each([
  ['drops a confirmed cause that the failures outlast', false, 'web'],
  ['keeps a confirmed cause that only the previous leader could see', true, 'bank'],
])('%s', async (_, isRestarted, cause) => {
  const world = observing();
  world.fail('web');
  world.blame({ kind: 'Upstream' }, ['bank', 'web']);
  await world.pass(25);
  if (isRestarted) world.restart();
  world.blame({ kind: 'Code', probability: 0.4 }, ['web']);
  await world.pass(30);
  expect(incidents(world)).toEqual(['web Open bank']);
  await world.pass(20);
  expect(incidents(world)).toEqual([`web Open ${cause}`]);
});

it('does not wait for a cause when the alarm itself has come late', async () => {
  const world = observing();
  world.fail('web');
  world.blame({ kind: 'Code', probability: 0.4 }, ['web']);
  await world.clock.advance(110_000);
  await world.pass(5);
  expect(incidents(world)).toEqual(['web Open web']);
});

it('does not explain failures by a release that came after them', async () => {
  const world = observing();
  await world.pass(15);
  world.fail('web');
  world.blame({ kind: 'Code', probability: 0.2 }, ['web']);
  const earlier = world.disturbances;
  await world.clock.advance(70_000);
  world.workloads.get('stock')!.rollOut();
  world.fail('web', 'stock');
  world.blame({}, ['stock']);
  world.disturbances = [...earlier, ...world.disturbances];
  await world.pass(25);
  expect(incidents(world)).toEqual(['stock Open stock', 'web Open web']);
});
