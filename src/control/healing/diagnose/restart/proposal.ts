// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the *trial* of a place: which pod is replaced first, and what measures the result. Each trial has a
 * *suspicion*, which says what state the old pod may be stuck in.
 */

import { isOnlyUnready, type PodFacts } from '../../../../base/domain/actions/healing.ts';
import { replacesOnePod } from '../../../../base/domain/actions/trial.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { restsOnResponses } from '../../../../base/domain/evidence/outage.ts';
import { errorHas } from '../../../../base/domain/telemetry/logs/error-traits.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { originOf } from '../causes/error-meanings.ts';
import { cluesAt, soleItem } from '../causes/leads.ts';
import { blamedConsumer } from '../causes/queues.ts';
import { failsBeyondOnePod, namedPodUid } from './named-pod.ts';
import { type RestartFacts, SETTLE_MS, type ServerState } from './neighbors.ts';
import { loggedErrorOf, mayKeepBadFiles } from './new-process.ts';
import { hasStoppedServing, inOrder, isCrashing, podBeforeCorrection } from './pods.ts';
import type { TrialProposal, TrialSubject } from './trial-context.ts';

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
  | 'StuckWorker'
  | 'OneReplica'
  | 'OwnError'
  | 'Failing';

/** A workload whose pods may keep the state that fails. */
export interface Place {
  readonly subject: TrialSubject;
  readonly suspicion: RestartSuspicion;
  /** For a backend: the workload whose symptom should end. */
  readonly client?: TrialSubject;
  /** The cause names this workload, or a proxy in front of it. For a client, only a lead counts. */
  readonly isNamed?: boolean;
  /** The state of the server, if failed connections to it are the only reason to suspect the client. */
  readonly unreached?: ServerState;
}

export type RestartProposal = TrialProposal & { readonly suspicion: RestartSuspicion };

/** Returns whether the kubelet or a metric points to the pod, so that a log should not decide. */
export const isMeasured = ({ suspicion, singledOutBy }: RestartProposal): boolean =>
  suspicion === 'NotReady' || singledOutBy !== undefined;

/** The outages of a client that a stuck backend can cause. */
const FAILING_POD_REASONS = ['NotReady', 'KilledByProbe', 'Crashing'];
/** A container takes its time to crash or be killed again, so a trial watches for at least this long. */
const MIN_SURVIVAL_SECONDS = 60;

const outageOf = ({ workload, symptoms }: TrialSubject, reasons: readonly string[]) =>
  symptoms.find(
    (each) => reasons.includes(each.outage?.reason ?? '') && subjectKey(each) === workload.ref.uid,
  );

/** Returns the uid of the one replica that the cause names. It is `undefined` for a workload with one pod. */
const namedReplica = (
  { decision }: RestartFacts,
  { workload, pods }: TrialSubject,
): string | undefined =>
  pods.length > 1 || workload.desiredReplicas > 1 ? namedPodUid(decision, workload.ref) : undefined;

/** Picks the first candidate. If the cause names a replica, it must be that one. */
const namedOrFirst = (
  input: RestartFacts,
  subject: TrialSubject,
  candidates: readonly PodFacts[],
): PodFacts | undefined => {
  const named = namedReplica(input, subject);
  return candidates.toSorted(inOrder).find(({ uid }) => named === undefined || uid === named);
};

/** Replaces a pod that was Ready and no longer is. */
const ofUnready = (input: RestartFacts, subject: TrialSubject): RestartProposal | undefined => {
  const { workload, pods } = subject;
  const evidence = outageOf(subject, ['NotReady']);
  const unready = pods.filter(({ ready }) => !ready);
  const pod = namedOrFirst(input, subject, unready);
  if (!evidence || !pod) return undefined;
  // A pod that has not been Ready since its start shows that a new process does not help. The only unready pod among
  // Ready replicas needs no trial: they show that a new pod would work, so it is left to a `restart` step.
  if (!unready.every(hasStoppedServing) || isOnlyUnready(pod, pods)) return undefined;
  return { workload, evidence, pod, measure: 'Readiness', suspicion: 'NotReady' };
};

/**
 * Replaces a crashing pod that has an emptyDir. The kubelet has already tried new processes, so all that a new pod adds
 * is empty volumes.
 */
