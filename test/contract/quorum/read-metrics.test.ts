// SPDX-License-Identifier: Apache-2.0
// etcd's links are seen without a Collector.
import { expect, it } from 'vitest';
import { samplesOf, withReading } from '../../../src/analysis/quorum/peer-readings.ts';
import { createEtcdAdapter } from '../../../src/control/quorum/adapters/etcd/adapter.ts';
import { serve } from '../../cluster/quorum/etcd-stage.ts';
import type { EtcdGroup } from '../../model/etcd-group.ts';
import { QuorumWorld } from '../../model/quorum-world.ts';
import { PATIENCE_MS } from '../../patience.ts';

const withoutCollector = async () => {
  const world = new QuorumWorld(3, {});
  world.hasCollector = false;
  await world.run(20);
  return world;
};

it.each<[string, (etcd: EtcdGroup) => unknown, number[]]>([
  ['Healthy', () => undefined, []],
  ['Partial', (etcd) => etcd.cut([1], [2]), []],
  ['Partial', (etcd) => etcd.cut([0], [1]), [2]],
  ['Isolated', (etcd) => etcd.cut([0]), []],
  ['Crashed', (etcd) => Object.assign(etcd, { dead: [1] }), []],
  ['ObserverPartition', (etcd) => Object.assign(etcd, { hidden: [1] }), []],
])('finds %s (%#)', async (verdict, fault, moves) => {
  const world = await withoutCollector();
  expect(world.status.verdict).toBe('Healthy');
  fault(world.etcd);
  await world.run(40);
  expect([world.status.verdict, world.etcd.moves]).toEqual([verdict, moves]);
});

it('moves nothing if neither the members nor a Collector give the metrics', async () => {
  const world = await withoutCollector();
  world.etcd.servesMetrics = () => false;
  await world.run(20);
  world.etcd.cut([0], [1]);
  await world.run(40);
  expect([world.status.verdict, world.etcd.moves]).toEqual(['Unknown', []]);
});

it('a first reading, a restart, a gap and an old reading give no sample', () => {
  const reading = (bytes: number) => ({
    peers: [{ local: 'a', remote: 'b', isUp: true }],
    received: new Map([['b', bytes]]),
  });
  const first = withReading(undefined, reading(5), 0);
  const second = withReading(first, reading(9), 1_000);
  expect(samplesOf('pod', withReading(second, reading(9), 2_000), 2_000)).toMatchObject([
    { timeMs: 2_000, heard: { fromMs: 0, toMs: 1_000 } },
  ]);
  expect([
    ...samplesOf('pod', first, 0),
    ...samplesOf('pod', withReading(second, reading(2), 2_000), 2_000),
    ...samplesOf('pod', withReading(second, reading(12), 30_000), 30_000),
    ...samplesOf('pod', second, 30_000),
  ]).toEqual([]);
});

it('reads the start of a long page, and sends no login for it', async () => {
  const requests: unknown[] = [];
  const at = await serve(({ method, url, headers }, response) => {
    requests.push([method, url, headers.authorization]);
    response.end(`# TYPE etcd_network_active_peers gauge
etcd_network_active_peers{Local="8e9e",Remote="91bc"} 1
etcd_network_active_peers{Local="8e9e",Remote="fd42"} 0
etcd_network_active_peers{Local="8e9e",Remote="def5"} 2
etcd_network_peer_received_bytes_total{From="0"} 96
etcd_network_peer_received_bytes_total{From="91bc"} 1.234567e+06
${'go_threads 9\n'.repeat(100_000)}`);
  });
  const adapter = createEtcdAdapter({ login: { user: 'root', password: 'secret' } });
  expect(await adapter.peerMetrics!(at, AbortSignal.timeout(PATIENCE_MS))).toEqual({
    kind: 'ok',
    value: {
      peers: [
        { local: '8e9e', remote: '91bc', isUp: true },
        { local: '8e9e', remote: 'fd42', isUp: false },
        { local: '8e9e', remote: 'def5', isUp: true },
      ],
      received: new Map([
        ['0', 96],
        ['91bc', 1_234_567],
      ]),
    },
  });
  expect(requests).toEqual([['GET', '/metrics', undefined]]);
});
