// SPDX-License-Identifier: Apache-2.0
/**
 * Saves what is needed to undo a recent deploy in the operator's Secret, and loads it in the next leader: the changes
 * of each namespace, and the healthy versions. Memory is not enough, because a bad deploy can overload the API server,
 * so that both replicas lose the Lease and exit just when a revert is needed.
 *
 * Each namespace has one entry in the Secret. An entry is "displaced" when another write deletes it to make space.
 */

import { isActingMode } from '../../../../../api/healing-policy.ts';
import { isEdit, type ObservedChange } from '../../../../../base/domain/diagnosis/change.ts';
import type { SeenJob } from '../../../../../base/domain/diagnosis/migration.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import type { Task } from '../../../../../base/domain/runtime/tasks.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import type { WatchedPolicy } from '../../../../../kubernetes/cache/targets.ts';
import type { ScopedChange } from '../../../../../kubernetes/objects/changes/snapshot.ts';
import type { HealingPorts } from '../../../ports.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { type HealthyVersions, type KnownVersions, revertStepOf } from './healthy-versions.ts';
import { historyShare, MAX_JSON_BYTES, packed, type Stored } from './secret-shares.ts';
import { DEPLOYS, KEPT_MS, type StoreOptions, ValueStore } from './value-store.ts';

/** How long an edit is kept once its new version looks healthy too: a fault may show long after its change. */
const RECENT_MS = 3_600_000;
/** The other parts of a deploy, such as new objects, may be this much older than its first edit. */
const BEFORE_FIRST_EDIT_MS = 300_000;
/** The pause after each result of `#sync`, and (`check`) between two checks for displaced entries. */
const PAUSE_MS = { idle: 1_000, written: 3_000, failed: 10_000, check: 60_000 } as const;
/** The most namespaces in one write, since compressing blocks the thread that renews the Lease. */
const MAX_NAMESPACES = 16;

type Ports = Pick<HealingPorts, 'state' | 'cluster' | 'clock' | 'leadership' | 'log'>;

interface Saved extends Stored {
  /** A later namespace of the same name may belong to another tenant. */
  readonly namespaceUid: string | undefined;
  readonly changes: readonly ScopedChange[];
  /** A hook Job that has migrated data may be gone when the fault shows. */
  readonly jobs?: readonly SeenJob[];
  readonly objects: readonly KnownVersions[];
}

/** An edit of an object that has a healthy version from before it. */
interface RecentEdit {
  /** The edited object, as `Kind/name`. */
  readonly key: string;
  readonly atMs: UnixMs;
  readonly expiresMs: UnixMs;
}

/**
 * Whether an autoscaler made a scaling. These are not saved, since they would cause a write every few seconds. A
 * scaling to zero always is, because a revert may have to undo it.
 */
const isAutoscaling = ({ kind, fields, manager }: ObservedChange): boolean =>
  kind === 'Replicas' &&
  fields[0]?.to !== '0' &&
  // No manager, as after a write to `scale`; the HorizontalPodAutoscaler's controller; KEDA; or any other scaler.
  /^$|^kube-controller-manager$|keda|scaler/.test(manager);

/**
 * Drops objects from the end until the entry fits, both before and after compression; `undefined` if not even one does.
 * A revert that needs a dropped object is refused.
 */
const trimmedToFit = (saved: Saved, maxBytes: number): Saved | undefined => {
  let jsonBytes = 0;
  const objects = saved.objects.filter(({ versions }) => {
    for (const { manifest } of versions) jsonBytes += manifest.length;
    return jsonBytes <= MAX_JSON_BYTES;
  });
  // The compressed size cannot be predicted, so each attempt drops a quarter of the objects.
  for (let count = objects.length; count > 0; count = Math.floor(0.75 * count)) {
    const shorter = { ...saved, objects: objects.slice(0, count) };
    if ((packed(shorter)?.length ?? Infinity) <= maxBytes) return shorter;
  }
  return undefined;
};

