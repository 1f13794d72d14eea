// SPDX-License-Identifier: Apache-2.0
/** Builds `status.alerts`: the alerts that have fired for the workloads of an Incident, and got no Incident of their own. */

import type { Incident } from '../../../api/incident.ts';
import { MAX_ALERTS } from '../../../api/incident-alerts.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';

/** An alert stays listed after it has ended. */
export const alertsStatus = ({ status }: Incident, firing: readonly Evidence[] = []) => {
  const rows = firing.flatMap(({ subject, symptom }) =>
    (symptom?.alerts ?? [])
      .filter(({ state }) => state === 'Firing')
      .map(({ name }) => ({ name, workload: subject.workload?.name ?? subject.pod.name })),
  );
  const all = [...(status?.alerts ?? []), ...rows];
  const alerts = [...new Map(all.map((row) => [`${row.workload} ${row.name}`, row])).values()];
  return alerts.length > 0 && { alerts: alerts.slice(0, MAX_ALERTS) };
};
