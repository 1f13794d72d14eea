// SPDX-License-Identifier: Apache-2.0
/**
 * Remembers the versions of a workload, its Services and its ConfigMaps with which the workload was healthy. A revert
 * returns to these versions.
 *
 * The change log has no values, so once a version has been healthy for `revert.healthyFor`, it is read from the API
 * server. Every replica of the operator keeps the versions in memory, and `SavedDeploys` stores them across restarts.
 */

import { actionOf, type HealingPolicy } from '../../../../api/healing-policy.ts';
import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import type { HealthyVersion } from '../../../../base/domain/actions/revert.ts';
import { selectorMatches } from '../../../../base/domain/cluster/label-selector.ts';
import type { ObjectName, ObservedChange } from '../../../../base/domain/diagnosis/change.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { keyOf } from '../../../../kubernetes/cache/changes/reach.ts';
import type { ControllerPorts } from '../../../../kubernetes/cache/ports.ts';
import type { WatchedPolicy } from '../../../../kubernetes/cache/targets.ts';
import { healableIn } from '../../../../kubernetes/cache/targets.ts';
import {
  isScaledCopy,
  lastWriteMs,
  snapshotOf,
} from '../../../../kubernetes/objects/changes/snapshot.ts';
import { configMapsOf } from '../../../../kubernetes/objects/configuration.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { inTurn } from '../../detect/config-map-poll.ts';
import type { EvidenceStore } from '../../detect/evidence-store.ts';
import { isRevertibleWorkload, manifestOf, placeOf } from './adapters.ts';
import { HEALTHY_FOR, revertParams } from './params.ts';

/**
 * The usual pause between two sweeps, the pause after a new namespace has appeared, and the most reads of one sweep.
 */
const SWEEP = { everyMs: 5_000, firstMs: 1_000, reads: 50 } as const;
/** The memory for all versions, which the namespaces share evenly, and for one version. */
const MAX_BYTES = { all: 32 * 2 ** 20, version: 2 ** 18 } as const;
/** Several versions are kept, because a fault may show so late that the bad version has counted as healthy. */
const MAX_VERSIONS = 3;
/** Within this time, a detector fires for pods that fail from their start. */
const SERVED_MS = 45_000;
/** An object that no workload has used for this long is forgotten. */
const UNUSED_MS = 86_400_000;
const RETRY_MS = { denied: 600_000, failed: 30_000 } as const;
/** Kubernetes records whole seconds, and the change log sees a write a moment later. */
const TIMESTAMP_MS = 2_000;

type Ports = Pick<ControllerPorts, 'state' | 'cluster' | 'clock' | 'log'>;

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

const isScaling = (workload: WorkloadFacts, pods: readonly ObservedPod[]): boolean =>
  !isAvailable(workload) &&
  workload.readyReplicas > 0 &&
  workload.updatedReplicas === workload.presentReplicas &&
  pods.every(({ facts, isStarting }) => facts.ready || facts.deleting || isStarting);

const withoutReplicas = ({ manifest }: HealthyVersion): string => {
  const { spec, ...rest } = JSON.parse(manifest);
  return JSON.stringify([rest, { ...spec, replicas: 0 }]);
};

/** Appends a version. If it equals the last version except for its replicas, it replaces that one instead. */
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
 * again so soon after a crash that its pod may not show it.
 */
const lastStartMs = (pods: readonly ObservedPod[]): UnixMs =>
  pods
    .flatMap(({ readySinceMs, facts }) => [
      readySinceMs ?? Infinity,
      ...facts.containers.map(({ startedAtMs }) => startedAtMs ?? 0),
    ])
    .reduce((a, b) => Math.max(a, b), pods.length > 0 ? 0 : Infinity);

