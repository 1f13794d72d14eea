// SPDX-License-Identifier: Apache-2.0
/**
 * A Kubernetes cluster on a virtual clock: controllers, scheduler and kubelets around the model API server.
 * It needs neither traffic nor an operator. Call `step` once a second.
 */

import {
  ModelApiServer,
  type ModelChange,
  type ModelObject,
} from '../../../src/offline/simulate/api-server.ts';
import type { VirtualClock } from '../../../src/offline/simulate/virtual-clock.ts';
import { fitsQuotas, syncQuotas } from './admission.ts';
import { syncDaemonSet } from './daemon-sets.ts';
import { syncDatabase } from './databases.ts';
import { hashOf, isOverdue, syncDeployment } from './deployments.ts';
import { RunningPod, type Startup } from './kubelet.ts';
import type { NodeMemory } from './node-memory.ts';
import { Nodes } from './nodes.ts';
import {
  conditionOf,
  DAEMON_SETS,
  isOwnedBy,
  isReady,
  isWorkload,
  type Json,
  noteWrite,
  REPLICA_SETS,
  ROLLOUTS,
  templateHashOf,
  WORKLOADS,
} from './objects.ts';
import { syncBudget, syncReplicaFailure, syncReplicaSet } from './replica-sets.ts';
import { isInCanary, syncRollout } from './rollouts.ts';
import { syncStatefulSet } from './stateful-sets.ts';

/** The controllers that need no ReplicaSet. */
const POD_OWNERS: Readonly<Record<string, typeof syncStatefulSet>> = {
  StatefulSet: syncStatefulSet,
  DaemonSet: syncDaemonSet,
  Cluster: syncDatabase,
};

const A_YEAR_MS = 365 * 86_400_000;

/** What a cluster is made of. */
export interface ClusterOptions<Program extends Startup> {
  readonly nodes: number;
  /** Missing: it never runs out. */
  readonly nodeMemory?: { readonly nodes: readonly NodeMemory[] };
  /** From a pod that fits on no node until the autoscaler has added one. */
  readonly provisionS: number;
  /** What runs in a pod with this `spec`. */
  readonly programOf: (spec: Json) => Program;
}

/** It runs the workloads that have a unique name, and that name in the label `app` on themselves and their pods. */
export class Cluster<Program extends Startup = Startup> {
  readonly clock: VirtualClock;
  readonly server: ModelApiServer;
  readonly nodes: Nodes;
  /** By uid. */
  readonly pods = new Map<string, RunningPod<Program>>();
  /** Names of the workloads whose pods a quota refuses, and of those whose new containers lack a ConfigMap. */
  readonly overQuota = new Set<string>();
  readonly lackConfig = new Set<string>();
  /** Replaces `programOf` at each start of a container; `null`: a ConfigMap is missing. */
  configured: ((podSpec: Json) => Program | null) | undefined;
  /** For the pods that are created from now on: the time of their image pull, and the digest that it finds. */
  pullS: number | undefined;
  digest: string | undefined;
  readonly #options: ClusterOptions<Program>;
  readonly #listeners = new Set<(change: ModelChange) => void>();
  readonly #workloads = new Map<string, { object: ModelObject; hash: string }>();
  readonly #podsByApp = new Map<string, RunningPod<Program>[]>();
  /** Names of the workloads whose objects have changed. */
  readonly #changed = new Set<string>();
  #serial = 0;
  #refusal: string | undefined;

