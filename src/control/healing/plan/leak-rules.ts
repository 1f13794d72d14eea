// SPDX-License-Identifier: Apache-2.0
/**
 * Plans the rules that name a `memoryLeak` trigger (see rules.ts). A leak is detected in single pods, but a rule runs
 * once for their workload.
 */

import { detectorOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import { policyUidOf } from '../../../api/policy-ref.ts';
import { isUndo } from '../../../base/domain/actions/action-traits.ts';
import type { Diagnosis, Plan } from '../../../base/domain/actions/healing.ts';
import { beganAtMs } from '../../../base/domain/evidence/evidence.ts';
import { oncePer } from '../../../base/domain/runtime/once-per.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { isLeakRule, isOpen } from '../../../kubernetes/objects/healing-action.ts';
import { openedAtMs } from '../../incidents/occurrences.ts';
import { actionsFor, actionsOn, ongoingFor } from '../diagnose/faults/workload-history.ts';
import type { PlanInput } from './remedy.ts';
import { planRulesFor } from './rules.ts';

/**
 * A leak that began longer ago is not undone automatically, because other workloads may depend on its release by now.
 */
const RECENT_MS = 3_600_000;

export const hasLeakRule = oncePer(({ spec }: HealingPolicy): boolean =>
  spec.triggers.some(
    (trigger) =>
      spec.actions.some(({ triggers }) => triggers?.includes(trigger.name)) &&
      detectorOf(trigger).type === 'MemoryLeak',
  ),
);

const timeLeftMs = ({ evidence }: Diagnosis): number =>
  evidence.measures['lower80TimeToOomMs'] ?? Number.MAX_VALUE;

/**
 * Returns the plans to try, in order; none while a rule of the policy is under way on the workload. Of the pods that
 * share an Incident and a trigger, only the most urgent gets plans. `problem` has the leaks of one workload.
 */
export const planLeakRules = (
  state: ClusterState,
  watched: WatchedPolicy,
  problem: PlanInput,
): readonly Plan[] => {
  const { namespace, uid: policyUid } = watched.policy.metadata;
  const leaks = problem.diagnoses.toSorted((a, b) => timeLeftMs(a) - timeLeftMs(b));
  const workloadUid = leaks[0]?.subject.workload?.uid ?? '';
  const isUnderWay = actionsOn(state, namespace, workloadUid).some(
    (each) => isLeakRule(each) && isOpen(each) && policyUidOf(each) === policyUid,
  );
  if (isUnderWay) return [];
  const plansOf = ({ evidence, subject }: Diagnosis): readonly Plan[] => {
    const incident = ongoingFor(state, evidence);
    const pod = state.pod(subject.pod.uid)?.facts;
    if (!incident || !pod) return [];
    // A leak is dated within its pod, so an old leak also seems to begin with the last release. An Incident that is
    // older than the pod shows that earlier pods leaked too. An undo then needs approval.
    const predatesPod = openedAtMs(incident) < pod.createdAtMs;
    const doubtsRelease = predatesPod || problem.nowMs - beganAtMs(evidence) > RECENT_MS;
    const input = {
      actions: actionsFor(state, incident),
      policies: new Map([[policyUid, watched]]),
      remedies: [],
      problemOf: () => problem,
      modeOf: () => problem.mode,
      podsOf: () => [pod],
    };
    return planRulesFor(input, evidence, incident.metadata.name).map((plan) =>
      doubtsRelease && isUndo(plan.step.action) ? { ...plan, needsApproval: plan.live } : plan,
    );
  };
  const groups = Map.groupBy(leaks, (leak) => `${leak.incident}/${leak.evidence.trigger.trigger}`);
  const mostUrgentOfEachGroup = [...groups.values()].flatMap((group) => group.slice(0, 1));
  return mostUrgentOfEachGroup.flatMap(plansOf);
};
