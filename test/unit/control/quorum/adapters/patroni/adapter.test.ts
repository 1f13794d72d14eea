// SPDX-License-Identifier: Apache-2.0
// What real Patroni cannot be made to do at will. The rest is in patroni-adapter.long.test.ts.
import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { known } from '../../../../../../src/base/domain/actions/fact.ts';
import { patroniAdapter } from '../../../../../../src/control/quorum/adapters/patroni/adapter.ts';
import {
  createPatroniClient,
  type PatroniAnswers,
} from '../../../../../../src/control/quorum/adapters/patroni/answers.ts';
import { RestApi } from '../../../../../../src/control/quorum/adapters/patroni/rest.ts';
import { DEADLINE } from '../../../../../patience.ts';
import { answersOf, bodyOf, groupOf, LEASE, SILENT, STORELESS, sender } from './answers.ts';

const NEVER = new AbortController().signal;

describe('a change is checked against what is read just before', () => {
  const standby = (mode: 'sync' | 'quorum', parameters = {}) =>
    answersOf(
      [{ replication: [sender('pg-1', mode), sender('pg-2')] }, { [`${mode}_standby`]: true }],
      {
        config: { synchronous_mode: mode === 'sync' || mode, postgresql: { parameters } },
      },
    );
  const sent = async (
    call: 'moveLeader' | 'reload' | 'restart',
    live: PatroniAnswers,
    before = live,
  ) => {
    const posts: unknown[] = [];
    const adapter = patroniAdapter({
      readAnswers: async (_group, _signal, how) => (how === 'live' ? live : before),
      post: async (_group, change) => {
        posts.push(change);
        return { kind: 'ok' };
      },
      close: () => undefined,
    });
    await adapter.observe(groupOf(), NEVER);
    const outcome = await (call === 'moveLeader'
      ? adapter.moveLeader(groupOf(), { from: 'pg-0', to: 'pg-1', term: 2n }, NEVER)
      : adapter[call]?.(groupOf(), 'pg-1', NEVER));
    expect(outcome?.kind).toBe(posts.length === 0 ? 'refused' : 'ok');
    return posts;
  };
  const stuck = { replication_state: undefined };

  test('what is sent', async () => {
    const switchover = { member: 'pg-0', path: '/switchover' };
    expect(await sent('moveLeader', standby('sync'))).toEqual([
      { ...switchover, body: { leader: 'pg-0', candidate: 'pg-1' } },
    ]);
    expect(await sent('moveLeader', standby('quorum'))).toEqual([
      { ...switchover, body: { leader: 'pg-0' } },
    ]);
    expect(await sent('restart', answersOf([{}, stuck]))).toEqual([
      { member: 'pg-1', path: '/restart', body: { role: 'replica' } },
    ]);
  });

  test.each<[string, PatroniAnswers]>([
    ['the mode was switched off', answersOf()],
    ['commits no longer wait', standby('sync', { synchronous_commit: 'off' })],
    ['another standby is synchronous', answersOf([], { config: { synchronous_mode: true } })],
    ['the lease has moved', { ...standby('sync'), lease: { ...LEASE, holder: 'pg-2' } }],
    ['a switchover is requested', { ...standby('sync'), lease: { ...LEASE, hasSwitchover: true } }],
  ])('no lossless handover if %s', async (_, live) => {
    expect(await sent('moveLeader', live, standby('sync'))).toEqual([]);
  });

  test.each([[stuck], [STORELESS], [SILENT], [{ tags: { nofailover: true } }]])(
    'no handover to %j',
    async (change) => {
      expect(await sent('moveLeader', answersOf([{}, change]))).toEqual([]);
    },
  );

  test.each<[string, object[]]>([
    ['streams', []],
    ['is without its store', [{}, { ...stuck, ...STORELESS }]],
    ['has been promoted', [{}, { ...stuck, role: 'primary' }]],
    ['is starting', [{}, { ...stuck, state: 'starting' }]],
    ['has no primary', [SILENT, stuck]],
    ['is paused', [{ pause: true }, stuck]],
  ])('no reload or restart of a member that %s', async (_, changes) => {
    for (const call of ['reload', 'restart'] as const)
      expect(await sent(call, answersOf(changes))).toEqual([]);
  });

  test('no restart that would apply pending settings', async () => {
    const pending = answersOf([{}, { ...stuck, pending_restart: true }]);
    expect([await sent('reload', pending), await sent('restart', pending)]).toMatchObject([
      [{}],
      [],
    ]);
  });
});

const serve = async (listener: RequestListener) => {
  const server = createServer(listener).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => {
    server.close().closeAllConnections();
  });
  return { host: '127.0.0.1', port: (server.address() as AddressInfo).port, serverName: '' };
};

