// SPDX-License-Identifier: Apache-2.0
// The adapter against real Patroni. The tests share one group, and each leaves it whole.
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { known } from '../../../src/base/domain/actions/fact.ts';
import type { GroupAccess } from '../../../src/base/domain/evidence/quorum.ts';
import { createPatroniAdapter } from '../../../src/control/quorum/adapters/patroni/adapter.ts';
import type { ReplicatedGroup } from '../../../src/control/quorum/adapters/replication.ts';
import type { MemberCondition, ReplicationProbe } from '../../../src/theory/replication/probe.ts';
import { PATIENCE_MS } from '../../patience.ts';
import type { ControlPlane } from '../../rig/control-plane/control-plane.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { startPatroniGroup } from '../../rig/patroni/loopback-group.ts';

let plane: ControlPlane;
let patroni: Awaited<ReturnType<typeof startPatroniGroup>>;

beforeAll(async () => {
  plane = await startControlPlane({ components: ['etcd', 'kube-apiserver'] });
  patroni = await startPatroniGroup(plane);
  await patroni.sql((await whole()).from, 'CREATE TABLE writes (id serial)');
}, 3 * PATIENCE_MS);
afterAll(() => plane.stop());

const soon = () => AbortSignal.timeout(5_000);
const eventually = <T>(check: () => Promise<T>) =>
  vi.waitFor(check, { timeout: PATIENCE_MS, interval: 1_000 });

/** By a new adapter, which has nothing cached. */
const observe = async (
  change: Partial<ReplicatedGroup> = {},
  access: GroupAccess = patroni.access,
) => createPatroniAdapter(access).observe({ ...(await patroni.read()), ...change }, soon());

const seen = (expected: object, change?: Partial<ReplicatedGroup>) =>
  eventually(async () => expect(await observe(change)).toMatchObject(expected));

const FORBIDDEN = { read: async () => known(undefined, 0, 'forbidden') };

const whole = (isReady = (_: ReplicationProbe) => true) =>
  eventually(async () => {
    const probe = await observe();
    const { authority, members, inProgress } = probe;
    const replicas = members.filter(({ isConnected, isListed }) => isConnected && isListed);
    if (authority.kind !== 'named' || replicas.length < 2 || inProgress || !isReady(probe))
      throw new Error(
        `not whole: ${JSON.stringify(probe, (_, each) => (typeof each === 'bigint' ? `${each}` : each))}`,
      );
    const [to, other] = replicas
      .toSorted((a) => (a.isSynchronous ? -1 : 1))
      .map(({ name }) => name);
    return { probe, from: authority.name, term: authority.term, to: to!, other: other! };
  });

const configure = (setting: string) =>
  patroni.patronictl(['edit-config', '--force', '-s', setting]);

const move = async (request: { from: string; to: string; term: bigint }, access = patroni.access) =>
  createPatroniAdapter(access).moveLeader(await patroni.read(), request, soon());

/** A refusal changes nothing, and a slow machine can cause one. */
const refusal = (call: () => Promise<unknown> | undefined, reason: string) =>
  eventually(async () =>
    expect(await call()).toEqual({ kind: 'refused', reason: expect.stringContaining(reason) }),
  );

const handOver = async ({ from, to, term }: Awaited<ReturnType<typeof whole>>) => {
  const id = await patroni.sql(
    from,
    'WITH w AS (INSERT INTO writes DEFAULT VALUES RETURNING id) TABLE w',
  );
  await eventually(async () => expect((await move({ from, to, term })).kind).not.toBe('refused'));
  const after = await whole(({ authority }) => authority.kind === 'named' && authority.term > term);
  expect(after.from).not.toBe(from);
  expect(await patroni.sql(after.from, 'SELECT max(id) FROM writes')).toBe(id);
  return after.from;
};

/** Runs the advised `patronictl` commands that have the verb, and confirms. */
const follow = async (
  verb: string,
  verdict: 'Healthy' | 'NotReplicating',
  probe: ReplicationProbe,
  conditions: Record<string, MemberCondition>,
  input: string,
) => {
  const [adapter, group] = [createPatroniAdapter(patroni.access), await patroni.read()];
  await adapter.observe(group, soon());
  const steps = adapter.advise(group, {
    verdict,
    probe,
    conditions: new Map(Object.entries(conditions)),
  });
  const { command } = steps.find((step) => step.command.includes(`patronictl ${verb} `))!;
  return patroni.patronictl(command.split(' patronictl ')[1]!.split(' '), input);
};

test('reads roles, positions and the lease, with or without its record', async () => {
  const { probe, from, to, term } = await whole();
  const member = (name: string) => probe.members.find((each) => each.name === name);
  const running = {
    answer: 'ok',
    reachesStore: true,
    isReplaced: false,
    position: expect.any(BigInt),
  };
  expect(member(from)).toMatchObject({ ...running, role: 'primary' });
  expect(member(to)).toMatchObject({
    ...running,
    role: 'replica',
    mayLead: true,
    isSynchronous: false,
  });
  expect(probe).toMatchObject({
    doubt: undefined,
    cannotFailOver: undefined,
    handover: { safety: 'risky' },
  });
  const authority = { kind: 'named', name: from, term };
  await seen({ authority }, FORBIDDEN);
  const pods = (await patroni.read()).pods.map((pod) => ({ ...pod, host: null }));
  await seen(
    { authority: { name: from } },
    { pods, target: { system: 'patroni', clusterName: 'orders' } },
  );
});

