// SPDX-License-Identifier: Apache-2.0
/**
 * Decides the next state of a suspension. It never ends one in a way that would deploy the bad template again. The
 * controller first calls `withoutPurpose`. If that decides nothing, it queries Git and calls `afterAnswer`.
 */
import type { HealingAction } from '../../../api/healing-action.ts';
import type { GitBaseline, Suspension, SuspensionStatus } from '../../../api/suspension.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { durationMs } from '../../../base/domain/text/duration.ts';
import {
  actionIdOf,
  restoredAtMs,
  undoesDeploy,
} from '../../../kubernetes/objects/healing-action.ts';
import type { BadTemplateAnswer } from '../../gitops/bad-template.ts';
import { restoredByParent } from '../../gitops/parent.ts';
import {
  holdOf,
  isInEffect,
  isShared,
  partsOf,
  resumeCommand,
  suspendedText,
  templateHashOf,
  unlabelledHashOf,
} from '../../gitops/suspension.ts';
import { noticeOf } from '../report/suspension-text.ts';

const MAX_ANSWER_LENGTH = 1024;
const MAX_MESSAGE_LENGTH = 2048;

/** What was read live about one suspension. */
export interface SuspensionFacts {
  readonly record: HealingAction;
  readonly suspension: Suspension;
  /** The suspended objects and the workload; `null` if one is gone, `undefined` if it could not be read. */
  readonly objects: readonly unknown[];
  readonly workload: unknown;
  readonly baseline?: GitBaseline | undefined;
  /** The revert did harm, and was itself undone. */
  readonly isTakenBack?: boolean;
  /** Another HealingAction suspends the same Application. */
  readonly isJoined?: boolean;
  readonly nowMs: UnixMs;
}

/** Returns a message if the Application's parent has switched its sync back on. Once lost, a suspension stays lost. */
export const lossOf = ({ record, suspension, objects }: SuspensionFacts): string | null => {
  const before = record.status?.suspension;
  return before?.reason === 'RestoredByParent'
    ? before.message
    : restoredByParent(suspension, objects[0]);
};

const resuming = (
  { record, suspension, objects, isJoined = false }: SuspensionFacts,
  reason: NonNullable<SuspensionStatus['reason']>,
  why: string,
): SuspensionStatus => {
  const outcome = isShared({ ...holdOf(record, suspension), isJoined }, objects[0])
    ? 'stays suspended only for another Incident'
    : 'is resumed';
  return { state: 'Resuming', reason, message: `${suspendedText(suspension)} ${outcome}: ${why}` };
};

/** Ends a suspension that no longer protects anything. Returns `null` if the next state depends on Git. */
export const withoutPurpose = (facts: SuspensionFacts): SuspensionStatus | null => {
  const { record, suspension, objects, workload, baseline } = facts;
  const before = record.status?.suspension;
  const isStillSuspended = partsOf(holdOf(record, suspension)).some((each, index) =>
    isInEffect(each, objects[index]),
  );
  if (!isStillSuspended && before?.state === 'Resuming') return before;
  if (lossOf(facts) !== null) return null;
  if (restoredAtMs(record) === null)
    return resuming(facts, 'NotRolledBack', `the ${actionIdOf(record)} was not carried out`);
  if (facts.isTakenBack) return resuming(facts, 'NotRolledBack', 'the revert was taken back');
  if (!isStillSuspended) {
    const message = `${suspendedText(suspension)} is no longer the operator's to resume: somebody has changed or deleted it`;
    return { state: 'Resuming', reason: 'ChangedByUser', message };
  }
  // A revert need not change the template, so the template proves nothing here. If the bad values are deployed again,
  // the next revert joins this suspension.
  if (undoesDeploy(record)) return null;
  const isRedeployed =
    templateHashOf(workload) === suspension.badTemplate ||
    unlabelledHashOf(workload) === baseline?.templateHash;
  if (!isRedeployed) return null;
  return resuming(
    facts,
    'Redeployed',
    'a manual sync or an upgrade has deployed the bad template again',
  );
};

/** Returns whether a suspension has lasted longer than its policy allows. */
export const isOverdue = ({ spec, status, metadata }: HealingAction, nowMs: UnixMs): boolean =>
  nowMs - Date.parse(status?.actedAt ?? metadata.creationTimestamp) >=
  durationMs(spec.suspension?.escalateAfter ?? '0s');

/**
 * Returns the next state, given whether Git still has the bad release. Only `No` resumes a suspension that is in effect:
 * an unknown answer does not, and the deadline only makes it Overdue.
 */
export const afterAnswer = (
  facts: SuspensionFacts,
  { answer, message: fullMessage, revertedIn }: BadTemplateAnswer,
): SuspensionStatus => {
  const { record, suspension, nowMs } = facts;
  const message = fullMessage.slice(0, MAX_ANSWER_LENGTH);
  const loss = lossOf(facts);
  if (loss !== null) {
    // The Incident stays open until Git is fixed: without self-heal, the bad release returns with the next commit.
    // But nothing is suspended any more, so the deadline ends the wait for a fix that cannot be recognized.
    const isOver = answer === 'No' || (answer === 'Unknown' && isOverdue(record, nowMs));
    if (!isOver) return { state: 'Overdue', reason: 'RestoredByParent', message: loss };
    return {
      state: 'Resuming',
      reason: 'RestoredByParent',
      message,
      ...(revertedIn && { revertedIn }),
    };
  }
  if (answer === 'No')
    return { ...resuming(facts, 'FixedInGit', message), ...(revertedIn && { revertedIn }) };
  const suspended = suspendedText(suspension);
  const why = answer === 'Yes' ? message : `it is not known whether Git is fixed: ${message}`;
  const { escalateAfter } = suspension;
  if (!isOverdue(record, nowMs))
    return {
      state: 'Suspended',
      message: `${noticeOf(record, facts.baseline)}. Now ${why}`.slice(0, MAX_MESSAGE_LENGTH),
    };
  return {
    state: 'Overdue',
    message: `${suspended} has been suspended for more than ${escalateAfter}. Revert the bad release in Git. To resume regardless, which deploys what Git has: \`${resumeCommand(holdOf(record, suspension))}\`. Now ${why}`,
  };
};
