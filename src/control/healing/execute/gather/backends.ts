// SPDX-License-Identifier: Apache-2.0
/** Finds the backends that a leaking workload cannot reach, from its settings, its logs, its spans and their pods. */

import { isReplacement, isStopgap } from '../../../../base/domain/actions/action-traits.ts';
import { isLeakPlan, type Plan } from '../../../../base/domain/actions/healing.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { unreachableIn, unreachableInSpans } from '../../diagnose/leaks/unreachable-backends.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

/** The kill may be near, so a node that does not return its logs delays the action only this long. */
const WAIT = { stepMs: 100, steps: 30 } as const;
const MAX_NAMES = 3;

export const gatherUnreachableBackends = async (
  { cluesOf, clock, analysis }: Pick<ExecutionPorts, 'cluesOf' | 'clock' | 'analysis'>,
  plan: Plan,
): Promise<readonly string[]> => {
  const { action } = plan.step;
  const treatsMemory = isLeakPlan(plan) && (isReplacement(action) || isStopgap(action));
  if (cluesOf === undefined || !treatsMemory) return [];
  const { workload } = plan.target;
  const onsetMs = beganAtMs(plan.diagnosis.evidence);
  for (let step = 0; step < WAIT.steps && cluesOf(workload, onsetMs).isPending; step += 1)
    await clock.sleep(WAIT.stepMs);
  const own = cluesOf(workload, onsetMs).clues.filter((each) => each.workload.uid === workload.uid);
  // If the analysis does not answer, the action lacks its evidence too, and is refused for that.
  const ranking = await analysis
    .query({ kind: 'disturbances', nowMs: clock.wallMs() })
    .catch(() => null);
  const called = ranking?.disturbances.flatMap((each) => unreachableInSpans(each, workload)) ?? [];
  return [...new Set([...own.flatMap(unreachableIn), ...called])].slice(0, MAX_NAMES);
};
