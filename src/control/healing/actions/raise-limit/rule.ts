// SPDX-License-Identifier: Apache-2.0
/**
 * `raiseLimit` as a rule, which is a step that names its triggers: every pod gets the higher limit, without a
 * comparison.
 */

import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { RESOURCES } from '../../diagnose/limits/resources.ts';
import { changesTemplate, raisesRequest, resourceOf } from '../../diagnose/limits/target.ts';
import type { Action } from '../../execute/action.ts';
import { verifyTrigger } from '../../execute/rule/rule.ts';
import { memoryRisks } from './approval.ts';
import { resolve } from './method.ts';
import { whyLimitUnproven } from './own-limit.ts';
import { CEILINGS, type Params, type RaiseLimitFacts } from './params.ts';
import { raisedLimit } from './size.ts';

/**
 * Adds the method that would be chosen to the facts. The executor decides whether to ask for approval before it chooses
 * the method, but the effect and the risks depend on the method.
 */
const withMethod = (facts: RaiseLimitFacts): RaiseLimitFacts => {
  const variant = resolve(facts, null);
  return 'params' in variant ? { ...facts, params: variant.params } : facts;
};

const effect = (facts: RaiseLimitFacts): string => {
  const { current, proposed } = raisedLimit(facts);
  const what = `${RESOURCES[resourceOf(facts)].noun} limit${raisesRequest(facts) ? ' and request' : ''}`;
  return `raises the ${what} of container ${facts.container} from ${current} to ${proposed} in ${changesTemplate(facts) ? 'the pod template' : 'every running pod'}`;
};

const risks = (facts: RaiseLimitFacts): Clauses => {
  const { field } = CEILINGS[resourceOf(facts)];
  return [
    because(
      'NoContrast',
      changesTemplate(facts) &&
        'a new template replaces every pod, so only a resize in place runs without approval',
    ),
    because(
      'UnclearTarget',
      facts.rule?.container === undefined &&
        `the trigger does not single out container ${facts.container}: give the alert the labels \`pod\` and \`container\`, or name one in \`targets[].containers\``,
    ),
    because(
      'UnboundedLimit',
      at(facts.policyParams, field) === undefined &&
        `the step sets no ceiling in \`raiseLimit.${field}\``,
    ),
    ...memoryRisks(facts),
    because('OtherCause', whyLimitUnproven(facts)),
  ];
};

export const asRule: NonNullable<Action<'raiseLimit', Params>['asRule']> = {
  effect: (facts) => effect(withMethod(facts)),
  risks: (facts) => risks(withMethod(facts)),
  verify: (check) => {
    const result = verifyTrigger(check);
    const isIneffective = result.kind === 'end' && result.reason === 'Ineffective';
    // Only a changed template has recorded writes that undo it, in `spec.undo`.
    return isIneffective && check.record.spec.undo ? { ...result, undoes: true } : result;
  },
};
