// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether the previous version may be unable to read the data. Evidence rules the undo out: a Job or an init
 * container that is named or logged as a migration, or a known database that has run on a new image. Any other new
 * image on a volume, and a mere hook, is a guess, and makes the undo ask.
 */

import { because, type Clauses, note } from '../../../../../base/domain/actions/approval-case.ts';
import type { SeenJob } from '../../../../../base/domain/diagnosis/migration.ts';
import { humanDuration } from '../../../../../base/domain/text/duration.ts';
import { at } from '../../../../../kubernetes/objects/raw-json.ts';
import { gitToolOf } from '../../../../../kubernetes/objects/replica-owner.ts';
import { couldBeCause } from '../../../diagnose/release/relevance.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import type { Part } from '../writer.ts';
import { upgradesIn } from './data-upgrade.ts';
import { awaitedHook, hookWarning, isExcused } from './hooks.ts';
import { migrationOf } from './migration.ts';

type Release = Pick<Part, 'undo' | 'hasNotRun' | 'ignores'>;

/** Finds the Job or init container, and the new images on volumes, that may have changed data. */
const suspectsIn = (
  { undo: whole, hasNotRun, ignores }: Release,
  counts = (_: SeenJob): boolean => true,
) => {
  if (ignores === 'AnyMigration') return { step: undefined, upgrades: [] };
  // A skipped release with the same containers as one that has never run has not run either.
  const skipped = whole.skipped?.filter(({ from }) => !hasNotRun || couldBeCause(from, whole.from));
  const undo = { ...whole, skipped: skipped ?? [] };
  const step = migrationOf(undo, { hasRun: !hasNotRun, counts });
  return {
    step: ignores === 'MigrationSteps' ? undefined : step,
    upgrades: upgradesIn(undo).filter(({ isSkipped }) => isSkipped || !hasNotRun),
  };
};

/** Names what has migrated the data, by the evidence. */
export const provenMigration = (part: Part, facts: ActionFacts): string | undefined => {
  // A refused revert has no templates to compare, so only the Job that the Incident has recorded counts.
  if (facts.revert?.refusal) return facts.deploy?.migration && `Job ${facts.deploy.migration}`;
  const { step, upgrades } = suspectsIn(part, (job) => !isExcused(job, facts));
  const isLogged = facts.migrationLogs?.migratedBy !== undefined;
  // A pull request is opened without approval, and could not state the risk.
  const cannotAsk =
    at(facts.params, 'pullRequest') === true && gitToolOf(part.undo.raw, 'template') !== null;
  return step ?? upgrades.find(({ isKnown }) => isKnown || isLogged || cannotAsk)?.by;
};

/** Names what may have migrated the data, even if only by a guess. */
export const possibleMigration = (release: Release): string | undefined => {
  const { step, upgrades } = suspectsIn(release);
  return step ?? upgrades[0]?.by;
};

export const hasUpgrade = (part: Part): boolean => suspectsIn(part).upgrades.length > 0;

/** Says which Job the new pods may still be waiting for. */
export const awaitedJob = (part: Part, facts: ActionFacts): string | null =>
  possibleMigration(part) ? awaitedHook(part.undo, facts) : null;

/** Words the guess that a release has changed the files on its volume; `undefined` if it cannot have. */
const volumeWarning = (part: Part, facts: ActionFacts): string | undefined => {
  const [upgrade] = suspectsIn(part).upgrades;
  if (upgrade === undefined && !part.hasRunOnClaim) return undefined;
  const slowerMs = facts.release?.slowerStartMs;
  const sign = slowerMs
    ? `, and took ${humanDuration(slowerMs)} longer to start than before, as a conversion would`
    : '';
  return `${upgrade?.by ?? 'the release'} has run on persistent data${sign}: check that the previous version can still read it`;
};

export const dataRisks = (part: Part, facts: ActionFacts): Clauses => {
  const hook = hookWarning(part.undo, facts);
  return [
    // A hook that does not count is still noted: the previous pods may go while the request waits.
    possibleMigration(part) ? hook : note(!part.hasNotRun && hook?.text),
    because('Migration', volumeWarning(part, facts)),
  ];
};
