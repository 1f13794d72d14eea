// SPDX-License-Identifier: Apache-2.0
/**
 * A change to an object that a workload depends on, and the tests and texts for it. A change never contains the value
 * of a ConfigMap key or of an environment variable.
 */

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
  Autoscaler: 'HorizontalPodAutoscalers',
  /** A field that no other kind covers, such as a workload's strategy, a Service's annotation or a disruption budget. */
  Settings: 'other fields',
  /** Seen through kube-state-metrics. It has no fields, because Secrets are never read. */
  Secret: 'Secrets',
  /** Seen through kube-state-metrics. Its object has the kind `Helm`, and its one field is `revision`. */
  Release: 'Helm revisions',
} as const;

export type ChangeKind = keyof typeof CHANGE_KINDS;

/** How long the kubelet may take to update a mounted ConfigMap. */
export const MOUNT_DELAY_MS = 120_000;

/** A value that is restored this soon after Homeostat's write is drift correction. A later write is a new deploy. */
export const OVERWRITE_MS = 30_000;

export interface ChangedField {
  readonly path: string;
  /** Missing if the field only changed its value. */
  readonly how?: 'added' | 'removed';
  /** Only for fields that cannot hold a credential, such as an image or a port. */
  readonly from?: string | undefined;
  readonly to?: string | undefined;
  /** Identifies a new image whose name is too long for `to`. */
  readonly imageHash?: string | undefined;
}

/** Refers to an object by name, which stays valid after a deletion. The namespace of a Node is empty. */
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
  /** For an update, an empty list means that the previous version was not seen. */
  readonly fields: readonly ChangedField[];
  /** The field manager, or empty if unknown. Kubernetes does not record who deletes an object or a field. */
  readonly manager: string;
  readonly origin?: Origin | undefined;
  readonly atMs: UnixMs;
  /** The change was seen at `atMs`, but may have been made as early as this. */
  readonly earliestMs?: UnixMs | undefined;
  /** For a NetworkPolicy, route or quota: its `spec` before the change, as JSON, if that is small. */
  readonly previousSpec?: string;
  /** Whether the change restores an earlier version. Missing if no earlier version was seen. */
  readonly isUndo?: boolean;
  /** Set if the change restores a value that another manager had just replaced: the time of that replacement. */
  readonly overwritesMs?: UnixMs;
  /** For a Node: it belongs to the control plane. */
  readonly isControlPlane?: boolean;
  /** For a Release: every later revision up to this time is known. */
  readonly knownUntilMs?: UnixMs;
  /** For a Secret: other objects got new labels or annotations at that time, and it may have got nothing else. */
  readonly mayBeUnchanged?: boolean;
}

/** A change as it has reached one workload. */
export interface WorkloadChange extends ObservedChange {
  /** When the change took effect. `null` if no container has read it yet. */
  readonly effectiveMs: UnixMs | null;
  /** How much later than that it may have taken effect. */
  readonly lagMs?: number;
  /** When a container first started with the change. Many programs read a mounted file only at their start. */
  readonly loadedMs?: UnixMs;
}

/** Returns whether Homeostat itself has made the change. */
export const isHomeostatChange = ({ manager }: ObservedChange): boolean =>
  manager === FIELD_MANAGER;

/** Returns whether someone other than Homeostat has changed what runs, or how it is reached. */
export const isDeploy = (change: ObservedChange): boolean =>
  !isHomeostatChange(change) &&
  isEdit(change) &&
  !['Node', 'Replicas', 'Autoscaler'].includes(change.kind);

/** Returns whether only labels or annotations of an object have changed. Many charts put a commit or a date there. */
export const isMetadataOnly = ({ fields }: ObservedChange): boolean =>
  fields.length > 0 && fields.every(({ path }) => path.startsWith('metadata.'));

/** Returns whether an existing object has changed, or may have. Creating an object, or an identical copy, is no edit. */
export const isEdit = ({ operation, fields }: ObservedChange): boolean =>
  operation !== 'Created' && (operation !== 'Recreated' || fields.length > 0);

/**
 * Returns whether a field is an annotation that `kubectl rollout restart` or a chart writes to replace the pods.
 * @param field a path in the pod template, or its {@link fieldText}
 */
