// SPDX-License-Identifier: Apache-2.0
// An approval decides the request that it was made for, with the plugin and with plain kubectl.
import { describe, expect, it } from 'vitest';
import { requestOf } from '../../../src/kubernetes/objects/approval-request.ts';
import { APPROVALS, installAdmission, say } from '../../model/people.ts';
import { afterCut, ETCD, type QuorumWorld } from '../../model/quorum-world.ts';
import { afterLoss, type RepairWorld } from '../../model/repair-world.ts';
import { POLICIES } from '../../model/scaling-world.ts';
import { CannedTransport, say as type } from '../../unit/cli/canned-cluster.ts';

const GROUPS = { group: 'homeostat.dev', resource: 'quorumgroups' };

const idOf = (world: QuorumWorld): string => world.status.approval?.request ?? '';
const results = (world: QuorumWorld) => world.server.peek(APPROVALS).map(({ status }) => status);
const waitingMove = (policy: object = {}) =>
  afterCut({ mode: 'Approve', ...policy }, ({ server }) => installAdmission(server));

/** A replacement was requested; then a second member died, and a recovery is requested instead. */
const afterSecondLoss = async () => {
  const world = await afterLoss([2]);
  const first = idOf(world);
  world.setReady(1, false);
  world.etcd.dead = [1, 2];
  await world.run(45);
  expect(world.status.repair).toMatchObject({ action: 'recoverQuorum', state: 'Asked' });
  return { world, first };
};

describe('the operator', () => {
  it('ignores what was meant for an earlier request, or names none, and answers with the command', async () => {
    const { world, first } = await afterSecondLoss();
    say(world.server, world.record, { request: first });
    say(world.server, world.record, { request: first, decision: 'Reject' });
    say(world.server, world.record, { request: null });
    await world.run(10);
    expect([world.status.repair?.state, world.changes]).toEqual(['Asked', []]);
    const refusal = { result: 'Ignored', message: expect.stringContaining(idOf(world)) };
    expect(results(world)).toMatchObject([refusal, refusal, refusal]);
    for (const id of [first, idOf(world)])
      expect(world.events.some(({ note }) => note.endsWith(`--request ${id}`))).toBe(true);
    say(world.server, world.record, { request: idOf(world) });
    await world.run(5);
    expect(world.status.repair?.state).toBe('Running');
  });

  it('takes the old form where no data is deleted: for a move, and to reject a repair', async () => {
    const [move, repair] = [await waitingMove(), await afterLoss([2])];
    say(move.server, move.record, { request: null });
    say(repair.server, repair.record, { request: null, decision: 'Reject' });
    await move.run(10);
    await repair.run(5);
    expect([move.etcd.moves, repair.status.repair?.state]).toEqual([[2], 'Rejected']);
  });

  it('takes the request that follows a deadline for another one', async () => {
    const world = await waitingMove({ approval: { timeout: '30s' } });
    const first = idOf(world);
    await world.run(35);
    say(world.server, world.record, { request: first });
    await world.run(5);
    expect([world.etcd.moves, results(world)]).toMatchObject([[], [{ result: 'Ignored' }]]);
  });

  it('carries on a request that was stored without an ID', async () => {
    const world = await afterLoss([2]);
    const { approval } = world.status;
    world.server.update(GROUPS, ETCD, ({ status }) => {
      const { terms, since, deadline } = status.approval;
      status.approval = { terms, since, deadline };
    });
    expect(requestOf('quorumgroup', world.record).id).toBe(approval?.request);
    world.restart();
    await world.run(20);
    expect(world.status.approval).toEqual(approval);
  });

  it('reveals nothing to an approval in another namespace', async () => {
    const world = await waitingMove();
    const { record } = world;
    const metadata = { ...record.metadata, namespace: 'other' };
    say(world.server, { ...record, metadata }, { request: 'guessed' });
    await world.run(35);
    expect(results(world)).toMatchObject([
      { result: 'Ignored', message: expect.not.stringContaining(idOf(world)) },
    ]);
  });
});

