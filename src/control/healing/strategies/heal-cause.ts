// SPDX-License-Identifier: Apache-2.0
import { actionOf, isActingMode } from '../../../api/healing-policy.ts';
import type { Diagnosis, Plan } from '../../../base/domain/healing.ts';
import { isWarmingUp } from '../../../base/domain/warm-up.ts';
import { cures } from '../../safety/cures.ts';
import type { Strategy } from '../strategy.ts';

/** After these phases the next step is tried. A blocked or expired action does not count as an attempt. */
const SPENT: ReadonlySet<string> = new Set(['Succeeded', 'Failed', 'Undone', 'Rejected']);
/** After these phases it is unknown whether another step is needed. */
const LAST: ReadonlySet<string> = new Set(['Inconclusive', 'Simulated']);

/** The kubelet has already restarted a crashing container, without success. */
const isTried = (action: string, diagnoses: readonly Diagnosis[]): boolean =>
  action === 'restart' && diagnoses.some(({ cause }) => cause === 'CrashLoop');

/**
 * Proposes the steps that fit a root cause, in the order of the policy. The input is one Incident with its
 * HealingActions, which alone determine the next step, so a new leader continues where the previous one stopped.
 */
export const healCause: Strategy<'healCause'> = {
  id: 'healCause',
  title: 'The first step of the policy that can cure the cause of a symptom and was not tried yet',
  plan: ({ policy, mode, diagnoses, records = [] }) => {
    const live = isActingMode(mode);
    const own = records.filter((record) => record.live === live);
    if (mode === 'Observe' || own.some(({ phase }) => LAST.has(phase))) return [];
    return policy.spec.actions.flatMap((step, index): Plan[] => {
      const action = actionOf(step).type;
      if (
        isTried(action, diagnoses) ||
        own.some((record) => record.action === action && SPENT.has(record.phase))
      )
        return [];
      const fitting = diagnoses.filter(
        ({ fault, subject }) => fault !== undefined && cures(action, fault, subject.pod.uid),
      );
      // Errors and crashes do not wait for a warm-up, even if the latency symptom fired first.
      const diagnosis = fitting.find(({ evidence }) => !isWarmingUp(evidence)) ?? fitting[0];
      const workload = diagnosis?.subject.workload ?? null;
      if (diagnosis === undefined || workload === null) return [];
      return [
        {
          policyUid: policy.metadata.uid,
          incident: diagnosis.incident,
          diagnosis,
          live,
          step: { index, name: step.name, action },
          target: { ...diagnosis.subject, workload },
          needsApproval: mode === 'Approve',
        },
      ];
    });
  },
};
