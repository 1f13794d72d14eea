// SPDX-License-Identifier: Apache-2.0
// Causes for which no trigger fires.
import { describe, expect, it } from 'vitest';
import { openFaults } from '../../../src/control/incidents/open-faults.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { CauseWorld, CHAIN } from '../../model/cause-world.ts';
import { disturbanceAt } from '../../model/disturbances.ts';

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

describe('a node that several workloads share', () => {
  /** Each workload has one pod on each of two nodes. `web` fails first, then all do. */
  const onNodes = async (nodeOfFirst: (name: string) => string) => {
    const world = new CauseWorld();
    for (const name of ['a1', 'a2', 'b1']) {
      const labels = { 'topology.kubernetes.io/zone': name.slice(0, 1) };
      world.server.put({ group: '', resource: 'nodes' }, { metadata: { name, labels } });
    }
    const faults = CHAIN.map((name) => {
      const pods = world.workloads.get(name)!.pods();
      for (const [at, { metadata }] of pods.entries())
        world.server.update(PODS, metadata, (pod) => {
          pod.spec.nodeName = at === 0 ? nodeOfFirst(name) : 'b1';
        });
      const sinceMs = world.clock.wallMs();
      const shown = { uids: [pods[0]!.metadata.uid], sinceMs, isOwn: true };
      const party = { name, workload: world.subject(name).workload };
      return disturbanceAt([party], { kind: 'Network', pods: shown }, sinceMs);
    });
    world.fail('web');
    world.disturbances = faults.slice(-1);
    await world.pass(5);
    world.fail(...CHAIN);
    world.disturbances = faults;
    await world.pass(30);
    const causes = () =>
      world.state.incidents().map(({ status }) => status?.diagnosis?.cause?.name);
    return { world, faults, causes };
  };

  it('takes over the Incident of its first victim, and keeps it while its evidence fades', async () => {
    const { world, faults, causes } = await onNodes(() => 'a1');
    expect(causes()).toEqual(['node a1']);
    world.disturbances = faults.map(({ suspects: [{ pods: _, ...first }], ...rest }) => ({
      ...rest,
      suspects: [first],
    }));
    await world.pass(30);
    expect(causes()).toEqual(['node a1']);
    world.recover();
    await world.pass(5);
    expect(incidents(world)).toEqual(['web Resolved GoneByItself']);
    expect(world.writes()).toEqual([]);
  });

  it('is a zone if the labels of several nodes say so', async () => {
    const { causes } = await onNodes((name) => (name === 'cart' ? 'a2' : 'a1'));
    expect(causes()).toEqual(['zone a']);
  });
});
