// SPDX-License-Identifier: Apache-2.0
/**
 * Handles a rollback that undoes only half of a deploy: the template goes back, but the changed settings stay, because
 * no `revert` can undo them.
 *
 * The restored pods then start with the new settings, which may be the fault. If the pods had exactly the previous
 * template, a later `helm rollback` would restore the settings and restart no pod. So the restored template keeps the
 * new checksum annotations, which also say truly what its pods have read.
 */

import { serves } from '../../../../../base/domain/actions/healing.ts';
import { checksumOf } from '../../../../../base/domain/diagnosis/deploy.ts';
import { at, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { nameList } from '../../../../safety/object-names.ts';
import { undoWhole } from '../../../diagnose/changes/owner-command.ts';
import { difference, type PatchOperation } from '../../../diagnose/release/difference.ts';
import type { VerdictFacts } from '../../../diagnose/release/facts.ts';
import { planRollback, type RollbackPlan } from '../../../diagnose/release/revisions.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { changedChecksums, leftOfDeploy, otherHalf, stepOfOwner } from './other-half.ts';

type Facts = ActionFacts & VerdictFacts;

const annotationsOf = ({ template }: RollbackPlan['to']) =>
  textsAt(template, 'metadata', 'annotations');

/**
 * Returns the changed checksum annotations that the restored template has to keep. The two empty results differ:
 * - `undefined`: no pod would start with a changed setting, since none stays or all previous pods still serve
 * - `[]`: pods would start with one, but the template has no checksum to keep
 */
const checksumsToKeep = (plan: RollbackPlan, facts: Facts) => {
  const staying = facts.peers.filter((pod) => pod.templateHash === plan.to.hash && serves(pod));
  if (staying.length >= facts.workload.desiredReplicas || !leftOfDeploy(plan, facts)?.isSetting)
    return undefined;
  return changedChecksums(plan);
};

/** Whether both revisions have a checksum in common. If not, the newer cannot be the result of a partial rollback. */
export const sharesChecksum = ({ from, to }: RollbackPlan): boolean =>
  Object.entries(annotationsOf(from)).some(
    ([name, value]) => checksumOf(name) !== undefined && annotationsOf(to)[name] === value,
  );

/**
 * Returns the plan as it is written, with the kept checksums. These make it a new revision, so its hash gets a `+` and
 * matches no existing pod.
 */
export const writtenPlan = (facts: ActionFacts): RollbackPlan | string => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return plan;
  const kept = checksumsToKeep(plan, facts as Facts) ?? [];
  if (kept.length === 0) return plan;
  const { metadata, spec } = Object(plan.to.template);
  const annotations = { ...annotationsOf(plan.to), ...Object.fromEntries(kept) };
  const template = { metadata: { ...metadata, annotations }, spec };
  const changes = [
    ...difference(at(plan.holder, 'spec', 'template'), template, '/spec/template'),
    ...plan.changes.filter(({ path }) => !path.startsWith('/spec/template/')),
  ];
  return { ...plan, changes, to: { ...plan.to, template, hash: `${plan.to.hash}+` } };
};

/** Refuses a partial rollback after which the deploy tool's undo would not replace the pods. */
export const whyNotHalf = (plan: RollbackPlan, facts: Facts): string | null => {
  const kept = checksumsToKeep(plan, facts);
  // The deploy tool's undo still works if no pod starts with the new settings, or if a kept checksum makes it replace
  // those pods. An Argo Rollout cannot keep a checksum, because it is promoted by the hash of an existing revision.
  const isRecoverable = kept === undefined || (kept.length > 0 && !facts.workload.argo);
  return isRecoverable ? null : otherHalf(plan, facts);
};

/**
 * Refuses a recorded patch that overwrites a checksum which now has to be kept. The previous pods may have gone, or an
 * edit may have come to light, while the request waited.
 */
export const dropsChecksum = (plan: RollbackPlan, facts: Facts): string | null => {
  const recorded = facts.record.spec?.intents.find(({ verb }) => verb === 'revert');
  const patch: readonly PatchOperation[] = JSON.parse(recorded?.body ?? '[]');
  const isPatched = (annotation: string): boolean => {
    // A JSON pointer writes `/` as `~1`. The patch overwrites the annotation if it writes this path or any parent of
    // it.
    const pointer = `/spec/template/metadata/annotations/${annotation.replace('/', '~1')}/`;
    return patch.some(({ path }) => pointer.startsWith(`${path}/`));
  };
  const isDropped = checksumsToKeep(plan, facts)?.some(([name]) => isPatched(name));
  return isDropped
    ? 'would now start pods with the new configuration, so the rollback is planned again'
    : null;
};

/** Warns of the workloads that would keep the release. An abort leaves the template, so it splits no deploy. */
const twinsWarning = ({ isAbort }: RollbackPlan, facts: Facts): string | null => {
  const { twins = [] } = facts.deploy ?? {};
  return twins.length === 0 || isAbort
    ? null
    : `was deployed with the same change as ${nameList(twins)}, which would keep it. To undo all of it, ${undoWhole(stepOfOwner(facts))}`;
};

/** What an approver has to weigh, as a clause about the workload. */
export const halfWarning = (plan: RollbackPlan, facts: Facts): string | null => {
  const left = leftOfDeploy(plan, facts);
  if (left === undefined) return twinsWarning(plan, facts);
  const pods = checksumsToKeep(plan, facts) ? ', so all pods start with it' : '';
  return `was deployed together with a change to ${left.name}, which may be the cause and would not be reverted${pods}. If the rollback does not help, ${undoWhole(stepOfOwner(facts))}`;
};