/** Records in `served` that the present version has been loaded and healthy for long enough. */
const noteServed = (each: Followed, fromMs: UnixMs, use: Use, nowMs: UnixMs): void => {
  const { served = [] } = each;
  const toMs = fromMs + Math.min(SERVED_MS, use.waitMs);
  if (use.isLoaded && nowMs >= toMs && served.at(-1)?.fromMs !== fromMs)
    each.served = [...served.slice(1 - MAX_VERSIONS), { fromMs, toMs }];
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

  /** When a healthy version of an object was last read; 0: never. */
  lastReadMs(object: ObjectName): UnixMs {
    return this.#followed.get(object.namespace)?.get(keyOf(object))?.read?.atMs ?? 0;
  }

  in(namespace: string): readonly KnownVersions[] {
    return [...(this.#followed.get(namespace)?.values() ?? [])].flatMap(
      ({ kind, name, versions, read }) =>
        read && versions.length > 0 ? { object: { kind, namespace, name }, versions, read } : [],
    );
  }

  /** Adopts the versions that an earlier leader has saved, where they are older than those of this process. */
  recall(namespace: string, saved: readonly KnownVersions[], savedMs: UnixMs): void {
    const { state, clock } = this.#ports;
    const followed = this.#followed.get(namespace) ?? new Map<string, Followed>();
    this.#followed.set(namespace, followed);
    for (const { object, versions, read } of saved) {
      const key = keyOf(object);
      const each: Followed = followed.get(key) ?? {
        ...object,
        versions: [],
        usedMs: clock.wallMs(),
      };
      // A newer version was too large to keep, and an older one would also undo sound changes.
      if (each.read && each.versions.length === 0) continue;
      followed.set(key, each);
      this.#dropMisdated(each);

      // Put the saved versions before those of this process.
      const older = versions.filter(
        ({ sinceMs }) => sinceMs < (each.versions[0]?.sinceMs ?? Infinity),
      );
      each.versions = each.versions.reduce(withVersion, older);
      if (each.read === undefined || each.versions.at(-1) === versions.at(-1)) each.read = read;

      // Have the change log compare the last saved version with the object as it is now.
      const { resource } = placeOf(object);
      const manifest = JSON.parse(versions.at(-1)?.manifest ?? '{}');
      const snapshot = snapshotOf(resource, {
        ...manifest,
        metadata: { ...manifest.metadata, uid: read.uid },
      });
      const catchUp = () =>
        state.changes.catchUp(resource, object, { snapshot, readMs: read.atMs, savedMs });
      each.catchUp = catchUp() ? undefined : catchUp;
    }
  }

  /** Starts the reads that are due, without waiting for them. */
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
    void this.#readAll(inTurn(due).slice(0, SWEEP.reads)).finally(() => {
      this.#sweepAtMs = clock.monoMs() + pauseMs;
    });
  }

  /** Lists the objects that each target uses: the workload itself, its ConfigMaps and its Services. */
  #usesOf({ policy, targets }: WatchedPolicy): readonly Use[] {
    const { state } = this.#ports;
    const { namespace, uid } = policy.metadata;
    const { healthyFor = HEALTHY_FOR } = revertParams.parse(revertStepOf(policy)?.params);
    const firing = new Set(this.#evidence.firing(uid).map(subjectKey));
    const services = state.services().filter((each) => each.namespace === namespace);
    return healableIn(targets).flatMap((workload) => {
      const { ref } = workload;
      const pods = state.podsOf(ref.uid);
      const labels = pods[0]?.facts.labels ?? {};
      const changes = state.changes.of(ref, 0).filter(({ kind }) => kind === 'ConfigMap');
      return [
        ...(isRevertibleWorkload(ref.kind) ? [ref] : []),
        ...configMapsOf(pods).map((name) => ({ kind: 'ConfigMap', name })),
        ...services
          .filter(({ selector }) => selectorMatches({ matchLabels: selector }, labels))
          .map(({ name }) => ({ kind: 'Service', name })),
      ].map(({ kind, name }) => {
        const lastEdit = changes.findLast(
          ({ object }) => object.kind === kind && object.name === name,
        );
        return {
          object: { kind, namespace, name },
          isHealthy:
            isAvailable(workload) && !firing.has(ref.uid) && lastEdit?.effectiveMs !== null,
          isScaling: !firing.has(ref.uid) && isScaling(workload, pods),
          isLoaded: lastEdit === undefined || lastEdit.loadedMs !== undefined,
          waitMs: durationMs(healthyFor),
          steadySinceMs: () => this.#steadySinceMs(workload),
        };
      });
    });
  }

  /** In a new process no trigger fires yet, so only an open Incident shows that Ready pods fail requests. */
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
    const followed = this.#followed.get(namespace) ?? new Map<string, Followed>();
    this.#followed.set(namespace, followed);
    // A suspect never counts as healthy: a Service or a flag server shows no fault itself.
    const suspects = state
      .incidents(namespace)
      .filter(isUnresolved)
      .flatMap(({ status }) => status?.changes?.filter(({ suspect }) => suspect).map(keyOf) ?? []);
    const uses = policies.flatMap((each) => this.#usesOf(each));
    const byObject = Map.groupBy(uses, ({ object }) => keyOf(object));
    for (const { object } of uses)
      if (!followed.has(keyOf(object)))
        followed.set(keyOf(object), { ...object, versions: [], usedMs: nowMs });
    for (const [key, each] of followed) {
      if (byObject.has(key)) each.usedMs = nowMs;
      else if (each.versions.length === 0 || nowMs - each.usedMs > UNUSED_MS) followed.delete(key);
      if (each.catchUp?.()) each.catchUp = undefined;
      this.#observe(each, suspects.includes(key) ? [] : (byObject.get(key) ?? []), nowMs);
    }
    return [...followed.values()].filter(({ present }) => present && present.dueMs <= nowMs);
  }

  /**
   * Tracks for how long the present version of an object has been healthy. One healthy workload suffices, since the
   * others may not have read a shared ConfigMap yet.
   */
  #observe(each: Followed, uses: readonly Use[], nowMs: UnixMs): void {
    const snapshot = this.#ports.state.changes.snapshot(each);
    if (snapshot === undefined) {
      each.present = undefined;
      return;
    }
    const { present } = each;
    const isFirstObservation = each.observedMs === undefined;
    each.observedMs ??= nowMs;
    // A scaling does not restart the wait, or an autoscaler could keep a sound release from ever counting as healthy.
    if (present && present.dueMs < Infinity && isScaledCopy(present.snapshot, snapshot))
      present.snapshot = snapshot;
    const isSame = present?.snapshot === snapshot;
    const use = uses.find(({ isHealthy }) => isHealthy);
    if (use === undefined) {
      // While the workload scales, the wait goes on but the read is put off.
      const keepsWaiting = isSame && uses.some((one) => one.isScaling);
      each.present = keepsWaiting
        ? { ...present, dueMs: Math.max(present.dueMs, nowMs + 1) }
        : undefined;
      return;
    }
    if (isSame && present.isLoaded === use.isLoaded) {
      noteServed(each, present.sinceMs, use, nowMs);
      return;
    }
    const sinceMs = isFirstObservation
      ? Math.min(nowMs, this.#unchangedSinceMs(each, snapshot, use))
      : nowMs;
    each.present = { snapshot, isLoaded: use.isLoaded, sinceMs, dueMs: sinceMs + use.waitMs };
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

  /** Drops the versions that a recalled change shows to be newer than their timestamps say. */
  #dropMisdated(each: Followed): void {
    const changedMs = Math.max(
      ...this.#changeTimes(each).filter((ms) => ms < (each.observedMs ?? 0)),
    );
    each.versions = each.versions.filter(({ sinceMs }) => sinceMs >= changedMs);
    if ((each.present?.sinceMs ?? Infinity) < changedMs) each.present = undefined;
  }

  async #readAll(due: readonly Followed[]): Promise<void> {
    const { cluster, clock } = this.#ports;
    for (const each of due) {
      const { present } = each;
      if (present === undefined) continue;
      const place = placeOf(each);
      const reply = await cluster.send({ ...place, verb: 'get' });
      const isDenied = reply.kind === 'refused' && reply.status === 403;
      // Schedule a retry, which is cancelled below if the version is kept.
      present.dueMs = clock.wallMs() + (isDenied ? RETRY_MS.denied : RETRY_MS.failed);
      if (reply.kind !== 'ok') continue;
      const hasJustChanged =
        each.present !== present ||
        snapshotOf(place.resource, Object(reply.body)) !== present.snapshot;
      if (hasJustChanged) continue;
      present.dueMs = Infinity;
      each.read = { atMs: clock.wallMs(), uid: textAt(reply.body, 'metadata', 'uid') };
      const manifest = JSON.stringify(manifestOf(each.kind, reply.body));
      this.#keep(each, { manifest, sinceMs: present.sinceMs, isLoaded: present.isLoaded });
    }
  }

  /** If the newest version does not fit, none is kept: an older one would also undo sound changes. */
  #keep(each: Followed, version: HealthyVersion): void {
    each.versions = withVersion(each.versions, version);
    const bytes = [...(this.#followed.get(each.namespace)?.values() ?? [])]
      .flatMap(({ versions }) => versions)
      .reduce((sum, { manifest }) => sum + manifest.length, 0);
    if (version.manifest.length > MAX_BYTES.version || bytes > MAX_BYTES.all / this.#followed.size)
      each.versions = [];
    const { log } = this.#ports;
    const entity = `${each.namespace}/${keyOf(each)}`;
    if (each.versions.length > 0) log.debug('a healthy version was read', { entity });
    else log.warn('an object is too large to be kept for a revert', { entity });
  }
}
