// SPDX-License-Identifier: Apache-2.0
/**
 * Finds a Job or an init container that may have migrated data for a new image. The previous image may not work with
 * that data, so `rollback` and `revert` then refuse or ask.
 */

import { migrationsAmong, type SeenJob } from '../../../../../base/domain/diagnosis/migration.ts';
import { migrates, releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { Undo } from '../../../diagnose/release/undo.ts';
import type { ActionFacts } from '../../../execute/action.ts';
import { ROUNDING_MS } from '../timestamps.ts';

const imagesOf = ({ raw, from, to }: Undo) => {
  const { images, releases } = releaseTraits(raw, from);
  const oldImages = releaseTraits(null, to).images;
  const newImages = images.filter((each) => !oldImages.includes(each));
  return { newImages, oldImages, release: releases[0] };
};

export const takesBackImage = (undo: Undo): boolean => imagesOf(undo).newImages.length > 0;

const jobsOfOneDeploy = (undo: Undo): readonly SeenJob[] => {
  const { deploy, fromMs } = undo;
  const images = imagesOf(undo);
  if (images.newImages.length === 0) return [];
  const { jobs = [], migration: name } = deploy ?? {};
  const seen = migrationsAmong(jobs, { ...images, fromMs });
  if (name === undefined || seen.some((each) => each.name === name)) return seen;
  // The Job may have been deleted since. Then only the Incident still has its name.
  const forgotten = { name, images: [], releases: [], createdMs: fromMs, endedMs: fromMs };
  return [jobs.findLast((each) => each.name === name) ?? forgotten, ...seen];
};

/** Lists the Jobs that may have migrated data, in all deploys that an action would undo. */
export const jobsOfDeploy = (undo: Undo): readonly SeenJob[] =>
  [...(undo.skipped ?? []).map((each) => ({ ...undo, ...each })), undo].flatMap(jobsOfOneDeploy);

/**
 * Names the init container that may have migrated data in one deploy. A deploy without a new image is taken to have no
 * migration.
 * @param isSkipped the deploy lies between the previous template and the present one
 */
const migratingContainer = (undo: Undo, isSkipped: boolean): string | undefined => {
  const { from, fromMs, peers, rawTarget } = undo;
  const { newImages } = imagesOf(undo);
  const initContainer = listAt(from, 'spec', 'initContainers').find(
    (each) => newImages.includes(textAt(each, 'image')) && migrates(each),
  );
  // A pod leaves the phase Pending only once its init containers have finished.
  const hasRun = peers.some(
    ({ createdAtMs, phase }) => createdAtMs > fromMs - ROUNDING_MS && phase !== 'Pending',
  );
  const isRunning = listAt(rawTarget, 'status', 'initContainerStatuses').some(
    (each) =>
      at(each, 'name') === at(initContainer, 'name') && at(each, 'state', 'running') !== undefined,
  );
  return initContainer !== undefined && (isSkipped || hasRun || isRunning)
    ? `init container ${textAt(initContainer, 'name')}`
    : undefined;
};

/**
 * Names a Job or an init container that may have migrated data for an image that an action would take away. The pods of
 * a skipped template may be gone, so its init containers are assumed to have run.
 * @param hasRun if the present release has not, only the skipped ones count
 */
export const migrationOf = (
  undo: Undo,
  { hasRun = true, counts = (_: SeenJob): boolean => true } = {},
): string | undefined => {
  const skipped = (undo.skipped ?? []).map((each) => ({ ...undo, ...each }));
  return [...(hasRun ? [undo] : []), ...skipped]
    .map((each) => {
      const job = jobsOfOneDeploy(each).findLast(counts);
      return job ? `Job ${job.name}` : migratingContainer(each, each !== undo);
    })
    .find(Boolean);
};

/** Clients can write into a log, so a migration there is a reason to ask and never one to refuse. */
export const loggedMigrationWarning = ({ migrationLogs }: ActionFacts): string | undefined =>
  migrationLogs?.migratedBy &&
  `the log of pod ${migrationLogs.migratedBy} shows a migration: check that the previous version still works with the data`;

export const unreadLogWarning = ({ migrationLogs }: ActionFacts): string | undefined =>
  migrationLogs?.unread &&
  `the log of pod ${migrationLogs.unread} could not be read, and may show a migration: check it. The chart value \`rbac.rollback\` lets Homeostat read it`;
