// SPDX-License-Identifier: Apache-2.0
/** The objects that are verified, from files or from a cluster, and edits of them. */
import { at, textAt } from '../../kubernetes/objects/raw-json.ts';
import { type Edit, type ObjectId, objectText } from './finding.ts';

/** An object as raw JSON. Its `id` has the namespace that it would be applied to. */
export interface Manifest {
  readonly id: ObjectId;
  readonly raw: unknown;
}

/** The API group of each kind that is read. */
const GROUPS: ReadonlyMap<string, string> = new Map([
  ['HealingPolicy', 'homeostat.dev'],
  ['ClusterHealingPolicy', 'homeostat.dev'],
  ['InvariantSpec', 'homeostat.dev'],
  ['Deployment', 'apps'],
  ['StatefulSet', 'apps'],
  ['Rollout', 'argoproj.io'],
  ['Application', 'argoproj.io'],
  ['HorizontalPodAutoscaler', 'autoscaling'],
  ['ScaledObject', 'keda.sh'],
  ['VerticalPodAutoscaler', 'autoscaling.k8s.io'],
  ['PodDisruptionBudget', 'policy'],
  ['NetworkPolicy', 'networking.k8s.io'],
  ['Service', ''],
  ['PersistentVolumeClaim', ''],
  ['LimitRange', ''],
  ['Namespace', ''],
]);

const CLUSTER_SCOPED: ReadonlySet<string> = new Set(['ClusterHealingPolicy', 'Namespace']);

/**
 * Identifies a raw object.
 * @param namespace for an object that names none
 */
export const manifestOf = (raw: unknown, namespace = 'default'): Manifest => {
  const kind = textAt(raw, 'kind');
  const own = textAt(raw, 'metadata', 'namespace') || namespace;
  const name = textAt(raw, 'metadata', 'name');
  return { id: { kind, namespace: CLUSTER_SCOPED.has(kind) ? '' : own, name }, raw };
};

/** Returns whether an object is of a kind that the checks read. */
export const isKnownKind = ({ id, raw }: Manifest): boolean => {
  const [, group = ''] = textAt(raw, 'apiVersion').split('/').toReversed();
  return GROUPS.get(id.kind) === group;
};

/** Returns whether an object was read from an API server, which has filled in its defaults. */
export const isLive = ({ raw }: Manifest): boolean => textAt(raw, 'metadata', 'uid') !== '';

const edited = (node: unknown, [step, ...rest]: Edit['path'], value: unknown): unknown => {
  if (step === undefined) return value;
  const child = edited(at(node, String(step)), rest, value);
  if (typeof step === 'number') {
    const items = Array.isArray(node) ? node : [];
    return child === undefined ? items.toSpliced(step, 1) : items.toSpliced(step, 1, child);
  }
  const { [step]: _, ...others } = (node ?? {}) as Readonly<Record<string, unknown>>;
  return child === undefined ? others : { ...others, [step]: child };
};

/** Applies edits in order. The arguments are not changed. */
export const applyEdits = (
  manifests: readonly Manifest[],
  edits: readonly Edit[],
): readonly Manifest[] =>
  manifests.flatMap((manifest) => {
    const own = edits.filter(({ object }) => objectText(object) === objectText(manifest.id));
    const raw = own.reduce((node, { path, value }) => edited(node, path, value), manifest.raw);
    if (raw === manifest.raw) return [manifest];
    return raw === undefined ? [] : [{ id: manifest.id, raw }];
  });
