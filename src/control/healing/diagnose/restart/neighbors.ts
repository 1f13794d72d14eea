// SPDX-License-Identifier: Apache-2.0
/**
 * Reads what the other workloads of a namespace, the *neighbors*, say about a fault. Not every call is traced, so any
 * neighbor may be a dependency of the failing workload.
 */

import type { Incident } from '../../../../api/incident.ts';
import type { PodFacts, WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { isHealable } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isEdit } from '../../../../base/domain/diagnosis/change.ts';
import { isRootOf, type Suspect } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import {
  type Evidence,
  haveFailuresEnded,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isLiving } from '../../../gather/population.ts';
import { whyStateful } from '../../../safety/pod-data.ts';
import { failsByItself } from '../causes/own-errors.ts';
import { isStore } from '../causes/surroundings.ts';
import { blamedWorker } from '../causes/workers.ts';
import { errorsIn } from '../changes/fault.ts';
import { hasStoppedServing } from './pods.ts';
import { TOGETHER_MS, type TrialContext, type TrialSubject } from './trial-context.ts';

/** What the decision about a restart reads. */
export interface RestartFacts extends TrialContext {
  readonly onsetMs: UnixMs;
  readonly nowMs: UnixMs;
  /** The cause, if a log, a probe or CPU time has decided it. */
  readonly lead: Suspect | undefined;
}

/** Most doubts about a cause end within this time of the onset, so waiting this long can save an approval request. */
export const SETTLE_MS = 60_000;
/** A healthy client finds its server again within this time. */
const RECONNECT_MS = 20_000;

const isNearOnset = (atMs: UnixMs | undefined, { onsetMs }: RestartFacts): boolean =>
  atMs !== undefined && Math.abs(atMs - onsetMs) <= TOGETHER_MS;

export const hasError = (
  { disturbance }: RestartFacts,
  ...classes: readonly ErrorClass[]
): boolean => errorsIn(disturbance).some((each) => classes.includes(each));

/** Returns whether a workload is a store. Its name counts as a sign only if leads were followed; its pods always do. */
export const holdsData = (
  { decision }: RestartFacts,
  { workload, pods }: TrialSubject,
): boolean => {
  // A worker may write to a volume, but it has no clients that its restart would cut off.
  if (blamedWorker(decision)?.clue.workload.uid === workload.ref.uid) return false;
  return decision?.leads ? isStore(decision.leads.around, workload.ref) : pods.some(whyStateful);
};

const podsOf = ({ state }: RestartFacts, uid: string): readonly PodFacts[] =>
  state
    .podsOf(uid)
    .map(({ facts }) => facts)
    .filter(isLiving);

/** Returns the workloads that the subject may depend on. That leaves out its victims, which are its clients. */
const neighborsOf = (input: RestartFacts, { workload: { ref }, symptoms }: TrialSubject) => {
  const { state, disturbance } = input;
  const victims = disturbance && isRootOf(disturbance, ref.uid) ? disturbance.victims : [];
  const excludedUids = [
    ref.uid,
    ...symptoms.map(subjectKey),
    ...victims.map(({ party }) => party.workload?.uid),
  ];
  return state
    .workloads(ref.namespace)
    .filter(
      (each) =>
        !excludedUids.includes(each.ref.uid) &&
        each.desiredReplicas > 0 &&
        isHealable(each.ref.kind),
    );
};

/**
 * Returns whether a neighbor lost its last Ready pod near the onset, and so may be the cause. A neighbor does not count
 * if its pods kept running, and only stopped being Ready after the subject began to fail at `sinceMs`: it may be a
 * client whose probe checks the subject. Nor does it count if the subject logged an error of its own before, unless the
 * trial rests on a measurement: any client can write into a log.
 */
export const followsOutage = (
  input: RestartFacts,
  subject: TrialSubject,
  sinceMs: UnixMs,
  isMeasured: boolean,
): boolean =>
  neighborsOf(input, subject).some(({ ref }) => {
    const pods = podsOf(input, ref.uid);
    if (pods.some(({ ready }) => ready)) return false;
    // When its last pod went down. Without pods this is 0, which is never near the onset.
    const downMs = pods.reduce(
      (ms, pod) => Math.max(ms, pod.notReadySinceMs ?? pod.createdAtMs),
      0,
    );
    const mayBeVictim = pods.every(hasStoppedServing) && downMs >= sinceMs;
    const { check, leads } = input.decision ?? {};
    const cameAfterOwnError =
      !isMeasured &&
      check === 'OwnError' &&
      leads &&
      failsByItself(leads.around, subject.workload.ref.uid, ref.uid, downMs);
    return isNearOnset(downMs, input) && !mayBeVictim && !cameAfterOwnError;
  });

/**
 * Returns whether another Incident was fixed too early to explain the present failures. It stays open while its fix is
 * verified, but does not explain requests that still fail well after that fix.
 */
const wasFixedBefore = (
  { spec, status }: Incident,
  { state, workload, symptoms, onsetMs }: RestartFacts,
): boolean => {
  if (status?.reason !== 'Verifying') return false;
  if (status.problems?.some((problem) => problem.state === 'Firing')) return false;
  return state
    .actions(workload.ref.namespace)
    .filter((action) => action.spec.workload.uid === spec.subject.workload.uid)
    .map((action) => Date.parse(action.status?.verification?.startedAt ?? ''))
    .some((fixedMs) => fixedMs > onsetMs - TOGETHER_MS && fixedMs < outlastedMs(symptoms));
};

