// SPDX-License-Identifier: Apache-2.0
// The primary of a synchronous Patroni group leaks, with and without replication clients that are no members.
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { createPatroniAdapter } from '../../../src/control/quorum/adapters/patroni/adapter.ts';
import { say } from '../../model/people.ts';
import { startControlPlane } from '../../rig/control-plane/start-control-plane.ts';
import { startPatroniGroup } from '../../rig/patroni/loopback-group.ts';
import { liveWorld } from './live-world.ts';

const start = async () => {
  const plane = await startControlPlane({ components: ['etcd', 'kube-apiserver'] });
  onTestFinished(() => plane.stop());
  const patroni = await startPatroniGroup(plane, {
    synchronous_mode: true,
    postgresql: { use_pg_rewind: true, parameters: { wal_level: 'logical' } },
    ignore_slots: [{ name: 'cdc' }],
  });
  await patroni.sql('db-0', 'CREATE TABLE writes (id serial)');
  const acknowledged: string[] = [];
  const insert = 'WITH w AS (INSERT INTO writes DEFAULT VALUES RETURNING id) TABLE w';
  const write = async () => acknowledged.push(await patroni.sql('db-0', insert));
  const adapter = createPatroniAdapter(patroni.access);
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
