// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { healthyDatabase, type ModelDatabase } from '../../model/replicated-database.ts';
import type { ReplicatedOptions } from '../../model/replicated-world.ts';

type Fault = (database: ModelDatabase) => unknown;
const set =
  (member: number, change: object): Fault =>
  (db) =>
    Object.assign(db.member(member), change);
const silence: Fault = ({ members }) =>
  members.map((each) => Object.assign(each, { answer: 'silent' }));

// biome-ignore format: one case a line
const CASES: readonly (readonly [string, ReplicatedOptions['system'], Fault, verdict: string, cause: string | null, withdrawn: string[]])[] = [
  ['a cut replica', 'patroni', (db) => db.cut(2), 'Partial', 'NetworkPartition', ['db-2']],
  ['a lone primary', 'patroni', (db) => db.cut(1, 2), 'Isolated', 'NetworkPartition', ['db-1', 'db-2']],
  ['a replica without its store', 'patroni', set(1, { needs: 'reload', reports: { reachesStore: false } }), 'Partial', 'NetworkPartition', ['db-1']],
  ['a frozen agent beside a previous primary', 'patroni', set(1, { answer: 'silent', reports: { role: 'primary', isReplaced: true } }), 'TwoPrimaries', 'ReplicationFailure', ['db-1']],
  ['no primary', 'sentinel', set(0, { role: 'replica' }), 'NoPrimary', 'QuorumLoss', []],
  ['dead watchers', 'sentinel', (db) => Object.assign(db, { reports: { cannotFailOver: '2 of 5' } }), 'CannotFailOver', 'ReplicationFailure', []],
  ['a replica that does not replay', 'patroni', set(1, { reports: { applied: 0n } }), 'Lagging', 'ReplicationFailure', []],
  ['a primary that refuses writes', 'sentinel', set(0, { reports: { writeRefusal: 'is full' } }), 'WritesRefused', 'QuorumLoss', []],
  ['a primary that came back empty', 'sentinel', (db) => Object.assign(db, { reports: { dataLoss: 'no keys' } }), 'DataLost', 'ReplicationFailure', []],
  ['a slow failover', 'sentinel', (db) => [set(0, { answer: 'closed' })(db), Object.assign(db, { reports: { failoverMs: 90_000 } })], 'Unknown', null, []],
  ['a crashed replica', 'patroni', set(1, { answer: 'closed' }), 'Crashed', null, []],
  ['a primary that only the operator misses', 'patroni', set(0, { answer: 'silent' }), 'ObserverPartition', null, []],
  ['a blind operator', 'sentinel', silence, 'ObserverSuspect', null, []],
  ['a wrong password beside a cut', 'sentinel', (db) => [db.split(1), set(2, { answer: 'failed' })(db)], 'Unknown', null, []],
];

it.each(CASES)('%s', async (_, system, fault, verdict, cause, withdrawn) => {
  const world = await healthyDatabase(system);
  fault(world.database);
  await world.run(72);
  expect(world.status).toMatchObject({ verdict });
  expect(
    [...world.verdicts.keys()].filter((each) => !['Healthy', 'Unknown', verdict].includes(each)),
  ).toEqual([]);
  expect(world.incidents.map(({ spec }) => spec.detector)).toEqual(cause === null ? [] : [cause]);
  expect([world.withdrawn, world.database.calls]).toEqual([withdrawn, []]);
});

it('shows who sees whom, the positions and the remedy, and resolves the Incident afterwards', async () => {
  const world = await healthyDatabase('patroni');
  world.database.cut(2);
  await world.run(20);
  const [primary, replica, cut] = world.status.members;
  expect([primary, replica, cut]).toMatchObject([
    { reaches: ['db-1'], misses: ['db-2'], replication: { role: 'Primary', state: 'Primary' } },
    {
      reaches: ['db-0'],
      replication: { state: 'CaughtUp', position: primary?.replication?.position },
    },
    { misses: ['db-0'], replication: { role: 'Replica', state: 'Cut', position: '10' } },
  ]);
  expect(world.incidents[0]?.status.quorum.manualSteps).toMatchObject([
    { command: 'cure Partial' },
  ]);
  world.database.heal();
  await world.run(15);
  expect([world.status.verdict, world.status.manualSteps, world.withdrawn]).toEqual([
    'Healthy',
    undefined,
    [],
  ]);
  expect(world.incidents.map(({ status }) => status.state)).toEqual(['Resolved']);
});

it.each([
  ['Pending', 'NoPrimary'],
  ['Running', 'ObserverSuspect'],
])('all pods are %s and refuse connections: %s', async (phase, verdict) => {
  const world = await healthyDatabase('sentinel');
  for (const member of world.database.members) member.answer = 'closed';
  for (const { metadata } of world.server.peek(PODS))
    world.server.update(PODS, metadata, ({ status }) => Object.assign(status, { phase }));
  await world.run(55);
  expect(world.status.verdict).toBe(verdict);
});

it('writes moving positions only once a minute', async () => {
  const world = await healthyDatabase('patroni');
  const versions = new Set<string>();
  for (let second = 0; second < 70; second += 1) {
    await world.run(1);
    versions.add(world.record.metadata.resourceVersion);
  }
  expect(versions.size).toBe(2);
});

it('reaches a verdict although a probe is late now and then', async () => {
  const world = await healthyDatabase('sentinel');
  world.database.member(0).role = 'replica';
  for (let round = 0; round < 5; round += 1) {
    world.database.reports = { authority: { kind: 'unknown', reason: 'late' } };
    await world.run(1);
    world.database.reports = {};
    await world.run(12);
  }
  expect(world.status.verdict).toBe('NoPrimary');
});

it.each([
  ['NoPrimary', 55, set(0, { role: 'replica' })],
  ['CannotFailOver', 35, () => {}],
])('reaches %s in time although its explanation changes', async (verdict, seconds, fault) => {
  const world = await healthyDatabase('sentinel');
  fault(world.database);
  world.database.reports = { cannotFailOver: '2 of 5 can vote' };
  await world.run(20);
  world.database.reports = { cannotFailOver: '2 of 6 can vote' };
  await world.run(seconds - 20);
  expect(world.status).toMatchObject({ verdict, summary: expect.stringContaining('2 of 6') });
});

it('a partition hides no refusal of writes, and a withdrawn member returns as soon as it is the primary', async () => {
  const world = await healthyDatabase('sentinel');
  const abilities = () =>
    world.status.conditions?.slice(-2).map(({ type, status }) => `${type} ${status}`);
  expect(abilities()).toEqual(['Writable True', 'FailoverReady True']);
  world.database.cut(1, 2);
  set(0, { reports: { writeRefusal: 'has no replicas' } })(world.database);
  await world.run(25);
  expect(abilities()).toEqual(['Writable False', 'FailoverReady Unknown']);
  expect(world.withdrawn).toEqual(['db-1', 'db-2']);
  world.database.split(1);
  await world.run(3);
  expect(world.withdrawn).not.toContain('db-1');
  expect(world.status.manualSteps).toBeUndefined();
});

it('a lost primary is not Writable, although the verdict waits for the failover', async () => {
  const world = await healthyDatabase('sentinel');
  set(0, { answer: 'closed' })(world.database);
  await world.run(6);
  expect([world.status.writable?.status, world.incidents]).toEqual(['False', []]);
});
