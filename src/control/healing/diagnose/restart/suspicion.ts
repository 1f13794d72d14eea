// SPDX-License-Identifier: Apache-2.0
/** Which workload of a fault new pods may cure, and why. Pure. */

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
import { cluesAt, only } from '../causes/leads.ts';
import { callersIn } from '../changes/fault.ts';
import { backendTurn } from './backends.ts';
import {
  isCausedByEnvironment,
  isExplainedByLimit,
  objectionTo,
  type RestartLead,
} from './explanations.ts';
import { failsBeyondOnePod, namedPodUid } from './named-pod.ts';
import { DOUBT_MS, hasError, type Input, serverOf } from './neighbors.ts';
import { errorOf, hadUselessTrial, hasNewProcessFailed, keepsFiles } from './new-process.ts';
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

/** Faults that may be the state of a process. Too little memory or CPU is not. */
const PROCESS_FAULT_KINDS: readonly FaultKind[] = ['Code', 'PoolExhausted', 'Silent', 'Slow'];
/** What a server looks like to a client that calls its old address. */
const CALL_FAULT_KINDS: readonly FaultKind[] = [
  'Database',
  'Network',
  'Silent',
  'SlowQuery',
  'Upstream',
];

/** The one replica that the cause names. A workload with one pod leaves no choice. */
const namedReplica = ({ decision }: Input, { workload, pods }: TrialSubject): string | undefined =>
  pods.length > 1 || workload.desiredReplicas > 1 ? namedPodUid(decision, workload.ref) : undefined;

const namedOrFirst = (
  input: Input,
  subject: TrialSubject,
  candidates: readonly PodFacts[],
): PodFacts | undefined => {
  const named = namedReplica(input, subject);
  return candidates.find(({ uid }) => named === undefined || uid === named);
};

const forUnready = (input: Input, subject: TrialSubject): Proposals => {
  const { workload, pods, symptoms } = subject;
  const evidence = symptoms.find(
    (each) => each.outage?.reason === 'NotReady' && subjectKey(each) === workload.ref.uid,
  );
  const unready = pods.filter(({ ready }) => !ready).sort(inOrder);
  const pod = namedOrFirst(input, subject, unready);
  if (!evidence || !pod || !unready.every(hasStoppedServing) || isOnlyUnready(pod, pods)) return [];
  return [{ workload, evidence, pod, measure: 'Readiness', suspicion: 'NotReady' }];
};

/** The kubelet has tried new processes. All that a new pod adds is empty volumes. */
const forCrashes = (input: Input): Proposals => {
  const { workload, pods, symptoms, onsetMs, nowMs } = input;
  const evidence = symptoms.find(
    (each) =>
      ['Crashing', 'KilledByProbe'].includes(each.outage?.reason ?? '') &&
      subjectKey(each) === workload.ref.uid,
  );
  const crashing = pods.filter((each) => isCrashing(each, nowMs)).sort(inOrder);
  const pod = namedOrFirst(input, input, crashing);
  const hasServed = crashing.every(({ createdAtMs }) => createdAtMs < onsetMs - DOUBT_MS);
  const suspicion = evidence?.outage?.reason === 'Crashing' ? 'LeftoverFiles' : 'FailsProbe';
  return evidence && pod?.hasEmptyDir && hasServed && !whyStateful(pod)
    ? [{ evidence, pod, measure: 'Survival', minSeconds: 60, suspicion }]
    : [];
};

/** A log that agrees takes nothing from this evidence, and one alone gives none. */
const singledOutBy = (
  { decision }: Input,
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
  const isFrozen = decision?.check === 'Frozen' && only(stopped)?.uid === uid;
  return isFrozen && pods.length > 1 ? 'CpuTime' : undefined;
};

const trialOf = (input: Input, subject: TrialSubject, suspicion: RestartSuspicion): Proposals => {
  const { workload, pods, symptoms } = subject;
  if (pods.some(({ ready }) => !ready)) return forUnready(input, subject);
  const errors = symptoms.find(({ detector }) => detector === 'ErrorRate');
  const evidence =
    errors ??
    symptoms.find(({ detector, measures }) => detector === 'Latency' && 'boundMs' in measures);
  if (evidence === undefined) return [];
  const named = namedReplica(input, subject);
  const failing = evidence.subject.pod.uid;
  const isAlone =
    subjectKey(evidence) === workload.ref.uid &&
    replacesOnePod({ suspicion }, evidence) &&
    (named === undefined || named === failing);
  const single = isAlone ? failing : named;
  const logging = errorOf(input, subject)?.pods ?? [];
  const isKnownToFail = ({ uid }: PodFacts): number =>
    4 * Number(uid === input.disturbance?.suspects[0].podUid) +
    2 * Number(logging.some((each) => each.uid === uid)) +
    Number(workload.rollout !== null && uid === evidence.subject.pod.uid);
  // A process that started after the fault began has been tried already.
  const isUntried = (pod: PodFacts): boolean =>
    keepsFiles(input, subject, pod)
      ? pod.createdAtMs < beganAtMs(evidence)
      : pod.containers.every(({ startedAtMs }) => (startedAtMs ?? Infinity) < beganAtMs(evidence));
  const pod = pods
    .filter(({ uid }) => single === undefined || uid === single)
    .toSorted((a, b) => isKnownToFail(b) - isKnownToFail(a) || inOrder(a, b))
    .find(isUntried);
  const measure = errors ? 'Errors' : 'Latency';
  // A login or a connection that fails in one pod may fail in the others later.
  const isOneReplica =
    single && !isAlone && (suspicion === 'Failing' || restsOnLead(input.decision?.check));
  if (pod === undefined) return [];
  return [
    {
      workload,
      evidence,
      pod,
      measure,
      suspicion: isOneReplica ? 'OneReplica' : suspicion,
      singledOutBy: single && singledOutBy(input, subject, { pod, evidence }, isAlone),
    },
  ];
};

