// SPDX-License-Identifier: Apache-2.0
import {
  isNamedMigration,
  migrationAmong,
} from '../../../../../base/domain/diagnosis/migration.ts';
import { releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { Undo } from '../../../diagnose/release/undo.ts';
import type { ActionFacts } from '../../action.ts';

export const migrates = (container: unknown): boolean =>
  !/wait|check/.test(textAt(container, 'name')) &&
  isNamedMigration(
    JSON.stringify(['name', 'image', 'command', 'args'].map((each) => at(container, each))),
  );

const ofOneDeploy = (undo: Undo, isSkipped: boolean): string | undefined => {
  const { from, to, fromMs, deploy, peers, raw, rawTarget } = undo;
  const { images, releases } = releaseTraits(raw, from);
  const oldImages = releaseTraits(null, to).images;
  const newImages = images.filter((each) => !oldImages.includes(each));
  if (newImages.length === 0) return undefined;
  const job =
    migrationAmong(deploy?.jobs ?? [], { newImages, oldImages, fromMs, release: releases[0] })
      ?.name ?? deploy?.migration;
  if (job !== undefined) return `Job ${job}`;
  const init = listAt(from, 'spec', 'initContainers').find(
    (each) => newImages.includes(textAt(each, 'image')) && migrates(each),
  );
  const hasRun = peers.some(
    ({ createdAtMs, phase }) => createdAtMs > fromMs - 1_000 && phase !== 'Pending',
  );
  const isRunning = listAt(rawTarget, 'status', 'initContainerStatuses').some(
    (each) => at(each, 'name') === at(init, 'name') && at(each, 'state', 'running') !== undefined,
  );
  return init !== undefined && (isSkipped || hasRun || isRunning)
    ? `init container ${textAt(init, 'name')}`
    : undefined;
};

/** Their pods may be gone, so their init containers are taken to have run. */
export const skippedMigration = (undo: Undo): string | undefined =>
  undo.skipped?.map((each) => ofOneDeploy({ ...undo, ...each }, true)).find(Boolean);

/** Names what may have migrated data for an image that an action would take away. */
export const migrationOf = (undo: Undo): string | undefined =>
  ofOneDeploy(undo, false) ?? skippedMigration(undo);

/** Clients can write into a log, so a migration there is a reason to ask and never one to refuse. */
export const loggedMigrationWarning = ({ migrationLogs }: ActionFacts): string | undefined =>
  migrationLogs?.migratedBy &&
  `the log of pod ${migrationLogs.migratedBy} shows a migration: check that the previous version still works with the data`;
