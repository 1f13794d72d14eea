// SPDX-License-Identifier: Apache-2.0
/**
 * The table of the checks that object to a restart, because something else explains the fault. suspicion.ts runs them
 * on each trial that it would propose. An explanation that is observed rules the trial out for as long as it is
 * observed. One that is only likely delays the trial, until it has had the time to show or to be fixed.
 *
 * `RESTART_CHECKS` in base/domain/diagnosis/cause.ts has the verdict of each check, and describes it in a sentence.
 * Start at `CHECKS`, near the end of this file. A *lead* is a hint from logs, probes or CPU time.
 */

import type { Incident } from '../../../../api/incident.ts';
import {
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
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { cluesAt } from '../causes/leads.ts';
import { isStore } from '../causes/surroundings.ts';
import { RESOURCES } from '../limits/resources.ts';
import { holdsData } from './backends.ts';
import { failsBeyondOnePod, namedPodUid } from './named-pod.ts';
import {
  followsOutage,
  hasError,
  mayBeRecovering,
  type RestartFacts,
  SETTLE_MS,
  type ServerState,
  simultaneousIncidents,
} from './neighbors.ts';
import { hasNewProcessFailed, loggedErrorOf } from './new-process.ts';
import type { TrialProposal, TrialSubject } from './trial-context.ts';

/** A trial that the checks have yet to allow. */
export interface RestartCandidate {
  readonly subject: TrialSubject;
  readonly proposal: TrialProposal;
  /** The state of the server, if failed connections to it are the only reason for the trial. */
  readonly unreached?: ServerState | undefined;
  /** For a backend: whether the diagnosis names it. Otherwise it is only next in line. */
  readonly isNamed?: boolean;
}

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

const hasSimultaneousIncident = (input: RestartFacts): boolean =>
  simultaneousIncidents(input).length > 0;

export const isCausedByEnvironment = (kind: string | undefined): boolean =>
  isShared(kind) || kind === 'Surge';

/**
 * Returns whether a limit explains the fault. A trial of a higher limit counts too, because the symptom outlasts the
 * measured shortage.
 */
export const isExplainedByLimit = ({
  shortage,
  history,
  workload,
  onsetMs,
}: RestartFacts): boolean =>
  shortage !== undefined ||
  history.some(
    ({ workloadUid, trial, actedAtMs }) =>
      workloadUid === workload.ref.uid &&
      (actedAtMs ?? 0) >= onsetMs &&
      Object.values(RESOURCES).some(({ type }) => type === trial?.suspicion),
  );

/** Returns since when the subject has failed. A crash loop (`Survival`) is dated by the onset of the whole fault. */
const downSinceMs = (input: RestartFacts, { measure, evidence }: TrialProposal): UnixMs =>
  measure === 'Survival' ? input.onsetMs : beganAtMs(evidence);

type Test = (input: RestartFacts, candidate: RestartCandidate) => boolean;

const everyTrial: Test = () => true;
const isMeasuredByRequests: Test = (_, { proposal }) => isByRequests(proposal);
/** The only reason for the trial is that connections to a server fail. */
const suspectsUnreachedServer: Test = (_, { unreached }) => unreached !== undefined;
/** The trial suspects the workload's own process, and no error points to a password, an address or a connection. */
const suspectsOwnProcess: Test = (_, { proposal }) =>
  ['Failing', 'OwnError'].includes(proposal.suspicion ?? '');

/** Only the trial of a backend has a `client`, by whose recovery it is measured. */
const restartsBackend: Test = (_, { proposal }) => proposal.client !== undefined;
/** The trial restarts a backend that is only next in line. For any trial of a client, `isNamed` is missing. */
const isGuessedBackend = ({ isNamed }: RestartCandidate): boolean => isNamed === false;

/**
 * The error is one that no new pod ends. One log is not enough for that: the server must confirm it, or a new process
 * must have it too.
 */
const isOutsideOfPods: Test = (input) => {
  const { decision, state } = input;
  const { errorClass, party } = decision?.fault?.suspects[0] ?? {};
  if (!errorClass || !errorHas(errorClass, 'isOutsideOfPods')) return false;
  const causeUid = party?.workload?.uid;
  const survivesRestart = decision?.leads?.own?.survivesRestart === true;

  // A new pod of the client gets new local files, so of the client's own errors only a full volume stays.
  const isCauseInClient = causeUid === decision?.leads?.client.uid;
  if (isCauseInClient) return decision?.check === 'NoSpace' && survivesRestart;

  // The cause is in a backend. One without data, such as a proxy, loses its run-time settings in a restart.
  const backend = input.subjectOf(causeUid);
  if (backend && !holdsData(input, backend) && errorClass !== 'NoSpace') return false;
  if (survivesRestart) return true;
  // No new process has been tried, so the server must confirm the error. With `BackendRejects` it has not, because that
  // check rests on the client's log alone. The server must also have only one pod, since a new client may otherwise
  // reach a good one.
  const isOnlyMember = state.podsOf(causeUid ?? '').length === 1;
  return decision?.check !== 'BackendRejects' && isOnlyMember;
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

const hasFailingCallee: Test = (input) => {
  // A confirmed cause rests on the workload's own spans, which show that it does not just pass on the fault of another.
  // A silent workload sends none, so it may be waiting for a callee even if it is confirmed.
  if (isConfirmed(input) && !isSilent(input)) return false;
  return simultaneousIncidents(input).some(mayFailCallers);
};

/** Returns whether a lead points to the workload's process, or to state that it has kept. */
const hasLeadToProcess: Test = ({ decision }, { subject }) => {
  const causeUid = decision?.fault?.suspects[0].party.workload?.uid;
  const blamesProcess = restsOnLead(decision?.check) && decision?.check !== 'NoSpace';
  if (blamesProcess && causeUid === subject.workload.ref.uid) return true;
  const errorClasses = decision?.leads?.own?.classes ?? [];
  return errorClasses.some((each) => errorHas(each, 'mayComeFromClientState'));
};

/** No lead points to the process, and the fault has a pattern after which a restart seldom helps. */
const lacksLead: Test = (input, candidate) => {
  if (hasLeadToProcess(input, candidate)) return false;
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
  const stateErrors = leads.errors.filter(({ classes }) => classes.includes('ServerState'));
  if (restartsBackend(input, candidate))
    return holdsData(input, candidate.subject) && stateErrors.length > 0;
  const isBackendWithOneMember = (workload: WorkloadRef): boolean =>
    workload.uid !== candidate.subject.workload.ref.uid &&
    isStore(leads.around, workload) &&
    input.state.podsOf(workload.uid).length === 1;
  return stateErrors.some(
    ({ workload, continues }) => continues && isBackendWithOneMember(workload),
  );
};

/** Some replicas may still work, nothing shows which, and the pod would be stopped before its replacement starts. */
const mayStopWorkingPod: Test = (input, candidate) => {
  const { subject, proposal } = candidate;
  const { evidence, pod } = proposal;
  const { rollout } = subject.workload;
  // With a surge, the new pod starts before the old one stops. The pattern matches a `maxSurge` of `0` or `0%`.
  const canSurge =
    rollout !== null && rollout.strategy !== 'Recreate' && !/^0+%?$/.test(rollout.maxSurge);
  if (canSurge || subject.pods.length <= 1) return false;
  const isNotCountedByPod = isReportedByCallers(evidence) || NOT_BY_POD in evidence.measures;
  const podLogsError = loggedErrorOf(input, subject)?.pods.some(({ uid }) => uid === pod.uid);
  return isNotCountedByPod && failsLessThan(FAILS_ALL, candidate) && !podLogsError;
};

/** Returns whether the real cause may be a callee or the network, whose faults take a while to show. */
const mayYetShowOtherCause: Test = (input, candidate) => {
  if (suspectsUnreachedServer(input, candidate) || restartsBackend(input, candidate)) return true;
  if (!suspectsOwnProcess(input, candidate)) return false;
  return !isConfirmed(input) || isSeenOnlyByCallers(input) || respondsOnlyToProbes(input);
};

interface Check {
  /** For how long after the onset the check can delay a trial. */
  readonly maxWaitMs: number;
  /** Selects the trials that the check is about. */
  readonly appliesTo: Test;
  /** Returns whether the other explanation is there, so that the check objects. */
  readonly holds: Test;
}

/**
 * A trial is allowed only if no check objects, so the order decides only which objection is reported: the first.
 * `TooEarly` says the least, and comes last. A check with `maxWaitMs: Infinity` objects for as long as it holds.
 */
const CHECKS = {
  Investigating: { maxWaitMs: Infinity, appliesTo: everyTrial, holds: isInvestigating },
  OutsideOfPods: { maxWaitMs: Infinity, appliesTo: everyTrial, holds: isOutsideOfPods },
  StoreRecovering: { maxWaitMs: Infinity, appliesTo: everyTrial, holds: isStoreRecovering },
  NewProcessFails: {
    maxWaitMs: Infinity,
    appliesTo: (input, candidate) =>
      !restartsBackend(input, candidate) && candidate.proposal.suspicion !== 'OneReplica',
    holds: (input, { subject }) => hasNewProcessFailed(input, subject),
  },
  DependencyDown: {
    maxWaitMs: Infinity,
    appliesTo: everyTrial,
    holds: (input, { subject, proposal }) =>
      followsOutage(input, subject, downSinceMs(input, proposal)),
  },
  // Few errors may be the first timeouts behind a slow dependency, and a trial could hardly tell them from chance.
  FewErrors: {
    maxWaitMs: REPAIR_MS,
    appliesTo: isMeasuredByRequests,
    holds: (input, candidate) => !isConfirmed(input) && failsLessThan(FEW_ERRORS, candidate),
  },
  Recovering: {
    maxWaitMs: Infinity,
    appliesTo: isMeasuredByRequests,
    holds: (input, { subject, proposal }) => mayBeRecovering(input, subject, proposal.evidence),
  },
  Starting: { maxWaitMs: Infinity, appliesTo: isMeasuredByRequests, holds: isStarting },
  WhichReplica: { maxWaitMs: Infinity, appliesTo: suspectsOwnProcess, holds: mayStopWorkingPod },
  SharedFault: {
    maxWaitMs: Infinity,
    appliesTo: (input, candidate) =>
      suspectsUnreachedServer(input, candidate) ||
      (suspectsOwnProcess(input, candidate) && isSeenOnlyByCallers(input)),
    holds: hasSimultaneousIncident,
  },
  // An outdated address does not respond. A host that refuses connections exists, so its database is not running.
  ServerStopped: {
    maxWaitMs: REPAIR_MS,
    appliesTo: suspectsUnreachedServer,
    holds: (input, { unreached }) => unreached === 'Outside' && hasError(input, 'StoppedListening'),
  },
  ServerMayBeDown: {
    maxWaitMs: 2 * SETTLE_MS,
    appliesTo: suspectsUnreachedServer,
    holds: (_, { unreached }) => unreached !== 'Ready',
  },
  BusyDatabase: {
    maxWaitMs: Infinity,
    appliesTo: suspectsOwnProcess,
    holds: (input) => isSeenOnlyByCallers(input) && input.pods.some(whyStateful),
  },
  WrongAddress: {
    maxWaitMs: Infinity,
    appliesTo: suspectsOwnProcess,
    holds: (input) => respondsOnlyToProbes(input) && input.symptoms.some(isRefusedToCallers),
  },
  OtherCause: {
    maxWaitMs: Infinity,
    appliesTo: suspectsOwnProcess,
    holds: (input) => !isConfirmed(input) && input.isShownAsVictim,
  },
  FailingCallee: { maxWaitMs: Infinity, appliesTo: suspectsOwnProcess, holds: hasFailingCallee },
  RecentEdit: {
    maxWaitMs: REPAIR_MS,
    appliesTo: (input, candidate) =>
      suspectsOwnProcess(input, candidate) || isGuessedBackend(candidate),
    holds: (input) =>
      !isConfirmed(input) && input.followsEdit && !restsOnLead(input.decision?.check),
  },
  SharedInput: {
    maxWaitMs: REPAIR_MS,
    appliesTo: suspectsOwnProcess,
    holds: (input) => input.pods.length > 1 && hasError(input, 'ProgramBug'),
  },
  NoLead: { maxWaitMs: REPAIR_MS, appliesTo: suspectsOwnProcess, holds: lacksLead },
  TooEarly: { maxWaitMs: SETTLE_MS, appliesTo: everyTrial, holds: mayYetShowOtherCause },
} as const satisfies Partial<Record<RestartCheck, Check>>;

/** Returns the name of the first check that objects to a trial, or `undefined` if none does. */
export const objectionTo = (
  input: RestartFacts,
  candidate: RestartCandidate,
): RestartCheck | undefined => {
  const sinceOnsetMs = input.nowMs - input.onsetMs;
  return (Object.keys(CHECKS) as (keyof typeof CHECKS)[]).find((name) => {
    const { maxWaitMs, appliesTo, holds }: Check = CHECKS[name];
    return sinceOnsetMs < maxWaitMs && appliesTo(input, candidate) && holds(input, candidate);
  });
};
