// SPDX-License-Identifier: Apache-2.0
import { actionOf, isActingMode } from '../../../api/healing-policy.ts';
import type { Deadlock } from '../../../base/domain/deadlock.ts';
import type { ContainerRef } from '../../../base/domain/entity.ts';
import type { ActionSummary, Plan } from '../../../base/domain/healing.ts';
import type { Strategy } from '../strategy.ts';

/** After these phases nobody knows that another restart would help. A rejection is left to the guard `notRejected`. */
const LAST_RESTART: ReadonlySet<string> = new Set(['Failed', 'Inconclusive', 'Simulated']);
const UNTRIED: ReadonlySet<string> = new Set(['Blocked', 'Expired']);

const isSpent = (
  { kind }: Deadlock,
  { action, phase, reason, together }: ActionSummary,
): boolean => {
  if (kind === 'Database') return action === 'rollback' && !UNTRIED.has(phase);
  // That a single restart failed is what a call cycle looks like.
  const counts = kind !== 'Cycle' || together !== undefined;
  return action === 'restart' && counts && LAST_RESTART.has(phase) && reason !== 'TargetChanged';
};

const targetsOf = (
  { kind, blockers }: Deadlock,
  subject: ContainerRef,
): readonly ContainerRef[] => {
  if (kind === 'Database') return [subject];
  const own = blockers.filter(({ workload }) => workload?.uid === subject.workload?.uid);
  return kind === 'Cycle' ? own : own.slice(0, 1);
};

/**
 * Proposes the step that ends a deadlock. The input is one workload, with the finished HealingActions of its Incident.
 * For a call cycle it returns one plan for each stuck pod, which the controller joins with those of the other sides.
 */
export const healDeadlock: Strategy<'healDeadlock'> = {
  id: 'healDeadlock',
  title:
    'A restart of the pod that blocks the others, one replica at a time; a rollback for deadlocks that the database breaks',
  plan: ({ policy, mode, diagnoses, records = [] }) => {
    const diagnosis = diagnoses.find(({ evidence }) => evidence.firing && evidence.deadlock);
    const deadlock = diagnosis?.evidence.deadlock;
    const workload = diagnosis?.subject.workload;
    if (mode === 'Observe' || !diagnosis || !deadlock || !workload) return [];
    const live = isActingMode(mode);
    if (records.some((record) => record.live === live && isSpent(deadlock, record))) return [];
    const step = policy.spec.actions
      .map((each, index) => ({ index, name: each.name, action: actionOf(each).type }))
      .find(({ action }) => action === (deadlock.kind === 'Database' ? 'rollback' : 'restart'));
    if (step === undefined) return [];
    return targetsOf(deadlock, diagnosis.subject).map(
      (subject): Plan => ({
        policyUid: policy.metadata.uid,
        incident: diagnosis.incident,
        step,
        live,
        diagnosis: { ...diagnosis, subject },
        target: { ...subject, workload },
        needsApproval: mode === 'Approve',
      }),
    );
  },
};
