// SPDX-License-Identifier: Apache-2.0
/** Raw objects of the API server, reduced to what decisions look at. Tolerant: nothing here throws. */

import type {
  Controller,
  PodFacts,
  RolloutFacts,
  UpdateFacts,
  WorkloadFacts,
} from '../../base/domain/actions/healing.ts';
import { isNotReadyYet } from '../../base/domain/actions/healing.ts';
import type { PodTrouble } from '../../base/domain/cluster/entity.ts';
import { DO_NOT_DISRUPT } from '../../base/domain/cluster/marks.ts';
import {
  isOnEachNode,
  isUndoneByAbort,
  workloadKind,
} from '../../base/domain/cluster/workload-kinds.ts';
import { REPLICAS } from '../../base/domain/cluster/workloads/workload-kind.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { parseQuantity } from '../../base/domain/text/quantity-text.ts';
import { ARGO_HASH, argoFacts } from './argo-rollout.ts';
import { configurationOf } from './configuration.ts';
import { annotatedCeiling, heapCeilingOf } from './heap-ceiling.ts';
import { hostAccessOf } from './host-access.ts';
import { localDataOf } from './local-data.ts';
import { messageOf } from './message.ts';
import { placementOf } from './placement.ts';
import { imagesOf } from './pod-images.ts';
import { oomRunsOf, pendingLimitsOf } from './pod-limits.ts';
import { type PodPorts, PROBE_FIELDS, portsOf } from './pod-ports.ts';
import { gatedMsOf, startupOf, waitsOf } from './pod-startup.ts';
import {
  MAX_STATUS_MESSAGE,
  type PodObstacle,
  podCondition,
  podObstacle,
  podTrouble,
  startupMsOf,
} from './pod-trouble.ts';
import { at, countAt, listAt, textAt, textsAt, timeAt } from './raw-json.ts';
import { sharedMemoryOf } from './shared-memory.ts';

/** A pod with the moment since which it is Ready without a break; `null`: it is not Ready. */
export interface ObservedPod {
  readonly facts: PodFacts;
  readonly readySinceMs: UnixMs | null;
  /** While it is Ready: how long it had waited for its readiness gates. */
  readonly gatedMs?: number;
  /** It is on its way to being Ready for the first time, and nothing in it has crashed. */
  readonly isStarting?: true;
  readonly runsToCompletion?: true;
  /** Of such a pod: the container that has failed, with its reason and exit code. */
  readonly exit?: { readonly container: string; readonly reason: string; readonly code: number };
  readonly trouble?: PodTrouble;
  readonly obstacle?: PodObstacle;
  /** While it is not Ready: the containers that are, if others are not. */
  readonly readyContainers?: readonly string[];
  readonly ports?: PodPorts;
  /** While it is not Ready: the time that its probes allow a container to start; missing: none. */
  readonly startupMs?: number;
  /** What it gets to end by itself; missing: the object does not say. */
  readonly graceMs?: number;
  /** Its HTTP probes; missing: it has none. */
  readonly probes?: {
    readonly probePaths: readonly string[];
    readonly probesPerSecond: number;
    readonly hasOnlyLiveness?: true;
  };
  /** Why the kubelet has not carried out a resize: `Infeasible`, which is final, or `Deferred` or `Error`, which it retries. */
  readonly resizeObstacle?: { readonly isFinal: boolean; readonly text: string };
  /** The limits of its spec that the kubelet has not applied yet, by `CONTAINER/RESOURCE`. */
  readonly pendingLimits?: Readonly<Record<string, number>>;
  /** How long the last run of each container took, if it ended in an OOM kill. */
  readonly oomRunsMs?: Readonly<Record<string, number>>;
  /** How long it had been Ready at its first and its latest OOM kill. Only a watch knows that. */
  readonly servedMs?: { readonly first: number; readonly last: number };
  /** The ConfigMaps and Secrets that it reads, for `usesOf`; missing: none. */
  readonly configuration?: string;
  /** Its own addresses; empty with host network, where an address names no pod. */
  readonly ips: readonly string[];
}

