// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the Incident that explains a fault. reconcile.ts calls `explain` for each fault in each pass, and keeps no
 * explanation for the next pass. The candidates are, in this order: a failing quorum group, a deadlock, another Incident
 * that a rule of rules.ts links to the fault, and the Incident that the fault's workload already has.
 */

import type { Incident, Violation } from '../../../../api/incident.ts';
import { GROUP_TRIGGERS } from '../../../../api/quorum.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../../base/domain/diagnosis/fault.ts';
import { isConcurrencyDetector, isLasting } from '../../../../base/domain/evidence/deadlock.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
import { isNearLimit } from '../../../../base/domain/evidence/room.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { isReplicated } from '../../../incidents/text/replication.ts';
import { blockersOf, closedAtMs, isLeaking, namespaceOf, workloadUidOf } from '../faults/cases.ts';
import { hasOwnReason, isOutage } from '../faults/outages.ts';
import { isLeak, ongoingOf, openedFor, problemKey, subjectOf } from '../faults/problems.ts';
import { isAffected } from '../faults/tracked.ts';
import type { Fault, IncidentCase } from '../model.ts';
import type { CauseLifetime } from './cause-lifetime.ts';
import { outlasts, succeeds } from './expiry.ts';
import type { Observations } from './observations.ts';
import { isSameFault } from './pair.ts';
import { type GroupingRule, RULES } from './rules.ts';

/** Without a rule, the fault is unexplained and gets an Incident. */
export interface Explanation extends Pick<IncidentCase, 'incident' | 'causedBy'> {
  readonly rule?: 'Group' | 'Deadlock' | 'Own' | keyof typeof RULES;
}

/** A concurrency finding, and when it last fired. */
export interface RecentFinding extends Fault {
  readonly incident: Incident;
  readonly seenMs: UnixMs;
}

/** The causes that are live, or have only just ended. In each list, the first cause that fits is taken. */
export interface Causes {
  readonly groups: readonly Violation[];
  readonly findings: readonly RecentFinding[];
  readonly ofIncidents: readonly CauseLifetime[];
}

/** A group's fault is detected within this time, so a symptom that began earlier has another cause. */
const GROUP_DETECTION_MS = 120_000;
/** With these verdicts every request succeeds as fast as ever, and they can last for weeks. */
const HARMLESS_VERDICTS: readonly unknown[] = ['CannotFailOver', 'Lagging'];

/**
 * Returns whether a suspect is the quorum group of an Incident. Database spans identify no workload, only a host such as
 * `etcd`, `etcd-client.shop.svc` or `etcd-0.etcd`.
 */
const namesGroup = (
  suspect: Party,
  symptomNamespace: string,
  { metadata, spec, status }: Violation,
): boolean => {
  const group = spec.subject.workload;
  if (suspect.workload !== null) return suspect.workload.uid === group.uid;
  // Drop a leading pod name: `etcd-0.etcd` becomes `etcd`. What is left is `service` or `service.namespace.…`.
  const hostWithoutPod = suspect.name.replace(/^[^.]+-\d+\./, '');
  const [service = '', namespace = suspect.namespace ?? symptomNamespace] =
    hostWithoutPod.split('.');
  if (namespace !== metadata.namespace) return false;
  // Charts for Redis and Valkey name the StatefulSet `cache-node` or `cache-server`, and its Service `cache`.
  const matchesChartNaming =
    isReplicated(status?.quorum) &&
    service.replace(/-(headless|haproxy)$/, '') === group.name.replace(/-(node|server)$/, '');
  // The Service is named like the group, or has a suffix: `etcd` and `etcd-client` match `etcd`, but `etcd2` does not.
  return matchesChartNaming || `${service}-`.startsWith(`${group.name}-`);
};

/**
 * Returns whether the Incident of a quorum group explains a fault. The group must have a fault that harms requests, and
 * the symptoms must not be much older than its Incident.
 */
