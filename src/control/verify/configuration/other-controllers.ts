// SPDX-License-Identifier: Apache-2.0
/** Checks of what acts on a workload beside Homeostat: disruption budgets, autoscalers and its deployer. */
import { countAt, listAt } from '../../../kubernetes/objects/raw-json.ts';
import type { Inventory } from '../inventory.ts';
import { budgetStatus } from '../model/disruption-budget.ts';
import { autoscalerOf } from '../model/horizontal.ts';
import {
  type Check,
  containersOf,
  hasDefault,
  isSet,
  nameOf,
  podSpecOf,
  uses,
} from './obstacle.ts';

const SUGGESTED_REQUESTS: Readonly<Record<string, string>> = { cpu: '100m', memory: '128Mi' };

const fewestReplicas = ({ workload, autoscalers: [scaler] }: Inventory): number =>
  scaler === undefined
    ? countAt(workload.raw, 1, 'spec', 'replicas')
    : Math.max(1, autoscalerOf(scaler).min);

/** With every pod Ready, a budget should allow an eviction. */
export const disruptionBudgets: Check = (inventory) => {
  const replicas = fewestReplicas(inventory);
  if (replicas === 0 || !uses(inventory, 'restart', 'restartWorkload')) return [];
  return inventory.budgets
    .filter((budget) => budgetStatus(budget, replicas, replicas).allowed === 0)
    .map(({ id, raw }) => {
      const field = (name: string) => ({ object: id, path: ['spec', name] });
      const hasMinimum = isSet(raw, 'spec', 'minAvailable');
      return {
        rule: 'BudgetAllowsNothing',
        level: 'warning',
        field: field(hasMinimum ? 'minAvailable' : 'maxUnavailable'),
        message: `PodDisruptionBudget ${id.name} allows no eviction when ${nameOf(inventory)} has ${replicas} of ${replicas} pods Ready, so a restart is refused unless an extra pod can start first, and no node of its pods can be drained`,
        edits: [
          ...(hasMinimum ? [field('minAvailable')] : []),
          { ...field('maxUnavailable'), value: 1 },
        ],
      };
    });
};

/** Utilization is a share of the request, which every measured container needs. A limit stands in for it. */
export const autoscalerRequests: Check = (inventory) =>
  inventory.autoscalers.map(autoscalerOf).flatMap(({ owner, utilizations }) =>
    utilizations.flatMap(({ resource, container }) => {
      const hasRequest = (raw: unknown): boolean =>
        ['requests', 'limits'].some((list) => isSet(raw, 'resources', list, resource));
      const isDefaulted = ['defaultRequest', 'default'].some((name) =>
        hasDefault(inventory, name, resource),
      );
      if (isDefaulted || (container === '' && hasRequest(podSpecOf(inventory)))) return [];
      const lacking = containersOf(inventory).filter(
        ({ name, raw }) => [name, ''].includes(container) && !hasRequest(raw),
      );
      const value = SUGGESTED_REQUESTS[resource];
      return lacking.slice(0, 1).map((first) => ({
        rule: 'AutoscalerWithoutRequests',
        level: 'warning',
        field: first.field('resources'),
        message: `${owner.text} measures the utilization of ${resource}, but ${nameOf(inventory)} requests none for ${lacking.map(({ name }) => name).join(', ')}, so it never scales on it: a surge is not met, and replicas that Homeostat has added stay`,
        edits:
          value === undefined
            ? []
            : lacking.map((each) => ({ ...each.field('resources', 'requests', resource), value })),
      }));
    }),
  );

/** Every apply of the manifest resets the replicas, unless Argo CD is set to leave the field out of its syncs. */
export const deployedReplicas: Check = (inventory) => {
  const { git, workload, autoscalers } = inventory;
  const [scaler] = autoscalers;
  if (scaler === undefined || git.replicas === null) return [];
  const options = listAt(git.application?.raw, 'spec', 'syncPolicy', 'syncOptions');
  if (git.revertedBy === null && options.includes('RespectIgnoreDifferences=true')) return [];
  const field = { object: workload.id, path: ['spec', 'replicas'] };
  return [
    {
      rule: 'ReplicasBesideAutoscaler',
      level: 'warning',
      field,
      message: `the manifest of ${nameOf(inventory)} sets \`replicas: ${git.replicas}\` although ${autoscalerOf(scaler).owner.text} scales it, so each deployment undoes the scaling, even during a surge. The first apply without the field resets the replicas to 1, unless you first remove it with \`kubectl apply edit-last-applied\` or hand it over to another field manager`,
      edits: [field],
    },
  ];
};
