// SPDX-License-Identifier: Apache-2.0

import { isStopgap, isUndo, runsJob } from '../../base/domain/actions/action-traits.ts';
import { type ActionSummary, isLeakPlan, type Plan } from '../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { GatheredFacts } from './gathered-facts.ts';

/** A restart of a call cycle counts once for each of its workloads and policies. */
const asSeenBy = ({ policyUid, target }: Plan, record: ActionSummary): ActionSummary => {
  if (record.together === undefined) return record;
  const parts = [record, ...record.together];
  const own = parts.find(({ workloadUid }) => workloadUid === target.workload.uid) ?? record;
  return {
    ...record,
    workloadUid: own.workloadUid,
    container: own.container,
    ...(parts.some((part) => part.policyUid === policyUid) && { policyUid }),
  };
};

/** A trial uses up no limit of the other actions. A rollback or a revert does not even wait for it. */
const yieldsTo = ({ trial, step }: Plan, record: ActionSummary): boolean =>
  record.trial !== undefined &&
  trial === undefined &&
  (isUndo(step.action) || !isDisturbing(record));

/** A request of Homeostat and that of a model do not wait for each other. The first to be admitted then counts. */
export const standsBeside = ({ proposal }: Plan, { phase, isProposed }: ActionSummary): boolean =>
  phase === 'AwaitingApproval' && Boolean(isProposed) !== Boolean(proposal);

/** A rule on a leak holds up the steps that prevent the OOM kill only while it replaces pods itself. */
export const yieldsToLeakSteps = (record: ActionSummary): boolean =>
  record.rule !== undefined &&
  record.cause === 'MemoryLeak' &&
  (runsJob(record.action) || !isDisturbing(record));

/**
 * Selects the records that a plan is checked against: live plans by live records, simulated plans by
 * simulated ones, so that a dry run shows what a live run would have done without using its budget.
 * Stopgaps are counted apart in the same way: they must not use up the budget that the real fix needs.
 * A record that is evaluated again does not count against itself.
 */
export const countedRecords = (
  input: Pick<GatheredFacts, 'plan' | 'recordName'>,
  records: readonly ActionSummary[],
): readonly ActionSummary[] =>
  records
    .filter(
      (record) =>
        record.live === input.plan.live &&
        record.name !== input.recordName &&
        !yieldsTo(input.plan, record) &&
        !standsBeside(input.plan, record) &&
        !(yieldsToLeakSteps(record) && isLeakPlan(input.plan) && !input.plan.rule) &&
        record.name !== input.plan.takesBack &&
        isStopgap(record.action) === isStopgap(input.plan.step.action),
    )
    .map((record) => asSeenBy(input.plan, record));

/** Phases in which a record ends without an effect. */
const UNTRIED: ReadonlySet<string> = new Set(['Blocked', 'Rejected', 'Expired']);

/** Finds the one stopgap that a container gets in the lifetime of its pod, even if it is only planned. */
export const stopgapOn = (
  { pod, container }: Plan['target'],
  records: readonly ActionSummary[],
): ActionSummary | undefined =>
  records.find(
    (record) =>
      isStopgap(record.action) &&
      record.targetUid === pod.uid &&
      record.container === container &&
      !UNTRIED.has(record.phase),
  );

/** Phases of an open record whose effect is known to be done. */
const ACTED: ReadonlySet<string> = new Set(['Settling', 'Verifying']);

/** Returns whether a record may act at any moment: admitted and not sent yet, or sent and in doubt. */
export const isPending = ({ open, phase, actedAtMs }: ActionSummary): boolean =>
  open && !(actedAtMs !== null && ACTED.has(phase));

/** Returns whether a record disturbs its workload or is about to: until the replacement is Ready. */
export const isDisturbing = ({ open, phase, reason }: ActionSummary): boolean =>
  open && phase !== 'Verifying' && reason !== 'Deferred';

/**
 * The moment at which a record counts for budgets and cooldowns: when it acted, and now as long as it
 * may act at any moment; `null`: it never had an effect. A simulated record counts from the end of its
 * dry run, the moment at which a live one would have acted.
 */
export const chargedAtMs = (record: ActionSummary, nowMs: UnixMs): UnixMs | null => {
  if (isPending(record)) return nowMs;
  if (record.actedAtMs !== null) return record.actedAtMs;
  if (!record.live && record.phase === 'Simulated') {
    return record.finishedAtMs ?? record.createdAtMs;
  }
  return null;
};
