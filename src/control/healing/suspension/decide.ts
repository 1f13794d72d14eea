// SPDX-License-Identifier: Apache-2.0
/** Decides whether a suspension goes on. Pure. It never ends one in a way that would redeploy the bad template. */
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

/** What was read live about one suspension. */
export interface SuspensionFacts {
  readonly record: HealingAction;
  readonly suspension: Suspension;
  /** The suspended objects and the workload; `null` if one is gone, `undefined` if it could not be read. */
  readonly objects: readonly unknown[];
  readonly workload: unknown;
  readonly baseline?: GitBaseline | undefined;
  readonly isTakenBack?: boolean;
  readonly isJoined?: boolean;
  readonly nowMs: UnixMs;
}

/** Says that the parent has undone the suspension, which is final. */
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

/** Returns the end of a suspension that protects nothing any more; `null` if Git decides. */
export const withoutPurpose = (facts: SuspensionFacts): SuspensionStatus | null => {
  const { record, suspension, objects, workload, baseline } = facts;
  const before = record.status?.suspension;
  const isHeld = partsOf(holdOf(record, suspension)).some((each, at) =>
    isInEffect(each, objects[at]),
  );
  if (!isHeld && before?.state === 'Resuming') return before;
  if (lossOf(facts) !== null) return null;
  if (restoredAtMs(record) === null)
    return resuming(facts, 'NotRolledBack', `the ${actionIdOf(record)} was not carried out`);
  if (facts.isTakenBack) return resuming(facts, 'NotRolledBack', 'the revert was taken back');
  if (!isHeld) {
    const message = `${suspendedText(suspension)} is no longer the operator's to resume: somebody has changed or deleted it`;
    return { state: 'Resuming', reason: 'ChangedByUser', message };
  }
  // A revert may leave the template as it is. If its values are deployed again, the next one joins this suspension.
  if (undoesDeploy(record)) return null;
  return templateHashOf(workload) === suspension.badTemplate ||
    unlabelledHashOf(workload) === baseline?.templateHash
    ? resuming(
        facts,
        'Redeployed',
        'a manual sync or an upgrade has deployed the bad template again',
      )
    : null;
};

/** Returns whether a suspension has lasted longer than its policy allows. */
export const isOverdue = ({ spec, status, metadata }: HealingAction, nowMs: UnixMs): boolean =>
  nowMs - Date.parse(status?.actedAt ?? metadata.creationTimestamp) >=
  durationMs(spec.suspension?.escalateAfter ?? '0s');

/** Returns the state of a suspension that follows from Git. An unknown answer keeps it, and so does the deadline. */
export const afterAnswer = (
  facts: SuspensionFacts,
  { answer, message: whole, revertedIn }: BadTemplateAnswer,
): SuspensionStatus => {
  const { record, suspension, nowMs } = facts;
  const message = whole.slice(0, 1024);
  const loss = lossOf(facts);
  // Without self-heal, the bad release returns only with the next commit, so the Incident stays open.
  // Nothing is held, so the deadline ends the wait for a fix that cannot be recognized.
  if (loss !== null)
    return answer === 'No' || (answer === 'Unknown' && isOverdue(record, nowMs))
      ? {
          state: 'Resuming',
          reason: 'RestoredByParent',
          message,
          ...(revertedIn && { revertedIn }),
        }
      : { state: 'Overdue', reason: 'RestoredByParent', message: loss };
  if (answer === 'No')
    return { ...resuming(facts, 'FixedInGit', message), ...(revertedIn && { revertedIn }) };
  const what = suspendedText(suspension);
  const why = answer === 'Yes' ? message : `it is not known whether Git is fixed: ${message}`;
  const { escalateAfter } = suspension;
  if (!isOverdue(record, nowMs))
    return {
      state: 'Suspended',
      message: `${noticeOf(record, facts.baseline)}. Now ${why}`.slice(0, 2048),
    };
  return {
    state: 'Overdue',
    message: `${what} has been suspended for more than ${escalateAfter}. Revert the bad release in Git. To resume regardless, which deploys what Git has: \`${resumeCommand(holdOf(record, suspension))}\`. Now ${why}`,
  };
};
