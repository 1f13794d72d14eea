// SPDX-License-Identifier: Apache-2.0
/** Adds the calls counted by a mesh, ingress controller or connector to the service graph and the diagnosis. */

import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { IdentityClaim } from '../../base/domain/telemetry/identity-claim.ts';
import type { MetricPoint } from '../../base/domain/telemetry/metrics.ts';
import type { GraphNode } from '../../base/domain/telemetry/service-graph.ts';
import { ExceededShares } from '../core/exceeded-shares.ts';
import { PodDirectory } from '../core/pod-directory.ts';
import { namespaceTenant, Quota } from '../core/quota.ts';
import type { Use } from '../core/stores.ts';
import { CONNECTION } from '../graph/edge-store.ts';
import { GraphStore } from '../graph/graph-store.ts';
import { USER_NODE } from '../graph/node-table.ts';
import { bucketNumber } from '../graph/time-buckets.ts';
import { hasFailed, outcomeOf } from '../requests/definition.ts';
import { WORKLOAD_KINDS } from '../signals/services.ts';
import { SignalStore } from '../signals/signal-store.ts';
import { PolledStore } from './polled-store.ts';

/** When an edge's exporter has been silent for this long, another one takes over. */
const SILENCE_MS = 180_000;
const MAX_EDGES = 4_096;
/** The callers in one namespace get at most an eighth. */
const FACTOR = 1 / 7;

interface CallEnd {
  readonly node: GraphNode;
  readonly workload: WorkloadRef | null;
  /** It sends spans. */
  readonly isTraced: boolean;
}

export class MeasuredCalls {
  readonly #use: Use;
  /** The exporter that counts each edge, by the caller's namespace. */
  readonly #owners = new Map<string, Map<string, { exporter: string; heardMs: UnixMs }>>();
  /** Cache for the current batch: resolving an end reads all pods of its workload. */
  readonly #ends = new Map<string, CallEnd>();
  readonly #quota = new Quota(MAX_EDGES);

  constructor(use: Use) {
    this.#use = use;
    use(ExceededShares).watch('peers', this.#quota);
  }

  /** Takes points of `CALL_METRIC`. */
  take(points: readonly MetricPoint[], nowMs: UnixMs): void {
    for (const point of points) this.#take(point, nowMs);
    this.#ends.clear();
  }

  #take(point: MetricPoint, nowMs: UnixMs): void {
    if (point.kind !== 'distribution' || point.distribution.count === 0) return;
    const [traces, flows] = [this.#use(GraphStore), this.#use(SignalStore)];
    const attributes = new Map(point.series.attributes);
    const caller = this.#caller(point.series.claim);
    const callee = this.#named(
      attributes.get('callee.namespace') ?? '',
      attributes.get('callee.name') ?? '',
      attributes.get('callee.kind') === 'service',
    );
    // Spans show the same calls, and more of them.
    if (caller === null || caller.isTraced) return;
    if (!this.#claimEdge(point.series.claim.polled ?? '', caller, callee, nowMs)) return;
    const { count, sum } = point.distribution;
    const isFailed = hasFailed({ outcome: outcomeOf(attributes), point }, 'work') === true;
    const timeMs = Math.min(point.timeMs, nowMs);
    if (caller.workload !== null && callee.workload !== null) {
      const meanMs = sum === null ? null : (1_000 * sum) / count;
      this.#use(PolledStore).noteCall(caller.workload.uid, callee.workload.uid, nowMs);
      flows.takeCalls(caller.workload, callee.workload, { count, isFailed, meanMs, timeMs }, nowMs);
    }
    // The callee's own spans have put these calls in the graph already.
    if (callee.isTraced) return;
    // A caller can invent its callees, and their namespaces.
    const tenant = namespaceTenant(caller.node.namespace);
    const client = caller.node.kind === 'user' ? USER_NODE : traces.nodes.id(caller.node, tenant);
    const server = traces.nodes.id(callee.node, callee.workload === null ? tenant : undefined);
    traces.edges.record(client, server, CONNECTION.request, {
      isFailed,
      weight: count,
      clientNs: -1,
      serverNs: -1,
      gapNs: -1,
      bucket: bucketNumber(timeMs),
      nowMs,
    });
  }

  expire(nowMs: UnixMs): void {
    for (const [namespace, owners] of this.#owners) {
      for (const [key, { heardMs }] of owners) {
        if (Math.abs(nowMs - heardMs) <= SILENCE_MS) continue;
        owners.delete(key);
        this.#quota.add(namespace, -1);
      }
      if (owners.size === 0) this.#owners.delete(namespace);
    }
  }

  /** Whether this exporter owns the edge. It takes over an edge that is new or whose owner is silent. */
  #claimEdge(exporter: string, caller: CallEnd, callee: CallEnd, nowMs: UnixMs): boolean {
    const { namespace, name } = caller.node;
    const owners = this.#owners.get(namespace) ?? new Map();
    const key = JSON.stringify([name, callee.node.namespace, callee.node.name]);
    const owner = owners.get(key);
    if (owner === undefined) {
      if (!this.#quota.take({ name: namespace, factor: FACTOR })) return false;
    } else if (owner.exporter !== exporter && nowMs - owner.heardMs <= SILENCE_MS) return false;
    this.#owners.set(namespace, owners.set(key, { exporter, heardMs: nowMs }));
    return true;
  }

  /** `null` if the claim names an unknown pod, or one without a workload. */
  #caller(claim: IdentityClaim): CallEnd | null {
    const pods = this.#use(PodDirectory);
    const { namespace = '', podName, serviceName = '' } = claim;
    if (podName === undefined) return this.#named(namespace, serviceName, false);
    const workload = pods.containersOf(pods.podUid(claim) ?? '')[0]?.ref.workload;
    return workload ? this.#ofWorkload(workload) : null;
  }

  #cached(key: string, find: () => CallEnd): CallEnd {
    return this.#ends.getOrInsertComputed(key, find);
  }

  #named(namespace: string, name: string, isService: boolean): CallEnd {
    return this.#cached(JSON.stringify([namespace, name, isService]), () =>
      this.#find(namespace, name, isService),
    );
  }

  #find(namespace: string, name: string, isService: boolean): CallEnd {
    const [pods, traces] = [this.#use(PodDirectory), this.#use(GraphStore)];
    const kinds = isService ? [] : WORKLOAD_KINDS;
    const [pod = ''] = kinds.flatMap((kind) => pods.podsOf({ namespace, kind, name }));
    const workload =
      pods.containersOf(pod)[0]?.ref.workload ?? traces.workloadOfService(namespace, name);
    if (workload !== null) return this.#ofWorkload(workload);
    // The servicegraph connector's name for a caller without spans.
    const kind = isService ? 'kubernetes-service' : name === 'user' ? 'user' : 'service';
    const isTraced = traces.services.nodes().some((id) => traces.nodes.get(id).name === name);
    return { node: { kind, namespace, name, system: '' }, workload: null, isTraced };
  }

  #ofWorkload(workload: WorkloadRef): CallEnd {
    const [pods, traces] = [this.#use(PodDirectory), this.#use(GraphStore)];
    const { namespace, name, uid } = workload;
    return this.#cached(uid, () => ({
      node: { kind: 'workload', namespace, name, system: '' },
      workload,
      isTraced: pods.podsOf(workload).some((pod) => traces.serviceOfPod(pod) !== null),
    }));
  }
}
