// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether new pods may cure a fault, and in which workload. The planner calls `trialFactsOf`, and the remedies
 * read the verdict in its result.
 *
 * A restart is proposed as a *trial*: one pod is replaced, and the result is measured. Each proposal has a
 * *suspicion*, which says what state the old pod may be stuck in. The functions named `for…` below propose trials, the
 * checks in explanations.ts may object to them, and `restartFor` picks among the rest.
 *
 * `input` has the facts of the whole fault. A *subject* is one workload that might be restarted. `input` can be passed
 * as a subject too, and then stands for the root cause or, if the policy cannot heal that, for its nearest victim.
 */

import { isOnlyUnready, type PodFacts } from '../../../../base/domain/actions/healing.ts';
import { FAILS_ALONE, replacesOnePod } from '../../../../base/domain/actions/trial.ts';
import {
  RESTART_CHECKS,
  type RestartCheck,
  type RestartVerdict,
  restsOnLead,
} from '../../../../base/domain/diagnosis/cause.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { FaultKind } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { originOf } from '../causes/error-meanings.ts';
import { cluesAt, soleItem } from '../causes/leads.ts';
import { callersIn } from '../changes/fault.ts';
import { backendTurn } from './backends.ts';
import {
  isCausedByEnvironment,
  isExplainedByLimit,
  objectionTo,
  type RestartCandidate,
} from './explanations.ts';
import { failsBeyondOnePod, namedPodUid } from './named-pod.ts';
import { hasError, type RestartFacts, SETTLE_MS, serverStateOf } from './neighbors.ts';
import {
  hadUselessTrial,
  hasNewProcessFailed,
  loggedErrorOf,
  mayKeepBadFiles,
} from './new-process.ts';
import { hasStoppedServing, inOrder, isCrashing, podBeforeCorrection } from './pods.ts';
import type { TrialContext, TrialProposal, TrialSubject } from './trial-context.ts';

export type RestartSuspicion =
  | 'StuckUpdate'
  | 'NotReady'
  | 'LoginRefused'
  | 'StaleConnection'
  | 'CertificateExpired'
  | 'LeftoverFiles'
  | 'FailsProbe'
  | 'PoolExhausted'
  | 'FailsCallers'
  | 'StuckStore'
  | 'OneReplica'
  | 'OwnError'
  | 'Failing';

type Proposals = readonly (TrialProposal & {
  readonly suspicion: RestartSuspicion;
  readonly objection?: RestartCheck | undefined;
})[];

/** Faults that the state of a process can cause. A lack of memory or CPU is not among them. */
const PROCESS_FAULT_KINDS: readonly FaultKind[] = ['Code', 'PoolExhausted', 'Silent', 'Slow'];
/** What a server looks like to a client that calls its old address. */
const CALL_FAULT_KINDS: readonly FaultKind[] = [
  'Database',
  'Network',
  'Silent',
  'SlowQuery',
  'Upstream',
];

/** A trial of a crashing workload watches the new pod for at least this long. */
const MIN_SURVIVAL_SECONDS = 60;

/** Returns the uid of the one replica that the cause names. It is `undefined` for a workload with one pod. */
const namedReplica = (
  { decision }: RestartFacts,
  { workload, pods }: TrialSubject,
): string | undefined =>
  pods.length > 1 || workload.desiredReplicas > 1 ? namedPodUid(decision, workload.ref) : undefined;

/**
 * Picks the replica that the cause names, or the first candidate if it names none. A named replica must be a
 * candidate.
 */
const namedOrFirst = (
  input: RestartFacts,
  subject: TrialSubject,
  candidates: readonly PodFacts[],
): PodFacts | undefined => {
  const named = namedReplica(input, subject);
  return candidates.find(({ uid }) => named === undefined || uid === named);
};

/** Proposes to replace a pod that was Ready and no longer is. */
const forUnready = (input: RestartFacts, subject: TrialSubject): Proposals => {
  const { workload, pods, symptoms } = subject;
  const evidence = symptoms.find(
    (each) => each.outage?.reason === 'NotReady' && subjectKey(each) === workload.ref.uid,
  );
  const unready = pods.filter(({ ready }) => !ready).sort(inOrder);
  const pod = namedOrFirst(input, subject, unready);
  if (!evidence || !pod) return [];
  // A pod that has not been Ready since its start shows that a new process does not help. The only unready pod among
  // Ready replicas needs no trial: they show that a new pod would work, so it is left to a `restart` step.
  if (!unready.every(hasStoppedServing) || isOnlyUnready(pod, pods)) return [];
  return [{ workload, evidence, pod, measure: 'Readiness', suspicion: 'NotReady' }];
};

