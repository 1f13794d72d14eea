// SPDX-License-Identifier: Apache-2.0
/**
 * Raw objects without what nobody here reads: a pod of 9 KiB is mostly its environment and mounts.
 * What a reader of `objects/` finds in a trimmed object is what it finds in the whole one. Effects are never
 * computed from a trimmed object: their targets are read again.
 */

import { areTooLong, MAX_TESTS_LENGTH } from '../../api/invariant-spec.ts';
import {
  hasReplicas,
  WATCHED_KINDS,
  WORKLOAD_KINDS,
} from '../../base/domain/cluster/workload-kinds.ts';
import { type Fields, isRecord } from '../../base/domain/runtime/json.ts';
import type { Unread } from '../../base/domain/runtime/unread.ts';
import { ADAPTERS } from './changes/adapters.ts';
import { SNAPSHOT, snapshotOf } from './changes/snapshot.ts';
import { configurationOf } from './configuration.ts';
import { hostAccessOf } from './host-access.ts';
import { seenJobOf } from './job-facts.ts';
import { localDataOf } from './local-data.ts';
import { messageOf } from './message.ts';
import { nodeTermsOf, ownTolerations } from './placement.ts';
import {
  controllerOf,
  failingInits,
  isResizeObstacle,
  isSharedVolume,
  isSidecar,
  isWritableClaim,
  memoryUseIn,
  runsToCompletion,
} from './pod-facts.ts';
import { imagesOf } from './pod-images.ts';
import { isTcp, PROBE_FIELDS, PROBE_HANDLERS } from './pod-ports.ts';
import { gatedMsOf, startupOf, waitsOf } from './pod-startup.ts';
import { isStuck, MAX_STATUS_MESSAGE, PROBE_TIMING, podCondition } from './pod-trouble.ts';
import { at, listAt, textAt } from './raw-json.ts';
import { backendsOf } from './route-backends.ts';
import { rulesOf } from './route-rules.ts';
import { cronFacts, finalCondition } from './run-facts.ts';
import { storeOf } from './stores/recognize.ts';
import { writtenFieldsOf } from './written-fields.ts';

/** Marks of ours are short; what is longer is somebody's data, such as the last applied configuration. */
const MAX_NOTE = 256;
const OWN_MARKS = 'homeostat.dev/';

interface Collection {
  readonly group: string;
  readonly resource: string;
}

/** Picks fields that are there. */
const pick = (value: unknown, ...names: readonly string[]): Fields => {
  const picked: Record<string, unknown> = {};
  for (const name of names) {
    const found = at(value, name);
    if (found !== undefined) picked[name] = found;
  }
  return picked;
};

/** Keeps every name, as it matters whether there are annotations at all, and no long value. */
const shortNotes = (notes: unknown): unknown => {
  if (!isRecord(notes)) return notes;
  const isKept = ([name, value]: readonly [string, unknown]): boolean =>
    name.startsWith(OWN_MARKS) || typeof value !== 'string' || value.length <= MAX_NOTE;
  const entries = Object.entries(notes);
  if (entries.every(isKept)) return notes;
  return Object.fromEntries(entries.map((each) => (isKept(each) ? each : [each[0], ''])));
};

const trimmedMeta = (raw: object): Fields => {
  const meta = at(raw, 'metadata');
  const { annotations, managedFields: _, ...rest } = isRecord(meta) ? meta : {};
  return {
    ...rest,
    ...(annotations === undefined ? {} : { annotations: shortNotes(annotations) }),
  };
};

const limitsOf = (container: unknown): Fields => {
  const limits = pick(at(container, 'resources', 'limits'), 'memory', 'cpu');
  return Object.keys(limits).length === 0 ? {} : { resources: { limits } };
};

/** The reason of a condition or a container state, with the start of its message. */
const reasonOf = (source: unknown): Fields => {
  const message = messageOf(source).slice(0, MAX_STATUS_MESSAGE);
  return { ...pick(source, 'reason'), ...(message !== '' && { message }) };
};

