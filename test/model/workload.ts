// SPDX-License-Identifier: Apache-2.0
/**
 * A model of the controllers behind a Deployment or StatefulSet, and of the kubelet: pods that are
 * gone are replaced after a delay and become Ready after another; a container whose memory passes its
 * limit is killed and started again. A Deployment fills one ReplicaSet, and during a rollout two: each lets go of
 * a pod without its label, adopts one that has it, and deletes what is too much, past any PodDisruptionBudget.
 */

import { parseQuantity } from '../../src/base/domain/text/quantity-text.ts';
import type { ModelApiServer, ModelObject } from '../../src/offline/simulate/api-server.ts';
import { PODS } from '../../src/offline/simulate/api-server.ts';
import type { VirtualClock } from '../../src/offline/simulate/virtual-clock.ts';

/** What a workload is like. */
export interface WorkloadOptions {
  readonly kind: 'Deployment' | 'StatefulSet';
  readonly namespace: string;
  readonly name: string;
  readonly replicas: number;
  readonly labels?: Readonly<Record<string, string>>;
  /** Of the container of each pod. */
  readonly image?: string;
  readonly memoryLimit?: string;
  readonly memoryLimitBytes?: number;
  /** From the end of a pod to the creation of its replacement. */
  readonly createDelayMs?: number;
  /** From creation to Ready; `Infinity`: never. */
  readonly readyDelayMs?: number;
  /** Memory of a container of this age, in bytes. */
  readonly memoryBytes?: (pod: {
    readonly name: string;
    readonly uid: string;
    readonly ageMs: number;
  }) => number;
}

/** Name of the one container of each pod. */
export const CONTAINER = 'app';

/** A ReplicaSet, or a StatefulSet as its own. */
interface ModelSet {
  readonly hash: string;
  readonly owner: NonNullable<ModelObject['metadata']['ownerReferences']>[number];
  replicas: number;
}

const HASH = 'pod-template-hash';
const REVISION = 'deployment.kubernetes.io/revision';

const isReady = ({ status }: ModelObject): boolean =>
  status.conditions.some(
    (each: { type: string; status: string }) => each.type === 'Ready' && each.status === 'True',
  );

const isDeleting = ({ metadata }: ModelObject): boolean => metadata.deletionTimestamp !== undefined;

const seconds = (ms: number): string => `${new Date(ms).toISOString().slice(0, 19)}Z`;

/** One workload with its pods. */
export class ModelWorkload {
  readonly #server: ModelApiServer;
  readonly #clock: VirtualClock;
  readonly #options: WorkloadOptions;
  /** The newest first. */
  #sets: readonly ModelSet[] = [];
  readonly #filling = new Set<ModelSet>();
  #replicas: number;
  #suffix = 0;
  #revision = 0;
  #isReplacing = true;
  readonly uid: string;

  constructor(server: ModelApiServer, clock: VirtualClock, options: WorkloadOptions) {
    this.#server = server;
    this.#clock = clock;
    this.#options = options;
    const { kind, namespace, name, replicas } = options;
    const workload = server.put(this.#kind(), {
      apiVersion: 'apps/v1',
      kind,
      metadata: { name, namespace, labels: { app: name, ...options.labels } },
      spec: { replicas, selector: { matchLabels: { app: name } } },
      status: {},
    });
    this.uid = workload.metadata.uid;
    this.#replicas = replicas;
    this.#addSet('5d9c7b');
    for (let ordinal = 0; ordinal < replicas; ordinal += 1)
      this.#makePod(this.#newest, this.#nextName(ordinal), 0);
    this.#writeStatus();
    server.onChange(({ type, group, resource, object }) => {
      if (object.metadata.uid === this.uid)
        this.#follow(object.spec.template?.spec.containers[0].image);
      if (group !== '' || resource !== 'pods' || !this.#belongs(object)) return;
      for (const set of this.#sets) void this.#fill(set, type === 'DELETED' ? object : null);
      this.#writeStatus();
    });
  }

  /** The pods of the workload, oldest first, one that was taken out of its ReplicaSet among them. */
  pods(): readonly ModelObject[] {
    return this.#server.peek(PODS).filter((pod) => this.#belongs(pod));
  }

  /** Sets the number of wanted replicas, as a person or an autoscaler does. */
  scale(replicas: number): void {
    this.#replicas = replicas;
    this.#newest.replicas = replicas;
    for (const set of this.#sets.slice(1)) set.replicas = 0;
    const { namespace, name } = this.#options;
    this.#server.update(this.#kind(), { namespace, name }, (object) => {
      object.spec.replicas = replicas;
      object.metadata.generation += 1;
    });
    for (const set of this.#sets) void this.#fill(set, null);
    this.#writeStatus();
  }

  /** The hash of its newest template. */
  get template(): string {
    return this.#newest.hash;
  }

  /** Begins a rollout: all new pods at once, and each old one goes when a new one is Ready. */
  rollOut(hash = '77aa01'): void {
    this.#addSet(hash);
    void this.#fill(this.#newest, null);
    this.#writeStatus();
  }

  /** Fills the ReplicaSet of a former template again when that is written back. */
  #follow(image: string | undefined): void {
    const set = this.#sets.slice(1).find(({ hash }) => image === `shop:${hash}`);
    if (set === undefined) return;
    set.replicas = this.#replicas;
    this.#sets = [set, ...this.#sets.filter((each) => each !== set)];
    this.#revision += 1;
    const annotations = { [REVISION]: String(this.#revision) };
    void this.#clock.sleep(100).then(() => {
      const place = { namespace: this.#options.namespace, name: set.owner.name };
      this.#server.update({ group: 'apps', resource: 'replicasets' }, place, ({ metadata }) => {
        metadata.annotations = { ...metadata.annotations, ...annotations };
      });
      for (const each of this.#sets) void this.#fill(each, null);
      this.#writeStatus();
    });
  }