const isExplainedByGroup = (fault: Fault, incident: Violation): boolean => {
  const { spec, status } = incident;
  const isGroupFault = 'groupRef' in spec && GROUP_TRIGGERS.some(({ id }) => id === spec.detector);
  if (!isGroupFault || status === undefined || HARMLESS_VERDICTS.includes(status.quorum?.verdict))
    return false;
  const { disturbance, symptoms } = fault;
  const sinceMs = beganAtMs(symptoms[0]);
  if (sinceMs < Date.parse(status.openedAt) - GROUP_DETECTION_MS) return false;
  if (disturbance && namesGroup(disturbance.suspects[0].party, namespaceOf(fault), incident))
    return true;
  // The ranking stops naming the group before the symptoms end, so a known victim stays with the group.
  return !(disturbance && isSure(disturbance)) && isAffected(status, workloadUidOf(fault));
};

/** How the analysis classifies a workload that waits for another. */
const WAITING_FAULT_KINDS = [
  'Database',
  'PoolExhausted',
  'Silent',
  'Slow',
  'SlowQuery',
  'Unavailable',
];
/** A database that broke fewer deadlocks than this explains no symptom. They may be the effect of another fault. */
const MANY_DEADLOCKS = 10;
/** Repeated work explains only the symptoms that began within this time of it. */
const SLACK_MS = 90_000;

/**
 * Returns whether a concurrency finding adds enough load to hurt requests: a retry storm, a message that is delivered
 * again and again, or many database deadlocks. A fight between controllers is left out, because it can go on for weeks
 * and says nothing about the requests.
 */
const repeatsWork = ({ concurrency: [first] = [], measures }: Evidence): boolean =>
  first?.kind === 'RetryStorm' ||
  first?.kind === 'RepeatedMessage' ||
  (measures['databaseDeadlocks'] ?? 0) >= MANY_DEADLOCKS;

/**
 * Returns whether a concurrency finding, such as a deadlock, explains a fault. The waiting workloads then join the
 * finding's Incident, so that no other trigger restarts a pod that only waits.
 */
const isExplainedByDeadlock = (fault: Fault, { symptoms: findings }: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  const [finding] = findings;
  const { deadlock, concurrency } = finding;
  const beganTogether = Math.abs(beganAtMs(symptoms[0]) - beganAtMs(finding)) <= SLACK_MS;
  const canCauseSymptoms = isLasting(deadlock) || (repeatsWork(finding) && beganTogether);
  if (!canCauseSymptoms) return false;
  // No deadlock causes an outage such as a missing image.
  if (symptoms.every(isOutage) && hasOwnReason(fault)) return false;

  const stuckUids = [...findings.map(subjectKey), ...blockersOf(finding)];
  const waitingUids = isLasting(deadlock) ? deadlock.witnesses : [];
  const isInvolved = [...stuckUids, ...waitingUids].includes(workloadUidOf(fault));
  if (disturbance === null) return isInvolved;

  const [{ kind, party }] = disturbance.suspects;
  // A release that deadlocks is still rolled back for its errors.
  if (isSure(disturbance) && kind === 'Rollout') return false;
  // The ranking blames a stuck workload, so it agrees with the finding.
  if (stuckUids.includes(party.workload?.uid ?? '')) return true;
  // The ranking blames something else. The finding still explains a workload that it involves, if the ranking is unsure
  // or only sees that something waits.
  if (!isInvolved) return false;
  if (!isSure(disturbance)) return true;
  // A consumer also repeats a message while its database or a callee is down, which must stay the root cause.
  const isRedelivered = concurrency?.[0]?.kind === 'RepeatedMessage';
  return WAITING_FAULT_KINDS.includes(kind) && !isRedelivered;
};

/**
 * Finds the Incident of a leak or a concurrency finding, which no other Incident can explain. The Incident of a finding
 * is at a blocking workload, if a trigger fires there.
 */
