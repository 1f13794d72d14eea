// SPDX-License-Identifier: Apache-2.0
/**
 * Decides the next state of a suspension. It never ends one in a way that would deploy the bad template again. The
 * controller first calls `withoutPurpose`. If that decides nothing, it queries Git and calls `afterAnswer`.
 *
 * A suspension is "lost" if the parent of its Application, such as an ApplicationSet, has switched the sync back on.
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
  /**
   * The suspended objects, of which an Application is the first. An entry is `null` if the object is gone, and
   * `undefined` if it could not be read.
   */
  readonly objects: readonly unknown[];
  /** `null` or `undefined` as for `objects`. */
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

/** Builds the status that ends this action's suspension. Another action may still keep the object suspended. */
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

/**
 * Ends a suspension that no longer protects anything, whatever Git has. A suspension protects the good version that was
 * restored, so it has no purpose if nothing was restored, if a user has ended it, or if the bad template is back.
 *
 * Returns the status Resuming in these cases, and `null` if the next state depends on Git.
 *
 * The order matters: our own resume and a parent both leave the object unsuspended, just as a user does. So those two
 * are ruled out before the change is attributed to a user.
 */
export const withoutPurpose = (facts: SuspensionFacts): SuspensionStatus | null => {
  const { record, suspension, objects, workload, baseline } = facts;
  const before = record.status?.suspension;
  const isStillSuspended = partsOf(holdOf(record, suspension)).some((each, index) =>
    isInEffect(each, objects[index]),
  );
  // Our own resume has taken effect. The stored status keeps its reason, and the controller finishes the resume.
  if (!isStillSuspended && before?.state === 'Resuming') return before;
  // A lost suspension protects nothing either, but its Incident has to stay open until Git is fixed.
  const isLost = lossOf(facts) !== null;
  if (isLost) return null;
  // The action suspended the sync, but then stopped before it had restored the good version.
  const wasRestored = restoredAtMs(record) !== null;
  if (!wasRestored)
    return resuming(facts, 'NotRolledBack', `the ${actionIdOf(record)} was not carried out`);
  // The revert did harm and was undone, so the cluster again has what Git has.
  if (facts.isTakenBack) return resuming(facts, 'NotRolledBack', 'the revert was taken back');
  // Neither we nor a parent have ended the suspension, so a user has.
  if (!isStillSuspended) {
    const message = `${suspendedText(suspension)} is no longer the operator's to resume: somebody has changed or deleted it`;
    return { state: 'Resuming', reason: 'ChangedByUser', message };
  }
  // What remains is to check whether the bad template is back, which works only for a rollback. A revert may have
  // restored just a ConfigMap, so its template may have been the same all along. Its suspension stays even if the bad
  // values are deployed again, and the next revert then joins it.
  const isRevert = undoesDeploy(record);
  if (isRevert) return null;
  // The second comparison ignores version labels, and so finds the same template in a newer version of a chart.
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
 * Returns the next state, given the answer to "does Git still have the bad release?". Only `No` resumes a suspension
 * that is in effect: an unknown answer does not, and the deadline only makes it Overdue. A lost suspension is Overdue
 * at once, which escalates its Incident.
 */
export const afterAnswer = (
  facts: SuspensionFacts,
  { answer, message: fullMessage, revertedIn }: BadTemplateAnswer,
): SuspensionStatus => {
  const { record, suspension, nowMs } = facts;
  const message = fullMessage.slice(0, MAX_ANSWER_LENGTH);
  const loss = lossOf(facts);
  if (loss !== null) {
    // The sync is on again, so even if the good version still runs, the next commit brings the bad release back. Hence
    // the wait for a fix in Git goes on. If it is unknown whether Git is fixed, the wait ends at the deadline: nothing
    // is suspended any more, so ending it deploys nothing.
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
