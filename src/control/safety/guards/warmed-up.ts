// SPDX-License-Identifier: Apache-2.0
import { isStopgap } from '../../../base/domain/actions/action-traits.ts';
import { isLeakPlan, isNotReadyYet } from '../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { isWarmingUp, WARM_UP } from '../../../base/domain/evidence/warm-up.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import type { Guard } from '../guard.ts';
import { podText, workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const refuse = (message: string): Verdict => ({ kind: 'Refuse', reason: 'WarmingUp', message });

/** Refuses to replace pods that are slow, or grow, only because they are new: their replacements would do the same. */
export const warmedUp: Guard<'warmedUp'> = {
  id: 'warmedUp',
  title:
    'Is the evidence more than the slowness of new pods that are warming up? For a restart because of growing memory: has the pod been Ready since its containers started?',
  check: ({ plan, target: live }) => {
    const { diagnosis, step, target } = plan;
    if (isWarmingUp(diagnosis.evidence))
      return refuse(
        `${workloadText(target.workload)} has new pods, which may be slow for ${humanDuration(WARM_UP.ms)} each while they warm up; the ${step.action} follows if they stay slow`,
      );
    if (!isLeakPlan(plan) || isStopgap(step.action)) return PASS;
    // The container that is starting need not be the one that leaks.
    return withFacts({ pod: live }, ({ pod }) =>
      pod !== null && isNotReadyYet(pod)
        ? refuse(
            `${podText(target.pod)} is still starting, and its replacement would have to do the same work; the ${step.action} follows if it leaks once it is Ready`,
          )
        : PASS,
    );
  },
};
