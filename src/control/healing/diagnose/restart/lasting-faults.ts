// SPDX-License-Identifier: Apache-2.0
/** The rules which find that a fault would outlast a restart. */

import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import { isRefusedToCallers } from '../../../../base/domain/evidence/evidence.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { isSessionError, mayCreateSchema } from '../causes/error-meanings.ts';
import { cluesAt } from '../causes/leads.ts';
import { errorsIn } from '../changes/fault.ts';
import {
  guessesOwnProcess,
  type RestartCandidate,
  respondsOnlyToProbes,
  type Test,
} from './candidate.ts';
import { hasError, holdsData, type RestartFacts, SETTLE_MS } from './neighbors.ts';
import {
  hangs,
  hasNewProcessFailed,
  loggedErrorOf,
  oldestStartMs,
  trialsSinceOnset,
} from './new-process.ts';

/** A process that uses no CPU time is stuck, whatever errors its clients show. */
const isFrozen: Test = ({ decision }, { isNamed }) =>
  isNamed === true && decision?.check === 'Frozen';

/** Returns the class of the error that the cause rests on, or else of the one that the client shows. */
const errorClassOf = (input: RestartFacts, { client, subject }: RestartCandidate) =>
  input.lead
    ? input.lead.errorClass
    : (loggedErrorOf(input, client ?? subject)?.classes[0] ?? errorsIn(input.disturbance)[0]);

const outlastsBackend: Test = (input, candidate) => {
  const errorClass = errorClassOf(input, candidate);
  // A bug or a wrong statement is in the code, and would fail against a new pod too.
  if (errorClass === 'ProgramBug' || hasError(input, 'BadStatement', 'ProgramBug')) return true;
  // A backend without data, such as a proxy, loses its sessions and run-time settings in a restart.
  if (candidate.isNamed && !holdsData(input, candidate.subject)) return errorClass === 'NoSpace';
  return errorClass !== undefined && !errorHas(errorClass, 'endsWithStoreProcess');
};

/** The client's log alone is not enough: the server must confirm the error, or a new process must have it too. */
const outlastsClient: Test = (input, { subject }) => {
  const { decision, state, lead } = input;
  if (!lead || !errorHas(lead.errorClass, 'isOutsideOfPods')) return false;
  const causeUid = lead.party.workload?.uid;
  // A new pod gets new local files, so of the client's own errors only a full claim stays.
  if (causeUid === subject.workload.ref.uid) return decision?.check === 'NoSpace';
  if (decision?.leads?.own?.survivesRestart) return true;
  // A server also logs the errors that only one old session has. And if it has several pods, a new client may reach a
  // good one.
  if (decision?.check === 'BackendRejects' || decision?.leads?.errors.some(isSessionError))
    return false;
  return state.podsOf(causeUid ?? '').length === 1;
};

export const isOutsideOfPods: Test = (input, candidate) =>
  candidate.client
    ? !isFrozen(input, candidate) && outlastsBackend(input, candidate)
    : outlastsClient(input, candidate);

/** Replicas that still work show that the schema is complete. */
export const missesSchema: Test = ({ decision }, { subject, proposal }) =>
  proposal.suspicion !== 'OneReplica' &&
  cluesAt(decision?.leads?.errors ?? [], 'Error', subject.workload.ref).some((error) =>
    mayCreateSchema(error, proposal.pod),
  );

/** Pods that respond to the kubelet can be reached, so the address or the network is wrong. */
export const callsGoAstray: Test = (input, candidate) => {
  if (!candidate.client)
    return (
      guessesOwnProcess(input, candidate) &&
      respondsOnlyToProbes(input) &&
      input.symptoms.some(isRefusedToCallers)
    );
  const isUnreached = hasError(input, 'Unreachable') && !hasError(input, 'StoppedListening');
  const pods = input.state.podsOf(candidate.subject.workload.ref.uid);
  return isUnreached && !isFrozen(input, candidate) && pods.every(({ probes }) => probes);
};

/** A restart interrupts all clients of a store, so without a known error the client must fail completely or hang. */
export const storeStillServes: Test = (input, candidate) =>
  candidate.client !== undefined &&
  holdsData(input, candidate.subject) &&
  !isFrozen(input, candidate) &&
  errorClassOf(input, candidate) === undefined &&
  !candidate.proposal.evidence.outage &&
  (candidate.proposal.evidence.measures['errorShare'] ?? 0) < FAILS_ALL &&
  !hangs(input, candidate.client);

export const newProcessFails: Test = (input, candidate) => {
  const { subject, client, isNamed, proposal } = candidate;
  if (!client) return proposal.suspicion !== 'OneReplica' && hasNewProcessFailed(input, subject);
  if (trialsSinceOnset(input, subject).length > 0) return false;
  // If a backend started near the onset, a restart would only repeat that start. A named one without data is cheap to
  // restart, and the onset is an estimate.
  const slackMs = isNamed && !holdsData(input, subject) ? SETTLE_MS : -SETTLE_MS;
  return oldestStartMs(subject) > input.onsetMs + slackMs;
};
