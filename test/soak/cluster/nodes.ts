// SPDX-License-Identifier: Apache-2.0
/** Nodes, with the scheduler, the node lifecycle controller, `kubectl drain` and a node autoscaler. */
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import type { RunningPod } from './kubelet.ts';
import { type NodeMemory, othersOn, podMiB, ROOMY } from './node-memory.ts';
import { type Api, type Json, markDeleted, NODES, setCondition, timestamp } from './objects.ts';

/** The controller's grace period of 50 s counts from the last heartbeat, which comes every 10 s. */
const NOT_READY_AFTER_MS = 45_000;
/** The default toleration of an unreachable node. */
const TOLERATED_MS = 300_000;
const DRAIN_RETRY_MS = 5_000;
const MILLICORES = { first: 3_700, added: 15_700 } as const;
/** The kubelet's `evictionPressureTransitionPeriod`. */
const PRESSURE_MS = 300_000;
const UNREACHABLE = 'node.kubernetes.io/unreachable';
const NOT_READY = 'node.kubernetes.io/not-ready';

interface Node {
  readonly name: string;
  readonly millicores: number;
  readonly memory: NodeMemory;
  /** When it was last short of memory; missing: it is not under pressure. */
  shortMs?: number | undefined;
  lostMs: number | null;
  isReady: boolean;
  isCordoned: boolean;
  isRemoved?: boolean;
}

const millicoresOf = ({ spec }: ModelObject): number =>
  Number.parseInt(spec.containers[0].resources?.requests?.cpu ?? '0', 10);

/** The nodes of one cluster, named `node-0`, `node-1` and so on. */
export class Nodes {
  readonly #api: Api;
  readonly #pods: ReadonlyMap<string, RunningPod>;
  readonly #nodes = new Map<string, Node>();
  readonly #provisionMs: number;
  readonly #memory: readonly NodeMemory[] | undefined;
  #provisionedAtMs: number | null = null;

