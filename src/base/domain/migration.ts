// SPDX-License-Identifier: Apache-2.0
/** After a migration, the previous code may not work with the data, or may damage it. Pure. */
import type { UnixMs } from './clock.ts';

/** A Job that no CronJob has started. */
export interface SeenJob {
  readonly name: string;
  readonly images: readonly string[];
  readonly createdMs: UnixMs;
  /** The Helm releases, Applications and the like that its labels name. */
  readonly releases: readonly string[];
}

/** How long before the workloads are written a hook may have started. */
export const JOB_LEAD_MS = 900_000;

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
  return jobs.findLast(({ name, images, createdMs, releases }) => {
    const isNamed = isNamedMigration([name, ...images].join());
    const isOfBuild = (others: readonly string[]): boolean =>
      images.some((each) => others.map(buildOf).includes(buildOf(each)));
    if (!isNamed && /(^|-)(smoke|tests?|e2e)(-|$)/.test(name)) return false;
    if (isOfBuild(newImages)) return isNamed || createdMs >= fromMs - JOB_LEAD_MS;
    const isOfOther = release !== undefined && releases.length > 0 && !releases.includes(release);
    return isNamed && createdMs >= fromMs - JOB_LEAD_MS && !isOfOther && !isOfBuild(oldImages);
  });
};
