// SPDX-License-Identifier: Apache-2.0
/**
 * Questions that several rules of rules.ts ask about a *pair*: one fault of this pass, and one Incident whose cause may
 * explain that fault.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isHomeostatChange } from '../../../../base/domain/diagnosis/change.ts';
import { isRootOf } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange, isShared } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { occurredAtMs, openedAtMs } from '../../../incidents/occurrences.ts';
import { failsByItself } from '../causes/own-errors.ts';
import { areLinked } from '../causes/surroundings.ts';
import { detectsRequestFaults, isAtCause, namespaceOf, workloadUidOf } from '../faults/cases.ts';
import { hasOwnReason, isOutage } from '../faults/outages.ts';
import {
  byProblemKey,
  firstKeyOf,
  isFading,
  isLeak,
  problemKey,
  subjectOf,
  symptomKey,
} from '../faults/problems.ts';
import { isAffected, isConfirmed, type Tracked } from '../faults/tracked.ts';
import type { Fault } from '../model.ts';
import type { CauseLifetime } from './cause-lifetime.ts';
import { failsAfter } from './expiry.ts';
import { evidenceFor, type Observations } from './observations.ts';

/** Onsets that are this close cannot be ordered with a scrape each minute. */
export const SAME_TIME_MS = 120_000;
/** The tolerance for comparing onsets and ends, which are estimates. */
export const SLACK_MS = 15_000;
/** Changes that are this close are one deploy. */
const SAME_DEPLOY_MS = 15_000;
/** How the analysis classifies a lost node until Kubernetes reports the loss. */
export const LOSS_FAULT_KINDS = ['Network', 'Silent', 'Unavailable'];
/** These types of change cut all callers off, and one fix undoes them for all callers. */
const CUT_OFF_CHANGE_TYPES = ['Service', 'NetworkPolicy', 'Replicas'];

/** The inherited fields describe the Incident that may explain `fault`. */
export interface Pair extends CauseLifetime {
  readonly fault: Fault;
  /** The Incident that the fault's workload already has for this fault. */
  readonly own: Tracked | undefined;
  readonly seen: Observations;
}

export const onsetOf = ({ symptoms }: Fault): UnixMs => beganAtMs(symptoms[0]);

/** Returns the kind of the fault's first suspect. */
export const kindOf = ({ disturbance }: Fault): string => disturbance?.suspects[0].kind ?? '';

/** Returns whether an Incident is already shown as a part of another Incident. */
export const isFolded = ({ foldedInto }: Tracked): boolean => foldedInto !== undefined;

/** Returns whether an Incident, or the fault in its diagnosis, began at about this time. */
export const beganAround = ({ incident, diagnosis }: Tracked, atMs: UnixMs): boolean =>
  [incident.spec.since, diagnosis?.since].some(
    (time = '') => Math.abs(Date.parse(time) - atMs) <= SAME_TIME_MS,
  );

/** Returns whether the workload reports a symptom itself, as opposed to its callers or Kubernetes. */
const isOwnTelemetry = (symptom: Evidence): boolean =>
  !isReportedByCallers(symptom) && !isOutage(symptom);

/**
 * Returns whether the ranking and the workload's own telemetry both point at the fault's workload. An action on that
 * workload needs an Incident there, so most rules leave such a fault alone.
 */
export const needsOwnIncident = (fault: Fault): boolean => {
  const uid = workloadUidOf(fault);
  if (fault.disturbance === null || !isRootOf(fault.disturbance, uid)) return false;
  const ownSymptoms = fault.symptoms.filter(
    (each) => subjectKey(each) === uid && isOwnTelemetry(each),
  );
  if (isAtCause(fault) || isCausedByChange(kindOf(fault))) return ownSymptoms.length > 0;
  // Slow or failing requests may come from a callee.
  return ownSymptoms.some((each) => !detectsRequestFaults(each));
};

/** Returns whether the Incident lists the problem of a symptom. Harm after a long gap counts as a new problem. */
export const listsSymptom = ({ listed, seen }: Pair, symptom: Evidence): boolean => {
  const row = byProblemKey(listed).get(problemKey(symptom));
  if (row === undefined) return false;
  return row.state === 'Firing' || seen.nowMs - Date.parse(row.lastTransitionTime) < SAME_TIME_MS;
};

