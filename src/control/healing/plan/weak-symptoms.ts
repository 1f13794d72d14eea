// SPDX-License-Identifier: Apache-2.0
/** Some symptoms may be intended, or caused by any client. They support only a few of the ladder's fixes. */

import { isUndo } from '../../../base/domain/actions/action-traits.ts';
import { asking } from '../../../base/domain/actions/healing.ts';
import { type Evidence, isLogText, LOG_TEXT } from '../../../base/domain/evidence/evidence.ts';
import { hasLostPages, restsOnResponses } from '../../../base/domain/evidence/outage.ts';
import { BACKLOG } from '../../../base/domain/telemetry/queue.ts';
import { DELAY_DETECTORS } from '../../incidents/credit.ts';
import type { AssessedCase } from '../diagnose/model.ts';
import type { Offer } from './remedy.ts';

const isStoppedResponses = ({ outage }: Evidence): boolean => restsOnResponses(outage);

/**
 * Someone may have stopped the responses on purpose, so every fix needs approval. Unless other requests fail too, only
 * two fixes remain: to undo the deploy that stopped them, and to restart a stuck backend or worker.
 */
const forStoppedResponses = (offer: Offer, { symptoms, assessment }: AssessedCase): Offer => {
  const hasFailures = symptoms.some(
    (each) => !isStoppedResponses(each) && !DELAY_DETECTORS.includes(each.detector),
  );
  const mayUndo = symptoms.filter(isStoppedResponses).every(({ outage }) => hasLostPages(outage));
  const plans = offer.plans.filter(({ step, trial }) => {
    const restartsBackend = Boolean(trial?.client);
    return hasFailures || (isUndo(step.action) && mayUndo) || restartsBackend;
  });
  // No fix is possible here, so the offer also loses its `wait` and `restart`, which would suggest that one may come.
  const mayRestart = assessment.decision?.check === 'WorkerStalled';
  if (!hasFailures && !mayUndo && !mayRestart && plans.length === 0)
    return { policy: offer.policy, plans };
  return { ...offer, plans: plans.map((plan) => asking(plan, 'MayBeIntended')) };
};

/** Only two fixes can rest on a queue that grows: the undo of a deploy, and the restart of a consumer that has stopped. */
const forBacklog = (offer: Offer, { symptoms }: AssessedCase): Offer => {
  const isAlone = symptoms.every(({ detector }) => detector === BACKLOG);
  const plans = offer.plans.filter(({ diagnosis, trial, step }) => {
    if (!isAlone && diagnosis.evidence.detector !== BACKLOG) return true;
    return trial ? trial.measure === 'Backlog' : isUndo(step.action);
  });
  return { ...offer, plans };
};

/** Drops the plans that the symptoms of a case do not support. */
export const limitedBySymptoms = (planned: Offer, assessedCase: AssessedCase): Offer => {
  const { symptoms } = assessedCase;
  const offer = forBacklog(planned, assessedCase);
  if (symptoms.some(isStoppedResponses)) return forStoppedResponses(offer, assessedCase);
  if (!symptoms.every(isLogText)) return offer;
  // A text in a log leads to a fix only through a rule. For a new pattern, a deploy is a second clue.
  const mayUndo = symptoms.some(({ detector }) => detector !== LOG_TEXT);
  const plans = offer.plans.filter(({ step }) => mayUndo && isUndo(step.action));
  return { policy: offer.policy, plans };
};