/** The port of each probe, the path and period of an HTTP probe, and what gives a container time to start. */
const probesOf = (container: unknown): Fields =>
  Object.fromEntries(
    PROBE_FIELDS.flatMap((field) => {
      const probe = at(container, field);
      const handlers = Object.entries(pick(probe, ...PROBE_HANDLERS));
      const kept = {
        ...Object.fromEntries(handlers.map(([name, each]) => [name, pick(each, 'path', 'port')])),
        ...(at(probe, 'httpGet') !== undefined && pick(probe, 'periodSeconds')),
        ...(field === 'startupProbe' && pick(probe, ...PROBE_TIMING)),
        ...(field === 'readinessProbe' && pick(probe, 'initialDelaySeconds')),
      };
      const isKept = field === 'startupProbe' ? probe !== undefined : Object.keys(kept).length > 0;
      return isKept ? [[field, kept]] : [];
    }),
  );

const trimmedContainer = (raw: object, container: unknown): Fields => {
  const ports = listAt(container, 'ports').map((port) => ({
    ...pick(port, 'name', 'containerPort', 'hostPort'),
    ...(!isTcp(port) && pick(port, 'protocol')),
  }));
  return {
    ...pick(container, 'name', 'restartPolicy'),
    ...limitsOf(container),
    ...memoryUseIn(raw, container),
    ...probesOf(container),
    ...(ports.length === 0 ? {} : { ports }),
  };
};

const EMPTY_DIR = { emptyDir: {} };

/** Keeps claims, exclusive volumes, and that there is an emptyDir. Mounts are dropped, so a claim itself says whether it is read-only. */
const trimmedVolume = (raw: object, volume: unknown): readonly unknown[] => {
  const [name, claim] = [pick(volume, 'name'), at(volume, 'persistentVolumeClaim')];
  if (isWritableClaim(raw, volume)) return [isRecord(claim) ? volume : { ...name, ephemeral: {} }];
  if (isRecord(claim)) return [{ ...name, persistentVolumeClaim: { ...claim, readOnly: true } }];
  if (isRecord(at(volume, 'emptyDir'))) return [EMPTY_DIR];
  return isSharedVolume(volume) ? [] : [volume];
};

const trimmedState = (state: unknown): Fields => {
  const [running, terminated] = [at(state, 'running'), at(state, 'terminated')];
  return {
    ...(running === undefined ? {} : { running: pick(running, 'startedAt') }),
    ...(terminated === undefined
      ? {}
      : { terminated: pick(terminated, 'reason', 'exitCode', 'startedAt', 'finishedAt') }),
  };
};

const trimmedContainerStatus = (status: unknown, isPodReady: boolean): Fields => ({
  ...pick(status, 'name', 'restartCount'),
  ...(!isPodReady && at(status, 'ready') === true && { ready: true }),
  ...limitsOf(status),
  state: {
    ...trimmedState(at(status, 'state')),
    ...(isStuck(status) && { waiting: reasonOf(at(status, 'state', 'waiting')) }),
  },
  lastState: trimmedState(at(status, 'lastState')),
});

/** Keeps the condition Ready, and those that say why a pod is not Ready, or was so late. */
const trimmedConditions = (raw: object): readonly Fields[] => {
  const ready = podCondition(raw, 'Ready');
  const ofGated = gatedMsOf(raw) > 0 ? ['ContainersReady'] : [];
  const others = textAt(ready, 'status') === 'True' ? ofGated : ['ContainersReady', 'PodScheduled'];
  return [ready, ...others.map((type) => podCondition(raw, type))]
    .filter(isRecord)
    .map((each) => ({ ...pick(each, 'type', 'status', 'lastTransitionTime'), ...reasonOf(each) }))
    .concat(listAt(raw, 'status', 'conditions').filter(isRecord).filter(isResizeObstacle));
};

