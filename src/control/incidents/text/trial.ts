// SPDX-License-Identifier: Apache-2.0
/** A trial is an experiment, so its result counts for more than the diagnosis. */

import type { ReachedLimit } from '../../../api/reached-limit.ts';
import { replacesOnePod } from '../../../base/domain/actions/trial.ts';
import { phaseOf } from '../../../kubernetes/objects/healing-action.ts';
import { type IncidentFacts, isLeak } from './facts.ts';

export const limitName = ({ type, field }: ReachedLimit): string =>
  ({ Memory: 'memory limit', Cpu: 'CPU limit' })[type as string] ?? field;

/** Returns the title and the cause; `undefined` unless the last action is a trial that has helped. */
export const afterTrial = (facts: IncidentFacts) => {
  const last = facts.actions.findLast((each) => each.status?.actedAt);
  if (
    last?.status?.trial?.verdict !== 'Better' ||
    !['Verifying', 'Succeeded'].includes(phaseOf(last))
  )
    return undefined;
  const { raisedLimit, workload, rule, trial, cause, target } = last.spec;
  const isBack =
    Date.parse(last.status.finishedAt ?? '') <
    Date.parse(facts.status.occurrences?.lastOccurredAt ?? '');
  if (rule || isBack || isLeak(facts) || facts.status.diagnosis === undefined) return undefined;
  const isAlone = replacesOnePod(trial, cause);
  if (trial?.client)
    return {
      title: `Stuck ${trial.suspicion === 'StuckWorker' ? 'worker' : 'backend'} ${workload.name}`,
      cause: `${workload.name} was in a bad state: its client ${trial.client.name} recovered when it was restarted.`,
    };
  return raisedLimit
    ? {
        title: `Limit too low in ${workload.name}`,
        cause: `The ${limitName(raisedLimit)} of ${workload.name} was too low: in a trial, a pod did clearly better with ${raisedLimit.proposed} than with ${raisedLimit.current}.`,
      }
    : {
        title: `Bad state in ${isAlone ? 'one pod' : 'the pods'} of ${workload.name}`,
        cause: `${isAlone ? `Pod ${target.name} was` : `The running pods of ${workload.name} were`} in a bad state: in a trial, a new pod did clearly better.`,
      };
};
