// SPDX-License-Identifier: Apache-2.0
import { PASS } from '../../../base/domain/actions/verdict.ts';
import type { Guard } from '../guard.ts';
import { podText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

/** Refuses an action that an approver has rejected, even if approval is no longer required. */
export const notRejected: Guard<'notRejected'> = {
  id: 'notRejected',
  title: 'Is this action on this pod free of an earlier rejection?',
  check: ({ plan, records }) =>
    withFacts({ records }, (known) => {
      const rejected = known.records.find(
        ({ phase, targetUid, action }) =>
          phase === 'Rejected' && targetUid === plan.target.pod.uid && action === plan.step.action,
      );
      if (rejected === undefined || !plan.live) return PASS;
      const message = `an approver has rejected the ${plan.step.action} of ${podText(plan.target.pod)}, see HealingAction ${rejected.name}; the rejection applies to this pod only`;
      return { kind: 'Refuse', reason: 'Rejected', message };
    }),
};
