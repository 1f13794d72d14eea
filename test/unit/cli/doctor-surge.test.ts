// SPDX-License-Identifier: Apache-2.0
import { expect, test } from 'vitest';
import type { PrometheusStatus } from '../../../src/base/domain/telemetry/polled.ts';
import type { PolledProxy } from '../../../src/base/domain/telemetry/proxy-counters.ts';
import { Cluster } from '../../../src/cli/cluster.ts';
import { surge } from '../../../src/cli/doctor/surge.ts';
import { EPOCH_ANNOTATION } from '../../../src/kubernetes/client/lease/lease-record.ts';
import { CannedTransport } from './canned-cluster.ts';

const namespace = 'homeostat-system';
const SOURCE = { id: 'traefik', exporter: 'Traefik', provides: 'requests', hasBuckets: true };
const READ = { series: 5, problem: null, oversized: [], withoutBuckets: [], untrusted: [] };
const STORE = { isSurveyed: true, problem: null, sources: [{ ...SOURCE, ...READ }] };

const HOLD = {
  metadata: {
    name: 'web',
    namespace: 'shop',
    uid: 'hold',
    resourceVersion: '1',
    generation: 1,
    creationTimestamp: '2026-03-01T00:00:00Z',
  },
  spec: {
    workload: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'web', uid: 'web' },
    policyRef: { name: 'scale', uid: 'scale', generation: 1 },
  },
  status: { phase: 'Watching', reason: 'RequestsQueued', message: 'no change is needed' },
};

/** Only the leader, which is the second pod, has the status. */
const findings = async (more: Partial<PrometheusStatus>, state?: string) => {
  const pods = ['homeostat-a', 'homeostat-b'].map((name) => ({
    in: 'pods',
    object: { metadata: { name, namespace }, status: { phase: 'Running' } },
  }));
  const lease = {
    metadata: { name: 'homeostat', namespace, annotations: { [EPOCH_ANNOTATION]: '1' } },
    spec: {
      holderIdentity: 'homeostat-b_1',
      leaseDurationSeconds: 3_600,
      renewTime: new Date().toISOString(),
    },
  };
  const hold = {
    ...HOLD,
    status: { ...HOLD.status, ...(state && { surge: { state, message: '' } }) },
  };
  const transport = Object.assign(
    new CannedTransport([
      ...pods,
      { in: 'leases', object: lease },
      { in: 'replicaholds', object: hold },
    ]),
    {
      forward: async (...asked: unknown[]) => {
        const isLeader = JSON.stringify(asked).includes('homeostat-b');
        return {
          status: 200,
          body: JSON.stringify({ prometheus: isLeader ? { ...STORE, ...more } : null }),
        };
      },
    },
  ) as unknown as Cluster['transport'];
  const cluster = new Cluster(transport, { namespace: 'default', server: '' });
  return surge({ cluster, operator: namespace, program: 'homeostat' });
};

const polling = (change: Partial<PolledProxy>, intervalSeconds = 5) => {
  const proxy = { exporter: 'Traefik', namespace: 'edge', backends: 1, hasDurations: true };
  const proxies = [{ ...proxy, scrapeSeconds: 5, problem: null, ...change }];
  return { surge: { intervalSeconds, leftOut: 0, proxies } };
};

test.for<[string, string, Partial<PrometheusStatus>]>([
  ['fine', 'every 5s', polling({})],
  ['warning', '6 times', polling({ scrapeSeconds: 30 })],
  ['warning', 'surgeInterval', polling({}, 15)],
  ['unknown', 'Traefik', polling({ scrapeSeconds: null })],
  ['warning', 'durations', polling({ hasDurations: false })],
  ['warning', 'HTTP 500', polling({ problem: 'HTTP 500' })],
  ['warning', 'prometheus.trustedNamespaces', { surge: { ...polling({}).surge, proxies: [] } }],
])('the polling is %s, naming %s', async ([state, named, status]) => {
  expect(await findings(status, 'NoQueue')).toEqual([
    { state, says: expect.stringContaining(named) },
  ]);
});

test('gives the cost, and what is left out', async () => {
  const status = { surge: { ...polling({}).surge, leftOut: 7, rowsPerHour: 5_760 } };
  expect((await findings(status, 'NoQueue')).slice(1)).toEqual([
    { state: 'warning', says: expect.stringContaining('7 backends') },
    { state: 'fine', says: expect.stringContaining('4.1 million') },
  ]);
});

test('without the value, advises it only for a workload whose requests come too late', async () => {
  expect(await findings({}, 'TelemetryTooLate')).toEqual([
    { state: 'warning', says: expect.stringContaining('prometheus.surgeInterval') },
  ]);
  expect([await findings({}, 'NoQueue'), await findings(polling({}))]).toEqual([[], []]);
});
