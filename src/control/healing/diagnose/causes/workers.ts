// SPDX-License-Identifier: Apache-2.0
/** The check `WorkerStalled`: the clients of a workload wait for the results of a worker that no longer delivers them. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { WorkerClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import {
  awaitsResults,
  errorOfWorker,
  isWaitForJob,
  onlyLogsErrors,
  STALL_TEXTS,
  type Stall,
  stallOf,
} from '../../detect/investigate/workers/stall.ts';
import type { Decision, Fault, Leads, Surroundings } from '../model.ts';
import { isSignificant } from './error-meanings.ts';
import { blameSuspect, cluesAt, type FollowLead, LEAD_PROBABILITY } from './leads.ts';
import { blamedConsumer } from './queues.ts';
import { mayComeFromClient } from './second-clue.ts';
import { onsetOf, suspectAt } from './surroundings.ts';

/** The order is that in which one of several stalled workers is named. */
const KINDS = {
  Down: 'Unavailable',
  Stopped: 'Silent',
  Paused: 'Silent',
  Busy: 'Slow',
  Fails: 'Code',
  Slowed: 'Slow',
} as const satisfies Record<Stall, FaultKind>;

export interface StalledWorker {
  readonly clue: WorkerClue;
  readonly stall: Stall;
}

/** Returns the workers of a failing workload, if its clients or the workload itself wait for their results. */
const awaitedClues = (
  { symptoms }: Fault,
  client: WorkloadRef,
  around: Surroundings,
): readonly WorkerClue[] => {
  const { clues } = around.investigationOf(client.uid);
  const isAwaited =
    symptoms.some((each) => subjectKey(each) === client.uid && awaitsResults(each.outage?.shift)) ||
    cluesAt(clues, 'Error', client).some(
      (each) => each.continues && isSignificant(each) && isWaitForJob(each),
    );
  return clues
    .filter((clue) => clue.type === 'Worker')
    .filter(({ isSubject }) => isAwaited && !isSubject);
};

/** The changes of these workers are weighed like those of a backend. */
export const awaitedWorkers = (fault: Fault, client: WorkloadRef, around: Surroundings) =>
  awaitedClues(fault, client, around).map(({ workload }) => workload);

/** A worker also stalls behind a store that fails, which the client or the store then shows too. */
const hasOtherFault = ({ errors, backends }: Leads): boolean =>
  errors.some((each) => each.continues && each.classes.length > 0 && !isWaitForJob(each)) ||
  backends.some(({ state, sources }) => state === 'Down' && sources[0]?.type === 'Setting');

const stalledWorkerOf = (leads: Leads): StalledWorker | undefined => {
  if (hasOtherFault(leads)) return undefined;
  const order = Object.keys(KINDS);
  return awaitedClues(leads.fault, leads.client, leads.around)
    .filter((clue) => !(onlyLogsErrors(clue, onsetOf(leads.fault)) && mayComeFromClient(leads)))
    .flatMap((clue) => {
      const stall = stallOf(clue, onsetOf(leads.fault));
      return stall ? { clue, stall } : [];
    })
    .sort((a, b) => order.indexOf(a.stall) - order.indexOf(b.stall))[0];
};

export const workerStalled: FollowLead = (leads) => {
  const { clue, stall } = stalledWorkerOf(leads) ?? {};
  if (!clue || !stall) return undefined;
  const text = `it ${STALL_TEXTS[stall]}, while the clients of ${leads.client.name} wait for results`;
  const suspect = {
    ...suspectAt(clue.workload, KINDS[stall], LEAD_PROBABILITY, text),
    errorClass: errorOfWorker(clue)?.classes[0],
  };
  return blameSuspect(leads, suspect, 'no metric of a queue shows that the work waits for it');
};

/** Returns the worker that a decision names as the cause, if it does. */
export const blamedWorker = (decision: Decision | undefined): StalledWorker | undefined => {
  const { clue, state = 'Unclear' } = blamedConsumer(decision) ?? {};
  if (clue && state !== 'Unclear') return { clue, stall: state === 'Stuck' ? 'Stopped' : state };
  return decision?.check === 'WorkerStalled' && decision.leads
    ? stalledWorkerOf(decision.leads)
    : undefined;
};

/** What a user should do about each. */
export const STEPS_ON_WORKER: Readonly<Record<Stall, string>> = {
  Down: 'find out why it has no Ready pod',
  Stopped: 'check that no job is running in it and that its queue is not paused, and restart it',
  Paused: 'find out who paused it or its queue, and resume that',
  Busy: 'find out in its log which jobs take long, and what they wait for; give those a timeout or a queue of their own, or add replicas. A restart would cut them off, and they may be delivered again',
  Fails: 'read the error or warning that it repeats',
  Slowed: 'find out in its log which jobs have become slow, and what they wait for',
};
