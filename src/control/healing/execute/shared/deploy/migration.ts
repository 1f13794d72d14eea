// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../../../base/domain/clock.ts';
import { isNamedMigration, migrationAmong } from '../../../../../base/domain/migration.ts';
import { releaseTraits } from '../../../../../kubernetes/objects/job-facts.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../action.ts';
import type { Templates } from './facts.ts';

const migrates = (container: unknown): boolean =>
  !/wait|check/.test(textAt(container, 'name')) &&
  isNamedMigration(
    JSON.stringify(['name', 'image', 'command', 'args'].map((each) => at(container, each))),
  );

/** Names what may have migrated data for an image that an action would take away. @param fromMs when the deploy began */
export const migrationOf = (
  { from, to }: Templates,
  fromMs: UnixMs,
  { deploy, peers, read }: Pick<ActionFacts, 'deploy' | 'peers' | 'read'>,
): string | undefined => {
  const { images, releases } = releaseTraits(at(read, 'workload'), from);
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
  return init !== undefined && hasRun ? `init container ${textAt(init, 'name')}` : undefined;
};