const MIRROR = 'kubernetes.io/config.mirror';

const byName = (items: readonly unknown[], name: string): unknown =>
  items.find((item) => textAt(item, 'name') === name);

/** Reads a limit in force: what the kubelet reports, else what was asked for; 0 is none. */
const limitOf = (resource: 'memory' | 'cpu', spec: unknown, status: unknown): number | null => {
  for (const source of [status, spec]) {
    const raw = at(source, 'resources', 'limits', resource);
    if (raw === undefined) continue;
    const limit = parseQuantity(String(raw));
    if (limit !== null && limit > 0) return limit;
  }
  return null;
};

/** The exit codes of SIGKILL and SIGTERM. */
const STOP_CODES = [137, 143];
/** A JVM exits with 3 when its heap is full. Node.js and .NET abort, which is a trap or a fault in process 1. */
const FULL_HEAP_CODES = [3, 133, 134, 139];

/** Reads the end of the container's newest ended run: the present state when it has not restarted yet. */
const lastTermination = (status: unknown): PodFacts['containers'][number]['lastTermination'] => {
  for (const state of ['state', 'lastState']) {
    const terminated = at(status, state, 'terminated');
    const finishedAtMs = timeAt(terminated, 'finishedAt');
    if (finishedAtMs === null) continue;
    const reason = textAt(terminated, 'reason');
    const isStopped = reason === 'Error' && STOP_CODES.includes(countAt(terminated, 0, 'exitCode'));
    // A container that could not be started has the year 1970.
    const startedMs = timeAt(terminated, 'startedAt') ?? 0;
    return {
      reason,
      finishedAtMs,
      ...(isStopped && { isStopped }),
      ...(isStopped && at(terminated, 'exitCode') === 137 && { isKilled: true }),
      ...(at(terminated, 'exitCode') === 255 && { mayBeOfNode: true }),
      ...(FULL_HEAP_CODES.includes(countAt(terminated, 0, 'exitCode')) && { mayBeOfHeap: true }),
      ...(startedMs > 0 && { ranMs: finishedAtMs - startedMs }),
    };
  }
  return null;
};

/** A native sidecar stands among the init containers, and runs as long as the pod. */
export const isSidecar = (container: unknown): boolean =>
  textAt(container, 'restartPolicy') === 'Always';

const withStatus = (raw: unknown, specs: readonly unknown[], field: string) => {
  const statuses = listAt(raw, 'status', field);
  return specs.map((spec) => ({ spec, status: byName(statuses, textAt(spec, 'name')) }));
};

/** The containers that run as long as the pod, each with its status: what of it can leak. */
const lasting = (raw: unknown) => [
  ...withStatus(raw, listAt(raw, 'spec', 'containers'), 'containerStatuses'),
  ...withStatus(
    raw,
    listAt(raw, 'spec', 'initContainers').filter(isSidecar),
    'initContainerStatuses',
  ),
];

/** Tells by its status whether an init container has failed, and not succeeded since: its pod cannot start. */
const isFailingInit = (status: unknown): boolean =>
  (lastTermination(status)?.reason ?? 'Completed') !== 'Completed';

/** They are seen for their crashes alone: without a limit nothing counts down to their end. */
export const failingInits = (raw: unknown) =>
  withStatus(
    raw,
    listAt(raw, 'spec', 'initContainers').filter((each) => !isSidecar(each)),
    'initContainerStatuses',
  ).filter(({ status }) => isFailingInit(status));

/** Reads how one of a pod's containers uses memory, as members of its facts or of its trimmed form. */
export const memoryUseIn = (raw: unknown, container: unknown) => {
  const spec = at(raw, 'spec');
  const limitBytes = limitOf('memory', container, null) ?? limitOf('memory', spec, null);
  const heapCeiling =
    annotatedCeiling(raw, limitBytes) ?? heapCeilingOf(container, spec, limitBytes);
  return { ...(heapCeiling && { heapCeiling }), ...sharedMemoryOf(container, spec) };
};