export const listsAnySymptom = (pair: Pair): boolean =>
  pair.fault.symptoms.some((symptom) => listsSymptom(pair, symptom));

/** Returns whether the Incident's diagnosis names the fault's first suspect. */
export const namesCause = ({ diagnosis, fault: { disturbance } }: Pair): boolean =>
  disturbance !== null && diagnosis?.cause?.name === disturbance.suspects[0].party.name;

/**
 * Returns whether a fault may have to do with the Incident. It does not if it has another cause, shows in another
 * workload's own telemetry, and began at another time. A folded Incident is related to no fault.
 */
export const isRelated = (pair: Pair): boolean => {
  if (isFolded(pair)) return false;
  const [first] = pair.fault.symptoms;
  return (
    namesCause(pair) ||
    listsSymptom(pair, first) ||
    !isOwnTelemetry(first) ||
    subjectKey(first) === symptomUidOf(pair.incident) ||
    beganAround(pair, beganAtMs(first))
  );
};

/** Returns whether a fault is the one that the Incident was opened for. One workload can have two faults at once. */
export const isSameFault = ({
  incident,
  diagnosis,
  outage,
  fault,
  seen,
}: Omit<Pair, 'own'>): boolean => {
  const { spec } = incident;
  const openingSymptom = evidenceFor(incident, firstKeyOf(incident), seen).find(
    (each) => each.firing && subjectKey(each) === subjectOf(incident),
  );
  // The symptom that opened the Incident still fires, so the Incident's fault is the one that contains it.
  if (openingSymptom) {
    // Compares keys, because newer evidence may have arrived since the faults were gathered.
    if (fault.symptoms.some((each) => symptomKey(each) === symptomKey(openingSymptom))) return true;
    // The symptom still does harm as a part of another fault.
    if (!isFading([openingSymptom])) return false;
  }
  // That symptom no longer decides. Any fault of the workload then counts as the same, except an outage that has a new
  // reason of its own, such as a missing image, and began much later.
  const isNewOutage =
    hasOwnReason(fault) &&
    fault.symptoms.every(isOutage) &&
    spec.detector !== UNAVAILABLE &&
    outage?.reason !== fault.symptoms[0].outage?.reason;
  if (!isNewOutage) return true;
  const beganMuchLater =
    Date.parse(diagnosis?.since ?? spec.since ?? '') < onsetOf(fault) - SAME_TIME_MS;
  return !beganMuchLater;
};

/**
 * Returns whether an Incident began because the workload `uid` lost a node at `lostMs`. Requests fail before Kubernetes
 * reports such a loss, and often recover before that too.
 */
export const beganWithLoss = (tracked: Tracked, uid: string, lostMs: UnixMs): boolean => {
  const { incident, diagnosis, outage, foldedInto, actions } = tracked;
  const hasOtherOutage = outage && outage.reason !== 'NodeLost';
  // An Incident that is folded, has led to an action or has another outage is explained already.
  if (foldedInto || actions || hasOtherOutage || !beganAround(tracked, lostMs)) return false;

  const { kind = '', workloadUid } = diagnosis?.cause ?? {};
  // Without a confirmed cause, slow or failing requests fit a lost node, unless a change is suspected.
  if (!isConfirmed(tracked)) return detectsRequestFaults(incident.spec) && !isCausedByChange(kind);
  if (kind === 'Node' || kind === 'Zone') return true;
  const involvesWorkload = workloadUid === uid || isAffected(tracked, uid);
  return involvesWorkload && LOSS_FAULT_KINDS.includes(kind);
};

/** Returns the change that an Incident suspects, if it suspects no other and the change cuts callers off. */
export const soleSuspectOf = (tracked: Tracked | undefined) => {
  const [change, otherChange] = tracked?.changes?.filter(({ suspect }) => suspect) ?? [];
  return change && !otherChange && CUT_OFF_CHANGE_TYPES.includes(change.type) ? change : undefined;
};

/**
 * Scores how well an Incident can stand for a cause that several share. Each criterion outweighs all later ones
 * together.
 */
