// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { ApiReply } from '../../../../../src/base/domain/cluster/cluster.ts';
import { VirtualClock } from '../../../../../src/offline/simulate/virtual-clock.ts';
import { PEER_ANNOTATION } from '../../../../../src/operator/manager/peer-view.ts';
import { waitForPredecessors } from '../../../../../src/operator/manager/shards/predecessors.ts';
import { silentLog } from '../../../../rig/silent-log.ts';

const podWith = (lease: string): ApiReply => {
  const card = JSON.stringify({ identity: 'other', lease, port: 4319, key: 'k'.repeat(43) });
  const items = [{ metadata: { annotations: { [PEER_ANNOTATION]: card } } }];
  return { kind: 'ok', status: 200, body: { items } };
};
const REFUSED: ApiReply = { kind: 'notSent', message: 'connection refused' };

it.each([
  ['blue', 'blue-shard-a', 0, 15_000],
  ['blue', 'blue-shard-a', 10_000, 5_000],
  ['blue', 'blue-shard-a', 15_000, 0],
  ['blue-shard-a', 'blue', 0, 15_000],
  ['blue', null, 0, 15_000],
  ['blue', 'blue', 0, 0],
  ['blue', 'green-shard-a', 0, 0],
  ['blue-shard-a', 'blue-shard-b', 0, 0],
])('%s beside %s, %i ms after its start, waits %i ms', async (leaseName, other, ageMs, waitMs) => {
  const clock = new VirtualClock();
  const cluster = { send: async () => (other === null ? REFUSED : podWith(other)) };
  const [, shard = ''] = leaseName.split('-shard-');
  const settings = { namespace: 'own', podName: 'new', leaseName, shard, leaseDuration: 15_000 };
  const wait = waitForPredecessors({ cluster, clock, log: silentLog }, settings);
  await clock.advance(ageMs);
  const beganMs = clock.monoMs();
  const endedMs = wait(new AbortController().signal).then(() => clock.monoMs());
  await clock.advance(60_000);
  expect((await endedMs) - beganMs).toBe(waitMs);
});