  constructor(clock: VirtualClock, options: ClusterOptions<Program>) {
    [this.clock, this.#options] = [clock, options];
    this.server = new ModelApiServer(clock, { unaudited: true, unchecked: true });
    // The kubelets remove pods, and those of a lost node do not.
    this.server.gracePeriodMs = A_YEAR_MS;
    this.server.onChange((change) => {
      if (change.resource === 'nodes')
        for (const { metadata } of this.server.peek(DAEMON_SETS)) this.#changed.add(metadata.name);
      this.#note(change);
      for (const listener of this.#listeners) listener(change);
    });
    this.nodes = new Nodes(
      this,
      this.pods,
      options.nodes,
      options.provisionS,
      options.nodeMemory?.nodes,
    );
  }

  /** Like the server's `onChange`, but all listeners share one copy of the object. */
  onChange(listener: (change: ModelChange) => void, until?: AbortSignal): void {
    this.#listeners.add(listener);
    until?.addEventListener('abort', () => this.#listeners.delete(listener));
  }

  /** The pods of a workload, including those that are detached or being deleted. */
  podsOf(name: string): readonly RunningPod<Program>[] {
    return this.#podsByApp.get(name) ?? [];
  }

  /** The current version of a workload: to be read only. */
  workload(name: string): ModelObject {
    return this.#workloads.get(name)!.object;
  }

  /** What `templateHashOf` returns for a pod of the current template. */
  hashOf(name: string): string {
    const { object, hash } = this.#workloads.get(name)!;
    return object.status?.abort && object.status.currentPodHash === hash
      ? object.status.stableRS
      : hash;
  }

  /** The current template, which for an aborted Rollout is the stable one. */
  templateOf(name: string): Json {
    const workload = this.workload(name);
    const stable =
      workload.status?.abort &&
      this.replicaSets(name).find((set) => templateHashOf(set) === this.hashOf(name));
    return (stable || workload).spec.template;
  }

  hasCanary(): boolean {
    return this.server.peek(ROLLOUTS).some(isInCanary);
  }

  /** Aborts the update of a Rollout, if it has one. */
  abort(name: string): void {
    this.server.update(ROLLOUTS, this.workload(name).metadata, (next) => {
      if (isInCanary(next)) next.status.abort = true;
    });
  }

  /** The ReplicaSets of a Deployment, oldest first. */
  replicaSets(name: string): readonly ModelObject[] {
    return this.server.peek(REPLICA_SETS).filter((set) => isOwnedBy(set, this.workload(name)));
  }

  /** Replaces the template or the replicas of a workload. */
  edit(name: string, change: { template: Json } | { replicas: number }, manager: string): void {
    const write =
      'template' in change
        ? { fieldsV1: { 'f:spec': { 'f:template': {} } } }
        : { fieldsV1: { 'f:spec': { 'f:replicas': {} } }, subresource: 'scale' };
    const { kind, metadata } = this.workload(name);
    this.server.update(WORKLOADS[kind!]!, metadata, (next) => {
      Object.assign(next.spec, change);
      next.metadata.generation += 1;
      noteWrite(next, { manager, ...write }, this.clock.wallMs());
    });
  }

  /** Makes admission refuse every new pod with this message; `undefined`: it admits them again. */
  refusePods(message: string | undefined): void {
    this.#refusal = message;
    for (const name of this.#workloads.keys()) this.#changed.add(name);
  }

  /** Lets kubelets, controllers and scheduler do what is due. */
  step(): void {
    const nowMs = this.clock.wallMs();
    for (const pod of this.pods.values())
      if (pod.nodeName !== undefined && !this.nodes.isLost(pod.nodeName)) pod.step(nowMs);
    for (const [name, { object }] of this.#workloads)
      if (
        isOverdue(object, nowMs) ||
        conditionOf(object, 'ReplicaFailure') ||
        object.status?.pauseConditions
      )
        this.#changed.add(name);
    // A write adds the name again, so this ends when a pass changes nothing.
    for (const name of this.#changed) {
      this.#changed.delete(name);
      this.#sync(name);
    }
    this.nodes.step(nowMs);
    syncQuotas(this.server);
  }

  #sync(name: string): void {
    const known = this.#workloads.get(name);
    if (known === undefined) return;
    const { metadata, spec } = known.object;
    const mayCreate =
      !this.overQuota.has(name) &&
      this.#refusal === undefined &&
      fitsQuotas(this.server, metadata.namespace, spec.template.spec);
    const serial = mayCreate ? () => ++this.#serial : null;
    const syncPods = POD_OWNERS[known.object.kind!];
    if (syncPods) {
      syncPods(this, known.object, known.hash, serial);
      syncBudget(this, known.object);
      return;
    }
    for (const set of this.replicaSets(name)) syncReplicaSet(this, set, serial);
    (known.object.kind === 'Rollout' ? syncRollout : syncDeployment)(
      this,
      known.object,
      known.hash,
    );
    syncReplicaFailure(
      this,
      this.workload(name),
      !mayCreate &&
        this.replicaSets(name).some(({ spec, status }) => status.replicas < spec.replicas),
      this.#refusal,
    );
    syncBudget(this, known.object);
  }

  #note({ type, resource, object }: ModelChange): void {
    const { name, uid, labels, generation } = object.metadata;
    const app = labels?.['app'];
    if (app === undefined) return;
    if (isWorkload(resource)) {
      const prefix = resource === 'statefulsets' ? `${name}-` : '';
      const before = this.#workloads.get(name);
      const isSame =
        before?.object.metadata.uid === uid && before.object.metadata.generation === generation;
      this.#workloads.set(name, {
        object,
        hash: isSame ? before.hash : prefix + hashOf(object.spec.template),
      });
      this.#changed.add(name);
    }
    if (resource === 'replicasets' || resource === 'pods') this.#changed.add(app);
    if (resource !== 'pods') return;
    const pod = this.pods.get(uid) ?? this.#admit(object, app);
    pod.object = object;
    pod.isEndpoint = isReady(object) && object.metadata.deletionTimestamp === undefined;
    if (type !== 'DELETED') return;
    pod.process = null;
    this.pods.delete(uid);
    this.#podsByApp.set(
      app,
      this.podsOf(app).filter((each) => each !== pod),
    );
  }

  #admit(object: ModelObject, app: string): RunningPod<Program> {
    const ip = `10.244.${Math.floor(this.#serial / 250)}.${2 + (this.#serial % 250)}`;
    const pod = new RunningPod(this, object, this.#options.programOf(object.spec), ip);
    if (this.pullS !== undefined) pod.pullMs = 1_000 * this.pullS;
    pod.digest = this.digest;
    if (this.#options.nodeMemory) pod.resizeObstacle = () => this.nodes.resizeObstacle(pod);
    pod.lacksNetwork = () => this.nodes.isJoining(pod.nodeName);
    pod.configured = () => this.configured?.(object.spec);
    pod.lacksConfig = () => this.lackConfig.has(app) || pod.configured() === null;
    this.pods.set(object.metadata.uid, pod);
    this.#podsByApp.set(app, [...this.podsOf(app), pod]);
    return pod;
  }
}
