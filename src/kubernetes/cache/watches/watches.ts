// SPDX-License-Identifier: Apache-2.0
/** The reflectors of everything that the loop watches, and what the loop reads of them. */

import { type ShardIdentity, shardFor } from '../../../base/domain/cluster/shards.ts';
import { isPlatformIncident } from '../../../base/domain/evidence/platform.ts';
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import type { ObjectMeta } from '../../client/resource.ts';
import type { Transport } from '../../client/transport/transport.ts';
import { textsAt } from '../../objects/raw-json.ts';
import { ClusterIndex } from '../cluster-index.ts';
import type { Neighbours, WatchedChange } from '../cluster-state.ts';
import {
  APPROVALS,
  CLUSTER_POLICIES,
  type ClusterState,
  LOGGED,
  OPTIONAL,
  WATCHED,
  type WatchedResource,
} from '../cluster-state.ts';
import { CollectionWatches, type CollectionWatchesOptions } from './collection-watches.ts';
import { NamespaceGate } from './namespace-gate.ts';
import type { OptionalWatch } from './optional-watch.ts';

/** Neighbours of a target may have been seen this long ago, in ms. */
const MAX_AGE_MS = 5_000;

/** Options of the watches. */
export interface WatchesOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Log;
  /** Namespaces to watch; empty: all. */
  readonly namespaces: readonly string[];
  readonly operatorNamespace: string;
  /** With one, no namespace is watched before it is added. */
  readonly shard?: ShardIdentity | undefined;
}

/** Called when an object changes; `isRelevant` is false when no field changed that the loop reads. */
type Listener = (
  resource: WatchedResource,
  change: WatchedChange & { readonly isRelevant: boolean },
) => void;

/** A namespace that a shard has added. */
interface Added {
  /** Resolves when its first lists are in, or it was removed before. */
  readonly listed: Promise<void>;
  readonly others: readonly OptionalWatch[];
}

/** Starts, reads and stops the reflectors. */
export class Watches {
  readonly #options: WatchesOptions;
  readonly #listeners = new Set<Listener>();
  readonly #index: ClusterIndex;
  /** Namespaces, Nodes, and ClusterHealingPolicies unless only the namespaces of a fixed list are watched. */
  readonly #clusterScoped: CollectionWatches;
  /** The Incidents of the platform, if the operator's own namespace may not be among the watched ones. */
  readonly #shared: CollectionWatches | undefined;
  /** By namespace; empty: all. */
  readonly #places = new Map<string, CollectionWatches>();
  readonly #added = new Map<string, Added>();
  #shown: ReadonlySet<string> = new Set();
  #alongside: (namespace: string) => readonly OptionalWatch[] = () => [];