export class SavedDeploys {
  readonly #ports: Ports;
  readonly #options: StoreOptions;
  readonly #versions: HealthyVersions;
  /** For each namespace whose entry was loaded: the digest of what was last saved. */
  readonly #savedFor = new Map<string, string>();
  /** When `#sync` runs next. */
  #dueMs = -Infinity;
  /** When `#sync` next checks for displaced entries. */
  #checkMs = -Infinity;

  constructor(ports: Ports, options: StoreOptions, versions: HealthyVersions) {
    this.#ports = ports;
    this.#options = options;
    this.#versions = versions;
  }

  /** Only the leader runs these tasks, so a standby loads the entries when it takes over. */
  tasks(watched: readonly WatchedPolicy[]): readonly Task[] {
    const { clock, leadership } = this.#ports;
    if (clock.monoMs() < this.#dueMs) return [];
    const run = async (): Promise<void> => {
      const namespaces = new Set(
        watched
          .filter(({ policy }) => isActingMode(policy.spec.mode) && revertStepOf(policy))
          .map(({ policy }) => policy.metadata.namespace)
          .filter((each) => leadership.epoch(each) !== null),
      );
      for (const each of this.#savedFor.keys())
        if (!namespaces.has(each)) this.#savedFor.delete(each);
      const result = await this.#sync([...namespaces]);
      this.#dueMs = clock.monoMs() + PAUSE_MS[result];
    };
    return [{ namespace: this.#options.operatorNamespace, run }];
  }

  /** Loads the entries of new namespaces, and saves those that are outdated or were displaced. */
  async #sync(namespaces: readonly string[]): Promise<keyof typeof PAUSE_MS> {
    const { clock } = this.#ports;
    const isOutdated = (namespace: string): boolean =>
      this.#savedFor.get(namespace) !== this.#digest(namespace, this.#recentEdits(namespace));
    const hasEdits = (namespace: string): boolean => this.#recentEdits(namespace).length > 0;
    const isCheckDue = clock.monoMs() >= this.#checkMs;
    if (isCheckDue) this.#checkMs = clock.monoMs() + PAUSE_MS.check;
    // The Secret is read only if there may be work. A namespace that was never loaded has no digest, so it is outdated.
    if (!namespaces.some((each) => isOutdated(each) || (isCheckDue && hasEdits(each))))
      return 'idle';
    const read = await ValueStore.require(this.#ports, this.#options);
    if (read.kind === 'unknown') return 'failed';
    const store = read.value;
    // Load before saving, or this process would overwrite what the previous leader knew.
    for (const each of namespaces) if (!this.#savedFor.has(each)) this.#load(store, each);
    const isDisplaced = (namespace: string): boolean =>
      isCheckDue && hasEdits(namespace) && !store.entry({ namespace, name: DEPLOYS });
    const due = new Set([...namespaces.filter(isOutdated), ...namespaces.filter(isDisplaced)]);
    return due.size === 0 ? 'idle' : this.#save(store, [...due].slice(0, MAX_NAMESPACES));
  }

  /**
   * Adopts the saved changes and versions of a namespace, unless they have expired or are from a former namespace of
   * that name.
   */
  #load(store: ValueStore, namespace: string): void {
    const { state, clock } = this.#ports;
    // Marks the namespace as loaded. `[]` is the digest of no edits, so nothing is written until there is one.
    this.#savedFor.set(namespace, '[]');
    const saved = store.entry<Saved>({ namespace, name: DEPLOYS }) ?? {};
    const { changes = [], objects = [], storedMs = 0, expiresMs = 0 } = saved;
    if (expiresMs <= clock.wallMs() || saved.namespaceUid !== state.namespace(namespace)?.uid)
      return;
    for (const each of changes) state.changes.recall(each);
    state.changes.jobs.recall(namespace, saved.jobs ?? [], clock.wallMs());
    this.#versions.recall(namespace, objects, storedMs);
  }

  async #save(store: ValueStore, namespaces: readonly string[]): Promise<'written' | 'failed'> {
    const share = historyShare(store.slots(), namespaces);
    const updates = namespaces.map((namespace) => {
      const edits = this.#recentEdits(namespace);
      // An entry of `undefined` deletes what was saved for the namespace.
      const entry =
        edits.length > 0 ? trimmedToFit(this.#entryOf(namespace, edits), share) : undefined;
      if (edits.some(({ key }) => !entry?.objects.some(({ object }) => keyOf(object) === key)))
        this.#ports.log.warn(
          "the previous values of a deploy exceed the namespace's share of the Secret, so some would not survive a restart",
          { entity: namespace },
        );
      return { namespace, name: DEPLOYS, entry, digest: this.#digest(namespace, edits) };
    });
    const failure = await store.update(updates);
    // A conflict gets the short pause of a write, and is then retried.
    if (failure !== null) return failure.isConflict ? 'written' : 'failed';
    for (const { namespace, digest } of updates) this.#savedFor.set(namespace, digest);
    return 'written';
  }

  /**
   * Returns a text that changes whenever the entry has to be saved again. It covers the edits, and the Jobs that
   * followed them. A Job counts only by its images, so that the many Jobs of a work queue cause one write.
   */
  #digest(namespace: string, edits: readonly RecentEdit[]): string {
    const images = this.#ports.state.changes.jobs
      .in(namespace)
      .filter(
        ({ createdMs }) =>
          edits.length > 0 && edits.every(({ atMs }) => createdMs >= atMs - ROUNDING_MS),
      )
      .flatMap((job) => job.images);
    return JSON.stringify([...edits, ...new Set(images.sort())]);
  }

  #recentEdits(namespace: string): readonly RecentEdit[] {
    const { state, clock } = this.#ports;
    const nowMs = clock.wallMs();
    return state.changes
      .in(namespace, nowMs - KEPT_MS)
      .filter((each) => isEdit(each) && !isAutoscaling(each))
      .filter(({ object, atMs }) => this.#versions.before(object, atMs))
      .map(({ object, atMs }) => ({
        key: keyOf(object),
        atMs,
        // A healthy version that was read after the edit means that the edit looks sound, so it expires sooner.
        expiresMs: atMs + (this.#versions.lastReadMs(object) > atMs ? RECENT_MS : KEPT_MS),
      }))
      .filter(({ expiresMs }) => expiresMs > nowMs);
  }

  /**
   * Edited objects come first, since `trimmedToFit` drops from the end. Unchanged objects are saved too: the deploy
   * may be about to change them, or may have done so since they were polled.
   */
  #entryOf(namespace: string, edits: readonly RecentEdit[]): Saved {
    const { state, clock } = this.#ports;
    const editedMs = new Map(edits.map(({ key, atMs }) => [key, atMs]));
    const editedMsOf = ({ object }: KnownVersions): number => editedMs.get(keyOf(object)) ?? 0;
    const objects = this.#versions
      .in(namespace)
      // `editedMsOf` is 0 for an unedited object. That is saved only if it still exists, and only with its last
      // version.
      .filter((each) => editedMsOf(each) > 0 || state.changes.snapshot(each.object) !== undefined)
      .map((each) => (editedMsOf(each) > 0 ? each : { ...each, versions: each.versions.slice(-1) }))
      .sort((a, b) => editedMsOf(b) - editedMsOf(a));
    return {
      storedMs: clock.wallMs(),
      expiresMs: Math.max(...edits.map(({ expiresMs }) => expiresMs)),
      namespaceUid: state.namespace(namespace)?.uid,
      changes: state.changes.saved(
        namespace,
        Math.min(...edits.map(({ atMs }) => atMs)) - BEFORE_FIRST_EDIT_MS,
      ),
      jobs: state.changes.jobs.in(namespace),
      objects,
    };
  }
}
