// SPDX-License-Identifier: Apache-2.0
/** Words the commands with which a user can roll back when Homeostat does not. */

import type { ManualStep } from '../../../../api/replication.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { templateCommand } from '../../../../kubernetes/objects/helm-fields.ts';
import { originOf } from '../../../../kubernetes/objects/origin.ts';
import { gitToolOf } from '../../../../kubernetes/objects/replica-owner.ts';
import { FIX_NOW } from '../../../incidents/text/fix-now.ts';
import { ownerStep, undoWhole } from '../../diagnose/changes/owner-command.ts';
import { type RollbackPlan, undoCommand } from '../../diagnose/release/revisions.ts';
import { lastManagerOf } from './other-half.ts';

/**
 * Returns the `helm rollback` that undoes the release; `undefined` for an abort, or if Helm did not make the release.
 */
export const helmRollback = (plan: RollbackPlan): ManualStep | undefined => {
  const { holder, isAbort } = plan;
  const manager = lastManagerOf(plan);
  return !isAbort && originOf(holder, manager)?.kind === 'Helm'
    ? ownerStep(holder, manager)
    : undefined;
};

/**
 * Words the command that fits: an abort, Helm's rollback, or else a plain undo, which Git would overwrite at its next
 * sync.
 */
export const manualRollback = (plan: RollbackPlan, ref: WorkloadRef): string => {
  const { holder, to, isAbort } = plan;
  const helm = helmRollback(plan);
  if (isAbort)
    return `${FIX_NOW.abort}: \`kubectl argo rollouts abort ${ref.name} -n ${ref.namespace}\``;
  if (helm) return `${FIX_NOW.rollBack}, ${undoWhole(helm)}`;
  const tool = gitToolOf(holder, 'template');
  const gitAdvice = tool === null ? '' : `, revert the commit, or until ${tool} syncs again`;
  return `${FIX_NOW.rollBack}${gitAdvice}: ${templateCommand(undoCommand(ref, to), holder)}`;
};
