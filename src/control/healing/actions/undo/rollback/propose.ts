// SPDX-License-Identifier: Apache-2.0
/** Builds the plans of the writer that uses the workload's own revision history. `undo/propose.ts` orders them. */

import {
  diagnosisOf,
  type Plan,
  type PlanStep,
} from '../../../../../base/domain/actions/healing.ts';
import {
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../../base/domain/evidence/evidence.ts';
import { concernsPods } from '../../../../../base/domain/evidence/outage.ts';
import { BACKLOG } from '../../../../../base/domain/telemetry/queue.ts';
import { deadlockIn, planForCause, planOn, wasTried } from '../../../plan/candidates.ts';
import type { PlanInput } from '../../../plan/remedy.ts';
import type { Scope } from '../revert/scope.ts';
import { forStep, opensPullRequest } from '../steps.ts';

/** Returns a plan for each step, if the diagnosis blames the last release or still examines it. */
export const diagnosedRollbacks = (
  problem: PlanInput,
  steps: readonly PlanStep[],
): readonly Plan[] => {
  const deadlocked = deadlockIn(problem);
  if (deadlocked?.evidence.deadlock?.kind !== 'Database')
    return steps.flatMap((step) => planForCause(forStep(problem, step), step));
  // For deadlocks that the database breaks, the first step is planned once, whatever cause is diagnosed. A
  // precondition then checks that the previous release was free of them.
  return steps.slice(0, 1).flatMap((step) => {
    const input = forStep(problem, step);
    return wasTried(input, step) ? [] : planOn(input, step, deadlocked);
  });
};

/**
 * Returns a symptom by which a rollback can be verified: one that the workload's own pods show. Bad database statements,
 * a queue and an outage do not tell previous pods from new ones.
 */
export const ownSymptom = ({ first, suspect, context }: Scope): Evidence | undefined => {
  if (suspect.check === 'BadStatements') return undefined;
  if (context.symptoms.some(({ outage }) => outage && !concernsPods(outage))) return undefined;
  const own = context.symptoms.filter(
    (each) =>
      subjectKey(each) === first.ref.uid &&
      each.detector !== BACKLOG &&
      each.outage === undefined &&
      !isReportedByCallers(each),
  );
  // The guard `minHealthy` lets more pods be stopped if it knows that their requests fail anyway.
  return own.find(({ detector }) => detector === 'ErrorRate') ?? own[0];
};

/** Returns the request to roll back a release that is only a suspect. A pull request needs a confirmed cause. */
export const guessedRollback = (
  problem: PlanInput,
  step: PlanStep,
  scope: Scope,
): readonly Plan[] => {
  const { incident } = problem;
  const { cause } = scope.context;
  const evidence = ownSymptom(scope);
  if (!evidence || incident?.spec.subject.workload.uid !== scope.first.ref.uid) return [];
  if (opensPullRequest(problem, step) || (cause?.isConfirmed && cause.release)) return [];
  const fault = { kind: 'Rollout', podUid: null } as const;
  const unconfirmed = [{ ...diagnosisOf(incident.metadata.name, evidence), fault }];
  return planForCause({ ...forStep(problem, step), diagnoses: [], unconfirmed }, step);
};
