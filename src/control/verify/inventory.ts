// SPDX-License-Identifier: Apache-2.0
/** Groups the input by workload: each workload with everything that acts on it or constrains it. */
import type { HealingPolicy, PolicyTarget } from '../../api/healing-policy.ts';
import { exceptionFor, type InvariantSpec, isAbout } from '../../api/invariant-spec.ts';
import { selectingTarget, type Targetable } from '../../api/policy-target.ts';
import { selectorMatches } from '../../base/domain/cluster/label-selector.ts';
import { isNeverHealed, type NamespaceSettings } from '../../base/domain/cluster/marks.ts';
import { hasReplicas } from '../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { at, listAt, textAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { isKedasOwn } from '../../kubernetes/objects/replica-owner.ts';
import { selectingBudget, selectorAt } from '../../kubernetes/objects/selecting-facts.ts';
import { objectText } from './finding.ts';
import { type GitSource, gitSourceOf } from './git.ts';
import { isKnownKind, type Manifest, manifestOf } from './manifest.ts';
import { invariantIn, type Parsed, policiesIn } from './rules.ts';

/** One workload and the objects around it. */
export interface Inventory {
  readonly workload: Manifest;
  /** True if the input only refers to the workload. It is then a stand-in, and nothing is known about its pods. */
  readonly isAssumed: boolean;
  /** The policies that select it, in every mode. */
  readonly policies: readonly Parsed<HealingPolicy>[];
  /** Without those that have an exception for it. */
  readonly invariants: readonly Parsed<InvariantSpec>[];
  /** HPAs and ScaledObjects, without the HPAs that KEDA manages. */
  readonly autoscalers: readonly Manifest[];
  readonly verticalAutoscalers: readonly Manifest[];
  /** The PodDisruptionBudgets that select its pods, each with the other workloads that it selects. */
  readonly budgets: readonly (Manifest & { readonly others: readonly Manifest[] })[];
  /** Other autoscaled workloads whose selector overlaps with its own, with their autoscalers. */
  readonly overlapping: readonly { readonly workload: Manifest; readonly autoscaler: Manifest }[];
  /** The Services and NetworkPolicies of the namespace. */
  readonly selecting: readonly Manifest[];
  /** The PersistentVolumeClaims of its pod template that the input has. */
  readonly claims: readonly Manifest[];
  /** Those of the namespace. */
  readonly limitRanges: readonly Manifest[];
  readonly namespace: Manifest | undefined;
  readonly git: GitSource;
}

/** What an inventory depends on besides the objects. */
export interface Circumstances extends NamespaceSettings {
  /** Decides which exceptions of InvariantSpecs have expired. */
  readonly nowMs: UnixMs;
  /** True if the input is one namespace of a cluster, whose ClusterHealingPolicies may be for the others. */
  readonly isPartial?: boolean;
}

/** Reads the labels of a workload's pods. */
export const podLabelsOf = oncePer(({ raw }: Manifest) =>
  textsAt(raw, 'spec', 'template', 'metadata', 'labels'),
);

const selectorOf = oncePer(({ raw }: Manifest) => selectorAt(raw, 'selector'));

/** Reads what policies and InvariantSpecs select a workload by. */
export const targetableOf = oncePer(
  ({ id, raw }: Manifest): Targetable => ({
    ref: { ...id, apiVersion: textAt(raw, 'apiVersion'), uid: objectText(id) },
    labels: textsAt(raw, 'metadata', 'labels'),
  }),
);

/** A Kustomize patch has the kind and name of a workload, but not its selector. */
const isWorkload = ({ id, raw }: Manifest): boolean =>
  hasReplicas(id.kind) &&
  at(raw, 'spec', 'selector') !== undefined &&
  listAt(raw, 'spec', 'template', 'spec', 'containers').length > 0;

/** The API server would reject such a selector, and the readers of the operator rely on that. */
export const isBrokenSelector = (selector: unknown): boolean =>
  listAt(selector, 'matchExpressions').some(
    (each) => textAt(each, 'key') === '' || !Array.isArray(at(each, 'values') ?? []),
  );

const hasBrokenSelector = ({ raw }: Manifest): boolean =>
  ['selector', 'podSelector'].some((field) => isBrokenSelector(at(raw, 'spec', field)));

