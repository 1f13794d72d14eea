// SPDX-License-Identifier: Apache-2.0
/**
 * Places the alerts of triggers with `reportOnly`. Such an alert fires minutes after its fault began, may fire for
 * weeks, and has called someone already. So it takes no part in a diagnosis, and keeps no other Incident open: it is
 * listed in the Incident of its workload, and opens one only where there is none. Pure.
 */

import type { Incident } from '../../../../api/incident.ts';
import {
  beganAtMs,
  type Evidence,
  isReportOnly,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { closedAtMs, RECOVERY_LAG_MS } from '../faults/cases.ts';
import { isLeak, subjectOf } from '../faults/problems.ts';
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

/** Finds the Incident that an alert belongs to. That may be resolved: an alert often outlasts its fault. */
const hostOf = (alert: Evidence, seen: Observations): Incident | undefined => {
  const hosts = seen.incidents.filter(
    (each) =>
      involves(each, alert) &&
      !seen.isOnlyReported(each) &&
      // A leak lasts for days, and explains no alert in the meantime.
      !isLeak(each) &&
      beganAtMs(alert) <= closedAtMs(each) + RECOVERY_LAG_MS,
  );
  return hosts.find(isUnresolved) ?? hosts[0];
};

/** Makes a fault of the alerts of each workload that has no other Incident. */
export const loneAlerts = (seen: Observations): readonly Fault[] =>
  [
    ...Map.groupBy(
      seen.alerts.filter((each) => hostOf(each, seen) === undefined),
      subjectKey,
    ).values(),
  ].map((symptoms) => ({ disturbance: null, symptoms: symptoms as [Evidence, ...Evidence[]] }));

/** Returns whether a fault is an alert, and its workload has a symptom that is about to get an Incident. */
export const awaitsHost = ({ symptoms: [first] }: Fault, seen: Observations): boolean =>
  isReportOnly(first) && seen.firing.some((each) => subjectKey(each) === subjectKey(first));

/** Returns the alerts that an Incident lists, and for the Incident of an alert the one that it is merged into. */
export const alertsIn = (incident: Incident, seen: Observations) => {
  if (!seen.isOnlyReported(incident))
    return { alerts: seen.alerts.filter((each) => hostOf(each, seen) === incident) };
  const own = seen.alerts.find((each) => involves(incident, each));
  return { duplicateOf: own && hostOf(own, seen) };
};
