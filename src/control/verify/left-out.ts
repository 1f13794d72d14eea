// SPDX-License-Identifier: Apache-2.0
/** What acts on a workload, and is not in its model. */

import { actionOf, detectorOf } from '../../api/healing-policy.ts';
import { stepsInUse } from '../../api/step-mode.ts';
import { UNAVAILABLE } from '../../base/domain/evidence/outage.ts';
import { MAX_PODS } from '../safety/cel-variables.ts';
import { objectText } from './finding.ts';
import type { Invariants } from './model/invariants.ts';
import type { World } from './model/world.ts';
import type { Explored } from './properties/violation.ts';

/** Any other action counts as left out, also one that is added later. */
const MODELLED = ['restart', 'resize', 'rollback', 'autoscale'];

/** Lists the policies with steps that the model never takes. */
export const stepsLeftOut = ({ policies }: World): Invariants['notExplored'] =>
  policies.flatMap(({ id, value: { spec } }) => {
    const hasOnlyOutages = spec.triggers.every((each) => detectorOf(each).type === UNAVAILABLE);
    return [
      ...new Set(
        stepsInUse({ spec }).map((step) =>
          step.triggers ? 'actions[].triggers' : actionOf(step).type,
        ),
      ),
    ].flatMap((type) => {
      if (!MODELLED.includes(type))
        return { object: id, reason: `because the model has no \`${type}\`` };
      return type === 'restart' && hasOnlyOutages
        ? { object: id, reason: 'because the model has no `restart` after `unavailable`' }
        : [];
    });
  });

/** Says why a finished search still does not show that its properties hold; `null`: it does. */
export const whyPartial = ({ model, graph }: Explored): string | null => {
  const { world, invariants, limit } = model;
  if (limit.mattersTo !== null && graph.states.some(({ replicas }) => replicas >= limit.replicas))
    return `it may reach ${limit.reachable} replicas, and ${limit.mattersTo} was checked only up to ${limit.replicas}: lower the maximum`;
  const costly = invariants.checked.find((each) => each.hasHitLimit());
  if (costly !== undefined)
    return `${objectText(costly.id)} exceeds the limits of a CEL rule (${MAX_PODS} pods, and its steps) at some sizes: simplify it, or use a built-in rule such as \`minReady\``;
  const unexplored = [
    'revert',
    'restart',
    'addReplicas',
    'restartWorkload',
    'raiseLimit',
    'runbook',
    'rollback',
  ].find((action) =>
    world.policies.some(({ value }) =>
      stepsInUse(value).some(
        (step) => action in step && (step.triggers || !MODELLED.includes(action)),
      ),
    ),
  );
  return unexplored && (world.isQuorum || invariants.checked.length > 0)
    ? `a \`${unexplored}\` may replace its pods, and was not explored against its InvariantSpecs or quorum`
    : null;
};