/** Returns whether an object takes part in the checks. */
export const isUsable = (manifest: Manifest): boolean =>
  isKnownKind(manifest) &&
  manifest.id.name !== '' &&
  !hasBrokenSelector(manifest) &&
  (!hasReplicas(manifest.id.kind) || isWorkload(manifest));

const referenceOf = ({ id, raw }: Manifest) => {
  const field = id.kind === 'VerticalPodAutoscaler' ? 'targetRef' : 'scaleTargetRef';
  const text = (name: string): string => textAt(raw, 'spec', field, name);
  return {
    apiVersion: text('apiVersion') || 'apps/v1',
    kind: text('kind') || 'Deployment',
    name: text('name'),
  };
};

const keyOf = ({ kind, name }: { readonly kind: string; readonly name: string }): string =>
  `${kind}/${name}`;

/** A ScaledObject can take over an existing HPA by its name. */
const withoutKedasOwn = (autoscalers: readonly Manifest[]): readonly Manifest[] => {
  const taken = autoscalers.map(({ raw }) =>
    textAt(raw, 'spec', 'advanced', 'horizontalPodAutoscalerConfig', 'name'),
  );
  return autoscalers.filter(
    ({ id, raw }) => id.kind === 'ScaledObject' || !(isKedasOwn(raw) || taken.includes(id.name)),
  );
};

const standIn = (
  namespace: string,
  { apiVersion, kind, name }: ReturnType<typeof referenceOf>,
): Manifest => {
  const labels = { app: 'assumed' };
  const resources = { requests: { cpu: '1' }, limits: { memory: '1Gi' } };
  const template = { metadata: { labels }, spec: { containers: [{ name: 'app', resources }] } };
  const spec = { selector: { matchLabels: labels }, template };
  return manifestOf({ apiVersion, kind, metadata: { namespace, name }, spec });
};

/** Stands for the name of a workload that a policy selects by labels, if the input has none. */
export const ANY_NAME = '*';

const NOTHING_AROUND = {
  isAssumed: true,
  invariants: [],
  autoscalers: [],
  verticalAutoscalers: [],
  budgets: [],
  overlapping: [],
  selecting: [],
  claims: [],
  limitRanges: [],
  namespace: undefined,
  git: { replicas: null, revertedBy: null, application: undefined },
} as const;

/** The rules of a policy can be checked even if the input has nothing that it selects. */
const onlyPolicy = (namespace: string, policy: Parsed<HealingPolicy>): Inventory => {
  const target = policy.value.spec.targets[0] as PolicyTarget;
  const workload = standIn(namespace, { ...target, name: ANY_NAME });
  return { ...NOTHING_AROUND, workload, policies: [policy] };
};

type OfKind = (kind: string) => readonly Manifest[];

const byKind = (manifests: readonly Manifest[]): OfKind => {
  const groups = Map.groupBy(manifests, ({ id }) => id.kind);
  return (kind) => groups.get(kind) ?? [];
};

const budgetsOver = (budgets: readonly Manifest[], workloads: readonly Manifest[]) =>
  budgets.map((budget) => {
    const selector = selectingBudget(budget.raw)?.selector;
    const selects = (each: Manifest) => selector && selectorMatches(selector, podLabelsOf(each));
    return { budget, selected: workloads.filter(selects) };
  });

const overlaps = (a: Manifest, b: Manifest): boolean =>
  selectorMatches(selectorOf(a), podLabelsOf(b)) || selectorMatches(selectorOf(b), podLabelsOf(a));

/** Lists the PersistentVolumeClaims that the pod template of a workload names. */
export const claimNamesOf = ({ raw }: Manifest): readonly string[] =>
  listAt(raw, 'spec', 'template', 'spec', 'volumes')
    .map((each) => textAt(each, 'persistentVolumeClaim', 'claimName'))
    .filter((name) => name !== '');