  /** @param provisionS from a pod that fits nowhere until the autoscaler's node is Ready */
  constructor(
    api: Api,
    pods: ReadonlyMap<string, RunningPod>,
    count: number,
    provisionS: number,
    memory?: readonly NodeMemory[],
  ) {
    this.#memory = memory;
    [this.#api, this.#pods, this.#provisionMs] = [api, pods, 1_000 * provisionS];
    for (let index = 0; index < count; index += 1) this.#add(MILLICORES.first);
  }

  /** Returns whether a node has stopped, even if nobody has noticed yet. */
  isLost(name: string | undefined): boolean {
    return (this.#nodes.get(name ?? '')?.lostMs ?? null) !== null;
  }

  memoryOf(name: string): NodeMemory {
    return this.#nodes.get(name)?.memory ?? ROOMY;
  }

  /** Says why the kubelet does not apply the requests in a pod's spec; `undefined`: they fit. */
  resizeObstacle(pod: RunningPod): 'Deferred' | 'Infeasible' | undefined {
    const node = this.#nodes.get(pod.nodeName!)!;
    const wanted = podMiB(pod.object.spec, 'requests');
    if (wanted > node.memory.allocatableMiB) return 'Infeasible';
    return wanted - pod.allocatedMiB > this.#unrequestedMiB(node) ? 'Deferred' : undefined;
  }

  /** Reports MemoryPressure, which keeps new pods away. */
  runShort(name: string): void {
    this.#change(name, { shortMs: this.#api.clock.wallMs() });
  }

  /** Cuts a node off, without warning. */
  lose(name: string): void {
    const node = this.#nodes.get(name);
    if (node !== undefined) node.lostMs ??= this.#api.clock.wallMs();
  }

  /** Cordons a node, and evicts its pods as their budgets allow. */
  drain(name: string): void {
    this.#change(name, { isCordoned: true });
  }

  /** Adds a node that is not Ready until it is restored, and returns its name. */
  join(): string {
    return this.#add(MILLICORES.first, false);
  }

  isJoining(name: string | undefined): boolean {
    return this.#nodes.get(name ?? '')?.isReady === false && !this.isLost(name);
  }

  /** Deletes a Node. Its pods stay until they are collected. */
  remove(name: string): void {
    this.lose(name);
    this.#api.server.remove(NODES, { name });
    this.#change(name, { isReady: false, isRemoved: true });
  }

  collectPods(name: string): void {
    for (const { object } of this.#podsOn(name)) this.#api.server.remove(PODS, object.metadata);
  }

  /** Reconnects and uncordons a node. */
  restore(name: string): void {
    this.#change(name, { lostMs: null, isReady: true, isCordoned: false });
    for (const pod of this.#podsOn(name)) pod.forgetReport();
  }

  step(nowMs: number): void {
    for (const node of this.#nodes.values()) {
      if (node.lostMs !== null) this.#followLost(node, nowMs - node.lostMs - NOT_READY_AFTER_MS);
      if (nowMs - (node.shortMs ?? Infinity) > PRESSURE_MS)
        this.#change(node.name, { shortMs: undefined });
      if (node.isCordoned && nowMs % DRAIN_RETRY_MS < 1_000) this.#evict(node);
    }
    if (nowMs >= (this.#provisionedAtMs ?? Infinity)) {
      this.#provisionedAtMs = null;
      this.#add(MILLICORES.added);
    }
    for (const pod of this.#pods.values())
      if (pod.nodeName === undefined) this.#schedule(pod, nowMs);
  }

  #podsOn(name: string): readonly RunningPod[] {
    return [...this.#pods.values()].filter(({ nodeName }) => nodeName === name);
  }

  #unrequestedMiB({ name, memory }: Node): number {
    return this.#podsOn(name).reduce(
      (left, { allocatedMiB }) => left - allocatedMiB,
      this.#memory ? memory.allocatableMiB - memory.requestedMiB : Infinity,
    );
  }

  /** A drain skips the pods of DaemonSets, and they tolerate a lost node. */
  #evictableOn({ name }: Node): readonly RunningPod[] {
    return this.#podsOn(name).filter(
      ({ object }) => object.metadata.ownerReferences?.[0]?.kind !== 'DaemonSet',
    );
  }

  #add(millicores: number, isReady = true): string {
    const index = this.#nodes.size;
    const name = `node-${index}`;
    const memory = this.#memory?.[index % this.#memory.length] ?? ROOMY;
    this.#nodes.set(name, { name, millicores, memory, lostMs: null, isReady, isCordoned: false });
    const labels = {
      'kubernetes.io/hostname': name,
      'topology.kubernetes.io/zone': `zone-${index % 3}`,
    };
    this.#api.server.put(NODES, {
      apiVersion: 'v1',
      kind: 'Node',
      metadata: { name, labels },
      status: {
        allocatable: {
          cpu: `${millicores}m`,
          memory: this.#memory ? `${memory.allocatableMiB}Mi` : '64Gi',
          pods: '110',
        },
      },
    });
    if (this.#memory) this.#api.server.put(PODS, othersOn(name, memory));
    this.#change(name, {});
    return name;
  }

