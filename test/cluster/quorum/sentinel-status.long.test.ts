// SPDX-License-Identifier: Apache-2.0
// What the status says of real Redis and Valkey, beside what a client gets.
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, type TestContext, test } from 'vitest';
import { createSentinelAdapter } from '../../../src/control/quorum/adapters/sentinel/adapter.ts';
import { createPki } from '../../rig/control-plane/pki.ts';
import { repeat } from '../../rig/lab/databases/clients.ts';
import {
  type GroupOptions,
  LoopbackGroup,
  MONITORED,
  SERVER_NAME,
} from '../../rig/sentinel/loopback-group.ts';
import { liveWorld } from './live-world.ts';

const BITNAMI = [
  `sentinel down-after-milliseconds ${MONITORED} 60000`,
  `sentinel failover-timeout ${MONITORED} 180000`,
];

const certificates = async (context: TestContext) => {
  const folder = mkdtempSync(join(tmpdir(), 'homeostat-sentinel-pki-'));
  context.onTestFinished(() => rmSync(folder, { recursive: true }));
  const pki = await createPki(folder);
  const own = await pki.issue({ name: 'cache', commonName: 'cache', addresses: [SERVER_NAME] });
  return { ca: pki.cluster.certFile, cert: own.certFile, key: own.keyFile };
};

const text = (file: string) => readFileSync(file, 'utf8');

const start = async (context: TestContext, options: GroupOptions) => {
  const group = await LoopbackGroup.start({ sentinel: BITNAMI, ...options });
  context.onTestFinished(() => group.stop());
  const read = async () => ({
    ...group.described,
    pods: group.described.pods.filter(({ name }) => name.startsWith('db-')),
  });
  const { tls } = options;
  const access = tls ? { tls: { ca: text(tls.ca), cert: text(tls.cert), key: text(tls.key) } } : {};
  const live = await liveWorld({
    system: 'sentinel',
    adapter: createSentinelAdapter(access),
    read,
  });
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

  test('with TLS, a primary that clients have filled refuses writes, and then connections', async (context) => {
    const tls = await certificates(context);
    const { world, send, verdict, until } = await start(context, { program, tls });
    await send('CONFIG SET maxmemory 4mb');
    const fill = () => send(`-r 1000 RPUSH jobs ${'x'.repeat(200)}`);
    await until(
      async () => (await fill()).includes('OOM') && world.status.verdict === 'WritesRefused',
    );
    await send('CONFIG SET maxmemory 0');
    await verdict('Healthy');
    await send('CONFIG SET maxclients 5');
    await verdict('WritesRefused');
    expect(world.status.writable?.message).toContain('maxclients');
    expect(await send('SET d 4')).not.toBe('OK');
  });

  test('three primaries get advice; servers and Sentinels in different pods are refused', async (context) => {
    const { world, group, verdict, until } = await start(context, { program });
    for (const pod of ['db-1', 'db-2']) await group.replace(pod);
    await verdict('TwoPrimaries');
    await until(() => world.status.manualSteps);
    expect(await group.paste(world.status.manualSteps![0]!.command)).toContain('keys=3');
    expect([world.changes, world.withdrawn]).toEqual([[], []]);
    await group.replace('outside', undefined, ['server']);
    for (const [only, field] of [
      ['server', 'sentinelPort'],
      ['sentinel', 'port'],
    ] as const) {
      for (const pod of ['db-0', 'db-1', 'db-2'])
        await group.replace(pod, group.pod('outside').host, [only]);
      await until(
        () =>
          world.status.verdict === 'Unknown' && world.status.summary.includes(`quorum.${field}`),
      );
      expect(world.status.summary).toContain('pods of their own');
    }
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

test.concurrent('with TLS, a leaking Valkey primary hands over, and no acknowledged write is lost', async (context) => {
  const tls = await certificates(context);
  const { world, group, until } = await start(context, { program: 'valkey', tls });
  const acknowledged: string[] = [];
  const end = new AbortController();
  let sent = 0;
  const writers = [...group.pods.keys()].map((pod) =>
    repeat(500, end.signal, async () => {
      const id = String(++sent);
      if ((await group.call(pod, 'server', 'SADD', 'writes', id)) === '1') acknowledged.push(id);
    }),
  );
  world.leak();
  await until(() => world.evicted.includes('db-0')).finally(() => end.abort());
  await Promise.all(writers);
  const { to, outcome } = world.status.moves.at(-1)!;
  const kept = await group.call(to, 'server', 'SMEMBERS', 'writes');
  expect([outcome, acknowledged.length > 0]).toEqual(['Done', true]);
  expect(kept.split('\n')).toEqual(expect.arrayContaining(acknowledged));
});

test.concurrent('without a failover, a replica is restarted unless the vote of its Sentinel is needed', async (context) => {
  const { world, group, until, verdict, pass } = await start(context, { program: 'valkey' });
  const quorum = { system: 'sentinel', allowWithoutFailover: true };
  world.edit({ targets: [{ name: 'db', kind: 'StatefulSet', resourceName: 'db', quorum }] });
  const sentinel = (pod: string, ...words: string[]) =>
    group.call(pod, 'sentinel', 'SENTINEL', ...words);
  await group.call('db-2', 'server', 'CONFIG', 'SET', 'replica-priority', '0');
  await until(async () => /slave-priority\n0/.test(await sentinel('db-0', 'REPLICAS', MONITORED)));
  await sentinel('db-0', 'FAILOVER', MONITORED, 'COORDINATED');
  await until(() => world.status.leader === 'db-1');
  const replace = async (known: number) => {
    await group.replace('db-2', group.pod('db-1').host);
    await until(async () =>
      (await sentinel('db-0', 'MASTER', MONITORED)).includes(`num-other-sentinels\n${known - 1}`),
    );
  };
  for (const pod of ['db-0', 'db-1'])
    await sentinel(pod, 'SET', MONITORED, 'down-after-milliseconds', '5000');
  await replace(4);
  await replace(5);
  const forbidPromotion = (pod: string) =>
    group.call(pod, 'server', 'CONFIG', 'SET', 'replica-priority', '0');
  await Promise.all(['db-0', 'db-2'].map(forbidPromotion));
  world.leak();
  await verdict('CannotFailOver');
  await until(() => JSON.stringify(world.incidents).includes('it needs 3'));
  // The harm: three of five still win an election, but three of six never do.
  expect([world.evicted, await sentinel('db-0', 'CKQUORUM', MONITORED)]).toEqual([
    [],
    expect.stringMatching(/^OK/),
  ]);
  await replace(6);
  await forbidPromotion('db-2');
  await until(async () => (await sentinel('db-0', 'CKQUORUM', MONITORED)).includes('NOQUORUM'));
  for (const pod of ['db-0', 'db-1']) await sentinel(pod, 'RESET', '*').then(() => pass(3));
  await until(() => world.evicted.length > 0);
  expect([world.evicted, world.status.moves]).toEqual([['db-0'], []]);
});