/** @param inits names of the init containers that are kept */
const trimmedStatus = (raw: object, inits: ReadonlySet<string>): Fields => {
  const status = at(raw, 'status');
  const isReady = textAt(podCondition(raw, 'Ready'), 'status') === 'True';
  const ofContainer = (each: unknown) => trimmedContainerStatus(each, isReady);
  const ofInits = listAt(status, 'initContainerStatuses').filter(
    (each) => inits.has(textAt(each, 'name')) || isStuck(each),
  );
  return {
    ...pick(status, 'phase', 'podIP', 'podIPs', 'hostIP'),
    ...reasonOf(status),
    ...limitsOf(status),
    conditions: trimmedConditions(raw),
    containerStatuses: listAt(status, 'containerStatuses').map(ofContainer),
    ...(ofInits.length > 0 && { initContainerStatuses: ofInits.map(ofContainer) }),
  };
};

/** What the pod asks of its node, where it asks for anything. */
const trimmedPlacement = (raw: object): Fields => {
  const tolerations = ownTolerations(raw);
  const nodeSelectorTerms = nodeTermsOf(raw);
  const required = { requiredDuringSchedulingIgnoredDuringExecution: { nodeSelectorTerms } };
  return {
    ...pick(at(raw, 'spec'), 'nodeSelector'),
    ...(tolerations.length > 0 && { tolerations }),
    ...(nodeSelectorTerms.length > 0 && { affinity: { nodeAffinity: required } }),
  };
};

const trimmedPod = (raw: object): Fields => {
  const spec = at(raw, 'spec');
  const volumes = listAt(spec, 'volumes').flatMap((volume) => trimmedVolume(raw, volume));
  const readinessGates = waitsOf(raw).closedGates?.map((conditionType) => ({ conditionType }));
  const sidecars = listAt(spec, 'initContainers').filter(isSidecar);
  const inits = [...sidecars, ...failingInits(raw).map((each) => each.spec)];
  return {
    metadata: trimmedMeta(raw),
    ...configurationOf(raw),
    ...startupOf(raw),
    ...imagesOf(raw),
    ...localDataOf(raw, [...listAt(spec, 'containers'), ...sidecars]),
    spec: {
      ...pick(
        spec,
        'nodeName',
        'hostNetwork',
        'serviceAccountName',
        'terminationGracePeriodSeconds',
      ),
      ...(runsToCompletion(raw) && pick(spec, 'restartPolicy')),
      ...(readinessGates && { readinessGates }),
      ...trimmedPlacement(raw),
      ...limitsOf(spec),
      containers: listAt(spec, 'containers').map((each) => trimmedContainer(raw, each)),
      ...(inits.length > 0 && { initContainers: inits.map((each) => trimmedContainer(raw, each)) }),
      ...(volumes.length === 0 ? {} : { volumes }),
    },
    status: trimmedStatus(raw, new Set(inits.map((each) => textAt(each, 'name')))),
  };
};

/** A workload or ReplicaSet without the pod that it would make. */
const trimmedOwner = (raw: object): Fields => {
  const spec = at(raw, 'spec');
  const { template: _, ...rest } = isRecord(spec) ? spec : {};
  return { ...raw, metadata: trimmedMeta(raw), spec: rest };
};

/** A node without its images, addresses and heartbeats. */
const trimmedNode = (raw: object): Fields => ({
  metadata: pick(
    at(raw, 'metadata'),
    'name',
    'uid',
    'resourceVersion',
    'labels',
    'creationTimestamp',
    'deletionTimestamp',
    'finalizers',
  ),
  spec: pick(at(raw, 'spec'), 'unschedulable', 'taints'),
  status: {
    conditions: listAt(raw, 'status', 'conditions').map((each) =>
      pick(each, 'type', 'status', 'reason', 'message', 'lastTransitionTime'),
    ),
  },
});

