// SPDX-License-Identifier: Apache-2.0
// The adapter against real Redis and Valkey. Partitions are in the network lab.
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, type TestContext, test } from 'vitest';
import type { GroupAccess } from '../../../src/base/domain/evidence/quorum.ts';
import type { Diagnosis } from '../../../src/control/quorum/adapters/replication.ts';
import { createSentinelAdapter } from '../../../src/control/quorum/adapters/sentinel/adapter.ts';
import { readAnswers } from '../../../src/control/quorum/adapters/sentinel/answers.ts';
import type { ReplicationProbe } from '../../../src/theory/replication/probe.ts';
import { PATIENCE_MS } from '../../patience.ts';
import { createPki } from '../../rig/control-plane/pki.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import {
  type GroupOptions,
  LoopbackGroup,
  MONITORED,
  SERVER_NAME,
} from '../../rig/sentinel/loopback-group.ts';

const due = () => AbortSignal.timeout(PATIENCE_MS);
const text = (path: string) => readFileSync(path, 'utf8');
const [SERVER_ACL = '', SENTINEL_ACL = ''] = (
  text('docs/howto/watch-sentinel.md').match(/^user homeostat .*$/gm) ?? []
).map((line, at) => line.replace('PASSWORD', `least-${at}`));

const folder = mkdtempSync(join(tmpdir(), 'homeostat-sentinel-pki-'));
let files: NonNullable<GroupOptions['tls']>;
let tls: NonNullable<GroupAccess['tls']>;
let otherAuthority: string;

beforeAll(async () => {
  const pki = await createPki(folder);
  const own = await pki.issue({ name: 'cache', commonName: 'cache', addresses: [SERVER_NAME] });
  const client = await pki.issue({ name: 'client', commonName: 'client' });
  files = { ca: pki.cluster.certFile, cert: own.certFile, key: own.keyFile };
  tls = { ca: text(files.ca), cert: text(client.certFile), key: text(client.keyFile) };
  otherAuthority = text(pki.frontProxy.certFile);
});
afterAll(() => rmSync(folder, { recursive: true }));

const memberOf = ({ members }: ReplicationProbe, pod: string) =>
  members.find(({ name }) => name === pod);

const primaryOf = ({ authority }: ReplicationProbe) =>
  authority.kind === 'named' ? authority : { name: '', term: -1n };

const isWhole = (probe: ReplicationProbe): boolean =>
  probe.inProgress === undefined &&
  probe.members.every(
    ({ name, role, isConnected, isListed, reaches, note }) =>
      note === undefined &&
      reaches?.length === probe.members.length - 1 &&
      (name === primaryOf(probe).name ? role === 'primary' : isConnected && isListed),
  );

const stageOf = async (context: TestContext, options: GroupOptions, access: GroupAccess = {}) => {
  const group = await LoopbackGroup.start(options);
  context.onTestFinished(() => group.stop());
  const adapter = createSentinelAdapter(access);
  const observe = () => adapter.observe(group.described, due());
  const until = (what: string, holds: (probe: ReplicationProbe) => unknown) =>
    waitFor(what, async () => {
      const probe = await observe();
      if (holds(probe)) return probe;
      throw new Error(JSON.stringify(probe, (_, each) => (typeof each === 'bigint' ? 0 : each)));
    });
  const advise = (verdict: Diagnosis['verdict'], probe: ReplicationProbe) =>
    adapter.advise(group.described, { verdict, probe, conditions: new Map() });
  const change = (call: 'fence' | 'unfence', pod: string) =>
    adapter[call]?.(group.described, pod, due());
  /** A slow machine can use up the time for the probe before a change. */
  const fence = (pod: string) =>
    waitFor('the fence', async () => {
      await observe();
      return (await change('fence', pod))?.kind === 'ok';
    });
  const ready = await until('a whole group', (probe) => isWhole(probe) && !probe.cannotFailOver);
  /** The primary's pod returns as a primary that no other member knows. */
  const split = async () => {
    await group.kill('db-0');
    await until('a failover', (probe) => primaryOf(probe).term > 0n && !probe.inProgress);
    await group.replace('db-0');
    return until('two primaries', (probe) => memberOf(probe, 'db-0')?.isReplaced);
  };
  return { group, adapter, observe, until, advise, change, fence, ready, split };
};

