// SPDX-License-Identifier: Apache-2.0
/**
 * The log of changes. Watches and polls show it each version of an object; it keeps a snapshot of the newest, and an
 * entry for each difference. Which workloads an entry reaches is decided when it is read, because at the start the
 * objects arrive in any order.
 */

import type { WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import type { ServiceFacts } from '../../../base/domain/cluster/entity.ts';
import {
  CHANGE_KINDS,
  type ChangeKind,
  isHomeostatChange,
  MOUNT_DELAY_MS,
  type ObjectName,
  type ObservedChange,
  OVERWRITE_MS,
  type WorkloadChange,
} from '../../../base/domain/diagnosis/change.ts';
import { belongsToRelease } from '../../../base/domain/diagnosis/deploy.ts';
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { ADAPTERS } from '../../objects/changes/adapters.ts';
import {
  changesBetween,
  fieldsDigest,
  isRelabeled,
  type ScopedChange,
  type Snapshot,
  snapshotOf,
  templateIn,
} from '../../objects/changes/snapshot.ts';
import { configMapsOf, usesOf } from '../../objects/configuration.ts';
import type { ObservedPod } from '../../objects/pod-facts.ts';
import { Entries, type Entry } from './entries.ts';
import { OwnRollbacks } from './own-rollbacks.ts';
import { type Consumer, keyOf, REACHES, type Reached, startsSince, usesOfChange } from './reach.ts';
import { inContext } from './secret-changes.ts';
import { SeenJobs } from './seen-jobs.ts';

/** How the objects are observed. */
export interface Observation {
  nowMs(): UnixMs;
  /** Since when every change of a resource has been seen; `null`: it is not watched now. */
  watchedSince(resource: string, namespace: string): UnixMs | null;
}

/** What the log reads of the cache. */
interface Objects {
  hasNamespace(name: string): boolean;
  workload(name: ObjectName): WorkloadFacts | undefined;
  allWorkloads(namespace: string): readonly WorkloadFacts[];
  service(namespace: string, name: string): ServiceFacts | undefined;
  podsOf(workloadUid: string): readonly ObservedPod[];
}

/** The uid is needed only for a kind that is not watched, such as a Job. */
type Workload = ObjectName & { readonly uid?: string | undefined };

interface Remembered {
  /** By kind and name. */
  readonly snapshots: Map<string, Snapshot>;
  /** The first and the last read of each ConfigMap. */
  readonly reads: Map<string, readonly [UnixMs, UnixMs]>;
  /** When an object last got the labels of another version. */
  relabeledMs?: UnixMs;
}

/** If all containers are this much newer than an edit when it is found, earlier ones have probably read it too. */
const FIRST_START_MS = 300_000;
/** The clock of the API server may be ahead. */
const SKEW_MS = 5_000;
/** A ConfigMap is read about this often. */
const POLL_MS = 60_000;
const MAX_READERS = 64;
/** A cluster is complete without kube-state-metrics, and no check relies on the absence of these changes. */
const NEVER_MISSED: readonly ChangeKind[] = ['Autoscaler', 'Settings', 'Secret', 'Release'];

/** Containers read these when they start, which may be long after a change. */
const isLoaded = (kind: ChangeKind): boolean => kind === 'ConfigMap' || kind === 'Secret';

export class ChangeLog {
  readonly jobs = new SeenJobs();
  readonly #objects: Objects;
  readonly #observation: Observation;
  readonly #entries = new Entries();
  readonly #ownRollbacks = new OwnRollbacks();
  readonly #namespaces = new Map<string, Remembered>();

  constructor(objects: Objects, observation: Observation) {
    this.#objects = objects;
    this.#observation = observation;
  }

  /** Takes the present version of an object; `null`: there is none. */
  see(resource: string, namespace: string, name: string, raw: object | null): void {
    if (resource === 'healingactions') this.#ownRollbacks.see(namespace, name, raw);
    if (resource === 'jobs') this.#seeJob(namespace, name, raw);
    const [kind] = ADAPTERS.get(resource) ?? [];
    // The objects of a namespace that has left this shard vanish without being deleted.
    const hasLeft = raw === null && namespace !== '' && !this.#objects.hasNamespace(namespace);
    if (kind === undefined || hasLeft) return;
    const remembered = this.#namespaces.getOrInsert(namespace, {
      snapshots: new Map(),
      reads: new Map(),
    });
    const { snapshots, reads } = remembered;
    const [object, atMs] = [{ kind, namespace, name }, this.#observation.nowMs()];
    const key = keyOf(object);
    const [firstMs = atMs, earliestMs] = reads.get(key) ?? [];
    if (kind === 'ConfigMap') reads.set(key, [firstMs, atMs]);
    const [known, now] = [snapshots.get(key), raw === null ? undefined : snapshotOf(resource, raw)];
    if (known === now) return;
    if (known && now && isRelabeled(known, now)) remembered.relabeledMs = atMs;
    if (now === undefined) snapshots.delete(key);
    else snapshots.set(key, now);
    this.#record(resource, object, [known, now], { atMs, earliestMs });
  }

  #seeJob(namespace: string, name: string, raw: object | null): void {
    if (raw === null) this.jobs.seeDeleted(namespace, name, this.#observation.nowMs());
    else this.jobs.see(namespace, raw);
  }

  #record(...[resource, object, [known, now], seen]: Parameters<typeof changesBetween>): void {
    const previous = known === undefined ? this.#newestOf(object) : undefined;
    const before = known ?? previous?.last;
    // A ConfigMap that is followed again shows its last write again.
    const loggedMs = before === undefined ? (previous?.change.atMs ?? -Infinity) : -Infinity;
    const last = now === undefined ? known : undefined;
    for (const { change, scopes } of changesBetween(resource, object, [before, now], seen)) {
      if (change.atMs <= loggedMs) continue;
      const replaced = before && fieldsDigest(resource, change.kind, before);
      const marked =
        before && now ? this.#withUndo(change, fieldsDigest(resource, change.kind, now)) : change;
      this.#entries.add({ change: marked, scopes, last, replaced });
    }
  }

  #withUndo(change: ObservedChange, version: string): ObservedChange {
    const entries = this.#entries
      .in(change.object.namespace)
      .filter(
        ({ change: { kind, object } }) =>
          kind === change.kind && keyOf(object) === keyOf(change.object),
      );
    const [earlier, last] = [entries.flatMap(({ replaced }) => replaced ?? []), entries.at(-1)];
    const isOverwrite =
      last?.replaced === version &&
      last.change.manager !== change.manager &&
      !isHomeostatChange(change) &&
      change.atMs - last.change.atMs <= OVERWRITE_MS;
    if (isOverwrite) return { ...change, isUndo: true, overwritesMs: last.change.atMs };
    return earlier.length === 0 ? change : { ...change, isUndo: earlier.includes(version) };
  }

  /** Takes a change that the telemetry of a workload shows, unless it has it. */
  report(workload: ObjectName, change: ObservedChange): void {
    const key = keyOf(workload);
    const newest = this.#newestOf(change.object, key)?.change.atMs ?? -Infinity;
    if (change.atMs > Math.max(newest, this.#entries.droppedMs(workload.namespace, change.kind)))
      this.#entries.add({ change, scopes: [{ workload: key }] });
  }

  /** Takes the Helm revisions and the changes of Secrets that a poll of kube-state-metrics has found, old or new. */
  seePolled(changes: readonly ObservedChange[]): void {
    for (const [namespace, own] of Map.groupBy(changes, ({ object }) => object.namespace)) {
      if (!this.#objects.hasNamespace(namespace)) continue;
      let consumers: readonly Consumer[] | undefined;
      for (const change of own) {
        if (this.#isKnown(change)) continue;
        consumers ??= this.consumers(namespace);
        if (change.kind === 'Secret') this.#seeSecret(change, consumers);
        // Flux stores revisions as Helm's CLI does, but those are not for `helm rollback`.
        else if (consumers.some((each) => belongsToRelease(each, change)))
          this.#entries.add({ change, scopes: [] });
      }
    }
  }

  /** Returns whether a polled change is in the log or was dropped from it. The entry of a Release is brought up to date. */
  #isKnown(change: ObservedChange): boolean {
    const { kind, object, atMs, earliestMs } = change;
    const entries = this.#entries
      .in(object.namespace)
      .filter((each) => keyOf(each.change.object) === keyOf(object));
    const same = entries.find((each) => each.change.atMs === atMs);
    if (same && kind === 'Release') same.change = change;
    const newest = entries.at(-1)?.change;
    // A Secret that is created again shows as an update too, whose entry may be dated by the scrape before.
    if (kind === 'Secret' && earliestMs === undefined && newest?.operation === 'Updated')
      return true;
    return atMs <= Math.max(newest?.atMs ?? 0, this.#entries.droppedMs(object.namespace, kind));
  }

  #seeSecret(seen: ObservedChange, consumers: readonly Consumer[]): void {
    const { namespace } = seen.object;
    const change = inContext(seen, {
      changes: this.in(namespace, 0),
      jobs: this.jobs.in(namespace),
      consumers,
      relabeledMs: this.#namespaces.get(namespace)?.relabeledMs ?? -Infinity,
    });
    if (change === undefined) return;
    this.#entries.add({ change, scopes: [] });
    for (const each of consumers)
      if (usesOfChange(change, each).length > 0) this.followStarts(each.workload.ref);
  }

  /** The changes of a namespace since a time, for `recall`. */
  saved(namespace: string, fromMs: UnixMs): readonly ScopedChange[] {
    return this.#entries
      .in(namespace)
      .flatMap(({ change, scopes }) => (change.atMs >= fromMs ? { change, scopes } : []));
  }

  /** Takes a change that another process has seen. */
  recall(saved: ScopedChange): void {
    this.#entries.insert(saved);
  }

  /**
   * Logs how an object differs from a version that another process has read, unless a known change explains that.
   * @returns false if the present version is not known yet
   */
  catchUp(
    resource: string,
    object: ObjectName,
    before: { readonly snapshot: Snapshot; readonly readMs: UnixMs; readonly savedMs: UnixMs },
  ): boolean {
    const { namespace } = object;
    const seenMs =
      object.kind === 'ConfigMap'
        ? this.#namespaces.get(namespace)?.reads.get(keyOf(object))?.[0]
        : this.#observation.watchedSince(resource, namespace);
    if (typeof seenMs !== 'number') return false;
    const earliestMs = Math.max(before.readMs, before.savedMs - POLL_MS);
    const unseen = { atMs: Math.max(seenMs, earliestMs), earliestMs };
    const known = this.in(namespace, before.readMs).filter(
      (each) => keyOf(each.object) === keyOf(object),
    );
    const versions = [before.snapshot, this.snapshot(object)] as const;
    for (const { change, scopes } of changesBetween(resource, object, versions, unseen)) {
      // A saved version may lack these fields, or the managers that tell a setting from a controller's note.
      if (change.kind === 'Settings') continue;
      // Removing a field leaves the time of an earlier write.
      const isDated = change.earliestMs === undefined && change.atMs > before.readMs - 1_000;
      const own = known.filter(({ kind }) => kind === change.kind);
      if (isDated && own.every(({ atMs }) => atMs <= change.atMs))
        this.#entries.insert({ change, scopes });
      else if (own.length === 0)
        this.#entries.insert({ change: { ...change, manager: '', ...unseen }, scopes });
    }
    return true;
  }

  /** Drops all that is known of a namespace: the next one of that name may be another tenant's. */
  forgetNamespace(namespace: string): void {
    this.#namespaces.delete(namespace);
    this.#entries.forget(namespace);
    this.jobs.forget(namespace);
  }

  /** Drops the snapshot of a ConfigMap that is no longer read. */
  forgetConfigMap(namespace: string, name: string): void {
    const { snapshots, reads } = this.#namespaces.get(namespace) ?? {};
    for (const each of [snapshots, reads]) each?.delete(keyOf({ kind: 'ConfigMap', name }));
  }

  /** Identifies the version of an object that was seen last; `undefined`: it is gone, or not followed. */
  snapshot(object: ObjectName): Snapshot | undefined {
    return this.#namespaces.get(object.namespace)?.snapshots.get(keyOf(object));
  }

  /** The HorizontalPodAutoscalers of a namespace, each with the workload that it scales as `Kind/name`. */
  autoscalers(namespace: string): readonly { name: string; workload: string | undefined }[] {
    return [...(this.#namespaces.get(namespace)?.snapshots ?? [])].flatMap(([key, snapshot]) => {
      const [kind, name = ''] = key.split('/');
      return kind === 'HorizontalPodAutoscaler'
        ? { name, workload: templateIn(snapshot).scope.workload }
        : [];
    });
  }

  /** The changes to the objects of a namespace since a time, whatever they reach. */
  in(namespace: string, fromMs: UnixMs): readonly ObservedChange[] {
    return this.#entries
      .in(namespace)
      .flatMap(({ change }) =>
        change.atMs >= fromMs ? this.#ownRollbacks.attributed(change) : [],
      );
  }

  /** The changes that reach a workload, and were made or took effect since a time; oldest first. */
  of(workload: Workload, fromMs: UnixMs): readonly WorkloadChange[] {
    const untilMs = this.#observation.nowMs() + SKEW_MS;
    const entries = [...this.#entries.in(workload.namespace), ...this.#entries.in('')].filter(
      ({ change: { kind, atMs } }) => atMs <= untilMs && (atMs >= fromMs || isLoaded(kind)),
    );
    if (entries.length === 0) return [];
    const reached = this.#reached(workload);
    return entries
      .filter((entry) => REACHES[entry.change.kind](entry, reached))
      .map((entry) => this.#ownRollbacks.attributed(this.#withEffect(entry, reached)))
      .filter(({ atMs, loadedMs = atMs }) => Math.max(atMs, loadedMs) >= fromMs)
      .sort((a, b) => a.atMs - b.atMs);
  }

  consumers(namespace: string): readonly Consumer[] {
    const templates = Map.groupBy(
      this.in(namespace, 0).filter(({ kind }) => kind === 'Template'),
      ({ object }) => keyOf(object),
    );
    return this.#objects.allWorkloads(namespace).map((workload) => {
      const { scope, origin } = templateIn(this.snapshot(workload.ref));
      const pods = this.#reached(workload.ref).pods.filter(({ facts }) => !facts.deleting);
      return {
        workload,
        pods,
        uses: usesOf([scope, ...pods]),
        origin: origin ?? undefined,
        addresses: scope.addresses ?? [],
        templates: templates.get(keyOf(workload.argo?.workloadRef ?? workload.ref)) ?? [],
      };
    });
  }

  /** Notes which edits of ConfigMaps and Secrets the containers of a workload have read. Later pods would not show when. */
  followStarts(workload: Workload): void {
    this.of(workload, Infinity);
  }

  /** The kinds of which a change that reaches a workload may be missing between two times. */
  unknown(workload: Workload, fromMs: UnixMs, toMs: UnixMs): readonly ChangeKind[] {
    return (Object.keys(CHANGE_KINDS) as ChangeKind[]).filter((kind) => {
      if (NEVER_MISSED.includes(kind)) return false;
      const namespace = kind === 'Node' ? '' : workload.namespace;
      if (this.#entries.droppedMs(namespace, kind) >= fromMs) return true;
      if (kind === 'ConfigMap') return !this.#wereRead(workload, fromMs, toMs);
      const isWorkloadChange = kind === 'Template' || kind === 'Replicas';
      const resources = [...ADAPTERS]
        .filter(([, [, ...adapters]]) => adapters.some((each) => each.kind === kind))
        .flatMap(([resource, [own]]) =>
          !isWorkloadChange || own === workload.kind ? resource : [],
        );
      // Flags are seen in telemetry, which is attributed from the time that pods are known.
      if (kind === 'Flag') resources.push('pods');
      const since = resources.map((each) => this.#observation.watchedSince(each, namespace));
      return since.length === 0 || since.some((ms) => ms === null || ms > fromMs);
    });
  }

  /** When each ConfigMap of a workload was last read. A request that was denied or failed is no read. */
  configMapReads(workload: Workload): readonly { name: string; readMs: UnixMs | null }[] {
    const reads = this.#namespaces.get(workload.namespace)?.reads;
    return configMapsOf(this.#reached(workload).pods).map((name) => ({
      name,
      readMs: reads?.get(keyOf({ kind: 'ConfigMap', name }))?.[1] ?? null,
    }));
  }

  #wereRead(workload: Workload, fromMs: UnixMs, toMs: UnixMs): boolean {
    const reads = this.#namespaces.get(workload.namespace)?.reads;
    return configMapsOf(this.#reached(workload).pods).every((name) => {
      const read = reads?.get(keyOf({ kind: 'ConfigMap', name }));
      return read !== undefined && read[0] <= fromMs && read[1] >= toMs;
    });
  }

  #newestOf({ kind, namespace, name }: ObjectName, workload?: string): Entry | undefined {
    return this.#entries
      .in(namespace)
      .findLast(
        ({ change: { object }, scopes }) =>
          object.name === name &&
          object.kind === kind &&
          (!workload || scopes[0]?.workload === workload),
      );
  }

  #reached(workload: Workload): Reached {
    const facts = this.#objects.workload(workload);
    const pods = this.#objects
      .podsOf(facts?.ref.uid ?? workload.uid ?? '')
      .filter((pod) => pod.facts.namespace === workload.namespace);
    return {
      workload,
      workloadRef: facts?.argo?.workloadRef,
      origin: templateIn(this.snapshot(workload)).origin ?? undefined,
      pods,
      labels: pods.length === 0 && facts ? [facts.podLabels] : pods.map((pod) => pod.facts.labels),
      uses: usesOf(pods),
      selectorOf: (name) => this.#objects.service(workload.namespace, name)?.selector,
    };
  }

  #withEffect(entry: Entry, reached: Reached): WorkloadChange {
    const { change } = entry;
    if (!isLoaded(change.kind)) return { ...change, effectiveMs: change.atMs };
    const loadedMs = this.#loadedMs(entry, reached);
    // The files of a deleted object stay as they are.
    const isUpdated =
      change.operation !== 'Deleted' && usesOfChange(change, reached).some((use) => use.isUpdated);
    return {
      ...change,
      ...(isUpdated
        ? { effectiveMs: change.atMs, lagMs: MOUNT_DELAY_MS }
        : { effectiveMs: loadedMs }),
      ...(loadedMs !== null && { loadedMs }),
    };
  }

  #loadedMs(entry: Entry, reached: Reached): UnixMs | null {
    const { change } = entry;
    entry.loadedMs ??= new Map();
    const known = entry.loadedMs.get(keyOf(reached.workload));
    if (typeof known === 'number') return known;
    const starts = startsSince(change, reached);
    const firstMs = Math.min(...starts.filter((ms) => ms !== null));
    const isFirst =
      known === null || starts.includes(null) || firstMs - change.atMs <= FIRST_START_MS;
    const loadedMs = firstMs === Infinity ? null : isFirst ? firstMs : change.atMs;
    setNewest(entry.loadedMs, keyOf(reached.workload), loadedMs, MAX_READERS);
    return loadedMs;
  }
}