const TOO_LONG = { text: ' '.repeat(MAX_TESTS_LENGTH) };

/** By rule: stands for all tests that are over the limit, and is refused as they are. */
const TOO_LONG_TESTS = {
  cel: [{ given: TOO_LONG, holds: true }],
  temporal: [{ timeline: [{ at: '0s', given: TOO_LONG }], holds: true }],
};

/** Parsed, the `given` of one InvariantSpec can take 25 MB: a few dozen would fill the heap. */
const trimmedInvariant = (raw: object): Fields => {
  const spec = at(raw, 'spec');
  const lean = { ...raw, metadata: trimmedMeta(raw) };
  if (!isRecord(spec)) return lean;
  const replaced = Object.entries(TOO_LONG_TESTS).flatMap(([field, tests]) => {
    const rule = spec[field];
    return isRecord(rule) && areTooLong(rule['tests']) ? [[field, { ...rule, tests }]] : [];
  });
  return { ...lean, spec: { ...spec, ...Object.fromEntries(replaced) } };
};

const members = (...names: readonly string[]): Unread =>
  Object.fromEntries(names.map((name) => [name, true] as const));

const META = members('managedFields');

/** The bulk of a container. Its image, command line, variables and mounts are parsed, summarized, and then dropped. */
const CONTAINER = members(
  'securityContext',
  'lifecycle',
  'terminationMessagePath',
  'terminationMessagePolicy',
);

const CONTAINER_STATUS = members(
  'image',
  'containerID',
  'volumeMounts',
  'allocatedResources',
  'user',
);

/** A list of DaemonSets keeps its templates, which an InvariantSpec may read. */
const ofWorkloads = <T>(value: T): Readonly<Record<string, T>> =>
  Object.fromEntries(
    WORKLOAD_KINDS.filter(({ kind }) => hasReplicas(kind)).map(({ group, resource }) => [
      `${group}/${resource}`,
      value,
    ]),
  );

const OWNER: Unread = { metadata: META, spec: members('template') };

/** What makes objects long, and is dropped by {@link trimmed} in any case: it need not even be parsed. */
const BULK: Readonly<Record<string, Unread>> = {
  '/pods': {
    metadata: META,
    spec: { containers: CONTAINER, initContainers: CONTAINER, ephemeralContainers: true },
    status: {
      containerStatuses: CONTAINER_STATUS,
      initContainerStatuses: CONTAINER_STATUS,
      ephemeralContainerStatuses: true,
    },
  },
  '/nodes': { metadata: META, status: members('images') },
  ...ofWorkloads(OWNER),
  'apps/replicasets': OWNER,
  // Their managed fields tell whether Git owns the minimum.
  'autoscaling/horizontalpodautoscalers': {},
  'keda.sh/scaledobjects': {},
};

/** Names the members of an object of this collection that need not be parsed. */
export const bulkOf = ({ group, resource }: Collection): Unread =>
  BULK[`${group}/${resource}`] ?? { metadata: META };

/** Its status lists every resource twice, and ten earlier deploys. */
const trimmedApplication = (raw: object): Fields => {
  const { resources: _resources, history: _history, ...status } = Object(at(raw, 'status'));
  const operationState = pick(status.operationState, 'phase', 'message', 'finishedAt');
  return { ...raw, status: { ...status, operationState } };
};

const TRIMMERS: Readonly<Record<string, (raw: object) => Fields>> = {
  '/nodes': trimmedNode,
  '/pods': trimmedPod,
  '/services': (raw) => ({ ...raw, metadata: trimmedMeta(raw) }),
  ...ofWorkloads(trimmedOwner),
  'apps/replicasets': trimmedOwner,
  'argoproj.io/applications': trimmedApplication,
  'homeostat.dev/invariantspecs': trimmedInvariant,
};

/** Drops what nobody reads of an object of this collection; of others nothing is dropped. */
export const trimmed = <T extends object>({ group, resource }: Collection, raw: T): T => {
  const trim = TRIMMERS[`${group}/${resource}`];
  return trim === undefined ? raw : (trim(raw) as T);
};

