// SPDX-License-Identifier: Apache-2.0
/** A HealingAction and its approval request in words. */

import type { HealingAction } from '../../../api/healing-action.ts';
import { jobResultText } from '../../../api/remediation-rule.ts';
import { revertedText } from '../../../api/revert.ts';
import { traitsOf } from '../../../base/domain/actions/action-traits.ts';
import { deployName } from '../../../base/domain/diagnosis/deploy.ts';
import type { ApprovalRequest } from '../../../kubernetes/objects/approval-request.ts';
import {
  actedOn,
  actionIdOf,
  appliedAt,
  wordsOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { clockText, deadlineText, estimateText, type Reading } from './time.ts';
import { sentences } from './words.ts';

export const objectText = (action: HealingAction): string => {
  const { revert } = action.spec;
  if (!revert) return `${actedOn(action).kind} ${actedOn(action).name}`;
  const origin = revert.takesBack ? undefined : revert.deploy?.origin;
  return origin
    ? deployName({ manager: '', origin: { ...origin, chart: undefined } })
    : revertedText(revert);
};

/** Such as `restart of pod web-1`. */
export const actionText = (action: HealingAction): string =>
  `${wordsOf(action).noun} of ${objectText(action)}`;

/** Such as `replaced pod web-1`. */
export const appliedText = (action: HealingAction): string =>
  `${traitsOf(actionIdOf(action)).words.did} ${objectText(action)}${action.status?.job ? ` (${jobResultText(action.status.job)})` : ''}`;

/** Says why an action asks, without the change that it undoes: the cause and the restored fields both name that. */
export const approvalReasonText = ({ spec }: HealingAction): string | undefined =>
  spec.approvalCase?.clauses.map(({ text }) => text).join('; ');

const takeBackText = ({ spec: { revert, raisedLimit } }: HealingAction): string => {
  if (revert)
    return 'to take that back, deploy the change again: Homeostat asks before it undoes it a second time';
  return raisedLimit
    ? `to take that back, set the memory limit of container ${raisedLimit.container} to ${raisedLimit.current} again, or deploy the manifest`
    : 'a replaced pod cannot be brought back: to be asked next time, remove the waiver';
};

/** Says that an action runs alone because of a waiver, and how to take it back; empty for any other. */
export const waiverText = (action: HealingAction): string => {
  const { approvalCase, step, mode } = action.spec;
  return approvalCase?.waived && mode === 'Auto'
    ? sentences(
        `the ${actionText(action)} needed no approval, because the policy lets its step ${step.name} run alone (\`waive: [${approvalCase.waived.join(', ')}]\`)`,
        takeBackText(action),
      )
    : '';
};

/** Returns whether an action has changed something that was not undone. */
export const isApplied = (action: HealingAction): boolean => appliedAt(action) !== undefined;

/** The times of a request, as {@link ApprovalRequest} has them. */
type Deadlines = Pick<ApprovalRequest, 'deadline' | 'decideBy'>;

/** Returns when a decision is needed at the latest; Infinity if that is not known. */
export const dueMs = ({ deadline, decideBy }: Deadlines): number =>
  Math.min(...[deadline, decideBy ?? deadline].map(Date.parse).filter(Number.isFinite), Infinity);

/** A later expiry is no deadline: the failure goes on, or comes again, long before it. */
const NEAR_EXPIRY_MS = 3_600_000;

export const hasDeadline = (request: Deadlines, { nowMs }: Reading): boolean =>
  request.decideBy !== undefined || dueMs(request) - nowMs <= NEAR_EXPIRY_MS;

/** Says how long is left to decide, such as `decide within about 4 minutes (by 02:14)`. */
export const urgencyText = (request: Deadlines, reading: Reading): string => {
  const atMs = dueMs(request);
  if (atMs <= reading.nowMs) return 'decide now';
  return hasDeadline(request, reading)
    ? `decide ${deadlineText(atMs, reading)}`
    : 'decide as soon as you can';
};

/** Gives the real deadline of a request, and then its expiry. */
export const decisionText = (request: Deadlines, reading: Reading): string => {
  const [atMs, expiresMs] = [dueMs(request), Date.parse(request.deadline)];
  const urgency = urgencyText(request, reading);
  const why =
    atMs > reading.nowMs
      ? ' to prevent the failure'
      : ': it may be too late to prevent the next failure';
  // The same time of day tomorrow would look as if it had passed.
  const isFar = reading.medium === 'screen' && expiresMs - reading.nowMs > NEAR_EXPIRY_MS;
  const expiry = isFar ? estimateText(expiresMs, reading) : `at ${clockText(expiresMs, reading)}`;
  return sentences(
    atMs < expiresMs ? `${urgency}${why}` : urgency,
    expiresMs > reading.nowMs && `the request expires ${expiry}`,
  );
};
