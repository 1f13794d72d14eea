// SPDX-License-Identifier: Apache-2.0
// Real Redis beside a sidecar that forces a failover when its Sentinel names a primary that it cannot reach.
// Loopback cannot be cut, so db-0 logs in as a user of its own, and each side disables the user of the other.
import { describe, expect, type TestContext, test } from 'vitest';
import type { ReplicatedGroup } from '../../../src/control/quorum/adapters/replication.ts';
import { createSentinelAdapter } from '../../../src/control/quorum/adapters/sentinel/adapter.ts';
import { listAt } from '../../../src/kubernetes/objects/raw-json.ts';
import { LoopbackGroup, MONITORED } from '../../rig/sentinel/loopback-group.ts';
import { liveWorld } from './live-world.ts';

const PROCESSES = ['server', 'sentinel'] as const;
const PASSWORD = 'secret';
const ADMIN = { user: 'admin', password: PASSWORD };
const USERS = ['admin', 'first'].map((user) => `user ${user} on >${PASSWORD} ~* &* +@all`);
const SIDECAR = { name: 'repair', command: ['/repair.sh'] };

const withSidecar = (group: ReplicatedGroup): ReplicatedGroup => ({
  ...group,
  template: { spec: { containers: [...listAt(group.template, 'spec', 'containers'), SIDECAR] } },
});

const start = async (context: TestContext, isDeclared: boolean) => {
  const group = await LoopbackGroup.start({
    program: 'redis',
    password: PASSWORD,
    sentinelPassword: PASSWORD,
    server: USERS,
    sentinel: USERS,
  });
  context.onTestFinished(() => group.stop());
  const as = (user: string) => (pod: string, process: 'server' | 'sentinel', command: string) =>
    group.call(pod, process, '--user', user, ...command.split(' '));
  const [admin, first] = [as('admin'), as('first')];
  await admin('db-0', 'sentinel', `SENTINEL SET ${MONITORED} auth-user first`);
  await admin('db-0', 'sentinel', 'SENTINEL CONFIG SET sentinel-user first');
  await admin('db-0', 'sentinel', `SENTINEL CONFIG SET sentinel-pass ${PASSWORD}`);
  await admin('db-0', 'server', 'CONFIG SET masteruser first');

  const setLinks = async (state: 'on' | 'off'): Promise<void> => {
    for (const pod of group.pods.keys())
      for (const process of PROCESSES) {
        const otherSide = pod === 'db-0' ? 'default' : 'first';
        await admin(pod, process, `ACL SETUSER ${otherSide} ${state}`);
        await admin(pod, process, `CLIENT KILL USER ${otherSide}`);
      }
  };
  const primaryFor = async (pod: string): Promise<string | undefined> => {
    const address = await admin(pod, 'sentinel', `SENTINEL GET-MASTER-ADDR-BY-NAME ${MONITORED}`);
    return [...group.pods].find(([, { host }]) => host === address.split('\n')[0])?.[0];
  };
  const runSidecarOnce = async (): Promise<void> => {
    const primary = (await primaryFor('db-0')) ?? 'db-0';
    if ((await first(primary, 'server', 'PING').catch(String)) !== 'PONG')
      await first('db-0', 'sentinel', `SENTINEL FAILOVER ${MONITORED}`);
  };
  const live = await liveWorld({
    system: 'sentinel',
    adapter: createSentinelAdapter({ login: ADMIN, watcherLogin: ADMIN }),
    read: async () => (isDeclared ? withSidecar(group.described) : group.described),
    write: runSidecarOnce,
  });
  live.world.edit({ actions: [{ name: 'fence', fence: { disconnectClients: true } }] });
  const epochFor = async (pod: string): Promise<number> => {
    const fields = await admin(pod, 'sentinel', `SENTINEL MASTER ${MONITORED}`);
    return Number(/^config-epoch\n(\d+)/m.exec(fields)?.[1]);
  };
  return { ...live, admin, setLinks, primaryFor, epochFor };
};

describe.concurrent('a sidecar that forces failovers', () => {
  test('never acts, and kept connections end all the same', async (context) => {
    const { world, until, pass, admin, setLinks, primaryFor, epochFor } = await start(
      context,
      true,
    );
    const kept = admin('db-0', 'server', 'BLPOP nothing 0').catch(() => 'disconnected');
    await setLinks('off');
    await until(() => world.changes.includes('Disconnect db-0 Done'));
    expect(await kept).toBe('disconnected');
    const successor = await primaryFor('db-1');
    await pass(15);
    expect(await epochFor('db-0')).toBe(0);
    await setLinks('on');
    await until(() => world.status.verdict === 'Healthy');
    expect(world.status.leader).toBe(successor);
  });

  test("outvotes the majority after a hello, if the pod's spec hides it", async (context) => {
    const { until, setLinks, epochFor } = await start(context, false);
    await setLinks('off');
    await until(async () => (await epochFor('db-0')) > (await epochFor('db-1')));
    expect(await epochFor('db-1')).toBeGreaterThan(0);
  });
});
