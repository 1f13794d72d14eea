// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers the versions of a workload and of the objects that it uses with which it was healthy. A revert
 * returns to these versions.
 *
 * The change log has no values, so once a version has been healthy for `revert.healthyFor`, it is read from the API
 * server. Every replica of the operator keeps the versions in memory, and `SavedDeploys` stores them across restarts.
 */

import { actionOf, type HealingPolicy } from '../../../../../api/healing-policy.ts';
import type { WorkloadFacts } from '../../../../../base/domain/actions/healing.ts';
import type { HealthyVersion } from '../../../../../base/domain/actions/revert.ts';
import { selectorMatches } from '../../../../../base/domain/cluster/label-selector.ts';
import { HPA, isRestorable } from '../../../../../base/domain/cluster/restorable-kinds.ts';
import type { ObjectName, ObservedChange } from '../../../../../base/domain/diagnosis/change.ts';
import { subjectKey } from '../../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../../base/domain/text/duration.ts';
import { keyOf } from '../../../../../kubernetes/cache/changes/reach.ts';
import type { ControllerPorts } from '../../../../../kubernetes/cache/ports.ts';
import type { WatchedPolicy } from '../../../../../kubernetes/cache/targets.ts';
import { healableIn } from '../../../../../kubernetes/cache/targets.ts';
import {
  isScaledCopy,
  lastWriteMs,
  snapshotOf,
} from '../../../../../kubernetes/objects/changes/snapshot.ts';
import { configMapsOf } from '../../../../../kubernetes/objects/configuration.ts';
import type { ObservedPod } from '../../../../../kubernetes/objects/pod-facts.ts';
import { textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { isUnresolved } from '../../../../incidents/status.ts';
import { inTurn } from '../../../detect/config-map-poll.ts';
import type { EvidenceStore } from '../../../detect/evidence-store.ts';
import { isHeld, manifestOf, placeOf } from './adapters.ts';
import { HEALTHY_FOR, revertParams } from './params.ts';

/**
 * A "sweep" updates all tracked objects and reads those that are due. These are the usual pause between two sweeps, the
 * pause after a new namespace has appeared, and the most reads of one sweep.
 */
const SWEEP = { everyMs: 5_000, firstMs: 1_000, reads: 50 } as const;
/** The memory for all versions, which the namespaces share evenly, and for one version. */
const MAX_BYTES = { all: 32 * 2 ** 20, version: 2 ** 18 } as const;
/** Several versions are kept, because a fault may show so late that the bad version has counted as healthy. */
const MAX_VERSIONS = 3;
/**
 * A version has "served" once it was healthy this long, which is enough for a detector to notice pods that fail at
 * once.
 */
const SERVED_MS = 45_000;
/** An object that no workload has used for this long is forgotten. */
const UNUSED_MS = 86_400_000;
/** The permission to write an object is checked for this long after it has changed. */
const CHANGED_MS = 3_600_000;
const RETRY_MS = { denied: 600_000, failed: 30_000 } as const;
/** A margin on timestamps: Kubernetes records whole seconds, and the change log sees a write a moment later. */
const TIMESTAMP_MS = 2_000;

type Ports = Pick<ControllerPorts, 'state' | 'cluster' | 'clock' | 'log'> & {
  /** Without it, only a denied read shows that a permission is missing. */
  readonly permissions?: { isDenied(call: object): Promise<boolean> };
};

export interface KnownVersions {
  readonly object: ObjectName;
  readonly versions: readonly HealthyVersion[];
  /** When the last version was read, and from which object. */
  readonly read: { readonly atMs: UnixMs; readonly uid: string };
}

/** An object whose versions are tracked. */
interface Followed extends ObjectName {
  versions: readonly HealthyVersion[];
  read?: KnownVersions['read'];
  /** When the object was first seen. For the time before, only timestamps show that it was healthy. */
  observedMs?: UnixMs;
  /** Logs how the object changed while no replica was watching. Returns false if it has not been seen yet. */
  catchUp?: (() => boolean) | undefined;
  /** The present version while it is healthy. `dueMs`: when to read it; Infinity once it has been read. */
  present?: { snapshot: string; isLoaded: boolean; sinceMs: UnixMs; dueMs: UnixMs } | undefined;
  /** For each recent version that stayed healthy for `SERVED_MS`: that period. */
  served?: readonly { readonly fromMs: UnixMs; readonly toMs: UnixMs }[];
  /** Whether the last read was denied, and whether a write would be. */
  isReadDenied?: boolean;
  isWriteDenied?: boolean;
  /** When a workload last used the object. */
  usedMs: UnixMs;
}

/** The health of one workload that uses an object. */
interface Use {
  readonly object: ObjectName;
  readonly isHealthy: boolean;
  /** Not all pods are Ready, but only because some are being added or removed. */
  readonly isScaling: boolean;
  /** A container has started with this version of the object. */
  readonly isLoaded: boolean;
  /** How long a version must be healthy before it is read. */
  readonly waitMs: number;
  /** Since when the timestamps of its pods show that the workload is healthy. */
  steadySinceMs(): UnixMs;
}

/**
 * Returns the `revert` step whose settings count. Versions are kept once for a policy, so the step without `triggers`
 * decides, or else the first rule.
 */
export const revertStepOf = ({ spec }: HealingPolicy) =>
  [...spec.actions.filter(({ triggers }) => !triggers), ...spec.actions]
    .map(actionOf)
    .find(({ type }) => type === 'revert');

const isAvailable = (workload: WorkloadFacts): boolean => {
  const { desiredReplicas, readyReplicas, updatedReplicas, presentReplicas } = workload;
  return (
    desiredReplicas > 0 &&
    [readyReplicas, updatedReplicas, presentReplicas].every((each) => each === desiredReplicas)
  );
};

/** Whether pods are only being added or removed: no rollout is running, and each unready pod is starting or ending. */
const isScaling = (workload: WorkloadFacts, pods: readonly ObservedPod[]): boolean =>
  !isAvailable(workload) &&
  workload.readyReplicas > 0 &&
  workload.updatedReplicas === workload.presentReplicas &&
  pods.every(({ facts, isStarting }) => facts.ready || facts.deleting || isStarting);

const withoutReplicas = ({ manifest }: HealthyVersion): string => {
  const { spec, ...rest } = JSON.parse(manifest);
  return JSON.stringify([rest, { ...spec, replicas: 0 }]);
};

/**
 * Appends a version, and drops the oldest beyond `MAX_VERSIONS`. If it equals the last version except for its replicas,
 * it replaces that one instead: `sinceMs` stays, and `againMs` records when it was healthy again.
 */
const withVersion = (
  all: readonly HealthyVersion[],
  version: HealthyVersion,
): readonly HealthyVersion[] => {
  const last = all.at(-1);
  return last && withoutReplicas(last) === withoutReplicas(version)
    ? [...all.slice(0, -1), { againMs: version.sinceMs, ...version, sinceMs: last.sinceMs }]
    : [...all.slice(1 - MAX_VERSIONS), version];
};

/**
 * When the last pod became Ready or the last container started. Both count, because a container without probes is Ready
 * again so soon after a crash that its pod may not show it. Returns `Infinity` if there is no pod, or one is not Ready.
 */
const lastStartMs = (pods: readonly ObservedPod[]): UnixMs =>
  pods
    .flatMap(({ readySinceMs, facts }) => [
      readySinceMs ?? Infinity,
      ...facts.containers.map(({ startedAtMs }) => startedAtMs ?? 0),
    ])
    .reduce((a, b) => Math.max(a, b), pods.length > 0 ? 0 : Infinity);

/** Records in `served` that the present version has been loaded and healthy for long enough. */
const noteServed = (tracked: Followed, fromMs: UnixMs, use: Use, nowMs: UnixMs): void => {
  const { served = [] } = tracked;
  const toMs = fromMs + Math.min(SERVED_MS, use.waitMs);
  if (use.isLoaded && nowMs >= toMs && served.at(-1)?.fromMs !== fromMs)
    tracked.served = [...served.slice(1 - MAX_VERSIONS), { fromMs, toMs }];
};

export class HealthyVersions {
  readonly #ports: Ports;
  readonly #evidence: EvidenceStore;
  /** Keyed by namespace, then by kind and name, so that versions outlive the deletion of their object. */
  readonly #followed = new Map<string, Map<string, Followed>>();
  #sweepAtMs = -Infinity;

  constructor(ports: Ports, store: EvidenceStore) {
    this.#ports = ports;
    this.#evidence = store;
  }

  /** Returns the last healthy version of an object from before a change. */
  before(object: ObjectName, changedMs: UnixMs): HealthyVersion | undefined {
    const { versions = [] } = this.#followed.get(object.namespace)?.get(keyOf(object)) ?? {};
    return versions.findLast(({ sinceMs }) => sinceMs < changedMs);
  }

  /** Whether the object was healthy with a change, before `untilMs`, for as long as detectors need to fire. */
  hasServed({ object, atMs }: ObservedChange, untilMs: UnixMs): boolean {
    const { served = [] } = this.#followed.get(object.namespace)?.get(keyOf(object)) ?? {};
    return served.some(({ fromMs, toMs }) => fromMs >= atMs && toMs <= untilMs);
  }

  isDenied(object: ObjectName): boolean {
    const tracked = this.#followed.get(object.namespace)?.get(keyOf(object));
    // A denied read is repeated only much later, so it says nothing about an object that has been read before.
    return (tracked?.isReadDenied === true && !tracked.read) || tracked?.isWriteDenied === true;
  }

  /** When a healthy version of an object was last read; 0: never. */
  lastReadMs(object: ObjectName): UnixMs {
    return this.#followed.get(object.namespace)?.get(keyOf(object))?.read?.atMs ?? 0;
  }

  /** Lists the objects of a namespace that have a healthy version. */
  in(namespace: string): readonly KnownVersions[] {
    return [...(this.#followed.get(namespace)?.values() ?? [])].flatMap(
      ({ kind, name, versions, read }) =>
        read && versions.length > 0 ? { object: { kind, namespace, name }, versions, read } : [],
    );
  }

  /** Adopts the versions that an earlier leader has saved, where they are older than those of this process. */
  recall(namespace: string, saved: readonly KnownVersions[], savedMs: UnixMs): void {
    const { state, clock } = this.#ports;
    const followed = this.#followed.getOrInsert(namespace, new Map());
    for (const { object, versions, read } of saved) {
      const key = keyOf(object);
      const tracked: Followed = followed.get(key) ?? {
        ...object,
        versions: [],
        usedMs: clock.wallMs(),
      };
      // This process has read a newer version and could not keep it. Going back to a saved, older one would also undo
      // the sound changes in between, so none is adopted.
      const wasTooLarge = tracked.read && tracked.versions.length === 0;
      if (wasTooLarge) continue;
      followed.set(key, tracked);
      this.#dropMisdated(tracked);

      // Put the saved versions before those of this process.
      const older = versions.filter(
        ({ sinceMs }) => sinceMs < (tracked.versions[0]?.sinceMs ?? Infinity),
      );
      tracked.versions = tracked.versions.reduce(withVersion, older);
      // `read` describes the newest version, so the saved one applies unless this process has a newer version.
      if (tracked.read === undefined || tracked.versions.at(-1) === versions.at(-1))
        tracked.read = read;

      // Have the change log compare the last saved version with the object as it is now.
      const { resource } = placeOf(object);
      const manifest = JSON.parse(versions.at(-1)?.manifest ?? '{}');
      const snapshot = snapshotOf(resource, {
        ...manifest,
        metadata: { ...manifest.metadata, uid: read.uid },
      });
      const catchUp = () =>
        state.changes.catchUp(resource, object, { snapshot, readMs: read.atMs, savedMs });
      // If the object has not been seen yet, the function is kept, and each sweep tries it again.
      tracked.catchUp = catchUp() ? undefined : catchUp;
    }
  }

  /** Forgets namespaces without a `revert` step. If a sweep is due, starts it without waiting for its reads. */
  round(watched: readonly WatchedPolicy[]): void {
    const { clock } = this.#ports;
    const reverting = Map.groupBy(
      watched.filter(({ policy }) => revertStepOf(policy)),
      ({ policy }) => policy.metadata.namespace,
    );
    // A later namespace of the same name may belong to another tenant, so nothing is kept for it.
    for (const name of this.#followed.keys()) if (!reverting.has(name)) this.#followed.delete(name);
    if (clock.monoMs() < this.#sweepAtMs) return;
    // After a new namespace, the next sweep comes early: its ConfigMaps are only now being read.
    const pauseMs = reverting.size > this.#followed.size ? SWEEP.firstMs : SWEEP.everyMs;
    const due = [...reverting].flatMap(([namespace, policies]) =>
      this.#follow(namespace, policies),
    );
    // No other sweep starts until these reads have ended.
    this.#sweepAtMs = Infinity;
    const reads = this.#readAll(inTurn(due).slice(0, SWEEP.reads));
    void Promise.all([reads, this.#checkPermissions()]).finally(() => {
      this.#sweepAtMs = clock.monoMs() + pauseMs;
    });
  }

  /** Lists the objects that each target uses: the workload itself, its ConfigMaps, Services, routes and autoscaler. */
  #usesOf({ policy, targets }: WatchedPolicy): readonly Use[] {
    const { state } = this.#ports;
    const { namespace, uid } = policy.metadata;
    const { healthyFor = HEALTHY_FOR } = revertParams.parse(revertStepOf(policy)?.params);
    const firing = new Set(this.#evidence.firing(uid).map(subjectKey));
    const services = state.services().filter((each) => each.namespace === namespace);
    const autoscalers = state.changes.autoscalers(namespace);
    return healableIn(targets).flatMap((workload) => {
      const { ref } = workload;
      const pods = state.podsOf(ref.uid);
      const ownServices = services
        .filter(({ selector }) =>
          pods.some(({ facts }) => selectorMatches({ matchLabels: selector }, facts.labels)),
        )
        .map(({ name }) => name);
      const routes = state.routes
        .in(namespace)
        .filter(({ backends }) => backends.some(({ service }) => ownServices.includes(service)));
      const changes = state.changes.of(ref, 0).filter(({ kind }) => kind === 'ConfigMap');
      return [
        ...[ref, ...routes].filter(({ kind }) => isRestorable(kind)),
        ...configMapsOf(pods).map((name) => ({ kind: 'ConfigMap', name })),
        ...ownServices.map((name) => ({ kind: 'Service', name })),
        ...autoscalers.flatMap(({ name, workload }) =>
          workload === keyOf(ref) ? { kind: HPA, name } : [],
        ),
      ].map(({ kind, name }) => {
        const lastEdit = changes.findLast(
          ({ object }) => object.kind === kind && object.name === name,
        );
        // A healthy workload says nothing about an edit that none of its containers has read yet.
        const isEditUnread = lastEdit?.effectiveMs === null;
        return {
          object: { kind, namespace, name },
          isHealthy: isAvailable(workload) && !firing.has(ref.uid) && !isEditUnread,
          isScaling: !firing.has(ref.uid) && isScaling(workload, pods),
          isLoaded: lastEdit === undefined || lastEdit.loadedMs !== undefined,
          waitMs: durationMs(healthyFor),
          steadySinceMs: () => this.#steadySinceMs(workload),
        };
      });
    });
  }

  /**
   * Since when the pods of a workload have been Ready without a restart; `Infinity` if it is not healthy. Ready pods
   * may still fail requests. In a new process no trigger fires yet, so only an open Incident can show that.
   */
  #steadySinceMs({ ref }: WorkloadFacts): UnixMs {
    const { state } = this.#ports;
    const isFailing = state
      .incidents(ref.namespace)
      .filter(isUnresolved)
      .some(({ status }) => status?.problems?.some(({ workloadUid }) => workloadUid === ref.uid));
    return isFailing ? Infinity : lastStartMs(state.podsOf(ref.uid));
  }

  /** Updates the followed objects of a namespace, and returns those that are due to be read. */
  #follow(namespace: string, policies: readonly WatchedPolicy[]): readonly Followed[] {
    const { state, clock } = this.#ports;
    const nowMs = clock.wallMs();
    const followed = this.#followed.getOrInsert(namespace, new Map());
    // A suspect never counts as healthy, even if its own workload looks fine: with a bad Service or flag server, the
    // fault shows only in the callers. So below, a suspect is observed as if no workload used it.
    const suspects = state
      .incidents(namespace)
      .filter(isUnresolved)
      .flatMap(({ status }) => status?.changes?.filter(({ suspect }) => suspect).map(keyOf) ?? []);
    const uses = policies.flatMap((each) => this.#usesOf(each));
    const byObject = Map.groupBy(uses, ({ object }) => keyOf(object));
    for (const { object } of uses)
      if (!followed.has(keyOf(object)))
        followed.set(keyOf(object), { ...object, versions: [], usedMs: nowMs });
    for (const [key, tracked] of followed) {
      if (byObject.has(key)) tracked.usedMs = nowMs;
      else if (
        (tracked.versions.length === 0 && !tracked.isReadDenied) ||
        nowMs - tracked.usedMs > UNUSED_MS
      )
        followed.delete(key);
      if (tracked.catchUp?.()) tracked.catchUp = undefined;
      this.#observe(tracked, suspects.includes(key) ? [] : (byObject.get(key) ?? []), nowMs);
    }
    return [...followed.values()].filter(({ present }) => present && present.dueMs <= nowMs);
  }

  /**
   * Tracks for how long the present version of an object has been healthy. One healthy workload suffices, since the
   * others may not have read a shared ConfigMap yet.
   */
  #observe(tracked: Followed, uses: readonly Use[], nowMs: UnixMs): void {
    const snapshot = this.#ports.state.changes.snapshot(tracked);
    // The object is deleted, or has not been seen yet.
    if (snapshot === undefined) {
      tracked.present = undefined;
      return;
    }
    const { present } = tracked;
    const isFirstObservation = tracked.observedMs === undefined;
    tracked.observedMs ??= nowMs;
    // A scaling does not restart the wait, or an autoscaler could keep a sound release from ever counting as healthy.
    if (present && present.dueMs < Infinity && isScaledCopy(present.snapshot, snapshot))
      present.snapshot = snapshot;
    const isSame = present?.snapshot === snapshot;
    const use = uses.find(({ isHealthy }) => isHealthy);
    if (use === undefined) {
      // No workload is healthy with the object, so the wait starts over. The exception is a workload that only scales:
      // the wait goes on, but the read is put off past this sweep.
      const keepsWaiting = isSame && uses.some((one) => one.isScaling);
      tracked.present = keepsWaiting
        ? { ...present, dueMs: Math.max(present.dueMs, nowMs + 1) }
        : undefined;
      return;
    }
    if (isSame && present.isLoaded === use.isLoaded) {
      noteServed(tracked, present.sinceMs, use, nowMs);
      return;
    }
    // A new wait begins. An object that is seen for the first time, as after a restart of the operator, is credited
    // with the time for which its timestamps show it healthy and unchanged.
    const sinceMs = isFirstObservation
      ? Math.min(nowMs, this.#unchangedSinceMs(tracked, snapshot, use))
      : nowMs;
    tracked.present = { snapshot, isLoaded: use.isLoaded, sinceMs, dueMs: sinceMs + use.waitMs };
  }

  /** The times of the logged changes. Removing a field, or scaling, leaves no timestamp in the object itself. */
  #changeTimes(object: ObjectName): readonly UnixMs[] {
    return this.#ports.state.changes
      .in(object.namespace, 0)
      .flatMap((each) => (keyOf(each.object) === keyOf(object) ? each.atMs : []));
  }

  #unchangedSinceMs(object: ObjectName, snapshot: string, use: Use): UnixMs {
    return (
      Math.max(use.steadySinceMs(), lastWriteMs(snapshot), ...this.#changeTimes(object)) +
      TIMESTAMP_MS
    );
  }

  /**
   * Corrects what `#unchangedSinceMs` has assumed. It dates a version by timestamps, which miss some changes. If the
   * changes that an earlier leader saved include a later one, the version has not been healthy for as long as assumed,
   * and is dropped.
   */
  #dropMisdated(tracked: Followed): void {
    const changedMs = Math.max(
      ...this.#changeTimes(tracked).filter((ms) => ms < (tracked.observedMs ?? 0)),
    );
    tracked.versions = tracked.versions.filter(({ sinceMs }) => sinceMs >= changedMs);
    if ((tracked.present?.sinceMs ?? Infinity) < changedMs) tracked.present = undefined;
  }

  /** Finds out whether the changed objects may be written, so that a plan can turn to another way back if not. */
  async #checkPermissions(): Promise<void> {
    const { state, clock, permissions } = this.#ports;
    if (permissions === undefined) return;
    for (const [namespace, followed] of this.#followed)
      for (const { object } of state.changes.in(namespace, clock.wallMs() - CHANGED_MS)) {
        const tracked = followed.get(keyOf(object));
        if (tracked === undefined) continue;
        // The chart grants whole kinds, and the answers are cached, so this sends few requests.
        const { group, resource } = placeOf(object);
        const call = { verb: 'patch', group, resource, namespace };
        tracked.isWriteDenied =
          (await permissions.isDenied(call)) &&
          (await permissions.isDenied({ ...call, name: object.name }));
      }
  }

  /** Reads the objects one by one, and keeps each as a healthy version if it is still the version that was observed. */
  async #readAll(due: readonly Followed[]): Promise<void> {
    const { cluster, clock } = this.#ports;
    for (const tracked of due) {
      const { present } = tracked;
      if (present === undefined) continue;
      const place = placeOf(tracked);
      const reply = await cluster.send({ ...place, verb: 'get' });
      tracked.isReadDenied = reply.kind === 'refused' && reply.status === 403;
      // Schedule a retry, which is cancelled below if the version is kept.
      present.dueMs = clock.wallMs() + (tracked.isReadDenied ? RETRY_MS.denied : RETRY_MS.failed);
      if (reply.kind !== 'ok') continue;
      const hasJustChanged =
        tracked.present !== present ||
        snapshotOf(place.resource, Object(reply.body)) !== present.snapshot;
      if (hasJustChanged) continue;
      present.dueMs = Infinity;
      // The minimum that a ReplicaHold has raised must not outlast the hold.
      if (isHeld(reply.body)) continue;
      tracked.read = { atMs: clock.wallMs(), uid: textAt(reply.body, 'metadata', 'uid') };
      const manifest = JSON.stringify(manifestOf(tracked.kind, reply.body));
      this.#keep(tracked, { manifest, sinceMs: present.sinceMs, isLoaded: present.isLoaded });
    }
  }

  /**
   * Adds a version. If it is too large, or the namespace exceeds its share of the memory, all versions of the object
   * are dropped: going back to an older one would also undo the sound changes since.
   */
  #keep(tracked: Followed, version: HealthyVersion): void {
    tracked.versions = withVersion(tracked.versions, version);
    const bytes = [...(this.#followed.get(tracked.namespace)?.values() ?? [])]
      .flatMap(({ versions }) => versions)
      .reduce((sum, { manifest }) => sum + manifest.length, 0);
    if (version.manifest.length > MAX_BYTES.version || bytes > MAX_BYTES.all / this.#followed.size)
      tracked.versions = [];
    const { log } = this.#ports;
    const entity = `${tracked.namespace}/${keyOf(tracked)}`;
    if (tracked.versions.length > 0) log.debug('a healthy version was read', { entity });
    else log.warn('an object is too large to be kept for a revert', { entity });
  }
}
