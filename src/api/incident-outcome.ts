// SPDX-License-Identifier: Apache-2.0
/** Every Resolved Incident has an outcome, because programs wait for that field and switch on it. */
import { type IncidentOutcome, type IncidentStatus, NOT_WATCHED } from './incident.ts';

type Outcome = Pick<IncidentStatus, 'outcome' | 'outcomeDoubt'>;

/** Returns the outcome that was reported, or else the one that follows from the reason. */
export const outcomeOf = ({
  state,
  reason,
  outcome,
  outcomeDoubt,
}: Outcome & Pick<IncidentStatus, 'state' | 'reason'>): Outcome => {
  if (state !== 'Resolved') return {};
  if (outcome !== undefined) return { outcome, outcomeDoubt };
  if (reason === 'Effective') return { outcome: 'Healed' };
  return ['SubjectGone', 'NoData', 'PartlyRecovered', NOT_WATCHED].includes(reason ?? '')
    ? { outcome: 'NoLongerObserved' }
    : { outcome: 'NoLongerObserved', outcomeDoubt: 'FixUnknown' };
};

/** Returns the outcome unless it is in doubt: then a text may only say that the problem is over. */
export const certainOutcome = (status: Outcome | undefined): IncidentOutcome | undefined =>
  status?.outcomeDoubt === undefined ? status?.outcome : undefined;