const containers = (raw: unknown): PodFacts['containers'] => {
  // The limit of the pod kills as well, whatever its containers may have.
  const limit = (resource: 'memory' | 'cpu', spec: unknown, status: unknown): number | null =>
    limitOf(resource, spec, status) ?? limitOf(resource, at(raw, 'spec'), at(raw, 'status'));
  const cpuOf = (cpuLimitCores: number | null) => cpuLimitCores !== null && { cpuLimitCores };
  const inits = failingInits(raw);
  return [...lasting(raw), ...inits]
    .filter(({ spec }) => textAt(spec, 'name') !== '')
    .map(({ spec, status }) => ({
      name: textAt(spec, 'name'),
      restartCount: countAt(status, 0, 'restartCount'),
      startedAtMs: timeAt(status, 'state', 'running', 'startedAt'),
      memoryLimitBytes: inits.some((each) => each.spec === spec)
        ? null
        : limit('memory', spec, status),
      ...memoryUseIn(raw, spec),
      ...cpuOf(limit('cpu', spec, status)),
      lastTermination: lastTermination(status),
    }));
};

/** Volumes that several pods can have at a time, or of which each pod gets its own. */
const SHARED_VOLUMES: ReadonlySet<string> = new Set([
  'configMap',
  'secret',
  'downwardAPI',
  'projected',
  'emptyDir',
  'ephemeral',
  'image',
  'hostPath',
  'nfs',
  'cephfs',
  'glusterfs',
  'csi',
  'persistentVolumeClaim',
]);

/** Tells whether several pods can have a volume at a time; what is no volume is nobody's. */
export const isSharedVolume = (volume: unknown): boolean =>
  typeof volume !== 'object' ||
  Object.keys(volume ?? {}).every((key) => key === 'name' || SHARED_VOLUMES.has(key));

/** Returns whether a volume of a pod is a claim to which it can write. One without a mount may be a block device. */
export const isWritableClaim = (raw: unknown, volume: unknown): boolean => {
  const claim = at(volume, 'persistentVolumeClaim') ?? at(volume, 'ephemeral');
  if (claim === undefined || at(claim, 'readOnly') === true) return false;
  const mounts = ['containers', 'initContainers']
    .flatMap((field) => listAt(raw, 'spec', field))
    .flatMap((container) => listAt(container, 'volumeMounts'))
    .filter((mount) => textAt(mount, 'name') === textAt(volume, 'name'));
  return mounts.length === 0 || mounts.some((mount) => at(mount, 'readOnly') !== true);
};

/** What no second pod can have at the same time. */
const exclusive = (raw: unknown): readonly string[] => {
  const ports = lasting(raw)
    .flatMap(({ spec }) => listAt(spec, 'ports'))
    .map((port) => countAt(port, 0, 'hostPort'))
    .filter((port) => port > 0);
  const volumes = listAt(raw, 'spec', 'volumes').filter((volume) => !isSharedVolume(volume));
  return [
    ...(at(raw, 'spec', 'hostNetwork') === true ? ['the network of its node'] : []),
    ...ports.map((port) => `host port ${port}`),
    ...volumes.map((volume) => `volume ${textAt(volume, 'name')}`),
  ];
};

/** What every object must have before anything is said about it; `null`: it has not. */
const identity = (raw: unknown) => {
  const namespace = textAt(raw, 'metadata', 'namespace');
  const name = textAt(raw, 'metadata', 'name');
  const uid = textAt(raw, 'metadata', 'uid');
  const resourceVersion = textAt(raw, 'metadata', 'resourceVersion');
  const isWhole = [namespace, name, uid, resourceVersion].every((text) => text !== '');
  return isWhole ? { namespace, name, uid, resourceVersion } : null;
};