const inNamespace = (
  name: string,
  manifests: readonly Manifest[],
  everywhere: OfKind,
  { nowMs, ...settings }: Circumstances,
): readonly Inventory[] => {
  const of = byKind(manifests);
  const namespace = everywhere('Namespace').find(({ id }) => id.name === name);
  const found = {
    own: of('HealingPolicy'),
    cluster: everywhere('ClusterHealingPolicy'),
    namespace,
  };
  const policies = isNeverHealed(name, settings)
    ? []
    : policiesIn(name, found, settings.operatorNamespace);
  const invariants = of('InvariantSpec').flatMap(invariantIn);
  const scalers = withoutKedasOwn([...of('HorizontalPodAutoscaler'), ...of('ScaledObject')]);
  const byTarget = (all: readonly Manifest[]) => Map.groupBy(all, (x) => keyOf(referenceOf(x)));
  const [scalersOf, verticalOf] = [byTarget(scalers), byTarget(of('VerticalPodAutoscaler'))];
  const given = manifests.filter(isWorkload);
  const workloads = new Map(given.map((each) => [keyOf(each.id), each]));
  const named = policies
    .flatMap(({ value }) => value.spec.targets)
    .map((each) => ({ ...each, name: each.resourceName ?? '' }));
  for (const reference of [...named, ...scalers.map(referenceOf)]) {
    if (reference.name !== '' && !workloads.has(keyOf(reference)))
      workloads.set(keyOf(reference), standIn(name, reference));
  }
  const budgets = budgetsOver(of('PodDisruptionBudget'), given);
  const scaled = given.flatMap((workload) =>
    (scalersOf.get(keyOf(workload.id)) ?? []).map((autoscaler) => ({ workload, autoscaler })),
  );
  const selecting = [...of('Service'), ...of('NetworkPolicy')];
  const isGiven = new Set(given);
  const inventories = [...workloads].map(([key, workload]): Inventory => {
    const target = targetableOf(workload);
    const rules = {
      workload,
      namespace,
      policies: policies.filter(({ value }) => selectingTarget(value, target) !== undefined),
      invariants: invariants.filter(
        ({ value }) => isAbout(value, target) && !exceptionFor(value.spec, target, nowMs),
      ),
      autoscalers: scalersOf.get(key) ?? [],
      verticalAutoscalers: verticalOf.get(key) ?? [],
    };
    if (!isGiven.has(workload)) return { ...NOTHING_AROUND, ...rules };
    const isOther = (each: Manifest): boolean => each !== workload;
    return {
      ...rules,
      isAssumed: false,
      selecting,
      limitRanges: of('LimitRange'),
      budgets: budgets
        .filter(({ selected }) => selected.includes(workload))
        .map(({ budget, selected }) => ({ ...budget, others: selected.filter(isOther) })),
      overlapping: scalersOf.has(key)
        ? scaled.filter((each) => isOther(each.workload) && overlaps(each.workload, workload))
        : [],
      claims: of('PersistentVolumeClaim').filter(({ id }) =>
        claimNamesOf(workload).includes(id.name),
      ),
      git: gitSourceOf(workload, everywhere('Application')),
    };
  });
  const used = new Set(inventories.flatMap((each) => each.policies));
  const unused = policies.filter((each) => !used.has(each) && each.value.cluster === undefined);
  return [...inventories, ...unused.map((each) => onlyPolicy(name, each))];
};

/** Lists the workloads of the input, and those that it refers to. Of an object that occurs twice the first counts. */
export const inventoriesOf = (
  manifests: readonly Manifest[],
  circumstances: Circumstances,
): readonly Inventory[] => {
  const copies = Map.groupBy(manifests.filter(isUsable), ({ id }) => objectText(id));
  const unique = [...copies.values()].flatMap((same) => same.slice(0, 1));
  const everywhere = byKind(unique);
  return [...Map.groupBy(unique, ({ id }) => id.namespace)].flatMap(([name, own]) =>
    name === '' ? [] : inNamespace(name, own, everywhere, circumstances),
  );
};

/** Lists the objects from which an inventory can be built again, for example after an edit. */
export const manifestsOf = (inventory: Inventory): readonly Manifest[] => {
  const { workload, isAssumed, namespace, git, budgets, overlapping } = inventory;
  return [
    ...(isAssumed ? [] : [workload]),
    ...inventory.policies,
    ...inventory.invariants,
    ...inventory.autoscalers,
    ...inventory.verticalAutoscalers,
    ...budgets.flatMap((each) => [each, ...each.others]),
    ...overlapping.flatMap((each) => [each.workload, each.autoscaler]),
    ...inventory.selecting,
    ...inventory.claims,
    ...inventory.limitRanges,
    ...[namespace, git.application].filter((each) => each !== undefined),
  ];
};
