// SPDX-License-Identifier: Apache-2.0
//
// Store: what we last heard of one collection. It answers: which objects are there, as of when? It never
// goes back in time: an older version of an object is dropped and counted, whoever brings it.
import { setNewest } from '../../../base/domain/runtime/bounded-cache.ts';
import { sharingParts } from '../../../base/domain/runtime/shared-parts.ts';
import { type KubeObject, objectKey } from '../resource.ts';
import { isOlder, newerResourceVersion } from '../resource-version.ts';

/** One change of a collection. A replaced object (same name, other uid) is a `deleted` and an `added`. */
export type StoreChange<T extends KubeObject = KubeObject> =
  | { readonly type: 'added'; readonly key: string; readonly object: T; readonly initial: boolean }
  | {
      readonly type: 'updated';
      readonly key: string;
      readonly object: T;
      readonly old: T;
    }
  /** `object` is the last state known; the final one when the server sent it. */
  | { readonly type: 'deleted'; readonly key: string; readonly object: T };

/** Read side of a store: all that a reconcile may see. */
export interface ObjectCache<T extends KubeObject = KubeObject> {
  readonly size: number;
  get(key: string): T | undefined;
  list(namespace?: string): readonly T[];
}

/** What a store is made of. */
export interface StoreOptions<T extends KubeObject> {
  /** Drops what nobody reads, before an object is stored. `metadata.managedFields` goes afterwards in any case. */
  readonly trim?: ((object: T) => T) | undefined;
}

/** Deletions remembered, so that a late event does not bring an object back. The oldest go first. */
const MAX_TOMBSTONES = 65_536;

const versionOf = (object: KubeObject): string => object.metadata.resourceVersion ?? '';

function withoutManagedFields<T extends KubeObject>(object: T): T {
  if (object.metadata.managedFields === undefined) return object;
  const { managedFields: _dropped, ...metadata } = object.metadata;
  return { ...object, metadata };
}

/** Keeps one collection; every method returns what changed, in order, and calls nobody. */
export class ObjectStore<T extends KubeObject = KubeObject> implements ObjectCache<T> {
  readonly #objects = new Map<string, T>();
  readonly #tombstones = new Map<string, string>();
  /** Keys of objects from before a restore of etcd: their versions compare with nothing. */
  readonly #unordered = new Set<string>();
  readonly #keysByNamespace = new Map<string, Set<string>>();
  readonly #trim: (object: T) => T;
  /** Replicas come one after the other, and have most in common. */
  #lastAdded: T | undefined;

  constructor(options: StoreOptions<T> = {}) {
    const { trim } = options;
    this.#trim = (object) => withoutManagedFields(trim === undefined ? object : trim(object));
  }

  get size(): number {
    return this.#objects.size;
  }

  /** Keys of all objects, as of now. */
  keys(): readonly string[] {
    return [...this.#objects.keys()];
  }

  get(key: string): T | undefined {
    return this.#objects.get(key);
  }

  list(namespace?: string): readonly T[] {
    if (namespace === undefined) return [...this.#objects.values()];
    const found: T[] = [];
    for (const key of this.#keysByNamespace.get(namespace) ?? []) {
      const object = this.#objects.get(key);
      if (object !== undefined) found.push(object);
    }
    return found;
  }

  /**
   * Trims an object ahead of `put`, for callers that collect a list first: what is collected is then as
   * small as what will be stored.
   */
  prepare(object: KubeObject): T {
    return this.#trim(object as T);
  }

  /** Takes an ADDED or MODIFIED object. */
  put(object: KubeObject, initial = false): StoreChange<T>[] {
    const next = this.prepare(object);
    const key = objectKey(next.metadata);
    const current = this.#objects.get(key);
    if (this.#isStale(key, current, versionOf(next))) return [];
    if (current !== undefined && current.metadata.uid === next.metadata.uid) {
      if (this.#knownVersion(key, current) === versionOf(next)) return [];
      const shared = sharingParts(current, next);
      this.#replaceAt(key, current, shared);
      return [{ type: 'updated', key, object: shared, old: current }];
    }
    this.#lastAdded = sharingParts(this.#lastAdded, next);
    this.#replaceAt(key, current, this.#lastAdded);
    const added: StoreChange<T> = { type: 'added', key, object: this.#lastAdded, initial };
    return current === undefined ? [added] : [{ type: 'deleted', key, object: current }, added];
  }

  /**
   * Takes a DELETED object. It removes the life that it names, and any life older than that: one name has
   * one life at a time.
   */
  remove(object: KubeObject): StoreChange<T>[] {
    const last = this.prepare(object);
    const key = objectKey(last.metadata);
    const current = this.#objects.get(key);
    const sameLife = current?.metadata.uid === last.metadata.uid;
    if (
      current !== undefined &&
      !sameLife &&
      !isOlder(this.#knownVersion(key, current), versionOf(last))
    ) {
      return [];
    }
    this.#replaceAt(key, current, undefined);
    this.#bury(key, versionOf(last));
    if (current === undefined) return [];
    return [{ type: 'deleted', key, object: sameLife ? last : current }];
  }

  /**
   * Takes away an object that a list of `listVersion` did not have, unless it is newer than the list.
   */
  vanish(key: string, listVersion: string): StoreChange<T>[] {
    const current = this.#objects.get(key);
    if (current === undefined || isOlder(listVersion, this.#knownVersion(key, current))) {
      return [];
    }
    this.#replaceAt(key, current, undefined);
    this.#bury(key, listVersion);
    return [{ type: 'deleted', key, object: current }];
  }

  /** Forgets deletions up to a list that is applied in full: older lists cannot come any more. */
  forgetDeletions(upTo: string): void {
    for (const [key, version] of this.#tombstones) {
      if (!isOlder(upTo, version)) this.#tombstones.delete(key);
    }
  }

  /**
   * Forgets the order of versions: after a restore of etcd they start again lower. Objects stay until the
   * next list replaces them.
   */
  forgetVersions(): void {
    this.#tombstones.clear();
    for (const key of this.#objects.keys()) this.#unordered.add(key);
  }

  /** Version of what is here, for comparing; empty, which is unordered, when versions started anew since. */
  #knownVersion(key: string, current: T): string {
    return this.#unordered.has(key) ? '' : versionOf(current);
  }

  #isStale(key: string, current: T | undefined, version: string): boolean {
    const known =
      current === undefined ? this.#tombstones.get(key) : this.#knownVersion(key, current);
    return known !== undefined && isOlder(version, known);
  }

  #bury(key: string, version: string): void {
    const known = this.#tombstones.get(key) ?? '';
    setNewest(this.#tombstones, key, newerResourceVersion(known, version), MAX_TOMBSTONES);
  }

  #replaceAt(key: string, current: T | undefined, next: T | undefined): void {
    this.#unordered.delete(key);
    if (next === undefined) {
      this.#objects.delete(key);
      this.#leaveNamespace(key, current);
      return;
    }
    this.#objects.set(key, next);
    this.#tombstones.delete(key);
    if (current === undefined) this.#joinNamespace(key, next);
  }

  #joinNamespace(key: string, object: T): void {
    const { namespace } = object.metadata;
    if (namespace === undefined) return;
    this.#keysByNamespace.getOrInsert(namespace, new Set()).add(key);
  }

  #leaveNamespace(key: string, object: T | undefined): void {
    const namespace = object?.metadata.namespace;
    if (namespace === undefined) return;
    const keys = this.#keysByNamespace.get(namespace);
    keys?.delete(key);
    if (keys?.size === 0) this.#keysByNamespace.delete(namespace);
  }
}
