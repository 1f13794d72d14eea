// SPDX-License-Identifier: Apache-2.0
/** Decides whether a quorum group, a deadlock or a leak causes a fault. Each has an Incident and a cure of its own. Pure. */
import type { Incident, Violation } from '../../../../api/incident.ts';
import { GROUP_TRIGGERS } from '../../../../api/quorum.ts';
import type { UnixMs } from '../../../../base/domain/clock.ts';
import { isLasting } from '../../../../base/domain/deadlock.ts';
import { isRootOf, isSure, type Party } from '../../../../base/domain/disturbance.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../../base/domain/evidence.ts';
import { isReplicated } from '../../../incidents/text/replication.ts';
import {
  blockersOf,
  closedAtMs,
  type Fault,
  namespaceOf,
  RECOVERY_LAG_MS,
  workloadUidOf,
} from './cases.ts';
import { hasOwnReason, isOutage } from './outages.ts';
import { isAffected } from './problems.ts';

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
  const isOfChart =
    isReplicated(status?.quorum) &&
    service.replace(/-(headless|haproxy)$/, '') === group.name.replace(/-(node|server)$/, '');
  return (
    namespace === metadata.namespace && (isOfChart || `${service}-`.startsWith(`${group.name}-`))
  );
};

export const isOfGroup = (found: Fault, incident: Violation): boolean => {
  const { spec, status } = incident;
  const isFault = 'groupRef' in spec && GROUP_TRIGGERS.some(({ id }) => id === spec.detector);
  if (!isFault || status === undefined || HARMLESS.includes(status.quorum?.verdict)) return false;
  const { disturbance, symptoms } = found;
  const sinceMs = beganAtMs(symptoms[0]);
  if (sinceMs < Date.parse(status.openedAt) - VERDICT_MS || sinceMs > closedAtMs(incident))
    return false;
  if (disturbance && isGroup(disturbance.suspects[0].party, namespaceOf(found), incident))
    return true;
  // The evidence of the fault fades before the symptoms end.
  return !(disturbance && isSure(disturbance)) && isAffected(incident, workloadUidOf(found));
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
export const isOfDeadlock = (found: Fault, { symptoms: findings }: Fault): boolean => {
  const { disturbance, symptoms } = found;
  const [{ deadlock, concurrency }] = findings;
  const isRedelivered = concurrency?.[0]?.kind === 'RepeatedMessage';
  const isTimely = Math.abs(beganAtMs(symptoms[0]) - beganAtMs(findings[0])) <= SLACK_MS;
  if (!isLasting(deadlock) && !(repeatsWork(findings[0]) && isTimely)) return false;
  if (symptoms.every(isOutage) && hasOwnReason(found)) return false;
  const stuck = [...findings.map(subjectKey), ...blockersOf(findings[0])];
  const waiting = isLasting(deadlock) ? deadlock.witnesses : [];
  const isInvolved = [...stuck, ...waiting].includes(workloadUidOf(found));
  if (disturbance === null) return isInvolved;
  const [{ kind, party }] = disturbance.suspects;
  // A release that deadlocks is still rolled back for its errors.
  if (isSure(disturbance) && kind === 'Rollout') return false;
  if (stuck.includes(party.workload?.uid ?? '')) return true;
  // A consumer also repeats a message while its database or a callee is down, which must stay the root cause.
  return isInvolved && (!isSure(disturbance) || (WAITING.includes(kind) && !isRedelivered));
};

/** A crash loop is reported until a container has run for ten minutes, after a back-off of up to five. */
const KILL_AFTERMATH_MS = 900_000;
/** What the root cause analysis makes of a workload whose containers are killed. A leak often comes with a release. */
const OF_KILLS = ['Crash', 'Rollout', 'Silent', 'Unavailable'];

/** Returns whether symptoms follow from the full memory or the kills of a leak. */
export const isOfLeak = (found: Fault, { spec, status }: Incident, nowMs: UnixMs): boolean => {
  const { disturbance, symptoms } = found;
  const kind = disturbance?.suspects[0].kind ?? '';
  const isRoot = disturbance !== null && isRootOf(disturbance, spec.subject.workload.uid);
  if (isRoot && kind === 'Memory') return true;
  const killedMs = Date.parse(status?.occurrences?.lastKilledAt ?? '');
  return (
    (isRoot || spec.subject.workload.uid === workloadUidOf(found)) &&
    nowMs - killedMs < KILL_AFTERMATH_MS &&
    beganAtMs(symptoms[0]) < killedMs + RECOVERY_LAG_MS &&
    (disturbance === null || !isSure(disturbance) || (isRoot && OF_KILLS.includes(kind)))
  );
};