describe('the request for a repair', () => {
  /** Each begins a gap in the evidence, and returns what ends it. */
  const GAPS: [string, number[], (world: RepairWorld) => () => unknown][] = [
    [
      'a member in a crash loop hangs',
      [0, 1],
      ({ etcd: { adapter } }) => {
        const { view } = adapter;
        adapter.view = (at, signal) =>
          at.host.endsWith('.1')
            ? Promise.resolve({ kind: 'silent', reason: '' })
            : view(at, signal);
        return () => Object.assign(adapter, { view });
      },
    ],
    [
      'the volume claims cannot be read',
      [2],
      (world) => {
        world.faults = ({ request }) =>
          request.resource === 'persistentvolumeclaims' ? { kind: 'dropped' } : null;
        return () => Object.assign(world, { faults: () => null });
      },
    ],
    [
      'a new leader has no metrics yet',
      [2],
      (world) => {
        const { tell } = world;
        world.tell = () => null;
        world.restart();
        return () => Object.assign(world, { tell });
      },
    ],
  ];

  it.each(GAPS)('stays, and is not decided, while %s', async (_, dead, begin) => {
    const world = await afterLoss(dead);
    const request = idOf(world);
    const end = begin(world);
    await world.run(15);
    say(world.server, world.record, { request });
    await world.run(5);
    expect([world.status.repair?.state, idOf(world)]).toEqual(['Asked', request]);
    end();
    await world.run(15);
    expect(results(world)).toMatchObject([{ result: 'Counted' }]);
  });

  it('ends when the gap lasts', async () => {
    const world = await afterLoss([0, 1]);
    GAPS[0]![2](world);
    await world.run(125);
    expect([world.status.repair, world.status.approval]).toEqual([undefined, undefined]);
  });

  it('ends at once when the member serves again', async () => {
    const world = await afterLoss([2]);
    world.etcd.dead = [];
    await world.run(15);
    expect([world.status.repair, world.status.approval]).toEqual([undefined, undefined]);
  });
});

describe('an approved repair that has not begun', () => {
  /** The member comes back and is lost again while no policy watches. */
  const afterUnseenHeal = async (timeout: string) => {
    const world = await afterLoss([2], (each) => each.edit({ approval: { timeout } }));
    const { spec } = structuredClone(world.server.find(POLICIES, ETCD)!);
    await world.approved(1);
    world.server.remove(POLICIES, ETCD);
    await world.run(3);
    world.etcd.dead = [];
    await world.run(37);
    expect(world.status.repair).toMatchObject({ state: 'Running', done: 0 });
    world.etcd.dead = [2];
    world.server.put(POLICIES, { metadata: ETCD, spec });
    return world;
  };

  it('waits for `after` again when nobody has watched the group', async () => {
    const world = await afterUnseenHeal('1h');
    await world.run(20);
    expect(world.changes).toEqual([]);
    await world.run(15);
    expect(world.changes).toEqual(['remove']);
  });

  it('asks again after the deadline of its request', async () => {
    const world = await afterUnseenHeal('45s');
    const first = idOf(world);
    await world.run(40);
    expect([world.status.repair?.state, world.changes]).toEqual(['Asked', []]);
    expect(idOf(world)).not.toBe(first);
  });
});

describe('the plugin', () => {
  const run = async (world: QuorumWorld, ...argv: string[]) => {
    const metadata = { namespace: 'db', name: 'made' };
    const namesake = {
      metadata: { ...ETCD, uid: 'hold' },
      status: { phase: 'Blocked', approval: { since: '2026-03-01T12:00:00Z' } },
    };
    const cluster = new CannedTransport(
      [
        { in: 'namespaces', object: { metadata: { name: 'db' } } },
        { in: 'replicaholds', object: namesake },
        { in: 'quorumgroups', object: { ...world.record } },
        { in: 'healingapprovals', object: { metadata, status: { result: 'Counted' } } },
      ],
      [],
      {
        '/apis/authentication.k8s.io/v1/selfsubjectreviews': {
          status: { userInfo: { username: 'alice' } },
        },
      },
    );
    const said = await type(cluster, [...argv, '-n', 'db'], { columns: Infinity });
    return { ...said, written: cluster.written.map(({ body }) => body) };
  };

  it('creates an approval for the pending request only, and prints it', async () => {
    const { world, first } = await afterSecondLoss();
    const id = idOf(world);
    const refused = { code: 1, written: [], complaint: expect.stringContaining(`--request ${id}`) };
    expect(await run(world, 'approve', 'quorumgroup/etcd')).toMatchObject(refused);
    for (const verb of ['approve', 'reject'])
      expect(await run(world, verb, 'quorumgroup/etcd', '--request', first)).toMatchObject(refused);
    expect(await run(world, 'approve', 'etcd')).toMatchObject({ code: 2, written: [] });
    expect((await run(world, 'status')).out).toContain(`quorumgroup/etcd -n db --request ${id}`);

    const { out, written } = await run(world, 'approve', 'quorumgroup/etcd', '--request', id);
    const actionRef = { uid: world.record.metadata.uid };
    expect(written).toMatchObject([{ spec: { actionRef, request: id } }]);
    expect(out).toContain(world.status.approval?.what);
    for (const { text } of world.status.repair?.steps ?? []) expect(out).toContain(text);
  });

  it('names the request that it read, also when the user named none', async () => {
    const world = await waitingMove();
    const { written } = await run(world, 'approve', 'quorumgroup/etcd');
    expect(written).toMatchObject([{ spec: { request: idOf(world) } }]);
  });
});
