// SPDX-License-Identifier: Apache-2.0
/** Lists which changes can lead to each reason that Kubernetes gives for an outage. */

import { isProgramFailure, type OutageReason, SCALE } from '../../evidence/outage.ts';
import { isEdit, isRemoval, type WorkloadChange } from '../change.ts';
import type { ChangeCheckInput, FaultFacts } from './facts.ts';

/** Returns whether a change has a field whose path matches. */
export const touches = ({ fields }: WorkloadChange, paths: RegExp): boolean =>
  fields.some(({ path }) => paths.test(path));

/** Returns by how much a change of replicas scales up. Negative if it scales down, and NaN if that is unknown. */
export const addedReplicas = ({ fields: [field] }: Pick<WorkloadChange, 'fields'>): number =>
  Number(field?.to) - Number(field?.from);

/** Tests whether a change explains an outage. */
type Explains = ((change: WorkloadChange, fault: FaultFacts) => boolean) & {
  /** For a test of the pod template: the fields that it looks for. */
  readonly paths?: RegExp;
};

/** Tests whether the pod template changed in one of these fields. The test carries `paths` for `isFieldOfReason`. */
const template = (paths: RegExp): Explains =>
  Object.assign((change: WorkloadChange) => change.kind === 'Template' && touches(change, paths), {
    paths,
  });

/** A node got a taint or a cordon that matches. */
const node =
  (paths: RegExp): Explains =>
  ({ kind, fields }) =>
    kind === 'Node' && fields.some(({ path, how }) => how !== 'removed' && paths.test(path));

/** A ResourceQuota explains an exceeded quota, and a LimitRange explains the other refusals to create pods. */
const quota: Explains = ({ kind, operation, object }, { outage }) => {
  if (kind !== 'Quota' || operation === 'Deleted') return false;
  if (object.kind === 'LimitRange') return outage?.reason !== 'QuotaExceeded';
  if (outage?.reason !== 'QuotaExceeded') return false;
  // If the outage names the quota that was exceeded, only that one counts.
  return outage.object === undefined || outage.object.name === object.name;
};

const scaledUp: Explains = (change) => change.kind === 'Replicas' && addedReplicas(change) > 0;

/** The Service that the outage names was edited or deleted. */
const service: Explains = (change, { outage }) =>
  change.kind === 'Service' && change.object.name === outage?.service && isEdit(change);

/** The change may have removed a ConfigMap, a Secret or a key that a container needs to start. */
const missingSetting: Explains = (change, { outage }) => {
  if ((change.kind !== 'ConfigMap' && change.kind !== 'Secret') || !isEdit(change)) return false;
  if (outage?.object !== undefined)
    return outage.object.kind === change.kind && outage.object.name === change.object.name;
  // For a missing key of a volume, the kubelet does not name the ConfigMap. So any edit that may remove a key counts.
  return change.fields.length === 0 || change.fields.some(({ how }) => how === 'removed');
};

/** The change is to the object that the outage names. */
const namedObject: Explains = (change, { outage }) =>
  change.kind !== 'Replicas' &&
  isEdit(change) &&
  change.object.kind === outage?.object?.kind &&
  change.object.name === outage.object.name;

/** The outage follows a scaling of its workload. */
const namedScaling: Explains = (change, { outage }) =>
  change.kind === 'Replicas' &&
  outage?.object?.kind === SCALE &&
  outage.object.name === change.object.name;

/** The pod template changed in a field that affects scheduling. */
const placement = template(
  /nodeSelector|nodeName|affinity|tolerations|topology|scheduler|resources|ports|volumes/,
);

/** What can lead to each reason that Kubernetes gives for an outage. One match is enough. `/./` matches any field. */
const EXPLANATIONS_BY_OUTAGE: Readonly<Record<string, readonly Explains[]>> = {
  QuotaExceeded: [quota, template(/resources/), scaledUp],
  ServiceAccountMissing: [template(/serviceAccount/)],
  PodsNotCreated: [quota, template(/template\.spec|labels/)],
  ClaimUnbound: [template(/volumes/)],
  NoCapacity: [placement, scaledUp, node(/./)],
  NodesCordoned: [node(/unschedulable/), placement],
  AffinityUnmet: [placement, scaledUp, node(/./)],
  TaintNotTolerated: [node(/taints/), placement],
  Unschedulable: [placement, node(/./)],
  NotScheduled: [template(/scheduler/)],
  VolumeUnavailable: [template(/volume/)],
  ServiceProtocol: [service, template(/ports/)],
  RouteBackend: [service, (change) => change.kind === 'Route' && touches(change, /backends/)],
  ResponsesStopped: [namedObject],
  ResponsesShifted: [namedObject, namedScaling],
  ScaledToZero: [(change) => change.kind === 'Replicas' && isRemoval(change)],
  ImageUnavailable: [template(/image/)],
  ConfigMissing: [missingSetting, template(/\.env|volume/)],
  ContainerNotCreated: [missingSetting, template(/template\.spec/)],
  ProbePort: [template(/Probe|ports/)],
  Evicted: [node(/NoExecute/), template(/resources|volumes/)],
  JobFailed: [template(/./)],
  ServiceSelector: [service, template(/labels/)],
  ServicePort: [service, template(/ports/)],
} satisfies Partial<Record<OutageReason, readonly Explains[]>>;

/** Returns whether Kubernetes gives a more exact reason than that the program fails. */
export const hasExactReason = ({ outage }: FaultFacts): boolean =>
  outage !== undefined && !isProgramFailure(outage.reason) && !outage.isUnexplained;

/** Returns whether a change to the cause can lead to the reason of its outage. */
export const leadsToReason = ({ change, role, fault }: ChangeCheckInput): boolean =>
  role === 'cause' &&
  (EXPLANATIONS_BY_OUTAGE[fault.outage?.reason ?? ''] ?? []).some((explains) =>
    explains(change, fault),
  );

/** Any field of a template could lead to these reasons, so none stands out. */
const UNSPECIFIC: readonly string[] = ['PodsNotCreated', 'ContainerNotCreated', 'JobFailed'];

/** Returns whether a field of a pod template is among the few that can lead to a reason. */
export const isFieldOfReason = (path: string, reason = ''): boolean =>
  path.startsWith('spec.template.') &&
  Object.hasOwn(EXPLANATIONS_BY_OUTAGE, reason) &&
  !UNSPECIFIC.includes(reason) &&
  (EXPLANATIONS_BY_OUTAGE[reason] ?? []).some(({ paths }) => paths?.test(path));
