// SPDX-License-Identifier: Apache-2.0
import { mkdtemp, readFile, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import type {
  GroupAccess,
  MemberChange,
  QuorumAdapter,
} from '../../../src/base/domain/evidence/quorum.ts';
import { createEtcdAdapter } from '../../../src/control/quorum/adapters/etcd/adapter.ts';
import { changeOfMembers } from '../../../src/control/quorum/adapters/etcd/calls.ts';
import { ofLength } from '../../length.ts';
import { createPki } from '../../rig/control-plane/pki.ts';
import { waitFor } from '../../rig/control-plane/wait-for.ts';
import {
  type LoopbackGroup,
  type Release,
  startLoopbackGroup,
} from '../../rig/etcd/loopback-group.ts';
import { CONTRACT, patiently } from './adapter-contract.ts';
import { agreementOf, post, serve, stageOf } from './etcd-stage.ts';

const adapter = createEtcdAdapter({});
const failure = (words: RegExp) => ({ kind: 'failed', reason: expect.stringMatching(words) });

/** Works while all is well, and takes every short cut that costs data when it is not. */
const unsafe: QuorumAdapter = {
  view: async (at, signal) => {
    const answer = await adapter.view(at, signal);
    return answer.kind === 'ok' ? answer : { ...answer, kind: 'closed' };
  },
  membership: (at, _, signal) => adapter.membership(at, 'local', signal),
  proveCommit: async (at) => {
    const view = await adapter.view(at, patiently());
    return view.kind === 'ok' ? { kind: 'ok', value: { ...view.value, by: view.value.id } } : view;
  },
  moveLeader: (at, to, _, signal) =>
    Promise.race([
      post(at, 'maintenance/transfer-leadership', { targetID: `${BigInt(`0x${to}`)}` }),
      new Promise((_resolve, reject) => signal.addEventListener('abort', reject)),
    ]).then(
      () => ({ kind: 'ok' }),
      () => ({ kind: 'refused', reason: 'it failed' }),
    ),
  changeMembers: (at, change, _, signal) => {
    const { path, body } = changeOfMembers(change);
    return fetch(`http://${at.host}:${at.port}${path}`, {
      method: 'POST',
      body: JSON.stringify(body),
      signal,
    }).then(
      ({ ok }) => (ok ? { kind: 'ok' } : { kind: 'refused', reason: 'it failed' }),
      () => ({ kind: 'refused', reason: 'it failed' }),
    );
  },
  close: () => undefined,
};

/** Long enough that a busy machine causes no election. */
const STEADY = '--election-timeout=5000';

const RELEASES: readonly Release[] = ['current', 'packaged'];

describe.each(RELEASES)('three real members of the %s release', (release) => {
  let group: LoopbackGroup;
  beforeAll(async () => {
    group = await startLoopbackGroup(3, [STEADY], release);
  });
  afterAll(() => group?.stop());

  it.each(Object.entries(CONTRACT))('the adapter %s', async (_, clause) => {
    await clause(adapter, await stageOf(group));
  });

  it('the adapter tells the version that a member runs', async () => {
    const { at } = group.members[0]!;
    const reply = await fetch(`http://${at.host}:${at.port}/version`);
    const { etcdserver: version } = (await reply.json()) as { etcdserver: string };
    expect(version).toMatch(/^3\.\d+\.\d+$/);
    expect(await adapter.view(at, patiently())).toMatchObject({ value: { version } });
  });

  // These check the contract itself, for which one release is enough.
  if (release !== 'current') return;

  it.each([
    'tells who a member is, who leads and who votes',
    'moves the leader with one request',
  ] as const)('an unsafe adapter, too, %s', async (name) => {
    await CONTRACT[name](unsafe, await stageOf(group));
  });

  it.each([
    'sends no change to a group that is not as expected',
    'sends no change of members to a group that is not as expected',
    'adds a learner, changes nothing beside it, and gives it no vote before it has caught up',
    'calls a lost answer unknown, and does not send again',
    'calls a member that does not answer silent, not dead',
    'proves nothing and changes nothing without a majority',
  ] as const)('an unsafe adapter is rejected by: %s', async (name) => {
    await expect(CONTRACT[name](unsafe, await stageOf(group))).rejects.toMatchObject({
      name: 'AssertionError',
    });
  });
});

describe.each(ofLength(RELEASES.slice(0, 1), RELEASES))(
  'access to real members of the %s release',
  (release) => {
    it('logs in, again when its token is void, and moves the leader only as root', async () => {
      const group = await startLoopbackGroup(2, [STEADY, '--bcrypt-cost=4'], release);
      onTestFinished(group.stop);
      const expected = await agreementOf(group);
      const { at } = group.members[expected.voters.indexOf(expected.leader)]!;
      const to = expected.voters.find((id) => id !== expected.leader)!;
      const password = 'open sesame';
      for (const name of ['root', 'reader']) {
        await post(at, 'auth/user/add', { name, password });
        await post(at, 'auth/role/add', { name });
        await post(at, 'auth/user/grant', { user: name, role: name });
      }
      await post(at, 'auth/role/grant', { name: 'reader', perm: { key: btoa('health') } });
      await post(at, 'auth/enable');
      const as = (user: string, word = password) =>
        createEtcdAdapter({ login: { user, password: word } });

      expect(await adapter.proveCommit(at, patiently())).toEqual(failure(/user name is empty/));
      expect(await as('root', 'wrong').view(at, patiently())).toEqual(
        failure(/authentication failed/),
      );
      // etcd 3.4.23 lets every user move the leader.
      if (release === 'current')
        expect(await as('reader').moveLeader(at, to, expected, patiently())).toEqual({
          kind: 'refused',
          reason: expect.stringMatching(/permission denied/),
        });

      const root = as('root');
      expect((await root.view(at, patiently())).kind).toBe('ok');
      // Setting a password voids the tokens of its user.
      const { token } = await post<{ token: string }>(at, 'auth/authenticate', {
        name: 'root',
        password,
      });
      await post(at, 'auth/user/changepw', { name: 'root', password }, token);
      expect(await root.moveLeader(at, to, expected, patiently())).toEqual({ kind: 'ok' });
    });

    it('replaces a dead member behind a login: remove, add as learner, hear it, promote', async () => {
      const group = await startLoopbackGroup(3, [STEADY, '--bcrypt-cost=4'], release);
      onTestFinished(group.stop);
      const expected = await agreementOf(group);
      const { at } = group.members[expected.voters.indexOf(expected.leader)]!;
      const id = expected.voters.find((each) => each !== expected.leader)!;
      const lost = group.members[expected.voters.indexOf(id)]!;
      await post(at, 'auth/user/add', { name: 'root', password: 'word' });
      await post(at, 'auth/user/grant', { user: 'root', role: 'root' });
      await post(at, 'auth/enable');
      const root = createEtcdAdapter({ login: { user: 'root', password: 'word' } });
      const make = (change: MemberChange, voters = expected.voters.filter((each) => each !== id)) =>
        waitFor(change.kind, async () => {
          expect(
            await root.changeMembers?.(at, change, { ...expected, voters }, patiently()),
          ).toEqual({ kind: 'ok' });
          return true;
        });
      await lost.program.stop('SIGKILL');
      await make({ kind: 'remove', id }, expected.voters);
      await make({ kind: 'addLearner', peerUrls: [lost.peerUrl] });
      await lost.rejoin();
      const learner = await waitFor('the learner answers', async () => {
        await root.view(at, patiently());
        const answer = await root.view(lost.at, patiently());
        if (answer.kind !== 'ok') throw new Error(answer.reason);
        return answer.value.id;
      });
      await make({ kind: 'wake', id: learner });
      await make({ kind: 'promote', id: learner });
      await waitFor(
        'it serves',
        async () => (await root.proveCommit(lost.at, patiently())).kind === 'ok',
      );
      expect(learner).not.toBe(id);
    });

    // With so few entries etcd 3.4 sends no snapshot.
    it.runIf(release === 'current')(
      'wakes a learner that has got a long log from a group in which nobody writes',
      async () => {
        const group = await startLoopbackGroup(2, [STEADY], release);
        onTestFinished(group.stop);
        const { leader, voters } = await agreementOf(group);
        const kept = group.members[voters.indexOf(leader)]!;
        const lost = group.members.find((each) => each !== kept)!;
        await waitFor('it is removed', () =>
          post(kept.at, 'cluster/member/remove', {
            ID: `${BigInt(`0x${voters.find((id) => id !== leader)}`)}`,
          }),
        );
        await lost.program.stop('SIGKILL');
        const expected = await agreementOf({ ...group, members: [kept] });
        for (let entries = 0; entries <= 5_000; entries += 50)
          await Promise.all(
            Array.from({ length: 50 }, () => post(kept.at, 'kv/put', { key: 'AQ==' })),
          );
        const { member } = await post<{ member: { ID: string } }>(kept.at, 'cluster/member/add', {
          peerURLs: [lost.peerUrl],
          isLearner: true,
        });
        const revision = async () =>
          (await post<{ header: { revision: string } }>(kept.at, 'kv/range', { key: 'AQ==' }))
            .header.revision;
        const before = await revision();
        const started = lost.rejoin();
        const wake = { kind: 'wake', id: BigInt(member.ID).toString(16) } as const;
        await waitFor('it has the snapshot', async () =>
          (await readFile(lost.program.logFile, 'utf8')).includes('"applied snapshot"'),
        );
        expect(await adapter.changeMembers?.(kept.at, wake, expected, patiently())).toEqual({
          kind: 'ok',
        });
        await started;
        await waitFor(
          'it answers',
          async () => (await adapter.view(lost.at, patiently())).kind === 'ok',
        );
        expect(await revision()).toBe(before);
      },
    );

    it('checks the certificate, shows its own, and tells a dead member by its closed port', async () => {
      const pki = await createPki(await mkdtemp(join(tmpdir(), 'homeostat-etcd-pki-')));
      onTestFinished(() => rm(pki.folder, { recursive: true }));
      const own = await pki.issue({
        name: 'etcd',
        commonName: 'etcd',
        addresses: ['etcd.test', '127.0.0.1'],
      });
      const group = await startLoopbackGroup(
        1,
        [
          `--cert-file=${own.certFile}`,
          `--key-file=${own.keyFile}`,
          `--trusted-ca-file=${pki.cluster.certFile}`,
          '--client-cert-auth',
        ],
        release,
      );
      onTestFinished(group.stop);
      const { at, program } = group.members[0]!;
      const pem = (file: string) => readFile(file, 'utf8');
      const tls = {
        ca: await pem(pki.cluster.certFile),
        cert: await pem(own.certFile),
        key: await pem(own.keyFile),
      };
      const view = (access: GroupAccess, serverName = at.serverName) =>
        createEtcdAdapter(access).view({ ...at, serverName }, patiently());

      expect((await view({ tls })).kind).toBe('ok');
      expect(await view({ tls }, 'other.test')).toEqual(failure(/altnames/));
      expect(await view({ tls: { ...tls, ca: await pem(pki.frontProxy.certFile) } })).toEqual(
        failure(/certificate/),
      );
      for (const access of [{}, { tls: { ca: tls.ca } }, { tls: { ...tls, key: 'no key' } }]) {
        expect((await view(access)).kind).toBe('failed');
      }
      await program.stop('SIGKILL');
      expect((await view({ tls })).kind).toBe('closed');
    });
  },
);

describe('a server that is no healthy etcd', () => {
  const header = { cluster_id: '1', member_id: '10' };

  it.each([
    ['text', 200, 'hello', /did not return an etcd response/],
    [
      'an identity as a number',
      200,
      { header, members: [{ ID: 10 }] },
      /did not return an etcd response/,
    ],
    [
      'one identity twice',
      200,
      { header, members: [{ ID: '10' }, { ID: '10' }] },
      /did not return an etcd response/,
    ],
    ['too much', 200, 'x'.repeat(300_000), /exceeds \d+ bytes/],
    ['a redirect', 307, '', /status 307$/],
    ['words of its own', 500, { message: 'private' }, /status 500$/],
  ])('fails when it answers with %s', async (_, status, body, words) => {
    const at = await serve((_request, response) =>
      response.writeHead(status, { location: '/' }).end(JSON.stringify(body)),
    );
    expect(await adapter.membership(at, 'local', patiently())).toEqual(failure(words));
  });

  it.each([
    ['etcdserver: not leader', 'refused'],
    ['etcdserver: invalid auth token', 'refused'],
    ['etcdserver: request timed out', 'unknown'],
  ])('takes "%s" after a change as %s; a learner is no voter', async (message, kind) => {
    const members = [{ ID: '10' }, { ID: '11' }, { ID: '12', isLearner: true }];
    const at = await serve(({ url }, response) => {
      if (url?.endsWith('leadership')) response.writeHead(503).end(JSON.stringify({ message }));
      else response.end(JSON.stringify({ header, members, leader: '10', raftTerm: '2' }));
    });
    const expected = { clusterId: '1', leader: 'a', term: 2n, voters: ['b', 'a'] };
    expect(await adapter.moveLeader(at, 'b', expected, patiently())).toEqual({
      kind,
      reason: message,
    });
  });
});