/** Of the managed fields, those of `spec` and `metadata` are parsed, to be summarized. */
const WITH_MANAGERS: Unread = {
  metadata: { managedFields: { fieldsV1: members('f:status') } },
};

const identityOf = (raw: object, ...more: readonly string[]): Fields => ({
  metadata: pick(trimmedMeta(raw), 'namespace', 'name', 'uid', 'resourceVersion', ...more),
});

const watchedWorkload = (raw: object): Fields => ({
  ...identityOf(raw, 'labels', 'annotations', 'creationTimestamp', 'generation'),
  spec: pick(
    at(raw, 'spec'),
    'replicas',
    'selector',
    'paused',
    'strategy',
    'updateStrategy',
    'minReadySeconds',
    'progressDeadlineSeconds',
    'workloadRef',
  ),
  status: {
    ...Object(at(raw, 'status')),
    conditions: listAt(raw, 'status', 'conditions').filter(
      (each) => at(each, 'reason') === 'FailedCreate',
    ),
  },
  writtenFields: writtenFieldsOf(raw),
  ...hostAccessOf(raw),
});

const watchedJob = (raw: object): Fields => {
  const end = finalCondition(raw);
  const kept = {
    ...pick(end, 'type', 'status', 'lastTransitionTime'),
    ...(at(end, 'type') === 'Failed' && reasonOf(end)),
  };
  return {
    ...identityOf(raw, 'creationTimestamp', controllerOf(raw) ? 'ownerReferences' : 'labels'),
    spec: pick(at(raw, 'spec'), 'suspend', 'managedBy', 'activeDeadlineSeconds'),
    status: { ...pick(at(raw, 'status'), 'startTime'), conditions: end ? [kept] : [] },
    seen: seenJobOf(raw),
  };
};

const watchedRoute = (raw: object): Fields => ({
  ...identityOf(raw),
  ...backendsOf(raw),
  rules: rulesOf(raw),
});

/** What the cache reads of these collections, where that differs from what decisions read of their lists. */
const WATCHED_PARTS: Readonly<Record<string, (raw: object) => Fields>> = {
  ...Object.fromEntries(WORKLOAD_KINDS.map(({ resource }) => [resource, watchedWorkload])),
  statefulsets: (raw) => ({ ...watchedWorkload(raw), ...storeOf(raw) }),
  cronjobs: (raw) => ({
    ...identityOf(raw, 'labels', 'annotations', 'creationTimestamp'),
    cron: cronFacts(raw),
  }),
  jobs: watchedJob,
  ingresses: watchedRoute,
  httproutes: watchedRoute,
  ingressroutes: watchedRoute,
  replicasets: (raw) => identityOf(raw, 'labels', 'annotations', 'ownerReferences'),
  services: (raw) => ({
    ...identityOf(raw),
    spec: pick(at(raw, 'spec'), 'selector', 'type', 'clusterIP', 'clusterIPs', 'ports'),
  }),
};

/** How a watch reads a collection. An object whose changes are logged keeps a snapshot of what is dropped. */
export const watchedForm = (type: Collection) => {
  const { resource } = type;
  const isLogged = ADAPTERS.has(resource);
  const keep =
    WATCHED_PARTS[resource] ?? (isLogged ? identityOf : (raw: object) => trimmed(type, raw));
  const isWorkload = WATCHED_KINDS.some((each) => each.resource === resource);
  const unread: Unread = { ...WITH_MANAGERS, ...(!isWorkload && members('status')) };
  return {
    unread: isLogged ? unread : keep === watchedJob ? { metadata: META } : bulkOf(type),
    trim: <T extends object>(raw: T): T =>
      (isLogged ? { ...keep(raw), [SNAPSHOT]: snapshotOf(resource, raw) } : keep(raw)) as T,
  };
};
