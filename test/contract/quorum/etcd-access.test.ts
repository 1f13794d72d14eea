// SPDX-License-Identifier: Apache-2.0
// Gateways of other versions and settings than the rig's etcd, played by a server on loopback.
import { once } from 'node:events';
import { createServer, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, it, onTestFinished, vi } from 'vitest';
import type { GroupAccess } from '../../../src/base/domain/evidence/quorum.ts';
import { createEtcdAdapter } from '../../../src/control/quorum/adapters/etcd/adapter.ts';
import { PATIENCE_MS } from '../../patience.ts';

type Reply = (response: ServerResponse) => unknown;

const login = { user: 'root', password: 'word' };
const header = { cluster_id: '1', member_id: '18446744073709551557' };
const hangUp: Reply = (response) => response.destroy();
const complain =
  (message: string, status = 401): Reply =>
  (response) =>
    response.writeHead(status).end(JSON.stringify({ message }));

/** Takes any token that it has issued since `voided`. */
const gateway = async (refuse: Reply, access: GroupAccess = { login }) => {
  const etcd = { logins: 0, voided: 0, hasMajority: true, isDying: false, ttlSeconds: 0 };
  const server = createServer(({ url, headers }, response) => {
    if (url?.endsWith('authenticate')) {
      if (!etcd.hasMajority) return complain('etcdserver: no leader', 503)(response);
      etcd.logins += 1;
      const exp = Math.floor(Date.now() / 1_000) + etcd.ttlSeconds;
      const claims = Buffer.from(JSON.stringify({ exp })).toString('base64url');
      const token = etcd.ttlSeconds === 0 ? `${etcd.logins}` : `${etcd.logins}.${claims}.signature`;
      return response.end(JSON.stringify({ token }));
    }
    return Number(headers.authorization?.split('.')[0]) > etcd.voided && !etcd.isDying
      ? response.end(JSON.stringify({ header, members: [{ ID: header.member_id }] }))
      : refuse(response);
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  onTestFinished(() => void server.close());
  const at = { host: '127.0.0.1', port: (server.address() as AddressInfo).port, serverName: '' };
  const adapter = createEtcdAdapter(access);
  const look = () => {
    const { signal } = new AbortController();
    return Promise.all([
      adapter.view(at, signal),
      adapter.membership(at, 'local', signal),
      adapter.proveCommit(at, signal),
    ]);
  };
  return { etcd, look };
};

const SERVED = [{ value: { id: 'ffffffffffffffc5' } }, { kind: 'ok' }, { kind: 'ok' }];

it('logs in once for the three questions of a look', async () => {
  const { etcd, look } = await gateway(hangUp);
  expect([await look(), await look(), etcd.logins]).toMatchObject([SERVED, SERVED, 1]);
});

it.each([
  ['says so', complain('etcdserver: invalid auth token')],
  ['hangs up, as 3.4.23 does', hangUp],
])('logs in again when its token has expired and etcd %s', async (_, refuse) => {
  const { etcd, look } = await gateway(refuse);
  await look();
  etcd.voided = etcd.logins;
  expect(await look()).toMatchObject(SERVED);
});

it('renews a JWT when half of its life is over, and goes on with it without a majority', async () => {
  vi.useFakeTimers({ toFake: ['Date'] });
  onTestFinished(() => void vi.useRealTimers());
  const { etcd, look } = await gateway(hangUp);
  const after = (seconds: number) => {
    vi.setSystemTime(Date.now() + 1_000 * seconds);
    return look();
  };
  etcd.ttlSeconds = 600;
  await look();
  expect([await after(290), etcd.logins]).toMatchObject([SERVED, 1]);
  await after(20);
  await expect.poll(() => etcd.logins, { timeout: PATIENCE_MS }).toBe(2);
  etcd.hasMajority = false;
  expect([await after(400), await after(20)]).toMatchObject([SERVED, SERVED]);
});

it('keeps its token for a member that hangs up, and comes back without a majority', async () => {
  const { etcd, look } = await gateway(hangUp);
  await look();
  Object.assign(etcd, { isDying: true, hasMajority: false });
  await look();
  etcd.isDying = false;
  expect(await look()).toMatchObject(SERVED);
});

it.each([
  ['wants a login', complain('etcdserver: user name is empty'), /empty: .*existingSecret/],
  ['wants more rights', complain('etcdserver: permission denied'), /denied: .*role `root`/],
  ['has users and sees a name', complain('CommonName of client sending'), /without a common name/],
  ['has no gateway', complain('Not Found', 404), /404: .*enable-grpc-gateway/],
  ['wants TLS and says so', complain('Bad Request', 400), /400: .*quorum.serverName/],
  ['wants TLS and hangs up', hangUp, /quorum.serverName/],
])('names the remedy where etcd %s', async (_, refuse, words) => {
  const { look } = await gateway(refuse, {});
  expect((await look())[0]).toEqual({ kind: 'failed', reason: expect.stringMatching(words) });
});
