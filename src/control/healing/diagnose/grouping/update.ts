// SPDX-License-Identifier: Apache-2.0
/**
 * Works out the state of one unresolved Incident in this pass: which fault keeps it open, which problems it lists, and
 * whether it has recovered or a later fault has taken over. reconcile.ts calls `update`, and the stages `diagnose` and
 * `report` start from the result. Start reading at `update`, near the end of this file.
 *
 * - A *problem* is what one detector finds in one workload. The Incident's *own* problems are those of the workload
 *   whose symptom opened it, and its *first* problem is that symptom.
 * - A *case* is a fault of this pass, together with the Incident that explains it.
 * - `lifetime` is the Incident as the last pass left it, with its fix and the time at which its cause ended.
 * - `seen` is everything that this pass has observed.
 */

import type { Incident } from '../../../../api/incident.ts';
import type { RemainingHarm } from '../../../../api/incident-harm.ts';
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
import type { CauseLifetime, Fix } from './cause-lifetime.ts';
import { outlastsDiagnosis, succeeds } from './expiry.ts';
import { evidenceFor, type Observations } from './observations.ts';
import { beganWithLoss } from './pair.ts';
import { supersedesEscalation } from './recurrence.ts';

/** The state of an unresolved Incident in this pass. */
export interface Update {
  readonly incident: Incident;
  /** What was known about the Incident after the last pass. */
  readonly before: Tracked;
  /** The fault that keeps the Incident open. That fault may belong to another Incident. */
  readonly incidentCase: IncidentCase | null;
  /** The unexplained faults of other workloads that the Incident lists. */
  readonly coinciding: readonly IncidentCase[];
  readonly problems: IncidentProblem[];
  /** The newest evidence about the availability of the Incident's workloads, firing or not. */
  readonly availability?: readonly Evidence[];
  /** When the problems of the Incident's workload stopped firing. */
  readonly clearedMs: UnixMs;
  /** The Incident of a later fault, as `namespace/name`. An Incident that had not recovered by then is merged into it. */
  readonly supersededBy?: string;
  /** The fault has outlasted the cause that the Incident names. */
  readonly isCauseOutdated?: boolean;
  /** Decides whether the Incident ends, once `incidentCase` is `null`. */
  readonly recovery: Recovery;
  /** Harm that goes on although no problem fires. recovery/reader.ts adds it, and corrects `recovery`. */
  readonly remaining?: RemainingHarm;
  readonly fix?: Fix | undefined;
  /** The alerts about its workloads that are only reported. */
  readonly alerts?: readonly Evidence[];
  /** Set for a leak, which has container runs in place of a fault. */
  readonly leak?: LeakState;
  /** Another unresolved Incident for the same leak, or for the workload of an alert, which carries on in place of this one. */
  readonly duplicateOf?: Incident | undefined;
}

/** Returns whether a problem is in the workload whose symptom opened the Incident. */
const isOwnProblem = (incident: Incident, { workloadUid }: IncidentProblem): boolean =>
  workloadUid === symptomUidOf(incident);

const readProblem = (incident: Incident, key: string, seen: Observations): Reading =>
  readingOf(incident, evidenceFor(incident, key, seen), seen.nowMs);

/** Returns whether a fault is still the one that the Incident is about, and not just that of a recovering victim. */
const isFaultOfIncident = ({ incident, diagnosis }: Tracked, fault: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  if (namespaceOf(fault) !== incident.metadata.namespace) return false;
  // It is if it has a symptom in the Incident's own workload or shows a lost node, or else if it has the same cause.
  if (symptoms.some((each) => subjectKey(each) === symptomUidOf(incident) || isNodeLoss(each)))
    return true;
  if (disturbance === null) return false;
  const hasSameCause = disturbance.suspects[0].party.name === diagnosis?.cause?.name;
  return isRootOf(disturbance, subjectOf(incident)) || hasSameCause;
};

/**
 * Returns the name of a node that was lost as the Incident began, while the trigger `unavailable` has yet to fire for
 * it.
 */
const lostNodeOf = (lifetime: CauseLifetime, seen: Observations): string | null | undefined => {
  const lostPodsOf = (uid: string) =>
    seen
      .podsOf(uid)
      .filter(
        ({ facts, trouble }) =>
          trouble?.state === 'NodeLost' &&
          !facts.deleting &&
          beganWithLoss(lifetime, uid, trouble.sinceMs),
      );
  const [lostPod] = seen
    .evidenceIn(lifetime.incident.metadata.namespace)
    .filter((each) => each.detector === UNAVAILABLE && isBeingConfirmed(each))
    .flatMap((each) => lostPodsOf(subjectKey(each)));
  return lostPod?.facts.nodeName;
};

