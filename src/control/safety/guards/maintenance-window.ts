// SPDX-License-Identifier: Apache-2.0

import { PASS } from '../../../base/domain/actions/verdict.ts';
import type { ChangeFacts } from '../change-facts.ts';
import type { Guard } from '../guard.ts';
import { policyText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';
import { windowBlockOf } from '../window-state.ts';

/** Refuses at times that the policy keeps free of this action. */
export const maintenanceWindow: Guard<'maintenanceWindow', ChangeFacts> = {
  id: 'maintenanceWindow',
  title: 'Do the maintenance windows of the policy permit this action now?',
  check: ({ policy, plan, nowMs }) =>
    withFacts({ policy }, (known) => {
      const closure = windowBlockOf(known.policy.spec.windows ?? [], plan.step.name, nowMs);
      if (closure === null) return PASS;
      const { deniedBy, opensAtMs } = closure;
      const why =
        deniedBy === null ? 'no window that allows it is open' : `window ${deniedBy} denies it`;
      const until =
        opensAtMs === null
          ? 'and no opening was found: check the schedules'
          : `until ${new Date(opensAtMs).toISOString()}`;
      return {
        kind: 'Refuse',
        reason: 'OutsideWindow',
        message: `\`spec.windows\` of ${policyText(known.policy)}: ${why} ${until}`,
        againInMs: opensAtMs === null ? undefined : opensAtMs - nowMs,
      };
    }),
};
