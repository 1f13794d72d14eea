// SPDX-License-Identifier: Apache-2.0
/**
 * The replay lag of PostgreSQL replicas, as the Collector's receiver reads it from their primary. The metric store is
 * unsuitable: it keeps one sample per bucket, and none from a Collector that names no pod or service.
 */

import type { ContainerRef } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { saidByOf } from '../../../base/domain/telemetry/identity-claim.ts';
import type { MetricPoint } from '../../../base/domain/telemetry/metrics.ts';
import type { PodDirectory } from '../../core/pod-directory.ts';

/** A lower bound on the lag at one time. */
export interface LagSample {
  readonly timeMs: UnixMs;
  readonly lagMs: number;
}

/** One replica of one primary. */
export interface Replica {
  /** The address from which the replica connects to its primary. */
  readonly address: string;
  /** The pod with that address, in the namespace of the primary; `null`: none. */
  readonly pod: ContainerRef | null;
  /** `service.instance.id` of the primary, which the receiver sets to `host:port`. */
  readonly instance: string;
  /** The pod that the metrics name as the primary; `null`: none. */
  readonly primary: ContainerRef | null;
  /** Empty if the metrics name no namespace. */
  readonly namespace: string;
  /** Oldest first; never empty. */
  readonly samples: readonly LagSample[];
}

interface StoredReplica extends Replica {
  pod: ContainerRef | null;
  readonly samples: LagSample[];
}

const BYTES_BEHIND = 'postgresql.replication.data_delay';
/** By how much each metric can overstate the lag: the older one is rounded to seconds. */
const ROUNDING_MS: ReadonlyMap<string, number> = new Map([
  ['postgresql.wal.delay', 0],
  ['postgresql.wal.lag', 500],
]);
const MAX = { owners: 256, replicas: 32, samples: 32 } as const;
const KEPT_MS = 600_000;

export class ReplicaLags {
  readonly #pods: PodDirectory;
  /** By the namespaces that may read them, joined by commas; empty: all. */
  readonly #byOwner = new Map<string, Map<string, StoredReplica>>();
  #readMs = Number.NEGATIVE_INFINITY;

  constructor(pods: PodDirectory) {
    this.#pods = pods;
  }

  /** The replicas that are visible to a namespace. The first call starts tracking. */
  read(namespace: string, nowMs: UnixMs): readonly Replica[] {
    this.#readMs = nowMs;
    return [...this.#byOwner].flatMap(([owner, replicas]) =>
      owner === '' || owner.split(',').includes(namespace) ? [...replicas.values()] : [],
    );
  }

  take(points: readonly MetricPoint[], nowMs: UnixMs): void {
    if (nowMs - this.#readMs > KEPT_MS) return;
    for (const point of points) {
      const { quantity, attributes } = point.series;
      if (point.kind !== 'level' || !quantity.startsWith('postgresql.')) continue;
      const roundingMs = ROUNDING_MS.get(quantity);
      // Flush lag stays small while replay is stopped.
      if (roundingMs !== undefined && new Map(attributes).get('operation') === 'replay') {
        this.#add(point, Math.max(0, 1_000 * point.value - roundingMs), nowMs);
      } else if (quantity === BYTES_BEHIND && point.value === 0) {
        // PostgreSQL reports no time for a replica that is idle and has caught up.
        this.#add(point, 0, nowMs);
      }
    }
  }

  expire(nowMs: UnixMs): void {
    for (const [owner, replicas] of this.#byOwner) {
      for (const [key, { samples }] of replicas) {
        if (nowMs - (samples.at(-1)?.timeMs ?? 0) > KEPT_MS) replicas.delete(key);
      }
      if (replicas.size === 0) this.#byOwner.delete(owner);
    }
  }

  #add({ series, timeMs: reportedMs }: MetricPoint, lagMs: number, nowMs: UnixMs): void {
    const { claim, instance, attributes, quantity } = series;
    const primary = this.#pods.containersOf(this.#pods.podUid(claim) ?? '')[0]?.ref ?? null;
    // The receiver has already removed a namespace that the sender is not authorized for.
    const namespace = primary?.pod.namespace ?? claim.namespace ?? '';
    const owner = namespace || (saidByOf(claim) ?? '');
    const address = (new Map(attributes).get('replication_client') ?? '').replace(/\/\d+$/, '');
    const replicas = this.#byOwner.get(owner) ?? new Map<string, StoredReplica>();
    const key = `${primary?.pod.uid} ${instance} ${address}`;
    const known = replicas.get(key);
    if (known === undefined) {
      const isFull =
        replicas.size >= MAX.replicas || (replicas.size === 0 && this.#byOwner.size >= MAX.owners);
      // The byte metric is used only to show zero lag, so it does not create a replica by itself.
      if (isFull || quantity === BYTES_BEHIND || !/^[\w.:-]{1,64}$/.test(address)) return;
    }
    const replica = known ?? { address, pod: null, instance, primary, namespace, samples: [] };
    this.#byOwner.set(owner, replicas.set(key, replica));
    const timeMs = Math.min(reportedMs, nowMs);
    const { samples } = replica;
    const last = samples.at(-1);
    if (last === undefined || timeMs > last.timeMs) {
      if (samples.push({ timeMs, lagMs }) > MAX.samples) samples.shift();
      replica.pod = this.#pods.podAt(namespace, address);
    } else if (timeMs === last.timeMs && lagMs > last.lagMs)
      samples.splice(-1, 1, { timeMs, lagMs });
  }
}