/**
 * Finds new failures in the workloads of an Incident about slowness. Requests that fail at once are fast, so such
 * failures can look like a recovery.
 */
const maskingFailureOf = (lifetime: CauseLifetime, seen: Observations): Evidence | undefined => {
  const hasJustRecovered = seen.nowMs - recoveredAtMs(lifetime) < RECOVERY_LAG_MS;
  if (!isOnlySlow(lifetime) || !hasJustRecovered) return undefined;
  const isInvolved = (uid: string): boolean =>
    uid === symptomUidOf(lifetime.incident) || isAffected(lifetime, uid);
  return seen
    .evidenceIn(lifetime.incident.metadata.namespace)
    .filter((each) => each.detector === 'ErrorRate' && (each.firing || isBeingConfirmed(each)))
    .find((each) => isInvolved(subjectKey(each)));
};

/** Returns whether the Incident's own workload has recovered, or else what it still waits for. */
const recoveryOf = (
  lifetime: CauseLifetime,
  problems: readonly IncidentProblem[],
  seen: Observations,
): Recovery => {
  const { incident } = lifetime;
  const replicas = seen.replicasOf(incident);
  if (replicas === undefined) return { state: 'Gone', message: seen.whyUnwatched(incident) };
  // A problem without telemetry is `Unknown`. It keeps the Incident open only until `hasEnded` gives up on it.
  const lasting = problems.filter((each) => each.state !== 'Clear' && !hasEnded(each, seen.nowMs));

  // Without replicas, the workload's own telemetry can show no recovery.
  if (replicas === 0) {
    if (lasting.length === 0) return { state: 'Gone', message: 'the workload was scaled to zero' };
    return {
      state: 'Firing',
      message: 'the workload was scaled to zero, but its callers may still fail',
    };
  }

  // The first problem must be clear, and then the other problems of the same workload.
  const firstReading = readProblem(incident, firstKeyOf(incident), seen);
  if (firstReading.state !== 'Clear') return firstReading;
  const otherProblem = lasting.find((each) => isOwnProblem(incident, each));
  if (otherProblem !== undefined) return readProblem(incident, problemKey(otherProblem), seen);

  // All problems are clear, but that may be misleading.
  const failure = maskingFailureOf(lifetime, seen);
  if (failure !== undefined)
    return {
      state: 'Firing',
      message: `requests may be faster only because they fail: ${failure.summary}`,
    };
  const node = lostNodeOf(lifetime, seen);
  if (node)
    return {
      state: 'Firing',
      message: `the symptoms have ended, but node ${node} is still not Ready`,
    };
  return firstReading;
};

/**
 * Turns a `Clear` recovery back into `Firing` while any of the symptoms still does harm. The Incident stays open
 * until that harm stops, or gets an Incident of its own.
 */
const unlessActive = (recovery: Recovery, symptoms: readonly Evidence[]): Recovery => {
  const active = symptoms.find((each) => !isFading([each]));
  if (active === undefined || recovery.state !== 'Clear') return recovery;
  return {
    state: 'Firing',
    message: `waiting for the affected workloads to recover: ${active.summary}`,
  };
};

/** Looks up the cases of this pass, whichever Incident they belong to. */
interface CaseIndex {
  /** By {@link symptomKey}. */
  readonly cases: ReadonlyMap<string, IncidentCase>;
  /** Returns the cases that have a symptom in a workload. */
  readonly casesAt: (workloadUid: string) => readonly IncidentCase[];
}

/**
 * Lists the symptoms that the Incident lists as firing, but that no Incident explains any more. They stay listed until
 * they have an Incident of their own, so that their harm is always reported somewhere.
 */
const awaitingIncident = (
  { incident: { metadata }, listed }: CauseLifetime,
  { casesAt }: CaseIndex,
): readonly Evidence[] =>
  listed
    .filter(({ state }) => state === 'Firing')
    .flatMap((row) =>
      casesAt(row.workloadUid)
        .filter(({ incident, causedBy }) => !incident && !causedBy)
        .flatMap((each) => symptomsIn(metadata.namespace, each))
        .filter((each) => problemKey(each) === problemKey(row) && !isFading([each])),
    );

/** Lists the new faults in the Incident's workloads. Their symptoms hide whether the Incident's own problem stays away. */
const laterFaultsAt = (lifetime: CauseLifetime, { casesAt }: CaseIndex, seen: Observations) => {
  const { incident, fix } = lifetime;
  // Requests that fail at once are fast. So if an Incident about slowness had no fix, a new fault in one of its victims
  // could make it look cured, and the victims are searched too.
  const mayBeMasked = isOnlySlow(lifetime) && fix === undefined;
  const victims = mayBeMasked ? (lifetime.diagnosis?.chain ?? []) : [];
  return [symptomUidOf(incident), ...victims.flatMap((each) => each.workloadUid ?? [])]
    .flatMap(casesAt)
    .filter((each) => symptomsIn(incident.metadata.namespace, each).length > 0)
    .filter((each) => succeeds(each, lifetime, seen));
};

