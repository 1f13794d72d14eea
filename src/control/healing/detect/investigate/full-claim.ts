// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the claim that a "no space left" error is about, from the error and the pod's mounts. Metrics cannot say it:
 * the kubelet stops reporting the usage of a claim when its pod crashes.
 */

import {
  type ErrorClue,
  textOfError,
  type VolumeClue,
} from '../../../../base/domain/diagnosis/clue.ts';
import type { Mount } from './settings.ts';

/** The kernel reports these limits with the same error as a full disk. */
const NO_DISK = /inotify|watcher|shared memory|semget|semaphore|shmget/i;
/**
 * Words of database servers and their drivers. A client that logs them repeats an error about the disk of its database,
 * which may be outside the cluster.
 */
const DATABASE_SERVER_ERROR =
  /SQL ?STATE|psycopg|asyncpg|\bpq:|PG::|PSQL|mysql|mongo|MISCONF|could not extend|table .* is full/i;

/**
 * Returns the claim that is full, as a list of at most one.
 * @param isStore the workload is a data store, so an error of a database is about its own disk
 */
export const fullClaim = (
  error: ErrorClue,
  podMounts: readonly Mount[],
  isStore: boolean,
): readonly VolumeClue[] => {
  const { workload, container, path, host } = error;
  const text = textOfError(error);
  // An error that names a host is about the disk of that host.
  if (host !== undefined || NO_DISK.test(text)) return [];
  const mounts = podMounts.filter((each) => each.container === container);
  const clueOf = (mount: Mount | undefined, match: VolumeClue['match']): readonly VolumeClue[] =>
    mount?.claim
      ? [{ type: 'Volume', workload, claim: mount.claim, mountPath: mount.path, match }]
      : [];
  if (path?.startsWith('/')) {
    const containing = mounts.filter((each) => `${path}/`.startsWith(`${each.path}/`));
    const [innermost] = containing.sort((a, b) => b.path.length - a.path.length);
    return clueOf(innermost, 'Path');
  }
  if (!isStore && DATABASE_SERVER_ERROR.test(text)) return [];
  // Without a path, the claim is known only if the container has just one.
  const claims = mounts.filter(({ claim }) => claim !== '');
  return new Set(claims.map(({ claim }) => claim)).size === 1 ? clueOf(claims[0], 'OnlyClaim') : [];
};
