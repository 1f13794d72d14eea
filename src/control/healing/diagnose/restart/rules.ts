// SPDX-License-Identifier: Apache-2.0
/**
 * The rules that forbid the trial of a place. A rule that rests on an observation holds for as long as that is
 * observed. One that rests on a likelihood only delays the trial. `RESTART_CHECKS` in base/domain/diagnosis/cause.ts
 * has the verdict of each rule, and describes it in a sentence. Start at `RULES`, near the end of this file.
 *
 * A trial is a *guess* if no lead names its place. A *lead* is a hint from logs, probes or CPU time.
 */

import type { Incident } from '../../../../api/incident.ts';
import {
  comparesAfterwards,
  FAILS_ALL,
  FAILS_ALONE,
  isByRequests,
  NOT_BY_POD,
} from '../../../../base/domain/actions/trial.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { type RestartCheck, restsOnLead } from '../../../../base/domain/diagnosis/cause.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange, isShared } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  isRefusedToCallers,
  isReportedByCallers,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import {
  isRefusedConnection,
  isSessionError,
  mayCreateSchema,
  originOf,
} from '../causes/error-meanings.ts';
import { cluesAt } from '../causes/leads.ts';
import { isStore } from '../causes/surroundings.ts';
import { blamedWorker } from '../causes/workers.ts';
import { errorsIn } from '../changes/fault.ts';
import { failsBeyondOnePod, namedPodUid } from './named-pod.ts';
import {
  followsOutage,
  hasError,
  holdsData,
  mayBeRecovering,
  type RestartFacts,
  SETTLE_MS,
  simultaneousIncidents,
} from './neighbors.ts';
import {
  hangs,
  hasNewProcessFailed,
  loggedErrorOf,
  oldestStartMs,
  trialsSinceOnset,
} from './new-process.ts';
import { mayRunAlone, type Place, type RestartProposal } from './proposal.ts';

/** A trial that the rules have yet to allow. */
type RestartCandidate = Place & { readonly proposal: RestartProposal };

/** How long a user gets to undo a mistake before a restart is tried anyway. */
const REPAIR_MS = 600_000;
/** How long after the onset the CPU samples of all pods are waited for. */
const MAX_SAMPLE_WAIT_MS = 3 * SETTLE_MS;

/** Below this probability, the first suspect is only where the fault shows most. */
const MIN_LIKELY_PROBABILITY = 0.4;

/** Shares of failed requests. */
const FEW_ERRORS = 0.1;
const MOST_REQUESTS = 0.5;

const KINDS_THAT_FAIL_CALLERS = ['Crash', 'Database', 'Unavailable', 'Upstream'];

const isConfirmed = ({ disturbance }: RestartFacts): boolean =>
  disturbance !== null && isSure(disturbance);

/** Returns whether the first suspect does not respond to its callers. */
const isSilent = ({ disturbance }: RestartFacts): boolean =>
  disturbance?.suspects[0].kind === 'Silent';

const isSeenOnlyByCallers = ({ symptoms, workload }: RestartFacts): boolean =>
  symptoms.every((each) => subjectKey(each) !== workload.ref.uid);

/**
 * Returns whether the workload is silent to its callers although each of its pods has an HTTP probe. As long as they
 * are Ready, they then respond to the kubelet.
 */
const respondsOnlyToProbes = (input: RestartFacts): boolean =>
  isSilent(input) && input.state.podsOf(input.workload.ref.uid).every(({ probes }) => probes);

/** A symptom without a share of errors, such as an outage, counts as failing all requests. */
const failsLessThan = (share: number, { proposal }: RestartCandidate): boolean =>
  (proposal.evidence.measures['errorShare'] ?? 1) < share;

export const isCausedByEnvironment = (kind: string | undefined): boolean =>
  isShared(kind) || kind === 'Surge';

/** A backend may have no symptom, so it takes that of its trial. */
const asSeenByClient = (subject: Place['subject'], { client, evidence }: RestartProposal) =>
  client ? { ...subject, symptoms: [evidence] } : subject;

type Test = (input: RestartFacts, candidate: RestartCandidate) => boolean;

const isMeasuredByRequests: Test = (_, { proposal }) => isByRequests(proposal);
/** The only reason for the trial is that connections to a server fail. */
const suspectsUnreachedServer: Test = (_, { unreached }) => unreached !== undefined;
/** The trial suspects the workload's own process, and no error points to a password, an address or a connection. */
const suspectsOwnProcess: Test = (_, { suspicion, proposal }) =>
  ['Failing', 'OwnError'].includes(suspicion) &&
  isByRequests(proposal) &&
  proposal.suspicion !== 'OneReplica';
