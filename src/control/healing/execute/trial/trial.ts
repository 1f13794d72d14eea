// SPDX-License-Identifier: Apache-2.0
/**
 * A trial applies a remedy whose effect is uncertain to one pod, the "trial pod", and gives it to the other pods only
 * if that pod does clearly better. The actions `restartWorkload` and `raiseLimit` each supply a remedy (remedy.ts),
 * and get their guards, settling and verification from `asTrial`. While the action settles, the executor follows
 * stages.ts, which has compare.ts judge the trial pod.
 */
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { Action, VerifyInput, VerifyResult } from '../action.ts';
import { verifyTrigger } from '../rule/rule.ts';
import { checkSymptom, unlessSuperseded } from '../shared/symptom-check.ts';
import { endedAs } from '../shared/verdict.ts';
import { trialGuards } from './guards.ts';
import type { TrialRemedy } from './remedy.ts';
import { externalObstacle, hasFailedSince } from './trial-pod.ts';

/**
 * Verifies a trial against an outage by its trial pod. That pod has had the remedy longest, so a returning fault shows
 * there first.
 */
const checkTrialPod = ({
  record,
  answers: { pod: read },
  elapsedMs,
  windowMs,
}: VerifyInput): VerifyResult => {
  if (elapsedMs < windowMs) return { kind: 'continue' };
  const { name = '', uid, since = '' } = record.status?.trial?.pod ?? {};
  const isPodRead = read?.kind === 'object';
  if (!isPodRead) {
    const { namespace } = record.metadata;
    const request = {
      verb: 'get',
      group: '',
      version: 'v1',
      resource: 'pods',
      namespace,
      name,
    } as const;
    return { kind: 'ask', as: 'pod', question: { kind: 'read', request } };
  }
  const pod = observedPod(read.object);
  if (pod === null || pod.facts.uid !== uid || pod.facts.deleting)
    return {
      kind: 'end',
      phase: 'Inconclusive',
      reason: 'ReplacementLost',
      message: `the trial pod ${name} was deleted`,
    };
  const message = externalObstacle(pod, Date.parse(since));
  if (message !== null)
    return { kind: 'end', phase: 'Inconclusive', reason: 'ReplacementNotReady', message };
  return hasFailedSince(pod, Date.parse(since))
    ? endedAs('Same', `pod ${name} did better at first, and then failed too`)
    : endedAs('Better', `pod ${name} is still Ready`);
};

/** Returns the parts of an action that make it a trial of `remedy`. */
export const asTrial = (remedy: TrialRemedy): Pick<Action, 'guards' | 'settle' | 'verify'> => ({
  guards: trialGuards,
  settle: () => ({ kind: 'trial', remedy }),
  verify: (check) => {
    const { cause, trial } = check.record.spec;
    if (cause.type !== UNAVAILABLE) return checkSymptom(check);
    // The cause is an outage. For a backend, the outage is that of its client, so the trial pod cannot show its end.
    return trial?.client ? verifyTrigger(check) : unlessSuperseded(check, checkTrialPod(check));
  },
});
