// SPDX-License-Identifier: Apache-2.0
// A repair is finished or reported, whichever of policy, QuorumGroup or operator goes away in the middle of it.
import { describe, expect, it } from 'vitest';
import { GROUPS } from '../../../src/api/quorum-group.ts';
import { FORCE } from '../../../src/base/domain/cluster/repair-site.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { finish } from '../../../src/operator/uninstall/finish.ts';
import { ofLength } from '../../length.ts';
import { say as decide } from '../../model/people.ts';
import { calmWorld, ETCD, TARGET } from '../../model/quorum-world.ts';
import { afterLoss, type RepairWorld, SETS } from '../../model/repair-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { silentLog } from '../../rig/silent-log.ts';
import { CannedTransport, say } from '../../unit/cli/canned-cluster.ts';

type Change = (world: RepairWorld) => unknown;

const INCIDENTS = { group: GROUPS.group, resource: 'incidents' };
const TYPO = { windows: [{ name: 'eve', kind: 'deny', schedule: '0 24 31 12 *', duration: '1h' }] };
const typo: Change = (world) => world.edit(TYPO);
const dropPolicy: Change = ({ server }) => server.remove(POLICIES, ETCD);
const dropRecord: Change = ({ server }) => server.remove(GROUPS, ETCD);
const reports = ({ events }: RepairWorld) =>
  events.filter(({ reason }) => reason === 'RepairUnfinished').map(({ note }) => note);

/** A world whose repair is about to take this step for the first time. */
const interruptedAt = async (deed: string, dead: readonly number[]): Promise<RepairWorld> => {
  const world = await afterLoss(dead);
  const isThere = ({ steps, done } = world.status.repair!) => steps[done]?.deed === deed;
  decide(world.server, world.record);
  for (let left = 200; left > 0 && !isThere(); left -= 1) await world.run(1);
  expect([isThere(), world.status.repair?.state]).toEqual([true, 'Running']);
  return world;
};

describe.each(
  ofLength<[string, number[]][]>(
    [['Unforce', [0, 1]]],
    [
      ...['DeletePod', 'Force', 'Unforce', 'Promote'].map((deed): [string, number[]] => [
        deed,
        [0, 1],
      ]),
      ...['AddLearner', 'DeletePod', 'Promote'].map((deed): [string, number[]] => [deed, [2]]),
    ],
  ),
)('before %s, with %j lost', (deed, dead) => {
  it.each<[string, string, Change]>([
    ['its policy is invalid', 'PolicyInvalid', (world) => [typo(world), world.restart()]],
    [
      'its policy is invalid, and another only watches',
      'PolicyInvalid',
      (world) => [typo(world), world.addPolicy('watch', { mode: 'Observe' })],
    ],
    ['its policy is deleted', 'NotAllowed', dropPolicy],
    [
      'its policy selects another StatefulSet',
      'NotAllowed',
      (world) =>
        world.edit({ targets: [{ ...TARGET, resourceName: 'other', quorum: { system: 'etcd' } }] }),
    ],
    ['the mode is lowered', 'Paused', (world) => world.edit({ mode: 'Observe' })],
  ])('a repair waits while %s, and goes on afterwards', async (_, reason, change) => {
    const world = await interruptedAt(deed, dead);
    const { spec } = structuredClone(world.server.find(POLICIES, ETCD)!);
    change(world);
    await world.run(4);
    const sent = [world.changes.length, world.foreignWrites.length];
    await world.run(15);
    expect(world.status.repair).toMatchObject({ state: 'Running', reason });
    expect([world.changes.length, world.foreignWrites.length]).toEqual(sent);
    expect(world.operator.loop.group(world.record.spec.workload.uid)?.isCalm).toBe(false);
    expect(reports(world)).toEqual([
      expect.stringContaining('kubectl homeostat quorum etcd -n db'),
    ]);
    world.server.put(POLICIES, { metadata: ETCD, spec });
    for (let left = 200; left > 0 && world.status.repair?.state === 'Running'; left -= 1)
      await world.run(1);
    expect([world.status.repair?.state, world.listed.length]).toEqual(['Done', 3]);
  });

  it.each<[string, string, Change]>([
    ['its QuorumGroup is deleted', 'RecordDeleted', dropRecord],
    [
      'its action is taken out',
      'NotAllowed',
      (world) => world.edit({ actions: [{ name: 'move', moveLeader: {} }] }),
    ],
  ])('a repair ends when %s, and says what is left', async (_, reason, change) => {
    const world = await interruptedAt(deed, dead);
    change(world);
    world.verdicts.clear();
    await world.run(30);
    expect([reports(world).length, world.verdicts.has('Healthy')]).toEqual([1, false]);
    // Where the majority is still lost and the policy allows it, a new recovery is proposed.
    if (reason === 'RecordDeleted' && deed === 'DeletePod' && dead.length > 1) {
      expect(world.status.repair).toMatchObject({ state: 'Asked', done: 0 });
      return;
    }
    expect(world.status.repair).toMatchObject({ state: 'Cancelled', reason });
    const transport = new CannedTransport([{ in: GROUPS.resource, object: { ...world.record } }]);
    const { out } = await say(transport, ['quorum', 'etcd', '-n', 'db']);
    expect(out).toContain('etcdctl member promote');
  });

  it('an uninstall reports the repair, in its log and in the QuorumGroup', async () => {
    const world = await interruptedAt(deed, dead);
    world.operator.kill();
    const lines: unknown[] = [];
    const log = {
      ...silentLog,
      info: () => lines.push('info'),
      error: (_: string, keys?: object) => lines.push(keys),
    };
    await finish({ cluster: world.server.portFor('finish'), clock: world.clock, log }, ETCD);
    expect(lines).toEqual([{ detail: expect.stringContaining('etcdctl member promote') }]);
    expect(world.status.repair).toMatchObject({ state: 'Running', reason: 'Uninstalled' });
  });
});

