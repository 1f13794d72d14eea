// SPDX-License-Identifier: Apache-2.0
import { PASS } from '../../../base/domain/actions/verdict.ts';
import type { Guard } from '../guard.ts';
import { podText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/**
 * Refuses when one of the action's own checks fails (`guards` in the action contract), and when the pod has no
 * owner, since no action can heal such a pod.
 */
export const ownership: Guard<'ownership'> = {
  id: 'ownership',
  title: "Does a workload own the pod, and do the action's own checks pass?",
  check: ({ plan, workload, objection }) =>
    withFacts({ workload }, ({ workload: owner }) => {
      if (owner === null) {
        const message = `${podText(plan.target.pod)} has no Deployment or StatefulSet that would replace it`;
        return { kind: 'Refuse', reason: 'UnsupportedOwner', message };
      }
      return withFacts({ objection }, (known) =>
        known.objection === null ? PASS : { kind: 'Refuse', ...known.objection },
      );
    }),
};