/**
 * Proposes to replace a crashing pod that has an emptyDir. The kubelet has already tried new processes, so all that a
 * new pod adds is empty volumes.
 */
const forCrashes = (input: RestartFacts): Proposals => {
  const { workload, pods, symptoms, onsetMs, nowMs } = input;
  const evidence = symptoms.find(
    (each) =>
      ['Crashing', 'KilledByProbe'].includes(each.outage?.reason ?? '') &&
      subjectKey(each) === workload.ref.uid,
  );
  const crashing = pods.filter((each) => isCrashing(each, nowMs)).sort(inOrder);
  const pod = namedOrFirst(input, input, crashing);
  // A pod that has crashed from its creation on began with empty volumes, so leftover files are not its problem.
  const ranBeforeOnset = crashing.every(({ createdAtMs }) => createdAtMs < onsetMs - SETTLE_MS);
  if (!evidence || !pod?.hasEmptyDir || !ranBeforeOnset || whyStateful(pod)) return [];
  const suspicion = evidence.outage?.reason === 'Crashing' ? 'LeftoverFiles' : 'FailsProbe';
  return [{ evidence, pod, measure: 'Survival', minSeconds: MIN_SURVIVAL_SECONDS, suspicion }];
};

/**
 * Names the measurement that shows that only this pod fails. Logs never count here, because clients can write into
 * them.
 */
const singledOutBy = (
  { decision }: RestartFacts,
  { workload, pods }: TrialSubject,
  { pod: { uid }, evidence }: Pick<TrialProposal, 'pod' | 'evidence'>,
  failsAlone: boolean,
): string | undefined => {
  if (failsAlone) return 'Requests';
  // The other replicas fail too, so they do not show that a new pod would work.
  if (failsBeyondOnePod(evidence, pods.length)) return undefined;
  const stopped = cluesAt(decision?.leads?.clues ?? [], 'Cpu', workload.ref).flatMap(
    (each) => each.stopped,
  );
  const isFrozen = decision?.check === 'Frozen' && soleItem(stopped)?.uid === uid;
  return isFrozen && pods.length > 1 ? 'CpuTime' : undefined;
};

/** Picks the pod that is likeliest to fail, among those that have not restarted since the symptom began. */
const podToRestart = (
  input: RestartFacts,
  subject: TrialSubject,
  evidence: Evidence,
  onlyPodUid: string | undefined,
): PodFacts | undefined => {
  const loggingPods = loggedErrorOf(input, subject)?.pods ?? [];
  // Each sign outweighs all that follow it.
  const scoreOf = ({ uid }: PodFacts): number => {
    const isRankedFirst = uid === input.disturbance?.suspects[0].podUid;
    const logsError = loggingPods.some((pod) => pod.uid === uid);
    const hasSymptom = subject.workload.rollout !== null && uid === evidence.subject.pod.uid;
    return 4 * Number(isRankedFirst) + 2 * Number(logsError) + Number(hasSymptom);
  };
  const beganMs = beganAtMs(evidence);
  // A restart of its containers counts as a try, unless the pod may keep bad files, which only a new pod loses.
  const isUntried = (pod: PodFacts): boolean =>
    mayKeepBadFiles(input, subject, pod)
      ? pod.createdAtMs < beganMs
      : pod.containers.every(({ startedAtMs }) => (startedAtMs ?? Infinity) < beganMs);
  return subject.pods
    .filter(({ uid }) => onlyPodUid === undefined || uid === onlyPodUid)
    .toSorted((a, b) => scoreOf(b) - scoreOf(a) || inOrder(a, b))
    .find(isUntried);
};

