// SPDX-License-Identifier: Apache-2.0
/**
 * Decides which Jobs of a release rule out a `rollback` or a `revert`. Charts run their hooks at every upgrade, often
 * under the name `migrate`, and most runs change nothing. So a hook alone only makes the undo ask.
 *
 * | The Job | The undo |
 * | --- | --- |
 * | has logged a migration, or the workload shows one | is refused |
 * | is named as a migration, and is no hook | is refused, since someone has started it for this release |
 * | is a hook that is named as a migration | asks in a total outage, or while only previous pods serve |
 * | has no such name, or has logged that there was nothing to do | asks |
 */

import { z } from 'zod';
import { because, type Clause } from '../../../../../base/domain/actions/approval-case.ts';
import { PROGRESS_DEADLINE_MS } from '../../../../../base/domain/cluster/workload-kinds.ts';
import { isNamedMigration, type SeenJob } from '../../../../../base/domain/diagnosis/migration.ts';
import { humanDuration } from '../../../../../base/domain/text/duration.ts';
import type { Undo } from '../../../diagnose/release/undo.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { jobsOfDeploy } from './migration.ts';

export const afterHook = z
  .enum(['RequireApproval', 'Refuse'])
  .optional()
  .describe('No effect. An undo always asks after a hook that shows no migration.');

/** How long a running Job that is not named as a migration delays the request. */
const RUNNING_MS = 120_000;
/** How long pods that do not exit get to recover after a Job. This covers the delay of request metrics. */
const RECOVERY_MS = 90_000;
/** The kubelet's longest back-off, with time to start the container. */
const BACKOFF_MS = 330_000;

const runOf = ({ name, createdMs }: SeenJob, { jobRuns }: ActionFacts) =>
  jobRuns?.find((each) => each.name === name && each.createdMs === createdMs);

const looksLikeMigration = ({ name, images, runsMigration }: SeenJob): boolean =>
  runsMigration === true || isNamedMigration([name, ...images].join());

/** Statements that the database rejects show that the schema is not what one of the two versions expects. */
const workloadShowsMigration = ({ migrationLogs, diagnosed }: ActionFacts): boolean =>
  migrationLogs?.migratedBy !== undefined ||
  migrationLogs?.hasBadStatements === true ||
  diagnosed?.errors.includes('BadStatement') === true;

/** An undo cannot make a total outage worse for the requests, and previous pods that serve have the data already. */
const hasLittleToLose = ({ isTotalOutage, previousServes }: ActionFacts): boolean =>
  isTotalOutage === true || previousServes === true;

/** Whether a Job that may have migrated data is only a reason to ask. */
export const isExcused = (job: SeenJob, facts: ActionFacts): boolean => {
  const log = runOf(job, facts)?.log;
  if (log === 'Migrated' || workloadShowsMigration(facts)) return false;
  if (log === 'NothingToDo' || !looksLikeMigration(job)) return true;
  return job.isHook === true && hasLittleToLose(facts);
};

const excusedJobs = (undo: Undo, facts: ActionFacts): readonly SeenJob[] =>
  jobsOfDeploy(undo).filter((job) => isExcused(job, facts));

/** Whether the pods have had no chance to work since a Job ended. A pod in back-off has one only at its next start. */
const awaitsAttempt = (endedMs: number, { peers, isNew, nowMs }: Undo): boolean => {
  const exits = peers
    .filter((pod) => isNew(pod) && !pod.deleting)
    .flatMap(({ containers }) => containers.flatMap((each) => each.lastTermination ?? []));
  if (exits.length === 0) return nowMs < endedMs + RECOVERY_MS;
  const hasFailedSince = exits.some(
    ({ finishedAtMs, ranMs = 0 }) => finishedAtMs - ranMs >= endedMs,
  );
  return !hasFailedSince && nowMs < endedMs + BACKOFF_MS;
};

const waitFor = (job: SeenJob, undo: Undo, facts: ActionFacts): string | false => {
  const { name, createdMs, endedMs } = job;
  const run = runOf(job, facts);
  if (run?.isFailing || run?.log === 'NothingToDo') return false;
  if (endedMs !== undefined) {
    const mayRecover = endedMs > undo.fromMs && !facts.record.spec && awaitsAttempt(endedMs, undo);
    return mayRecover && `Job ${name} has ended, and its new pods get one more attempt`;
  }
  const deadlineMs = undo.workload.progressDeadlineMs ?? PROGRESS_DEADLINE_MS;
  const hasTime = undo.nowMs < createdMs + (looksLikeMigration(job) ? deadlineMs : RUNNING_MS);
  return hasTime && `its new pods may be waiting for Job ${name}, which is still running`;
};

/**
 * Says that the new pods may fail only until a Job has done its work, as a clause about the workload. Many do until
 * their schema is there, and an undo at that moment would break a sound release.
 */
export const awaitedHook = (undo: Undo, facts: ActionFacts): string | null =>
  excusedJobs(undo, facts).flatMap((job) => waitFor(job, undo, facts) || [])[0] ?? null;

const whatItDid = (job: SeenJob, facts: ActionFacts): string => {
  const run = runOf(job, facts);
  if (run?.log === 'NothingToDo') return 'has logged that there was nothing to migrate';
  if (run?.isFailing) return 'has failed, and may have migrated a part of the data';
  if (job.endedMs === undefined) return 'is still running, and may be migrating data';
  const seconds = Math.max(1, Math.round((job.endedMs - job.createdMs) / 1_000));
  return `ran for ${humanDuration(1_000 * seconds)}, and it is not known whether it has migrated data`;
};

/** Warns of a Job that may have migrated data, but does not rule the undo out. */
export const hookWarning = (undo: Undo, facts: ActionFacts): Clause | null => {
  const jobs = excusedJobs(undo, facts);
  const isUnknown = (job: SeenJob): boolean => runOf(job, facts)?.log !== 'NothingToDo';
  const job = jobs.findLast(isUnknown) ?? jobs.at(-1);
  return because(
    'Migration',
    job &&
      `Job ${job.name} of this release ${whatItDid(job, facts)}: check that the previous version still works with the data`,
  );
};
