// SPDX-License-Identifier: Apache-2.0
/**
 * Places the *alerts*: what fires for triggers with `reportOnly`, from Alertmanager or about a volume. An alert may fire
 * for weeks, and would then hide the onset of every fault. So it takes no part in a diagnosis, and keeps no other
 * Incident open: it joins the Incident of its workload, and opens one only where there is none. Pure.
 */

import type { Incident } from '../../../../api/incident.ts';
import { ALERT } from '../../../../base/domain/evidence/alert.ts';
import {
  beganAtMs,
  type Evidence,
  isReportOnly,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { suspectAt } from '../causes/surroundings.ts';
import { closedAtMs, RECOVERY_LAG_MS } from '../faults/cases.ts';
import { isLeak, problemKey, subjectOf } from '../faults/problems.ts';
import type { Fault } from '../model.ts';
import type { Observations } from './observations.ts';

/** Returns whether an Incident is about a workload, as its subject, its cause or a victim. */
const involves = (incident: Incident, { subject }: Evidence): boolean => {
  const { diagnosis, problems = [] } = incident.status ?? {};
  const named = [diagnosis?.cause, ...(diagnosis?.chain ?? []), ...problems];
  return (
    incident.metadata.namespace === subject.pod.namespace &&
    [subjectOf(incident), ...named.map((each) => each?.workloadUid)].includes(subject.workload?.uid)
  );
};

/** Finds the Incident that an alert belongs to. That may be resolved, since Alertmanager's alerts often outlast their fault. */
const hostOf = (alert: Evidence, seen: Observations): Incident | undefined => {
  const hosts = seen.incidents.filter(
    (each) =>
      involves(each, alert) &&
      !seen.isOnlyReported(each) &&
      // A leak lasts for days, and explains no alert in the meantime.
      !isLeak(each) &&
      (isUnresolved(each) ||
        (alert.detector === ALERT && beganAtMs(alert) <= closedAtMs(each) + RECOVERY_LAG_MS)),
  );
  return hosts.find(isUnresolved) ?? hosts[0];
};

/** A volume is its own cause. An alert of Alertmanager names none. */
const causeOf = (alert: Evidence): Fault['disturbance'] => {
  const { detector, subject, observed, summary } = alert;
  if (detector === ALERT || !subject.workload) return null;
  const suspect = suspectAt(subject.workload, 'Volume', 1, observed?.fact ?? summary);
  return { onsetMs: beganAtMs(alert), suspects: [suspect], doubt: null, victims: [] };
};

/** Makes a fault of the alerts of each workload that has no other Incident. */
export const loneAlerts = (seen: Observations): readonly Fault[] =>
  [
    ...Map.groupBy(
      seen.alerts.filter((each) => hostOf(each, seen) === undefined),
      problemKey,
    ).values(),
  ].map((symptoms) => ({
    disturbance: symptoms[0] ? causeOf(symptoms[0]) : null,
    symptoms: symptoms as [Evidence, ...Evidence[]],
  }));

/** Returns whether a fault is an alert, and its workload has a symptom that is about to get an Incident. */
export const awaitsHost = ({ symptoms: [first] }: Fault, seen: Observations): boolean =>
  isReportOnly(first) && seen.firing.some((each) => subjectKey(each) === subjectKey(first));

/** Returns the alerts that an Incident lists, and for the Incident of an alert the one that it is merged into. */
export const alertsIn = (incident: Incident, seen: Observations) => {
  if (!seen.isOnlyReported(incident))
    return { alerts: seen.alerts.filter((each) => hostOf(each, seen) === incident) };
  const own = seen.alerts.find(
    (each) => each.detector === incident.spec.detector && involves(incident, each),
  );
  return { duplicateOf: own && hostOf(own, seen) };
};