  constructor(options: WatchesOptions) {
    const { namespaces, shard } = options;
    this.#options = options;
    this.#index = new ClusterIndex(options.operatorNamespace, {
      nowMs: () => options.clock.wallMs(),
      watchedSince: (resource, namespace) => {
        const place =
          namespace === ''
            ? this.#clusterScoped
            : (this.#places.get(namespace) ?? this.#places.get(''));
        return place?.watchedSince(resource as WatchedResource) ?? null;
      },
    });
    this.#clusterScoped = this.#collections({
      namespace: '',
      required: WATCHED.filter(({ namespaced }) => !namespaced),
      optional: [...(namespaces.length > 0 ? [] : OPTIONAL), ...LOGGED].filter(
        ({ namespaced }) => !namespaced,
      ),
    });
    if (shard || (namespaces.length > 0 && !namespaces.includes(options.operatorNamespace)))
      this.#shared = this.#watchShared();
    if (shard) return;
    for (const namespace of namespaces.length > 0 ? namespaces : [''])
      this.#watch(namespace, namespaces.length > 1 ? new NamespaceGate() : undefined);
  }

  #watchShared(): CollectionWatches {
    const { operatorNamespace: namespace, shard } = this.#options;
    const optional = WATCHED.filter(({ resource }) => resource === 'incidents');
    return this.#collections({ namespace, required: [], optional }, (change) => {
      const isOwn =
        !shard || shardFor(textsAt(change.object, 'metadata', 'labels'), shard.all) === shard.name;
      if (this.#isShared(change)) this.#apply(isOwn ? change : { ...change, object: null });
    });
  }

  #isShared({ resource, namespace, name }: WatchedChange): boolean {
    return (
      this.#shared !== undefined &&
      resource === 'incidents' &&
      namespace === this.#options.operatorNamespace &&
      isPlatformIncident(name)
    );
  }

  #watch(namespace: string, gate: NamespaceGate | undefined): CollectionWatches {
    const place = this.#collections({
      namespace,
      gate,
      required: WATCHED.filter(({ namespaced }) => namespaced),
      // Healing does not wait for them: what decides is read live.
      optional: [...OPTIONAL, ...LOGGED].filter(({ namespaced }) => namespaced),
    });
    this.#places.set(namespace, place);
    return place;
  }

  #collections(
    what: Pick<CollectionWatchesOptions, 'namespace' | 'required' | 'optional' | 'gate'>,
    onChange = (change: WatchedChange): void => {
      if (!this.#isShared(change)) this.#apply(change);
    },
  ): CollectionWatches {
    const { transport, clock, log } = this.#options;
    return new CollectionWatches({
      ...what,
      transport,
      clock,
      log,
      onChange,
      onRegression: () => this.#relistAll(),
    });
  }

  #apply(change: WatchedChange): void {
    const { resource, name } = change;
    const { shard, operatorNamespace } = this.#options;
    // A ClusterHealingPolicy applies to every Namespace in the index. The operator's own holds the pause for all.
    const isHidden =
      shard && resource === 'namespaces' && name !== operatorNamespace && !this.#shown.has(name);
    const isRelevant = this.#index.apply(isHidden ? { ...change, object: null } : change);
    for (const listener of this.#listeners) listener(resource, { ...change, isRelevant });
  }

  #relistAll(): void {
    for (const { required } of [this.#clusterScoped, ...this.#places.values()])
      for (const each of required.values()) each.relist();
  }

  /**
   * Starts everything; resolves when the first lists of all that healing needs are in, but for namespaces that
   * are forbidden while another is not. Rejects only when stopped before.
   */
  async start(): Promise<void> {
    const clusterScoped = this.#clusterScoped.start();
    const synced = [...this.#places.values()].map((place) => ({
      gate: place.gate,
      done: place.start().then(() => place.gate?.open()),
    }));
    const gated = synced.flatMap(({ gate, done }) => (gate === undefined ? [] : [done]));
    if (this.#clusterPolicies === undefined) {
      this.#options.log.info('ClusterHealingPolicy has no effect', {
        reason: 'this operator watches only the namespaces that it was given (watchNamespaces)',
      });
    }
    await Promise.all([
      clusterScoped,
      this.#shared?.start(),
      ...synced.map(({ gate, done }) =>
        gate === undefined ? done : Promise.race([done, gate.forbidden]),
      ),
      gated.length === 0 ? undefined : Promise.race(gated),
      this.#clusterPolicies?.settled,
    ]);
  }

  get #clusterPolicies(): OptionalWatch | undefined {
    return this.#clusterScoped.optional.get(CLUSTER_POLICIES.resource);
  }

  /** Names further watches that start and stop with each namespace that is added. */
  alongside(create: (namespace: string) => readonly OptionalWatch[]): void {
    this.#alongside = create;
  }

  /** Starts watching a namespace of a shard. The loop sees nothing of it before `show`. */
  add(namespace: string): void {
    const place = this.#watch(namespace, new NamespaceGate());
    const others = this.#alongside(namespace);
    this.#added.set(namespace, { listed: place.start().catch(() => undefined), others });
    for (const each of others) void each.start();
  }

  /** Lets the loop see an added namespace once it is listed. Resolves then, or when a list is forbidden. */
  async show(namespace: string): Promise<void> {
    const [added, gate] = [this.#added.get(namespace), this.#places.get(namespace)?.gate];
    const shown = added?.listed.then(() => {
      if (this.#added.get(namespace) !== added) return;
      this.#setShown(namespace, true);
      gate?.open();
    });
    await Promise.race([shown, gate?.forbidden]);
  }

  /** Stops watching an added namespace, and drops all its objects at once. */
  remove(namespace: string): void {
    const place = this.#places.get(namespace);
    void place?.stop();
    for (const each of this.#added.get(namespace)?.others ?? []) void each.stop();
    this.#places.delete(namespace);
    this.#added.delete(namespace);
    if (!this.#shown.has(namespace)) return;
    this.#setShown(namespace, false);
    place?.withdraw();
  }

  /** The added namespaces that the loop sees; the same set until they change. */
  shown(): ReadonlySet<string> {
    return this.#shown;
  }

  #setShown(name: string, isShown: boolean): void {
    const shown = new Set(this.#shown);
    if (isShown) shown.add(name);
    else shown.delete(name);
    this.#shown = shown;
    const object = this.#clusterScoped.required.get('namespaces')?.cache.get(name) ?? null;
    this.#apply({ resource: 'namespaces', namespace: '', name, object });
  }

  /** The metadata of every Namespace of the cluster, also of those that are not watched. */
  allNamespaces(): readonly ObjectMeta[] {
    const all = this.#clusterScoped.required.get('namespaces')?.cache.list() ?? [];
    return all.map(({ metadata }) => metadata);
  }

  /** The collections that healing needs and whose first list is not in yet. */
  missing(): readonly string[] {
    // A namespace that moves to a shard must not make its pods unready.
    const places = this.#options.shard ? [] : [...this.#places.values()];
    const isAnyOpen = places.some(({ gate }) => gate?.state === 'open');
    const awaited = places.filter(({ gate }) => !(isAnyOpen && gate?.state === 'forbidden'));
    const unlisted = new Set([this.#clusterScoped, ...awaited].flatMap((each) => each.missing()));
    const missing = WATCHED.map(({ resource }) => resource).filter((each) => unlisted.has(each));
    const isClear = this.#clusterPolicies?.isSettled !== false;
    return isClear ? missing : [...missing, CLUSTER_POLICIES.resource];
  }

  /** What was seen, as the loop reads it. */
  get state(): ClusterState {
    return this.#index;
  }

  /** Calls back at every change; returns what removes it again. */
  onChange(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Resolves when a pod of a workload changes, or when the signal aborts. */
  podsChanged(workloadUid: string, signal: AbortSignal): Promise<void> {
    const before = this.#index.podsOf(workloadUid);
    return this.#next(signal, (resource, { isRelevant }) => {
      if (resource !== 'pods' || !isRelevant) return false;
      const now = this.#index.podsOf(workloadUid);
      return now.length !== before.length || now.some((pod, index) => pod !== before[index]);
    });
  }

  /** Resolves at the next change of an approval of the namespace, or when the signal aborts. */
  approvalsChanged(namespace: string, signal: AbortSignal): Promise<void> {
    return this.#next(
      signal,
      (resource, change) => resource === APPROVALS.resource && change.namespace === namespace,
    );
  }

  #next(signal: AbortSignal, isAwaited: (...args: Parameters<Listener>) => boolean): Promise<void> {
    return new Promise((resolve) => {
      const finish = (): void => {
        remove();
        signal.removeEventListener('abort', finish);
        resolve();
      };
      const remove = this.onChange((resource, change) => {
        if (isAwaited(resource, change)) finish();
      });
      signal.addEventListener('abort', finish);
      if (signal.aborted) finish();
    });
  }

  /** How many ms old the pods of a namespace are at most; `null`: more than `maxAgeMs`, for all that can be proven. */
  async podsAge(namespace: string, maxAgeMs: number): Promise<number | null> {
    const place = this.#places.get(namespace) ?? this.#places.get('');
    if ((place?.gate?.state ?? 'open') !== 'open') return null;
    return (await place?.required.get('pods')?.age(maxAgeMs)) ?? null;
  }

  /** Gives the pods of a namespace as they were a few seconds ago at most; `null`: that cannot be proven. */
  async neighbours(namespace: string): Promise<Neighbours | null> {
    const ageMs = await this.podsAge(namespace, MAX_AGE_MS);
    if (ageMs === null) return null;
    return {
      observedAtMs: this.#options.clock.wallMs() - ageMs,
      podsOf: (uid) => this.#index.podsOf(uid),
    };
  }

  /** Stops everything. */
  async stop(): Promise<void> {
    const others = [...this.#added.values()].flatMap((each) => each.others);
    this.#added.clear();
    const all = [this.#clusterScoped, this.#shared, ...this.#places.values(), ...others];
    await Promise.all(all.map((each) => each?.stop()));
  }
}