  /** Stops or resumes the making of replacements. */
  setReplacing(isReplacing: boolean): void {
    this.#isReplacing = isReplacing;
  }

  /** Memory of a pod's container now in bytes, since its start. */
  memoryBytes(pod: ModelObject): number {
    const startedAt = pod.status?.containerStatuses?.[0]?.state?.running?.startedAt as string;
    const ageMs = this.#clock.wallMs() - Date.parse(startedAt);
    const { name, uid } = pod.metadata;
    return this.#options.memoryBytes?.({ name, uid, ageMs }) ?? 0;
  }

  /** Kills every container that has passed its limit; to be called as time goes on. */
  killForMemory(): void {
    const { memoryLimitBytes } = this.#options;
    if (memoryLimitBytes === undefined) return;
    for (const pod of this.pods()) {
      const inForce = pod.status.containerStatuses[0]?.resources?.limits.memory ?? '';
      if (this.memoryBytes(pod) > (parseQuantity(inForce) ?? memoryLimitBytes)) this.oomKill(pod);
    }
  }

  /** Publishes the present memory of every pod as metrics.k8s.io does. */
  publishMetrics(): void {
    const kind = { group: 'metrics.k8s.io', resource: 'pods' };
    const { namespace } = this.#options;
    const pods = this.pods();
    for (const { metadata } of this.#server.all(kind)) {
      if (!pods.some((pod) => pod.metadata.name === metadata.name)) {
        this.#server.remove(kind, { namespace, name: metadata.name });
      }
    }
    for (const pod of pods) {
      this.#server.put(kind, {
        apiVersion: 'metrics.k8s.io/v1beta1',
        kind: 'PodMetrics',
        metadata: { name: pod.metadata.name, namespace },
        timestamp: seconds(this.#clock.wallMs()),
        window: '10s',
        containers: [
          {
            name: CONTAINER,
            usage: { cpu: '1m', memory: String(Math.round(this.memoryBytes(pod))) },
          },
        ],
      } as Parameters<ModelApiServer['put']>[1]);
    }
  }

  /** Sets the readiness of a pod. */
  setReady(name: string, isReady: boolean): void {
    const { namespace } = this.#options;
    this.#server.update(PODS, { namespace, name }, (pod) => {
      pod.status.conditions = [
        ...pod.status.conditions.filter((each: { type: string }) => each.type !== 'Ready'),
        {
          type: 'Ready',
          status: isReady ? 'True' : 'False',
          lastTransitionTime: seconds(this.#clock.wallMs()),
        },
      ];
    });
  }

  #kind() {
    const resource = this.#options.kind === 'Deployment' ? 'deployments' : 'statefulsets';
    return { group: 'apps', resource };
  }

  get #newest(): ModelSet {
    return this.#sets[0] as ModelSet;
  }

  #addSet(hash: string): void {
    const { kind, namespace, name } = this.#options;
    const owner = { apiVersion: 'apps/v1', kind, name, uid: this.uid, controller: true };
    const set = { hash, owner, replicas: this.#replicas };
    if (kind === 'StatefulSet') {
      this.#sets = [set];
      return;
    }
    this.#revision += 1;
    const revision = String(this.#revision);
    const template = {
      metadata: { labels: { app: name } },
      spec: { containers: [{ name: CONTAINER, image: `shop:${hash}` }] },
    };
    const replicaSet = this.#server.put(
      { group: 'apps', resource: 'replicasets' },
      {
        apiVersion: 'apps/v1',
        spec: { template },
        kind: 'ReplicaSet',
        metadata: {
          name: `${name}-${hash}`,
          namespace,
          ownerReferences: [owner],
          labels: { app: name, [HASH]: hash },
          annotations: { [REVISION]: revision },
        },
      },
    );
    this.#server.update(this.#kind(), { namespace, name }, ({ metadata, spec }) => {
      spec.template = template;
      metadata.annotations = { ...metadata.annotations, [REVISION]: revision };
      if (revision !== '1') metadata.generation += 1;
    });
    const { uid } = replicaSet.metadata;
    const own = { ...owner, kind: 'ReplicaSet', name: `${name}-${hash}`, uid };
    this.#sets = [{ ...set, owner: own }, ...this.#sets];
  }

  #belongs({ metadata }: ModelObject): boolean {
    const owner = metadata.ownerReferences?.[0]?.uid;
    return owner === this.uid || this.#sets.some((set) => set.owner.uid === owner);
  }

  /** What a controller counts: it lets go of a pod that its selector does not match any more. */
  #living({ hash, owner }: ModelSet): readonly ModelObject[] {
    return this.pods().filter(
      (pod) =>
        !isDeleting(pod) &&
        pod.metadata.ownerReferences?.[0]?.uid === owner.uid &&
        (owner.kind === 'StatefulSet' || pod.metadata.labels?.[HASH] === hash),
    );
  }

  #nextName(ordinal: number): string {
    const { kind, name } = this.#options;
    if (kind === 'StatefulSet') return `${name}-${ordinal}`;
    this.#suffix += 1;
    return `${this.#newest.owner.name}-${String(this.#suffix).padStart(5, '0')}`;
  }

  #makePod({ hash, owner }: ModelSet, name: string, readyDelayMs: number): void {
    const { image, namespace, memoryLimit = '256Mi' } = this.#options;
    const startedAt = seconds(this.#clock.wallMs());
    const pod = this.#server.put(PODS, {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        name,
        namespace,
        labels: { app: this.#options.name, [HASH]: hash },
        ownerReferences: [owner],
      },
      spec: {
        nodeName: 'node-1',
        containers: [
          {
            name: CONTAINER,
            ...(image && { image }),
            resources: { limits: { memory: memoryLimit } },
          },
        ],
      },
      status: {
        phase: 'Running',
        conditions: [{ type: 'Ready', status: 'False', lastTransitionTime: startedAt }],
        containerStatuses: [
          { name: CONTAINER, restartCount: 0, state: { running: { startedAt } } },
        ],
      },
    });
    if (readyDelayMs === 0) this.setReady(name, true);
    else if (Number.isFinite(readyDelayMs)) {
      void this.#clock.sleep(readyDelayMs).then(() => {
        const present = this.#server.find(PODS, { namespace, name });
        if (present?.metadata.uid === pod.metadata.uid) this.setReady(name, true);
      });
    }
  }

  /** Makes what is missing and deletes what is too much; a StatefulSet waits until a pod is gone. */
  async #fill(set: ModelSet, gone: ModelObject | null): Promise<void> {
    this.#shrinkOld();
    const surplus = this.#living(set)
      .toSorted((a, b) => Number(isReady(a)) - Number(isReady(b)))
      .slice(0, Math.max(0, this.#living(set).length - set.replicas));
    for (const { metadata } of surplus) this.#delete(metadata.name);
    const isStateful = set.owner.kind === 'StatefulSet';
    if (this.#living(set).length >= set.replicas || this.#filling.has(set)) return;
    if (isStateful && gone === null) return;
    const { createDelayMs = 500, readyDelayMs = 2_000 } = this.#options;
    this.#filling.add(set);
    await this.#clock.sleep(createDelayMs);
    this.#filling.delete(set);
    if (!this.#isReplacing || this.#living(set).length >= set.replicas) return;
    this.#makePod(
      set,
      gone !== null && isStateful ? gone.metadata.name : this.#nextName(0),
      readyDelayMs,
    );
    this.#writeStatus();
  }

  #shrinkOld(): void {
    const ready = this.#living(this.#newest).filter(isReady).length;
    for (const old of this.#sets.slice(1)) old.replicas = Math.max(0, this.#replicas - ready);
  }

  #delete(name: string): void {
    const { namespace } = this.#options;
    const pod = { group: '', version: 'v1', resource: 'pods', namespace, name };
    this.#server.handle('replicaset-controller', { verb: 'delete', ...pod });
  }

  /** Kills a pod's container as the kernel does, and starts it again. */
  oomKill(pod: ModelObject): void {
    const { name, namespace = '' } = pod.metadata;
    const at = seconds(this.#clock.wallMs());
    this.#server.update(PODS, { namespace, name }, (object) => {
      const [status] = object.status.containerStatuses;
      status.restartCount += 1;
      status.lastState = { terminated: { reason: 'OOMKilled', exitCode: 137, finishedAt: at } };
      status.state = { running: { startedAt: at } };
    });
  }

  #writeStatus(): void {
    const { namespace, name } = this.#options;
    const living = this.#sets.flatMap((set) => this.#living(set));
    const isRolling = this.#sets.slice(1).some(({ replicas }) => replicas > 0);
    this.#server.update(this.#kind(), { namespace, name }, (object) => {
      object.status = {
        observedGeneration: object.metadata.generation,
        replicas: this.#replicas,
        updatedReplicas: isRolling ? this.#living(this.#newest).length : this.#replicas,
        readyReplicas: living.filter(isReady).length,
      };
    });
  }
}
