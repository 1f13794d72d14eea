// SPDX-License-Identifier: Apache-2.0
/**
 * The Deployment controller. Source: kubernetes, pkg/controller/deployment.
 *
 * Left out: `paused`, `minReadySeconds`, the default history limit, and proportional scaling during a rollout.
 */
import { type ModelObject, PODS } from '../../../src/offline/simulate/api-server.ts';
import {
  type Api,
  conditionOf,
  DEPLOYMENTS,
  HASH,
  isOwnedBy,
  type Json,
  noteWrite,
  ownedBy,
  REPLICA_SETS,
  REVISION,
  ROLLOUT_REVISION,
  setCondition,
  timestamp,
} from './objects.ts';
import { suffixOf } from './replica-sets.ts';

const CONTROLLER = {
  manager: 'kube-controller-manager',
  fieldsV1: { 'f:spec': { 'f:replicas': {} } },
};
const HISTORY = `${REVISION}-history`;

const sorted = (_key: string, value: unknown): unknown =>
  typeof value !== 'object' || value === null || Array.isArray(value)
    ? value
    : Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));

/** The value of `pod-template-hash` for a Deployment's template. */
export const hashOf = (template: Json): string => suffixOf(JSON.stringify(template, sorted), 10);

/** The revision of a Deployment or a ReplicaSet. */
export const revisionOf = ({ metadata }: ModelObject): number =>
  Number(metadata.annotations?.[REVISION] ?? metadata.annotations?.[ROLLOUT_REVISION] ?? 0);

export const sum = (
  sets: readonly ModelObject[],
  of: (set: ModelObject) => number | undefined,
): number => sets.reduce((total, set) => total + (of(set) ?? 0), 0);
export const wanted = (set: ModelObject): number => set.spec.replicas;
export const available = (set: ModelObject): number => set.status?.availableReplicas ?? 0;

export const boundsOf = ({ spec: { strategy, replicas } }: ModelObject) => {
  if (strategy?.type === 'Recreate') return { surge: 0, unavailable: 0 };
  const { maxSurge = '25%', maxUnavailable = '25%' } =
    strategy?.rollingUpdate ?? strategy?.canary ?? {};
  const count = (value: string | number, round: (exact: number) => number): number =>
    typeof value === 'number' ? value : round((Number.parseInt(value, 10) * replicas) / 100);
  const [surge, unavailable] = [count(maxSurge, Math.ceil), count(maxUnavailable, Math.floor)];
  return { surge, unavailable: surge + unavailable === 0 ? 1 : unavailable };
};

/** One pass over one Deployment. It takes one step; the caller repeats it while anything changes. */
class Pass {
  readonly #api: Api;
  readonly #deployment: ModelObject;
  readonly #hash: string;
  readonly #sets: readonly ModelObject[];
  readonly #old: readonly ModelObject[];
  readonly #current: ModelObject | undefined;

