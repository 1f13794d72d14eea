// SPDX-License-Identifier: Apache-2.0
/** What acts on a workload, and is not in its model. */
import { actionOf, detectorOf } from '../../api/healing-policy.ts';
import { UNAVAILABLE } from '../../base/domain/outage.ts';
import type { Invariants } from './model/invariants.ts';
import type { Model } from './model/model.ts';
import type { World } from './model/world.ts';

/** Any other action counts as left out, also one that is added later. */
const MODELLED = ['restart', 'resize', 'rollback', 'autoscale'];

/** Lists the policies with steps that the model never takes. */
export const stepsLeftOut = ({ policies }: World): Invariants['notExplored'] =>
  policies.flatMap(({ id, value: { spec } }) => {
    const hasOnlyOutages = spec.triggers.every((each) => detectorOf(each).type === UNAVAILABLE);
    return [...new Set(spec.actions.map((step) => actionOf(step).type))].flatMap((type) => {
      if (!MODELLED.includes(type))
        return { object: id, reason: `because the model has no \`${type}\`` };
      return type === 'restart' && hasOnlyOutages
        ? { object: id, reason: 'because the model has no `restart` after `unavailable`' }
        : [];
    });
  });

/** Says why a finished search still does not show that its properties hold; `null`: it does. */
export const whyPartial = ({ world, invariants }: Model): string | null => {
  const reverts = world.policies.some(({ value }) =>
    value.spec.actions.some((step) => 'revert' in step),
  );
  return reverts && (world.isQuorum || invariants.checked.length > 0)
    ? 'a `revert` may replace its pods, and was not explored against its InvariantSpecs or quorum'
    : null;
};
