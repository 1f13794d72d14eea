// SPDX-License-Identifier: Apache-2.0
/** Pods as they were before anybody listed them, and pods that were gone by then. */

import { REVISION_LABEL } from '../../base/domain/actions/healing.ts';
import { isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { controllerOf, observedPod } from '../../kubernetes/objects/pod-facts.ts';
import { at, countAt, listAt, textAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { ModelObject } from '../simulate/api-server.ts';
import type { Life, Version } from './lives.ts';
import type { Heard, Recording } from './recording.ts';

/** A pod that is heard so soon after its owner was made is one of its first. */
const START_MS = 60_000;
/** A pod that became Ready later than this has recovered from a failed probe. Taken for a start, it would hide its leaks. */
const LONGEST_START_MS = 3_600_000;
/** Senders collect for about so long before they send. */
const BATCH_MS = 5_000;
/** Of the name of its owner, so much stands in the name of a pod. */
const MAX_PREFIX = 58;

/** A status remembers two runs of a container. All before them count as one. */
const runsOf = (status: unknown, createdMs: UnixMs) => {
  const restarts = countAt(status, 0, 'restartCount');
  const startsMs = [
    timeAt(status, 'state', 'running', 'startedAt'),
    timeAt(status, 'state', 'terminated', 'startedAt'),
    timeAt(status, 'lastState', 'terminated', 'startedAt'),
    createdMs,
  ].filter((startMs) => startMs !== null);
  return startsMs.map((startMs, back) => ({ startMs, restartCount: Math.max(0, restarts - back) }));
};

const statusOf = (pod: ModelObject, container: string): unknown =>
  listAt(pod.status, 'containerStatuses').find((each) => textAt(each, 'name') === container);

const podAt = ({ first: { object }, fromMs }: Life, readyMs: UnixMs, atMs: UnixMs): ModelObject => {
  const ready = atMs >= readyMs;
  const containerStatuses = listAt(object.spec, 'containers').map((container) => {
    const name = textAt(container, 'name');
    const status = statusOf(object, name);
    const run = runsOf(status, fromMs).find(({ startMs }) => startMs <= atMs);
    const hasEnded = (timeAt(status, 'lastState', 'terminated', 'finishedAt') ?? 0) <= atMs;
    return {
      name,
      ready,
      restartCount: run?.restartCount ?? 0,
      state: { running: { startedAt: timeText(run?.startMs ?? fromMs) } },
      resources: at(status, 'resources'),
      lastState: hasEnded ? at(status, 'lastState') : {},
    };
  });
  const lastTransitionTime = timeText(ready ? readyMs : fromMs);
  const conditions = [{ type: 'Ready', status: ready ? 'True' : 'False', lastTransitionTime }];
  const { deletionTimestamp: _, ...metadata } = object.metadata;
  const status = { ...object.status, phase: 'Running', conditions, containerStatuses };
  return { ...object, metadata, status };
};

/**
 * The versions of a pod before the first that is known. One that has restarted since was Ready before,
 * and one that is Pending has always been.
 */
export const earlierPods = (life: Life): readonly Version[] => {
  const { first, fromMs } = life;
  const pod = observedPod(first.object);
  if (pod?.facts.phase === 'Pending')
    return fromMs < first.atMs ? [{ ...first, atMs: fromMs }] : [];
  const hasRestarted = pod?.facts.containers.some(({ restartCount }) => restartCount > 0);
  const notReadyMs = pod?.isStarting ? Number.POSITIVE_INFINITY : fromMs;
  const hasRecovered = (pod?.readySinceMs ?? fromMs) - fromMs > LONGEST_START_MS;
  const readyMs = hasRestarted || hasRecovered ? fromMs : (pod?.readySinceMs ?? notReadyMs);
  const startsMs = listAt(first.object.status, 'containerStatuses').flatMap((status) =>
    runsOf(status, fromMs).map(({ startMs }) => startMs),
  );
  // The status says since when a pod has been in its present trouble.
  const isLasting = pod?.trouble?.state === 'NotReady' || pod?.trouble?.state === 'NodeLost';
  const lostMs = isLasting && !hasRestarted ? pod.trouble.sinceMs : Number.POSITIVE_INFINITY;
  return [...new Set([fromMs, readyMs, lostMs, ...startsMs])]
    .filter((atMs) => atMs >= fromMs && atMs < first.atMs)
    .sort((a, b) => a - b)
    .map((atMs) => ({ atMs, object: atMs >= lostMs ? first.object : podAt(life, readyMs, atMs) }));
};

/** Returns whether an object gives such names to its pods. */
export const isNamedAfter = (
  { namespace, name }: Heard,
  { kind, metadata }: ModelObject,
): boolean => {
  if (metadata.namespace !== namespace) return false;
  if (kind === 'StatefulSet') return name.replace(/-\d+$/, '') === metadata.name;
  return (
    (kind === 'ReplicaSet' || kind === 'DaemonSet') &&
    name.slice(0, -5) === `${metadata.name}-`.slice(0, MAX_PREFIX)
  );
};

/** Whoever speaks within a few of its pauses from an edge of the recording lives beyond it. */
const lifetimeOf = (pod: Heard, ownerMs: UnixMs, recording: Recording) => {
  const { firstMs, lastMs, requests } = pod;
  const pausesMs = BATCH_MS + (2 * (lastMs - firstMs)) / requests;
  const isInitialPod = firstMs - pausesMs <= recording.fromMs || firstMs - ownerMs <= START_MS;
  return {
    fromMs: isInitialPod ? ownerMs : firstMs - BATCH_MS,
    untilMs: lastMs + pausesMs >= recording.toMs ? Number.POSITIVE_INFINITY : lastMs + 1,
  };
};

/** The pods of a StatefulSet carry the name of their ControllerRevision, and those of a DaemonSet its hash. */
export const revisionLabelOf = ({ metadata }: ModelObject): string =>
  metadata.labels?.[REVISION_LABEL] ?? metadata.name;

/** A ReplicaSet has one template. Those that a StatefulSet had stand in its ControllerRevisions. */
const templateAt = (atMs: UnixMs, { metadata, spec }: ModelObject, listed: readonly Life[]) => {
  const revision = listed
    .filter(({ first, fromMs }) => first.object.kind === 'ControllerRevision' && fromMs <= atMs)
    .sort((a, b) => b.fromMs - a.fromMs)
    .find(({ first }) => controllerOf(first.object)?.uid === metadata.uid)?.first.object;
  if (revision === undefined) return Object(spec?.template);
  const template = Object(at(revision, 'data', 'spec', 'template'));
  const labels = { ...template.metadata?.labels, [REVISION_LABEL]: revisionLabelOf(revision) };
  return { ...template, metadata: { ...template.metadata, labels } };
};

/** Makes a pod that only telemetry knows from the template of its owner. */
export const rebuiltPod = (
  pod: Heard,
  owner: Life,
  listed: readonly Life[],
  recording: Recording,
): Life => {
  const template = templateAt(pod.firstMs, owner.first.object, listed);
  const { apiVersion, kind, metadata: its } = owner.first.object;
  const { namespace, name, uid } = pod;
  const { fromMs, untilMs } = lifetimeOf(pod, owner.fromMs, recording);
  const metadata = {
    ...template.metadata,
    namespace,
    name,
    uid: uid || name,
    resourceVersion: '1',
    creationTimestamp: timeText(fromMs),
    ownerReferences: [{ apiVersion, kind, name: its.name, uid: its.uid, controller: true }],
  };
  const object = { apiVersion: 'v1', kind: 'Pod', metadata, spec: template.spec };
  const life = { first: { atMs: fromMs, object }, later: [], fromMs, untilMs };
  return { ...life, first: { atMs: fromMs, object: podAt(life, fromMs, fromMs) } };
};

const nameOf = ({ namespace, name }: { namespace?: string; name: string }): string =>
  `${namespace}/${name}`;

/** Senders differ in whether they tell the uid of a pod or its name. */
const keysOf = ({ first: { object } }: Life): readonly string[] =>
  object.kind === 'Pod' ? [object.metadata.uid, nameOf(object.metadata)] : [];

/**
 * Adds the pods that only telemetry knows: each is made from the template of its owner, and is Ready while it is heard.
 * @returns also how many these are, and the pods of which not even the owner is known
 */
export const withHeardPods = (listed: readonly Life[], recording: Recording) => {
  const heard = Map.groupBy(recording.pods, (pod) => pod.uid || nameOf(pod));
  const lives = listed.map((life) => {
    const own = life.isMissed ? keysOf(life).flatMap((key) => heard.get(key) ?? []) : [];
    const silentMs = Math.max(...own.map(({ lastMs }) => lastMs + 1));
    return own.length === 0 ? life : { ...life, untilMs: Math.min(life.untilMs, silentMs) };
  });
  const known = new Set(listed.flatMap(keysOf));
  const strangers: string[] = [];
  const told = ({ uid, name }: Heard): number => uid.length + name.length;
  for (const pod of recording.pods.toSorted((a, b) => told(b) - told(a))) {
    if (known.has(pod.uid || nameOf(pod))) continue;
    const owner = listed.findLast(
      ({ first, fromMs }) => fromMs <= pod.firstMs && isNamedAfter(pod, first.object),
    );
    if (owner === undefined) strangers.push(pod.name === '' ? pod.uid : nameOf(pod));
    else lives.push(rebuiltPod(pod, owner, listed, recording));
    known.add(pod.uid).add(nameOf(pod));
  }
  return { lives, rebuilt: lives.length - listed.length, strangers };
};

/** By its own status, as when its ServiceAccount is missing. A manifest without a status says nothing. */
const neverHadPods = ({ first, later }: Life): boolean => {
  const objects = [first, ...later].map(({ object }) => object);
  return (
    objects.some((object) => at(object, 'status', 'observedGeneration') !== undefined) &&
    objects.every(
      (object) =>
        !at(object, 'status', 'replicas') && !at(object, 'status', 'currentNumberScheduled'),
    )
  );
};

/** Triggers evaluate workloads that have a pod. So each that has none among the objects gets one, for a replay without telemetry. */
export const withStandIns = (listed: readonly Life[], recording: Recording): readonly Life[] => {
  const owners = new Map(
    listed.map(({ first: { object } }) => [object.metadata.uid, controllerOf(object)?.uid]),
  );
  const served = new Set(
    listed
      .filter(({ first }) => first.object.kind === 'Pod')
      .map(({ first }) => controllerOf(first.object)?.uid ?? '')
      .flatMap((uid) => [uid, owners.get(uid)]),
  );
  const standIns = listed.flatMap((life) => {
    const { kind = '', metadata } = life.first.object;
    if (!isHealable(kind) || served.has(metadata.uid) || neverHadPods(life)) return [];
    const pod = {
      namespace: metadata.namespace ?? '',
      name: `${metadata.name}-stand-in`,
      uid: `${metadata.uid}-pod`,
      firstMs: recording.fromMs,
      lastMs: recording.toMs,
      requests: 1,
    };
    return { ...rebuiltPod(pod, life, listed, recording), untilMs: life.untilMs };
  });
  return [...listed, ...standIns];
};
