// SPDX-License-Identifier: Apache-2.0
/**
 * What makes it unlikely that a restart helps, without ruling it out. Such a *doubt* delays the trial, so that the real
 * cause can show or a user can end it. The request then has the doubt as a warning, and always needs approval.
 */

import { FAILS_ALONE, isByRequests } from '../../../../base/domain/actions/trial.ts';
import { restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isRefusedToCallers } from '../../../../base/domain/evidence/evidence.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { originOf } from '../causes/error-meanings.ts';
import { mayComeFromClient } from '../causes/second-clue.ts';
import {
  failsLessThan,
  guessesOwnProcess,
  isConfirmed,
  isMeasuredByRequests,
  isSeenOnlyByCallers,
  isSilent,
  type RestartCandidate,
  respondsOnlyToProbes,
  restartsBackend,
  suspectsOwnProcess,
  suspectsUnreachedServer,
  type Test,
} from './candidate.ts';
import { hasError, type RestartFacts, SETTLE_MS, serverStateOf } from './neighbors.ts';
import { loggedErrorOf } from './new-process.ts';

/** How long after the onset a trial with a doubt waits. */
const DOUBT_MS = 600_000;

/** Below this probability, the first suspect is only where the fault shows most. */
const MIN_LIKELY_PROBABILITY = 0.4;

/** Shares of failed requests. */
const FEW_ERRORS = 0.1;
const MOST_REQUESTS = 0.5;

/** A few requests fail, and only their error text points to the workload's own pods. */
const restsOnText: Test = (input, { client, subject, proposal }) => {
  const { check, leads } = input.decision ?? {};
  const hasOtherLead = restsOnLead(check) && check !== 'OwnError' && check !== 'OutsideService';
  if (client || !leads || hasOtherLead || proposal.singledOutBy) return false;
  if (!isByRequests(proposal) || proposal.suspicion === 'OneReplica') return false;
  return mayComeFromClient(leads) && serverStateOf(input, subject) !== 'Moved';
};

/** No lead points to the process or its connections, and the fault has a pattern after which a restart seldom helps. */
const lacksLead: Test = (input, candidate) => {
  const error = loggedErrorOf(input, candidate.subject);
  const mayKeepState = error?.classes.some((each) => errorHas(each, 'mayComeFromClientState'));
  const failsCalls = error && originOf(error) === 'Call' && !candidate.proposal.singledOutBy;
  const hasLead = candidate.isNamed || mayKeepState || failsCalls;
  if (hasLead && !restsOnText(input, candidate)) return false;
  const { disturbance, symptoms, pods } = input;
  // Without a ranking there is no probability. The default keeps that from counting as a low one.
  const { probability = 1, kind, podUid } = disturbance?.suspects[0] ?? {};
  const mayNotBeReached = disturbance === null && symptoms.every(isRefusedToCallers);
  if (mayNotBeReached || probability < MIN_LIKELY_PROBABILITY) return true;
  if (isConfirmed(input)) return false;

  // A new pod gets the same volume, and may not even start if that is full.
  const volumeMayBeFull =
    kind === 'Code' && pods.some(({ writableVolume }) => writableVolume !== undefined);
  if (volumeMayBeFull) return true;
  // If several replicas all still serve most requests, they probably fail only for some input or callee, as a new pod
  // would too. That does not apply if the workload is silent, or if the fault is in one pod.
  const singlesOutPod = Boolean(podUid) || FAILS_ALONE in candidate.proposal.evidence.measures;
  if (isSilent(input) || singlesOutPod) return false;
  return pods.length > 1 && failsLessThan(MOST_REQUESTS, candidate);
};

/** They may be the first timeouts behind a slow dependency. */
const hasFewErrors: Test = (input, candidate) =>
  isMeasuredByRequests(input, candidate) &&
  !isConfirmed(input) &&
  failsLessThan(FEW_ERRORS, candidate);

/** An outdated address does not respond. A host that refuses connections exists, so its database is not running. */
const isServerStopped: Test = (input, { unreached }) =>
  unreached === 'Outside' &&
  (hasError(input, 'StoppedListening') || input.lead?.errorClass === 'StoppedListening');

const followsEdit: Test = (input, candidate) => {
  const guessesBackend = restartsBackend(input, candidate) && !candidate.isNamed;
  const isGuess = suspectsOwnProcess(input, candidate) || guessesBackend;
  return isGuess && input.followsEdit && !isConfirmed(input) && !input.lead;
};

const sharesBug: Test = (input, candidate) =>
  suspectsOwnProcess(input, candidate) && input.pods.length > 1 && hasError(input, 'ProgramBug');

const pointsElsewhere: Test = (input, candidate) =>
  (suspectsOwnProcess(input, candidate) || restsOnText(input, candidate)) &&
  lacksLead(input, candidate);

const DOUBTS: readonly { readonly applies: Test; readonly warning: string }[] = [
  { applies: hasFewErrors, warning: 'so few requests fail that the trial may show nothing' },
  { applies: isServerStopped, warning: 'a database outside the cluster refuses connections' },
  {
    applies: followsEdit,
    warning: 'a recent edit may be the cause, and a new pod would get it too',
  },
  { applies: sharesBug, warning: 'all replicas run into one bug, so they share what sets it off' },
  {
    applies: pointsElsewhere,
    warning: 'the failures suggest a callee, a volume or certain requests',
  },
];

/** Returns the first doubt about a trial, as a clause for the approver. */
export const warningOf = (input: RestartFacts, candidate: RestartCandidate): string | undefined =>
  DOUBTS.find(({ applies }) => applies(input, candidate))?.warning;

/** Returns whether the real cause may be a callee or the network, whose faults take a while to show. */
const mayYetShowOtherCause: Test = (input, candidate) => {
  if (suspectsUnreachedServer(input, candidate) || restartsBackend(input, candidate)) return true;
  if (!guessesOwnProcess(input, candidate)) return false;
  return !isConfirmed(input) || isSeenOnlyByCallers(input) || respondsOnlyToProbes(input);
};

/** Returns how long after the onset a trial waits. */
const waitMsOf = (input: RestartFacts, candidate: RestartCandidate): number => {
  // After an undo, an approver is at work already, and gets the next step with its warning.
  if (!input.isPastUndo && warningOf(input, candidate)) return DOUBT_MS;
  if (!mayYetShowOtherCause(input, candidate)) return 0;
  // A server that is not known to be Ready gets the time for a failover.
  return (candidate.unreached ?? 'Ready') === 'Ready' ? SETTLE_MS : 2 * SETTLE_MS;
};

export const isTooEarly: Test = (input, candidate) => {
  const waitMs = waitMsOf(input, candidate);
  return waitMs > 0 && input.nowMs - input.onsetMs < waitMs;
};
