// SPDX-License-Identifier: Apache-2.0
/** Finds the parts of the input that no search covers. With any of them, the answer cannot be that all holds. */

import { isAbout } from '../../api/invariant-spec.ts';
import { selectingTarget } from '../../api/policy-target.ts';
import { isSelected, type WorkloadSelection } from '../../api/workload-selection.ts';
import { isNeverHealed } from '../../base/domain/cluster/marks.ts';
import { hasReplicas, isHealable } from '../../base/domain/cluster/workload-kinds.ts';
import { at } from '../../kubernetes/objects/raw-json.ts';
import { objectText, type Unchecked } from './finding.ts';
import { type Circumstances, type Inventory, isUsable, targetableOf } from './inventory.ts';
import { isKnownKind, type Manifest } from './manifest.ts';
import { invariantIn, policiesIn, unknownStepIn } from './rules.ts';
import { unreadableIn } from './unreadable.ts';

const isPolicy = ({ id }: Manifest): boolean => id.kind.endsWith('HealingPolicy');

const wantedText = ({ kind, resourceName }: Pick<WorkloadSelection, 'kind' | 'resourceName'>) =>
  resourceName === undefined ? `${kind} with its labels` : `${kind} ${resourceName}`;

const selectsNothing = (
  { id }: Manifest,
  path: Unchecked['path'],
  wanted = 'workload that it selects',
): Unchecked => ({
  cause: 'SelectsNothing',
  object: id,
  path,
  message: `there is no ${wanted}${id.namespace === '' ? '' : ` in namespace ${id.namespace}`}`,
});

/** Finds the targets that select a workload which the model lacks. Kinds on which nothing acts need no model. */
const ofLacking = (all: readonly Manifest[], settings: Circumstances): readonly Unchecked[] => {
  const usable = Map.groupBy(all.filter(isUsable), ({ id }) => `${id.kind} ${id.namespace}`);
  const of = (kind: string, namespace = '') => usable.get(`${kind} ${namespace}`) ?? [];
  return all
    .filter(({ id }) => isHealable(id.kind) && !isNeverHealed(id.namespace, settings))
    .filter((each) => !isKnownKind(each) || at(each.raw, 'spec', 'workloadRef') !== undefined)
    .flatMap((workload) => {
      const { kind, namespace } = workload.id;
      const found = {
        own: of('HealingPolicy', namespace),
        cluster: of('ClusterHealingPolicy'),
        namespace: of('Namespace').find(({ id }) => id.name === namespace),
      };
      const what = isKnownKind(workload) ? '`workloadRef`' : kind;
      const message = `it selects ${objectText(workload.id)}, and the model has no ${what}: move that to a policy of its own, to have the others verified`;
      return policiesIn(namespace, found, settings.operatorNamespace).flatMap(
        ({ id, value }): Unchecked[] => {
          const target = selectingTarget(value, targetableOf(workload));
          if (target === undefined) return [];
          const path = ['spec', 'targets', value.spec.targets.indexOf(target)];
          return [{ cause: 'Unreadable', object: id, path, message }];
        },
      );
    });
};

const ofPolicy = (policy: Manifest, selected: readonly Inventory[]): readonly Unchecked[] => {
  const step = unknownStepIn(policy);
  if (step !== undefined) {
    const message = `step ${step} has no action that this version knows: remove it, or upgrade Homeostat`;
    return [{ cause: 'Unreadable', object: policy.id, path: ['spec', 'actions'], message }];
  }
  const parsed = selected[0]?.policies.find(({ id }) => objectText(id) === objectText(policy.id));
  if (parsed === undefined) return [selectsNothing(policy, ['spec', 'targets'])];
  // A selector may well match nothing beside others that do, and so may a name in one of many namespaces.
  return parsed.value.spec.targets.flatMap((target, index) =>
    target.resourceName === undefined ||
    parsed.value.cluster !== undefined ||
    selected.some(({ workload }) => isSelected(target, targetableOf(workload)))
      ? []
      : selectsNothing(policy, ['spec', 'targets', index], wantedText(target)),
  );
};

