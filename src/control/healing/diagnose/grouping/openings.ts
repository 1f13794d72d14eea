// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when and where a fault that no Incident explains gets a new one. reconcile.ts calls `planOpenings` in each pass.
 *
 * A symptom often fires before its root cause does, and one fault should page only once. So a fault that may be caused
 * elsewhere waits a little, in case the trigger of its cause fires too.
 */

import type { Incident } from '../../../../api/incident.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { MIN_CAUSE_PROBABILITY } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isTotal } from '../../../../base/domain/evidence/outage.ts';
import type { MonoMs } from '../../../../base/domain/runtime/clock.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { outlastsDeploy } from '../causes/after-deploy.ts';
import { unexplainedClient } from '../causes/backends.ts';
import { backendsOf } from '../causes/surroundings.ts';
import {
  isAtCause,
  isLeaking,
  isUnexplained,
  mayBeCausedByCaller,
  namespaceOf,
  RECOVERY_LAG_MS,
  withFirstSymptom,
  workloadUidOf,
} from '../faults/cases.ts';
import { hasOwnReason, isNodeLoss } from '../faults/outages.ts';
import { isBeingConfirmed, isFading, isLeak, problemKey, subjectOf } from '../faults/problems.ts';
import type { Fault, Opening } from '../model.ts';
import type { CauseLifetime } from './cause-lifetime.ts';
import { outlasts, succeeds } from './expiry.ts';
import type { Observations } from './observations.ts';

/** The usual wait for a root cause. After it, the Incident is opened for the affected workload. */
const GRACE_MS = 20_000;
/** Pods are scraped at different moments, so with a scrape each minute a cause may fire this long after its victim. */
const CONFIRMATION_MS = 80_000;
/** Rare scrapes raise an alarm late. Failures that have lasted this long must not wait much longer for their Incident. */
const OVERDUE_MS = 100_000;
/** If an Incident still does not exist this long after it was due, its namespace probably refuses it, as a quota may. */
const REFUSED_AFTER_MS = 2 * GRACE_MS;

/** The wait of one problem that has no Incident. */
interface Wait {
  /** When the problem was first seen. */
  readonly seenMs: MonoMs;
  /** When its Incident was first due. Infinity while it is not due. */
  readonly dueMs: MonoMs;
}

/** By {@link problemKey}. */
export type Waiting = ReadonlyMap<string, Wait>;

interface OpeningInput {
  readonly seen: Observations;
  /** The causes of the unresolved Incidents. */
  readonly causes: readonly CauseLifetime[];
  readonly waitingBefore: Waiting;
  readonly awaitsCpu: (fault: Fault) => boolean;
}

/**
 * Returns whether a trigger may be about to fire. That includes a release without a verdict: the first scrape of a
 * new pod shows no rate yet, so its callers fail visibly before it does.
 */
const mayFireSoon = (evidence: Evidence): boolean =>
  isBeingConfirmed(evidence) ||
  (evidence.detector === 'RolloutRegression' && evidence.classification === 'unknown');

/**
 * Returns whether all requests of a route fail, or some have for `OVERDUE_MS`. An onset is the start of a batch of
 * samples, so the failures began half a batch later on average.
 */
const isOverdue = ({ symptoms }: Fault, { nowMs }: Observations): boolean =>
  symptoms.some(
    (each) =>
      each.symptom?.isTotal ||
      (each.symptom?.failingMs !== undefined &&
        nowMs - beganAtMs(each) - each.sampleIntervalMs / 2 >= OVERDUE_MS),
  );

/**
 * Returns whether failing requests began at about the same time as a total outage in the namespace that is not part of
 * their fault. Kubernetes reports an outage before the analysis sees it in the calls, and until then a caller looks
 * like the cause. Overdue failures do not count, because they must not wait any longer.
 */
const beganWithOutage = (fault: Fault, seen: Observations): boolean => {
  const [first] = fault.symptoms;
  if (first.detector !== 'ErrorRate' || isOverdue(fault, seen)) return false;
  return seen.firing
    .filter(({ outage }) => outage !== undefined && isTotal(outage))
    .filter(
      (each) => each.subject.pod.namespace === namespaceOf(fault) && !fault.symptoms.includes(each),
    )
    .some((each) => Math.abs(beganAtMs(each) - beganAtMs(first)) <= RECOVERY_LAG_MS);
};

