// SPDX-License-Identifier: Apache-2.0
/**
 * The rules that forbid the trial of a place. Each rests on an observation, and holds for as long as that is observed.
 * What only makes a cure unlikely is in doubts.ts. `RESTART_CHECKS` in base/domain/diagnosis/cause.ts has the verdict
 * of each rule, and describes it in a sentence. Start at `RULES`, near the end of this file.
 */

import type { Incident } from '../../../../api/incident.ts';
import { comparesAfterwards } from '../../../../base/domain/actions/trial.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { type RestartCheck, restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isCausedByChange, isShared } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs, outlastedMs } from '../../../../base/domain/evidence/evidence.ts';
import { isSessionError, originOf } from '../causes/error-meanings.ts';
import { cluesAt } from '../causes/leads.ts';
import { isStore } from '../causes/surroundings.ts';
import { blamedWorker } from '../causes/workers.ts';
import {
  guessesOwnProcess,
  isConfirmed,
  isMeasuredByRequests,
  isSeenOnlyByCallers,
  isSilent,
  lacksSecondClue,
  type RestartCandidate,
  restartsBackend,
  suspectsOwnProcess,
  suspectsUnreachedServer,
  type Test,
} from './candidate.ts';
import { isTooEarly } from './doubts.ts';
import {
  callsGoAstray,
  isOutsideOfPods,
  missesSchema,
  newProcessFails,
  storeStillServes,
} from './lasting-faults.ts';
import { failsBeyondOnePod, namedPodUid } from './named-pod.ts';
import {
  followsOutage,
  holdsData,
  mayBeRecovering,
  type RestartFacts,
  SETTLE_MS,
  simultaneousIncidents,
} from './neighbors.ts';
import { isMeasured, type Place, type RestartProposal } from './proposal.ts';
import {
  isSeldomCured,
  mayNotStartAgain,
  mayStopWorkingPod,
  stopsOnlyPod,
} from './service-gaps.ts';

/** How long after the onset the CPU samples of all pods are waited for. */
const MAX_SAMPLE_WAIT_MS = 3 * SETTLE_MS;

const KINDS_THAT_FAIL_CALLERS = ['Crash', 'Database', 'Unavailable', 'Upstream'];

export const isCausedByEnvironment = (kind: string | undefined): boolean =>
  isShared(kind) || kind === 'Surge';

/** A backend may have no symptom, so it takes that of its trial. */
const asSeenByClient = (subject: Place['subject'], { client, evidence }: RestartProposal) =>
  client ? { ...subject, symptoms: [evidence] } : subject;

/** A crash loop (`Survival`) is dated by the onset of the whole fault. */
export const followsNeighborsOutage: Test = (input, { subject, proposal }) => {
  const sinceMs = proposal.measure === 'Survival' ? input.onsetMs : beganAtMs(proposal.evidence);
  return followsOutage(input, asSeenByClient(subject, proposal), sinceMs, isMeasured(proposal));
};

/**
 * Returns whether a pod or a container has started so recently that the failures are not known to have outlasted its
 * start. Pods without a readiness probe fail requests while they start, and the kubelet's own restart may have been
 * the fix.
 */
const isStarting: Test = (_, { subject, proposal: { evidence } }) => {
  // Without the time of the last failed request, there is nothing to compare the starts with.
  if (!evidence.symptom?.failingMs) return false;
  const creationTimes = subject.pods.map(({ createdAtMs }) => createdAtMs);
  const restartTimes = subject.pods
    .flatMap(({ containers }) => containers)
    .filter(({ restartCount }) => restartCount > 0)
    .flatMap(({ startedAtMs }) => startedAtMs ?? []);
  return [...creationTimes, ...restartTimes].some((ms) => ms > outlastedMs([evidence]));
};

/** Returns whether another Incident has a cause that would also make the callers of its workload fail. */
const mayFailCallers = ({ status }: Incident): boolean => {
  const { check, doubt, cause } = status?.diagnosis ?? {};
  // An unconfirmed cause that rests on a lead is too weak to hold back the restart of another workload.
  if (cause === undefined || (restsOnLead(check) && doubt)) return false;
  const { kind } = cause;
  return (
    isCausedByChange(kind) || isCausedByEnvironment(kind) || KINDS_THAT_FAIL_CALLERS.includes(kind)
  );
};

/** Another workload began to fail at the same time, and may be what this one fails to call. */
const sharesFault: Test = (input, candidate) => {
  const isGuess = guessesOwnProcess(input, candidate);
  const others = simultaneousIncidents(input);
  if (suspectsUnreachedServer(input, candidate) || (isGuess && isSeenOnlyByCallers(input)))
    return others.length > 0;
  // A confirmed cause rests on the workload's own spans, which show that it does not just pass on the fault of another.
  // A silent workload sends none, so it may be waiting for a callee even if it is confirmed.
  return isGuess && (!isConfirmed(input) || isSilent(input)) && others.some(mayFailCallers);
};

