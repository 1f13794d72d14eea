// SPDX-License-Identifier: Apache-2.0
/** Decides which problems one unresolved Incident has now, and whether it ends. Pure. */
import type { Incident } from '../../../../api/incident.ts';
import type { IncidentProblem } from '../../../../api/incident-problems.ts';
import { isRootOf } from '../../../../base/domain/diagnosis/disturbance.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ClusterState } from '../../../../kubernetes/cache/cluster-state.ts';
import { isOpen, isSuspending } from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import {
  detectsFailures,
  isAtCause,
  isUnexplained,
  namespaceOf,
  RECOVERY_LAG_MS,
  symptomsIn,
  workloadUidOf,
} from '../faults/cases.ts';
import { isNodeLoss, isOutage } from '../faults/outages.ts';
import {
  firstKeyOf,
  hasEnded,
  isBeingConfirmed,
  isFading,
  isLeak,
  nextProblems,
  ongoingOf,
  openedFor,
  problemKey,
  type Reading,
  type Recovery,
  readingOf,
  subjectOf,
  symptomKey,
} from '../faults/problems.ts';
import { isAffected, isOnlySlow, recoveredAtMs, type Tracked } from '../faults/tracked.ts';
import { actionsFor } from '../faults/workload-history.ts';
import { type LeakState, leakOf, recoveryOfLeak } from '../leaks/recovery.ts';
import type { Fault, IncidentCase } from '../model.ts';
import type { CauseLifetime } from './cause-lifetime.ts';
import { outlastsDiagnosis, succeeds } from './expiry.ts';
import { evidenceFor, type Observations } from './observations.ts';
import { supersedesEscalation } from './recurrence.ts';
import { beganWithLoss } from './rules.ts';

/** How an unresolved Incident stands. */
export interface Update {
  readonly incident: Incident;
  readonly before: Tracked;
  /** The fault that keeps it open, which may belong to another Incident. */
  readonly incidentCase: IncidentCase | null;
  /** Unexplained faults of other workloads that it lists. */
  readonly coinciding: readonly IncidentCase[];
  readonly problems: IncidentProblem[];
  /** The newest evidence about the availability of its workloads, firing or not. */
  readonly availability?: readonly Evidence[];
  /** When the problems of its workload ceased to fire. */
  readonly clearedMs: UnixMs;
  /** The Incident of a later fault, as `namespace/name`. Without a recovery before that, this one is merged into it. */
  readonly supersededBy?: string;
  /** The fault has outlasted the cause that the Incident names. */
  readonly isCauseOutdated?: boolean;
  /** Counts while there is no fault. */
  readonly recovery: Recovery;
  /** Of a leak, which has container runs in place of a fault. */
  readonly leak?: LeakState;
  /** The Incident that carries on the same problem. */
  readonly duplicateOf?: Incident | undefined;
}

/** Returns whether a fault is still that of its Incident, and not just a victim that is recovering. */
const continues = ({ incident, diagnosis }: Tracked, fault: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  if (namespaceOf(fault) !== incident.metadata.namespace) return false;
  if (symptoms.some((each) => subjectKey(each) === symptomUidOf(incident) || isNodeLoss(each)))
    return true;
  const cause = diagnosis?.cause?.name;
  return (
    disturbance !== null &&
    (isRootOf(disturbance, subjectOf(incident)) || disturbance.suspects[0].party.name === cause)
  );
};

/** Finds a node that was lost as an Incident began, while the trigger `unavailable` has yet to report it. */
const lostNodeOf = (cause: CauseLifetime, seen: Observations): string | null | undefined =>
  seen
    .evidenceIn(cause.incident.metadata.namespace)
    .filter((each) => each.detector === UNAVAILABLE && isBeingConfirmed(each))
    .map(subjectKey)
    .flatMap((uid) =>
      seen
        .podsOf(uid)
        .filter(
          ({ facts, trouble }) =>
            trouble?.state === 'NodeLost' &&
            !facts.deleting &&
            beganWithLoss(cause, uid, trouble.sinceMs),
        ),
    )[0]?.facts.nodeName;

/** Finds failures that have begun where requests were slow, and are too new for an Incident. */
const maskingFailureOf = (cause: CauseLifetime, seen: Observations): Evidence | undefined =>
  isOnlySlow(cause) && seen.nowMs - recoveredAtMs(cause) < RECOVERY_LAG_MS
    ? seen
        .evidenceIn(cause.incident.metadata.namespace)
        .filter((each) => each.detector === 'ErrorRate' && (each.firing || isBeingConfirmed(each)))
        .find(
          (each) =>
            subjectKey(each) === symptomUidOf(cause.incident) ||
            isAffected(cause, subjectKey(each)),
        )
    : undefined;

