// SPDX-License-Identifier: Apache-2.0
/** Finds configuration that defeats healing. General advice on manifests is the job of a linter. */

import { type Field, type Finding, fixOf, objectText, pathText } from '../finding.ts';
import type { Inventory } from '../inventory.ts';
import { ceilings } from './ceilings.ts';
import type { Check, Obstacle } from './obstacle.ts';
import { autoscalerRequests, deployedReplicas, disruptionBudgets } from './other-controllers.ts';
import { gracePeriod, memoryLimits, readinessProbe, voterPlacement } from './pod-template.ts';
import { failover, persistence } from './replication.ts';

const CHECKS: readonly Check[] = [
  memoryLimits,
  ceilings,
  readinessProbe,
  gracePeriod,
  voterPlacement,
  failover,
  persistence,
  disruptionBudgets,
  autoscalerRequests,
  deployedReplicas,
];

const keyOf = ({ object, path }: Field): string => `${objectText(object)} ${pathText(path)}`;

/** Checks one workload, if a policy selects it. */
export const obstaclesOf = (inventory: Inventory): readonly Obstacle[] =>
  inventory.isAssumed || inventory.policies.length === 0
    ? []
    : CHECKS.flatMap((check) => check(inventory));

/**
 * Checks the workloads that a policy selects. The fixes are not checked yet.
 * @param known the model checker's findings. A field that one of its warnings changes is not reported again, because a
 * counterexample says more.
 */
export const configurationFindings = (
  inventories: readonly Inventory[],
  known: readonly Finding[],
): readonly Finding[] => {
  const warnings = known.filter(({ level }) => level === 'warning');
  const fixed = new Set(warnings.flatMap(({ fix }) => fix?.edits.map(keyOf) ?? []));
  return inventories.flatMap((inventory) =>
    obstaclesOf(inventory)
      .filter(({ edits }) => !edits.some((edit) => fixed.has(keyOf(edit))))
      .map(({ field, edits, ...obstacle }) => ({
        ...obstacle,
        ...field,
        workloads: [inventory.workload.id],
        policies: inventory.policies.map(({ id }) => id),
        ...(edits.length > 0 && { fix: fixOf(edits) }),
      })),
  );
};
