// SPDX-License-Identifier: Apache-2.0
/** Words what an Incident says while a HealingAction keeps the GitOps sync suspended, so that a bad release stays undone. */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { IncidentStatus } from '../../../api/incident.ts';
import type { GitBaseline } from '../../../api/suspension.ts';
import { isSuspending } from '../../../kubernetes/objects/healing-action.ts';
import { heldText, holdOf, resumeCommand } from '../../gitops/suspension.ts';

/** Builds `status.suspension` of an Incident. */
export const suspensionOf = (
  actions: readonly HealingAction[],
  baseline: GitBaseline | undefined,
): IncidentStatus['suspension'] => {
  // A suspension that a parent object has overwritten holds nothing back any more, so it is not shown.
  const action = actions.findLast(
    (each) => isSuspending(each) && each.status?.suspension?.reason !== 'RestoredByParent',
  );
  // The first step of the action is the one that suspends the sync.
  const since = action?.status?.steps?.[0]?.sentAt;
  if (action?.spec.suspension === undefined || since === undefined) return undefined;
  return {
    since,
    held: heldText(action.spec.suspension, baseline?.refusal !== undefined),
    resumeCommand: resumeCommand(holdOf(action, action.spec.suspension)),
  };
};

/** Says what a HealingAction has suspended, and how to resume it. Empty if it has suspended nothing. */
export const noticeOf = (action: HealingAction, baseline: GitBaseline | undefined): string => {
  const suspension = suspensionOf([action], baseline);
  return suspension === undefined
    ? ''
    : `${suspension.held}. To resume now, even with the bad release: \`${suspension.resumeCommand}\``;
};
