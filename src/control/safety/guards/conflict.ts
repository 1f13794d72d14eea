// SPDX-License-Identifier: Apache-2.0

import type { HealingPolicy } from '../../../api/healing-policy.ts';
import { isRule } from '../../../api/remediation-rule.ts';
import { PASS } from '../../../base/domain/actions/verdict.ts';
import type { ChangeFacts } from '../change-facts.ts';
import type { Guard } from '../guard.ts';
import { workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const adviceFor = ({ spec }: HealingPolicy): string => {
  if (!spec.actions.some(isRule)) return '';
  return spec.additive
    ? '; put the steps for one trigger, and those that scale, into one policy'
    : '; to let rules stand beside other policies, set `spec.additive: true`';
};

/** Refuses when another policy has an equal or better claim to the workload. */
export const conflict: Guard<'conflict', ChangeFacts> = {
  id: 'conflict',
  title:
    'Does this policy have a higher priority than every other policy that targets the workload?',
  check: ({ plan, policy, rivals }) =>
    withFacts({ policy, rivals }, (known) => {
      const { priority } = known.policy.spec;
      const stronger = known.rivals.filter(
        (rival) => rival.uid !== known.policy.metadata.uid && !(rival.priority < priority),
      );
      if (stronger.length === 0) return PASS;
      const names = stronger.map((rival) => `${rival.name} (${rival.priority})`).join(', ');
      const message = `${workloadText(plan.target.workload)} is also a target of ${names}, \`spec.priority\` here is ${priority}: only the policy with the highest priority acts, and in a tie none does${adviceFor(known.policy)}`;
      return { kind: 'Refuse', reason: 'Conflict', message };
    }),
};