/** Reads a raw Pod; `null` when it has no identity or no creation time, and so proves nothing. */
export const podFacts = (raw: unknown): PodFacts | null => {
  const id = identity(raw);
  const createdAtMs = timeAt(raw, 'metadata', 'creationTimestamp');
  if (id === null || createdAtMs === null) return null;
  const labels = textsAt(raw, 'metadata', 'labels');
  const annotations = textsAt(raw, 'metadata', 'annotations');
  const nodeName = textAt(raw, 'spec', 'nodeName');
  const ready = textAt(podCondition(raw, 'Ready'), 'status') === 'True';
  const sinceMs = timeAt(podCondition(raw, 'Ready'), 'lastTransitionTime');
  const writable = listAt(raw, 'spec', 'volumes').find((volume) => isWritableClaim(raw, volume));
  return {
    ...id,
    createdAtMs,
    deleting: at(raw, 'metadata', 'deletionTimestamp') !== undefined,
    ready,
    ...(!ready && sinceMs !== null && { notReadySinceMs: sinceMs }),
    ...startupOf(raw),
    ...imagesOf(raw),
    ...waitsOf(raw),
    ...(DO_NOT_DISRUPT in annotations && { startTimeMs: timeAt(raw, 'status', 'startTime') }),
    phase: textAt(raw, 'status', 'phase'),
    labels,
    annotations,
    nodeName: nodeName === '' ? null : nodeName,
    isStatic: Object.hasOwn(annotations, MIRROR),
    containers: containers(raw),
    templateHash:
      textAt(labels, 'pod-template-hash') ||
      textAt(labels, 'controller-revision-hash') ||
      textAt(labels, ARGO_HASH),
    controller: controllerOf(raw),
    claims: listAt(raw, 'spec', 'volumes')
      .map((volume) => textAt(volume, 'persistentVolumeClaim', 'claimName'))
      .filter((name) => name !== ''),
    ...(writable !== undefined && { writableVolume: textAt(writable, 'name') }),
    ...(listAt(raw, 'spec', 'volumes').some((volume) => at(volume, 'emptyDir')) && {
      hasEmptyDir: true,
    }),
    ...localDataOf(
      raw,
      lasting(raw).map(({ spec }) => spec),
    ),
    exclusive: exclusive(raw),
    ...placementOf(raw),
  };
};

/** Finds the owner that controls an object; `null`: nobody does. */
export const controllerOf = (raw: unknown): Controller | null => {
  const owner = listAt(raw, 'metadata', 'ownerReferences').find(
    (each) => at(each, 'controller') === true,
  );
  const uid = textAt(owner, 'uid');
  if (uid === '') return null;
  return {
    apiVersion: textAt(owner, 'apiVersion'),
    kind: textAt(owner, 'kind'),
    name: textAt(owner, 'name'),
    uid,
  };
};

const graceOf = (raw: unknown): Pick<ObservedPod, 'graceMs'> => {
  const seconds = at(raw, 'spec', 'terminationGracePeriodSeconds');
  return typeof seconds === 'number' && seconds >= 0 ? { graceMs: 1_000 * seconds } : {};
};

const probesOf = (raw: unknown): Pick<ObservedPod, 'probes'> => {
  const probes = lasting(raw)
    .flatMap(({ spec }) => PROBE_FIELDS.map((field) => at(spec, field)))
    .filter((probe) => at(probe, 'httpGet') !== undefined);
  if (probes.length === 0) return {};
  const paths = probes.map((probe) => textAt(probe, 'httpGet', 'path').replace(/^\/|\?.*/gs, ''));
  const rates = probes.map((probe) => 1 / (countAt(probe, 0, 'periodSeconds') || 10));
  const isGated = lasting(raw).some(
    ({ spec }) => at(spec, 'readinessProbe') ?? at(spec, 'startupProbe'),
  );
  return {
    probes: {
      ...(!isGated && { hasOnlyLiveness: true }),
      probePaths: [...new Set(paths.map((path) => `/${path}`))],
      probesPerSecond: rates.reduce((sum, each) => sum + each, 0),
    },
  };
};

