// SPDX-License-Identifier: Apache-2.0
/**
 * The step of pass.ts that matches the faults of one pass with the Incidents about workloads. It gives each fault to an
 * open Incident by the first rule of rules.ts that fits, decides when the others get a new one, and works out how each
 * unresolved Incident stands. It writes nothing. Pure.
 */

import type { Incident, Violation } from '../../../../api/incident.ts';
import { blamesBackend } from '../../../../base/domain/diagnosis/cause.ts';
import { SURE } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isTotal } from '../../../../base/domain/evidence/outage.ts';
import type { MonoMs, UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { outlastsDeploy } from '../causes/after-deploy.ts';
import {
  closedAtMs,
  isAtCause,
  isFinding,
  isLeaking,
  isUnexplained,
  mayBeOfCaller,
  namespaceOf,
  RECOVERY_LAG_MS,
  workloadUidOf,
} from '../faults/cases.ts';
import { awaitsInstallation } from '../faults/installation.ts';
import { hasOwnReason, isNodeLoss } from '../faults/outages.ts';
import {
  isBeingConfirmed,
  isFading,
  isLeak,
  problemKey,
  subjectOf,
  symptomKey,
} from '../faults/problems.ts';
import type { Fault, IncidentCase, Opening } from '../model.ts';
import { type CauseLifetime, causeKey, lifetimeOf } from './cause-lifetime.ts';
import { outlasts, succeeds } from './expiry.ts';
import { type Explanation, explain, explainByItself, type RecentFinding } from './explain.ts';
import type { Observations } from './observations.ts';
import { bySuitability } from './rules.ts';
import { type Update, update } from './update.ts';

/** A symptom often fires before its root cause. After this wait the Incident is opened for the affected workload. */
const GRACE_MS = 20_000;
/** Pods are scraped at different moments, so with a scrape each minute a cause may fire this long after its victim. */
const CONFIRMATION_MS = 80_000;

/** Rare scrapes raise an alarm late. Failures that have lasted this long must not wait much longer for their Incident. */
const OVERDUE_MS = 100_000;

/** What one pass leaves for the next. A new leader starts without it. */
export interface Memory {
  /** When each problem without an Incident was first seen, and when one was first due. */
  readonly waiting: ReadonlyMap<string, { readonly seenMs: MonoMs; readonly dueMs: MonoMs }>;
  /** The concurrency findings of the last minutes, whose victims may still be recovering. */
  readonly findings: readonly RecentFinding[];
  /** `CauseLifetime.observedMs`, by {@link causeKey}. */
  readonly observed: ReadonlyMap<string, UnixMs>;
}

export const NO_MEMORY: Memory = { waiting: new Map(), findings: [], observed: new Map() };

interface ReconcileInput {
  readonly faults: readonly Fault[];
  readonly seen: Observations;
  readonly memory: Memory;
  /** Returns whether the next sample of CPU time may show the cause of a fault. */
  readonly awaitsCpu: (fault: Fault) => boolean;
}

export interface Reconciled {
  /** The case of each firing symptom, by {@link symptomKey}. */
  readonly cases: ReadonlyMap<string, IncidentCase>;
  /** The cases that each Incident explains. Those under `null` have no Incident yet. */
  readonly members: ReadonlyMap<Incident | Violation | null, readonly IncidentCase[]>;
  readonly openings: readonly Opening[];
  /** One for each unresolved Incident. */
  readonly updates: readonly Update[];
  readonly memory: Memory;
}

const withFirst = (fault: Fault, isFirst: (each: Evidence) => boolean): Fault => {
  const first = fault.symptoms.find(isFirst) ?? fault.symptoms[0];
  return { ...fault, symptoms: [first, ...fault.symptoms.filter((each) => each !== first)] };
};

const caseOf = (fault: Fault, explanation: Explanation): IncidentCase & Explanation => {
  const uid = explanation.incident && subjectOf(explanation.incident);
  return { ...withFirst(fault, (each) => subjectKey(each) === uid), ...explanation };
};

const explainAll = (faults: readonly Fault[], seen: Observations, memory: Memory) => {
  const { nowMs } = seen;
  const isRecent = (each: Incident | Violation): boolean =>
    nowMs - closedAtMs(each) < RECOVERY_LAG_MS;
  const ofBackends = faults.flatMap(({ disturbance }) =>
    disturbance && blamesBackend(disturbance.check) ? disturbance : [],
  );
  const checked = { ...seen, disturbances: [...seen.disturbances, ...ofBackends] };
  const causes = seen.incidents
    .filter((each) => isUnresolved(each) || isRecent(each))
    .map(seen.trackedOf)
    .map((each) => lifetimeOf(each, checked, memory.observed.get(causeKey(each))));
  const groups = seen.groups.filter(isRecent).sort((a, b) => closedAtMs(b) - closedAtMs(a));

  const present = faults.filter(isFinding).flatMap((fault) => {
    const { incident, ...finding } = caseOf(fault, explainByItself(fault, seen));
    return incident ? { ...finding, incident, seenMs: nowMs } : [];
  });
  const uids = new Set(present.map(({ incident }) => incident.metadata.uid));
  const findings = memory.findings
    .filter(
      (each) => nowMs - each.seenMs < RECOVERY_LAG_MS && !uids.has(each.incident.metadata.uid),
    )
    .concat(present);
  const ofIncidents = causes.toSorted(
    (a, b) =>
      Number(isUnresolved(b.incident)) - Number(isUnresolved(a.incident)) || bySuitability(a, b),
  );
  const cases = faults.map((fault) =>
    caseOf(
      fault,
      isFinding(fault) || isLeaking(fault)
        ? explainByItself(fault, seen)
        : explain(fault, { groups, findings, ofIncidents }, seen),
    ),
  );
  return { cases, causes, findings };
};

/** The first scrape of a new pod shows no rate yet, so its callers fail visibly before it does. */
const mayFire = (each: Evidence): boolean =>
  isBeingConfirmed(each) ||
  (each.detector === 'RolloutRegression' && each.classification === 'unknown');

/** An onset is the start of a batch, so the failures began half a batch later on average. */
const isOverdue = ({ symptoms }: Fault, { nowMs }: Observations): boolean =>
  symptoms.some(
    (each) =>
      each.symptom?.failingMs !== undefined &&
      nowMs - beganAtMs(each) - each.sampleIntervalMs / 2 >= OVERDUE_MS,
  );

/** An outage is reported before the analysis has seen it in the calls, and until then a caller looks like the cause. */
const beganWithOutage = (fault: Fault, seen: Observations): boolean =>
  fault.symptoms[0].detector === 'ErrorRate' &&
  !isOverdue(fault, seen) &&
  seen.firing.some(
    (each) =>
      each.outage !== undefined &&
      isTotal(each.outage) &&
      each.subject.pod.namespace === namespaceOf(fault) &&
      !fault.symptoms.includes(each) &&
      Math.abs(beganAtMs(each) - beganAtMs(fault.symptoms[0])) <= RECOVERY_LAG_MS,
  );

const waitForCauseMs = (fault: Fault, isVague: boolean, seen: Observations): number => {
  const [uid, cause] = [workloadUidOf(fault), fault.disturbance?.suspects[0].party.workload?.uid];
  const awaited = seen
    .evidenceIn(namespaceOf(fault))
    .filter(mayFire)
    .filter((each) => subjectKey(each) !== uid && (isVague || subjectKey(each) === cause));
  // A bad release gets an Incident of its own, so its victim's would be a second page.
  if (isOverdue(fault, seen) && awaited.every(({ detector }) => detector !== 'RolloutRegression'))
    return awaited.length > 0 || cause !== uid ? GRACE_MS : 0;
  if (awaited.length > 0) return CONFIRMATION_MS;
  return outlastsDeploy(fault, seen.around) ? 0 : GRACE_MS;
};

/** Says where the Incident of a fault is opened, and how long to wait for a better place. */
const openingOf = (unordered: Fault, seen: Observations): Opening & { readonly waitMs: number } => {
  const namespace = namespaceOf(unordered);
  // If a caller may be at fault, it is opened where requests are known to fail.
  const fault = mayBeOfCaller(unordered)
    ? withFirst(
        unordered,
        (each) => !isReportedByCallers(each) && each.subject.pod.namespace === namespace,
      )
    : unordered;
  const { party, probability = 0 } = fault.disturbance?.suspects[0] ?? {};
  const [cause, uid] = [party?.workload, workloadUidOf(fault)];
  const isDown =
    cause?.namespace === namespace &&
    cause.uid !== uid &&
    probability >= SURE &&
    seen.podsOf(cause.uid).every(({ facts }) => !facts.ready || facts.deleting);
  if (isDown) return { ...fault, cause, waitMs: 0 };
  const isVague = isUnexplained(fault) || mayBeOfCaller(fault);
  const { outage } = fault.symptoms[0];
  // No other workload can explain it.
  if (
    outage &&
    isTotal(outage) &&
    !outage.doubt &&
    hasOwnReason(fault) &&
    !isNodeLoss(fault.symptoms[0])
  )
    return { ...fault, waitMs: 0 };
  if (isAtCause(fault) && !isVague)
    return { ...fault, waitMs: beganWithOutage(fault, seen) ? GRACE_MS : 0 };
  return { ...fault, waitMs: waitForCauseMs(fault, isVague, seen) };
};

/** If the namespace of the root cause refuses the Incident, as a quota may, each affected namespace gets its own. */
const elsewhere = (
  { disturbance, symptoms }: Fault,
  { incidents }: Observations,
): readonly Opening[] => {
  const reported = incidents.filter((each) => isUnresolved(each) && !isLeak(each)).map(subjectOf);
  return [...Map.groupBy(symptoms, ({ subject }) => subject.pod.namespace).values()]
    .filter((own, at) => at > 0 && !own.some((each) => reported.includes(subjectKey(each))))
    .map((own) => ({ disturbance, symptoms: own as [Evidence, ...Evidence[]] }));
};

/** The first notification should name the cause. Logs are pending for a few seconds at most, and CPU time for a scrape or two. */
const awaitsClues = (fault: Fault, { seen: { around }, awaitsCpu }: ReconcileInput): boolean => {
  const { isPending, checked } = around.investigationOf(workloadUidOf(fault));
  const readsLogs = checked.some(({ what, result }) => what === 'Logs' && result !== 'Disabled');
  return (isPending && readsLogs) || awaitsCpu(fault);
};

const open = (
  faults: readonly Fault[],
  causes: readonly CauseLifetime[],
  input: ReconcileInput,
) => {
  const { seen } = input;
  const before = input.memory.waiting;
  const { monoMs } = seen;
  const earliest = ({ symptoms }: Fault, time: 'seenMs' | 'dueMs'): MonoMs =>
    Math.min(monoMs, ...symptoms.map((each) => before.get(problemKey(each))?.[time] ?? monoMs));
  const rank = (fault: Fault): number =>
    isUnexplained(fault) ? 1 + Number(fault.symptoms.every(isReportedByCallers)) : 0;
  const waiting = new Map<string, { seenMs: MonoMs; dueMs: MonoMs }>();
  const [openings, busy] = [[] as Opening[], new Set<string>()];
  // Unexplained faults open last, and one after the other, because each may join an earlier one.
  const isNext = (fault: Fault): boolean => rank(fault) === 0 || !busy.has(namespaceOf(fault));
  for (const fault of faults.toSorted(
    (a, b) => rank(a) - rank(b) || earliest(a, 'seenMs') - earliest(b, 'seenMs'),
  )) {
    const local = causes.filter(
      ({ incident }) => incident.metadata.namespace === namespaceOf(fault),
    );
    const follows = local
      .filter((each) => succeeds(fault, each, seen))
      .map(({ incident }) => incident);
    const { waitMs, ...opening } = { ...openingOf(fault, seen), follows };
    const seenMs = earliest(fault, 'seenMs');
    // What an earlier Incident has reported all along has had its wait, and must not drop out of sight.
    const isHandedOver = local
      .filter(
        ({ incident, endedMs }) =>
          follows.includes(incident) ||
          (!isLeak(incident) && (outlasts(fault, endedMs) || isUnexplained(fault))),
      )
      .flatMap(({ listed }) => listed)
      .some(
        (each) => each.state === 'Firing' && problemKey(each) === problemKey(fault.symptoms[0]),
      );
    const dueMs = isHandedOver || monoMs - seenMs >= waitMs ? earliest(fault, 'dueMs') : Infinity;
    for (const each of fault.symptoms) waiting.set(problemKey(each), { seenMs, dueMs });
    if ([isFading(fault.symptoms), awaitsClues(fault, input)].includes(true)) continue;
    if (monoMs - dueMs >= 2 * GRACE_MS) openings.push(opening, ...elsewhere(opening, seen));
    else if (monoMs >= dueMs && isNext(fault)) openings.push(opening);
    if (!isLeaking(fault)) busy.add(namespaceOf(fault));
  }
  return { openings, waiting };
};

export const reconcile = (input: ReconcileInput): Reconciled => {
  const { faults, seen, memory } = input;
  const { cases: all, causes, findings } = explainAll(faults, seen, memory);
  const unresolved = causes.filter(({ incident }) => isUnresolved(incident));
  const cases = new Map(
    all.flatMap((fault) => fault.symptoms.map((each) => [symptomKey(each), fault] as const)),
  );
  const members = Map.groupBy(all, (fault) => fault.causedBy ?? fault.incident);
  const unreported = (members.get(null) ?? []).filter((each) => !awaitsInstallation(each, seen));
  const { openings, waiting } = open(unreported, unresolved, input);
  const byWorkload = Map.groupBy(seen.firing, subjectKey);
  const casesAt = (uid: string) =>
    (byWorkload.get(uid) ?? []).flatMap((each) => cases.get(symptomKey(each)) ?? []);
  const updates = unresolved.map((each) =>
    update(
      each,
      members.get(each.incident)?.filter(({ incident }) => incident) ?? [],
      { cases, casesAt },
      seen,
    ),
  );
  const observed = new Map(causes.map((each) => [causeKey(each), each.observedMs]));
  return { cases, members, openings, updates, memory: { waiting, findings, observed } };
};
