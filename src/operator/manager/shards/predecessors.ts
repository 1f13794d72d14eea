// SPDX-License-Identifier: Apache-2.0
/**
 * Turning shards on or off replaces the Leases, so a new leader would find its own free while the previous one still
 * acts. The same upgrade or rollback revokes the permission to renew the previous Leases, before it creates any pod.
 * One lease duration after this process started, their holders have therefore stopped, even if their pods remain.
 */

import type { ClusterPort } from '../../../base/domain/cluster/cluster.ts';
import { installationName, shardObjectName } from '../../../base/domain/cluster/shards.ts';
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import type { KubeObject } from '../../../kubernetes/client/resource.ts';
import { listAt } from '../../../kubernetes/objects/raw-json.ts';
import { readAnnouncement } from '../peer-view.ts';

interface Ports {
  readonly cluster: ClusterPort;
  readonly clock: Clock;
  readonly log: Log;
}

type Settings = Readonly<Record<'namespace' | 'podName' | 'leaseName' | 'shard', string>> & {
  readonly leaseDuration: number;
};

/** Call it at the start of the process. The function that it returns resolves when a free Lease may be taken. */
export const waitForPredecessors = (
  { cluster, clock, log }: Ports,
  { namespace, podName, leaseName, shard, leaseDuration }: Settings,
): ((signal: AbortSignal) => Promise<void>) => {
  const untilMs = clock.monoMs() + leaseDuration;
  const installation = installationName(leaseName, shard);
  const isPredecessor = (pod: unknown): boolean => {
    const lease = readAnnouncement(pod as KubeObject)?.lease ?? '';
    return shard === ''
      ? lease.startsWith(shardObjectName(installation, ''))
      : lease === installation;
  };
  return async (signal) => {
    if (podName === '' || clock.monoMs() >= untilMs) return;
    const pods = { group: '', version: 'v1', resource: 'pods', namespace };
    const reply = await cluster.send({ verb: 'list', ...pods }, signal);
    if (reply.kind === 'ok' && !listAt(reply.body, 'items').some(isPredecessor)) return;
    log.info('waiting for one lease duration, because a previous leader may still be acting', {
      detail: reply.kind === 'ok' ? 'shards were turned on or off' : reply.message,
    });
    await clock.sleep(Math.max(0, untilMs - clock.monoMs()), signal);
  };
};
