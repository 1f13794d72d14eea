// SPDX-License-Identifier: Apache-2.0
/** After a migration, the previous code may not work with the data, or may damage it. Pure. */
import type { UnixMs } from '../runtime/clock.ts';

/** A Job that no CronJob has started. */
export interface SeenJob {
  readonly name: string;
  readonly images: readonly string[];
  readonly createdMs: UnixMs;
  /** Missing: it still runs. */
  readonly endedMs?: UnixMs;
  /** The Helm releases, Applications and the like that its labels name. */
  readonly releases: readonly string[];
}

/** How long before the workloads are written a hook may have ended. */
export const JOB_LEAD_MS = 900_000;

export const isRecentAt = ({ endedMs = Infinity }: SeenJob, atMs: UnixMs): boolean =>
  endedMs >= atMs - JOB_LEAD_MS;

/** The hooks of a release run one after the other, so a long one may lie between the migration and the workloads. */
const firstHookMs = (jobs: readonly SeenJob[], fromMs: UnixMs, release = ''): UnixMs =>
  jobs
    .filter(({ releases, endedMs = Infinity }) => releases.includes(release) && endedMs <= fromMs)
    .toSorted((a, b) => b.createdMs - a.createdMs)
    .reduce((ms, job) => (isRecentAt(job, ms) ? Math.min(ms, job.createdMs) : ms), fromMs);

/** A build gives its images one tag and one registry path, as in `shop/web:4f2a` and `shop/migrations:4f2a`. */
export const buildOf = (image: string): string =>
  image.replace(/\/[^/:@]+:([^/@]+)(@.*)?$/, '/:$1');

export const isNamedMigration = (text: string): boolean =>
  /migrat|flyway|liquibase|alembic|schema|db-?upgrade/i.test(text);

/** Nothing shows what a Job does, so any that runs a new image counts, unless it is named as a test. */
export const migrationAmong = (
  jobs: readonly SeenJob[],
  deploy: {
    readonly newImages: readonly string[];
    readonly oldImages: readonly string[];
    readonly fromMs: UnixMs;
    readonly release: string | undefined;
  },
): SeenJob | undefined => {
  const { oldImages, fromMs, release } = deploy;
  const newImages = deploy.newImages.filter((each) => !oldImages.includes(each));
  if (newImages.length === 0) return undefined;
  const beganMs = firstHookMs(jobs, fromMs, release);
  return jobs.findLast((job) => {
    const { name, images, releases } = job;
    const isNamed = isNamedMigration([name, ...images].join());
    const sharesBuildWith = (others: readonly string[]): boolean =>
      images.some((each) => others.map(buildOf).includes(buildOf(each)));
    if (!isNamed && /(^|-)(smoke|tests?|e2e)(-|$)/.test(name)) return false;
    if (sharesBuildWith(newImages)) return isNamed || isRecentAt(job, beganMs);
    const belongsToOtherRelease =
      release !== undefined && releases.length > 0 && !releases.includes(release);
    return (
      isNamed && isRecentAt(job, beganMs) && !belongsToOtherRelease && !sharesBuildWith(oldImages)
    );
  });
};
