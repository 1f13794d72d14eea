// SPDX-License-Identifier: Apache-2.0
/** Explains a fault by the first rule that links it to a live cause. No explanation is kept for the next pass. Pure. */
import type { Incident, Violation } from '../../../../api/incident.ts';
import { GROUP_TRIGGERS } from '../../../../api/quorum.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import type { Party } from '../../../../base/domain/diagnosis/fault.ts';
import { isConcurrencyDetector, isLasting } from '../../../../base/domain/evidence/deadlock.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence/evidence.ts';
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
import { type GroupingRule, isSameFault, RULES } from './rules.ts';

/** Without a rule, the fault is unexplained and gets an Incident. */
export interface Explanation extends Pick<IncidentCase, 'incident' | 'causedBy'> {
  readonly rule?: 'Group' | 'Deadlock' | 'Own' | keyof typeof RULES;
}

/** A concurrency finding, and when it last fired. */
export interface RecentFinding extends Fault {
  readonly incident: Incident;
  readonly seenMs: UnixMs;
}

/** The causes that are live, or have only just ended. The first that fits is taken. */
export interface Causes {
  readonly groups: readonly Violation[];
  readonly findings: readonly RecentFinding[];
  readonly ofIncidents: readonly CauseLifetime[];
}

/** A group's fault is detected within this time, so a symptom that began earlier has another cause. */
const VERDICT_MS = 120_000;
/** With these verdicts every request succeeds as fast as ever, and they can last for weeks. */
const HARMLESS: readonly unknown[] = ['CannotFailOver', 'Lagging'];

/** Database spans identify no workload, only a host such as `etcd`, `etcd-client.shop.svc` or `etcd-0.etcd`. */
const isGroup = (
  { name, workload, namespace: ofCallers }: Party,
  ofSymptom: string,
  { metadata, spec, status }: Violation,
): boolean => {
  const group = spec.subject.workload;
  if (workload !== null) return workload.uid === group.uid;
  const [service = '', namespace = ofCallers ?? ofSymptom] = name
    .replace(/^[^.]+-\d+\./, '')
    .split('.');
  // Charts for Redis and Valkey name the StatefulSet `cache-node` or `cache-server`, and its Service `cache`.
  const matchesChartNaming =
    isReplicated(status?.quorum) &&
    service.replace(/-(headless|haproxy)$/, '') === group.name.replace(/-(node|server)$/, '');
  return (
    namespace === metadata.namespace &&
    (matchesChartNaming || `${service}-`.startsWith(`${group.name}-`))
  );
};

const isExplainedByGroup = (fault: Fault, incident: Violation): boolean => {
  const { spec, status } = incident;
  const isFault = 'groupRef' in spec && GROUP_TRIGGERS.some(({ id }) => id === spec.detector);
  if (!isFault || status === undefined || HARMLESS.includes(status.quorum?.verdict)) return false;
  const { disturbance, symptoms } = fault;
  const sinceMs = beganAtMs(symptoms[0]);
  if (sinceMs < Date.parse(status.openedAt) - VERDICT_MS) return false;
  if (disturbance && isGroup(disturbance.suspects[0].party, namespaceOf(fault), incident))
    return true;
  // The evidence of the fault fades before the symptoms end.
  return !(disturbance && isSure(disturbance)) && isAffected(status, workloadUidOf(fault));
};

/** What the root cause analysis makes of a workload that waits for another. */
const WAITING = ['Database', 'PoolExhausted', 'Silent', 'Slow', 'SlowQuery', 'Unavailable'];
/** Fewer deadlocks that the database broke are too few for a symptom, and may be the effect of another fault. */
const MANY_DEADLOCKS = 10;
/** Repeated work explains only the symptoms that began within this time of it. */
const SLACK_MS = 90_000;

/** A fight between controllers can go on for weeks, and says nothing about the requests. */
const repeatsWork = ({ concurrency: [first] = [], measures }: Evidence): boolean =>
  first?.kind === 'RetryStorm' ||
  first?.kind === 'RepeatedMessage' ||
  (measures['databaseDeadlocks'] ?? 0) >= MANY_DEADLOCKS;

/** No other trigger must restart a pod that only waits, or one side of a call cycle. */
const isExplainedByDeadlock = (fault: Fault, { symptoms: findings }: Fault): boolean => {
  const { disturbance, symptoms } = fault;
  const [{ deadlock, concurrency }] = findings;
  const isRedelivered = concurrency?.[0]?.kind === 'RepeatedMessage';
  const isTimely = Math.abs(beganAtMs(symptoms[0]) - beganAtMs(findings[0])) <= SLACK_MS;
  if (!isLasting(deadlock) && !(repeatsWork(findings[0]) && isTimely)) return false;
  if (symptoms.every(isOutage) && hasOwnReason(fault)) return false;
  const stuck = [...findings.map(subjectKey), ...blockersOf(findings[0])];
  const waiting = isLasting(deadlock) ? deadlock.witnesses : [];
  const isInvolved = [...stuck, ...waiting].includes(workloadUidOf(fault));
  if (disturbance === null) return isInvolved;
  const [{ kind, party }] = disturbance.suspects;
  // A release that deadlocks is still rolled back for its errors.
  if (isSure(disturbance) && kind === 'Rollout') return false;
  if (stuck.includes(party.workload?.uid ?? '')) return true;
  // A consumer also repeats a message while its database or a callee is down, which must stay the root cause.
  return isInvolved && (!isSure(disturbance) || (WAITING.includes(kind) && !isRedelivered));
};

/** A leak or a concurrency finding is its own diagnosis. The Incident of a finding is at a blocker, if one has a trigger. */
export const explainByItself = (fault: Fault, seen: Observations): Explanation => {
  const [first] = fault.symptoms;
  const openAt = (key: string) =>
    ongoingOf(
      openedFor(seen.incidents, namespaceOf(fault), key).filter(
        (each) => !seen.trackedOf(each).supersededBy,
      ),
      seen.actionsOf,
    );
  const blockers = isLeaking(fault)
    ? [first]
    : fault.symptoms.filter((each) => blockersOf(first).includes(subjectKey(each)));
  const incident = (blockers.length > 0 ? blockers : fault.symptoms)
    .map(problemKey)
    .map(openAt)
    .find(Boolean);
  return incident ? { rule: 'Own', incident } : { incident: null };
};

const candidatesFor = (
  fault: Fault,
  causes: readonly CauseLifetime[],
  seen: Observations,
): Record<GroupingRule['among'], readonly CauseLifetime[]> => {
  // An Incident that was copied to another namespace keeps the uid of the original workload.
  const isLocal = ({ incident }: CauseLifetime): boolean =>
    incident.metadata.namespace === namespaceOf(fault);
  const rootNamespace = fault.disturbance?.suspects[0].party.workload?.namespace;
  const all = causes
    .filter(
      (each) =>
        isLocal(each) ||
        each.incident.metadata.namespace === rootNamespace ||
        isAffected(each, workloadUidOf(fault)),
    )
    .filter(
      (each) => !isConcurrencyDetector(each.incident.spec.detector) && !succeeds(fault, each, seen),
    );
  const open = all.filter(({ incident }) => isUnresolved(incident));
  const live = all.filter(({ endedMs }) => !outlasts(fault, endedMs));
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

/** Quorum groups and deadlocks come first: they are observed directly, and have cures of their own. */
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
      return each !== own && (own === undefined || merges?.(own, pair)) && holds(pair);
    });
    if (cause) return { rule, incident: cause.incident };
  }
  return own ? { rule: 'Own', incident: own.incident } : { incident: null };
};