  #change(name: string, change: Partial<Node>): void {
    const node = this.#nodes.get(name);
    if (node === undefined || node.isRemoved) return;
    const { isReady, isCordoned } = Object.assign(node, change);
    const nowMs = this.#api.clock.wallMs();
    const taint = (key: string, effect: string) => ({ key, effect, timeAdded: timestamp(nowMs) });
    const [key, ...notReady] = this.isJoining(name)
      ? [NOT_READY, 'False', 'KubeletNotReady']
      : [UNREACHABLE, 'Unknown', 'NodeStatusUnknown'];
    const taints = [
      ...(isReady ? [] : [taint(key, 'NoSchedule'), taint(key, 'NoExecute')]),
      ...(isCordoned ? [taint('node.kubernetes.io/unschedulable', 'NoSchedule')] : []),
    ];
    const [status, reason] = isReady ? ['True', 'KubeletReady'] : notReady;
    this.#api.server.update(NODES, { name }, (object) => {
      object.spec = {
        ...(isCordoned && { unschedulable: true }),
        ...(taints.length > 0 && { taints }),
      };
      setCondition(object, { type: 'Ready', status, reason }, nowMs);
      const pressure = node.shortMs === undefined ? 'False' : 'True';
      if (this.#memory) setCondition(object, { type: 'MemoryPressure', status: pressure }, nowMs);
    });
  }

  /** The controller changes only the pods' condition Ready. No kubelet confirms their deletion. */
  #followLost(node: Node, notReadyForMs: number): void {
    const { server, clock } = this.#api;
    const set = (pod: ModelObject, condition: Json) => setCondition(pod, condition, clock.wallMs());
    if (notReadyForMs >= 0 && node.isReady) {
      this.#change(node.name, { isReady: false });
      for (const { object } of this.#podsOn(node.name).filter(({ isEndpoint }) => isEndpoint))
        server.update(PODS, object.metadata, (pod) => set(pod, { type: 'Ready', status: 'False' }));
    }
    if (notReadyForMs < TOLERATED_MS) return;
    for (const { object } of this.#evictableOn(node)) {
      if (object.metadata.deletionTimestamp !== undefined) continue;
      server.update(PODS, object.metadata, (pod) => {
        set(pod, { type: 'DisruptionTarget', status: 'True', reason: 'DeletionByTaintManager' });
        markDeleted(pod, clock.wallMs());
      });
    }
  }

  #evict(node: Node): void {
    for (const { object } of this.#evictableOn(node)) {
      const { name, namespace = '', deletionTimestamp } = object.metadata;
      if (deletionTimestamp !== undefined) continue;
      this.#api.server.handle('kubectl', {
        ...PODS,
        version: 'v1',
        namespace,
        name,
        verb: 'create',
        subresource: 'eviction',
        body: {},
      });
    }
  }

  #announceNode({ metadata: { name, namespace = '', uid } }: ModelObject, nowMs: number): void {
    const event = {
      metadata: { name, namespace },
      involvedObject: { kind: 'Pod', name, namespace, uid },
      reason: 'TriggeredScaleUp',
      message: 'pod triggered scale-up',
      lastTimestamp: timestamp(nowMs),
    };
    this.#api.server.put({ group: '', resource: 'events' }, event);
  }

  /** Spreads the pods of a ReplicaSet, and then prefers the emptiest node. */
  #schedule({ object, allocatedMiB }: RunningPod, nowMs: number): void {
    const { server } = this.#api;
    if (object.metadata.deletionTimestamp !== undefined) {
      server.remove(PODS, object.metadata);
      return;
    }
    const owner = object.metadata.ownerReferences?.[0]?.uid;
    const open = [...this.#nodes.values()].filter(
      ({ isReady, isCordoned }) => isReady && !isCordoned,
    );
    const roomy = open.filter(
      (node) => node.shortMs === undefined && this.#unrequestedMiB(node) >= allocatedMiB,
    );
    const [best] = roomy
      .map(({ name, millicores }) => {
        const pods = this.#podsOn(name).map((each) => each.object);
        const free = pods.reduce((left, each) => left - millicoresOf(each), millicores);
        const peers = pods.filter(({ metadata }) => metadata.ownerReferences?.[0]?.uid === owner);
        return { name, free, peers: peers.length };
      })
      .filter(({ free }) => free >= millicoresOf(object))
      .sort((one, other) => one.peers - other.peers || other.free - one.free);
    if (best === undefined) this.#provisionedAtMs ??= nowMs + this.#provisionMs;
    if (best === undefined && object.status.conditions !== undefined) return;
    if (best === undefined) this.#announceNode(object, nowMs);
    const { size } = this.#nodes;
    const message = `0/${size} nodes are available: ${size} Insufficient ${open.length > 0 && roomy.length === 0 ? 'memory' : 'cpu'}.`;
    const result = best
      ? { status: 'True' }
      : { status: 'False', reason: 'Unschedulable', message };
    server.update(PODS, object.metadata, (pod) => {
      pod.spec.nodeName = best?.name;
      setCondition(pod, { type: 'PodScheduled', ...result }, nowMs);
    });
  }
}