describe('the REST API', () => {
  test.each<[number, string, string, RegExp?]>([
    [202, 'reload scheduled', 'ok'],
    [401, 'not authenticated', 'refused', /existingSecret/],
    [403, 'Access is denied', 'refused', /allowlist/],
    [412, 'secret', 'refused'],
    [503, 'restart conditions are not satisfied', 'refused'],
    [503, 'Switchover status unknown', 'unknown'],
    [400, 'restart failed', 'unknown'],
    [307, 'secret', 'unknown'],
  ])('status %i, %s: %s', async (status, text, kind, reason = /./) => {
    const logins: unknown[] = [];
    const at = await serve(({ headers }, response) => {
      logins.push(headers.authorization);
      response.writeHead(status, { location: '/elsewhere' }).end(text);
    });
    const api = new RestApi({ login: { user: 'u', password: 'secret' } });
    const outcome = await api.post(at, '/restart', {}, NEVER);
    expect(outcome.kind).toBe(kind);
    expect(JSON.stringify(outcome)).toMatch(reason);
    expect(JSON.stringify(outcome)).not.toContain('secret');
    expect((await api.get(at, '/patroni', NEVER)).kind).toBe('failed');
    expect(logins).toEqual([`Basic ${btoa('u:secret')}`, undefined]);
  });

  test('a body is bounded', async () => {
    const at = await serve((_, response) => response.write(' '.repeat(300_000)));
    expect((await new RestApi({}).get(at, '/patroni', NEVER)).kind).toBe('failed');
  });

  test('an abandoned change is unknown, and an overdue request is not repeated', async () => {
    let due = new AbortController();
    const open: Parameters<RequestListener>[1][] = [];
    const at = await serve((_, response) => {
      if (open.push(response) > 2) response.end('{}');
      due.abort();
    });
    const api = new RestApi({});
    expect((await api.post(at, '/switchover', {}, due.signal)).kind).toBe('unknown');
    due = new AbortController();
    expect((await api.get(at, '/patroni', due.signal)).kind).toBe('silent');
    expect((await api.get(at, '/patroni', NEVER)).kind).toBe('silent');
    open[1]?.end();
    await vi.waitFor(
      async () => expect((await api.get(at, '/patroni', NEVER)).kind).toBe('ok'),
      DEADLINE,
    );
    expect(open).toHaveLength(3);
  });
});

describe('the record', () => {
  const watch = async (objects: Record<string, object | undefined>) => {
    const world = { nowMs: 0, reads: [] as string[], change: {} };
    const { host, port } = await serve((_, response) =>
      response.end(JSON.stringify(bodyOf('pg-0', world.change))),
    );
    const group = groupOf({
      target: { system: 'patroni', port },
      pods: [{ ...groupOf().pods[0]!, host, labels: {} }],
      read: async (resource, name) => {
        world.reads.push(`${resource}/${name}`);
        const annotations = objects[`${resource}/${name}`];
        return known(annotations && { metadata: { annotations } }, 0, '');
      },
    });
    const client = createPatroniClient({}, () => world.nowMs);
    const leaseAt = async (seconds: number, how?: 'live') => {
      world.nowMs = seconds * 1000;
      world.reads = [];
      return (await client.readAnswers(group, NEVER, how)).lease;
    };
    return { world, leaseAt };
  };
  const record = (renewTime: string) => ({ leader: 'pg-0', ttl: '30', renewTime });

  test.each(['1999-01-01T00:00:00Z', '2999-01-01T00:00:00Z'])(
    'expires by not changing, whatever it says: %s',
    async (time) => {
      const objects = { 'endpoints/pg': record(time) };
      const { leaseAt } = await watch(objects);
      expect(
        [await leaseAt(0), await leaseAt(30), await leaseAt(40)].map((each) => each?.isExpired),
      ).toEqual([false, false, true]);
      objects['endpoints/pg'] = record('later');
      expect(await leaseAt(50)).toEqual(LEASE);
    },
  );

  test('is read every ten seconds, when a member changes, and before a change', async () => {
    const { world, leaseAt } = await watch({
      'endpoints/pg': {},
      'configmaps/pg-leader': record('a'),
      'configmaps/pg-failover': { member: 'pg-1' },
    });
    const readsAt = (...args: Parameters<typeof leaseAt>) =>
      leaseAt(...args).then(() => world.reads.length);
    expect(await leaseAt(0)).toEqual({ ...LEASE, hasSwitchover: true });
    expect([await readsAt(9), await readsAt(10), await readsAt(11, 'live')]).toEqual([0, 2, 2]);
    world.change = { cluster_unlocked: true };
    expect([await readsAt(12), await readsAt(13)]).toEqual([2, 0]);
  });

  test('is looked for once a minute where it is forbidden', async () => {
    const { world, leaseAt } = await watch({});
    const counts = [];
    for (const seconds of [0, 20, 40, 60]) {
      await leaseAt(seconds);
      counts.push(world.reads.length);
    }
    expect(counts).toEqual([2, 0, 0, 2]);
  });
});