/** Pods are sampled at different times, so the first to show no CPU time need not be the only one. */
const mayFindMoreFrozen: Test = ({ decision, onsetMs, nowMs }, { subject, proposal }) => {
  const { ref } = subject.workload;
  if (decision?.check !== 'Frozen' || namedPodUid(decision, ref) === undefined) return false;
  if (!failsBeyondOnePod(proposal.evidence, subject.pods.length)) return false;
  const lacksSample = cluesAt(decision.leads?.clues ?? [], 'Cpu', ref).some(
    ({ seenMs }) => seenMs < onsetMs + SETTLE_MS,
  );
  return lacksSample && nowMs < onsetMs + MAX_SAMPLE_WAIT_MS;
};

const isInvestigating: Test = (input, candidate) => {
  const { leads, check } = input.decision ?? {};
  if (leads === undefined) return false;
  return (
    leads.around.investigationOf(leads.client.uid).isPending ||
    (leads.awaitsCpu && !restsOnLead(check)) ||
    mayFindMoreFrozen(input, candidate)
  );
};

/**
 * Returns whether a store reports that it cannot serve yet. A restart of the store would begin its recovery again,
 * and if it has only one pod, a new pod of its client has nowhere else to turn.
 */
const isStoreRecovering: Test = (input, candidate) => {
  const leads = input.decision?.leads;
  if (leads === undefined) return false;
  const stateErrors = leads.errors.filter(
    (each) => each.classes.includes('ServerState') && !isSessionError(each),
  );
  if (restartsBackend(input, candidate))
    return holdsData(input, candidate.subject) && stateErrors.length > 0;
  const isBackendWithOneMember = (workload: WorkloadRef): boolean =>
    workload.uid !== candidate.subject.workload.ref.uid &&
    isStore(leads.around, workload) &&
    input.state.podsOf(workload.uid).length === 1;
  // Pods that are not Ready get no requests, so the store has nobody to repeat its error to.
  const getsNoRequests = candidate.subject.pods.every(({ ready }) => !ready);
  return stateErrors.some(
    ({ workload, continues }) => (continues || getsNoRequests) && isBackendWithOneMember(workload),
  );
};

const isWorkerBusy: Test = ({ decision }) =>
  ['Busy', 'Slowed', 'Paused'].includes(blamedWorker(decision)?.stall ?? '');

/** The worker cannot reach a server, and that is none of the stores that are known to be Ready. */
const workerLacksServer: Test = ({ decision }) => {
  const { errors = [], stores = [] } = blamedWorker(decision)?.clue ?? {};
  return errors
    .filter((error) => error.continues && error.host !== undefined && originOf(error) === 'Call')
    .some(({ server }) => !stores.some(({ uid }) => uid === server?.uid));
};

interface Rule {
  /** Selects the trials that the rule is about. Without it, that is all of them. */
  readonly appliesTo?: Test;
  readonly forbids: Test;
}

/** The first rule that forbids a trial is reported. `TooEarly` says the least, and comes last. */
const RULES = {
  Investigating: { forbids: isInvestigating },
  WorkerBusy: { forbids: isWorkerBusy },
  WorkerLacksServer: { forbids: workerLacksServer },
  BusyDatabase: { forbids: ({ lead }) => lead?.kind === 'SlowQuery' },
  OutsideOfPods: { forbids: isOutsideOfPods },
  SchemaDiffers: { forbids: missesSchema },
  StoreRecovering: { forbids: isStoreRecovering },
  NewProcessFails: { forbids: newProcessFails },
  NotWorthOutage: { appliesTo: stopsOnlyPod, forbids: isSeldomCured },
  StoreServes: { forbids: storeStillServes },
  NoSecondClue: { appliesTo: restartsBackend, forbids: lacksSecondClue },
  WrongAddress: { forbids: callsGoAstray },
  DependencyDown: { forbids: followsNeighborsOutage },
  Recovering: {
    appliesTo: isMeasuredByRequests,
    forbids: (input, { subject, proposal }) =>
      mayBeRecovering(input, asSeenByClient(subject, proposal), proposal.evidence),
  },
  Starting: { appliesTo: isMeasuredByRequests, forbids: isStarting },
  WhichReplica: {
    appliesTo: (input, candidate) =>
      suspectsOwnProcess(input, candidate) ||
      (input.lead !== undefined && !comparesAfterwards(candidate.proposal)),
    forbids: mayStopWorkingPod,
  },
  MayNotStart: { forbids: mayNotStartAgain },
  SharedFault: { forbids: sharesFault },
  TooEarly: { forbids: isTooEarly },
} as const satisfies Partial<Record<RestartCheck, Rule>>;

/** Returns the name of the first rule that forbids a trial, or `undefined` if none does. */
export const ruleAgainst = (
  input: RestartFacts,
  candidate: RestartCandidate,
  except: readonly RestartCheck[] = [],
): RestartCheck | undefined =>
  (Object.keys(RULES) as (keyof typeof RULES)[]).find((name) => {
    const { appliesTo = () => true, forbids }: Rule = RULES[name];
    return !except.includes(name) && appliesTo(input, candidate) && forbids(input, candidate);
  });
