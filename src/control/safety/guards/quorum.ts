// SPDX-License-Identifier: Apache-2.0
import { PASS } from '../../../base/domain/actions/verdict.ts';
import type { Guard } from '../guard.ts';
import { workloadText } from '../object-names.ts';
import { quorumRefusal } from '../quorum-rule.ts';
import { withFacts } from '../required-facts.ts';

/** A member that is cut off may well be Ready, so neither `minHealthy` nor a PodDisruptionBudget protects a quorum. */
export const quorum: Guard<'quorum'> = {
  id: 'quorum',
  title:
    'If the pods form a quorum group: is it Healthy, and do a majority and the leader stay ready throughout the action? For a primary with replicas: is at most one replica stopped, which is not the last synchronous standby, and do enough members stay ready?',
  check: ({ plan, invariantInputs, predicted }) =>
    withFacts({ invariantInputs, predicted }, (known) => {
      const why = quorumRefusal(known.invariantInputs.group, known.predicted);
      return why === null
        ? PASS
        : {
            ...why,
            kind: 'Refuse',
            reason: 'MinHealthy',
            message: `${workloadText(plan.target.workload)}: ${why.message}`,
          };
    }),
};
