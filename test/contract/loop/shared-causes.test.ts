// SPDX-License-Identifier: Apache-2.0
// Causes for which no trigger fires.
import { describe, expect, it } from 'vitest';
import { openFaults } from '../../../src/control/incidents/open-faults.ts';
import { CauseWorld } from '../../model/cause-world.ts';

const incidents = ({ state }: CauseWorld) =>
  state
    .incidents()
    .map(
      ({ spec, status }) =>
        `${spec.subject.workload.name} ${status?.state} ${status?.outcome ?? status?.reason}`,
    );

describe('a cause without a pod', () => {
  const stop = async (world: CauseWorld): Promise<void> => {
    world.workloads.get('stock')!.scale(0);
    await world.pass(40);
    world.fail('cart', 'web');
    world.blame({ kind: 'Scaling' });
    await world.pass(5);
  };
  const stopped = async (): Promise<CauseWorld> => {
    const world = new CauseWorld();
    await world.pass(5);
    await stop(world);
    return world;
  };

  it('has the Incident, which follows the symptoms of its callers, also under a new leader', async () => {
    const world = await stopped();
    expect(incidents(world)).toEqual(['stock Open NoRemedy']);
    expect(openFaults(world.state.incidents())).toMatchObject([
      { workloadUid: world.workloads.get('cart')!.uid },
    ]);
    world.restart();
    await world.pass(30);
    expect(incidents(world)).toEqual(['stock Open NoRemedy']);
    world.workloads.get('stock')!.scale(2);
    await world.pass(20);
    world.recover();
    await world.pass(5);
    expect(incidents(world)).toEqual(['stock Resolved FixedBySomeone']);
    await stop(world);
    expect(incidents(world)).toEqual(['stock Flapping NoRemedy']);
    expect(world.writes()).toEqual([]);
  });

  it('does not hide a fault that a caller turns out to have itself', async () => {
    const world = await stopped();
    world.blame({ kind: 'Code' }, ['cart', 'web']);
    await world.pass(5);
    expect(incidents(world).sort()).toEqual(['cart Open NoRemedy', 'stock Open Inhibited']);
  });
});
