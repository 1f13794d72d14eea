// SPDX-License-Identifier: Apache-2.0

import { isReplacement, restoresTemplate } from '../../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../../base/domain/actions/healing.ts';
import { PASS, type Verdict } from '../../../base/domain/actions/verdict.ts';
import { type Cause, isCauseIn } from '../../../base/domain/diagnosis/cause.ts';
import { isConcurrencyDetector } from '../../../base/domain/evidence/deadlock.ts';
import { UNAVAILABLE } from '../../../base/domain/evidence/outage.ts';
import { cures, located, mayHideRelease, whyNoCure } from '../cures.ts';
import type { Guard } from '../guard.ts';
import { livelockObjection } from '../livelock-rule.ts';
import { workloadText } from '../object-names.ts';
import { withFacts } from '../required-facts.ts';

const refuse = (message: string): Verdict => ({ kind: 'Refuse', reason: 'NotConfident', message });

const checkFinding = (plan: Plan): Verdict => {
  const why = whyNoCure(plan);
  return why === null ? PASS : refuse(`${workloadText(plan.target.workload)}: ${why}`);
};

/** The restart of a pod that is not Ready always asks. */
const isLeftToApprover = (
  { diagnosis, step, needsApproval, target }: Plan,
  found: Cause | null,
): boolean =>
  isReplacement(step.action)
    ? diagnosis.cause === UNAVAILABLE
    : restoresTemplate(step.action) &&
      needsApproval === true &&
      (found === null ||
        !found.isConfirmed ||
        (isCauseIn(found, target.workload.uid) && mayHideRelease(found)));

/** A symptom says that something is wrong, not where. A leak or a deadlock is its own diagnosis. */
export const confident: Guard<'confident'> = {
  id: 'confident',
  title:
    'For a symptom: is the root cause confirmed to be in this workload, and can the action fix it, which a restart cannot during a livelock? An approver decides instead on an unconfirmed release, and on a pod that is no longer Ready. For a deadlock: is the pod a blocker, and is a call cycle replaced as a whole?',
  check: ({ plan, cause, peers, livelocks }) =>
    withFacts({ cause, peers, livelocks }, ({ cause: found, peers: pods, ...seen }) => {
      const { diagnosis, step, target } = plan;
      const objection = livelockObjection(plan, seen.livelocks);
      if (objection !== null) return refuse(objection);
      if (diagnosis.evidence.symptom === undefined) return PASS;
      const name = workloadText(target.workload);
      if (isConcurrencyDetector(diagnosis.cause)) return checkFinding(plan);
      if (isLeftToApprover(plan, found)) return PASS;
      if (found === null || !isCauseIn(found, target.workload.uid) || !found.isConfirmed)
        return refuse(`it is not certain that the root cause is in ${name}`);

      return cures(step.action, located(found, pods), target.pod.uid)
        ? PASS
        : refuse(
            `the fault of ${name} is ${found.kind} now, which this ${step.action} does not fix`,
          );
    }),
};
