// SPDX-License-Identifier: Apache-2.0
/**
 * What the rules against a trial have in common. A trial is a *guess* if no lead names its place. A *lead* is a hint
 * from logs, probes or CPU time.
 */

import { isByRequests } from '../../../../base/domain/actions/trial.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { hasSecondClue } from '../causes/second-clue.ts';
import type { RestartFacts } from './neighbors.ts';
import type { Place, RestartProposal } from './proposal.ts';

/** A trial that the rules have yet to allow. */
export type RestartCandidate = Place & { readonly proposal: RestartProposal };

export const isConfirmed = ({ disturbance }: RestartFacts): boolean =>
  disturbance !== null && isSure(disturbance);

/** Returns whether the first suspect does not respond to its callers. */
export const isSilent = ({ disturbance }: RestartFacts): boolean =>
  disturbance?.suspects[0].kind === 'Silent';

export const isSeenOnlyByCallers = ({ symptoms, workload }: RestartFacts): boolean =>
  symptoms.every((each) => subjectKey(each) !== workload.ref.uid);

/**
 * Returns whether the workload is silent to its callers although each of its pods has an HTTP probe. As long as they
 * are Ready, they then respond to the kubelet.
 */
export const respondsOnlyToProbes = (input: RestartFacts): boolean =>
  isSilent(input) && input.state.podsOf(input.workload.ref.uid).every(({ probes }) => probes);

/** A symptom without a share of errors, such as an outage, counts as failing all requests. */
export const failsLessThan = (share: number, { proposal }: RestartCandidate): boolean =>
  (proposal.evidence.measures['errorShare'] ?? 1) < share;

export type Test = (input: RestartFacts, candidate: RestartCandidate) => boolean;

export const isMeasuredByRequests: Test = (_, { proposal }) => isByRequests(proposal);
/** The only reason for the trial is that connections to a server fail. */
export const suspectsUnreachedServer: Test = (_, { unreached }) => unreached !== undefined;
/** The trial suspects the workload's own process, and no error points to a password, an address or a connection. */
export const suspectsOwnProcess: Test = (_, { suspicion, proposal }) =>
  ['Failing', 'OwnError'].includes(suspicion) &&
  isByRequests(proposal) &&
  proposal.suspicion !== 'OneReplica';
export const restartsBackend: Test = (_, { client }) => client !== undefined;
/** A log must not hasten a trial that may run without approval, so one with `singledOutBy` stays a guess. */
export const guessesOwnProcess: Test = (input, candidate) =>
  suspectsOwnProcess(input, candidate) &&
  (!candidate.isNamed || candidate.proposal.singledOutBy !== undefined);

/** Nothing that a client could not have caused points to the backend. The checks of a worker have asked that already. */
export const lacksSecondClue: Test = ({ decision }, { subject, suspicion }) =>
  decision?.leads !== undefined &&
  suspicion !== 'StuckWorker' &&
  !hasSecondClue(decision.leads, subject.workload.ref);
