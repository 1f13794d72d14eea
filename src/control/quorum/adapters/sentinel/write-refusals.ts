// SPDX-License-Identifier: Apache-2.0
// Why a primary refuses writes, by the rules that the server applies to each command. No write is tried. Pure.
import type { Server } from './answers.ts';
import { isFence } from './fence-setting.ts';
import { replicasNeeded } from './risks.ts';

interface WriteRefusal {
  applies(server: Server): boolean | undefined;
  /** Follows the name of the pod. */
  readonly text: string;
  readonly remedy: string;
  /** The section of INFO that shows it. */
  readonly section: string;
  /** A setting that lets writes through, at a price. */
  readonly override?: { readonly setting: readonly [string, string]; readonly loses: string };
}

const REFUSALS: readonly WriteRefusal[] = [
  {
    applies: ({ writeLimit }) => writeLimit && isFence(writeLimit),
    text: 'refuses writes (NOREPLICAS): it is fenced',
    remedy:
      'If it is the right primary, see "Remove a fence by hand" in docs/howto/watch-sentinel.md.',
    section: 'replication',
  },
  {
    applies: (server) => (server.goodReplicas ?? Infinity) < (replicasNeeded(server) ?? 1),
    text: 'refuses writes (NOREPLICAS): it has fewer replicas than `min-replicas-to-write`',
    remedy: 'Bring the replicas back.',
    section: 'replication',
    override: {
      setting: ['min-replicas-to-write', '0'],
      loses:
        'Every write from then on, if the primary is lost or replaced before a replica is back.',
    },
  },
  {
    // A cache that evicts is at its limit all the time.
    applies: ({ memory, expiringKeys }) =>
      memory?.isFull &&
      (memory.policy === 'noeviction' ||
        (memory.policy.startsWith('volatile') && expiringKeys === 0)),
    text: 'refuses writes (OOM): it has reached `maxmemory`, and may evict no key',
    remedy:
      "Delete keys, or raise `maxmemory` within the container's limit. A failover does not help: the replicas have the same data.",
    section: 'memory',
  },
  {
    applies: (server) =>
      server.hasAppendFailed ||
      (server.hasSnapshotFailed && server.hasSnapshots && server.stopsWithoutSnapshot),
    text: 'refuses writes (MISCONF): it cannot save its data',
    remedy:
      'Check the free space and the permissions of its volume. Do not restart it: that loses what is not saved.',
    section: 'persistence',
  },
];

export const writeRefusalOf = (server: Server): WriteRefusal | undefined =>
  REFUSALS.find(({ applies }) => applies(server));
