// SPDX-License-Identifier: Apache-2.0
// How the command line reaches the query routes of each kind of installation.
import { describe, expect, it } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { askOneReplica, askOperator } from '../../../src/cli/operator-pages.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import type { ForwardedRequest } from '../../../src/kubernetes/client/transport/port-forward.ts';
import { CannedTransport } from './canned-cluster.ts';

const NAMESPACE = 'homeostat-system';
const RESTRICTED = { args: ['--lease-name=blue', '--query-address=127.0.0.1:8081'] };
const OPEN = { args: ['--lease-name=blue'] };

const pod = (name: string, container: object) => ({
  in: 'pods',
  object: {
    metadata: { name, namespace: NAMESPACE },
    spec: { containers: [container] },
    status: { phase: 'Running' },
  },
});

/** A cluster in which the proxy and the port-forward each answer with a status; 0: they time out. */
const clusterOf = (
  pods: readonly ReturnType<typeof pod>[],
  { proxy = 200, forward = 200 } = {},
) => {
  const refusals = proxy === 200 ? [] : [{ path: /proxy/, code: proxy, message: 'proxy failed' }];
  const pages = { [`/api/v1/namespaces/${NAMESPACE}/pods/a%3A8080/proxy/history`]: 'proxy' };
  const transport = Object.assign(new CannedTransport(pods, refusals, pages), {
    watch: () => Promise.reject(new Error('nothing is watched')),
    forward: async ({ port, target }: ForwardedRequest) => {
      if (forward === 200) return { status: 200, body: JSON.stringify(`${port}${target}`) };
      throw new ApiError({ code: forward, reason: '', message: 'forward failed', sent: 'yes' });
    },
  });
  return new Cluster(transport, { namespace: 'shop', server: '' });
};

const ask = (cluster: Cluster) => askOperator(cluster, NAMESPACE, '/history?n=1');

describe('askOperator', () => {
  it('asks each replica in its own way, as during an upgrade', async () => {
    const reply = await ask(clusterOf([pod('a', OPEN), pod('b', RESTRICTED)]));
    expect(reply).toEqual({ pages: ['proxy', '8081/history?n=1'], problem: '' });
  });

  it('needs no port-forward for an open installation', async () => {
    const reply = await ask(clusterOf([pod('a', OPEN)], { forward: 403 }));
    expect(reply).toEqual({ pages: ['proxy'], problem: '' });
  });

  it.each([403, 503, 0])('uses a port-forward when the proxy fails with %d', async (proxy) => {
    const reply = await ask(clusterOf([pod('a', OPEN)], { proxy }));
    expect(reply).toEqual({ pages: ['8080/history?n=1'], problem: '' });
  });

  it.each([OPEN, RESTRICTED])('names the Role to a user without permission', async (container) => {
    const reply = await ask(clusterOf([pod('a', container)], { proxy: 403, forward: 403 }));
    expect(reply).toEqual({ pages: [], problem: expect.stringContaining('--role=blue-query') });
  });

  it('does not blame permissions for another failure', async () => {
    const { problem } = await ask(clusterOf([pod('a', RESTRICTED)], { forward: 500 }));
    expect(problem).toContain('forward failed');
    expect(problem).not.toContain('--role');
  });
});

it('asks only the leader for a series, and through a port-forward even if queries are open', async () => {
  const cluster = clusterOf([pod('a', RESTRICTED), pod('b', OPEN)]);
  const from = (leader: string) =>
    askOneReplica(cluster, NAMESPACE, { path: '/series?n=1', leader });
  expect([await from('b'), await from('gone')]).toEqual([
    { page: '8080/series?n=1' },
    { page: '8081/series?n=1' },
  ]);
});

it('asks for requests through a port-forward only', async () => {
  const cluster = clusterOf([pod('a', OPEN)], { forward: 403 });
  const reply = await askOneReplica(cluster, NAMESPACE, { path: '/requests?n=1', leader: '' });
  expect(reply).toEqual({ problem: expect.any(String), grant: expect.any(String) });
});

it.each([
  [200, '8080/history?n=1'],
  [403, 'proxy'],
])('tries the port-forward first for the console (it answers %d)', async (forward, page) => {
  const cluster = clusterOf([pod('a', OPEN)], { forward });
  const reply = await askOneReplica(cluster, NAMESPACE, { path: '/history?n=1', leader: 'a' });
  expect(reply).toEqual({ page });
});