/** Tells whether a condition of a pod says what keeps the kubelet from resizing it. */
export const isResizeObstacle = (each: unknown): boolean =>
  textAt(each, 'type').startsWith('PodResize') && textAt(each, 'reason') !== '';

const resizeObstacleOf = (raw: unknown): Pick<ObservedPod, 'resizeObstacle'> => {
  const found = listAt(raw, 'status', 'conditions').find(isResizeObstacle);
  if (found === undefined) return {};
  const reason = textAt(found, 'reason');
  const text = `${reason}: ${messageOf(found).slice(0, MAX_STATUS_MESSAGE)}`;
  return { resizeObstacle: { isFinal: reason === 'Infeasible', text } };
};

const ownAddresses = (raw: unknown): readonly string[] => {
  if (at(raw, 'spec', 'hostNetwork') === true) return [];
  const all = [
    textAt(raw, 'status', 'podIP'),
    ...listAt(raw, 'status', 'podIPs').map((each) => textAt(each, 'ip')),
  ];
  return [...new Set(all.filter((ip) => ip !== ''))];
};

const readyAmong = (all: ReturnType<typeof lasting>): Pick<ObservedPod, 'readyContainers'> => {
  const names = all.flatMap(({ status }) =>
    at(status, 'ready') === true ? textAt(status, 'name') : [],
  );
  return names.length > 0 && names.length < all.length ? { readyContainers: names } : {};
};

const isStarting = (pod: PodFacts): boolean => {
  const hasCrashed = pod.containers.some(({ restartCount }) => restartCount > 0);
  return !pod.deleting && !hasCrashed && isNotReadyYet(pod);
};

export const runsToCompletion = (raw: unknown): boolean =>
  ['Never', 'OnFailure'].includes(textAt(raw, 'spec', 'restartPolicy'));

const completionOf = (raw: unknown): Pick<ObservedPod, 'runsToCompletion' | 'exit'> => {
  if (!runsToCompletion(raw)) return {};
  const exit = [
    ...failingInits(raw).map(({ status }) => status),
    ...listAt(raw, 'status', 'containerStatuses'),
  ]
    // One that runs again is not the one that fails now.
    .sort((a, b) => Number(!!at(a, 'state', 'running')) - Number(!!at(b, 'state', 'running')))
    .map((status) => {
      const end = at(status, 'state', 'terminated') ?? at(status, 'lastState', 'terminated');
      return {
        container: textAt(status, 'name'),
        reason: textAt(end, 'reason'),
        code: countAt(end, 0, 'exitCode'),
      };
    })
    .find(({ code }) => code !== 0);
  return { runsToCompletion: true, ...(exit && { exit }) };
};

/** Reads a raw Pod with its owner and the beginning of its readiness; `null` as {@link podFacts}. */
export const observedPod = (raw: unknown): ObservedPod | null => {
  const facts = podFacts(raw);
  if (facts === null) return null;
  const starting = isStarting(facts);
  const trouble = podTrouble(raw, facts, starting);
  const obstacle = podObstacle(raw);
  const gatedMs = gatedMsOf(raw);
  const running = lasting(raw);
  const specs = running.map(({ spec }) => spec);
  const startupMs = facts.ready ? 0 : Math.max(0, ...specs.map(startupMsOf));
  return {
    facts,
    // A Ready pod without a transition time counts as ready since it was made.
    readySinceMs: facts.ready
      ? (timeAt(podCondition(raw, 'Ready'), 'lastTransitionTime') ?? facts.createdAtMs)
      : null,
    ...(gatedMs > 0 && { gatedMs }),
    ...(starting && { isStarting: true }),
    ...(trouble !== null && { trouble }),
    ...(obstacle !== null && { obstacle }),
    ...(startupMs > 0 && { startupMs }),
    ...(!facts.ready && readyAmong(running)),
    ...portsOf(specs),
    ...pendingLimitsOf(running),
    ...oomRunsOf(running),
    ...configurationOf(raw),
    ...completionOf(raw),
    ...graceOf(raw),
    ...probesOf(raw),
    ...resizeObstacleOf(raw),
    ips: ownAddresses(raw),
  };
};