const recoveryOf = (
  cause: CauseLifetime,
  problems: readonly IncidentProblem[],
  read: (key: string) => Reading,
  seen: Observations,
): Recovery => {
  const { incident } = cause;
  const replicas = seen.replicasOf(incident);
  if (replicas === undefined) return { state: 'Gone', message: seen.whyUnwatched(incident) };
  const lasting = problems.filter((each) => each.state !== 'Clear' && !hasEnded(each, seen.nowMs));
  if (replicas === 0)
    return lasting.length === 0
      ? { state: 'Gone', message: 'the workload was scaled to zero' }
      : {
          state: 'Firing',
          message: 'the workload was scaled to zero, but its callers may still fail',
        };
  const first = read(firstKeyOf(incident));
  if (first.state !== 'Clear') return first;
  const own = lasting.find(({ workloadUid }) => workloadUid === symptomUidOf(incident));
  if (own !== undefined) return read(problemKey(own));
  const failure = maskingFailureOf(cause, seen);
  if (failure !== undefined)
    return {
      state: 'Firing',
      message: `requests may be faster only because they fail: ${failure.summary}`,
    };
  const node = lostNodeOf(cause, seen);
  const message = `the symptoms have ended, but node ${node} is still not Ready`;
  return node ? { state: 'Firing', message } : first;
};

/** No Incident ends while a problem that it explains does harm. That either stops, or gets an Incident of its own. */
const unlessActive = (recovery: Recovery, symptoms: readonly Evidence[]): Recovery => {
  const active = symptoms.find((each) => !isFading([each]));
  return active && recovery.state === 'Clear'
    ? {
        state: 'Firing',
        message: `waiting for the affected workloads to recover: ${active.summary}`,
      }
    : recovery;
};

/** The case of each firing symptom, and the cases with a symptom in one workload. */
interface Cases {
  readonly cases: ReadonlyMap<string, IncidentCase>;
  readonly casesAt: (workloadUid: string) => readonly IncidentCase[];
}

/** Harm that a cause no longer explains stays listed until it has an Incident of its own, so that it is never out of sight. */
const awaitingIncident = (
  { incident: { metadata }, listed }: CauseLifetime,
  { casesAt }: Cases,
): readonly Evidence[] =>
  listed
    .filter(({ state }) => state === 'Firing')
    .flatMap((row) =>
      casesAt(row.workloadUid)
        .filter(({ incident, causedBy }) => !incident && !causedBy)
        .flatMap((each) => symptomsIn(metadata.namespace, each))
        .filter((each) => problemKey(each) === problemKey(row) && !isFading([each])),
    );

/** Lists the later faults that hide whether the problem of an Incident stays away. */
const laterFaultsAt = (cause: CauseLifetime, { casesAt }: Cases, seen: Observations) => {
  const { incident, fix } = cause;
  const isMaskable = isOnlySlow(cause) && fix === undefined;
  const victims = isMaskable ? (cause.diagnosis?.chain ?? []) : [];
  return [symptomUidOf(incident), ...victims.flatMap((each) => each.workloadUid ?? [])]
    .flatMap(casesAt)
    .filter((each) => symptomsIn(incident.metadata.namespace, each).length > 0)
    .filter((each) => succeeds(each, cause, seen));
};

/** Ends an Incident with its problems as they were when the later fault took over. */
const superseded = (
  before: CauseLifetime,
  supersededBy: string,
  problems: readonly IncidentProblem[],
  seen: Observations,
): Update => {
  const { incident, fix } = before;
  const clearedMs = recoveredAtMs({ incident, listed: problems });
  const isFixed = clearedMs < Infinity && fix !== undefined;
  const message = `what has failed since is Incident ${supersededBy}`;
  return {
    incident,
    before,
    supersededBy,
    incidentCase: null,
    coinciding: [],
    problems: problems.filter(({ state }) => state !== 'Firing' || !isFixed),
    clearedMs: Math.min(clearedMs, seen.nowMs),
    recovery: { state: isFixed ? 'Clear' : 'Unknown', message },
  };
};

/** The worst harm names an Incident. Then a confirmed cause in the workload says most, and an outage more than a doubt. */
const weightIn = (incident: Incident, fault: Fault): number => {
  const isOwn = workloadUidOf(fault) === subjectOf(incident);
  return (
    8 * Number(!isFading(fault.symptoms.filter(detectsFailures))) +
    4 * Number(isOwn && isAtCause(fault) && !fault.symptoms.every(isOutage)) +
    2 * Number(fault.symptoms.some(isOutage)) +
    Number(isOwn)
  );
};

/** A kill silences the detector too, so the end of a leak needs a proof of its own. */
const ofLeak = (
  cause: CauseLifetime,
  symptoms: readonly Evidence[],
  seen: Observations,
): Update => {
  const { incident } = cause;
  const leak = leakOf(incident, seen.leakFactsOf(incident), seen.nowMs);
  const same = openedFor(seen.incidents, incident.metadata.namespace, firstKeyOf(incident));
  const ongoing = ongoingOf(same, seen.actionsOf);
  const recovery: Recovery =
    leak.desiredReplicas === 0
      ? { state: 'Gone', message: seen.whyUnwatched(incident) }
      : recoveryOfLeak(leak);
  const keys = symptoms.map(problemKey);
  const problems = nextProblems(
    // A leak lasts for days, so it lists only what it explains now.
    cause.listed.filter((each) => keys.includes(problemKey(each))),
    symptoms,
    () => ({ state: 'Firing' }),
    seen.nowMs,
  );
  return {
    incident,
    before: cause,
    leak,
    duplicateOf: ongoing === incident ? undefined : ongoing,
    incidentCase: null,
    coinciding: [],
    problems,
    clearedMs: Date.parse(leak.status.occurrences.lastSeenAt),
    recovery: unlessActive(recovery, symptoms),
  };
};