const restartsBackend: Test = (_, { client }) => client !== undefined;
/** A log must not hasten a trial that may run without approval, so one with `singledOutBy` stays a guess. */
const guessesOwnProcess: Test = (input, candidate) =>
  suspectsOwnProcess(input, candidate) &&
  (!candidate.isNamed || candidate.proposal.singledOutBy !== undefined);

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

const isOutsideOfPods: Test = (input, candidate) =>
  candidate.client
    ? !isFrozen(input, candidate) && outlastsBackend(input, candidate)
    : outlastsClient(input, candidate);

/** Replicas that still work show that the schema is complete. */
const missesSchema: Test = ({ decision }, { subject, proposal }) =>
  proposal.suspicion !== 'OneReplica' &&
  cluesAt(decision?.leads?.errors ?? [], 'Error', subject.workload.ref).some((error) =>
    mayCreateSchema(error, proposal.pod),
  );

/** Pods that respond to the kubelet can be reached, so the address or the network is wrong. */
const callsGoAstray: Test = (input, candidate) => {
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
const storeStillServes: Test = (input, candidate) =>
  candidate.client !== undefined &&
  holdsData(input, candidate.subject) &&
  !isFrozen(input, candidate) &&
  errorClassOf(input, candidate) === undefined &&
  !candidate.proposal.evidence.outage &&
  (candidate.proposal.evidence.measures['errorShare'] ?? 0) < FAILS_ALL &&
  !hangs(input, candidate.client);

const newProcessFails: Test = (input, candidate) => {
  const { subject, client, isNamed, proposal } = candidate;
  if (!client) return proposal.suspicion !== 'OneReplica' && hasNewProcessFailed(input, subject);
  if (trialsSinceOnset(input, subject).length > 0) return false;
  // If a backend started near the onset, a restart would only repeat that start. A named one without data is cheap to
  // restart, and the onset is an estimate.
  const slackMs = isNamed && !holdsData(input, subject) ? SETTLE_MS : -SETTLE_MS;
  return oldestStartMs(subject) > input.onsetMs + slackMs;
};

/** A crash loop (`Survival`) is dated by the onset of the whole fault. */
const followsNeighborsOutage: Test = (input, { subject, proposal }) => {
  const sinceMs = proposal.measure === 'Survival' ? input.onsetMs : beganAtMs(proposal.evidence);
  return followsOutage(input, asSeenByClient(subject, proposal), sinceMs, mayRunAlone(proposal));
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

/** No log points to the process or its connections, and the fault has a pattern after which a restart seldom helps. */
const lacksLead: Test = (input, candidate) => {
  const error = loggedErrorOf(input, candidate.subject);
  const mayKeepState = error?.classes.some((each) => errorHas(each, 'mayComeFromClientState'));
  const failsCalls = error && originOf(error) === 'Call' && !candidate.proposal.singledOutBy;
  if (candidate.isNamed || mayKeepState || failsCalls) return false;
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

/** With a surge, the new pod starts before the old one stops. The pattern matches a `maxSurge` of `0` or `0%`. */
const canSurge = ({
  subject: {
    workload: { rollout },
  },
}: RestartCandidate): boolean =>
  rollout !== null && rollout.strategy !== 'Recreate' && !/^0+%?$/.test(rollout.maxSurge);

/** If the server refuses new sessions too, a program that writes at its start would then serve nothing at all. */
const mayNotStartAgain: Test = ({ decision }, candidate) =>
  decision?.check === 'BackendError' &&
  errorHas(candidate.proposal.errorClass, 'isOutsideOfPods') &&
  candidate.subject.pods.length === 1 &&
  !canSurge(candidate) &&
  failsLessThan(FAILS_ALL, candidate);

/** Returns whether the named cause is outside the pod's process, and outside the files that end with the pod. */
const isSeldomCured: Test = (input, { subject, proposal: { pod } }) => {
  const { lead, decision } = input;
  const error = loggedErrorOf(input, subject);
  if (decision?.check === 'OutsideService')
    return error !== undefined && isRefusedConnection(error);
  if (lead?.errorClass !== 'DamagedData' && lead?.errorClass !== 'NoSpace') return false;
  if (pod.writableVolume || lead.party.workload?.uid !== subject.workload.ref.uid) return true;
  // A pod without any volume has its data in its store, if it has one.
  const { leads } = decision ?? {};
  const hasStore = leads?.backends.some(({ server }) => isStore(leads.around, server)) === true;
  return lead.errorClass === 'DamagedData' && hasStore && !pod.hasEmptyDir;
};

/** The access mode of a claim is not known here, and most claims are for one node. */
const stopsOnlyPod: Test = (_, candidate) => {
  const { subject, client, proposal } = candidate;
  const { ready, writableVolume, exclusive } = proposal.pod;
  const stopsFirst = !canSurge(candidate) || writableVolume !== undefined || exclusive.length > 0;
  const stillServes = ready && failsLessThan(FAILS_ALL, candidate);
  return !client && subject.pods.length === 1 && stillServes && stopsFirst;
};

/** Some replicas may still work, nothing shows which, and the pod would be stopped before its replacement starts. */
const mayStopWorkingPod: Test = (input, candidate) => {
  const { subject, proposal } = candidate;
  const { evidence, pod } = proposal;
  if (canSurge(candidate) || subject.pods.length <= 1) return false;
  const isNotCountedByPod = isReportedByCallers(evidence) || NOT_BY_POD in evidence.measures;
  const podLogsError = loggedErrorOf(input, subject)?.pods.some(({ uid }) => uid === pod.uid);
  return isNotCountedByPod && failsLessThan(FAILS_ALL, candidate) && !podLogsError;
};

/** Returns whether the real cause may be a callee or the network, whose faults take a while to show. */
const mayYetShowOtherCause: Test = (input, candidate) => {
  if (suspectsUnreachedServer(input, candidate) || restartsBackend(input, candidate)) return true;
  if (!guessesOwnProcess(input, candidate)) return false;
  return !isConfirmed(input) || isSeenOnlyByCallers(input) || respondsOnlyToProbes(input);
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
  /** For how long after the onset the rule can delay a trial. Without it, the rule has no end. */
  readonly maxWaitMs?: number;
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
  WrongAddress: { forbids: callsGoAstray },
  DependencyDown: { forbids: followsNeighborsOutage },
  // Few errors may be the first timeouts behind a slow dependency, and a trial could hardly tell them from chance.
  FewErrors: {
    maxWaitMs: REPAIR_MS,
    appliesTo: isMeasuredByRequests,
    forbids: (input, candidate) => !isConfirmed(input) && failsLessThan(FEW_ERRORS, candidate),
  },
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
  // An outdated address does not respond. A host that refuses connections exists, so its database is not running.
  ServerStopped: {
    maxWaitMs: REPAIR_MS,
    appliesTo: suspectsUnreachedServer,
    forbids: (input, { unreached }) =>
      unreached === 'Outside' &&
      (hasError(input, 'StoppedListening') || input.lead?.errorClass === 'StoppedListening'),
  },
  ServerMayBeDown: {
    maxWaitMs: 2 * SETTLE_MS,
    appliesTo: suspectsUnreachedServer,
    forbids: (_, { unreached }) => unreached !== 'Ready',
  },
  RecentEdit: {
    maxWaitMs: REPAIR_MS,
    appliesTo: (input, candidate) =>
      suspectsOwnProcess(input, candidate) ||
      (restartsBackend(input, candidate) && !candidate.isNamed),
    forbids: (input) => !isConfirmed(input) && input.followsEdit && !input.lead,
  },
  SharedInput: {
    maxWaitMs: REPAIR_MS,
    appliesTo: suspectsOwnProcess,
    forbids: (input) => input.pods.length > 1 && hasError(input, 'ProgramBug'),
  },
  NoLead: { maxWaitMs: REPAIR_MS, appliesTo: suspectsOwnProcess, forbids: lacksLead },
  TooEarly: { maxWaitMs: SETTLE_MS, forbids: mayYetShowOtherCause },
} as const satisfies Partial<Record<RestartCheck, Rule>>;

/** Returns the name of the first rule that forbids a trial, or `undefined` if none does. */
export const ruleAgainst = (
  input: RestartFacts,
  candidate: RestartCandidate,
): RestartCheck | undefined => {
  const sinceOnsetMs = input.nowMs - input.onsetMs;
  return (Object.keys(RULES) as (keyof typeof RULES)[]).find((name) => {
    const { maxWaitMs = Infinity, appliesTo = () => true, forbids }: Rule = RULES[name];
    return sinceOnsetMs < maxWaitMs && appliesTo(input, candidate) && forbids(input, candidate);
  });
};