/** The open Incidents of other workloads that began at the same time. */
export const simultaneousIncidents = (input: RestartFacts): readonly Incident[] => {
  const { state, workload, affected } = input;
  const affectedUids = [workload, ...affected.map((each) => each.workload)].map(
    ({ ref }) => ref.uid,
  );
  return state
    .incidents(workload.ref.namespace)
    .filter(
      ({ spec, status }) =>
        status?.state !== 'Resolved' &&
        !affectedUids.includes(spec.subject.workload.uid) &&
        isNearOnset(Date.parse(status?.diagnosis?.since ?? spec.since ?? ''), input),
    )
    .filter((each) => !wasFixedBefore(each, input));
};

/**
 * Returns whether the failures have ended, or the subject or a neighbor has become Ready again and no request is known
 * to have failed well after that.
 */
export const mayBeRecovering = (
  input: RestartFacts,
  subject: TrialSubject,
  evidence: Evidence,
): boolean => {
  if (haveFailuresEnded(evidence)) return true;
  const { symptom } = evidence;
  // Slight or undated harm ends the wait too, but only `SETTLE_MS` later.
  const harmMs = Math.min(
    symptom?.harmSeenMs ?? symptom?.failingMs ?? Infinity,
    input.nowMs - SETTLE_MS,
  );
  const lastFailureMs = Math.max(symptom?.failingMs ?? 0, harmMs);
  const neighbors = neighborsOf(input, subject);
  // The subject itself counts only if the time of the last failed request is known.
  const workloads = symptom?.failingMs ? [subject.workload, ...neighbors] : neighbors;
  return workloads.some(({ ref }) => {
    const readyTimes = input.state
      .podsOf(ref.uid)
      .flatMap(({ readySinceMs }) => readySinceMs ?? []);
    return readyTimes.length > 0 && readyTimes.every((ms) => ms > lastFailureMs - RECONNECT_MS);
  });
};

/**
 * Returns whether a workload from before the fault is Ready, and has restarted or got a new address since about the
 * onset.
 */
const hasMoved = (input: RestartFacts, { ref, createdAtMs }: WorkloadFacts): boolean => {
  const { state, onsetMs } = input;
  const createdMs = createdAtMs ?? 0;
  const pods = podsOf(input, ref.uid);
  const existedBefore = createdMs < onsetMs;
  const isReady = pods.length > 0 && pods.every(({ ready }) => ready);
  if (!existedBefore || !isReady) return false;
  // A Service that was created together with the workload has replaced no address.
  const hasNewService = state.changes
    .of(ref, Math.max(onsetMs - TOGETHER_MS, createdMs + RECONNECT_MS))
    .some((change) => change.kind === 'Service' && !isEdit(change));
  const hasRestarted = pods
    .flatMap(({ containers }) => containers)
    .some(({ startedAtMs }) => (startedAtMs ?? 0) >= onsetMs - SETTLE_MS / 2);
  return hasNewService || hasRestarted;
};

const hasServerMoved = (input: RestartFacts, client: TrialSubject): boolean => {
  const { disturbance } = input;
  const clientUid = client.workload.ref.uid;
  const serverUid = disturbance?.suspects[0].party.workload?.uid ?? clientUid;
  const isServerKnown = serverUid !== clientUid;
  // If the server is not known, it may be any neighbor except another victim.
  const victimUids = disturbance?.victims.map(({ party }) => party.workload?.uid) ?? [];
  return neighborsOf(input, client)
    .filter(({ ref }) => (isServerKnown ? ref.uid === serverUid : !victimUids.includes(ref.uid)))
    .some((workload) => hasMoved(input, workload));
};

/**
 * The state of the server that a client's failing calls go to.
 * - `Down`, `Ready`: none or all of its pods are Ready.
 * - `Moved`: it is Ready, and has restarted or got a new address.
 * - `Unclear`: only some of its pods are Ready, or it is in another namespace, which this one must learn nothing
 *   about.
 * - `Outside`: it is outside the cluster.
 * - `Unknown`: the calls identify no workload, so the server may be any neighbor.
 */
export type ServerState = 'Down' | 'Ready' | 'Moved' | 'Unclear' | 'Outside' | 'Unknown';

/** True for `db.example.com`, but not for `db.shop`, `db-0.db.shop`, `db.shop.svc` or an IP address. */
const isOutsideCluster = (host: string, namespace: string): boolean => {
  const labels = host.replace(/:\d+$/, '').split('.');
  const last = labels.at(-1) ?? '';
  return labels.length > 2 && !labels.includes('svc') && last !== namespace && /\D/.test(last);
};

export const serverStateOf = (input: RestartFacts, client: TrialSubject): ServerState => {
  const { uid, namespace } = client.workload.ref;
  const party = input.disturbance?.suspects[0].party;
  if (party?.standsFor) return 'Unclear';
  const server = party?.workload;
  // A suspect that is no workload is named after the host that is called.
  if (party?.workload === null && isOutsideCluster(party.name, namespace)) return 'Outside';
  // The first suspect is no workload, or is the client itself, so the server is not known.
  if (!server || server.uid === uid) return hasServerMoved(input, client) ? 'Moved' : 'Unknown';
  if (server.namespace !== namespace) return 'Unclear';
  const pods = podsOf(input, server.uid);
  if (!pods.some(({ ready }) => ready)) return 'Down';
  if (!pods.every(({ ready }) => ready)) return 'Unclear';
  return hasServerMoved(input, client) ? 'Moved' : 'Ready';
};
