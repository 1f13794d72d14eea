// SPDX-License-Identifier: Apache-2.0
/** What remedies build their candidates from. */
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
const SPENT: ReadonlySet<string> = new Set(['Succeeded', 'Failed', 'Undone', 'Rejected']);
/** After these phases it is unknown whether another step is needed. */
const LAST: ReadonlySet<string> = new Set(['Inconclusive', 'Simulated']);

/** Simulated and real actions do not count for each other. */
export const attemptsOf = ({ mode, records = [] }: PlanInput): readonly ActionSummary[] =>
  records.filter(({ live }) => live === isActingMode(mode));

export const wasTried = (problem: PlanInput, step: PlanStep): boolean =>
  attemptsOf(problem).some(
    ({ action, phase }) => action === step.action && phase !== 'Blocked' && phase !== 'Expired',
  );

/** Returns one plan, or none for a pod without a workload. */
export const planOn = (
  { policy, mode, unconfirmed = [] }: PlanInput,
  step: PlanStep,
  diagnosis: Diagnosis,
  { workload, ...container } = diagnosis.subject,
): readonly Plan[] =>
  workload === null
    ? []
    : [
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

/** Plans a step for the root cause of a symptom, if it can cure that and was not tried yet. */
export const planForCause = (problem: PlanInput, step: PlanStep): readonly Plan[] => {
  const isOver = attemptsOf(problem).some(
    (each) =>
      LAST.has(verifiedPhase(each)) ||
      (each.action === step.action && SPENT.has(verifiedPhase(each))),
  );
  const fits = ({ fault, subject }: Diagnosis) =>
    fault !== undefined && cures(step.action, fault, subject.pod.uid);
  const fitting = problem.diagnoses.filter(fits);
  // Errors and crashes do not wait for a warm-up, even if the latency symptom fired first.
  const diagnosis =
    fitting.find(({ evidence }) => !isWarmingUp(evidence)) ??
    fitting[0] ??
    problem.unconfirmed?.find(fits);
  return isOver || diagnosis === undefined ? [] : planOn(problem, step, diagnosis);
};

export const deadlockIn = ({ diagnoses }: PlanInput): Diagnosis | undefined =>
  diagnoses.find(({ evidence }) => evidence.firing && evidence.deadlock);