/** Returns whether the first symptom is a certain, total outage that no other workload can have caused. */
const isOwnOutage = (fault: Fault): boolean => {
  const [first] = fault.symptoms;
  if (!first.outage || !isTotal(first.outage) || first.outage.doubt) return false;
  return hasOwnReason(fault) && !isNodeLoss(first);
};

/** In a storm, a guessed backend that is down must get its Incident first, or hundreds would be opened and folded. */
const mayBeStormVictim = (fault: Fault, { around }: Observations): boolean => {
  const uid = workloadUidOf(fault);
  return (
    around.investigationOf(uid).isInStorm === true &&
    backendsOf(around, uid).some(({ state }) => state === 'Down') &&
    unexplainedClient(fault, around) !== undefined
  );
};

/** Returns how long a fault waits for the trigger of its root cause. */
const waitForCauseMs = (fault: Fault, seen: Observations): number => {
  if (isOwnOutage(fault)) return 0;
  if (mayBeStormVictim(fault, seen)) return CONFIRMATION_MS;
  const isVague = isUnexplained(fault) || mayBeCausedByCaller(fault);
  // The fault's workload is the cause, so there is nothing to wait for, unless an outage may yet explain it.
  if (isAtCause(fault) && !isVague) return beganWithOutage(fault, seen) ? GRACE_MS : 0;

  const uid = workloadUidOf(fault);
  const suspectUid = fault.disturbance?.suspects[0].party.workload?.uid;
  // The triggers that may soon fire in the first suspect or, if the fault is vague, in any other workload.
  const awaited = seen
    .evidenceIn(namespaceOf(fault))
    .filter(mayFireSoon)
    .filter((each) => subjectKey(each) !== uid && (isVague || subjectKey(each) === suspectUid));
  // A bad release always gets an Incident of its own, so an Incident for its victim would be a second page.
  const awaitsRelease = awaited.some(({ detector }) => detector === 'RolloutRegression');
  // Overdue failures get at most the short wait, and none if no other workload is suspected or about to fire.
  if (isOverdue(fault, seen) && !awaitsRelease)
    return awaited.length > 0 || suspectUid !== uid ? GRACE_MS : 0;
  if (awaited.length > 0) return CONFIRMATION_MS;
  return outlastsDeploy(fault, seen.around) ? 0 : GRACE_MS;
};

/** Returns the sure cause of a fault, if that is another workload of the namespace and has no Ready pod. */
const causeThatIsDown = (fault: Fault, seen: Observations): WorkloadRef | undefined => {
  const { party, probability = 0 } = fault.disturbance?.suspects[0] ?? {};
  const suspect = party?.workload;
  if (suspect?.namespace !== namespaceOf(fault) || suspect.uid === workloadUidOf(fault))
    return undefined;
  const isDown =
    probability >= MIN_CAUSE_PROBABILITY &&
    seen.podsOf(suspect.uid).every(({ facts }) => !facts.ready || facts.deleting);
  return isDown ? suspect : undefined;
};

/** Says where the Incident of a fault is opened, and how long to wait for a better place. */
const openingOf = (unordered: Fault, seen: Observations): Opening & { readonly waitMs: number } => {
  const isAtFailingCaller = (symptom: Evidence): boolean =>
    !isReportedByCallers(symptom) && symptom.subject.pod.namespace === namespaceOf(unordered);
  // If a caller may be at fault, the Incident is opened where requests are known to fail.
  const fault = mayBeCausedByCaller(unordered)
    ? withFirstSymptom(unordered, isAtFailingCaller)
    : unordered;
  const downCause = causeThatIsDown(fault, seen);
  return downCause
    ? { ...fault, cause: downCause, waitMs: 0 }
    : { ...fault, waitMs: waitForCauseMs(fault, seen) };
};

/** The fallback for a refused Incident: each other affected namespace that has no Incident for the fault gets its own. */
const openingsInOtherNamespaces = (
  { disturbance, symptoms }: Fault,
  { incidents }: Observations,
): readonly Opening[] => {
  const reportedUids = incidents
    .filter((each) => isUnresolved(each) && !isLeak(each))
    .map(subjectOf);
  // The first group is the namespace of the first symptom, which has refused the Incident. Skip it.
  const [, ...otherNamespaces] = Map.groupBy(
    symptoms,
    ({ subject }) => subject.pod.namespace,
  ).values();
  return otherNamespaces
    .filter((local) => !local.some((each) => reportedUids.includes(subjectKey(each))))
    .map((local) => ({ disturbance, symptoms: local as [Evidence, ...Evidence[]] }));
};

