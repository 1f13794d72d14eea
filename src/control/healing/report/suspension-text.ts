// SPDX-License-Identifier: Apache-2.0
/** What an Incident says about a suspension, from its first write on. Pure. */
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
  const record = actions.findLast(
    (each) => isSuspending(each) && each.status?.suspension?.reason !== 'RestoredByParent',
  );
  const since = record?.status?.steps?.[0]?.sentAt;
  return record?.spec.suspension === undefined || since === undefined
    ? undefined
    : {
        since,
        held: heldText(record.spec.suspension, baseline?.refusal !== undefined),
        resumeCommand: resumeCommand(holdOf(record, record.spec.suspension)),
      };
};

/** Says what a HealingAction holds, and how to resume; empty if it holds nothing. */
export const noticeOf = (record: HealingAction, baseline: GitBaseline | undefined): string => {
  const suspension = suspensionOf([record], baseline);
  return suspension === undefined
    ? ''
    : `${suspension.held}. To resume now, even with the bad release: \`${suspension.resumeCommand}\``;
};
