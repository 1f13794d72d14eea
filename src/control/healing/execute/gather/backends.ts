// SPDX-License-Identifier: Apache-2.0
/**
 * Finds out whether a backend of a leaking workload may be down. Its settings, its logs and its spans can name one.
 * Otherwise its own failures count, an outage in its namespace, or a broker that nothing observes.
 */

import { isReplacement, isTrialRestart } from '../../../../base/domain/actions/action-traits.ts';
import { isLeakPlan, type Plan } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Clue } from '../../../../base/domain/diagnosis/clue.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import {
  cameWithGrowth,
  growthDuring,
  namesAsBackend,
  namesBackend,
  namesOutsideBroker,
  unreachableIn,
  unreachableInSpans,
} from '../../diagnose/leaks/unreachable-backends.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

const MAX_NAMES = 3;

/** Returns what the memory does, as in "grows while it cannot reach db"; `undefined` if nothing suggests a buffer. */
export const gatherSignOfBuffer = async (
  ports: Pick<ExecutionPorts, 'cluesOf' | 'troublesOf' | 'clock' | 'analysis'>,
  plan: Plan,
  ownCluesOf: (workload: WorkloadRef) => Promise<readonly Clue[]>,
): Promise<string | undefined> => {
  const { cluesOf, troublesOf, clock, analysis } = ports;
  const { action } = plan.step;
  if (!isLeakPlan(plan) || !(isReplacement(action) || isTrialRestart(action))) return undefined;
  const [{ workload }, { evidence }] = [plan.target, plan.diagnosis];
  const onsetMs = beganAtMs(evidence);

  const own = await ownCluesOf(workload);
  // If the analysis does not answer, the action lacks its evidence too, and is refused for that.
  const ranking = await analysis
    .query({ kind: 'disturbances', nowMs: clock.wallMs() })
    .catch(() => null);
  const called = ranking?.disturbances.flatMap((each) => unreachableInSpans(each, workload)) ?? [];
  const names = [...new Set([...own.flatMap(unreachableIn), ...called])].slice(0, MAX_NAMES);
  if (names.length > 0) return `grows while it cannot reach ${names.join(' and ')}`;

  const mayBeBackend = async (other: WorkloadRef): Promise<boolean> => {
    if (own.some((each) => namesAsBackend(each, other))) return true;
    if (own.some(namesBackend)) return false;
    // If its settings name the workload, the calls go the other way.
    return !(await ownCluesOf(other)).some((each) => namesAsBackend(each, workload));
  };
  for (const trouble of troublesOf?.(workload, onsetMs) ?? []) {
    if (!cameWithGrowth(trouble, evidence, clock.wallMs())) continue;
    if (trouble.type !== 'Down' || (await mayBeBackend(trouble.workload)))
      return growthDuring(trouble);
  }
  // Clients send to a broker in the background, so its outage fails no request, and shows only in their logs.
  const wasLogRead = cluesOf?.(workload, onsetMs).checked.some(
    (each) => each.workload.uid === workload.uid && each.what === 'Logs' && each.result === 'Read',
  );
  const broker = wasLogRead ? undefined : own.find(namesOutsideBroker);
  return broker && `grows while nothing shows that it reaches the broker in ${broker.setting}`;
};