describe.concurrent.for(['redis', 'valkey'] as const)('%s', (program) => {
  const secured = (context: TestContext, server: readonly string[] = []) =>
    stageOf(
      context,
      {
        program,
        tls: files,
        password: 'server-secret',
        sentinelPassword: 'sentinel-secret',
        server: [SERVER_ACL, 'appendonly yes', ...server],
        sentinel: [SENTINEL_ACL],
      },
      {
        tls,
        login: { user: 'homeostat', password: 'least-0' },
        watcherLogin: { user: 'homeostat', password: 'least-1' },
      },
    );

  test('fences a replaced primary and restores it, with TLS and the documented ACL', async (context) => {
    const limits = ['min-replicas-to-write 1', 'min-replicas-max-lag 0'];
    const { group, change, fence, observe, until, advise, split } = await secured(context, limits);
    for (const pod of ['db-0', 'db-1', 'absent'])
      expect(await change('fence', pod)).toMatchObject({ kind: 'refused' });
    const steps = advise('TwoPrimaries', await split());
    expect(JSON.stringify(steps)).not.toMatch(/secret|least/);
    const old = (...words: string[]) => group.call('db-0', 'server', ...words);
    const settings = async () => [
      await old('CONFIG', 'GET', 'min-replicas-to-write'),
      await old('CONFIG', 'GET', 'min-replicas-max-lag'),
    ];
    const before = await settings();
    expect(await old('SET', 'a', '1')).toBe('OK');

    await fence('db-0');
    await fence('db-0');
    await group.replace('on-its-side', group.pod('db-0').host);
    await waitFor('a replica', async () => (await old('INFO')).includes('state=online'));
    expect(await old('SET', 'a', '2')).toMatch(/^NOREPLICAS/);
    await group.kill('on-its-side');

    const copy = join(group.pod('db-0').folder, 'copy.rdb');
    await group.paste(steps[0]?.command.replace('/tmp/replaced.rdb', copy) ?? 'false');
    expect(text(copy)).toMatch(/^(REDIS|VALKEY)/);

    // As a Sentinel does when it demotes a server.
    await old('CONFIG', 'REWRITE');
    await group.pod('db-0').server.restart('SIGKILL');
    expect(memberOf(await observe(), 'db-0')?.isFenced).toBe(true);
    await group.paste(steps.at(-1)?.command ?? 'false');
    await until('a replica', (probe) => memberOf(probe, 'db-0')?.isConnected);
    expect(await change('unfence', 'db-0')).toEqual({ kind: 'ok' });
    expect(await settings()).toEqual(before);
    await group.pod('db-0').server.restart('SIGKILL');
    expect(await settings()).toEqual(before);

    // The operator ended between the two commands of an earlier removal.
    await old('CONFIG', 'SET', 'min-replicas-to-write', '2000001');
    await old('CONFIG', 'REWRITE');
    await old('CONFIG', 'SET', 'min-replicas-to-write', '1');
    expect(await change('unfence', 'db-0')).toEqual({ kind: 'ok' });
    await group.pod('db-0').server.restart('SIGKILL');
    expect(await settings()).toEqual(before);
  });

  test('hands over only by a coordinated failover, which loses no write', async (context) => {
    const { group, adapter, ready, until, advise } = await secured(context);
    const move = (from: string, term: bigint) =>
      adapter.moveLeader(group.described, { from, to: 'db-1', term }, due());
    expect(await move('db-0', 7n)).toMatchObject({ kind: 'refused' });
    expect(await move('db-2', 0n)).toMatchObject({ kind: 'refused' });
    if (program === 'redis') {
      expect(ready.handover.safety).toBe('manual');
      expect(await move('db-0', 0n)).toMatchObject({ kind: 'refused' });
      expect(await group.paste(advise('Healthy', ready)[0]?.command ?? 'false')).toContain('OK');
      await until('a new primary', (probe) => isWhole(probe) && primaryOf(probe).term > 0n);
      return;
    }
    // The client stops at its first error.
    const writes = group
      .call('db-0', 'server', '-r', '-1', '-i', '0.02', '-e', 'INCR', 'count')
      .catch(({ stdout }: { stdout: string }) => stdout);
    await waitFor('writes', async () => (await group.call('db-1', 'server', 'GET', 'count')) > '');
    await waitFor('the handover', async () => (await move('db-0', 0n)).kind === 'ok');
    const after = await until('a new primary', (probe) => {
      expect(probe.members.filter(({ isReplaced }) => isReplaced)).toEqual([]);
      return isWhole(probe) && primaryOf(probe).term > 0n;
    });
    const acknowledged = (await writes).match(/^\d+$/gm)?.at(-1);
    expect(await group.call(primaryOf(after).name, 'server', 'GET', 'count')).toBe(acknowledged);
  });

  test('names what is wrong with the credentials or the ports', async (context) => {
    const { group } = await secured(context);
    const login = { user: '', password: 'server-secret' };
    const watcherLogin = { user: '', password: 'sentinel-secret' };
    const right = { tls, login, watcherLogin };
    const { described } = group;
    const [server, sentinel] = JSON.stringify(described.template).match(/\d+/g)?.map(Number) ?? [];
    const cases: readonly (readonly [GroupAccess, object, RegExp])[] = [
      [{ tls }, {}, /requires a login: put `password`/],
      [{ ...right, login: watcherLogin }, {}, /rejected: correct `password`/],
      [{ tls, login }, {}, /^Sentinel: .*`sentinel-password`/],
      [{ login, watcherLogin }, {}, /quorum\.serverName|check the port/],
      [{ ...right, tls: { ca: tls.ca } }, {}, /client certificate/],
      [{ ...right, tls: { ...tls, ca: otherAuthority } }, {}, /ca\.crt/],
      [{ ...right, tls: { ...tls, key: 'none' } }, {}, /TLS failed/],
      [right, { pods: described.pods.map((pod) => ({ ...pod, serverName: 'other' })) }, /ALTNAME/],
      [{ tls, login: watcherLogin }, { target: { port: sentinel } }, /`quorum\.port`/],
      [{ tls, login }, { target: { sentinelPort: server } }, /`quorum\.sentinelPort`/],
    ];
    for (const [access, changes, remedy] of cases) {
      const probe = await createSentinelAdapter(access).observe(
        { ...described, ...changes },
        due(),
      );
      expect(probe.members[0]).toMatchObject({
        answer: 'failed',
        note: expect.stringMatching(remedy),
      });
    }
    expect(JSON.stringify(await readAnswers(described, right, due()))).not.toContain('secret');
  });

  test('works without CONFIG and with an open Sentinel, but cannot fence', async (context) => {
    const options = { program, password: 'secret', server: ['rename-command CONFIG ""'] };
    const login = { user: '', password: 'secret' };
    const { group, ready, observe, change } = await stageOf(context, options, { login });
    expect(ready.risks.map(({ setting }) => setting)).toEqual([
      'appendonly',
      'min-replicas-to-write',
      'CONFIG',
      'rename-command',
    ]);
    expect(ready.members[0]).toMatchObject({ isFenced: undefined, isPersistent: undefined });
    expect(await change('unfence', 'db-0')).toEqual({ kind: 'ok' });

    const { host } = group.pod('db-1');
    const port = (await group.call('db-1', 'server', 'INFO')).match(/tcp_port:(\d+)/)?.[1] ?? '';
    await group.call('db-0', 'sentinel', 'SENTINEL', 'MONITOR', 'second', host, port, '2');
    expect((await observe()).members[0]?.note).toContain('quorum.clusterName');
    const named = (clusterName: string) =>
      createSentinelAdapter({ login }).observe(
        { ...group.described, target: { system: 'sentinel', clusterName } },
        due(),
      );
    expect(primaryOf(await named(MONITORED)).name).toBe('db-0');
    expect((await named('unknown')).doubt).toContain('quorum.clusterName');
  });

  test('advises how to forget dead Sentinels, and how to fail over with them', async (context) => {
    const { group, until, advise } = await stageOf(context, { program });
    const addDeadSentinel = async () => {
      await group.replace('gone', group.pod('db-0').host);
      await until('a fourth Sentinel', (probe) => isWhole(probe) && !probe.cannotFailOver);
      await group.kill('gone');
      return until('too few votes', (probe) => probe.cannotFailOver?.includes('4 known'));
    };
    expect((await addDeadSentinel()).minReady).toBe(3);
    const step = await waitFor('every Sentinel to miss it', async () => {
      const [reset] = advise('CannotFailOver', await until('a whole group', isWhole));
      return reset?.command.includes('db-0 db-1 db-2') && reset;
    });
    await group.paste(step.command);
    await until('enough votes', (probe) => isWhole(probe) && probe.minReady === 2);

    await addDeadSentinel();
    await group.kill('db-0');
    const lost = await until('no primary', ({ authority }) => authority.kind === 'vacant');
    expect(lost).toMatchObject({ cannotFailOver: expect.any(String), inProgress: undefined });
    // It is rejected during a Sentinel's own attempt, and until the Sentinel has polled the replicas again.
    await waitFor('a forced failover', async () => {
      const printed = await group.paste(advise('NoPrimary', lost)[0]?.command ?? 'false');
      if (printed.trim() !== 'OK') throw new Error(printed);
      return true;
    });
    await until('a new primary', (probe) => isWhole(probe) && primaryOf(probe).term > 0n);
  });

  test('advises how to recover when every address has changed', async (context) => {
    const { group, until, advise } = await stageOf(context, { program });
    const { host } = group.pod('db-0');
    const pods = [...group.pods.keys()];
    await Promise.all(pods.map((pod) => group.kill(pod)));
    for (const pod of pods) await group.replace(pod, host);
    const lost = await until('no primary', ({ authority }) => authority.kind === 'vacant');
    for (const { command } of advise('NoPrimary', lost)) await group.paste(command);
    await until('a whole group', (probe) => isWhole(probe) && !probe.cannotFailOver);
  });

  test('rejects cluster mode', async ({ onTestFinished }) => {
    const server = ['cluster-enabled yes', 'cluster-port 16379'];
    const group = await LoopbackGroup.start({ program, server }, 1);
    onTestFinished(() => group.stop());
    const { members } = await createSentinelAdapter({}).observe(group.described, due());
    expect(members).toMatchObject([{ answer: 'failed', note: expect.stringContaining('cluster') }]);
  });
});
