// SPDX-License-Identifier: Apache-2.0
/** What the other workloads of a namespace say about a fault, since any of them may be a dependency. Pure. */
import type { Incident } from '../../../../api/incident.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import { isHealable } from '../../../../base/domain/cluster/workload-kinds.ts';
import { isEdit } from '../../../../base/domain/diagnosis/change.ts';
import { isRootOf } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import {
  type Evidence,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isLiving } from '../../../gather/population.ts';
import { errorsIn } from '../changes/fault.ts';
import { hasStoppedServing } from './pods.ts';
import { TOGETHER_MS, type TrialContext, type TrialSubject } from './trial-context.ts';

export interface Input extends TrialContext {
  readonly onsetMs: UnixMs;
  readonly nowMs: UnixMs;
}

/** Most doubts about a cause end within this time of the onset, and asking is not free. */
export const DOUBT_MS = 60_000;
/** A sound client finds its server again within this time. */
const RECONNECT_MS = 20_000;

const isAround = (atMs: UnixMs | undefined, { onsetMs }: Input): boolean =>
  atMs !== undefined && Math.abs(atMs - onsetMs) <= TOGETHER_MS;

export const hasError = ({ disturbance }: Input, ...classes: readonly ErrorClass[]): boolean =>
  errorsIn(disturbance).some((each) => classes.includes(each));

const podsOf = ({ state }: Input, uid: string): readonly PodFacts[] =>
  state
    .podsOf(uid)
    .map(({ facts }) => facts)
    .filter(isLiving);

/** A client that fails with its backend is no dependency of that backend. */
const neighborsOf = (input: Input, { workload: { ref }, symptoms }: TrialSubject) => {
  const { state, disturbance } = input;
  const victims = disturbance && isRootOf(disturbance, ref.uid) ? disturbance.victims : [];
  const known = [
    ref.uid,
    ...symptoms.map(subjectKey),
    ...victims.map(({ party }) => party.workload?.uid),
  ];
  return state
    .workloads(ref.namespace)
    .filter(
      (each) =>
        !known.includes(each.ref.uid) && each.desiredReplicas > 0 && isHealable(each.ref.kind),
    );
};

/** Not every call has a span, so a workload that went down just before may be a dependency. */
export const followsOutage = (input: Input, subject: TrialSubject, sinceMs: UnixMs): boolean =>
  neighborsOf(input, subject).some(({ ref }) => {
    const pods = podsOf(input, ref.uid);
    const downMs = pods.reduce(
      (ms, pod) => Math.max(ms, pod.notReadySinceMs ?? pod.createdAtMs),
      0,
    );
    const mayBeVictim = pods.every(hasStoppedServing) && downMs >= sinceMs;
    return pods.every(({ ready }) => !ready) && isAround(downMs, input) && !mayBeVictim;
  });

/** An Incident stays open while its fix is verified, but does not explain requests that still fail well after that fix. */
const wasFixedBefore = (
  { spec, status }: Incident,
  { state, workload, symptoms, onsetMs }: Input,
): boolean =>
  status?.reason === 'Verifying' &&
  !status.problems?.some((each) => each.state === 'Firing') &&
  state.actions(workload.ref.namespace).some((each) => {
    const fixedMs = Date.parse(each.status?.verification?.startedAt ?? '');
    return (
      each.spec.workload.uid === spec.subject.workload.uid &&
      fixedMs > onsetMs - TOGETHER_MS &&
      fixedMs < outlastedMs(symptoms)
    );
  });

/** The open Incidents of other workloads that began at the same time. */
export const simultaneousIncidents = (input: Input): readonly Incident[] => {
  const { state, workload, affected } = input;
  const own = [workload, ...affected.map((each) => each.workload)].map(({ ref }) => ref.uid);
  return state
    .incidents(workload.ref.namespace)
    .filter(
      ({ spec, status }) =>
        status?.state !== 'Resolved' &&
        !own.includes(spec.subject.workload.uid) &&
        isAround(Date.parse(status?.diagnosis?.since ?? spec.since ?? ''), input),
    )
    .filter((each) => !wasFixedBefore(each, input));
};