const ofCrashing = (input: RestartFacts, subject: TrialSubject): RestartProposal | undefined => {
  const { workload, pods } = subject;
  const evidence = outageOf(subject, ['Crashing', 'KilledByProbe']);
  const crashing = pods.filter((each) => isCrashing(each, input.nowMs));
  const pod = namedOrFirst(input, subject, crashing);
  // A pod that has crashed from its creation on began with empty volumes, so leftover files are not its problem.
  const ranBefore = crashing.every(({ createdAtMs }) => createdAtMs < input.onsetMs - SETTLE_MS);
  if (!evidence || !pod?.hasEmptyDir || !ranBefore || whyStateful(pod)) return undefined;
  const suspicion = evidence.outage?.reason === 'Crashing' ? 'LeftoverFiles' : 'FailsProbe';
  const minSeconds = MIN_SURVIVAL_SECONDS;
  return { workload, evidence, pod, measure: 'Survival', minSeconds, suspicion };
};

/** Returns whether CPU time alone shows that only this pod is stuck, and the requests that its peers work. */
const isOnlyFrozenPod = (
  { decision }: RestartFacts,
  { workload, pods }: TrialSubject,
  { uid }: PodFacts,
  evidence: Evidence,
): boolean => {
  if (decision?.check !== 'Frozen' || failsBeyondOnePod(evidence, pods.length)) return false;
  const stopped = cluesAt(decision.leads?.clues ?? [], 'Cpu', workload.ref).flatMap(
    (each) => each.stopped,
  );
  return soleItem(stopped)?.uid === uid && pods.length > 1;
};