const rolloutFacts = (raw: unknown): RolloutFacts => {
  const rolling = at(raw, 'spec', 'strategy', 'rollingUpdate');
  // The API server writes its defaults into every Deployment.
  const share = (name: string): string => String(at(rolling, name) ?? '25%');
  return {
    strategy: textAt(raw, 'spec', 'strategy', 'type') || 'RollingUpdate',
    maxSurge: share('maxSurge'),
    maxUnavailable: share('maxUnavailable'),
    minReadySeconds: countAt(raw, 0, 'spec', 'minReadySeconds'),
  };
};

const updateFacts = (raw: unknown, kind: string): UpdateFacts => {
  const isOnDelete = textAt(raw, 'spec', 'updateStrategy', 'type') === 'OnDelete';
  const isPaused = at(raw, 'spec', 'paused') === true;
  return {
    mode: isPaused ? 'Paused' : isOnDelete ? 'OnDelete' : 'Rolling',
    partition: countAt(raw, 0, 'spec', 'updateStrategy', 'rollingUpdate', 'partition'),
    revision: textAt(raw, 'status', 'updateRevision') || textAt(raw, 'status', 'stableRS'),
    ...(isOnEachNode(kind) && {
      maxUnavailable: String(
        at(raw, 'spec', 'updateStrategy', 'rollingUpdate', 'maxUnavailable') ?? 1,
      ),
    }),
    ...(at(raw, 'status', 'abort') === true && { isAborted: true }),
  };
};

const progressFacts = (
  raw: unknown,
): Pick<WorkloadFacts, 'createFailure' | 'progressDeadlineMs'> => {
  const failure = listAt(raw, 'status', 'conditions').find(
    (each) => textAt(each, 'status') === 'True' && textAt(each, 'reason') === 'FailedCreate',
  );
  const createFailure = messageOf(failure).slice(0, MAX_STATUS_MESSAGE);
  const progressDeadlineMs = 1_000 * countAt(raw, 0, 'spec', 'progressDeadlineSeconds');
  return {
    ...(failure !== undefined && { createFailure }),
    ...(progressDeadlineMs > 0 && { progressDeadlineMs }),
  };
};

/**
 * Reads a raw workload; `null` when it has no identity.
 * @param type `apiVersion` and `kind`, which items of a list do not carry
 */
export const workloadFacts = (
  raw: unknown,
  type: { readonly apiVersion: string; readonly kind: string },
): WorkloadFacts | null => {
  const id = identity(raw);
  if (id === null) return null;
  const { counts = REPLICAS } = workloadKind(type.kind) ?? {};
  return {
    ref: { ...type, namespace: id.namespace, name: id.name, uid: id.uid },
    resourceVersion: id.resourceVersion,
    createdAtMs: timeAt(raw, 'metadata', 'creationTimestamp') ?? undefined,
    desiredReplicas: countAt(raw, 1, ...counts.desired),
    presentReplicas: countAt(raw, 0, ...counts.present),
    readyReplicas: countAt(raw, 0, ...counts.ready),
    updatedReplicas: countAt(raw, 0, ...counts.updated),
    update: updateFacts(raw, type.kind),
    generation: countAt(raw, 0, 'metadata', 'generation'),
    // Argo Rollouts writes it as text.
    observedGeneration: countAt(
      raw,
      Number(textAt(raw, 'status', 'observedGeneration')) || 0,
      'status',
      'observedGeneration',
    ),
    labels: textsAt(raw, 'metadata', 'labels'),
    ...(isOnEachNode(type.kind) && hostAccessOf(raw)),
    podLabels: textsAt(raw, 'spec', 'selector', 'matchLabels'),
    annotations: textsAt(raw, 'metadata', 'annotations'),
    rollout: type.kind === 'Deployment' ? rolloutFacts(raw) : null,
    ...(isUndoneByAbort(type.kind) && argoFacts(raw)),
    ...progressFacts(raw),
  };
};
