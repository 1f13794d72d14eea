// SPDX-License-Identifier: Apache-2.0
/**
 * What the rollback of an Argo Rollout needs beyond that of a Deployment. An update in progress is aborted. After a
 * finished update, the previous template is written and then promoted, so that it skips the Rollout's steps. The
 * "holder" is the object with the template: the Rollout, or the Deployment of its `workloadRef`.
 */

import { because, type Clause } from '../../../../../base/domain/actions/approval-case.ts';
import type { ApiRequest } from '../../../../../base/domain/cluster/cluster.ts';
import { protectingMark } from '../../../../../base/domain/cluster/marks.ts';
import { parseJson } from '../../../../../base/domain/runtime/json.ts';
import { controllerOf } from '../../../../../kubernetes/objects/pod-facts.ts';
import {
  at,
  countAt,
  listAt,
  marksOf,
  textAt,
} from '../../../../../kubernetes/objects/raw-json.ts';
import type { Place } from '../../../../gather/reads.ts';
import { planRollback, type RollbackPlan } from '../../../diagnose/release/revisions.ts';
import type {
  ActionFacts,
  Intent,
  ObjectPreconditions,
  ProbeResult,
  SettleInput,
  SettleResult,
} from '../../../execute/action.ts';

/** Says why the rollback of a Rollout needs approval. */
export const argoDoubt = (facts: ActionFacts): Clause | null => {
  const { argo, ref } = facts.workload;
  if (!argo) return null;
  const plan = planRollback(facts);
  if (typeof plan === 'string') return null;
  if (argo.analysis)
    return because('ArgoAnalysis', `${argo.analysis} is deciding on this update of ${ref.name}`);
  if (plan.isGuess)
    return because(
      'PreviousUnproven',
      `revision ${plan.to.number} of ${ref.name} is not known to have been the stable one`,
    );
  // `Allow` covers only the promotion, which is why a running analysis and a guessed revision are checked first.
  if (plan.isAbort || at(facts.policyParams, 'argoRollouts') === 'Allow') return null;
  return because(
    'ArgoRollout',
    `the update of ${ref.name} is promoted, and the step does not set \`rollback.argoRollouts: Allow\``,
  );
};

/** Says why the Deployment of a `workloadRef` must not be written. The guards have only seen the Rollout. */
export const holderBlocked = (
  { raw, holder, isAbort }: RollbackPlan,
  { read, workload }: ActionFacts,
): string | null => {
  // No Deployment is written for an abort, or if the workload (`raw`) contains its own template.
  if (isAbort || holder === raw) return null;
  const metadata = at(holder, 'metadata');
  const opening = `gets its template from Deployment ${textAt(metadata, 'name')}`;
  if (textAt(raw, 'status', 'workloadObservedGeneration') !== String(at(metadata, 'generation')))
    return `${opening}, and has not seen its last change yet`;
  if (protectingMark(marksOf(holder)) !== null)
    return `${opening}, which is protected: revert the template yourself`;
  const owner = controllerOf(holder);
  if (owner !== null)
    return `${opening}, which ${owner.kind} ${owner.name} controls: revert the release there`;
  const sharing = listAt(read, 'siblings').find(
    (each) =>
      textAt(each, 'metadata', 'uid') !== workload.ref.uid &&
      textAt(each, 'spec', 'workloadRef', 'name') === workload.argo?.workloadRef?.name,
  );
  if (sharing !== undefined)
    return `${opening}, so Rollout ${textAt(sharing, 'metadata', 'name')} would change too: revert the template yourself`;
  return countAt(holder, 1, 'spec', 'replicas') > 0
    ? `${opening}, which also has pods of its own: roll that back`
    : null;
};

/** Without a promotion, the previous template would wait at each pause of the steps while the bad pods serve. */
export const promotion = ({ to }: RollbackPlan): Pick<Intent, 'verb' | 'body'> => ({
  verb: 'promote',
  body: JSON.stringify({ status: { currentPodHash: to.hash, promoteFull: true } }),
});

const promotedHash = ({ body }: Intent): string =>
  textAt(parseJson(body), 'status', 'currentPodHash');

export const promotionRequest = (
  place: Place,
  {
    preconditions,
    dryRun,
  }: { readonly preconditions: ObjectPreconditions; readonly dryRun: boolean },
): ApiRequest => ({
  ...place,
  subresource: 'status',
  verb: 'patch',
  patchType: 'merge',
  dryRun,
  body: { metadata: preconditions, status: { promoteFull: true } },
});

/**
 * Says whether the promotion has taken effect. It is a conflict if the update was aborted, or if another release was
 * deployed meanwhile, which must go through its steps. It is unknown while the Rollout's status is outdated.
 */
export const probePromotion = (intent: Intent, rollout: unknown): ProbeResult => {
  const { currentPodHash, stableRS, promoteFull, abort } = Object(at(rollout, 'status'));
  if (currentPodHash !== promotedHash(intent) || abort === true) return 'conflict';
  if (promoteFull === true || stableRS === currentPodHash) return 'done';
  const generation = String(at(rollout, 'metadata', 'generation'));
  return textAt(rollout, 'status', 'observedGeneration') === generation ? 'notDone' : 'unknown';
};

/** Waits until Argo Rollouts has seen the restored template, since it clears `promoteFull` at that moment. */
export const settleBeforePromotion = (intent: Intent, { workload }: SettleInput): SettleResult =>
  workload?.argo?.isUpdating || workload?.argo?.current === promotedHash(intent)
    ? { kind: 'settled' }
    : { kind: 'waiting', what: 'Argo Rollouts has not seen the change' };
