// SPDX-License-Identifier: Apache-2.0
/**
 * The check `QueueStalled`: the queue of a workload no longer drains. The broker's metrics, the log and the CPU time
 * each miss some reasons for that. So a consumer counts as stopped only if one of them shows it, and none shows work.
 */

import type { WorkerClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import { type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { BACKLOG, BACKLOG_CLASSES } from '../../../../base/domain/telemetry/queue.ts';
import { detectsFailures } from '../faults/cases.ts';
import type { Decision, Leads } from '../model.ts';
import { blameSuspect, cluesAt, type FollowLead, LEAD_PROBABILITY } from './leads.ts';
import { livingPods, suspectAt } from './surroundings.ts';

const STATES = {
  Stopped: {
    kind: 'Silent',
    text: 'it has stopped taking messages from its queue',
    doubt: 'a consumer that someone has stopped on purpose looks the same',
    step: 'check that nobody has paused it and that no job is running in it, and restart it',
  },
  Stuck: {
    kind: 'Silent',
    text: 'it has stopped reading some partitions of its queue, and goes on with the others',
    doubt: 'a long job, or a message that always fails, looks the same',
    step: 'restart it. If the partition then stops at the same offset, the message there is the cause',
  },
  Paused: {
    kind: 'Silent',
    text: 'it has logged that it pauses or leaves its queue',
    doubt: 'only its log shows the pause',
    step: 'find out who paused it or its queue, and resume that',
  },
  Busy: {
    kind: 'Slow',
    text: 'it is busy, and does not keep up with its queue',
    doubt: 'a job that hangs looks like a long one',
    step: 'add replicas or raise its concurrency, and give long jobs a timeout or a queue of their own. A restart would cut its jobs off',
  },
  Unclear: {
    kind: 'Silent',
    text: 'its queue does not drain',
    doubt: 'neither the metrics of the queue nor its log show whether it is idle or busy',
    step: 'find out whether it has a job: add replicas if it has, and otherwise restart it. A metric of the messages that it holds would show that',
  },
} as const satisfies Record<string, { kind: FaultKind; text: string; doubt: string; step: string }>;

export interface Consumer {
  readonly state: keyof typeof STATES;
  readonly evidence: Evidence;
  /** Missing if the workload was not examined as a worker. */
  readonly clue: WorkerClue | undefined;
}

const stateOf = ({ classification }: Evidence, clue: WorkerClue | undefined, leads: Leads) => {
  const [cpu] = cluesAt(leads.clues, 'Cpu', leads.client);
  const isQuiet = clue?.state === 'Stopped';
  if (classification === BACKLOG_CLASSES.slow) return 'Busy';
  // While no client is known to wait, leaving a queue counts as a pause: some brokers have no other.
  if (clue?.state === 'Paused' || clue?.hasLeftQueue) return 'Paused';
  // A job may have been acknowledged before it began, so a consumer can be busy and hold no message.
  if (clue?.state === 'Busy' || (cpu && cpu.isBusy !== false)) return 'Busy';
  if (classification === BACKLOG_CLASSES.stuck) return 'Stuck';
  if (classification === BACKLOG_CLASSES.busy) {
    // A frozen process keeps its messages until the broker gives it up.
    const isFrozen = cpu?.stopped.length === livingPods(leads.around, leads.client.uid).length;
    return isQuiet && isFrozen ? 'Stopped' : 'Busy';
  }
  if (clue === undefined) return 'Unclear';
  if (classification === BACKLOG_CLASSES.idle || isQuiet) return 'Stopped';
  return clue.state === 'Slowed' ? 'Busy' : 'Unclear';
};

/** A new pod may end the errors of a stopped consumer, such as a lost connection. Those of a busy one are the better lead. */
const hasOtherCause = ({ errors, backends, clues }: Leads, state: Consumer['state']): boolean =>
  errors.some(
    ({ continues, classes }) =>
      continues &&
      classes.some(
        (each) => !['Stopped', 'Stuck'].includes(state) || errorHas(each, 'isOutsideOfPods'),
      ),
  ) ||
  backends.some(
    ({ state: pods, sources, server }) =>
      (pods === 'Down' && sources[0]?.type === 'Setting') ||
      cluesAt(clues, 'Cpu', server).some(({ stopped }) => stopped.some(({ isProbed }) => isProbed)),
  );

const consumerOf = (leads: Leads): Consumer | undefined => {
  const own = leads.fault.symptoms.filter((each) => subjectKey(each) === leads.client.uid);
  const evidence = own.find(({ detector }) => detector === BACKLOG);
  if (evidence === undefined || own.some(detectsFailures)) return undefined;
  const [clue] = cluesAt(leads.clues, 'Worker', leads.client);
  const state = stateOf(evidence, clue, leads);
  const lacksStore = clue?.reachableMs === Infinity;
  return lacksStore || hasOtherCause(leads, state) ? undefined : { state, evidence, clue };
};

export const queueStalled: FollowLead = (leads) => {
  const consumer = consumerOf(leads);
  if (consumer === undefined) return undefined;
  const { kind, text, doubt } = STATES[consumer.state];
  return blameSuspect(leads, suspectAt(leads.client, kind, LEAD_PROBABILITY, text), doubt);
};

/** Returns the consumer that a decision names as the cause, if it does. */
export const blamedConsumer = (decision: Decision | undefined): Consumer | undefined =>
  decision?.check === 'QueueStalled' && decision.leads ? consumerOf(decision.leads) : undefined;

export const stepOnConsumer = ({ state }: Consumer): string => STATES[state].step;