/** Proposes a trial for a suspicion, if there is a symptom to measure and a pod that has not been tried. */
const proposeTrial = (
  input: RestartFacts,
  subject: TrialSubject,
  suspicion: RestartSuspicion,
): Proposals => {
  const { workload, pods, symptoms } = subject;
  // With a pod that is not Ready, the trial is measured by readiness, and the suspicion becomes `NotReady`.
  if (pods.some(({ ready }) => !ready)) return forUnready(input, subject);
  const errorSymptom = symptoms.find(({ detector }) => detector === 'ErrorRate');
  // Errors are preferred. A delay can be measured only if its symptom says from when on a request is slow (`boundMs`).
  const evidence =
    errorSymptom ??
    symptoms.find(({ detector, measures }) => detector === 'Latency' && 'boundMs' in measures);
  if (evidence === undefined) return [];

  // If the requests or the cause single out one pod, only that pod may be replaced.
  const namedUid = namedReplica(input, subject);
  const failingUid = evidence.subject.pod.uid;
  const failsAlone =
    subjectKey(evidence) === workload.ref.uid &&
    replacesOnePod({ suspicion }, evidence) &&
    (namedUid === undefined || namedUid === failingUid);
  const onlyPodUid = failsAlone ? failingUid : namedUid;
  const pod = podToRestart(input, subject, evidence, onlyPodUid);
  if (pod === undefined) return [];

  // The suspicion `OneReplica` makes the trial stop after the pod that the cause names. With `failsAlone` it stops
  // there anyway. A specific suspicion from traces, such as a refused login, is kept, because the other pods may fail
  // in the same way later.
  const mayBeConfinedToPod = suspicion === 'Failing' || restsOnLead(input.decision?.check);
  const isOneReplica = onlyPodUid && !failsAlone && mayBeConfinedToPod;
  return [
    {
      workload,
      evidence,
      pod,
      measure: errorSymptom ? 'Errors' : 'Latency',
      suspicion: isOneReplica ? 'OneReplica' : suspicion,
      singledOutBy: onlyPodUid && singledOutBy(input, subject, { pod, evidence }, failsAlone),
    },
  ];
};

/** Runs the checks of explanations.ts on each proposal. */
const withObjections = (
  input: RestartFacts,
  candidate: Omit<RestartCandidate, 'proposal'>,
  proposals: Proposals,
): Proposals => {
  const error = loggedErrorOf(input, candidate.subject);
  const [errorClass] = error?.classes ?? [];
  // An error that points away from the pod, such as a full volume or a server's refusal, rests on one log. That is too
  // little to stop the restart, so the proposal only carries its class, which the approver then sees.
  const isDoubtful =
    input.decision?.check === 'NoSpace' ||
    (error && originOf(error) === 'Server' && !errorHas(errorClass, 'mayComeFromClientState'));
  return proposals.map((proposal) => ({
    ...proposal,
    ...(isDoubtful && { errorClass }),
    objection: objectionTo(input, { ...candidate, proposal }),
  }));
};

/**
 * Returns the workloads whose calls fail: the first suspect if it reports failures itself, or else its direct callers.
 */
const clientsOf = ({ disturbance, affected }: RestartFacts): readonly TrialSubject[] => {
  const causeUid = disturbance?.suspects[0].party.workload?.uid;
  const reporting = affected.filter(({ symptoms }) => !symptoms.every(isReportedByCallers));
  const reportingCause = reporting.filter(({ workload }) => workload.ref.uid === causeUid);
  if (reportingCause.length > 0) return reportingCause;
  const callerUids = callersIn(disturbance).map(({ party }) => party.workload?.uid);
  return reporting.filter(({ workload }) => callerUids.includes(workload.ref.uid));
};

/** Proposes to delete the broken pod that keeps a StatefulSet from rolling out its corrected template. */
const forStuckUpdate = ({ workload, pods, symptoms, history }: RestartFacts): Proposals => {
  const pod = podBeforeCorrection(workload, pods);
  // The newest template may come from Homeostat's undo of a raised limit. That is no correction: it restores the limit
  // at which pods were killed. So a pod from before the undo is left alone as long as it runs.
  const wasLimitSetBack = history.some(
    ({ workloadUid, phase, trial, finishedAtMs }) =>
      workloadUid === workload.ref.uid &&
      phase === 'Undone' &&
      trial?.measure === 'Survival' &&
      trial.revision === workload.update.revision &&
      (pod?.createdAtMs ?? 0) <= (finishedAtMs ?? 0),
  );
  if (wasLimitSetBack && pod?.phase === 'Running') return [];
  const evidence: Evidence | undefined = symptoms.find(({ outage }) => outage) ?? symptoms[0];
  // A pod on a lost node is not Ready because of the node, and not because of its template.
  if (!pod || !evidence || evidence.outage?.reason === 'NodeLost') return [];
  return [{ evidence, pod, measure: 'Readiness', suspicion: 'StuckUpdate', followsFix: true }];
};