export const update = (
  cause: CauseLifetime,
  members: readonly IncidentCase[],
  all: Cases,
  seen: Observations,
): Update => {
  const { incident, fix, supersededBy } = cause;
  const { namespace } = incident.metadata;
  const symptoms = members
    .flatMap((fault) => symptomsIn(namespace, fault))
    .filter(({ symptom }) => symptom);
  if (isLeak(incident)) return ofLeak(cause, symptoms, seen);
  if (supersededBy !== undefined) return superseded(cause, supersededBy, cause.listed, seen);
  const later = laterFaultsAt(cause, all, seen);
  const evidenceOf = (key: string) => evidenceFor(incident, key, seen);
  const caseOf = (key: string) =>
    evidenceOf(key).flatMap((each) => all.cases.get(symptomKey(each)) ?? [])[0];
  const read = (key: string): Reading => readingOf(incident, evidenceOf(key), seen.nowMs);
  const isLater = (key: string): boolean => later.some((each) => each === caseOf(key));
  const isOwn = ({ workloadUid }: IncidentProblem): boolean =>
    workloadUid === symptomUidOf(incident);
  const fixedMs = fix?.atMs ?? Infinity;
  const stateOf = (problem: IncidentProblem): IncidentProblem['state'] => {
    const key = problemKey(problem);
    // A symptom that has begun again had ended, even if no pass saw that.
    if (isLater(key))
      return evidenceOf(key).some((each) => beganAtMs(each) > fixedMs) ? 'Clear' : problem.state;
    // The first signs of the next fault must not erase the recovery from this one.
    const staysClear = fixedMs < Infinity && problem.state === 'Clear' && !caseOf(key);
    return staysClear ? 'Clear' : read(key).state;
  };
  const leaving = awaitingIncident(cause, all).filter((each) => !isLater(problemKey(each)));
  const problems = nextProblems(
    cause.listed.filter(
      (each) =>
        leaving.map(problemKey).includes(problemKey(each)) ||
        (isOwn(each) && isLater(problemKey(each))) ||
        (caseOf(problemKey(each)) ?? { incident }).incident === incident,
    ),
    symptoms,
    (each) => ({ state: stateOf(each), evidence: evidenceOf(problemKey(each)) }),
    seen.nowMs,
  );
  const next = later.flatMap((each) => each.causedBy ?? each.incident ?? []).find(isUnresolved);
  const lasts = problems.some(
    (each) => isOwn(each) && each.state === 'Firing' && !isLater(problemKey(each)),
  );
  if (next !== undefined && !lasts)
    return superseded(cause, `${next.metadata.namespace}/${next.metadata.name}`, problems, seen);
  const [own] = members
    .filter((each) => continues(cause, each))
    .sort((a, b) => weightIn(incident, b) - weightIn(incident, a));
  const times = problems.filter(isOwn).map((each) => Date.parse(each.lastTransitionTime));
  return {
    incident,
    before: cause,
    incidentCase:
      own ?? (isLater(firstKeyOf(incident)) ? null : caseOf(firstKeyOf(incident))) ?? null,
    isCauseOutdated:
      own !== undefined &&
      members.some(
        (each) => namespaceOf(each) === namespace && outlastsDiagnosis(each, cause, seen.nowMs),
      ),
    coinciding: members.filter(
      (each) => !continues(cause, each) && namespaceOf(each) === namespace && isUnexplained(each),
    ),
    problems,
    availability: problems.flatMap((each) =>
      evidenceOf(problemKey({ ...each, detector: UNAVAILABLE })),
    ),
    clearedMs: Math.max(0, ...times) || seen.nowMs,
    recovery: unlessActive(recoveryOf(cause, problems, read, seen), [...symptoms, ...leaving]),
  };
};

/** Returns the fault of an Incident, unless that belongs to another one. Only its own fault gets a fix. */
export const ownCaseOf = ({ incident, incidentCase }: Update): IncidentCase | undefined =>
  incidentCase?.incident === incident ? incidentCase : undefined;

/** Returns the fault with which an escalated Incident begins a new occurrence, if there is one. */
export const newOccurrenceOf = (current: Update): IncidentCase | undefined => {
  const { incident } = current;
  const ownCase = ownCaseOf(current);
  if (ownCase === undefined || !incident.status?.occurrences) return undefined;
  return supersedesEscalation(incident, ownCase) ? ownCase : undefined;
};

/** Returns whether an Incident has recovered, and none of its actions still runs or keeps deploys suspended. */
export const isAboutToResolve = (
  { incident, incidentCase, recovery }: Update,
  state: ClusterState,
): boolean => {
  if (incidentCase !== null || recovery.state !== 'Clear') return false;
  return !actionsFor(state, incident).some((each) => isOpen(each) || isSuspending(each));
};