describe('while nobody leads', () => {
  const FORCED = 'kubectl delete pod etcd-2 -n db';

  it('the QuorumGroup is deleted: the lone voter is not Healthy', async () => {
    const world = await interruptedAt('Unforce', [0, 1]);
    world.restart();
    dropRecord(world);
    world.verdicts.clear();
    await world.run(25);
    expect(world.status.summary).toContain(FORCED);
    world.server.update(PODS, { ...ETCD, name: 'etcd-2' }, ({ metadata }) => {
      delete metadata.annotations?.[FORCE];
    });
    await world.run(15);
    expect(world.status.summary).toContain('member add etcd-0 --learner --peer-urls=http://etcd-0');
    expect(world.verdicts.has('Healthy')).toBe(false);
  });

  it('policy and QuorumGroup are deleted: the forced pod is reported once', async () => {
    const world = await interruptedAt('Unforce', [0, 1]);
    world.restart();
    dropRecord(world);
    dropPolicy(world);
    await world.run(10);
    expect(reports(world).filter((note) => note.includes(FORCE))).toEqual([
      expect.stringContaining(FORCED),
    ]);
  });
});

it('a repair is reported when policy and QuorumGroup are deleted together', async () => {
  const world = await interruptedAt('AddLearner', [2]);
  world.faults = ({ request }) => (request.verb === 'create' ? { kind: 'dropped' } : null);
  dropRecord(world);
  dropPolicy(world);
  await world.run(6);
  expect(reports(world)).toEqual([expect.stringContaining('etcdctl member add etcd-2 --learner')]);
});

it('a typo keeps the moves and the Incident of a group, and holds other policies off it', async () => {
  const world = await calmWorld(3, { triggers: [{ name: 'cut', networkPartition: {} }] });
  world.etcd.cut([0], [1]);
  await world.run(25);
  world.edit(TYPO);
  await world.run(10);
  expect(world.status).toMatchObject({ verdict: 'Unknown', reason: 'PolicyInvalid' });
  expect(world.operator.loop.group(world.record.spec.workload.uid)?.isCalm).toBe(false);
  world.edit({ windows: undefined });
  await world.run(20);
  expect([world.status.verdict, world.outcomes]).toEqual(['Partial', ['Done']]);
  expect(world.server.peek(INCIDENTS)).toMatchObject([{ status: { state: 'Open' } }]);
});

it('the Incident of a deleted StatefulSet is resolved, also while its policy is invalid', async () => {
  const world = await calmWorld(3, { triggers: [{ name: 'loss', quorumLoss: {} }] });
  world.etcd.dead = [1, 2];
  await world.run(25);
  world.edit(TYPO);
  await world.run(4);
  world.server.remove(SETS, ETCD);
  await world.run(6);
  expect(world.server.peek(INCIDENTS)).toMatchObject([{ status: { state: 'Resolved' } }]);
});
