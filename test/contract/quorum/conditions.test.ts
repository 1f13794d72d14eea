// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { createMetrics } from '../../../src/base/instrumentation/metrics.ts';
import { installAdmission } from '../../model/people.ts';
import { afterCut, calmWorld, ETCD, type QuorumWorld } from '../../model/quorum-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';

const statuses = ({ status }: QuorumWorld) =>
  Object.fromEntries((status.conditions ?? []).map((each) => [each.type, each.status]));
const condition = ({ status }: QuorumWorld, type: string) =>
  status.conditions?.find((each) => each.type === type);

it('a healthy group is Ready, and its conditions cause no write', async () => {
  const world = await calmWorld();
  const { conditions } = world.status;
  const { resourceVersion, generation } = world.record.metadata;
  expect(statuses(world)).toEqual({
    Ready: 'True',
    Available: 'True',
    Progressing: 'False',
    Blocked: 'False',
    AwaitingApproval: 'False',
  });
  expect(condition(world, 'Ready')).toMatchObject({
    reason: 'Healthy',
    observedGeneration: generation,
  });
  await world.run(40);
  expect(world.record.metadata.resourceVersion).toBe(resourceVersion);
  await world.run(30);
  expect(world.record.metadata.resourceVersion).not.toBe(resourceVersion);
  expect(world.status.conditions).toEqual(conditions);
});

it('a partition changes only the conditions that it affects', async () => {
  let available: string | undefined;
  const world = await afterCut({ suspend: true }, (calm) => {
    available = condition(calm, 'Available')?.lastTransitionTime;
  });
  expect(statuses(world)).toMatchObject({ Ready: 'False', Available: 'True', Blocked: 'True' });
  expect(condition(world, 'Blocked')?.reason).toBe('Paused');
  expect(condition(world, 'Available')?.lastTransitionTime).toBe(available);
  expect(condition(world, 'Ready')?.lastTransitionTime).not.toBe(available);
});

it('a pending request shows as AwaitingApproval', async () => {
  const world = await afterCut({ mode: 'Approve' }, ({ server }) => installAdmission(server));
  expect(statuses(world)).toMatchObject({ AwaitingApproval: 'True', Blocked: 'False' });
});

it('metrics follow the group, and end with its policy', async () => {
  const world = await calmWorld(3, { mode: 'Observe' });
  const metrics = createMetrics();
  world.metrics = metrics;
  world.restart();
  const read = async () => {
    const { quorumVerdict, quorumMembers, quorumLeader } = metrics;
    const all = await Promise.all([quorumVerdict.get(), quorumMembers.get(), quorumLeader.get()]);
    return all.flatMap(({ values }) =>
      values
        .filter(({ value }) => value > 0)
        .map(({ labels, value }) => `${Object.values(labels).join('/')} ${value}`),
    );
  };
  await world.run(12);
  expect(await read()).toEqual(['db/etcd/Healthy 1', 'db/etcd/Serving 3', 'db/etcd/etcd-0 1']);
  for (const member of [0, 1]) world.etcd.cut([member]);
  await world.run(20);
  expect(await read()).toEqual(['db/etcd/NoMajority 1', 'db/etcd/Leaderless 3']);
  expect(statuses(world)).toMatchObject({ Ready: 'False', Available: 'False' });
  world.server.remove(POLICIES, ETCD);
  await world.run(5);
  expect(await read()).toEqual([]);
});
