// SPDX-License-Identifier: Apache-2.0
/** Changes that might remove a violation. None is trusted: the search for a fix checks each one again. */
import { autoscale } from '../../api/autoscale.ts';
import type { HealingPolicy } from '../../api/healing-policy.ts';
import { selectingTarget } from '../../api/policy-target.ts';
import { at, countAt, listAt, textsAt } from '../../kubernetes/objects/raw-json.ts';
import { type Edit, type Field, objectText } from './finding.ts';
import { type Inventory, podLabelsOf, targetableOf } from './inventory.ts';
import type { Manifest } from './manifest.ts';
import { autoscalerOf } from './model/horizontal.ts';
import { HOSTNAME } from './model/world.ts';
import type { Lever, Violation } from './properties/violation.ts';
import type { Parsed } from './rules.ts';

/** A number to move from its present value towards a limit, no further than needed. */
export interface Range extends Field {
  readonly from: number;
  readonly limit: number;
  readonly unit?: '%';
}

/** Edits that belong together, or a number. */
export type Candidate = readonly Edit[] | Range;

interface Context extends Inventory {
  readonly violation: Violation;
  /** The policy that the violation is about, else all. */
  readonly about: readonly Parsed<HealingPolicy>[];
}

/** How many replicas a fix may add, and how many pods a budget may be raised to. */
const MAX_ADDED = 32;

const field = ({ id }: Manifest, ...path: Field['path']): Field => ({ object: id, path });
const spec = (manifest: Manifest, ...path: Field['path']): Field =>
  field(manifest, 'spec', ...path);
const set = (where: Field, value: unknown): readonly Edit[] => [{ ...where, value }];

/** Lists the fields that hold the parameters of an action, with these. */
const stepsWith = (policies: Context['about'], action: string) =>
  policies.flatMap((policy) =>
    policy.value.spec.actions.flatMap((step, index) => {
      const where = (...path: Field['path']) => spec(policy, 'actions', index, action, ...path);
      return action in step ? [{ policy, params: step[action], where }] : [];
    }),
  );

const declaredReplicas = ({ workload, isAssumed, autoscalers, git }: Inventory) =>
  isAssumed || (autoscalers.length > 0 && git.revertedBy === null)
    ? []
    : [{ ...spec(workload, 'replicas'), from: countAt(workload.raw, 1, 'spec', 'replicas') }];

const size = (context: Context): readonly Candidate[] => [
  ...context.autoscalers.map(autoscalerOf).map((scaler) => ({
    ...spec(scaler, scaler.fields.min),
    from: scaler.min,
    limit: scaler.max,
  })),
  ...context.autoscalers.map((scaler) => [spec(scaler, 'idleReplicaCount')]),
  ...stepsWith(context.policies, autoscale.id).map(({ params, where }) => ({
    ...where('minReplicas'),
    from: countAt(params, 0, 'minReplicas'),
    limit: countAt(params, MAX_ADDED, 'maxReplicas'),
  })),
  ...declaredReplicas(context).map((each) => ({ ...each, limit: each.from + MAX_ADDED })),
];

const maximum = (context: Context): readonly Candidate[] => [
  ...context.autoscalers.map(autoscalerOf).map((scaler) => ({
    ...spec(scaler, scaler.fields.max),
    from: scaler.max,
    limit: scaler.min,
  })),
  ...stepsWith(context.policies, autoscale.id).map(({ params, where }) => {
    const [min, max] = [countAt(params, 1, 'minReplicas'), countAt(params, 0, 'maxReplicas')];
    const present = Math.max(min, countAt(context.workload.raw, 1, 'spec', 'replicas'));
    return max === 0
      ? set(where('maxReplicas'), 2 * present)
      : { ...where('maxReplicas'), from: max, limit: min };
  }),
  ...declaredReplicas(context).map((each) => ({ ...each, limit: 1 })),
];

const disruptionBudget = ({ budgets }: Context): readonly Candidate[] =>
  budgets.length > 1
    ? budgets.toReversed().map((budget) => [field(budget)])
    : budgets.flatMap((budget) => {
        const from = countAt(budget.raw, 0, 'spec', 'minAvailable');
        const hasMinimum = (at(budget.raw, 'spec', 'minAvailable') ?? null) !== null;
        const removal = hasMinimum ? [spec(budget, 'minAvailable')] : [];
        return [
          ...(from > 1 ? [{ ...spec(budget, 'minAvailable'), from, limit: 1 }] : []),
          [...removal, ...set(spec(budget, 'maxUnavailable'), 1)],
        ];
      });

/** The default protects the other workloads of the policy too, so only a value that a user has chosen is lowered. */
const minHealthy = ({ about, workload }: Context): readonly Candidate[] =>
  about.flatMap((policy) => {
    const value = String(policy.value.spec.safety.minHealthy);
    const isNamed = selectingTarget(policy.value, targetableOf(workload))?.resourceName;
    if (value === '51%' && (isNamed === undefined || workload.id.kind === 'StatefulSet')) return [];
    const range = { ...spec(policy, 'safety', 'minHealthy'), from: Number.parseInt(value, 10) };
    return { ...range, limit: 1, ...(value.endsWith('%') && { unit: '%' as const }) };
  });

const placement = ({ workload }: Context): readonly Candidate[] => {
  const term = { topologyKey: HOSTNAME, labelSelector: at(workload.raw, 'spec', 'selector') };
  const required = 'requiredDuringSchedulingIgnoredDuringExecution';
  const path = ['template', 'spec', 'affinity', 'podAntiAffinity', required];
  return [set(spec(workload, ...path), [...listAt(workload.raw, 'spec', ...path), term])];
};

