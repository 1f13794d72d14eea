// SPDX-License-Identifier: Apache-2.0
// Groups of other sizes than three and five, and the mistakes of a first setup.
import { expect, it } from 'vitest';
import type { EtcdGroup } from '../../model/etcd-group.ts';
import { calmWorld, QuorumWorld } from '../../model/quorum-world.ts';

type Fault = (etcd: EtcdGroup) => unknown;

it.each<[number, string, string, number[], Fault]>([
  [1, 'it is killed', 'NoMajority', [], (etcd) => Object.assign(etcd, { dead: [0] })],
  [1, 'it is out of sight', 'ObserverSuspect', [], (etcd) => Object.assign(etcd, { hidden: [0] })],
  [2, 'one is killed', 'NoMajority', [], (etcd) => Object.assign(etcd, { dead: [1] })],
  [2, 'they are cut', 'NoMajority', [], (etcd) => etcd.cut([0])],
  [4, 'they fall into halves', 'NoMajority', [], (etcd) => etcd.cut([0, 1])],
  [4, 'one is cut from all', 'Isolated', [], (etcd) => etcd.cut([3])],
  [4, 'one is cut from the leader', 'Partial', [2], (etcd) => etcd.cut([0], [1])],
])('a group of %i, and %s: %s', async (size, _, verdict, moves, fault) => {
  const world = await calmWorld(size);
  fault(world.etcd);
  await world.run(25);
  expect([world.status.verdict, world.etcd.moves]).toEqual([verdict, moves]);
});

const naming =
  (name: (member: number) => string) =>
  ({ etcd: { adapter } }: QuorumWorld) => {
    const { membership } = adapter;
    adapter.membership = async (...asked) => {
      const answer = await membership(...asked);
      if (answer.kind !== 'ok') return answer;
      const members = answer.value.members.map((each, index) => ({ ...each, name: name(index) }));
      return { kind: 'ok', value: { ...answer.value, members } };
    };
  };

it.each<[string, RegExp, (world: QuorumWorld) => unknown]>([
  ['no Collector', /Collector/, (world) => Object.assign(world, { tell: () => null })],
  ['a clock ahead', /clock/, (world) => Object.assign(world, { skewMs: 60_000 })],
  ['a scrape a minute', /every 15 s/, (world) => Object.assign(world, { scrapeSeconds: 60 })],
  ['names of its own', /etcd-0 .*infra0.*`--name`/, naming((each) => `infra${each}`)],
  ['one name for all', /`--name`/, naming(() => 'default')],
  [
    'a voter that has never started',
    /a2 .*never started.*remove/,
    naming((each) => (each === 2 ? '' : `etcd-${each}`)),
  ],
])('says what to do about %s', async (_, words, mistake) => {
  const world = new QuorumWorld(3, {});
  mistake(world);
  await world.run(25);
  expect(world.status).toMatchObject({ verdict: 'Unknown', summary: expect.stringMatching(words) });
});
