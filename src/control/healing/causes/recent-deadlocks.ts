// SPDX-License-Identifier: Apache-2.0

import type { Incident } from '../../../api/incident.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import { blockingWorkloads, isLasting } from '../../../base/domain/deadlock.ts';
import { type FaultKind, isSure } from '../../../base/domain/disturbance.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../base/domain/evidence.ts';
import { type FaultCase, RECOVERY_LAG_MS, workloadUidOf } from './cases.ts';
import { hasOwnReason, isOutage } from './outages.ts';

/** What the root cause analysis makes of a workload that waits for another. */
const WAITING: ReadonlySet<FaultKind> = new Set([
  'Database',
  'PoolExhausted',
  'Silent',
  'Slow',
  'SlowQuery',
  'Unavailable',
] as const);

interface RecentDeadlock {
  readonly incident: Incident;
  /** Uids of the deadlocked workloads, and of those that wait for them. */
  readonly stuck: readonly string[];
  readonly waiting: readonly string[];
  readonly seenAtMs: UnixMs;
  /** Present for repeated work, which explains only the symptoms that began with it. */
  readonly sinceMs?: UnixMs;
  /** A consumer also repeats a message while its database or a callee is down, which must stay the root cause. */
  readonly mayBeEffect?: boolean;
}

/** Fewer deadlocks that the database broke are too few for a symptom, and may be the effect of another fault. */
const MANY_DEADLOCKS = 10;
/** Onsets that are closer cannot be ordered. */
const SLACK_MS = 90_000;

/** A fight between controllers can go on for weeks, and says nothing about the requests. */
const repeatsWork = ({ concurrency: [first] = [], measures }: Evidence): boolean =>
  first?.kind === 'RetryStorm' ||
  first?.kind === 'RepeatedMessage' ||
  (measures['databaseDeadlocks'] ?? 0) >= MANY_DEADLOCKS;

const explains = (recent: RecentDeadlock, found: FaultCase): boolean => {
  const { stuck, waiting, seenAtMs, sinceMs, mayBeEffect } = recent;
  const { disturbance, symptoms } = found;
  if (beganAtMs(symptoms[0]) > seenAtMs || (symptoms.every(isOutage) && hasOwnReason(found)))
    return false;
  const isApart = sinceMs !== undefined && Math.abs(beganAtMs(symptoms[0]) - sinceMs) > SLACK_MS;
  if (isApart) return false;
  const own = workloadUidOf(found);
  const isInvolved = stuck.includes(own) || waiting.includes(own);
  if (disturbance === null) return isInvolved;
  const [{ kind, party }] = disturbance.suspects;
  // A release that deadlocks is still rolled back for its errors.
  if (isSure(disturbance) && kind === 'Rollout') return false;
  if (stuck.includes(party.workload?.uid ?? '')) return true;
  return isInvolved && (!isSure(disturbance) || (WAITING.has(kind) && mayBeEffect !== true));
};

/**
 * The deadlocks and livelocks of the last minutes. The errors and the latency that one causes belong to its Incident,
 * so that no other trigger restarts a pod that only waits, or one side of a call cycle.
 */
export class RecentDeadlocks {
  /** By the uid of the Incident. */
  readonly #recent = new Map<string, RecentDeadlock>();

  /** Takes in the concurrency findings that fire now. */
  update(findings: readonly FaultCase[], nowMs: UnixMs): void {
    for (const [uid, { seenAtMs }] of this.#recent)
      if (nowMs - seenAtMs >= RECOVERY_LAG_MS) this.#recent.delete(uid);
    for (const found of findings) {
      const { incident, symptoms } = found;
      const { deadlock } = symptoms[0];
      if (incident === null) continue;
      if (!isLasting(deadlock)) {
        if (!repeatsWork(symptoms[0])) continue;
        const own = {
          stuck: [subjectKey(symptoms[0])],
          sinceMs: beganAtMs(symptoms[0]),
          mayBeEffect: symptoms[0].concurrency?.[0]?.kind === 'RepeatedMessage',
        };
        this.#recent.set(incident.metadata.uid, { ...own, incident, waiting: [], seenAtMs: nowMs });
        continue;
      }
      const stuck = [...symptoms.map(subjectKey), ...blockingWorkloads(deadlock)];
      const waiting = deadlock.witnesses;
      this.#recent.set(incident.metadata.uid, { incident, stuck, waiting, seenAtMs: nowMs });
    }
  }

  /** Attaches the Incident of the deadlock that causes the symptoms of a case, if there is one. */
  attach(found: FaultCase): FaultCase {
    const cause = [...this.#recent.values()].find((each) => explains(each, found));
    return cause === undefined ? found : { ...found, deadlock: cause.incident };
  }
}