test('says what is wrong with TLS', async () => {
  const { tls } = patroni.access;
  const { pods } = await patroni.read();
  const cases: readonly (readonly [GroupAccess, Partial<ReplicatedGroup>, RegExp])[] = [
    [{}, {}, /set `quorum.serverName`/],
    [{ tls: { ca: tls.ca } }, {}, /client certificate/],
    [{ tls: { ...tls, ca: tls.cert } }, {}, /ca\.crt/],
    [{ tls }, { pods: pods.map((pod) => ({ ...pod, serverName: 'other.test' })) }, /a name in the/],
  ];
  for (const [access, change, note] of cases) {
    const failed = { answer: 'failed', note: expect.stringMatching(note) };
    await eventually(async () =>
      expect((await observe(change, access)).members).toMatchObject([failed, failed, failed]),
    );
  }
});

test('hands over only with the right login, leader and term', async () => {
  const group = await whole();
  const login = { user: 'admin', password: 'wrong' };
  await refusal(() => move(group, { ...patroni.access, login }), 'username and password');
  await refusal(() => move({ ...group, term: group.term + 1n }), 'no longer the primary');
  await refusal(() => move({ ...group, from: group.other }), 'no longer the primary');
  expect(await handOver(group)).toBe(group.to);
});

test('leaves a paused cluster and a scheduled switchover alone', async () => {
  const group = await whole();
  const later = new Date(Date.now() + 3_600_000).toISOString();
  const schedule = ['--leader', group.from, '--candidate', group.to, '--scheduled', later];
  for (const [begin, end, word] of [
    [['pause'], ['resume'], 'paused'],
    [['switchover', '--force', ...schedule], ['flush', 'orders', 'switchover'], 'switchover'],
  ] as const) {
    await patroni.patronictl(begin);
    await seen({ inProgress: expect.stringContaining(word) }, FORBIDDEN);
    await refusal(() => move(group), word);
    await patroni.patronictl(end);
    await whole();
  }
});

test('reloads and restarts only a replica that has stopped streaming', async () => {
  const { from, to, probe } = await whole();
  const [adapter, group] = [createPatroniAdapter(patroni.access), await patroni.read()];
  await refusal(() => adapter.restart?.(group, from, soon()), 'not a running replica');
  await refusal(() => adapter.restart?.(group, to, soon()), 'has not stopped');
  await patroni.sql(from, 'ALTER ROLE standby NOLOGIN');
  await patroni.sql(from, 'SELECT pg_terminate_backend(pid) FROM pg_stat_replication');
  for (const call of [adapter.reload, adapter.restart])
    await eventually(async () =>
      expect((await call?.(group, to, soon()))?.kind).toMatch(/ok|unknown/),
    );
  await patroni.sql(from, 'ALTER ROLE standby LOGIN');
  const restarted = ({ members }: ReplicationProbe) =>
    members
      .filter(({ runId }, index) => runId !== probe.members[index]?.runId)
      .map(({ name }) => name);
  expect(restarted((await whole((now) => restarted(now).length > 0)).probe)).toEqual([to]);
});

test('advises commands that patronictl runs', async () => {
  const { from, to, probe } = await whole();
  const stuck = { [from]: 'Primary', [to]: 'Stuck' } as const;
  expect(await follow('reload', 'NotReplicating', probe, stuck, 'y\n')).toMatch(
    /Reload request received/,
  );
  expect(await follow('restart', 'NotReplicating', probe, stuck, '\ny\n\n')).toMatch(/Success/);
  await whole();
  expect(await follow('reinit', 'NotReplicating', probe, stuck, 'y\n')).toMatch(/Success/);
  await whole();
  await follow('switchover', 'Healthy', probe, { ...stuck, [to]: 'CaughtUp' }, '\ny\n');
  await whole(({ authority }) => authority.kind === 'named' && authority.name === to);
});

test('in synchronous mode, hands over only to the synchronous standby', async () => {
  await configure('synchronous_mode=true');
  const group = await whole(({ members }) => members.some(({ isSynchronous }) => isSynchronous));
  expect(group.probe.handover).toEqual({ safety: 'lossless', successor: 'synchronous' });
  await refusal(() => move({ ...group, to: group.other }), 'not a synchronous standby');
  expect(await handOver(group)).toBe(group.to);
});

test('in quorum mode, lets Patroni choose', async () => {
  await configure('synchronous_mode=quorum');
  const group = await whole(
    ({ members }) => members.filter(({ isSynchronous }) => isSynchronous).length === 2,
  );
  expect(group.probe.handover).toEqual({ safety: 'lossless', successor: 'chosen' });
  await handOver(group);
});

test('sees two primaries when the Patroni of one is frozen', async () => {
  await configure('synchronous_mode=false');
  const { from } = await whole(({ handover }) => handover.safety === 'risky');
  patroni.program(from).pause();
  const old = { name: from, answer: 'silent', role: 'primary', isReplaced: true };
  for (const change of [{}, FORBIDDEN])
    await seen({ members: expect.arrayContaining([expect.objectContaining(old)]) }, change);
  patroni.program(from).resume();
});
