// SPDX-License-Identifier: Apache-2.0
/** A receiver that is paged for a fault of the platform is not paged again for each of its victims. Pure. */

import { isAtLeast } from '../../base/domain/diagnosis/impact-level.ts';
import { PLATFORM } from '../../base/domain/evidence/platform.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { occurredAtMs } from '../incidents/occurrences.ts';
import { closedMs, type IncidentGroup, type TrackedIncident } from './problems.ts';
import { isRouted, type Routing } from './routing.ts';

/** The Incident of the cause opens at the same time. If it cannot, the victim pages after all. */
const OPENING_MS = 20_000;
/** The longest back-off of the kubelet. */
const RECOVERY_MS = 300_000;

/** Only Incidents of the operator's namespace count: a tenant must not silence another's page. */
export interface SharedCauses {
  readonly namespace: string;
  readonly incidents: readonly TrackedIncident[];
}

const explains = ({ spec, status }: TrackedIncident, victim: TrackedIncident): boolean => {
  const { causedBy } = victim.status.outage ?? {};
  const { kind, name } = spec.subject.workload;
  return (
    (causedBy?.shared === true && causedBy.kind === kind && causedBy.name === name) ||
    (status.platform?.workloads ?? []).some(
      ({ uid, role }) =>
        uid === victim.spec.subject.workload.uid && (role === 'Victim' || role === 'Backend'),
    )
  );
};

export const isPagedElsewhere = (
  { incidents }: IncidentGroup,
  shared: SharedCauses,
  routing: Routing,
  nowMs: UnixMs,
): boolean => {
  const pages = (level: Parameters<typeof isAtLeast>[0] = 'None'): boolean =>
    isAtLeast(level, 'Failing') &&
    isRouted(
      routing,
      { namespace: shared.namespace, cause: PLATFORM, harm: { level, isUnattended: true } },
      'Found',
    );
  const isCovered = (victim: TrackedIncident): boolean =>
    (victim.status.outage?.causedBy?.shared === true &&
      nowMs - occurredAtMs(victim) < OPENING_MS &&
      pages('Outage')) ||
    shared.incidents.some(
      (cause) =>
        nowMs - closedMs(cause) < RECOVERY_MS &&
        occurredAtMs(victim) < closedMs(cause) &&
        explains(cause, victim) &&
        pages(cause.status.platform?.impactLevel),
    );
  const open = incidents.filter(({ status }) => status.state !== 'Resolved');
  return open.length > 0 && open.every(isCovered);
};
