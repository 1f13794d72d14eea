// SPDX-License-Identifier: Apache-2.0
// What the status says of real Redis and Valkey, beside what a client gets.
import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, type TestContext, test } from 'vitest';
import { createSentinelAdapter } from '../../../src/control/quorum/adapters/sentinel/adapter.ts';
import { type GroupOptions, LoopbackGroup, MONITORED } from '../../rig/sentinel/loopback-group.ts';
import { liveWorld } from './live-world.ts';

const BITNAMI = [
  `sentinel down-after-milliseconds ${MONITORED} 60000`,
  `sentinel failover-timeout ${MONITORED} 180000`,
];

const start = async (context: TestContext, options: GroupOptions) => {
  const group = await LoopbackGroup.start({ sentinel: BITNAMI, ...options });
  context.onTestFinished(() => group.stop());
  const read = async () => ({
    ...group.described,
    pods: group.described.pods.filter(({ name }) => name.startsWith('db-')),
  });
  const live = await liveWorld({ system: 'sentinel', adapter: createSentinelAdapter({}), read });
  const send = (command: string) =>
    group.call('db-0', 'server', ...command.split(' ')).catch(String);
  const verdict = (wanted: string) => live.until(() => live.world.status.verdict === wanted);
  await live.until(async () => (await send('MSET a 1 b 2 c 3')) === 'OK');
  await live.pass(2);
  const refuses = async (error: RegExp) => {
    await verdict('WritesRefused');
    expect(await send('SET d 4')).toMatch(error);
    expect(live.world.status.writable).toEqual({
      status: 'False',
      message: expect.stringMatching(error),
    });
    await live.until(() =>
      live.world.incidents.some(
        ({ spec, status }) => spec.detector === 'QuorumLoss' && status?.quorum?.manualSteps,
      ),
    );
  };
  return { ...live, group, send, verdict, refuses };
};

describe.concurrent.for(['redis', 'valkey'] as const)('%s', (program) => {
  test('a primary without memory, disk or connections refuses writes', async (context) => {
    const { world, group, send, verdict, refuses } = await start(context, { program });
    expect(world.status).toMatchObject({
      writable: { status: 'True' },
      failoverReady: { status: 'True' },
    });
    await send('CONFIG SET maxmemory 1');
    await refuses(/OOM/);
    await send('CONFIG SET maxmemory 0');
    await verdict('Healthy');
    const file = join(group.pod('db-0').folder, 'dump.rdb');
    mkdirSync(file);
    await send('BGSAVE');
    await refuses(/MISCONF/);
    rmSync(file, { recursive: true });
    await send('SAVE');
    await verdict('Healthy');
    await send('CONFIG SET maxclients 5');
    await refuses(/max.*clients|reset by peer/);
  });

  test('a Sentinel outside is refused; so are writes without replicas, until the advice is followed', async (context) => {
    const { world, group, send, verdict, refuses } = await start(context, {
      program,
      server: ['min-replicas-to-write 1'],
    });
    await group.replace('outside', group.pod('db-0').host);
    await verdict('Unknown');
    expect(world.status.summary).toContain(group.pod('outside').host);
    await Promise.all(['outside', 'db-1', 'db-2'].map((pod) => group.kill(pod)));
    await refuses(/NOREPLICAS/);
    expect(world.status.failoverReady?.status).toBe('False');
    for (const { command } of world.status.manualSteps ?? []) await group.paste(command);
    expect(await send('SET d 4')).toBe('OK');
  });

  test.for(['yes', 'no'])(
    'with appendonly %s, only a restart without files loses the data',
    async (appends, context) => {
      const { world, group, send, verdict, pass } = await start(context, {
        program,
        server: [`appendonly ${appends}`],
      });
      const { server, folder } = group.pod('db-0');
      await send('SAVE');
      await server.stop('SIGKILL');
      await server.start();
      await pass(15);
      expect([world.incidents, await send('DBSIZE')]).toEqual([[], '3']);
      await server.stop('SIGKILL');
      for (const file of ['dump.rdb', 'appendonlydir'])
        rmSync(join(folder, file), { recursive: true, force: true });
      await server.start();
      await verdict('DataLost');
      expect(await send('DBSIZE')).toBe('0');
    },
  );

  test('a failover after a minute is left to the Sentinels', async (context) => {
    const { world, group, until } = await start(context, { program });
    const { server, sentinel } = group.pod('db-0');
    await Promise.all([server.stop('SIGKILL'), sentinel.stop('SIGKILL')]);
    await until(
      async () =>
        (await group.call('db-1', 'sentinel', 'SENTINEL', 'MASTER', MONITORED)).includes(
          's_down',
        ) || (world.status.leader ?? 'db-0') !== 'db-0',
    );
    expect([world.incidents, world.status.manualSteps]).toEqual([[], undefined]);
  });
});
