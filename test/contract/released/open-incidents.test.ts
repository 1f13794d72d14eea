// SPDX-License-Identifier: Apache-2.0
// d81a48d stored no `status.problems`. It has left the Incidents of a cause and of a victim, and a request for approval.
import { expect, it } from 'vitest';
import { releasedSnapshot } from '../../fixtures/released/read-released.ts';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';
import { say } from '../../model/people.ts';
import { ACTIONS } from '../../model/shop.ts';
import { placeOf } from './upgraded-world.ts';

it('open Incidents and a pending approval carry on after an upgrade', async () => {
  const { items, savedAt } = releasedSnapshot('d81a48d', 'simulated/cascade');
  const world = new CauseWorld({ mode: 'Approve' });
  world.operator.stop();
  await world.clock.advance(120_000);
  world.workloads.get('stock')!.rollOut();
  await world.clock.advance(Date.parse(savedAt) - world.clock.wallMs());
  for (const item of items) world.server.put(placeOf(item), item);
  const expectStored = (...statuses: object[]) =>
    expect([...world.state.incidents(), ...world.state.actions()]).toMatchObject(
      items.map(({ metadata: { uid } }, at) => ({ metadata: { uid }, status: statuses[at] })),
    );
  world.fail(...CHAIN);
  world.blame();
  world.restart();
  await world.pass(45);
  expectStored(
    { reason: 'Inhibited' },
    { reason: 'AwaitingApproval' },
    { phase: 'AwaitingApproval' },
  );
  say(world.server, world.server.all(ACTIONS)[0]!);
  await world.pass(10);
  world.recover();
  await world.pass(45);
  const problems = CHAIN.map((workload) => ({ workload, state: 'Clear' }));
  expectStored({ outcome: 'Merged' }, { outcome: 'Healed', problems }, { phase: 'Succeeded' });
  expect(world.writes()).toEqual(['deployments stock']);
});
