// SPDX-License-Identifier: Apache-2.0
/** Reads what the logs and the backends of a workload show before an action replaces its pods. */

import { restoresTemplate } from '../../../../base/domain/actions/action-traits.ts';
import { isLeakPlan } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Clue } from '../../../../base/domain/diagnosis/clue.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import { cluesAt } from '../../diagnose/causes/leads.ts';
import type { ActionFacts } from '../action.ts';
import type { ExecutionPorts } from '../executor-ports.ts';
import type { GatherRequest } from './action-facts.ts';
import { gatherSignOfBuffer } from './backends.ts';

/** An OOM kill may be near, so nodes that do not return their logs delay the action only this long in all. */
const WAIT = { stepMs: 100, steps: 30 } as const;

export const gatherClues = async (
  ports: ExecutionPorts,
  { plan, action }: GatherRequest,
): Promise<Pick<ActionFacts, 'signOfBuffer' | 'loggedErrors'>> => {
  const { cluesOf, knownCluesOf, clock, readsPodLogs } = ports;
  if (cluesOf === undefined) return {};
  const onsetMs = beganAtMs(plan.diagnosis.evidence);
  let steps = 0;
  const ownCluesOf = async (subject: WorkloadRef): Promise<readonly Clue[]> => {
    for (; steps < WAIT.steps && cluesOf(subject, onsetMs).isPending; steps += 1)
      await clock.sleep(WAIT.stepMs);
    return cluesOf(subject, onsetMs).clues.filter((each) => each.workload.uid === subject.uid);
  };

  const signOfBuffer = await gatherSignOfBuffer(ports, plan, ownCluesOf);
  const mayStartPods = action?.replaces !== undefined || restoresTemplate(plan.step.action);
  // Without `readPodLogs`, the wait would bring no errors.
  if (!mayStartPods || !readsPodLogs) return { signOfBuffer };
  const { workload } = plan.target;
  // A leak and a rule need no diagnosis, so nothing may have read the logs yet.
  const lacksDiagnosis = plan.rule !== undefined || isLeakPlan(plan);
  const clues = lacksDiagnosis ? await ownCluesOf(workload) : (knownCluesOf?.(workload) ?? []);
  return { signOfBuffer, loggedErrors: cluesAt(clues, 'Error', workload) };
};
