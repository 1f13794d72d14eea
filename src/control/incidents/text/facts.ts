// SPDX-License-Identifier: Apache-2.0

import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident, IncidentStatus, Violation } from '../../../api/incident.ts';
import { REQUEST_CAUSES } from '../../../api/incident.ts';
import { isNearLimit } from '../../../base/domain/evidence/room.ts';

/** What the text about an Incident is written from. */
export interface IncidentFacts {
  readonly metadata: Pick<Incident['metadata'], 'name' | 'namespace'>;
  readonly spec: (Incident | Violation)['spec'];
  readonly status: IncidentStatus;
  /** Its HealingActions, oldest first. Old ones may have been deleted. */
  readonly actions: readonly HealingAction[];
}

/**
 * Collects the facts of an Incident, which may not have a status yet. It picks its own from the given HealingActions,
 * including those that it took over from a merged Incident.
 */
export const factsOf = (
  { metadata, spec, status }: Incident | Violation,
  actions: readonly HealingAction[],
): IncidentFacts => ({
  metadata,
  spec,
  status: status ?? { state: 'Open', openedAt: metadata.creationTimestamp },
  actions: actions
    .filter(
      (each) =>
        each.metadata.namespace === metadata.namespace &&
        (each.spec.incidentRef.name === metadata.name ||
          status?.actions?.includes(each.metadata.name)),
    )
    .sort((a, b) => a.metadata.creationTimestamp.localeCompare(b.metadata.creationTimestamp)),
});

/** For the texts, a contradiction is a doubt like any other. Decisions must not get the result. */
export const asShown = (facts: IncidentFacts): IncidentFacts => {
  const { diagnosis } = facts.status;
  if (diagnosis?.contradiction === undefined) return facts;
  const doubt = diagnosis.doubt ?? diagnosis.contradiction;
  return { ...facts, status: { ...facts.status, diagnosis: { ...diagnosis, doubt } } };
};

/** The detector that opened an Incident, or its counterpart for an invariant. */
export const detectorOf = ({ spec }: Pick<IncidentFacts, 'spec'>): string =>
  'detector' in spec ? spec.detector : 'InvariantViolated';

/** Returns whether an Incident is about the memory of a container. */
export const isLeak = (facts: Pick<IncidentFacts, 'spec'>): boolean =>
  detectorOf(facts) === 'MemoryLeak';

/** Returns whether that memory has only neared its limit. That is no leak even after a kill: the limit may be too low. */
export const isOnlyNearLimit = ({
  status,
}: {
  readonly status?: IncidentStatus | undefined;
}): boolean => isNearLimit(status?.evidence?.[0]);

/** Returns the pod and container in which the problem shows now; `undefined` if it is not about pods. */
export const placeOf = ({
  spec: { subject },
  status,
}: Pick<IncidentFacts, 'spec'> & {
  readonly status?: IncidentStatus | undefined;
}): IncidentStatus['current'] => {
  if (status?.current !== undefined || !('pod' in subject)) return status?.current;
  const { pod, container = '', restartCount = 0 } = subject;
  return pod && { pod, container, restartCount };
};

/** Returns whether a trigger opened an Incident, for a container or a workload. */
export const isOpenedByTrigger = (incident: Pick<IncidentFacts, 'spec'>): incident is Incident =>
  !['invariantRef', 'groupRef', 'holdRef', 'objectRef'].some((field) => field in incident.spec);

/** Returns the object whose fault explains an outage. The diagnosis has more to say about a lost node. */
export const causingObject = ({ outage }: Pick<IncidentStatus, 'outage'>) =>
  outage?.reason === 'NodeLost' ? undefined : outage?.causedBy;

/** Returns the outage of an Incident while it is the confirmed cause. */
export const causingOutage = ({ outage, diagnosis }: IncidentStatus) => {
  const { cause, doubt } = diagnosis ?? {};
  const isCause =
    doubt === undefined &&
    outage?.workload === cause?.name &&
    ['Unavailable', 'Memory', 'Crash'].includes(cause?.kind ?? '') &&
    (cause?.kind === 'Crash') === ['Crashing', 'KilledByProbe'].includes(outage?.reason ?? '');
  return isCause || causingObject({ outage }) ? outage : undefined;
};

/** Returns whether the root cause is in the workload of the Incident itself. */
export const isOwnFault = ({ spec, status }: Pick<IncidentFacts, 'spec' | 'status'>): boolean =>
  status.diagnosis?.cause?.workloadUid === spec.subject.workload.uid;

/** Returns whether the cause is a crash loop that `occurrences` counts. The evidence has the count of its own time. */
export const isCountedCrash = (facts: Pick<IncidentFacts, 'spec' | 'status'>): boolean =>
  causingObject(facts.status) === undefined &&
  isOwnFault(facts) &&
  detectorOf(facts) === 'CrashLoop' &&
  facts.status.diagnosis?.cause?.kind === 'Crash';

/** Some Incidents exist only to send an approval request to receivers. They report no failure. */
export const isFailure = (incident: Incident | Violation): boolean =>
  !Object.values<string>(REQUEST_CAUSES).includes(detectorOf(incident));
