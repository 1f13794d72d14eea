// SPDX-License-Identifier: Apache-2.0
// How the command line reaches the query routes of the operator.
import { describe, expect, it } from 'vitest';
import { Cluster } from '../../../src/cli/cluster.ts';
import { askOneReplica, askOperator } from '../../../src/cli/operator-pages.ts';
import { ApiError } from '../../../src/kubernetes/client/api-error.ts';
import type { ForwardedRequest } from '../../../src/kubernetes/client/transport/port-forward.ts';
import { CannedTransport } from './canned-cluster.ts';

const NAMESPACE = 'homeostat-system';
const OWN_PORT = { args: ['--lease-name=blue', '--query-address=127.0.0.1:8081'] };
const HTTP_PORT = { args: ['--lease-name=blue'] };

const pod = (name: string, container: object) => ({
  in: 'pods',
  object: {
    metadata: { name, namespace: NAMESPACE },
    spec: { containers: [container] },
    status: { phase: 'Running' },
  },
});

/** A cluster in which a port-forward answers with a status. */
const clusterOf = (pods: readonly ReturnType<typeof pod>[], code = 200) => {
  const transport = Object.assign(new CannedTransport(pods), {
    watch: () => Promise.reject(new Error('nothing is watched')),
    forward: async ({ port, target }: ForwardedRequest) => {
      if (code === 200) return { status: 200, body: JSON.stringify(`${port}${target}`) };
      throw new ApiError({ code, reason: '', message: 'forward failed', sent: 'yes' });
    },
  });
  return new Cluster(transport, { namespace: 'shop', server: '' });
};

const ask = (cluster: Cluster) => askOperator(cluster, NAMESPACE, '/history?n=1');

describe('askOperator', () => {
  it('asks each replica on its own port', async () => {
    const env = [{ name: 'HOMEOSTAT_QUERY_ADDRESS', value: '[::1]:9000' }];
    const pods = [pod('a', HTTP_PORT), pod('b', OWN_PORT), pod('c', { env })];
    expect(await ask(clusterOf(pods))).toEqual({
      pages: ['8080/history?n=1', '8081/history?n=1', '9000/history?n=1'],
      problem: '',
    });
  });

  it('names the Role to a user without permission', async () => {
    const reply = await ask(clusterOf([pod('a', OWN_PORT)], 403));
    expect(reply).toEqual({ pages: [], problem: expect.stringContaining('--role=blue-query') });
  });

  it('does not blame permissions for another failure', async () => {
    const { problem } = await ask(clusterOf([pod('a', OWN_PORT)], 500));
    expect(problem).toContain('forward failed');
    expect(problem).not.toContain('--role');
  });
});

it('asks only the leader for a series, and another replica if it is gone', async () => {
  const cluster = clusterOf([pod('a', OWN_PORT), pod('b', HTTP_PORT)]);
  const from = (leader: string) =>
    askOneReplica(cluster, NAMESPACE, { path: '/series?n=1', leader });
  expect([await from('b'), await from('gone')]).toEqual([
    { page: '8080/series?n=1' },
    { page: '8081/series?n=1' },
  ]);
});