/**
 * Returns whether the opening waits for logs or CPU time, so that the first notification can name the cause. The wait
 * is short: logs are pending for a few seconds at most, and CPU time for a scrape or two.
 */
const awaitsClues = (fault: Fault, { seen, awaitsCpu }: OpeningInput): boolean => {
  const { isPending, checked, isInStorm } = seen.around.investigationOf(workloadUidOf(fault));
  const readsLogs = checked.some(({ what, result }) => what === 'Logs' && result !== 'Disabled');
  // In a storm, the settings show which faults are one.
  return (isPending && (readsLogs || isInStorm === true)) || awaitsCpu(fault);
};

/** Returns whether an Incident lists a symptom of a fault as firing, although its cause no longer explains the fault. */
const handsOver = (cause: CauseLifetime, fault: Fault, follows: readonly Incident[]): boolean => {
  const { incident, endedMs, listed } = cause;
  const isNoLongerExplained =
    follows.includes(incident) ||
    (!isLeak(incident) && (outlasts(fault, endedMs) || isUnexplained(fault)));
  const keys = fault.symptoms.map(problemKey);
  return (
    isNoLongerExplained &&
    listed.some((each) => each.state === 'Firing' && keys.includes(problemKey(each)))
  );
};

/** Explained faults come first, and unexplained faults that only callers report come last. */
const vaguenessOf = (fault: Fault): number => {
  if (!isUnexplained(fault)) return 0;
  return fault.symptoms.every(isReportedByCallers) ? 2 : 1;
};

/** Returns the Incidents to open in this pass, and the waits that the next pass starts from. */
export const planOpenings = (faults: readonly Fault[], input: OpeningInput) => {
  const { seen, causes, waitingBefore } = input;
  const { monoMs } = seen;
  // A fault inherits the longest wait of its symptoms. The result is never later than now, so a fault that was not due
  // before becomes due now.
  const earliest = ({ symptoms }: Fault, time: keyof Wait): MonoMs =>
    Math.min(
      monoMs,
      ...symptoms.map((each) => waitingBefore.get(problemKey(each))?.[time] ?? monoMs),
    );
  const ordered = faults.toSorted(
    (a, b) => vaguenessOf(a) - vaguenessOf(b) || earliest(a, 'seenMs') - earliest(b, 'seenMs'),
  );

  // Work out where and when the Incident of each fault is due.
  const scheduled = ordered.map((fault) => {
    const localCauses = causes.filter(
      ({ incident }) => incident.metadata.namespace === namespaceOf(fault),
    );
    const follows = localCauses
      .filter((cause) => succeeds(fault, cause, seen))
      .map(({ incident }) => incident);
    const { waitMs, ...opening } = { ...openingOf(fault, seen), follows };

    const seenMs = earliest(fault, 'seenMs');
    // A symptom that an earlier Incident has listed all along has had its wait, and must not drop out of sight.
    const isHandedOver = localCauses.some((cause) => handsOver(cause, fault, follows));
    const dueMs = isHandedOver || monoMs - seenMs >= waitMs ? earliest(fault, 'dueMs') : Infinity;
    return { fault, opening, seenMs, dueMs };
  });

  // Open those that are due, and remember all waits for the next pass.
  const openings: Opening[] = [];
  const waiting = new Map<string, Wait>();
  const busyNamespaces = new Set<string>();
  // Unexplained faults of one namespace open one after the other, because each may join the Incident of an earlier one.
  const mustQueue = (fault: Fault): boolean =>
    isUnexplained(fault) && busyNamespaces.has(namespaceOf(fault));

  for (const { fault, opening, seenMs, dueMs } of scheduled) {
    for (const symptom of fault.symptoms) waiting.set(problemKey(symptom), { seenMs, dueMs });

    // No Incident yet while clues are being read, and none for harm that has stopped. The wait is recorded all the
    // same.
    if (awaitsClues(fault, input) || isFading(fault.symptoms)) continue;
    // A fault that has long been due no longer queues, and its other namespaces get Incidents too.
    if (monoMs - dueMs >= REFUSED_AFTER_MS)
      openings.push(opening, ...openingsInOtherNamespaces(opening, seen));
    else if (monoMs >= dueMs && !mustQueue(fault)) openings.push(opening);
    // Even a fault that is still waiting makes later ones queue, since it may get the Incident that they join.
    if (!isLeaking(fault)) busyNamespaces.add(namespaceOf(fault));
  }
  return { openings, waiting };
};