/**
 * Ends an Incident with its problems as they were when the later fault took over. It counts as recovered only if it had
 * a fix and its workload was seen to recover. What still fires then belongs to the later fault, and is dropped.
 */
const superseded = (
  before: CauseLifetime,
  supersededBy: string,
  problems: readonly IncidentProblem[],
  seen: Observations,
): Update => {
  const { incident, fix } = before;
  const clearedMs = recoveredAtMs({ incident, listed: problems });
  const hadRecovered = clearedMs < Infinity;
  const isFixed = hadRecovered && fix !== undefined;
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

/** Ranks the faults of one Incident, to pick the one that it reports. Each criterion outweighs all later ones together. */
const weightIn = (incident: Incident, fault: Fault): number => {
  const isFailing = !isFading(fault.symptoms.filter(detectsFailures));
  const isInOwnWorkload = workloadUidOf(fault) === subjectOf(incident);
  const hasConfirmedCause = isInOwnWorkload && isAtCause(fault) && !fault.symptoms.every(isOutage);
  const hasOutage = fault.symptoms.some(isOutage);
  return (
    8 * Number(isFailing) +
    4 * Number(hasConfirmedCause) +
    2 * Number(hasOutage) +
    Number(isInOwnWorkload)
  );
};

/**
 * Returns the state of the Incident of a leak. An OOM kill silences the leak detector while the bug stays, so the end
 * of a leak needs a proof of its own, from `recoveryOfLeak`.
 * @param symptoms the symptoms that the leak causes, such as failing requests
 */
const updateOfLeak = (
  lifetime: CauseLifetime,
  symptoms: readonly Evidence[],
  seen: Observations,
): Update => {
  const { incident } = lifetime;
  const leak = leakOf(incident, seen.leakFactsOf(incident), seen.nowMs);
  const incidentsOfLeak = openedFor(
    seen.incidents,
    incident.metadata.namespace,
    firstKeyOf(incident),
  );
  const ongoing = ongoingOf(incidentsOfLeak, seen.actionsOf);
  const recovery: Recovery =
    leak.desiredReplicas === 0
      ? { state: 'Gone', message: seen.whyUnwatched(incident) }
      : recoveryOfLeak(leak);
  // A leak lasts for days, so its Incident lists only the problems that it explains now.
  const firingKeys = symptoms.map(problemKey);
  const stillFiring = lifetime.listed.filter((each) => firingKeys.includes(problemKey(each)));
  const problems = nextProblems(stillFiring, symptoms, () => ({ state: 'Firing' }), seen.nowMs);
  return {
    incident,
    before: lifetime,
    leak,
    duplicateOf: ongoing === incident ? undefined : ongoing,
    incidentCase: null,
    coinciding: [],
    problems,
    clearedMs: Date.parse(leak.status.occurrences.lastSeenAt),
    recovery: unlessActive(recovery, symptoms),
  };
};

/** What this pass shows about the problems of one Incident. Both functions take a {@link problemKey}. */
interface ProblemLookup {
  /** Returns the case in which the problem fires. */
  readonly caseOf: (key: string) => IncidentCase | undefined;
  /** Returns whether that case is a new fault, which came after the Incident's cause. */
  readonly isInLaterFault: (key: string) => boolean;
}

const lookupFor = (
  incident: Incident,
  laterFaults: readonly IncidentCase[],
  { cases }: CaseIndex,
  seen: Observations,
): ProblemLookup => {
  const caseOf = (key: string) =>
    evidenceFor(incident, key, seen).flatMap((each) => cases.get(symptomKey(each)) ?? [])[0];
  return { caseOf, isInLaterFault: (key) => laterFaults.some((each) => each === caseOf(key)) };
};

/**
 * Returns the state of a listed problem in this pass. The symptoms of a later fault do not count against this
 * Incident.
 */
const nextStateOf = (
  problem: IncidentProblem,
  { incident, fix }: CauseLifetime,
  lookup: ProblemLookup,
  seen: Observations,
): IncidentProblem['state'] => {
  const key = problemKey(problem);
  // Infinity without a fix, so that no symptom begins after it.
  const fixedMs = fix?.atMs ?? Infinity;
  if (lookup.isInLaterFault(key)) {
    // A symptom that began again after the fix must have ended in between, even if no pass saw that.
    const beganAgain = evidenceFor(incident, key, seen).some((each) => beganAtMs(each) > fixedMs);
    return beganAgain ? 'Clear' : problem.state;
  }
  // After a fix, a cleared problem stays clear until it fires in some case again. Otherwise a trigger that is only
  // beginning to confirm the next fault would erase the recovery from this fault.
  const staysClear = fixedMs < Infinity && problem.state === 'Clear' && !lookup.caseOf(key);
  return staysClear ? 'Clear' : readProblem(incident, key, seen).state;
};

/** Returns the listed problems, without those that have moved to another Incident. */
const problemsThatStay = (
  { incident, listed }: CauseLifetime,
  unassigned: readonly Evidence[],
  lookup: ProblemLookup,
): readonly IncidentProblem[] => {
  const unassignedKeys = unassigned.map(problemKey);
  return listed.filter((problem) => {
    const key = problemKey(problem);
    if (unassignedKeys.includes(key)) return true;
    // An own problem that now fires in a later fault stays, because it records whether this Incident had recovered.
    if (isOwnProblem(incident, problem) && lookup.isInLaterFault(key)) return true;
    const firesIn = lookup.caseOf(key);
    return firesIn === undefined || firesIn.incident === incident;
  });
};

/**
 * Returns the state of an unresolved Incident in this pass.
 * @param members the cases that the Incident explains
 */
export const update = (
  lifetime: CauseLifetime,
  members: readonly IncidentCase[],
  index: CaseIndex,
  seen: Observations,
): Update => {
  const { incident, supersededBy } = lifetime;
  const { namespace } = incident.metadata;
  // The evidence of a leak has no `symptom`, and is not listed as a problem.
  const symptoms = members
    .flatMap((fault) => symptomsIn(namespace, fault))
    .filter(({ symptom }) => symptom);
  if (isLeak(incident)) return updateOfLeak(lifetime, symptoms, seen);
  if (supersededBy !== undefined) return superseded(lifetime, supersededBy, lifetime.listed, seen);

  // Bring the list of problems up to date.
  const laterFaults = laterFaultsAt(lifetime, index, seen);
  const lookup = lookupFor(incident, laterFaults, index, seen);
  const unassigned = awaitingIncident(lifetime, index).filter(
    (each) => !lookup.isInLaterFault(problemKey(each)),
  );
  const read = (problem: IncidentProblem) => ({
    state: nextStateOf(problem, lifetime, lookup, seen),
    evidence: evidenceFor(incident, problemKey(problem), seen),
  });
  const problems = nextProblems(
    problemsThatStay(lifetime, unassigned, lookup),
    symptoms,
    read,
    seen.nowMs,
  );
  const ownProblems = problems.filter((each) => isOwnProblem(incident, each));

  // Hand over to the Incident of a later fault, unless the original fault goes on beside it.
  const successor = laterFaults
    .flatMap((each) => each.causedBy ?? each.incident ?? [])
    .find(isUnresolved);
  const goesOn = ownProblems.some(
    (each) => each.state === 'Firing' && !lookup.isInLaterFault(problemKey(each)),
  );
  if (successor !== undefined && !goesOn)
    return superseded(
      lifetime,
      `${successor.metadata.namespace}/${successor.metadata.name}`,
      problems,
      seen,
    );

  // Pick the fault to report. If the Incident has none, use the case of another Incident in which its first problem fires.
  const [mainCase] = members
    .filter((each) => isFaultOfIncident(lifetime, each))
    .sort((a, b) => weightIn(incident, b) - weightIn(incident, a));
  const firstKey = firstKeyOf(incident);
  const caseOfFirstProblem = lookup.isInLaterFault(firstKey) ? undefined : lookup.caseOf(firstKey);

  const localCases = members.filter((each) => namespaceOf(each) === namespace);
  const lastTransitionMs = Math.max(
    0,
    ...ownProblems.map((each) => Date.parse(each.lastTransitionTime)),
  );
  return {
    incident,
    before: lifetime,
    fix: lifetime.fix,
    incidentCase: mainCase ?? caseOfFirstProblem ?? null,
    isCauseOutdated:
      mainCase !== undefined &&
      localCases.some((each) => outlastsDiagnosis(each, lifetime, seen.nowMs)),
    coinciding: localCases.filter(
      (each) => !isFaultOfIncident(lifetime, each) && isUnexplained(each),
    ),
    problems,
    availability: problems.flatMap((each) =>
      evidenceFor(incident, problemKey({ ...each, detector: UNAVAILABLE }), seen),
    ),
    clearedMs: lastTransitionMs || seen.nowMs,
    recovery: unlessActive(recoveryOf(lifetime, problems, seen), [...symptoms, ...unassigned]),
  };
};

/** Returns the fault of an Incident, unless that belongs to another Incident. Only an Incident's own fault gets a fix. */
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
