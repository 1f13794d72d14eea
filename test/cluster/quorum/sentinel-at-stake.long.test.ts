// SPDX-License-Identifier: Apache-2.0
// Which handovers and fences of real Redis and Valkey are automatic, and which ask.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, type TestContext, test } from 'vitest';
import type { GroupAccess } from '../../../src/base/domain/evidence/quorum.ts';
import { createSentinelAdapter } from '../../../src/control/quorum/adapters/sentinel/adapter.ts';
import { say } from '../../model/people.ts';
import { type GroupOptions, LoopbackGroup, MONITORED } from '../../rig/sentinel/loopback-group.ts';
import { liveWorld } from './live-world.ts';

const USERS = [
  'user admin on >admin ~* &* +@all',
  'user homeostat on >least -@all +info +config|get +config|set',
];
const LEAST = { login: { user: 'homeostat', password: 'least' } };

const start = async (context: TestContext, options: GroupOptions, access: GroupAccess = {}) => {
  const group = await LoopbackGroup.start({
    ...options,
    server: [...USERS, ...(options.server ?? [])],
  });
  context.onTestFinished(() => group.stop());
  const read = async () => ({
    ...group.described,
    pods: group.described.pods.filter(({ name }) => name.startsWith('db-')),
  });
  const live = await liveWorld({
    system: 'sentinel',
    adapter: createSentinelAdapter(access),
    read,
  });
  const admin = (pod: string, command: string) =>
    group.call(pod, 'server', ...`--user admin --pass admin ${command}`.split(' '));
  await live.until(async () => (await admin('db-0', 'MSET a 1 b 2 c 3')) === 'OK');
  await live.until(async () => (await admin('db-2', 'GET c')) === '3');
  /** To the replicas and the Sentinels, which use the default user, this is like a partition. */
  const isolate = async () => {
    await admin('db-0', 'ACL SETUSER default off');
    await admin('db-0', 'CLIENT KILL USER default');
  };
  const returnEmpty = async () => {
    await Promise.all([group.kill('db-1'), group.kill('db-2')]);
    await group.replace('db-1');
    await group.replace('db-2', group.pod('db-1').host);
  };
  return { ...live, group, admin, isolate, returnEmpty };
};

const ALL_DATA = { asked: expect.stringContaining('all data'), done: [] };

describe.concurrent.for(['redis', 'valkey'] as const)('%s', (program) => {
  test('two pods return empty: the third is left alone, and the advice restores its data', async (context) => {
    const { world, group, admin, until, decision, returnEmpty } = await start(context, { program });
    await returnEmpty();
    expect(await decision()).toEqual(ALL_DATA);
    expect(await admin('db-0', 'SET d 4')).toBe('OK');
    for (const { command } of world.status.manualSteps ?? [])
      await group.paste(command.replace('/tmp/', `${group.pod('db-0').folder}/`));
    await until(() => world.status.verdict === 'Healthy');
    expect([world.status.leader, await admin('db-1', 'DBSIZE')]).toEqual(['db-0', '4']);
  });

  test('the empty pods also fail over and take writes: only an approval fences the third', async (context) => {
    const { world, group, admin, until, decision, returnEmpty } = await start(context, { program });
    await returnEmpty();
    await admin('db-1', 'MSET v 1 w 1 x 1 y 1 z 1');
    await until(
      async () =>
        (await group.call('db-2', 'sentinel', 'SENTINEL', 'FAILOVER', MONITORED)) === 'OK',
    );
    await until(
      () => world.status.about.join() === 'db-0' && world.status.summary.includes('history'),
    );
    expect(await decision()).toEqual(ALL_DATA);
    say(world.server, world.record);
    await until(() => world.withdrawn.includes('db-0'));
    expect(await admin('db-0', 'SET d 4')).toMatch(/^NOREPLICAS/);
  });

  test('a replaced primary is fenced without approval, and that is not Undone while its file has the fence', async (context) => {
    const { world, group, admin, until, pass, isolate } = await start(context, { program }, LEAST);
    const isInFile = () =>
      /min-replicas-to-write 1000000/.test(
        readFileSync(join(group.pod('db-0').folder, 'server.conf'), 'utf8'),
      );
    await isolate();
    await until(() => world.changes.includes('Fence db-0 Done'));
    await admin('db-0', 'ACL SETUSER default on');
    await until(() => world.status.memberChanges?.at(-1)?.message.includes('CONFIG REWRITE'));
    await pass(12);
    expect([world.changes.at(-1), isInFile()]).toEqual(['Fence db-0 Done', true]);
    await admin('db-0', 'ACL SETUSER homeostat +config|rewrite');
    await until(() => world.changes.includes('Fence db-0 Undone'));
    expect(isInFile()).toBe(false);
  });

  test('the clients of a replaced primary are disconnected once the login may, and the status says what it lacks', async (context) => {
    const { world, group, admin, until, isolate, risks } = await start(context, { program }, LEAST);
    const waiting = admin('db-0', 'BLPOP nothing 0').catch(() => 'disconnected');
    world.edit({ actions: [{ name: 'fence', fence: { disconnectClients: true } }] });
    await until(() => risks()?.includes('CLIENT KILL'));
    expect(risks()).not.toContain('PUBLISH');
    await isolate();
    await until(() => world.changes.includes('Disconnect db-0 Cancelled'));
    expect(await admin('db-0', 'SET d 4')).toMatch(/^NOREPLICAS/);
    expect(await admin('db-0', 'INFO clients')).toContain('blocked_clients:1');
    for (const pod of group.pods.keys()) await admin(pod, 'ACL SETUSER homeostat +client|kill');
    await until(
      () => world.changes.includes('Disconnect db-0 Done') && !risks()?.includes('CLIENT KILL'),
    );
    expect(await waiting).toBe('disconnected');
  });

  test('a frozen primary is withdrawn once the Sentinels have replaced it', async (context) => {
    const { world, group, until } = await start(context, { program });
    group.pod('db-0').server.pause();
    await until(() => world.withdrawn.includes('db-0'));
    expect(world.status).toMatchObject({
      verdict: 'Isolated',
      summary: expect.stringContaining('replaced'),
    });
    group.pod('db-0').server.resume();
    await until(() => world.withdrawn.length === 0);
  });

  test('a replaced primary is fenced only once it accepts writes', async (context) => {
    const { world, admin, until, pass, isolate } = await start(
      context,
      { program, server: ['min-replicas-to-write 1'] },
      LEAST,
    );
    await isolate();
    await until(() => world.withdrawn.includes('db-0'));
    await pass(5);
    expect(world.changes).toEqual([]);
    await admin('db-0', 'CONFIG SET min-replicas-to-write 0');
    await until(() => world.changes.includes('Fence db-0 Done'));
  });

  test('Sentinels that keep stalling cannot fail over', async (context) => {
    const { world, group, until } = await start(context, { program });
    const sentinels = [...group.pods.values()].map(({ sentinel }) => sentinel);
    const stalls = setInterval(() => {
      for (const each of sentinels) {
        each.pause();
        setTimeout(() => each.resume(), 2_200);
      }
    }, 20_000);
    await until(() => world.status.verdict === 'CannotFailOver').finally(() =>
      clearInterval(stalls),
    );
    expect(world.status.summary).toContain('TILT');
    await until(() => world.status.verdict === 'Healthy');
  });
});