export const explainByItself = (fault: Fault, seen: Observations): Explanation => {
  const [first] = fault.symptoms;
  const atBlockers = isLeaking(fault)
    ? [first]
    : fault.symptoms.filter((each) => blockersOf(first).includes(subjectKey(each)));
  for (const symptom of atBlockers.length > 0 ? atBlockers : fault.symptoms) {
    const opened = openedFor(seen.incidents, namespaceOf(fault), problemKey(symptom));
    const notSuperseded = opened.filter((each) => !seen.trackedOf(each).supersededBy);
    const incident = ongoingOf(notSuperseded, seen.actionsOf);
    if (incident) return { rule: 'Own', incident };
  }
  return { incident: null };
};

/**
 * Lists the causes that may explain a fault, for each scope that a rule can have. An Incident of another namespace is a
 * candidate only if the fault's first suspect is there, or if it names the fault's workload as a victim. Left out are
 * concurrency findings, which `explain` has tried already, and causes that the fault came after.
 */
const candidatesFor = (
  fault: Fault,
  causes: readonly CauseLifetime[],
  seen: Observations,
): Record<GroupingRule['among'], readonly CauseLifetime[]> => {
  // Compare namespaces and not uids: an Incident that was copied to another namespace keeps the uid of the original
  // workload.
  const isLocal = ({ incident }: CauseLifetime): boolean =>
    incident.metadata.namespace === namespaceOf(fault);
  const rootNamespace = fault.disturbance?.suspects[0].party.workload?.namespace;
  const candidates = causes
    .filter(
      (each) =>
        isLocal(each) ||
        each.incident.metadata.namespace === rootNamespace ||
        isAffected(each, workloadUidOf(fault)),
    )
    .filter(
      (each) => !isConcurrencyDetector(each.incident.spec.detector) && !succeeds(fault, each, seen),
    )
    // Such an Incident pages nobody and has no fix for a kill, so it must not swallow a symptom.
    .filter(({ incident }) => !isNearLimit(incident.status?.evidence?.[0]));
  const open = candidates.filter(({ incident }) => isUnresolved(incident));
  const live = candidates.filter(({ endedMs }) => !outlasts(fault, endedMs));
  return {
    Open: open.filter((each) => isLocal(each) && !isLeak(each.incident)),
    Leak: open.filter(
      ({ incident }) =>
        isLeak(incident) &&
        [namespaceOf(fault), rootNamespace].includes(incident.metadata.namespace),
    ),
    Live: live.filter(isLocal),
    LiveAnywhere: live,
  };
};

/**
 * Finds the Incident that explains a fault; `incident` is `null` and there is no `rule` if none does. Quorum groups and
 * deadlocks come first, because they are observed directly and have fixes of their own.
 */
export const explain = (fault: Fault, causes: Causes, seen: Observations): Explanation => {
  const isLive = (endedMs: UnixMs): boolean =>
    beganAtMs(fault.symptoms[0]) <= endedMs && !outlasts(fault, endedMs);
  const group = causes.groups.find(
    (each) => isExplainedByGroup(fault, each) && isLive(closedAtMs(each)),
  );
  if (group) return { rule: 'Group', incident: null, causedBy: group };
  const finding = causes.findings.find(
    (each) => isExplainedByDeadlock(fault, each) && isLive(each.seenMs),
  );
  if (finding) return { rule: 'Deadlock', incident: null, causedBy: finding.incident };

  const candidates = candidatesFor(fault, causes.ofIncidents, seen);
  const own = candidates.Open.find(
    (each) =>
      subjectOf(each.incident) === workloadUidOf(fault) && isSameFault({ ...each, fault, seen }),
  );
  for (const rule of Object.keys(RULES) as (keyof typeof RULES)[]) {
    const { among, holds, merges }: GroupingRule = RULES[rule];
    const cause = candidates[among].find((each) => {
      const pair = { ...each, fault, own, seen };
      // If the workload already has an Incident for this fault, another may take the fault only if the rule merges the
      // two.
      const mayTakeFault = own === undefined || (each !== own && merges?.(own, pair));
      return mayTakeFault && holds(pair);
    });
    if (cause) return { rule, incident: cause.incident };
  }
  return own ? { rule: 'Own', incident: own.incident } : { incident: null };
};