/**
 * Returns whether the calls that a workload makes may not arrive. If the workload is itself the suspect and `Silent`,
 * the connection errors are those of its callers, and do not count.
 */
const mayBeCutOff = (input: RestartFacts, { workload }: TrialSubject): boolean => {
  const { kind = 'Code', party } = input.disturbance?.suspects[0] ?? {};
  const failsToConnect = hasError(input, 'Unreachable', 'Timeout', 'ConnectionLost');
  return party?.workload?.uid === workload.ref.uid
    ? failsToConnect && kind !== 'Silent'
    : failsToConnect || CALL_FAULT_KINDS.includes(kind);
};

/** Proposes to restart a client that may keep an old password, certificate or connection. */
const forStaleClients = (input: RestartFacts): Proposals =>
  clientsOf(input).flatMap((subject) => {
    const server = serverStateOf(input, subject);
    const trial = (suspicion: RestartSuspicion) =>
      withObjections(input, { subject }, proposeTrial(input, subject, suspicion));
    // While the server is down, a new client would fail too.
    if (server === 'Down') return [];
    if (hasError(input, 'LoginRefused')) return trial('LoginRefused');
    if (hasError(input, 'CertificateExpired')) return trial('CertificateExpired');
    // A failover would be over by now, so what is left may be connections to the previous primary.
    const mayCallOldPrimary =
      hasError(input, 'ServerState') && input.nowMs - input.onsetMs >= SETTLE_MS;
    const mayCallOldAddress = server === 'Moved' && mayBeCutOff(input, subject);
    return mayCallOldPrimary || mayCallOldAddress ? trial('StaleConnection') : [];
  });

/** Proposes to restart the workload that is the first suspect. */
const forOwnFault = (input: RestartFacts): Proposals => {
  const { disturbance, workload, pods } = input;
  const { kind = 'Code', podUid, party } = disturbance?.suspects[0] ?? {};
  const blamesOther = party !== undefined && party.workload?.uid !== workload.ref.uid;
  if (isExplainedByLimit(input) || blamesOther) return [];
  const subject: TrialSubject = input;
  if (pods.some(({ ready }) => !ready))
    return withObjections(input, { subject }, [
      ...forUnready(input, subject),
      ...forCrashes(input),
    ]);

  if (!PROCESS_FAULT_KINDS.includes(kind)) return [];
  const isConfirmed = disturbance !== null && isSure(disturbance);
  // An unconfirmed delay may as well be that of a callee.
  if (kind === 'Slow' && !isConfirmed) return [];
  // A confirmed fault of one replica is left to a `restart` step, which may need no approval.
  if (isConfirmed && podUid && pods.length > 1) return [];

  const error = input.decision?.check === 'OwnError' ? loggedErrorOf(input, subject) : undefined;
  const logsOwnError = error !== undefined && error.classes[0] !== 'ProgramBug';
  const failsAlone = input.symptoms.some(({ measures }) => FAILS_ALONE in measures);
  const suspicion = logsOwnError && !failsAlone ? 'OwnError' : 'Failing';
  return withObjections(input, { subject }, proposeTrial(input, subject, suspicion));
};

const hasExhaustedPool = ({ symptoms }: TrialSubject): boolean =>
  symptoms.some(({ classification }) => classification === 'pool-exhausted');

/** Proposes to restart a client whose connections fail or run out, while nothing shows that its server is down. */
const forFailedConnections = (input: RestartFacts): Proposals => {
  const { kind = 'Code' } = input.disturbance?.suspects[0] ?? {};
  // A driver may keep using a session that its database has ended.
  const hasLostSession = kind === 'Database' && hasError(input, 'ConnectionLost');
  const isUnreached =
    hasLostSession || (CALL_FAULT_KINDS.includes(kind) && hasError(input, 'Unreachable'));
  const mayLeakConnections = kind === 'Database' && !hasError(input, 'Unreachable', 'ServerState');
  return clientsOf(input).flatMap((subject) => {
    const server = serverStateOf(input, subject);
    // The server is down or may be, which would explain the failed connections.
    if (server === 'Down' || server === 'Unclear') return [];
    if (mayLeakConnections && hasExhaustedPool(subject))
      return withObjections(input, { subject }, proposeTrial(input, subject, 'PoolExhausted'));
    // A client that is not Ready may have a probe that checks its server. So it is suspected only if that server is
    // known to be Ready.
    const mayBeClientFault = server === 'Ready' || subject.pods.every(({ ready }) => ready);
    if (!isUnreached || !mayBeClientFault || !mayBeCutOff(input, subject)) return [];
    const proposals = proposeTrial(input, subject, 'StaleConnection');
    return withObjections(input, { subject, unreached: server }, proposals);
  });
};

