// SPDX-License-Identifier: Apache-2.0
/** Plans the revert for an Incident, and places it among the other steps of its policy. No I/O. */

import type { HealingAction } from '../../../api/healing-action.ts';
import { isActingMode, type Mode } from '../../../api/healing-policy.ts';
import type { Incident } from '../../../api/incident.ts';
import { containerKey, type WorkloadRef } from '../../../base/domain/entity.ts';
import { type Evidence, subjectKey } from '../../../base/domain/evidence.ts';
import { diagnosisOf, type Plan } from '../../../base/domain/healing.ts';
import { isWarmingUp } from '../../../base/domain/warm-up.ts';
import type { ClusterState } from '../../../kubernetes/cache/cluster-state.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { healableIn } from '../../../kubernetes/cache/targets.ts';
import { isOpen, phaseOf, summarise } from '../../../kubernetes/objects/healing-action.ts';
import { type HealthyVersions, revertStepOf } from './healthy-versions.ts';
import { proposalFor } from './proposal.ts';

export interface RevertInput extends WatchedPolicy {
  readonly state: ClusterState;
  readonly versions: HealthyVersions;
  readonly mode: Mode;
  readonly incident: Incident;
  /** Those that the policy's triggers have found. */
  readonly symptoms: readonly Evidence[];
  readonly actions: readonly HealingAction[];
}

/** A workload without pods is represented by a caller's. */
const podFor = ({ state, symptoms, targets }: RevertInput, workloadUid: string) => {
  const watched = new Set(targets.containers);
  return [workloadUid, ...symptoms.map(subjectKey)]
    .flatMap((uid) => state.podsOf(uid))
    .filter(({ facts }) => !facts.deleting)
    .flatMap(({ facts: { namespace, name, uid, containers } }) =>
      containers.map((each) => ({ pod: { namespace, name, uid }, container: each.name })),
    )
    .find(({ pod, container }) => watched.has(containerKey(pod.uid, container)));
};

/** Two Incidents may suspect the same change, as those of a workload before and after its recreation do. */
const isBeingReverted = ({ state }: RevertInput, { namespace, uid }: WorkloadRef): boolean =>
  state
    .actions(namespace)
    .some(
      (each) =>
        each.spec.revert &&
        each.spec.workload.uid === uid &&
        isOpen(each) &&
        phaseOf(each) !== 'Verifying',
    );

/** Plans for the first suspect that can be reverted, and belongs to a target of the policy. It is tried once. */
const revertPlan = (input: RevertInput): Plan | undefined => {
  const { policy, targets, mode, incident, symptoms, actions } = input;
  const [step, live] = [revertStepOf(policy), isActingMode(mode)];
  const evidence = symptoms.find((each) => !isWarmingUp(each)) ?? symptoms[0];
  const isTried = actions
    .map(summarise)
    .filter((each) => each.action === 'revert' && each.live === live)
    .some(({ phase }) => phase !== 'Blocked' && phase !== 'Expired');
  if (step === undefined || evidence === undefined || isTried) return undefined;
  const { name } = incident.metadata;
  for (const row of incident.status?.changes?.filter(({ suspect }) => suspect) ?? []) {
    const workload = healableIn(targets).find(({ ref }) => ref.name === row.workload)?.ref;
    const revert =
      workload && !isBeingReverted(input, workload) && proposalFor(input, incident, row, workload);
    const pod = revert && podFor(input, workload.uid);
    if (!pod) continue;
    return {
      policyUid: policy.metadata.uid,
      incident: name,
      step: { index: step.index, name: step.name, action: step.action },
      target: { ...pod, workload },
      diagnosis: diagnosisOf(name, evidence),
      live,
      needsApproval: mode === 'Approve',
      revert,
    };
  }
  return undefined;
};

/**
 * A rollback that the evidence allows, or soon may, needs no approval and so comes first. Otherwise the revert does: a
 * restart would only spread a bad setting.
 */
export const withRevert = (others: readonly Plan[], input: RevertInput): readonly Plan[] => {
  const { status } = input.incident;
  // The first report names the suspects.
  if (status === undefined && revertStepOf(input.policy)) return [];
  const isRollback = ({ step }: Plan): boolean => step.action === 'rollback';
  const verdict = status?.diagnosis?.release?.verdict;
  const plan = verdict === 'Pending' ? undefined : revertPlan(input);
  if (plan === undefined) return others;
  const rollbacks = others.filter(isRollback);
  if (verdict === 'Cause') return [...rollbacks, plan];
  const hasRelease = status?.changes?.some(({ suspect, type }) => suspect && type === 'Template');
  return hasRelease ? [plan, ...rollbacks] : [plan];
};