describe.concurrent('the primary of Valkey leaks', () => {
  const program = 'valkey';
  const sentinelsMay = (commands: string) => ({
    server: [
      `user watcher on >watch &* +multi +exec +slaveof +ping +info +role +subscribe +publish +config|rewrite +client ${commands}`,
    ],
    sentinel: [`sentinel auth-user ${MONITORED} watcher`, `sentinel auth-pass ${MONITORED} watch`],
  });

  test.for<[string, Partial<GroupOptions>, GroupAccess]>([
    ['few permissions for the operator', { server: ['rename-command FLUSHALL ""'] }, LEAST],
    ['few permissions for the Sentinels', sentinelsMay('+failover'), {}],
  ])('with %s, it hands over and is restarted', async ([, options, access], context) => {
    const { world, admin, until } = await start(context, { program, ...options }, access);
    world.leak();
    await until(() => world.evicted.includes('db-0'));
    const { to, outcome } = world.status.moves.at(-1)!;
    expect([outcome, await admin(to, 'DBSIZE')]).toEqual(['Done', '3']);
  });

  test.for<[string, string, Partial<GroupOptions>, GroupAccess]>([
    ['CONFIG', 'rename-command', { server: ['rename-command CONFIG ""'] }, {}],
    [
      'CLIENT, EXEC, FAILOVER, MULTI, SLAVEOF',
      'rename-command',
      {
        server: ['client', 'exec', 'failover', 'multi', 'slaveof'].map(
          (name) => `rename-command ${name} my-${name}`,
        ),
      },
      LEAST,
    ],
    ['FAILOVER', 'user', sentinelsMay(''), {}],
    ['CONFIG', 'CONFIG', { server: ['user default on nopass ~* &* +@all -config -acl'] }, {}],
  ])('without %s, by %s, it asks', async ([named, risk, options, access], context) => {
    const { world, decision, risks } = await start(context, { program, ...options }, access);
    world.leak();
    expect(await decision()).toEqual({ asked: expect.stringContaining(named), done: [] });
    expect(risks()).toContain(risk);
  });

  test('a permission that was revoked meanwhile stops the handover', async (context) => {
    const { world, admin, until } = await start(context, { program });
    await admin('db-2', 'ACL SETUSER default -slaveof');
    world.leak();
    await until(() => world.status.approval?.what?.includes('SLAVEOF'));
    expect([world.status.leader, world.evicted]).toEqual(['db-0', []]);
  });

  test('with a replica outside the StatefulSet it asks, until that is gone', async (context) => {
    const { world, group, decision, until } = await start(context, { program });
    await group.replace('outside', group.pod('db-0').host, ['server']);
    world.leak();
    expect(await decision()).toEqual({
      asked: expect.stringContaining(group.pod('outside').host),
      done: [],
    });
    await group.kill('outside');
    await until(() => world.status.moves.at(-1)?.outcome === 'Done');
  });
});
