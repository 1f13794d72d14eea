// SPDX-License-Identifier: Apache-2.0
/**
 * A trial applies a remedy whose effect is uncertain to one pod, the "trial pod", and gives it to the other pods only
 * if that pod does clearly better. The actions `restartWorkload` and `raiseLimit` each supply a remedy (remedy.ts),
 * and get their guards, settling and verification from `asTrial`. While the action settles, the executor follows
 * stages.ts, which has compare.ts judge the trial pod.
 */
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { Action } from '../action.ts';
import { verifyTrigger } from '../rule/rule.ts';
import { checkSymptom, unlessSuperseded } from '../shared/symptom-check.ts';
import { trialGuards } from './guards.ts';
import type { TrialRemedy } from './remedy.ts';
import { verifyPod } from './trial-pod.ts';

/** Returns the parts of an action that make it a trial of `remedy`. */
export const asTrial = (remedy: TrialRemedy): Pick<Action, 'guards' | 'settle' | 'verify'> => ({
  guards: trialGuards,
  settle: () => ({ kind: 'trial', remedy }),
  verify: (check) => {
    const { cause, trial } = check.record.spec;
    if (cause.type !== UNAVAILABLE) return checkSymptom(check);
    // The cause is an outage. For a backend, the outage is that of its client, so the trial pod cannot show its end.
    if (trial?.client) return verifyTrigger(check);
    // The trial pod has had the remedy longest, so a returning fault shows there first.
    return unlessSuperseded(check, verifyPod(check, check.record.status?.trial?.pod));
  },
});
