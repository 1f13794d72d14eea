// SPDX-License-Identifier: Apache-2.0
// Member lists and releases of etcd as they are found in clusters.
import { expect, it } from 'vitest';
import type { Membership } from '../../../src/base/domain/evidence/quorum.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { calmWorld, ETCD, type QuorumWorld } from '../../model/quorum-world.ts';
import { afterLoss } from '../../model/repair-world.ts';

type Members = Membership['members'];

const INCIDENTS = { group: 'homeostat.dev', resource: 'incidents' };
const LOSS = { triggers: [{ name: 'loss', quorumLoss: {} }] };

const relist = ({ etcd: { adapter } }: QuorumWorld, change: (members: Members) => Members) => {
  const { membership } = adapter;
  adapter.membership = async (...asked) => {
    const answer = await membership(...asked);
    return answer.kind === 'ok'
      ? { ...answer, value: { ...answer.value, members: change(answer.value.members) } }
      : answer;
  };
};
const unstarted = (host: string) => ({
  id: 'b7',
  name: '',
  isLearner: false,
  peerUrls: [`http://${host}:2380`],
});

it.each([
  ['crashes', 'etcd-2.etcd.db.svc', { dead: [2] }],
  ['hangs', 'etcd-2.etcd.db.svc', { hidden: [2] }],
  ['is not named by its peer URL', '192.0.2.77', { dead: [2] }],
  ['still runs the member that was removed', 'etcd-2', {}],
])('a voter that never started hides no lost quorum: its pod %s', async (_, host, pod) => {
  const world = await calmWorld(3, LOSS);
  const { etcd, server } = world;
  relist(world, (members) => members.with(2, unstarted(host)));
  Object.assign(etcd, pod).cut([2]);
  await world.run(25);
  expect(world.status).toMatchObject({ verdict: 'Unknown' });
  expect(world.status.summary).toContain('etcdctl member remove b7');
  expect(server.peek(INCIDENTS)).toEqual([]);
  etcd.dead = [...etcd.dead, 1];
  await world.run(25);
  expect(world.status.verdict).toBe('NoMajority');
  expect(server.peek(INCIDENTS)).toMatchObject([{ spec: { detector: 'QuorumLoss' } }]);
});

it.each<[string, string, (members: Members) => Members]>([
  ['a pod is no member', 'pod etcd-2', (members) => members.slice(0, 2)],
  ['one voter is left of three', 'pod etcd-1, etcd-2', (members) => members.slice(0, 1)],
  [
    'a pod is no member, and a peer URL is not fit for a shell',
    '--peer-urls=URL`',
    (members) =>
      members.slice(0, 2).map((each) => ({ ...each, peerUrls: [`http://${each.name}/$(id)`] })),
  ],
  [
    'a learner was never promoted',
    'etcdctl member promote a2',
    (members) => members.with(2, { ...members[2]!, isLearner: true }),
  ],
  [
    'a learner never started',
    'etcdctl member remove b7',
    (members) => [...members, { ...unstarted('etcd-3'), isLearner: true }],
  ],
  [
    'a voter has no pod',
    'etcdctl member remove b8',
    (members) => [...members, { id: 'b8', name: 'etcd-3', isLearner: false }],
  ],
])('is not Healthy when %s', async (_, words, change) => {
  const world = await calmWorld();
  relist(world, change);
  const voters = change(
    world.etcd.members.map((n) => ({ id: `a${n}`, name: `etcd-${n}`, isLearner: false })),
  );
  // A pod without a member does not answer.
  world.etcd.hidden = world.etcd.members.filter((n) => voters.every(({ id }) => id !== `a${n}`));
  await world.run(25);
  expect(world.status).toMatchObject({
    verdict: 'Unknown',
    summary: expect.stringContaining(words),
  });
  expect(world.condition('QuorumHealthy')).toMatchObject({ status: 'False' });
});

it('a mismatch neither hides a fault nor keeps its Incident open', async () => {
  const world = await calmWorld(3, LOSS);
  relist(world, (members) => [...members, { ...unstarted('etcd-3'), isLearner: true }]);
  world.etcd.dead = [1, 2];
  await world.run(25);
  expect(world.status.verdict).toBe('NoMajority');
  world.etcd.dead = [];
  await world.run(25);
  expect(world.condition('QuorumHealthy')).toMatchObject({ reason: 'MembersMismatch' });
  expect(world.server.peek(INCIDENTS)).toMatchObject([{ status: { state: 'Resolved' } }]);
});

it('replaces no member that the StatefulSet has no pod for', async () => {
  const world = await afterLoss([2], ({ server }) => {
    server.update(PODS, { ...ETCD, name: 'etcd-2' }, ({ metadata }) => {
      metadata.ownerReferences = [];
    });
  });
  expect(world.status.repair).toMatchObject({ state: 'Prepared', reason: 'NotRepairable' });
});

it.each<[number, number[], string | undefined, string | undefined]>([
  [3, [2], '3.4.23', undefined],
  [3, [2], '3.3.27', 'UnsupportedVersion'],
  [3, [2], undefined, 'FactMissing'],
  [5, [3, 4], '3.5.29', 'UnsupportedVersion'],
  [5, [3, 4], '3.6.11', undefined],
  [3, [0, 1], '3.4.45', 'UnsupportedVersion'],
  [3, [0, 1], '3.5.22', undefined],
  [3, [0, 1], '3.6.0', 'UnsupportedVersion'],
  [3, [0, 1], '3.7.0-alpha.0', 'UnsupportedVersion'],
  [3, [0, 1], '3.10.0', undefined],
  [3, [0, 1], 'latest', 'FactMissing'],
])('a repair of %i with %j lost on etcd %s waits for: %s', async (size, dead, version, reason) => {
  const { status } = await afterLoss(
    dead,
    ({ etcd }) => Object.assign(etcd, { version: () => version }),
    size,
  );
  expect([status.repair?.state, status.repair?.reason]).toEqual([
    reason ? 'Prepared' : 'Asked',
    reason,
  ]);
});

it('checks the version again before the first deletion, and not after it', async () => {
  const world = await afterLoss([0, 1]);
  const runOn = async (version: string, done: number) => {
    world.etcd.version = () => version;
    for (let left = 20; left > 0 && world.status.repair!.done < done; left -= 1) await world.run(1);
    return world.status.repair!.done;
  };
  await world.approved(1);
  expect([await runOn('3.7.0', 1), await runOn('3.5.21', 2)]).toEqual([1, 1]);
  expect([await runOn('3.7.0', 2), await runOn('3.5.21', 5)]).toEqual([2, 5]);
});
