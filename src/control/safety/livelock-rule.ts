// SPDX-License-Identifier: Apache-2.0
import { isReplacement, restoresTemplate } from '../../base/domain/actions/action-traits.ts';
import type { Plan } from '../../base/domain/actions/healing.ts';
import { isOverTemplate, type Livelock } from '../../base/domain/evidence/livelock.ts';
import { workloadText } from './object-names.ts';

/**
 * Says why a livelock rules a plan out; `null`: none does. Errors, latency and waiting messages may all be its effects,
 * and a new pod would only take the loop over. A leak or a deadlock is in one process, and is healed as usual.
 */
export const livelockObjection = (
  { diagnosis: { evidence }, step, target, trial, rule }: Plan,
  livelocks: readonly Livelock[],
): string | null => {
  const name = workloadText(target.workload);
  if (restoresTemplate(step.action)) {
    const fight = livelocks.find(isOverTemplate);
    return fight === undefined ? null : `a rollback of ${name} would be undone: ${fight.summary}`;
  }
  // A fight can go on for weeks, and does not explain a fault in one pod.
  const first = livelocks.find(({ kind }) => kind !== 'ControllerFight');
  const isForSymptom = evidence.symptom !== undefined && evidence.detector !== 'Deadlock';
  return (isReplacement(step.action) || trial) && isForSymptom && !rule && first !== undefined
    ? `a ${step.action} does not end the livelock of ${name}: ${first.summary}`
    : null;
};