const checked = (
  input: Input,
  lead: Omit<RestartLead, 'proposal'>,
  proposals: Proposals,
): Proposals => {
  const error = errorOf(input, lead.subject);
  const [errorClass] = error?.classes ?? [];
  // One log does not withhold the restart, but the approver should know of it.
  const isDoubtful =
    input.decision?.check === 'NoSpace' ||
    (error && originOf(error) === 'Server' && !errorHas(errorClass, 'mayComeFromClientState'));
  return proposals.map((proposal) => ({
    ...proposal,
    ...(isDoubtful && { errorClass }),
    objection: objectionTo(input, { ...lead, proposal }),
  }));
};

/** The workloads whose calls fail: the suspect itself if the failure is seen as its own, and its direct callers. */
const clientsOf = ({ disturbance, affected }: Input): readonly TrialSubject[] => {
  const cause = disturbance?.suspects[0].party;
  const callers = callersIn(disturbance);
  const reporting = affected.filter(({ symptoms }) => !symptoms.every(isReportedByCallers));
  const own = reporting.filter(({ workload }) => workload.ref.uid === cause?.workload?.uid);
  return own.length > 0
    ? own
    : reporting.filter(({ workload }) =>
        callers.some(({ party }) => party.workload?.uid === workload.ref.uid),
      );
};

const ofStuckUpdate = ({ workload, pods, symptoms, history }: Input): Proposals => {
  const pod = podBeforeCorrection(workload, pods);
  // Going back to a limit at which pods were killed is no correction.
  const isSetBack = history.some(
    ({ workloadUid, phase, trial, finishedAtMs }) =>
      workloadUid === workload.ref.uid &&
      phase === 'Undone' &&
      trial?.measure === 'Survival' &&
      trial.revision === workload.update.revision &&
      (pod?.createdAtMs ?? 0) <= (finishedAtMs ?? 0),
  );
  if (isSetBack && pod?.phase === 'Running') return [];
  const evidence: Evidence | undefined = symptoms.find(({ outage }) => outage) ?? symptoms[0];
  return pod && evidence && evidence.outage?.reason !== 'NodeLost'
    ? [{ evidence, pod, measure: 'Readiness', suspicion: 'StuckUpdate', followsFix: true }]
    : [];
};

/** Returns whether the calls that a workload makes may not arrive. The errors of a `Silent` one are those of its callers. */
const mayBeCutOff = (input: Input, { workload }: TrialSubject): boolean => {
  const { kind = 'Code', party } = input.disturbance?.suspects[0] ?? {};
  const failsToConnect = hasError(input, 'Unreachable', 'Timeout', 'ConnectionLost');
  return party?.workload?.uid === workload.ref.uid
    ? failsToConnect && kind !== 'Silent'
    : failsToConnect || CALL_FAULT_KINDS.includes(kind);
};

/** Calls or logins that fail in a way that points to the client. */
const ofClients = (input: Input): Proposals =>
  clientsOf(input).flatMap((subject) => {
    const server = serverOf(input, subject);
    const trial = (suspicion: RestartSuspicion) =>
      checked(input, { subject }, trialOf(input, subject, suspicion));
    if (server === 'Down') return [];
    if (hasError(input, 'LoginRefused')) return trial('LoginRefused');
    if (hasError(input, 'CertificateExpired')) return trial('CertificateExpired');
    // A failover is over by then, and connections to the former primary are left.
    const isDemoted = hasError(input, 'ServerState') && input.nowMs - input.onsetMs >= DOUBT_MS;
    return isDemoted || (server === 'Moved' && mayBeCutOff(input, subject))
      ? trial('StaleConnection')
      : [];
  });

const ofOwnFault = (input: Input): Proposals => {
  const { disturbance, workload, pods } = input;
  const { kind = 'Code', podUid, party } = disturbance?.suspects[0] ?? {};
  if (
    isExplainedByLimit(input) ||
    (party !== undefined && party.workload?.uid !== workload.ref.uid)
  )
    return [];
  const lead = { subject: input };
  if (pods.some(({ ready }) => !ready))
    return checked(input, lead, [...forUnready(input, input), ...forCrashes(input)]);
  const isConfirmed = disturbance !== null && isSure(disturbance);
  // That is left to a `restart` step, which may need no approval.
  const blamesOnePod = isConfirmed && Boolean(podUid) && pods.length > 1;
  const error = input.decision?.check === 'OwnError' ? errorOf(input, input) : undefined;
  const isOwn = error !== undefined && error.classes[0] !== 'ProgramBug';
  const failsAlone = input.symptoms.some(({ measures }) => FAILS_ALONE in measures);
  return PROCESS_FAULT_KINDS.includes(kind) && (isConfirmed || kind !== 'Slow') && !blamesOnePod
    ? checked(input, lead, trialOf(input, input, isOwn && !failsAlone ? 'OwnError' : 'Failing'))
    : [];
};

