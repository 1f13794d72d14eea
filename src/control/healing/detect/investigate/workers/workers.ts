// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the workers that use the broker or database of a failing workload, and examines each. No setting of the
 * workload names them, because it only leaves work in a store that both use.
 */

import { QUEUE } from '../../../../../base/domain/cluster/marks.ts';
import type {
  Checked,
  DependencyClue,
  WorkerClue,
} from '../../../../../base/domain/diagnosis/clue.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import type { Consumer } from '../../../../../kubernetes/cache/changes/reach.ts';
import {
  dependenciesOf,
  healthOf,
  type Inquiry,
  outsideStoresOf,
  withProtocols,
  withServer,
} from '../dependencies.ts';
import { baselinesIn, LAG_MS, newErrors } from '../new-errors.ts';
import { logsOf, podsToRead } from '../pod-logs.ts';
import { checkedOf, isRead } from '../reader.ts';
import { activityOf } from './activity.ts';

/** The settings of so many candidates are read, and the logs of so many workers and pods of each. */
const MAX = { candidates: 6, workers: 3, pods: 3 } as const;

const storesOf = (inquiry: Inquiry, user: Consumer): readonly DependencyClue[] =>
  dependenciesOf(inquiry, user, [], 1).filter(({ server }) => {
    const peer = server && inquiry.peers.find(server.uid);
    return peer !== undefined && inquiry.peers.isStore(peer);
  });

/** Since when a store has had a Ready pod; Infinity if it has none. */
const readySinceMs = ({ state }: Inquiry, { server }: DependencyClue): UnixMs =>
  Math.min(...state.podsOf(server?.uid ?? '').map((pod) => pod.readySinceMs ?? Infinity));

const examine = (inquiry: Inquiry, worker: Consumer, stores: readonly DependencyClue[]) => {
  const { reader, peers, onsetMs } = inquiry;
  const workload = worker.workload.ref;
  const sinceMs = onsetMs - LAG_MS;
  const living = worker.pods.filter(({ facts }) => !facts.deleting);
  const pods = podsToRead(living, MAX.pods);
  const reads = pods.map((pod) => logsOf(reader, pod, sinceMs, []));
  const logs = reads.flatMap((each) => (isRead(each) ? each : []));
  const cpu = reader.cpuOf(
    pods.map(({ facts }) => facts),
    sinceMs,
  );
  const reachableMs = Math.max(0, ...stores.map((each) => readySinceMs(inquiry, each)));
  const errors = newErrors({
    workload,
    logs,
    baselines: baselinesIn(logs, sinceMs),
    sinceMs,
    onsetMs,
  });
  const { state: pool, unreadySinceMs, changes } = healthOf(inquiry, worker);
  const clue: WorkerClue = {
    type: 'Worker',
    workload,
    stores: stores.flatMap(({ server }) => server ?? []),
    reachableMs,
    pods: pool,
    unreadySinceMs,
    changes,
    errors: errors.map((each) => withServer(withProtocols(each, peers, worker), peers, stores)),
    ...activityOf({
      // A pod whose log is missing may be the one that works.
      logs: reads.every(isRead) ? logs.filter(({ part }) => ['Early', 'Tail'].includes(part)) : [],
      cpu: isRead(cpu) ? cpu : [],
      onsetMs,
      reachableMs,
    }),
  };
  const checked: readonly Checked[] =
    reads.length > 0 ? [{ workload, what: 'Logs', ...checkedOf(reads) }] : [];
  return { clue, checked };
};

/**
 * Examines the workers of a workload, or the workload itself if it is one. A Secret that both read counts too, since
 * it may hold the address of a store outside the cluster.
 */
export const examineWorkers = (inquiry: Inquiry, client: Consumer) => {
  const { peers } = inquiry;
  if (peers.isStore(client)) return [];
  if (peers.isWorker(client) || QUEUE in client.workload.annotations) {
    const { clue, checked } = examine(inquiry, client, storesOf(inquiry, client));
    return [{ clue: { ...clue, isSubject: true } as const, checked }];
  }
  const candidates = peers.workersNear(client).slice(0, MAX.candidates);
  if (candidates.length === 0) return [];
  const storeUids = storesOf(inquiry, client).map(({ server }) => server?.uid);
  const outside = outsideStoresOf(inquiry, client);
  return candidates
    .map((worker) => ({ worker, stores: storesOf(inquiry, worker) }))
    .filter(
      ({ worker, stores }) =>
        stores.some(({ server }) => storeUids.includes(server?.uid)) ||
        outsideStoresOf(inquiry, worker).some((host) => outside.includes(host)) ||
        peers.shareSecret(client, worker),
    )
    .slice(0, MAX.workers)
    .map(({ worker, stores }) => examine(inquiry, worker, stores));
};
