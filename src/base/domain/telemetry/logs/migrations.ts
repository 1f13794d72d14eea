// SPDX-License-Identifier: Apache-2.0
/** Recognizes from a log that a program has migrated its data, which makes a rollback risky. */

import { classifyError } from './error-classes.ts';

const MAX_LINE = 1_000;

/** What migration tools log for a step that they apply. */
const APPLIED_STEP: Readonly<Record<string, RegExp>> = {
  alembic: /running upgrade .{0,80}->/i,
  django: /applying \w+\.\d{4}_/i,
  railsAndSequelize: /== .{1,200}: migrat(ing|ed)|migrating to \w+ \(\d+\)/i,
  flyway: /migrating schema .{1,100} to version/i,
  liquibase: /running changeset|changeset .{1,300} ran successfully/i,
  laravel: /migrat(ing|ed): +\d|\d{4}_\d\d_\d\d_\d{6}_\w+ .{0,200}done/i,
  goose: /\bOK +\d+_\S+\.(sql|go)/,
  golangMigrate: /\b\d+\/u \w+/,
  ecto: /== (running|migrated) \d{6}/i,
  gitea: /migration\[\d+\]/i,
  namedStep: /\b(applying|applied|executing|executed|running|ran) migration\b(?! (check|lock))/i,
  finishedStep: /\bmigration \S+ (has been |was )?(applied|executed)/i,
  counted:
    /\b(applied|applying|ran|run:|running|executed) [1-9]\d* (\w+ )?migrations?\b|\b[1-9]\d* migrations? (applied|executed|ran)/i,
  statement: /\b(alter table|drop table|rename column|drop column)\b/i,
};

/**
 * A general announcement, such as `running migrations` or `upgrading the database`. Many programs log one at each start,
 * so it counts only if no line says that there was nothing to do.
 */
const ANNOUNCED =
  /\b(run(ning)?|ran|appl(y|ying|ied)|start(ing|ed)|perform(ing|ed)|execut(ing|ed)|finished|completed) (\w+ ){0,3}migrations?\b|\bmigrations? (\w+ ){0,2}(complete|done|finished|succe|applied|started|ran)|\bmigrat(ing|ed)\b|\b(upgrad|updat|convert)(ing|ed|e) (the )?(database|db|schema)\b|\b(database|db|schema) (\w+ )?upgraded?\b/i;

/** An error may tell the user how to migrate, as in `then run 'app db upgrade'`. That announces nothing. */
const ADVISED_COMMAND = /\b(run|execute|use):? (['"`]).{1,200}?\2/gi;

/** `no pending migrations`, `nothing to migrate`, `schema is up to date` */
const NOTHING_TO_DO =
  /\b(no|0) (\w+ ){0,2}migrations?\b|nothing to (migrate|apply)|\b(schema|database|db|migrations?|already)\b.{0,60}\bup[ -]to[ -]date|skipp(ing|ed) (\w+ )?migrations?|migrat.{0,60}(no change|performed=0)/i;

const linesOf = (log: string): readonly string[] =>
  log.split('\n').map((line) => line.slice(0, MAX_LINE));

export type MigrationResult = 'Migrated' | 'NothingToDo';

/** Returns what a log says for certain. An announcement alone is neither result. */
export const migrationResult = (log: string): MigrationResult | undefined => {
  const lines = linesOf(log);
  const steps = Object.values(APPLIED_STEP);
  if (lines.some((line) => steps.some((step) => step.test(line)))) return 'Migrated';
  return lines.some((line) => NOTHING_TO_DO.test(line)) ? 'NothingToDo' : undefined;
};

export const showsMigration = (log: string): boolean => {
  const result = migrationResult(log);
  if (result) return result === 'Migrated';
  return linesOf(log).some((line) => ANNOUNCED.test(line.replace(ADVISED_COMMAND, '')));
};

/** Classifying a line is costly, and an error of this kind repeats. */
const MAX_ERRORS = 40;

/** Whether one of the last errors in a log says that the database rejects a statement. */
export const showsBadStatements = (log: string): boolean =>
  linesOf(log)
    .filter((line) => /error|exception|fatal|panic/i.test(line))
    .slice(-MAX_ERRORS)
    .some((line) => classifyError(line).includes('BadStatement'));