/** A Kustomize patch is no gap if its base is there, which may name another namespace. */
const ofFragments = (manifests: readonly Manifest[]): readonly Unchecked[] => {
  const keyOf = ({ id }: Manifest): string => `${id.kind} ${id.name}`;
  const whole = new Set(manifests.filter(isUsable).map(keyOf));
  return manifests
    .filter((each) => isKnownKind(each) && !whole.has(keyOf(each)))
    .filter(({ id }) => hasReplicas(id.kind) || id.kind === 'PodDisruptionBudget')
    .map(({ id }) => ({
      cause: 'Unreadable',
      object: id,
      path: ['spec'],
      message: `it has no ${hasReplicas(id.kind) ? 'name, valid selector or containers' : 'name or valid selector'} of its own`,
    }));
};

/** A budget whose selector cannot be read belongs to no workload, though it may be meant for any. */
const ofBudgets = (manifests: readonly Manifest[]): readonly Unchecked[] =>
  manifests
    .filter(({ id }) => id.kind === 'PodDisruptionBudget')
    .flatMap(unreadableIn)
    .filter(({ path }) => path.includes('selector'));

/**
 * Lists the rules that apply to none of the given workloads, and the objects that could not be read at all.
 * @param inventories all of them, also those that are not explored
 */
export const uncheckedIn = (
  manifests: readonly Manifest[],
  inventories: readonly Inventory[],
  { isPartial = false, ...settings }: Circumstances,
): readonly Unchecked[] => {
  const given = inventories.filter(({ isAssumed }) => !isAssumed);
  const usable = manifests.filter(isUsable);
  const selected = Map.groupBy(
    given.flatMap((inventory) => inventory.policies.map(({ id }) => ({ id, inventory }))),
    ({ id }) => objectText(id),
  );
  const lacking = ofLacking(manifests, settings);
  return [
    ...lacking,
    ...usable
      .filter((each) => isPolicy(each) && !(isPartial && each.id.namespace === ''))
      .filter(({ id }) => !lacking.some(({ object }) => object === id))
      .flatMap((policy) =>
        ofPolicy(
          policy,
          selected.get(objectText(policy.id))?.map(({ inventory }) => inventory) ?? [],
        ),
      ),
    ...usable
      .filter(({ id }) => id.kind === 'InvariantSpec')
      .flatMap(invariantIn)
      .filter(({ value }) => !given.some(({ workload }) => isAbout(value, targetableOf(workload))))
      .map((each) => selectsNothing(each, ['spec', 'target'], wantedText(each.value.spec.target))),
    // An autoscaler may also scale a kind that Homeostat does not know.
    ...inventories
      .filter(({ isAssumed, workload }) => isAssumed && hasReplicas(workload.id.kind))
      .flatMap(({ workload: { id }, autoscalers }) =>
        autoscalers.map((each) =>
          selectsNothing(each, ['spec', 'scaleTargetRef'], `${id.kind} ${id.name}`),
        ),
      ),
    ...ofFragments(manifests),
    ...ofBudgets(usable),
  ];
};

/** Fields by which an object runs pods, or refers to a workload. */
const ABOUT_PODS = [
  'template',
  'jobTemplate',
  'containers',
  'scaleTargetRef',
  'targetRef',
  'selector',
];

/** Returns whether the input has policies or InvariantSpecs, and no sign of the workloads that they are for. */
export const isRulesAlone = (manifests: readonly Manifest[]): boolean =>
  manifests.some((each) => isPolicy(each) || each.id.kind === 'InvariantSpec') &&
  !manifests.some(
    ({ id, raw }) =>
      hasReplicas(id.kind) || ABOUT_PODS.some((field) => at(raw, 'spec', field) !== undefined),
  );