/** Connections fail or run out. That looks like a fault of the server, but nothing shows that it is down. */
const ofConnections = (input: Input): Proposals => {
  const { kind = 'Code' } = input.disturbance?.suspects[0] ?? {};
  // A driver may keep using a session that its database has ended.
  const isLost = kind === 'Database' && hasError(input, 'ConnectionLost');
  const isUnreached = isLost || (CALL_FAULT_KINDS.includes(kind) && hasError(input, 'Unreachable'));
  const mayLeak = kind === 'Database' && !hasError(input, 'Unreachable', 'ServerState');
  return clientsOf(input).flatMap((subject) => {
    const server = serverOf(input, subject);
    if (server === 'Down' || server === 'Unclear') return [];
    if (
      mayLeak &&
      subject.symptoms.some(({ classification }) => classification === 'pool-exhausted')
    )
      return checked(input, { subject }, trialOf(input, subject, 'PoolExhausted'));
    // A readiness probe may check a server that is not observed.
    const mayBeClient = server === 'Ready' || subject.pods.every(({ ready }) => ready);
    return isUnreached && mayBeClient && mayBeCutOff(input, subject)
      ? checked(input, { subject, unreached: server }, trialOf(input, subject, 'StaleConnection'))
      : [];
  });
};

/** Traces show that the client has lost a session, or has used up its pool. */
const hasKeptState = (input: Input, { symptoms }: TrialSubject): boolean =>
  hasError(input, 'ConnectionLost', 'PoolExhausted') ||
  symptoms.some(({ classification }) => classification === 'pool-exhausted');

const ofBackends = (input: Input): Proposals => {
  if (isExplainedByLimit(input)) return [];
  const isStale = ofClients(input).length > 0;
  const [turn] = [
    ...input.affected.filter(
      ({ workload }) => workload.ref.uid === input.decision?.leads?.client.uid,
    ),
    ...clientsOf(input),
  ].flatMap((client) => backendTurn(input, client, isStale || hasKeptState(input, client)) ?? []);
  return turn ? checked(input, turn, [turn.proposal]) : [];
};

export interface Restart extends RestartVerdict {
  readonly proposals: readonly TrialProposal[];
}

const free = (proposals: Proposals): Proposals => proposals.filter(({ objection }) => !objection);

/** The first suspicion that no check objects to decides, unless it is the turn of a backend. */
const restartFor = (input: Input): Restart => {
  const { disturbance } = input;
  const against = (check: RestartCheck, proposals: Proposals = []): Restart => ({
    verdict: RESTART_CHECKS[check][0],
    check,
    proposals,
  });
  if (isCausedByEnvironment(disturbance?.suspects[0].kind)) return against('NoSuspicion');
  const backends = ofBackends(input);
  const own = [
    ofStuckUpdate(input),
    ...(backends.length > 0
      ? [backends]
      : [ofClients, ofOwnFault, ofConnections].map((check) => check(input))),
  ];
  const proposals = own.map(free).find(({ length }) => length > 0) ?? [];
  const next = proposals.find(
    ({ workload = input.workload }) => !hadUselessTrial(input, workload.ref.uid),
  );
  // The planner still takes these once the undo has failed.
  if (input.isExplainedByChange && !next?.followsFix) return against('SuspectChange', proposals);
  if (next) return { verdict: 'MayHelp', check: next.suspicion, proposals };
  const otherwise = hasNewProcessFailed(input, input) ? 'NewProcessFails' : 'NoSuspicion';
  return against(
    proposals.length > 0 ? 'Tried' : (own.flat()[0]?.objection ?? otherwise),
    proposals,
  );
};

/** What the remedies that are tried on one pod get: the verdict, and not the ranking behind it. */
export type TrialFacts = Omit<TrialContext, 'disturbance' | 'decision'> & {
  readonly restart: Restart;
  /** The fault is that of a backend, or is being looked for there. */
  readonly mayBeOfBackend: boolean;
};

export const trialFactsOf = (context: TrialContext, nowMs: UnixMs): TrialFacts => {
  const { disturbance, decision: _, ...facts } = context;
  const onsetMs = disturbance?.onsetMs ?? Math.min(...facts.symptoms.map(beganAtMs));
  const input = { ...context, nowMs, onsetMs };
  const restart = restartFor(input);
  const mayBeOfBackend =
    ['Investigating', 'OutsideOfPods', 'StoreRecovering'].includes(restart.check) ||
    ofBackends(input).length > 0;
  return { ...facts, restart, mayBeOfBackend };
};
