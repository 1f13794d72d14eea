// SPDX-License-Identifier: Apache-2.0
/** What a rollback would take back that only an approver can judge. Pure. */

import { because, type Clauses } from '../../../../base/domain/actions/approval-case.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { planRollback, skippedBy, undoOf } from '../../diagnose/release/revisions.ts';
import { hasNotRun, verdictOn } from '../../diagnose/release/verdict.ts';
import type { ActionFacts } from '../../execute/action.ts';
import { dependencies } from '../../execute/shared/deploy/dependencies.ts';
import { loggedMigrationWarning } from '../../execute/shared/deploy/migration.ts';
import { sensitiveSettings } from '../../execute/shared/deploy/sensitive-settings.ts';
import {
  changedInTemplates,
  exchangedConfigMaps,
  type Setting,
} from '../../execute/shared/deploy/settings.ts';
import type { RollbackParams } from './preconditions.ts';

type Facts = ActionFacts<RollbackParams>;

export const settingReads = (facts: Facts) => {
  const plan = planRollback(facts);
  return typeof plan === 'string'
    ? {}
    : dependencies(exchangedConfigMaps(undoOf(plan, facts)), facts);
};

const allowsMigrations = ({ policyParams }: Facts): boolean =>
  Object(policyParams).afterMigration === 'Allow';

export const migrationLogsSince = (facts: Facts): UnixMs | null => {
  const plan = planRollback(facts);
  if (typeof plan === 'string' || allowsMigrations(facts)) return null;
  return Math.min(...[plan.from, ...skippedBy(plan)].map(({ createdAtMs }) => createdAtMs));
};

/** A container that could not be created has not got the Secret or the volume that its release names. */
const isAttachment = ({ source }: Setting): boolean => source === 'Secret' || source === 'Storage';

export const risksOfGoingBack = (facts: Facts): Clauses => {
  const plan = planRollback(facts);
  if (typeof plan === 'string') return [];
  const changed = changedInTemplates(undoOf(plan, facts), facts.dependencies);
  const hasRun = !hasNotRun(verdictOn(facts));
  return [
    ...sensitiveSettings(hasRun ? changed : changed.filter((each) => !isAttachment(each))),
    because('Migration', loggedMigrationWarning(facts)),
  ];
};
