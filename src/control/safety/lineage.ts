// SPDX-License-Identifier: Apache-2.0
/**
 * Recurrence is counted by lineage: a pod that was there before any restart is of generation 1, the
 * replacement of a pod of generation n is of generation n + 1. So three leaking replicas may each be
 * restarted, and a replacement that leaks again counts.
 *
 * ```
 *   a (1) --restart gen 1--> a' (2) --restart gen 2--> a'' (3) --restart gen 3--> a''' (4)  max 3: refused
 *   b (1) --restart gen 1--> b' (2)
 * ```
 */

import type { HealingPolicy } from '../../api/healing-policy.ts';
import { isStopgap } from '../../base/domain/actions/action-traits.ts';
import type { ActionSummary, PodFacts } from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { durationMs } from '../../base/domain/text/duration.ts';
import { countedRecords } from './counted-records.ts';
import type { GatheredFacts } from './gathered-facts.ts';

/** Whose lineage is asked for, and when. */
export interface LineageQuestion {
  readonly workloadUid: string;
  readonly container: string;
  readonly cause: string;
  readonly action: string;
  readonly podCreatedAtMs: UnixMs;
  readonly nowMs: UnixMs;
  /** How far back restarts count, in ms. */
  readonly windowMs: number;
}

/**
 * A record's `actedAt` is our clock, a pod's creation is the API server's. The record's own creation
 * is the API server's too and carries the order; `actedAt` may be this much ahead of it in ms.
 */
const MAX_CLOCK_SKEW_MS = 15_000;

/** The memory of a pod leveled off beside its spare, so the pod stayed and nothing was replaced. */
const isUndoneTest = ({ phase, reason }: ActionSummary): boolean =>
  phase === 'Undone' && reason === 'SignalCleared';

const isAncestor = (record: ActionSummary, question: LineageQuestion): boolean =>
  !isStopgap(record.action) &&
  !isUndoneTest(record) &&
  record.workloadUid === question.workloadUid &&
  record.container === question.container &&
  record.cause === question.cause &&
  record.action === question.action &&
  record.actedAtMs !== null &&
  question.nowMs - record.actedAtMs < question.windowMs &&
  record.createdAtMs <= question.podCreatedAtMs &&
  record.actedAtMs <= question.podCreatedAtMs + MAX_CLOCK_SKEW_MS;

/**
 * Finds the restart of the highest generation that a pod descends from: of the same workload, container and
 * cause, acted inside the window and before the pod was created; `null`: none. `records` must hold only those
 * that the plan is checked against.
 */
export const lastAncestor = (
  records: readonly ActionSummary[],
  question: LineageQuestion,
): ActionSummary | null => {
  let last: ActionSummary | null = null;
  for (const record of records) {
    const isHigher = record.lineageGeneration > (last?.lineageGeneration ?? 0);
    if (isHigher && isAncestor(record, question)) last = record;
  }
  return last;
};

/** Known values, so the caller has to handle unknown facts first. */
interface ReadFacts {
  readonly policy: HealingPolicy;
  readonly target: PodFacts;
  readonly records: readonly ActionSummary[];
}

/**
 * Finds the restart that the target of a snapshot descends from, among the records that its plan is evaluated
 * by and inside the policy's recurrence window.
 */
export const planAncestor = (
  facts: Pick<GatheredFacts, 'plan' | 'recordName' | 'nowMs'>,
  read: ReadFacts,
): ActionSummary | null =>
  lastAncestor(countedRecords(facts, read.records), {
    workloadUid: facts.plan.target.workload.uid,
    container: facts.plan.target.container,
    cause: facts.plan.diagnosis.cause,
    action: facts.plan.step.action,
    podCreatedAtMs: read.target.createdAtMs,
    nowMs: facts.nowMs,
    windowMs: durationMs(read.policy.spec.safety.recurrence.window),
  });

/** Counts the generation that the plan of a snapshot would have; see {@link planAncestor}. */
export const planGeneration = (
  facts: Pick<GatheredFacts, 'plan' | 'recordName' | 'nowMs'>,
  read: ReadFacts,
): number => (planAncestor(facts, read)?.lineageGeneration ?? 0) + 1;