export const isRestartField = (field: string): boolean =>
  /^(spec\.template\.)?metadata\.annotations\.\S*(restart|rollme|redeploy)/i.test(field);

/**
 * The fields that are written to replace the pods after their settings have changed: a chart's annotation such as
 * `checksum/config`, or Reloader's variable `STAKATER_...`.
 */
const RELOAD_FIELD =
  /^spec\.template\.metadata\.annotations\..*(checksum|hash|reload)|\.env\.STAKATER_/i;

/**
 * Returns whether a new pod template only replaces the pods, and is no release. Without fields, a recreated workload is
 * an identical copy and counts, whereas an update has unknown contents and does not.
 */
export const isRestartOnly = ({ kind, operation, fields }: ObservedChange): boolean =>
  kind === 'Template' &&
  (operation === 'Recreated' || fields.length > 0) &&
  fields.every(({ path }) => isRestartField(path) || RELOAD_FIELD.test(path));

/** Returns whether someone has restarted the pods, and not because their settings changed. */
export const isPlainRestart = (change: ObservedChange): boolean =>
  isRestartOnly(change) &&
  change.fields.length > 0 &&
  change.fields.every(({ path }) => isRestartField(path));

/** Returns whether a change scales a workload to zero, or deletes a workload or a Service. */
export const isRemoval = ({ kind, operation, fields }: ObservedChange): boolean => {
  if (kind === 'Replicas') return fields[0]?.to === '0';
  return (kind === 'Template' || kind === 'Service') && operation === 'Deleted';
};

/** Returns the container images from before (`from`) or after (`to`) some changes. */
export const imagesIn = (
  changes: readonly ObservedChange[],
  side: 'from' | 'to',
): readonly string[] =>
  changes
    .flatMap(({ fields }) => fields)
    .filter(({ path }) => path.endsWith('].image'))
    .flatMap((field) => field[side] || []);

/** For example: `containers[web].image from web:1 to web:2`. */
export const fieldText = ({ path, how, from, to }: ChangedField): string => {
  const name = path.replace(/^spec\.template\.(spec\.)?/, '');
  if (how === 'removed') return `${name} removed`;
  if (to === undefined) return how === undefined ? name : `${name} added`;
  return from === undefined ? `${name} set to ${to}` : `${name} from ${from} to ${to}`;
};

/** Reads the notation of {@link fieldText}, which is how `status.changes` stores a field. */
export const parseField = (stored: string): ChangedField => {
  // The forms are `PATH`, `PATH added`, `PATH removed`, `PATH from A to B` and `PATH set to B`. Any other text is taken
  // as a path.
  const [, path = stored, how, from, to] =
    /^(\S+)(?: (added|removed)| (?:from (.*?)|set) to (.*))?$/s.exec(stored) ?? [];
  return { path, from, to, ...((how === 'added' || how === 'removed') && { how }) };
};

const SHOWN_FIELDS = 3;
const KIND_TEXTS: Readonly<Record<string, string>> = {
  FeatureFlag: 'feature flag',
  Helm: 'release',
};

/** Describes a change in a clause. It takes the form in which an Incident stores changes. */
export const changeClause = (change: {
  readonly kind: string;
  readonly name: string;
  readonly operation?: string | undefined;
  readonly manager?: string | undefined;
  readonly fields: readonly string[];
}): string => {
  const { kind, name, operation = 'Updated', manager, fields } = change;
  const verb = operation === 'Updated' ? 'changed' : operation.toLowerCase();
  const object = `${KIND_TEXTS[kind] ?? kind} ${name}`;
  const shown = fields
    .slice(0, SHOWN_FIELDS)
    .concat(fields.length > SHOWN_FIELDS ? 'and more' : []);
  const clause = manager ? `${manager} ${verb} ${object}` : `${object} was ${verb}`;
  return shown.length === 0 ? clause : `${clause} (${shown.join(', ')})`;
};

/** For example: `kubectl-edit changed ConfigMap web (data.MODE)`. */
export const changeText = (change: ObservedChange): string =>
  changeClause({ ...change, ...change.object, fields: change.fields.map(fieldText) });