const suitabilityOf = (tracked: Tracked): number => {
  const { spec } = tracked.incident;
  const hasActions = tracked.actions !== undefined;
  const isAtChangedWorkload = spec.subject.workload.name === soleSuspectOf(tracked)?.workload;
  const isConfirmedInRequests = isConfirmed(tracked) && detectsRequestFaults(spec);
  return 4 * Number(hasActions) + 2 * Number(isAtChangedWorkload) + Number(isConfirmedInRequests);
};

/** Orders Incidents that have the same cause. The first is kept, and the others are folded into it. */
export const bySuitability = (a: Tracked, b: Tracked): number =>
  suitabilityOf(b) - suitabilityOf(a) ||
  openedAtMs(a.incident) - openedAtMs(b.incident) ||
  a.incident.metadata.uid.localeCompare(b.incident.metadata.uid);

/** Returns whether a change of the fault's workload may be the cause, and was not deployed with the Incident's workload. */
export const followsOwnChange = ({ fault, incident, seen }: Pair): boolean => {
  const changeTimesOf = (workload: WorkloadRef | null): readonly UnixMs[] =>
    (workload ? seen.changesOf(workload, onsetOf(fault) - SAME_TIME_MS) : [])
      .filter(
        (each) => ['Template', 'ConfigMap', 'Flag'].includes(each.kind) && !isHomeostatChange(each),
      )
      .map(({ atMs }) => atMs);
  const { metadata, spec } = incident;
  const timesAtIncident = changeTimesOf({
    ...spec.subject.workload,
    namespace: metadata.namespace,
  });
  // A change after the onset may be the cause too, if requests go on failing well after it.
  return changeTimesOf(fault.symptoms[0].subject.workload).some((atMs) => {
    const mayBeCause = atMs <= onsetOf(fault) + SLACK_MS || failsAfter(fault, atMs);
    return (
      mayBeCause && timesAtIncident.every((otherMs) => Math.abs(otherMs - atMs) > SAME_DEPLOY_MS)
    );
  });
};

/** Returns whether the fault's workload logged an error of its own before the Incident began, and need not be its victim. */
export const hadOwnErrorFirst = ({ fault, incident, diagnosis, seen }: Pair): boolean => {
  const [uid, causeUid] = [
    workloadUidOf(fault),
    diagnosis?.cause?.workloadUid ?? subjectOf(incident),
  ];
  if (uid === causeUid || uid === subjectOf(incident) || isShared(diagnosis?.cause?.kind))
    return false;
  return failsByItself(seen.around, uid, causeUid, Date.parse(incident.spec.since ?? ''));
};

/** Returns whether the Incident names the fault's workload as a victim, and the fault began with the Incident's cause. */
export const wasEarlyVictim = (pair: Pair): boolean => {
  const { incident, diagnosis, fault, endedMs } = pair;
  if (!isAffected({ diagnosis }, workloadUidOf(fault)) || hasOwnReason(fault)) return false;
  if (hadOwnErrorFirst(pair)) return false;
  // A leak does harm at each kill, however long ago it began.
  const latestOnsetMs = isLeak(incident) ? Infinity : occurredAtMs(incident) + SAME_TIME_MS;
  return onsetOf(fault) < Math.min(endedMs + SLACK_MS, latestOnsetMs);
};

/**
 * Returns whether one workload calls both `uid` and the fault's workload, while only callers report the fault. When a
 * caller cannot reach anything, every workload that it calls looks as if it did not respond.
 */
const haveCommonCaller = (uid: string, fault: Fault, { around }: Observations): boolean => {
  if (!fault.symptoms.every(isReportedByCallers)) return false;
  const calls = (callerUid: string, calleeUid: string): boolean =>
    around.calleesOf(callerUid).some(({ workload }) => workload?.uid === calleeUid);
  return around.state
    .workloads(namespaceOf(fault))
    .some(({ ref }) => calls(ref.uid, uid) && calls(ref.uid, workloadUidOf(fault)));
};

/** Returns whether shared infrastructure, a dependency or a common caller links the fault to the Incident's workloads. */
export const hasLink = ({ incident, diagnosis, listed, fault, seen }: Pair): boolean => {
  if (isShared(diagnosis?.cause?.kind)) return true;
  const uids = [subjectOf(incident), ...listed.map(({ workloadUid }) => workloadUid)];
  return uids.some(
    (uid) =>
      areLinked(seen.around, uid, workloadUidOf(fault)) || haveCommonCaller(uid, fault, seen),
  );
};
