// SPDX-License-Identifier: Apache-2.0
/** Says which fields of an object a revert may write, and what it keeps of a healthy object to do so. */

import {
  FLOOR,
  isMarked,
  NO_ROLLBACK,
  protectingMark,
} from '../../../../../base/domain/cluster/marks.ts';
import {
  isRoute,
  restorableCollection,
} from '../../../../../base/domain/cluster/restorable-kinds.ts';
import { isHealable } from '../../../../../base/domain/cluster/workload-kinds.ts';
import type { ChangeKind, ObjectName } from '../../../../../base/domain/diagnosis/change.ts';
import {
  isByAuthor,
  isNoise,
  metadataGroup,
  VERSION_LABELS,
} from '../../../../../kubernetes/objects/changes/metadata.ts';
import { at, listAt, marksOf, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { LAST_APPLIED } from '../../../../../kubernetes/objects/replica-owner.ts';

/** The parts of an object that go back whole with a kind of change. Any other field does only if a change names it. */
export const PARTS: Readonly<Partial<Record<ChangeKind, readonly (readonly string[])[]>>> = {
  ConfigMap: [['data'], ['binaryData']],
  Template: [['spec', 'template']],
  Replicas: [['spec', 'replicas']],
  Service: [
    ['spec', 'selector'],
    ['spec', 'ports'],
  ],
  Route: [['spec']],
  Autoscaler: [['spec']],
};

/** The fields of `spec` that are never written. */
const FIXED_FIELDS = {
  // These are immutable, or allocated by Kubernetes.
  Service: ['clusterIP', 'clusterIPs', 'ipFamilies', 'ipFamilyPolicy', 'healthCheckNodePort'],
  workload: [
    // Immutable.
    'selector',
    'serviceName',
    'podManagementPolicy',
    'volumeClaimTemplates',
    // The previous value could delete volumes, pods or revisions, or end a pause that someone wants.
    'persistentVolumeClaimRetentionPolicy',
    'ordinals',
    'revisionHistoryLimit',
    'paused',
    // An Argo Rollout would take another template, or restart.
    'workloadRef',
    'restartAt',
  ],
};

/** Matches the labels and annotations that steer Homeostat or a deploy tool, such as a suspension or a sync wave. */
const FOR_TOOLS = /^([\w.-]+\.)?(homeostat\.dev|helm\.sh|fluxcd\.io|argoproj\.io)\//;

/** Whether a field is never written. @param path as the change log names it, such as `spec.strategy` */
export const isFixed = (kind: string, path: string): boolean => {
  const [part, field = '', ...rest] = path.split('.');
  const key = rest.join('.');
  if (part === 'metadata')
    return !['labels', 'annotations'].includes(field) || isNoise(key) || FOR_TOOLS.test(key);
  if (part !== 'spec') return part !== 'data' && part !== 'binaryData';
  if (kind === 'Service') return FIXED_FIELDS.Service.includes(field);
  return isHealable(kind) && FIXED_FIELDS.workload.includes(field);
};

/** Whether a Service is reachable only inside the cluster. */
export const isInternalService = (service: unknown): boolean =>
  !['NodePort', 'LoadBalancer'].includes(textAt(service, 'spec', 'type')) &&
  listAt(service, 'spec', 'externalIPs').length === 0;

/** Whether a deleted object is created again. An external Service is not, since it would come back with a new address. */
export const isCreatedAgain = (kind: string, healthy: unknown): boolean =>
  kind === 'ConfigMap' || isRoute(kind) || (kind === 'Service' && isInternalService(healthy));

/** Whether a ReplicaHold has raised the minimum of an autoscaler, which is then neither kept as healthy nor written. */
export const isHeld = (raw: unknown): boolean =>
  textAt(raw, 'metadata', 'annotations', FLOOR) !== '';

/** Names the mark that keeps an undo from an object. @param isRelease whether an earlier release would return */
export const protectionOf = (raw: unknown, isRelease: boolean): string | null =>
  isRelease &&
  [raw, at(raw, 'spec', 'template')].some((each) =>
    isMarked(marksOf(each).annotations, NO_ROLLBACK),
  )
    ? `the annotation \`${NO_ROLLBACK}\``
    : protectingMark(marksOf(raw));

/** Returns where the API server keeps an object. */
export const placeOf = ({ kind, namespace, name }: ObjectName) => ({
  ...restorableCollection(kind),
  namespace,
  name,
});

/** Returns the HorizontalPodAutoscaler that scales a workload; `undefined` if there is none. */
export const autoscalerOf = (
  { kind, name }: ObjectName,
  autoscalers: readonly unknown[],
): unknown =>
  autoscalers.find((each) => {
    const target = at(each, 'spec', 'scaleTargetRef');
    return at(target, 'kind') === kind && at(target, 'name') === name;
  });

const picked = (raw: unknown, ...names: readonly string[]) =>
  Object.fromEntries(names.map((name) => [name, at(raw, name)]));

/**
 * Drops a cluster IP that Kubernetes allocated, since another Service may have it by the time this one is created
 * again. An IP that the user's manifest sets is kept: the field is immutable, so the next deploy would fail on any
 * other. The manifest sets it if the Service is headless, or if a field manager owns the field.
 */
const withoutAllocatedAddress = (service: unknown): unknown => {
  const setsOwnAddress =
    textAt(service, 'spec', 'clusterIP') === 'None' ||
    listAt(service, 'metadata', 'managedFields').some((each) =>
      ['f:clusterIP', 'f:clusterIPs'].some((field) => at(each, 'fieldsV1', 'f:spec', field)),
    );
  const { clusterIP: _, clusterIPs: __, ...rest } = Object(at(service, 'spec'));
  return setsOwnAddress ? at(service, 'spec') : rest;
};

/**
 * Keeps the labels and annotations that the change log compares, and kubectl's copy of the manifest. The others, such
 * as a Deployment's revision, change with each rollout, and would make equal versions differ.
 */
const workloadMetadata = (raw: unknown): object => {
  const kept = (part: 'labels' | 'annotations', more: readonly string[]) => {
    const compared = Object.keys(metadataGroup(Object(raw), part, isByAuthor));
    return picked(at(raw, 'metadata', part), ...compared, ...more);
  };
  return {
    labels: kept('labels', VERSION_LABELS),
    annotations: kept('annotations', [LAST_APPLIED]),
  };
};

/** Reduces an object to what is needed to restore it, and to know who owns it. */
export const manifestOf = (kind: string, raw: unknown): object => {
  const { group, version } = restorableCollection(kind);
  return {
    apiVersion: group === '' ? version : `${group}/${version}`,
    kind,
    metadata: isHealable(kind)
      ? workloadMetadata(raw)
      : picked(at(raw, 'metadata'), 'labels', 'annotations', 'ownerReferences', 'managedFields'),
    ...picked(raw, 'spec', 'data', 'binaryData', 'immutable'),
    ...(kind === 'Service' && { spec: withoutAllocatedAddress(raw) }),
  };
};