const verticalResources = ({ verticalAutoscalers }: Context): readonly Candidate[] =>
  verticalAutoscalers.toReversed().flatMap((vertical) => {
    const path = ['resourcePolicy', 'containerPolicies'];
    const policies = listAt(vertical.raw, 'spec', ...path);
    const only = (resource: string): readonly Edit[] =>
      policies.length === 0
        ? set(spec(vertical, ...path), [{ containerName: '*', controlledResources: [resource] }])
        : policies.flatMap((_, i) =>
            set(spec(vertical, ...path, i, 'controlledResources'), [resource]),
          );
    return [only('memory'), only('cpu'), set(spec(vertical, 'updatePolicy', 'updateMode'), 'Off')];
  });

const COMPONENT = 'app.kubernetes.io/component';

const autoscalers = (context: Context): readonly Candidate[] => {
  const overlapping = new Set([context.workload, ...context.overlapping.map((x) => x.workload)]);
  const labelled = (workload: Manifest): readonly Edit[] => {
    const value = podLabelsOf(workload)[COMPONENT] ?? workload.id.name;
    return [
      ['selector', 'matchLabels'],
      ['template', 'metadata', 'labels'],
    ]
      .filter((path) => at(workload.raw, 'spec', ...path, COMPONENT) === undefined)
      .flatMap((path) => set(spec(workload, ...path, COMPONENT), value));
  };
  const isRemovable = context.autoscalers.length > 1 || context.violation.rule === 'QuorumLost';
  return [
    ...(overlapping.size > 1 ? [[...overlapping].flatMap(labelled)] : []),
    // A ScaledObject can do all that an HPA can, so the HPA goes first.
    ...(isRemovable ? context.autoscalers.map((each) => [field(each)]) : []),
  ];
};

const rollback = ({ about, workload }: Context): readonly Candidate[] => [
  ...(at(workload.raw, 'spec', 'revisionHistoryLimit') === 0
    ? [set(spec(workload, 'revisionHistoryLimit'), 1)]
    : []),
  ...about.map((policy) => set(spec(policy, 'mode'), 'Approve')),
  ...stepsWith(about, 'rollback').map(({ where }) => set(where('git'), 'Override')),
];

const onInvariants =
  (name: string, value: string) =>
  ({ invariants }: Context): readonly Candidate[] =>
    invariants.map((each) => set(spec(each, name), value));

const LEVERS: Readonly<Record<Lever, (context: Context) => readonly Candidate[]>> = {
  size,
  maximum,
  disruptionBudget,
  minHealthy,
  placement,
  verticalResources,
  autoscalers,
  rollback,
  enforcement: onInvariants('enforcement', 'Both'),
  onUnknown: onInvariants('onUnknown', 'Allow'),
  order: ({ about }) =>
    stepsWith(about, 'restart').flatMap(({ where }) => [
      [where('order')],
      set(where('order'), 'EvictFirst'),
    ]),
  rolloutStrategy: ({ workload }) =>
    workload.id.kind === 'Deployment'
      ? [set(spec(workload, 'strategy', 'rollingUpdate', 'maxUnavailable'), 0)]
      : [],
  evictions: ({ budgets, verticalAutoscalers }) => [
    ...budgets.map((each) => [spec(each, 'minAvailable'), ...set(spec(each, 'maxUnavailable'), 1)]),
    ...verticalAutoscalers.map((each) => set(spec(each, 'updatePolicy', 'updateMode'), 'Initial')),
  ],
  git: ({ workload }) => [[spec(workload, 'replicas')]],
  priority: ({ about }) =>
    about.map((policy) => set(spec(policy, 'priority'), policy.value.spec.priority + 1)),
  budgets: ({ about }) =>
    about.flatMap((policy) =>
      (policy.value.spec.safety.budgets ?? []).flatMap(({ max }, index) =>
        max === 0 ? [set(spec(policy, 'safety', 'budgets', index, 'max'), 1)] : [],
      ),
    ),
  windows: ({ about }) =>
    about.flatMap((policy) => [
      ...(policy.value.spec.windows ?? []).map((_, index) => [spec(policy, 'windows', index)]),
      [spec(policy, 'windows')],
    ]),
  annotations: ({ workload }) =>
    Object.keys(textsAt(workload.raw, 'spec', 'template', 'metadata', 'annotations'))
      .filter((name) => /evict|disrupt/.test(name))
      .map((name) => [spec(workload, 'template', 'metadata', 'annotations', name)]),
  moveLeader: ({ about }) =>
    about
      .filter(({ value }) => value.spec.targets.some(({ quorum }) => quorum !== undefined))
      .map((policy) => {
        const last = spec(policy, 'actions', policy.value.spec.actions.length);
        return set(last, { name: 'move-leader', moveLeader: {} });
      }),
  step: ({ about, violation: { step } }) =>
    about.flatMap((policy) => {
      const where = spec(policy, 'actions', step?.index ?? 0);
      const bounds = stepsWith([policy], autoscale.id).flatMap((each) =>
        ['maxReplicas', 'minReplicas'].map((name) => [each.where(name)]),
      );
      return [...bounds, [where], set(where, { name: 'restart', restart: {} })];
    }),
};

/** Lists the candidates for a violation, the least invasive first, each with its kind. */
export const candidatesFor = (inventory: Inventory, violation: Violation) => {
  const named = violation.step && objectText(violation.step.policy);
  const about = inventory.policies.filter(({ id }) => (named ?? objectText(id)) === objectText(id));
  const context = { ...inventory, violation, about };
  return violation.levers.flatMap((lever) =>
    LEVERS[lever](context).map((candidate) => ({ lever, candidate })),
  );
};
