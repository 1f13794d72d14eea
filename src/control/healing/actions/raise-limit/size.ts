// SPDX-License-Identifier: Apache-2.0
/** Computes the new limit: `byPercent` more, as far as the ceiling, the quotas and the node allow. */
import type { ReachedLimit } from '../../../../api/reached-limit.ts';
import { parseQuantity } from '../../../../base/domain/text/quantity-text.ts';
import { templateEdit } from '../../diagnose/limits/advice.ts';
import { highestLimit } from '../../diagnose/limits/bounds.ts';
import { RESOURCES } from '../../diagnose/limits/resources.ts';
import { changesTemplate, resourceOf } from '../../diagnose/limits/target.ts';
import { CEILINGS, type RaiseLimitFacts, raiseLimitParams } from './params.ts';

/** The ceiling is that of the policy as it is now, which may be lower than when approval was requested. */
export const ceilingOf = (facts: RaiseLimitFacts) => {
  const resource = resourceOf(facts);
  const { field, usual } = CEILINGS[resource];
  const params = raiseLimitParams.safeParse(facts.policyParams).data ?? facts.params;
  const ceiling = params[field] ?? usual;
  return { by: `\`raiseLimit.${field}\` (${ceiling})`, most: parseQuantity(ceiling) };
};

/** The old and the new limit. Once the HealingAction exists, its values are used, because the approver saw those. */
export const raisedLimit = (facts: RaiseLimitFacts): ReachedLimit => {
  if (facts.record.spec?.raisedLimit) return facts.record.spec.raisedLimit;
  const percent = facts.params.byPercent ?? RESOURCES[resourceOf(facts)].percent;
  return templateEdit(facts, {
    proposed: highestLimit(facts, percent, ceilingOf(facts)),
    observed: changesTemplate(facts)
      ? 'the next deploy may bring the old limit back'
      : 'a resize ends with the pod, and a new pod gets the old limit',
  });
};
