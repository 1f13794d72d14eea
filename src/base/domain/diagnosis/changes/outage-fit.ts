// SPDX-License-Identifier: Apache-2.0
/** Which changes lead to which of the reasons that Kubernetes gives for an outage. Pure. */

import { isProgramFailure, type OutageReason } from '../../evidence/outage.ts';
import { isEdit, isRemoval, type WorkloadChange } from '../change.ts';
import type { FaultFacts, Question } from './facts.ts';

export const touches = ({ fields }: WorkloadChange, paths: RegExp): boolean =>
  fields.some(({ path }) => paths.test(path));

export const addedReplicas = ({ fields: [field] }: Pick<WorkloadChange, 'fields'>): number =>
  Number(field?.to) - Number(field?.from);

type Explains = ((change: WorkloadChange, fault: FaultFacts) => boolean) & {
  /** The fields of a pod template that it is about. */
  readonly paths?: RegExp;
};

const template = (paths: RegExp): Explains =>
  Object.assign((change: WorkloadChange) => change.kind === 'Template' && touches(change, paths), {
    paths,
  });
const node =
  (paths: RegExp): Explains =>
  ({ kind, fields }) =>
    kind === 'Node' && fields.some(({ path, how }) => how !== 'removed' && paths.test(path));
const quota: Explains = ({ kind, operation, object }, { outage }) =>
  kind === 'Quota' &&
  operation !== 'Deleted' &&
  (object.kind === 'LimitRange'
    ? outage?.reason !== 'QuotaExceeded'
    : outage?.reason === 'QuotaExceeded' && (outage.object ?? object).name === object.name);
const scaledUp: Explains = (change) => change.kind === 'Replicas' && addedReplicas(change) > 0;
const service: Explains = (change, { outage }) =>
  change.kind === 'Service' && change.object.name === outage?.service && isEdit(change);
/** For a missing key of a volume, the kubelet does not name the ConfigMap. */
const missingConfigMap: Explains = (change, { outage }) =>
  change.kind === 'ConfigMap' &&
  isEdit(change) &&
  (outage?.object === undefined
    ? change.fields.length === 0 || change.fields.some(({ how }) => how === 'removed')
    : outage.object.kind === 'ConfigMap' && outage.object.name === change.object.name);
const named: Explains = (change, { outage }) =>
  change.kind !== 'Replicas' &&
  isEdit(change) &&
  change.object.kind === outage?.object?.kind &&
  change.object.name === outage.object.name;
const placement = template(
  /nodeSelector|nodeName|affinity|tolerations|topology|scheduler|resources|ports|volumes/,
);

/** What can lead to each reason that Kubernetes gives for an outage. */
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
  ResponsesStopped: [named],
  ScaledToZero: [(change) => change.kind === 'Replicas' && isRemoval(change)],
  ImageUnavailable: [template(/image/)],
  ConfigMissing: [missingConfigMap, template(/\.env|volume/)],
  ContainerNotCreated: [missingConfigMap, template(/template\.spec/)],
  ProbePort: [template(/Probe|ports/)],
  Evicted: [node(/NoExecute/), template(/resources|volumes/)],
  JobFailed: [template(/./)],
  ServiceSelector: [service, template(/labels/)],
  ServicePort: [service, template(/ports/)],
} satisfies Partial<Record<OutageReason, readonly Explains[]>>;

/** Kubernetes says more than that the program fails. */
export const hasExactReason = ({ outage }: FaultFacts): boolean =>
  outage !== undefined && !isProgramFailure(outage.reason) && !outage.isUnexplained;

export const leadsToReason = ({ change, role, fault }: Question): boolean =>
  role === 'cause' &&
  (EXPLANATIONS_BY_OUTAGE[fault.outage?.reason ?? ''] ?? []).some((each) => each(change, fault));

/** Any field could lead to these, so none stands out. */
const UNSPECIFIC: readonly string[] = ['PodsNotCreated', 'ContainerNotCreated', 'JobFailed'];

/** Returns whether a field of a pod template is among the few that can lead to a reason. */
export const isFieldOfReason = (path: string, reason = ''): boolean =>
  path.startsWith('spec.template.') &&
  Object.hasOwn(EXPLANATIONS_BY_OUTAGE, reason) &&
  !UNSPECIFIC.includes(reason) &&
  (EXPLANATIONS_BY_OUTAGE[reason] ?? []).some(({ paths }) => paths?.test(path));
