// SPDX-License-Identifier: Apache-2.0
/** Helpers for the `propose` function of a remedy: they build a plan, and check what was already tried. */

import { isActingMode } from '../../../api/healing-policy.ts';
import { verifiedPhase } from '../../../base/domain/actions/action-result.ts';
import type {
  ActionSummary,
  Diagnosis,
  Plan,
  PlanStep,
} from '../../../base/domain/actions/healing.ts';
import { isWarmingUp } from '../../../base/domain/evidence/warm-up.ts';
import { cures } from '../../safety/cures.ts';
import type { PlanInput } from './remedy.ts';

/** After these phases the next step is tried. A blocked or expired action does not count as an attempt. */
const FINISHED_PHASES: ReadonlySet<string> = new Set(['Succeeded', 'Failed', 'Undone', 'Rejected']);
/** After these phases it is unknown whether another step is needed. */
const NO_RESULT_PHASES: ReadonlySet<string> = new Set(['Inconclusive', 'Simulated']);

/**
 * Returns the earlier actions that count in the current mode. Simulated and real actions do not count for each other.
 */
export const attemptsOf = ({ mode, records = [] }: PlanInput): readonly ActionSummary[] =>
  records.filter(({ live }) => live === isActingMode(mode));

export const wasTried = (problem: PlanInput, step: PlanStep): boolean =>
  attemptsOf(problem).some(
    ({ action, phase }) => action === step.action && phase !== 'Blocked' && phase !== 'Expired',
  );

/** Returns the plan for one step, or none if the pod has no workload. */
export const planOn = (
  { policy, mode, unconfirmed = [] }: PlanInput,
  step: PlanStep,
  diagnosis: Diagnosis,
  target = diagnosis.subject,
): readonly Plan[] => {
  const { workload, ...container } = target;
  if (workload === null) return [];
  return [
    {
      policyUid: policy.metadata.uid,
      incident: diagnosis.incident,
      diagnosis,
      live: isActingMode(mode),
      step,
      target: { ...container, workload },
      needsApproval: mode === 'Approve' || unconfirmed.includes(diagnosis),
    },
  ];
};

/**
 * Plans a step for the root cause of a symptom, if the step can cure that cause and was not tried yet. It also plans
 * nothing after any attempt whose result is unknown. A confirmed diagnosis is preferred to one that is only plausible.
 */
export const planForCause = (problem: PlanInput, step: PlanStep): readonly Plan[] => {
  const isRuledOut = attemptsOf(problem).some((attempt) => {
    const phase = verifiedPhase(attempt);
    if (NO_RESULT_PHASES.has(phase)) return true;
    return attempt.action === step.action && FINISHED_PHASES.has(phase);
  });
  const isCurable = ({ fault, subject }: Diagnosis) =>
    fault !== undefined && cures(step.action, fault, subject.pod.uid);
  const curable = problem.diagnoses.filter(isCurable);
  // The plan for a latency symptom would wait while new pods warm up. Errors and crashes need not, so such a symptom is
  // preferred, even if the latency fired first.
  const confirmed = curable.find(({ evidence }) => !isWarmingUp(evidence)) ?? curable[0];
  const diagnosis = confirmed ?? problem.unconfirmed?.find(isCurable);
  if (isRuledOut || diagnosis === undefined) return [];
  return planOn(problem, step, diagnosis);
};

/** Keeps the plans that need no approval, and marks them to be refused if the guards find that they do. */
export const onlyAutomatic = (plans: readonly Plan[]): readonly Plan[] =>
  plans.filter((plan) => !plan.needsApproval).map((plan) => ({ ...plan, isOnlyAutomatic: true }));

export const deadlockIn = ({ diagnoses }: PlanInput): Diagnosis | undefined =>
  diagnoses.find(({ evidence }) => evidence.firing && evidence.deadlock);
