// SPDX-License-Identifier: Apache-2.0
// Members that do not serve although their links are up: recordings of real etcd, and the model for the variants.
import { expect, it } from 'vitest';
import { SERVING } from '../../../src/base/domain/cluster/marks.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import type { EtcdGroup } from '../../model/etcd-group.ts';
import { ETCD, QuorumWorld } from '../../model/quorum-world.ts';
import { readRecording } from '../../rig/lab/recording.ts';
import { replay } from './replay.ts';

const worldOf = (size = 3, more: Partial<QuorumWorld> = {}) => {
  const world = new QuorumWorld(size, {
    triggers: [
      { name: 'cut', networkPartition: {} },
      { name: 'lost', quorumLoss: {} },
    ],
    actions: [
      { name: 'move', moveLeader: {} },
      { name: 'steer', steer: {} },
      { name: 'replace', replaceMember: { after: '10s' } },
    ],
  });
  const selector = { [SERVING]: 'true' };
  world.server.put({ group: '', resource: 'services' }, { metadata: ETCD, spec: { selector } });
  for (const { metadata } of world.server.all(PODS))
    world.server.update(PODS, metadata, (pod) =>
      Object.assign(pod.metadata.labels ?? {}, selector),
    );
  return Object.assign(world, { countsBytes: true, beatBytes: () => 4 }, more);
};

const seen = ({ server }: QuorumWorld) => ({
  incidents: server
    .peek({ group: 'homeostat.dev', resource: 'incidents' })
    .map(
      ({ spec, status }) => `${spec.detector} ${status.state} ${status.impactLevels.at(-1).level}`,
    ),
  withdrawn: server
    .peek(PODS)
    .flatMap(({ metadata }) => (metadata.labels?.[SERVING] === 'true' ? [] : metadata.name)),
});
const MEMBER = 'NetworkPartition Open Degraded';
const GROUP = 'QuorumLoss Open Outage';
const OVER = { incidents: [expect.stringContaining('Resolved')], withdrawn: [] };

const pictureOf = ({ status: { members, verdict, phase, leader } }: QuorumWorld) => [
  verdict,
  phase,
  ...members
    .map(({ name, state, reaches, misses }) =>
      [name === leader, state, reaches.length, misses.length].join(),
    )
    .sort(),
];

it.each([
  ['stalled-leader', 'leader'],
  ['stalled-leader-3.4', 'leader'],
  ['stalled-follower', 'follower'],
  ['slow-leader', 'leader'],
] as const)(
  'real etcd, %s: one Incident, and no clients until it serves again',
  async (name, role) => {
    const [{ frames, cast }, world] = [readRecording(name, 3), worldOf()];
    const model = worldOf();
    await model.run(15);
    model.etcd.stall(role === 'leader' ? 0 : 1);
    await model.run(40);
    await replay(world, frames, (atMs) => {
      if (atMs < 35_000 || atMs > 95_000) return;
      expect(seen(world)).toEqual({ incidents: [MEMBER], withdrawn: [`etcd-${cast[role]}`] });
      expect([world.status.repair, world.status.reason, world.status.moves]).toEqual([
        undefined,
        undefined,
        [],
      ]);
      if (name.startsWith('stalled')) expect(pictureOf(world)).toEqual(pictureOf(model));
    });
    expect(seen(world)).toEqual(OVER);
  },
);

const NO_METRICS = { tell: () => null };
const stall =
  (...members: number[]) =>
  (etcd: EtcdGroup) =>
    members.map((each) => etcd.stall(each));

it.each<[string, number, Partial<QuorumWorld>, (etcd: EtcdGroup) => unknown, string, number]>([
  ['two of five stall', 5, {}, stall(0, 3), MEMBER, 2],
  ['rare scrapes', 3, { scrapeSeconds: 15, beatBytes: () => null }, stall(0), MEMBER, 1],
  ['no byte counts', 3, { countsBytes: false, beatBytes: () => null }, stall(0), MEMBER, 0],
  ['no metrics', 3, NO_METRICS, stall(1), MEMBER, 0],
  [
    'a frozen process, no metrics',
    3,
    NO_METRICS,
    (etcd) => Object.assign(etcd, { hidden: [0] }).cut([0]),
    MEMBER,
    0,
  ],
  [
    'a stall beside a crash',
    5,
    {},
    (etcd) => Object.assign(etcd, { dead: [4] }).stall(1),
    MEMBER,
    0,
  ],
  ['a majority stalls', 3, {}, stall(0, 1), GROUP, 0],
  ['a majority stalls, no metrics', 3, NO_METRICS, stall(0, 1), GROUP, 0],
])('%s', async (_, size, telemetry, fault, incident, withdrawals) => {
  const world = worldOf(size, telemetry);
  await world.run(20);
  fault(world.etcd);
  await world.run(85);
  expect(seen(world), world.status.summary).toEqual({
    incidents: [incident],
    withdrawn: Array(withdrawals).fill(expect.any(String)),
  });
  world.restart();
  await world.run(10);
  expect(seen(world).incidents).toEqual([incident]);
  Object.assign(world.etcd, { dead: [], hidden: [] }).heal();
  await world.run(50);
  expect(seen(world)).toEqual(OVER);
});

it.each<[string, (etcd: EtcdGroup) => unknown, number]>([
  ['a short stall', stall(0), 15],
  ['an operator that is cut off', (etcd) => Object.assign(etcd, { hidden: [0, 1] }), 100],
  ['a crash', (etcd) => Object.assign(etcd, { dead: [1] }), 80],
])('%s is no stall', async (_, fault, seconds) => {
  const world = worldOf();
  await world.run(10);
  fault(world.etcd);
  await world.run(seconds);
  expect(seen(world)).toEqual({ incidents: [], withdrawn: [] });
});