/** Picks the pod that is likeliest to fail, among those that have not restarted since the symptom began. */
const podToRestart = (
  input: RestartFacts,
  subject: TrialSubject,
  evidence: Evidence,
  onlyPodUid: string | undefined,
): PodFacts | undefined => {
  const { peers, pods: loggingPods = [] } = loggedErrorOf(input, subject) ?? {};
  // Each sign outweighs all that follow it.
  const scoreOf = ({ uid }: PodFacts): number => {
    const isRankedFirst = uid === input.disturbance?.suspects[0].podUid;
    const isInLog = (peers ?? loggingPods).some((pod) => pod.uid === uid);
    const hasSymptom = subject.workload.rollout !== null && uid === evidence.subject.pod.uid;
    return 4 * Number(isRankedFirst) + 2 * Number(isInLog) + Number(hasSymptom);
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

/** Even if no cause is named, calls that fail on their way to an unknown host may use dead connections. */
const suspicionOfAll = (
  input: RestartFacts,
  subject: TrialSubject,
  suspicion: RestartSuspicion,
): RestartSuspicion => {
  const error = loggedErrorOf(input, subject);
  const failsCalls = error?.host && !error.server && originOf(error) === 'Call';
  return failsCalls && suspicion === 'Failing' ? 'StaleConnection' : suspicion;
};

/** Replaces a Ready pod whose requests fail or are slow. */
const ofServing = (
  input: RestartFacts,
  { subject, suspicion }: Place,
): RestartProposal | undefined => {
  const { workload, symptoms } = subject;
  const errorSymptom = symptoms.find(({ detector }) => detector === 'ErrorRate');
  // Errors are preferred. A delay can be measured only if its symptom says from when on a request is slow (`boundMs`).
  const evidence =
    errorSymptom ??
    symptoms.find(({ detector, measures }) => detector === 'Latency' && 'boundMs' in measures);
  if (evidence === undefined) return undefined;

  // If the requests or the cause single out one pod, only that pod may be replaced.
  const namedUid = namedReplica(input, subject);
  const failingUid = evidence.subject.pod.uid;
  const failsAlone =
    subjectKey(evidence) === workload.ref.uid &&
    replacesOnePod({ suspicion }, evidence) &&
    (namedUid === undefined || namedUid === failingUid);
  const onlyPodUid = failsAlone ? failingUid : namedUid;
  const pod = podToRestart(input, subject, evidence, onlyPodUid);
  if (pod === undefined) return undefined;

  const trial = { workload, evidence, pod, measure: errorSymptom ? 'Errors' : 'Latency' } as const;
  // Only a measurement sets `singledOutBy`, which can waive the approval. Clients can write into logs.
  if (failsAlone) return { ...trial, suspicion, singledOutBy: 'Requests' };
  if (!onlyPodUid) return { ...trial, suspicion: suspicionOfAll(input, subject, suspicion) };
  // The suspicion `OneReplica` makes the trial stop after the named pod. A specific suspicion from traces, such as a
  // refused login, is kept, because the other pods may fail in the same way later.
  return {
    ...trial,
    suspicion: suspicion === 'Failing' || input.lead ? 'OneReplica' : suspicion,
    singledOutBy: isOnlyFrozenPod(input, subject, pod, evidence) ? 'CpuTime' : undefined,
  };
};

/**
 * Picks the client's symptom that measures the trial of a backend. The error rate is best while a pod is Ready. A client
 * without a Ready pod may report no requests any more, so its outage goes first.
 */
export const clientSymptomOf = (client: TrialSubject): Evidence | undefined => {
  const own = client.symptoms.filter((each) => subjectKey(each) === client.workload.ref.uid);
  const errors = own.find(({ detector }) => detector === 'ErrorRate');
  if (errors && client.pods.some(({ ready }) => ready)) return errors;
  const ofResponses = own.find(({ outage }) => restsOnResponses(outage));
  return outageOf(client, FAILING_POD_REASONS) ?? errors ?? ofResponses;
};

/** Replaces the pods of a backend, which is measured by whether its client recovers. */
const ofBackend = (
  input: RestartFacts,
  { subject, suspicion, isNamed }: Place,
  client: TrialSubject,
): RestartProposal | undefined => {
  const { workload, pods } = subject;
  const evidence = clientSymptomOf(client);
  const pod = namedOrFirst(input, subject, pods);
  // A backend that is not Ready has a symptom, and with it a trial, of its own.
  if (!evidence || !pod || pods.some(({ ready }) => !ready)) return undefined;
  const reason = evidence.outage?.reason;
  const isClientDown = FAILING_POD_REASONS.includes(reason ?? '');
  // The responses may have been stopped on purpose, so no backend is restarted on a mere guess.
  if (reason && !isClientDown && !isNamed) return undefined;
  const isOneReplica = suspicion !== 'StuckStore' && namedReplica(input, subject) !== undefined;
  return {
    workload,
    evidence,
    pod,
    client: client.workload.ref,
    suspicion: isOneReplica ? 'OneReplica' : suspicion,
    measure: isClientDown ? 'Readiness' : 'Errors',
    ...(isClientDown && reason !== 'NotReady' && { minSeconds: MIN_SURVIVAL_SECONDS }),
  };
};

/** Replaces the pods of a consumer, which is measured by whether its queue drains. */
const ofConsumer = (input: RestartFacts, subject: TrialSubject): RestartProposal | undefined => {
  const { workload, pods } = subject;
  const evidence = blamedConsumer(input.decision)?.evidence;
  const [pod] = pods.toSorted(inOrder);
  if (!evidence || !pod || pods.some(({ ready }) => !ready)) return undefined;
  return { workload, evidence, pod, measure: 'Backlog', suspicion: 'StuckWorker' };
};

/**
 * Returns the class of a logged error that points away from the pod, such as a server's refusal. The request then warns
 * of it, and always needs approval.
 */
const doubtOf = (input: RestartFacts, subject: TrialSubject): string | undefined => {
  const error = loggedErrorOf(input, subject);
  const [errorClass] = error?.classes ?? [];
  if (error && originOf(error) === 'Server' && !errorHas(errorClass, 'mayComeFromClientState'))
    return errorClass;
  const { party, errorClass: decidedClass } = input.lead ?? {};
  const blamesServer = party?.workload?.uid !== subject.workload.ref.uid;
  return blamesServer && errorHas(decidedClass, 'isOutsideOfPods') ? decidedClass : undefined;
};

/** Returns `undefined` if there is no symptom to measure, or no pod that has yet to be tried. */
export const proposalAt = (input: RestartFacts, place: Place): RestartProposal | undefined => {
  const { subject, client, suspicion } = place;
  if (client) return ofBackend(input, place, client);
  if (suspicion === 'StuckWorker') return ofConsumer(input, subject);
  const suspectsOwnFiles = suspicion === 'Failing' || suspicion === 'OwnError';
  const proposal = subject.pods.every(({ ready }) => ready)
    ? ofServing(input, place)
    : (ofUnready(input, subject) ?? (suspectsOwnFiles ? ofCrashing(input, subject) : undefined));
  return proposal && { ...proposal, errorClass: doubtOf(input, subject) };
};

/** Deletes the broken pod that keeps a StatefulSet from rolling out its corrected template. */
export const ofStuckUpdate = (input: RestartFacts): RestartProposal | undefined => {
  const { workload, pods, symptoms, history } = input;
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
  if (wasLimitSetBack && pod?.phase === 'Running') return undefined;
  const evidence: Evidence | undefined = symptoms.find(({ outage }) => outage) ?? symptoms[0];
  // A pod on a lost node is not Ready because of the node, and not because of its template.
  if (!pod || !evidence || evidence.outage?.reason === 'NodeLost') return undefined;
  return { evidence, pod, measure: 'Readiness', suspicion: 'StuckUpdate', followsFix: true };
};