/** Traces show that the client has lost a session, or has used up its pool. */
const hasKeptState = (input: RestartFacts, client: TrialSubject): boolean =>
  hasError(input, 'ConnectionLost', 'PoolExhausted') || hasExhaustedPool(client);

/** Proposes to restart the backend that is next in turn, if any is. */
const forBackends = (input: RestartFacts): Proposals => {
  if (isExplainedByLimit(input)) return [];
  const hasStaleClient = forStaleClients(input).length > 0;
  const investigatedUid = input.decision?.leads?.client.uid;
  const investigated = input.affected.filter(
    ({ workload }) => workload.ref.uid === investigatedUid,
  );
  // The client whose logs were read goes first, because most is known about its backends.
  for (const client of [...investigated, ...clientsOf(input)]) {
    const turn = backendTurn(input, client, hasStaleClient || hasKeptState(input, client));
    if (turn) return withObjections(input, turn, [turn.proposal]);
  }
  return [];
};

export interface Restart extends RestartVerdict {
  readonly proposals: readonly TrialProposal[];
}

const withoutObjection = (proposals: Proposals): Proposals =>
  proposals.filter(({ objection }) => !objection);

/** Builds the verdict of a check that rules a restart out, for now or for good. */
const verdictAgainst = (check: RestartCheck, proposals: Proposals = []): Restart => ({
  verdict: RESTART_CHECKS[check].verdict,
  check,
  proposals,
});

/**
 * Returns the proposals of each source, the most specific first. While it is a backend's turn, its clients get none.
 */
const proposalsBySource = (input: RestartFacts): readonly Proposals[] => {
  const backendProposals = forBackends(input);
  if (backendProposals.length > 0) return [forStuckUpdate(input), backendProposals];
  return [
    forStuckUpdate(input),
    forStaleClients(input),
    forOwnFault(input),
    forFailedConnections(input),
  ];
};

/** Gives the verdict. It uses the first source of proposals that has one to which no check objects. */
const restartFor = (input: RestartFacts): Restart => {
  // No new pod ends a fault of a node, a zone or the DNS, or a surge of requests.
  if (isCausedByEnvironment(input.disturbance?.suspects[0].kind))
    return verdictAgainst('NoSuspicion');
  const bySource = proposalsBySource(input);
  const proposals = bySource.map(withoutObjection).find(({ length }) => length > 0) ?? [];
  const untried = proposals.find(
    ({ workload = input.workload }) => !hadUselessTrial(input, workload.ref.uid),
  );
  // A suspect change should be undone first, unless the restart itself completes the fix of a bad deploy. The proposals
  // are still passed on, because the planner takes them once the undo has failed.
  if (input.isExplainedByChange && !untried?.followsFix)
    return verdictAgainst('SuspectChange', proposals);
  if (untried) return { verdict: 'MayHelp', check: untried.suspicion, proposals };
  if (proposals.length > 0) return verdictAgainst('Tried', proposals);

  // No proposal is left, so say why.
  const firstObjection = bySource.flat()[0]?.objection;
  if (firstObjection) return verdictAgainst(firstObjection);
  return verdictAgainst(hasNewProcessFailed(input, input) ? 'NewProcessFails' : 'NoSuspicion');
};

/** What the remedies that are tried on one pod get: the verdict, and not the ranking behind it. */
export type TrialFacts = Omit<TrialContext, 'disturbance' | 'decision'> & {
  readonly restart: Restart;
  /** The fault is in a backend, or the backends are still being investigated. */
  readonly mayBeOfBackend: boolean;
};

export const trialFactsOf = (context: TrialContext, nowMs: UnixMs): TrialFacts => {
  const { disturbance, decision: _, ...facts } = context;
  const onsetMs = disturbance?.onsetMs ?? Math.min(...facts.symptoms.map(beganAtMs));
  const input = { ...context, nowMs, onsetMs };
  const restart = restartFor(input);
  const mayBeOfBackend =
    ['Investigating', 'OutsideOfPods', 'StoreRecovering'].includes(restart.check) ||
    forBackends(input).length > 0;
  return { ...facts, restart, mayBeOfBackend };
};
