// SPDX-License-Identifier: Apache-2.0
/** A change to something that a workload depends on. It never has the value of a ConfigMap or of a variable. */

import { FIELD_MANAGER } from '../cluster/cluster.ts';
import type { UnixMs } from '../runtime/clock.ts';

/** Each kind, with what it covers. */
export const CHANGE_KINDS = {
  Template: 'pod templates',
  Replicas: 'replicas',
  ConfigMap: 'ConfigMaps',
  Flag: 'feature flags',
  Service: 'Services',
  Route: 'Ingresses and HTTPRoutes',
  NetworkPolicy: 'NetworkPolicies',
  Quota: 'quotas',
  Node: 'taints and cordons',
} as const;

export type ChangeKind = keyof typeof CHANGE_KINDS;

/** How long the kubelet may take to update a mounted ConfigMap. */
export const MOUNT_DELAY_MS = 120_000;

/** Whoever restores a value this soon after Homeostat's write is correcting drift. Later it is a new deploy. */
export const OVERWRITE_MS = 30_000;

export interface ChangedField {
  readonly path: string;
  /** Missing: it has another value. */
  readonly how?: 'added' | 'removed';
  /** Only for fields that cannot hold a credential, such as an image or a port. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
}

/** By name, so that it outlives the deletion of the object. The namespace of a Node is empty. */
export interface ObjectName {
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
}

/** What deploys an object, according to its labels and annotations. `Helm` is a release that Helm's own CLI manages. */
export interface Origin extends ObjectName {
  readonly kind: 'Helm' | 'HelmRelease' | 'Kustomization' | 'Application';
  /** The name and version of its chart. */
  readonly chart?: string;
}

export interface ObservedChange {
  readonly kind: ChangeKind;
  readonly object: ObjectName;
  readonly operation: 'Created' | 'Updated' | 'Deleted' | 'Recreated';
  /** Empty for an update: the previous version was not seen. */
  readonly fields: readonly ChangedField[];
  /** The field manager; empty: unknown. Kubernetes does not record who deletes an object or a field. */
  readonly manager: string;
  readonly origin?: Origin | undefined;
  readonly atMs: UnixMs;
  /** It was seen at `atMs`, but may have been made since this time. */
  readonly earliestMs?: UnixMs | undefined;
  /** Of a NetworkPolicy, route or quota: its `spec` before the change, as JSON, if that is small. */
  readonly previousSpec?: string;
  /** Whether it restores an earlier version; missing: none was seen. */
  readonly isUndo?: boolean;
  /** It restores what another manager had replaced just before, at this time. */
  readonly overwritesMs?: UnixMs;
  /** Of a Node. */
  readonly isControlPlane?: boolean;
}

/** A change as it has reached one workload. */
export interface WorkloadChange extends ObservedChange {
  /** `null`: no container has read it yet. */
  readonly effectiveMs: UnixMs | null;
  /** How much later it may have taken effect. */
  readonly lagMs?: number;
  /** When a container first started with it. Many programs read a mounted file only then. */
  readonly loadedMs?: UnixMs;
}

export const isOwnChange = ({ manager }: ObservedChange): boolean => manager === FIELD_MANAGER;

/** Somebody else has changed what runs, or how it is reached. */
export const isDeploy = (change: ObservedChange): boolean =>
  !isOwnChange(change) && isEdit(change) && change.kind !== 'Node' && change.kind !== 'Replicas';

/** It has changed something, or may have. */
export const isEdit = ({ operation, fields }: ObservedChange): boolean =>
  operation !== 'Created' && (operation !== 'Recreated' || fields.length > 0);

/** What `kubectl rollout restart` and charts write to have the pods replaced. Takes a template's path, or its {@link fieldText}. */
export const isRestartField = (field: string): boolean =>
  /^(spec\.template\.)?metadata\.annotations\.\S*(restart|rollme|redeploy)/i.test(field);

/** What charts and Reloader write to have the pods replaced because their settings have changed. */
const RELOAD_FIELD =
  /^spec\.template\.metadata\.annotations\..*(checksum|hash|reload)|\.env\.STAKATER_/i;

/** Returns whether a new pod template only replaces the pods, and is no release. */
export const isRestartOnly = ({ kind, operation, fields }: ObservedChange): boolean =>
  kind === 'Template' &&
  (operation === 'Recreated' || fields.length > 0) &&
  fields.every(({ path }) => isRestartField(path) || RELOAD_FIELD.test(path));

/** Returns whether someone has restarted the pods, and not because their settings changed. */
export const isPlainRestart = (change: ObservedChange): boolean =>
  isRestartOnly(change) &&
  change.fields.length > 0 &&
  change.fields.every(({ path }) => isRestartField(path));

/** After it, a workload has no pods, or a name leads to none. */
export const isRemoval = ({ kind, operation, fields }: ObservedChange): boolean =>
  kind === 'Replicas'
    ? fields[0]?.to === '0'
    : (kind === 'Template' || kind === 'Service') && operation === 'Deleted';

export const imagesIn = (
  changes: readonly ObservedChange[],
  side: 'from' | 'to',
): readonly string[] =>
  changes.flatMap(({ fields }) =>
    fields.flatMap((each) => (each.path.endsWith('].image') && each[side]) || []),
  );

export const fieldText = ({ path, how, from, to }: ChangedField): string => {
  const name = path.replace(/^spec\.template\.(spec\.)?/, '');
  if (how === 'removed') return `${name} removed`;
  if (to === undefined) return how === undefined ? name : `${name} added`;
  return from === undefined ? `${name} set to ${to}` : `${name} from ${from} to ${to}`;
};

/** Reads the notation of {@link fieldText}, which is how `status.changes` stores a field. */
export const parseField = (stored: string): ChangedField => {
  const [, path = stored, how, from, to] =
    /^(\S+)(?: (added|removed)| (?:from (.*?)|set) to (.*))?$/s.exec(stored) ?? [];
  return { path, from, to, ...((how === 'added' || how === 'removed') && { how }) };
};

const SHOWN_FIELDS = 3;

/** Describes a change, as an Incident stores it, in a clause. */
export const changeClause = (change: {
  readonly kind: string;
  readonly name: string;
  readonly operation?: string | undefined;
  readonly manager?: string | undefined;
  readonly fields: readonly string[];
}): string => {
  const { kind, name, operation = 'Updated', manager, fields } = change;
  const verb = operation === 'Updated' ? 'changed' : operation.toLowerCase();
  const object = `${kind === 'FeatureFlag' ? 'feature flag' : kind} ${name}`;
  const shown = fields
    .slice(0, SHOWN_FIELDS)
    .concat(fields.length > SHOWN_FIELDS ? 'and more' : []);
  const clause = manager ? `${manager} ${verb} ${object}` : `${object} was ${verb}`;
  return shown.length === 0 ? clause : `${clause} (${shown.join(', ')})`;
};

/** For example: `kubectl-edit changed ConfigMap web (data.MODE)`. */
export const changeText = (change: ObservedChange): string =>
  changeClause({ ...change, ...change.object, fields: change.fields.map(fieldText) });
