// SPDX-License-Identifier: Apache-2.0
/** Finds the command with which a user can roll back when Homeostat does not. */

import type { ManualStep } from '../../../../../api/replication.ts';
import { originOf } from '../../../../../kubernetes/objects/origin.ts';
import { ownerStep } from '../../../diagnose/changes/owner-command.ts';
import type { RollbackPlan } from '../../../diagnose/release/revisions.ts';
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
