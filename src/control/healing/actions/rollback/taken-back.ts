// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the risks of a rollback that only an approver can judge: sensitive settings that would go back, and a migration
 * in a pod's log.
 */

import { because, type Clauses, note } from '../../../../base/domain/actions/approval-case.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { planRollback, skippedBy, undoOf } from '../../diagnose/release/revisions.ts';
import { hasNotRun, verdictOn } from '../../diagnose/release/verdict.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { dependencies } from '../../execute/shared/deploy/dependencies.ts';
import { hookWarning } from '../../execute/shared/deploy/hooks.ts';
import { loggedMigrationWarning, unreadLogWarning } from '../../execute/shared/deploy/migration.ts';
import { sensitiveSettings } from '../../execute/shared/deploy/sensitive-settings.ts';
import {
  changedInTemplates,
  exchangedConfigMaps,
  type Setting,
} from '../../execute/shared/deploy/settings.ts';
import { possibleMigration } from './other-half.ts';
import type { RollbackParams } from './params.ts';

type Facts = ActionFacts<RollbackParams>;

/** Returns the ConfigMaps to read, so that the settings of both templates can be compared. */
export const settingReads = (facts: Facts) => {
  const plan = planRollback(facts);
  return typeof plan === 'string'
    ? {}
    : dependencies(exchangedConfigMaps(undoOf(plan, facts)), facts);
};

const allowsMigrations = ({ policyParams }: Facts): boolean =>
  Object(policyParams).afterMigration === 'Allow';

/** Returns since when pod logs are searched for a migration; `null` if they are not. */
export const migrationLogsSince = (facts: Facts): UnixMs | null => {
  const plan = planRollback(facts);
  if (typeof plan === 'string' || allowsMigrations(facts)) return null;
  return Math.min(...[plan.from, ...skippedBy(plan)].map(({ createdAtMs }) => createdAtMs));
};

/** Whether a setting is a Secret or a volume. Going back on these is no risk if no container of the release has run. */
const isAttachment = ({ source }: Setting): boolean => source === 'Secret' || source === 'Storage';

export const risksOfGoingBack = (facts: Facts): Clauses => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return [];
  const changed = changedInTemplates(undoOf(plan, facts), facts.dependencies);
  const hasRun = !hasNotRun(verdictOn(facts));
  return [
    ...sensitiveSettings(hasRun ? changed : changed.filter((each) => !isAttachment(each))),
    because('Migration', loggedMigrationWarning(facts) ?? unreadLogWarning(facts)),
  ];
};

/**
 * Completes a request that is made anyway. The note is no reason to ask, but the previous pods may go while the
 * request waits, and the approver should know of the hook by then.
 */
export const notesOnRelease = (facts: Facts): Clauses => {
  const plan = planRollback(facts);
  if (typeof plan === 'string' || plan.isAbort) return [];
  const isHookUnmentioned = !possibleMigration(plan, facts) && !hasNotRun(verdictOn(facts));
  return [note(isHookUnmentioned && hookWarning(undoOf(plan, facts), facts)?.text)];
};
