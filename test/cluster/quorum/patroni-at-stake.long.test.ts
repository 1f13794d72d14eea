// SPDX-License-Identifier: Apache-2.0
// The primary of a synchronous Patroni group leaks, with and without replication clients that are no members.
// Also: an asynchronous group, and one that cannot write or fail over.
import { appendFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createPatroniAdapter } from '../../../src/control/quorum/adapters/patroni/adapter.ts';
import { say } from '../../model/people.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { startPatroniGroup } from '../../rig/patroni/loopback-group.ts';
import { liveWorld } from './live-world.ts';

const start = async (settings: object = {}) => {
  const plane = await startControlPlane({ components: ['etcd', 'kube-apiserver'] });
  onTestFinished(() => plane.stop());
  const patroni = await startPatroniGroup(plane, {
    synchronous_mode: true,
    postgresql: { use_pg_rewind: true, parameters: { wal_level: 'logical' } },
    ignore_slots: [{ name: 'cdc' }],
    ...settings,
  });
  await patroni.sql('db-0', 'CREATE TABLE writes (id serial)');
  const acknowledged: string[] = [];
  const insert = 'WITH w AS (INSERT INTO writes DEFAULT VALUES RETURNING id) TABLE w';
  const write = async () => acknowledged.push(await patroni.sql('db-0', insert));
  const adapter = createPatroniAdapter({
    ...patroni.access,
    sqlLogin: { user: 'postgres', password: '', database: 'postgres' },
  });
  const live = await liveWorld({ system: 'patroni', adapter, read: patroni.read, write });
  const lostInHandover = async () => {
    await live.until(() => (live.world.status.leader ?? 'db-0') !== 'db-0');
    const kept = (await patroni.sql(live.world.status.leader!, 'TABLE writes')).split('\n');
    return acknowledged.filter((id) => !kept.includes(id));
  };
  return { ...live, plane, patroni, write, lostInHandover };
};

test('with only members, it hands over without approval and loses no write', async () => {
  const { world, lostInHandover } = await start();
  world.leak();
  expect(await lostInHandover()).toEqual([]);
  expect(world.status.moves.at(-1)).toMatchObject({ outcome: 'Done' });
});

test('with a consumer and an archiver it asks, and after an approval says what blocks the shutdown', async () => {
  const { world, plane, patroni, write, until, decision, risks, lostInHandover } = await start();
  // Frozen and without a timeout, it is like a consumer that answers keepalives but confirms nothing.
  const source = "dbname=postgres application_name=orders-cdc options='-c wal_sender_timeout=0'";
  const consumer = patroni.client('pg_recvlogical', [
    '-d',
    source,
    ...'-S cdc --create-slot --start -f -'.split(' '),
  ]);
  const archive = join(plane.dir, 'archive');
  mkdirSync(archive);
  await Promise.all([consumer.start(), patroni.client('pg_receivewal', ['-D', archive]).start()]);
  world.leak();
  expect(await decision()).toEqual({
    asked: expect.stringMatching(/orders-cdc.*pg_receivewal/),
    done: [],
  });
  expect(risks()).toEqual(expect.arrayContaining(['primary_stop_timeout', 'slots']));

  consumer.pause();
  await write();
  say(world.server, world.record);
  await until(() => world.status.verdict === 'NoPrimary');
  expect(world.status.manualSteps?.map(({ command }) => command)).toEqual([
    expect.stringContaining('walsender'),
    expect.stringContaining('logs'),
  ]);
  expect(world.evicted).toEqual([]);
  await consumer.stop('SIGKILL');
  expect(await lostInHandover()).toEqual([]);
});

test('while consumers are away, it asks only for the slot that the replicas lack', async () => {
  const { world, patroni, until, pass, decision, lostInHandover } = await start({
    slots: { kept: { type: 'logical', database: 'postgres', plugin: 'pgoutput' } },
  });
  const slotsOn = (name: string) =>
    patroni
      .sql(name, "SELECT slot_name FROM pg_replication_slots WHERE slot_type = 'logical'")
      .catch(() => '');
  await patroni.sql('db-0', "SELECT pg_create_logical_replication_slot('cdc', 'pgoutput')");
  for (const name of ['db-1', 'db-2']) await until(() => slotsOn(name));
  // Until the next login.
  await pass(12);
  world.leak();
  const { asked, done } = await decision();
  expect([asked?.match(/\b(cdc|kept)\b/g), done]).toEqual([['cdc'], []]);
  await patroni.sql('db-0', "SELECT pg_drop_replication_slot('cdc')");
  expect(await lostInHandover()).toEqual([]);
  expect(await slotsOn(world.status.leader!)).toBe('kept');
});

test('an asynchronous switchover waits for approval, and then loses no write', async () => {
  const { world, decision, lostInHandover } = await start({ synchronous_mode: false });
  world.leak();
  expect(await decision()).toEqual({ asked: expect.any(String), done: [] });
  say(world.server, world.record);
  expect(await lostInHandover()).toEqual([]);
});

test('the status shows a pause, commits that hang, and a part of the cluster', async () => {
  const { world, patroni, until } = await start({ synchronous_mode_strict: true });
  await until(() => world.status.failoverReady?.status === 'True');
  await patroni.patronictl(['pause', '--wait']);
  await until(() => world.status.failoverReady?.status === 'False');
  expect(world.status.writable?.status).toBe('True');
  await patroni.patronictl(['resume', '--wait']);

  await Promise.all(['db-1', 'db-2'].map((name) => patroni.program(name).stop('SIGTERM')));
  await until(() => world.status.verdict === 'WritesRefused');
  const waiting = () =>
    patroni.sql('db-0', "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'");
  expect(await waiting()).not.toBe('0');
  const advised = world.status.manualSteps!.at(-1)!.command.split(' patronictl ')[1]!;
  await patroni.patronictl([...advised.replaceAll("'", '').split(' '), '--force']);
  await until(async () => world.status.writable?.status === 'True' && (await waiting()) === '0');

  const whole = await patroni.read();
  const adapter = createPatroniAdapter(patroni.access);
  onTestFinished(() => adapter.close());
  const part = { ...whole, name: 'instance', pods: whole.pods.slice(0, 1) };
  await until(async () =>
    (await adapter.observe(part, AbortSignal.timeout(2_000))).doubt?.includes('db-1, db-2'),
  );
});

test('a replica that cannot start is withdrawn, with advice, until it has caught up', async () => {
  const { world, plane, patroni, until } = await start({ synchronous_mode: false });
  world.edit({ actions: [{ name: 'steer', steer: {} }] });
  const file = join(plane.dir, 'db-2', 'postgresql.auto.conf');
  appendFileSync(file, "shared_preload_libraries = 'missing'\n");
  await patroni.patronictl(['restart', 'orders', 'db-2', '--force']);
  await until(() => world.withdrawn.length > 0 && world.incidents.length > 0);
  expect(world.withdrawn).toEqual(['db-2']);
  expect(world.status.manualSteps).toMatchObject([
    { command: expect.stringContaining('logs db-2') },
  ]);
  writeFileSync(file, '');
  await until(() => world.status.verdict === 'Healthy' && world.withdrawn.length === 0);
});
