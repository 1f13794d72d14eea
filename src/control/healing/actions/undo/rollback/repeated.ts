// SPDX-License-Identifier: Apache-2.0
/**
 * Judges a revision that follows an undo: the same template deployed again, a revision that Homeostat itself has made,
 * or one bad release from Git after another. After a suspension, the first bad release is rolled back like any other;
 * then a user decides.
 */

import type { ActionSummary } from '../../../../../base/domain/actions/healing.ts';
import { isHomeostatChange } from '../../../../../base/domain/diagnosis/change.ts';
import { gitToolOf } from '../../../../../kubernetes/objects/replica-owner.ts';
import { planRollback, type RollbackPlan } from '../../../diagnose/release/revisions.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { sharesChecksum } from './partial.ts';

/** Bad releases in a row that are rolled back without approval. */
const MAX_IN_A_ROW = 2;
/** A release that comes more than this long after a rollback is unrelated to it. */
export const SEQUEL_MS = 24 * 3_600_000;

/**
 * The other rollbacks that have acted within `SEQUEL_MS`, and since the revision to restore was created, oldest first.
 * No sound release lies between them, or that would be the revision to restore.
 */
const earlierRollbacks = (
  { to }: RollbackPlan,
  { history, record, nowMs }: ActionFacts,
): readonly ActionSummary[] =>
  history
    .filter(
      ({ name, action, phase }) =>
        action === 'rollback' && name !== record.name && phase !== 'Blocked',
    )
    .filter(
      ({ actedAtMs }) =>
        actedAtMs !== null && actedAtMs > Math.max(to.createdAtMs, nowMs - SEQUEL_MS),
    )
    .toSorted((a, b) => a.createdAtMs - b.createdAtMs);

/**
 * Whether a rolled-back template is back because Git has released it again, after the suspension had ended with a fix.
 * That is a new bad release, and not a user overruling the rollback. It does not apply if that rollback did not help.
 */
export const isReleasedAgain = (plan: RollbackPlan, facts: ActionFacts): boolean => {
  const last = earlierRollbacks(plan, facts).at(-1);
  // Right after a rollback, the workload has the older of the two revisions.
  const isNewer = plan.from.createdAtMs > plan.to.createdAtMs;
  return isNewer && last?.resumedFor === 'FixedInGit' && last.reason !== 'Ineffective';
};

/** A controller creates the revision of a template within this time of the write. */
const REVISION_MS = 10_000;

/**
 * Whether an undo by Homeostat has made the current revision, so that the previous one is the bad one. Both sources are
 * needed: the change log knows every workload of a revert, and the HealingAction outlasts a restart.
 */
export const isMadeByRevert = (plan: RollbackPlan, { history, changes }: ActionFacts): boolean => {
  const recordedMs = history
    // An ordinary rollback reuses an old revision. Only a partial one, which keeps a checksum, makes a new revision.
    .filter(({ action }) => action === 'revert' || (action === 'rollback' && sharesChecksum(plan)))
    .flatMap(({ actedAtMs }) => actedAtMs ?? []);
  const loggedMs = (changes?.own ?? [])
    .filter((each) => each.kind === 'Template' && isHomeostatChange(each))
    .map(({ atMs }) => atMs);
  return [...recordedMs, ...loggedMs].some(
    (atMs) => Math.abs(plan.from.createdAtMs - atMs) <= REVISION_MS,
  );
};

/** Asks for approval once `MAX_IN_A_ROW` releases from Git were rolled back one after the other; `null` before that. */
export const tooManyInARow = (facts: ActionFacts): string | null => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return null;
  const { length: count } = earlierRollbacks(plan, facts).filter(
    // Only a rollback that suspended Git has `resumedFor`.
    ({ resumedFor }) => resumedFor !== undefined,
  );
  return count < MAX_IN_A_ROW
    ? null
    : `the last ${count} releases from Git were bad too, and were rolled back: check what keeps releasing, such as image automation`;
};

/**
 * Says that a release has been deployed again after its undo, as a clause about the workload. A pipeline does that
 * without anybody's decision. It does not apply under Git, which deploys again at every sync, nor after a rollback that
 * did not help, when deploying again is right.
 */
export const cameBack = (plan: RollbackPlan, facts: ActionFacts): string | null => {
  const { from, to, holder, revisions } = plan;
  // The newest revision reuses an earlier template, and the rollback would return to the revision just before it.
  const isBack =
    from.isReused && to === revisions[1] && (revisions[0]?.createdAtMs ?? 0) > to.createdAtMs;
  if (!isBack || gitToolOf(holder, 'template') !== null) return null;
  // If Homeostat made this revision, it is the undo itself, and nothing came back. That is judged by time, so a deploy
  // within seconds of the undo would be mistaken for it, unless the change log shows that it overwrote the undo.
  const last = facts.changes?.own.findLast(({ kind }) => kind === 'Template');
  const isRedeployed = last?.overwritesMs !== undefined && !isHomeostatChange(last);
  if (!isRedeployed && isMadeByRevert(plan, facts)) return null;
  if (earlierRollbacks(plan, facts).at(-1)?.reason === 'Ineffective') return null;
  return `has a template that came back after it had been rolled back (revision ${from.number}): if that was not intended, also stop what deploys it`;
};
