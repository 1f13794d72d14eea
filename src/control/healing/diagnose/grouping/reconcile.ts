// SPDX-License-Identifier: Apache-2.0
/**
 * Matches the faults of one pass with the Incidents about workloads. pass.ts calls `reconcile`, which writes nothing:
 *
 * 1. cause-lifetime.ts works out whether the cause of each recent Incident is still live.
 * 2. explain.ts gives each fault to the Incident that explains it, by the rules of rules.ts.
 * 3. openings.ts decides when the remaining faults get a new Incident.
 * 4. update.ts works out which problems each unresolved Incident has now, and whether it ends.
 */

import type { Incident, Violation } from '../../../../api/incident.ts';
import { blamesBackend } from '../../../../base/domain/diagnosis/cause.ts';
import { isReportOnly, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { awaitsRestart } from '../faults/backend-restart.ts';
import {
  closedAtMs,
  isFinding,
  isLeaking,
  RECOVERY_LAG_MS,
  withFirstSymptom,
} from '../faults/cases.ts';
import { awaitsInstallation } from '../faults/installation.ts';
import { subjectOf, symptomKey } from '../faults/problems.ts';
import type { Fault, IncidentCase, Opening } from '../model.ts';
import { type CauseLifetime, causeKey, lifetimeOf } from './cause-lifetime.ts';
import { type Explanation, explain, explainByItself, type RecentFinding } from './explain.ts';
import type { Observations } from './observations.ts';
import { planOpenings, type Waiting } from './openings.ts';
import { bySuitability } from './pair.ts';
import { alertsIn, awaitsHost, loneAlerts } from './reported-alerts.ts';
import { type Update, update } from './update.ts';

/** What one pass leaves for the next. A new leader starts without it. */
export interface Memory {
  /** How long each problem without an Incident has waited for one. */
  readonly waiting: Waiting;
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

/** Joins a fault with its Incident, and puts the symptom of that Incident's workload first. */
const caseOf = (fault: Fault, explanation: Explanation): IncidentCase & Explanation => {
  const uid = explanation.incident && subjectOf(explanation.incident);
  return { ...withFirstSymptom(fault, (each) => subjectKey(each) === uid), ...explanation };
};

/** An Incident that was closed moments ago still explains the victims that are recovering. */
const isOpenOrJustClosed = (incident: Incident | Violation, { nowMs }: Observations): boolean =>
  nowMs - closedAtMs(incident) < RECOVERY_LAG_MS;

const causesOfIncidents = ({ faults, seen, memory }: ReconcileInput): readonly CauseLifetime[] => {
  // The ranking does not name the backends that the checks have blamed, but those causes are observed too.
  const blamedBackends = faults.flatMap(({ disturbance }) =>
    disturbance && blamesBackend(disturbance.check) ? disturbance : [],
  );
  const withBackends = { ...seen, disturbances: [...seen.disturbances, ...blamedBackends] };
  return seen.incidents
    .filter((each) => isUnresolved(each) || isOpenOrJustClosed(each, seen))
    .map(seen.trackedOf)
    .map((each) => lifetimeOf(each, withBackends, memory.observed.get(causeKey(each))));
};

/** Lists the concurrency findings that have an Incident, and fire now or have fired in the last minutes. */
const recentFindings = ({ faults, seen, memory }: ReconcileInput): readonly RecentFinding[] => {
  const { nowMs } = seen;
  const firing = faults.filter(isFinding).flatMap((fault) => {
    const { incident, ...finding } = caseOf(fault, explainByItself(fault, seen));
    return incident ? { ...finding, incident, seenMs: nowMs } : [];
  });
  const firingUids = new Set(firing.map(({ incident }) => incident.metadata.uid));
  const ended = memory.findings.filter(
    ({ seenMs, incident }) =>
      nowMs - seenMs < RECOVERY_LAG_MS && !firingUids.has(incident.metadata.uid),
  );
  return [...ended, ...firing];
};

const unresolvedFirst = (a: CauseLifetime, b: CauseLifetime): number =>
  Number(isUnresolved(b.incident)) - Number(isUnresolved(a.incident));

const explainAll = (
  { faults, seen }: ReconcileInput,
  causes: readonly CauseLifetime[],
  findings: readonly RecentFinding[],
): readonly IncidentCase[] => {
  // explain.ts takes the first cause that fits, so these orders decide: open before closed, then the most recently
  // closed group, or the most suitable Incident.
  const groups = seen.groups
    .filter((each) => isOpenOrJustClosed(each, seen))
    .sort((a, b) => closedAtMs(b) - closedAtMs(a));
  const ofIncidents = causes
    .filter(({ incident }) => !seen.isOnlyReported(incident))
    .toSorted((a, b) => unresolvedFirst(a, b) || bySuitability(a, b));
  return faults.map((fault) => {
    if (isFinding(fault) || isLeaking(fault) || isReportOnly(fault.symptoms[0]))
      return caseOf(fault, explainByItself(fault, seen));
    return caseOf(fault, explain(fault, { groups, findings, ofIncidents }, seen));
  });
};

export const reconcile = (input: ReconcileInput): Reconciled => {
  const { seen, memory, awaitsCpu } = input;
  const causes = causesOfIncidents(input);
  const openCauses = causes.filter(({ incident }) => isUnresolved(incident));
  const findings = recentFindings(input);

  const lone = loneAlerts(seen);
  const allCases = explainAll({ ...input, faults: [...input.faults, ...lone] }, causes, findings);
  const cases = new Map(
    allCases.flatMap((each) =>
      each.symptoms.map((symptom) => [symptomKey(symptom), each] as const),
    ),
  );
  const members = Map.groupBy(allCases, (each) => each.causedBy ?? each.incident);

  const unreported = (members.get(null) ?? []).filter(
    (each) =>
      !awaitsHost(each, seen) &&
      !awaitsInstallation(each, seen) &&
      !awaitsRestart(each, seen.around),
  );
  const { openings, waiting } = planOpenings(unreported, {
    seen,
    causes: openCauses,
    waitingBefore: memory.waiting,
    awaitsCpu,
  });

  const symptomsByWorkload = Map.groupBy(seen.firing, subjectKey);
  const casesAt = (uid: string) =>
    (symptomsByWorkload.get(uid) ?? []).flatMap((each) => cases.get(symptomKey(each)) ?? []);
  const updates = openCauses.map((cause) => {
    // The victims of a deadlock are among the members of its Incident, but only through `causedBy`, with no `incident`.
    // They are not its own cases, so they are left out.
    const ownCases = members.get(cause.incident)?.filter(({ incident }) => incident) ?? [];
    return {
      ...update(cause, ownCases, { cases, casesAt }, seen),
      ...alertsIn(cause.incident, seen),
    };
  });

  const observed = new Map(causes.map((each) => [causeKey(each), each.observedMs]));
  return { cases, members, openings, updates, memory: { waiting, findings, observed } };
};
