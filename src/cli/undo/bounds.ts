// SPDX-License-Identifier: Apache-2.0
/**
 * What a rollback may write. Whoever may write Secrets in a namespace decides what its stored manifests say, so Helm
 * gets no more than such a user has.
 */
import { protectionOf } from '../../control/healing/actions/undo/revert/adapters.ts';
import type { ResourceType } from '../../kubernetes/client/resource.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { objectText, type Previewed, type ReleaseObject } from './preview.ts';

type RbacRule = Readonly<Record<'apiGroups' | 'resources' | 'verbs', readonly string[]>>;
type Resource = Pick<ResourceType, 'group' | 'resource'>;

export interface Bounds {
  readonly namespace: string;
  /** The rules of the ClusterRole `edit`. Missing if Helm runs as a given ServiceAccount, which has its own limits. */
  readonly edit?: readonly Partial<RbacRule>[] | undefined;
}

const WRITES = ['create', 'patch', 'delete'];

/** What `edit` allows in every cluster, for a user who may not read that ClusterRole. */
export const BUILT_IN_EDIT: readonly RbacRule[] = Object.entries({
  '': ['configmaps', 'persistentvolumeclaims', 'pods', 'secrets', 'serviceaccounts', 'services'],
  apps: ['daemonsets', 'deployments', 'replicasets', 'statefulsets'],
  autoscaling: ['horizontalpodautoscalers'],
  batch: ['cronjobs', 'jobs'],
  'networking.k8s.io': ['ingresses'],
  policy: ['poddisruptionbudgets'],
}).map(([group, resources]) => ({ apiGroups: [group], resources, verbs: WRITES }));

/** Whether a resource decides who may do what, or reach whom. An undo never writes one. */
export const controlsAccess = ({ group, resource }: Resource): boolean =>
  ['rbac.authorization.k8s.io', 'homeostat.dev'].includes(group) ||
  /^role(binding)?s$|(network|authorization)policies$/.test(resource);

const allows = (rules: readonly Partial<RbacRule>[], { group, resource }: Resource): boolean => {
  const has = (list: readonly string[] = [], item = '') =>
    list.includes(item) || list.includes('*');
  const own = rules
    .filter((rule) => !('resourceNames' in rule))
    .filter((rule) => has(rule.apiGroups, group) && has(rule.resources, resource));
  return WRITES.every((verb) => own.some(({ verbs }) => has(verbs, verb)));
};

/** Says why Helm may not write an object; `null` if it may. */
export const whyOutOfBounds = (
  { type, namespace }: ReleaseObject,
  bounds: Bounds,
): string | null => {
  if (controlsAccess(type)) return 'an undo never changes permissions or policies';
  if (!type.namespaced) return 'it is cluster-wide';
  if (namespace !== bounds.namespace) return `it is in the namespace ${namespace}`;
  return bounds.edit && !allows(bounds.edit, type)
    ? 'the role `edit` does not cover that kind (--service-account names an account that does)'
    : null;
};

/** Deleting a custom resource may delete whatever its controller manages. */
const mayHoldData = ({ type: { group, resource } }: ReleaseObject): boolean =>
  ['persistentvolumeclaims', 'statefulsets'].includes(resource) ||
  !BUILT_IN_EDIT.some(({ apiGroups }) => apiGroups.includes(group));

/** Only a StatefulSet has this policy. */
const losesClaims = ({ live, after }: Previewed): boolean =>
  at(after, 'spec', 'persistentVolumeClaimRetentionPolicy', 'whenScaled') === 'Delete' &&
  Number(at(after, 'spec', 'replicas')) < Number(at(live, 'spec', 'replicas'));

const objectionTo = (object: Previewed, bounds: Bounds): string | null => {
  const outside = whyOutOfBounds(object, bounds);
  if (outside !== null) return outside;
  // Helm deletes an object that has the name of a hook, before it creates the hook.
  if (['delete', 'hook'].includes(object.effect) && mayHoldData(object))
    return 'deleting it may delete data';
  if (losesClaims(object)) return 'with fewer replicas it deletes their volume claims';
  const mark = protectionOf(object.live, true);
  return mark && `it has ${mark}`;
};

const VERBS = { create: 'create', change: 'change', delete: 'delete', hook: 'run the hook' };

/** Lists every reason to refuse the rollback. */
export const refusalsOf = (preview: readonly Previewed[], bounds: Bounds): readonly string[] =>
  preview.flatMap((object) => {
    if (object.effect === 'none') return [];
    const why = objectionTo(object, bounds);
    const hint = object.effect === 'hook' ? ' (--hooks skip leaves the hooks out)' : '';
    return why ? `it would ${VERBS[object.effect]} ${objectText(object)}, and ${why}${hint}` : [];
  });

const VERBS_BY_EFFECT = {
  none: ['get', 'patch'],
  change: ['get', 'patch'],
  create: ['get', 'patch'],
  delete: ['get', 'delete'],
  hook: ['get', 'patch', 'delete'],
};

/**
 * Builds the Role for one rollback. RBAC cannot limit `create`, `list` and `watch` to names.
 * @param stores the names of the Secrets in which Helm keeps the release
 */
export const rulesFor = (preview: readonly Previewed[], stores: readonly string[]) => [
  { apiGroups: [''], resources: ['secrets'], verbs: ['list', 'create'] },
  { apiGroups: [''], resources: ['secrets'], verbs: ['get', 'update'], resourceNames: stores },
  ...preview
    .filter(({ isOutOfBounds }) => !isOutOfBounds)
    .flatMap(({ type, name, effect }) => {
      const kind = { apiGroups: [type.group], resources: [type.resource] };
      return [
        { ...kind, verbs: VERBS_BY_EFFECT[effect], resourceNames: [name] },
        ...(effect === 'create' ? [{ ...kind, verbs: ['create'] }] : []),
        ...(effect === 'hook' ? [{ ...kind, verbs: ['create', 'list', 'watch'] }] : []),
      ];
    }),
];
