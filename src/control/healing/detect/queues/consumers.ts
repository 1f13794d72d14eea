// SPDX-License-Identifier: Apache-2.0
/**
 * Tells the analysis which queues the targets of `backlog` triggers consume. The poller reads only those from
 * Prometheus. This runs on every replica, so that a new leader knows for how long a queue has not drained.
 */

import { detectorOf } from '../../../../api/healing-policy.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { MonoMs } from '../../../../base/domain/runtime/clock.ts';
import { BACKLOG, type WatchedQueue } from '../../../../base/domain/telemetry/queue.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import {
  annotatedQueues,
  scaledQueues,
  scales,
} from '../../../../kubernetes/objects/queue-marks.ts';
import { listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { SCALERS } from '../../../../kubernetes/objects/replica-owner.ts';
import type { HealingPorts } from '../../ports.ts';

/** The list is sent again and again, because an analysis that has restarted has lost it. */
const SEND_MS = 10_000;
/** ScaledObjects change seldom, and most clusters have none. */
const LIST_MS = { present: 120_000, absent: 600_000 } as const;
/** From this many namespaces on, one cluster-wide list is cheaper. */
const MANY_NAMESPACES = 10;
const MAX_QUEUES_OF_NAMESPACE = 100;

type Ports = Pick<HealingPorts, 'analysis' | 'clock' | 'cluster' | 'state'>;

export class QueueConsumers {
  readonly #ports: Ports;
  /** The ScaledObjects that have a queue, by namespace. */
  readonly #scaledObjects = new Map<string, readonly unknown[]>();
  #sendMs: MonoMs = Number.NEGATIVE_INFINITY;
  #listMs: MonoMs = Number.NEGATIVE_INFINITY;
  #hasSent = false;

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Waits for nothing. */
  round(watched: readonly WatchedPolicy[]): void {
    const { analysis, clock } = this.#ports;
    if (clock.monoMs() < this.#sendMs) return;
    this.#sendMs = clock.monoMs() + SEND_MS;
    const targets = watched
      .filter(({ policy }) =>
        policy.spec.triggers.some((each) => detectorOf(each).type === BACKLOG),
      )
      .flatMap(({ targets }) => targets.workloads);
    const byNamespace = Map.groupBy(
      new Map(targets.map((each) => [each.ref.uid, each])).values(),
      ({ ref }) => ref.namespace,
    );
    if (byNamespace.size > 0 && clock.monoMs() >= this.#listMs)
      void this.#list([...byNamespace.keys()]);
    const queues = [...byNamespace.values()].flatMap((workloads) =>
      workloads
        .flatMap((each) => this.#queuesOf(each))
        .map((queue, at) =>
          at < MAX_QUEUES_OF_NAMESPACE
            ? queue
            : { ...queue, problem: `its namespace has over ${MAX_QUEUES_OF_NAMESPACE} queues` },
        ),
    );
    if (queues.length === 0 && !this.#hasSent) return;
    this.#hasSent = queues.length > 0;
    analysis.query({ kind: 'watch-queues', queues }).catch(() => {
      this.#hasSent = true;
    });
  }

  /** The annotation wins, because a broker's own metrics say more than KEDA's value. */
  #queuesOf({ ref, annotations }: WorkloadFacts): readonly WatchedQueue[] {
    const { state } = this.#ports;
    const annotated = annotatedQueues(ref, annotations, (name) => state.namespaceAnnotations(name));
    if (annotated.length > 0) return annotated;
    const scaledObject = this.#scaledObjects.get(ref.namespace)?.find((each) => scales(each, ref));
    return scaledQueues(scaledObject).map((each) => ({ consumer: ref, ...each }));
  }

  async #list(namespaces: readonly string[]): Promise<void> {
    const { clock } = this.#ports;
    this.#listMs = Number.POSITIVE_INFINITY;
    for (const known of this.#scaledObjects.keys())
      if (!namespaces.includes(known)) this.#scaledObjects.delete(known);
    let status = namespaces.length >= MANY_NAMESPACES ? await this.#read(namespaces) : 403;
    // The operator may have the permission only in its namespaces.
    for (const namespace of status === 403 ? namespaces : []) {
      status = await this.#read([namespace], namespace);
      if (status === 404) break;
    }
    const isAbsent = status === 403 || status === 404;
    this.#listMs = clock.monoMs() + (isAbsent ? LIST_MS.absent : LIST_MS.present);
  }

  /** Returns the status of a refusal. What was read before stays after any other failure. */
  async #read(namespaces: readonly string[], namespace?: string): Promise<number | undefined> {
    const place = { ...SCALERS[1].place, ...(namespace && { namespace }) };
    const reply = await this.#ports.cluster.send({ verb: 'list', ...place });
    if (reply.kind !== 'ok') return reply.kind === 'refused' ? reply.status : undefined;
    const found = Map.groupBy(
      listAt(reply.body, 'items').filter((each) => scaledQueues(each).length > 0),
      (each) => textAt(each, 'metadata', 'namespace'),
    );
    for (const each of namespaces) this.#scaledObjects.set(each, found.get(each) ?? []);
    return undefined;
  }
}
