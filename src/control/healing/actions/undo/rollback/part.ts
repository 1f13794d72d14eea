// SPDX-License-Identifier: Apache-2.0
/** Describes a rollback for the checks and risks of `actions/undo`. */

import { serves } from '../../../../../base/domain/actions/healing.ts';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { at } from '../../../../../kubernetes/objects/raw-json.ts';
import {
  planRollback,
  type RollbackPlan,
  skippedBy,
  undoOf,
} from '../../../diagnose/release/revisions.ts';
import { hasNotRun, verdictOn } from '../../../diagnose/release/verdict.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { onlyOfPrevious } from '../dependencies.ts';
import type { Part } from '../writer.ts';
import type { RollbackParams } from './params.ts';
import { writtenPlan } from './partial.ts';

type Facts = ActionFacts<RollbackParams>;

const allowsMigrations = ({ policyParams }: Pick<Facts, 'policyParams'>): boolean =>
  at(policyParams, 'afterMigration') === 'Allow';

export const ignoredMigrations = (
  { isAbort, to }: RollbackPlan,
  facts: Pick<Facts, 'peers' | 'policyParams'>,
): Part['ignores'] => {
  if (isAbort || allowsMigrations(facts)) return 'AnyMigration';
  // While only previous pods serve, a rollback exposes the data to nothing new.
  const serving = facts.peers.filter(serves);
  return serving.length > 0 && serving.every(({ templateHash }) => templateHash === to.hash)
    ? 'MigrationSteps'
    : undefined;
};

export const partOf = (facts: Facts): Part | undefined => {
  const plan = planRollback(facts);
  const written = writtenPlan(facts);
  if (typeof plan === 'string' || typeof written === 'string') return undefined;
  const undo = undoOf(plan, facts);
  const hasRunOnClaim = facts.peers.some(
    (pod) => pod.claims.length > 0 && undo.isNew(pod) && pod.phase !== 'Pending',
  );
  return {
    undo,
    reachesPods: true,
    stops: ({ templateHash }) => templateHash !== written.to.hash,
    needs: onlyOfPrevious(undo),
    // An abort keeps the stable pods, with the logins that they have.
    changesLogin: plan.isAbort === true,
    hasNotRun: hasNotRun(verdictOn(facts)),
    hasRunOnClaim: hasRunOnClaim && !plan.isAbort,
    ignores: ignoredMigrations(plan, facts),
  };
};

/** Returns since when pod logs are searched for a migration; `null` if they are not. */
export const migrationLogsSince = (facts: Facts): UnixMs | null => {
  const plan = planRollback(facts);
  if (typeof plan === 'string' || allowsMigrations(facts)) return null;
  return Math.min(...[plan.from, ...skippedBy(plan)].map(({ createdAtMs }) => createdAtMs));
};
