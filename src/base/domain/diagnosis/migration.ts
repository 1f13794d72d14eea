// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the Job that may have migrated a database as part of a deploy. After a migration, the previous code may not
 * work with the data, or may damage it, so a rollback is risky.
 */
import type { UnixMs } from '../runtime/clock.ts';

/** A Job that no CronJob has started. */
export interface SeenJob {
  readonly name: string;
  readonly images: readonly string[];
  readonly createdMs: UnixMs;
  /** Missing while the Job runs. */
  readonly endedMs?: UnixMs;
  /** The Helm releases, Applications and the like that its labels name. */
  readonly releases: readonly string[];
  /** The applications that its labels name, and the Secrets and ConfigMaps that it reads. */
  readonly applications?: readonly string[];
  readonly configuration?: readonly string[];
  /** It has failed, or is suspended. */
  readonly isStopped?: true;
  /** Its deploy tool runs it with every upgrade, whether or not there is anything to do. */
  readonly isHook?: true;
  /** The command of one of its containers suggests a migration. */
  readonly runsMigration?: true;
}

/** How long before a deploy writes its workloads one of its hooks may have ended. */
export const JOB_LEAD_MS = 900_000;

/** Returns whether a Job still runs, or ended no earlier than `JOB_LEAD_MS` before a time. */
export const isRecentAt = ({ endedMs = Infinity }: SeenJob, atMs: UnixMs): boolean =>
  endedMs >= atMs - JOB_LEAD_MS;

/**
 * Returns when the first hook of a release began. Hooks run one after the other, so a long hook may lie between the
 * migration and the write of the workloads at `fromMs`. This follows the chain of hooks backwards.
 */
const firstHookMs = (jobs: readonly SeenJob[], fromMs: UnixMs, release = ''): UnixMs => {
  const newestFirst = jobs
    .filter(({ releases, endedMs = Infinity }) => releases.includes(release) && endedMs <= fromMs)
    .toSorted((a, b) => b.createdMs - a.createdMs);
  let beganMs = fromMs;
  for (const job of newestFirst) {
    if (isRecentAt(job, beganMs)) beganMs = Math.min(beganMs, job.createdMs);
  }
  return beganMs;
};

/**
 * Drops the last name and the digest of an image, which leaves what the images of one build share. For example,
 * `shop/web:4f2a` and `shop/migrations:4f2a` both become `shop/:4f2a`.
 */
export const buildOf = (image: string): string =>
  image.replace(/\/[^/:@]+:([^/@]+)(@.*)?$/, '/:$1');

export const isNamedMigration = (text: string): boolean =>
  /migrat|flyway|liquibase|alembic|schema|db-?upgrade/i.test(text);

const TEST_JOB_NAME = /(^|-)(smoke|tests?|e2e)(-|$)/;

interface Deploy {
  readonly newImages: readonly string[];
  readonly oldImages: readonly string[];
  readonly fromMs: UnixMs;
  readonly release: string | undefined;
}

/**
 * Returns the Jobs that may be the migration of a deploy. Nothing shows what a Job does, so any recent Job that
 * runs a new image counts, unless it is named as a test. A Job with another image counts only if named as a migration.
 */
export const migrationsAmong = (jobs: readonly SeenJob[], deploy: Deploy): readonly SeenJob[] => {
  const { oldImages, fromMs, release } = deploy;
  const newImages = deploy.newImages.filter((image) => !oldImages.includes(image));
  if (newImages.length === 0) return [];
  const beganMs = firstHookMs(jobs, fromMs, release);
  return jobs.filter((job) => {
    const { name, images, releases } = job;
    const hasMigrationName = isNamedMigration([name, ...images].join());
    const sharesBuildWith = (others: readonly string[]): boolean =>
      images.some((image) => others.map(buildOf).includes(buildOf(image)));
    if (!hasMigrationName && TEST_JOB_NAME.test(name)) return false;
    // A migration of the new build counts however long ago it ran, because the data stays migrated.
    if (sharesBuildWith(newImages)) return hasMigrationName || isRecentAt(job, beganMs);
    // The Job runs another image, such as Flyway's. It does not count if it is from another release or the previous
    // build.
    const belongsToOtherRelease =
      release !== undefined && releases.length > 0 && !releases.includes(release);
    return (
      hasMigrationName &&
      isRecentAt(job, beganMs) &&
      !belongsToOtherRelease &&
      !sharesBuildWith(oldImages)
    );
  });
};

export const migrationAmong = (jobs: readonly SeenJob[], deploy: Deploy): SeenJob | undefined =>
  migrationsAmong(jobs, deploy).at(-1);