  constructor(api: Api, deployment: ModelObject, hash: string) {
    [this.#api, this.#deployment, this.#hash] = [api, deployment, hash];
    this.#sets = api.server.peek(REPLICA_SETS).filter((set) => isOwnedBy(set, deployment));
    this.#current = this.#sets.find(({ metadata }) => metadata.labels?.[HASH] === hash);
    this.#old = this.#sets.filter((set) => set !== this.#current);
  }

  run(): void {
    const isRecreated = this.#deployment.spec.strategy?.type === 'Recreate';
    const revision = Math.max(0, ...this.#old.map(revisionOf)) + 1;
    if (this.#current && revisionOf(this.#current) < revision) this.#reuse(this.#current, revision);
    else if (isRecreated && this.#hasOldPods()) for (const set of this.#old) this.#scale(set, 0);
    else if (this.#current === undefined) this.#create(revision);
    else if (!this.#scale(this.#current, this.#newReplicas())) this.#scaleDown(this.#current);
    this.#writeStatus();
    this.#pruneHistory();
  }

  /** Only a complete rollout deletes old ReplicaSets. */
  #pruneHistory(): void {
    const { revisionHistoryLimit = Infinity, replicas } = this.#deployment.spec;
    if (this.#current === undefined || available(this.#current) < replicas) return;
    if (sum(this.#old, (set) => wanted(set) + set.status.replicas) > 0) return;
    const newestFirst = this.#old.toSorted((one, other) => revisionOf(other) - revisionOf(one));
    for (const { metadata } of newestFirst.slice(revisionHistoryLimit))
      this.#api.server.remove(REPLICA_SETS, metadata);
  }

  #hasOldPods(): boolean {
    const pods = this.#api.server.peek(PODS);
    return this.#old.some((set) => wanted(set) > 0 || pods.some((pod) => isOwnedBy(pod, set)));
  }

  #newReplicas(): number {
    const { replicas } = this.#deployment.spec;
    const free = replicas + boundsOf(this.#deployment).surge - sum(this.#sets, wanted);
    return Math.min(replicas, (this.#current?.spec.replicas ?? 0) + Math.max(0, free));
  }

  #create(revision: number): void {
    const { server, clock } = this.#api;
    const { metadata, spec } = this.#deployment;
    const labels = { ...spec.template.metadata.labels, [HASH]: this.#hash };
    const set = {
      apiVersion: 'apps/v1',
      kind: 'ReplicaSet',
      status: { replicas: 0 },
      metadata: {
        name: `${metadata.name}-${this.#hash}`,
        namespace: metadata.namespace ?? '',
        labels,
        annotations: { [REVISION]: String(revision) },
        ownerReferences: ownedBy(this.#deployment),
      },
      spec: {
        replicas: this.#newReplicas(),
        selector: { matchLabels: { ...spec.selector.matchLabels, [HASH]: this.#hash } },
        template: { ...spec.template, metadata: { ...spec.template.metadata, labels } },
      },
    };
    noteWrite(set, CONTROLLER, clock.wallMs());
    server.put(REPLICA_SETS, set);
    this.#begin(revision, 'NewReplicaSetCreated');
  }

  /** A rollback: the old ReplicaSet gets the next revision. */
  #reuse(set: ModelObject, revision: number): void {
    this.#api.server.update(REPLICA_SETS, set.metadata, (next) => {
      const history = [next.metadata.annotations?.[HISTORY] ?? [], revisionOf(set)].flat().join();
      next.metadata.annotations = { [REVISION]: String(revision), [HISTORY]: history };
      noteWrite(next, CONTROLLER, this.#api.clock.wallMs());
    });
    this.#begin(revision, 'ReplicaSetUpdated');
  }

  #begin(revision: number, reason: string): void {
    this.#api.server.update(DEPLOYMENTS, this.#deployment.metadata, (next) => {
      next.metadata.annotations = { ...next.metadata.annotations, [REVISION]: String(revision) };
      this.#setProgress(next, reason);
    });
  }

  #scale(set: ModelObject, replicas: number): boolean {
    if (wanted(set) === replicas) return false;
    this.#api.server.update(REPLICA_SETS, set.metadata, (next) => {
      next.spec.replicas = replicas;
      next.metadata.generation += 1;
      noteWrite(next, CONTROLLER, this.#api.clock.wallMs());
    });
    return true;
  }

  /** First the old pods that are not available, then as many others as `maxUnavailable` allows. */
  #scaleDown(current: ModelObject): void {
    const least = this.#deployment.spec.replicas - boundsOf(this.#deployment).unavailable;
    let unhealthy = sum(this.#old, wanted) + available(current) - least;
    if (unhealthy <= 0) return;
    let healthy = Math.max(0, sum(this.#sets, available) - least);
    for (const set of this.#old) {
      const broken = Math.min(unhealthy, Math.max(0, wanted(set) - available(set)));
      const serving = Math.min(healthy, wanted(set) - broken);
      [unhealthy, healthy] = [unhealthy - broken, healthy - serving];
      this.#scale(set, wanted(set) - broken - serving);
    }
  }

  #setProgress(deployment: ModelObject, reason: string): void {
    const nowMs = this.#api.clock.wallMs();
    const status = reason === 'ProgressDeadlineExceeded' ? 'False' : 'True';
    const lastUpdateTime = timestamp(nowMs);
    setCondition(deployment, { type: 'Progressing', status, reason, lastUpdateTime }, nowMs);
  }

  #writeStatus(): void {
    const { server, clock } = this.#api;
    server.update(DEPLOYMENTS, this.#deployment.metadata, (next) => {
      const before = next.status ?? {};
      const ready = sum(this.#sets, available);
      const counts = Object.entries({
        replicas: sum(this.#sets, (set) => set.status?.replicas),
        updatedReplicas: this.#current?.status?.replicas ?? 0,
        readyReplicas: ready,
        availableReplicas: ready,
        unavailableReplicas: sum(this.#sets, wanted) - ready,
      }).filter(([, count]) => count > 0);
      next.status = {
        observedGeneration: next.metadata.generation,
        ...Object.fromEntries(counts),
        conditions: before.conditions,
      };
      const [status, reason] =
        ready >= next.spec.replicas - boundsOf(next).unavailable
          ? ['True', 'MinimumReplicasAvailable']
          : ['False', 'MinimumReplicasUnavailable'];
      setCondition(next, { type: 'Available', status, reason }, clock.wallMs());
      const progress = progressOf(next, before, clock.wallMs());
      if (progress !== null) this.#setProgress(next, progress);
    });
  }
}

/** Returns whether the progress deadline of a rollout has passed without being reported. */
export const isOverdue = (deployment: ModelObject, nowMs: number): boolean => {
  const { status, reason, lastUpdateTime } = conditionOf(deployment, 'Progressing') ?? {};
  if (status !== 'True' || reason === 'NewReplicaSetAvailable') return false;
  const seconds = deployment.spec.progressDeadlineSeconds ?? 600;
  return nowMs > Date.parse(lastUpdateTime) + 1_000 * seconds;
};

/** The new reason of the condition Progressing; `null`: it stays as it is. */
const progressOf = (deployment: ModelObject, before: Json, nowMs: number): string | null => {
  const figures = ({ replicas = 0, updatedReplicas = 0, availableReplicas = 0 }: Json) => ({
    old: replicas - updatedReplicas,
    updated: updatedReplicas,
    ready: availableReplicas,
  });
  const [was, is] = [figures(before), figures(deployment.status)];
  const wasComplete = conditionOf(deployment, 'Progressing')?.reason === 'NewReplicaSetAvailable';
  if (wasComplete && is.old === 0) return null;
  const { replicas } = deployment.spec;
  if (is.old === 0 && is.updated === replicas && is.ready === replicas)
    return 'NewReplicaSetAvailable';
  if (is.updated > was.updated || is.old < was.old || is.ready > was.ready)
    return 'ReplicaSetUpdated';
  return isOverdue(deployment, nowMs) ? 'ProgressDeadlineExceeded' : null;
};

/** Takes the next step of a Deployment whose template has this hash, and writes its status. */
export const syncDeployment = (api: Api, deployment: ModelObject, hash: string): void =>
  new Pass(api, deployment, hash).run();