/** It, or a workload that may be its server, has come back, and no request is known to have failed well after that. */
export const mayBeRecovering = (
  input: Input,
  subject: TrialSubject,
  { symptom }: Evidence,
): boolean => {
  const failingMs = Math.max(symptom?.failingMs ?? 0, input.nowMs - DOUBT_MS);
  const own = symptom?.failingMs ? [subject.workload] : [];
  return [...own, ...neighborsOf(input, subject)].some(({ ref }) => {
    const times = input.state.podsOf(ref.uid).flatMap(({ readySinceMs }) => readySinceMs ?? []);
    return times.length > 0 && times.every((ms) => ms > failingMs - RECONNECT_MS);
  });
};

/** Returns whether what the client calls is well, and has restarted or got a new address since the fault began. */
const hasServerMoved = (input: Input, client: TrialSubject): boolean => {
  const { state, disturbance, onsetMs } = input;
  const { uid } = client.workload.ref;
  const serverUid = disturbance?.suspects[0].party.workload?.uid ?? uid;
  // If the server is not known, any neighbor may be it, except another victim.
  const victims = disturbance?.victims.map(({ party }) => party.workload?.uid) ?? [];
  return neighborsOf(input, client)
    .filter(({ ref }) => (serverUid === uid ? !victims.includes(ref.uid) : serverUid === ref.uid))
    .some(({ ref, createdAtMs }) => {
      const pods = podsOf(input, ref.uid);
      // The Service that came with the workload has replaced none.
      const hasNewService = state.changes
        .of(ref, Math.max(onsetMs - TOGETHER_MS, (createdAtMs ?? 0) + RECONNECT_MS))
        .some((change) => change.kind === 'Service' && !isEdit(change));
      const hasRestarted = pods
        .flatMap(({ containers }) => containers)
        .some(({ startedAtMs }) => (startedAtMs ?? 0) >= onsetMs - DOUBT_MS / 2);
      const existed = (createdAtMs ?? 0) < onsetMs;
      return (
        existed &&
        pods.length > 0 &&
        pods.every(({ ready }) => ready) &&
        (hasNewService || hasRestarted)
      );
    });
};

/**
 * What a client's failing calls go to.
 * - `Moved`: it is Ready, and has restarted or got a new address.
 * - `Unclear`: only some of its pods are Ready, or they are another tenant's, and not for this one to know about.
 * - `Unknown`: the calls identify no workload, so any neighbor may be it.
 */
export type Server = 'Down' | 'Ready' | 'Moved' | 'Unclear' | 'Outside' | 'Unknown';

/** Unlike `db.shop`, `db-0.db.shop`, `db.shop.svc` or an IP address. */
const isOutside = (host: string, namespace: string): boolean => {
  const labels = host.replace(/:\d+$/, '').split('.');
  const last = labels.at(-1) ?? '';
  return labels.length > 2 && !labels.includes('svc') && last !== namespace && /\D/.test(last);
};

export const serverOf = (input: Input, client: TrialSubject): Server => {
  const { uid, namespace } = client.workload.ref;
  const party = input.disturbance?.suspects[0].party;
  const server = party?.workload;
  if (party?.workload === null && isOutside(party.name, namespace)) return 'Outside';
  if (!server || server.uid === uid) return hasServerMoved(input, client) ? 'Moved' : 'Unknown';
  if (server.namespace !== namespace) return 'Unclear';
  const pods = podsOf(input, server.uid);
  if (!pods.some(({ ready }) => ready)) return 'Down';
  if (!pods.every(({ ready }) => ready)) return 'Unclear';
  return hasServerMoved(input, client) ? 'Moved' : 'Ready';
};
