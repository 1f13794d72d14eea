// SPDX-License-Identifier: Apache-2.0
/**
 * The revisions of a bad release that follows a suspension. The history misleads here: a fix is recorded while the
 * workload is still skipped, its predecessor is the first bad release, and a returning release has no new entry.
 */
import type { GitRelease } from '../../api/incident-source.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import type { ReadPorts } from '../gather/reads.ts';
import { readDesiredState } from './desired-state.ts';
import type { Origin } from './read-release.ts';

/** A suspension of the same workload that Git has ended. */
export interface EarlierRelease {
  readonly release: GitRelease;
  /** The commit that reverted it; unset if it was followed by something new. */
  readonly revertedIn: string | undefined;
  readonly rolledBackAtMs: UnixMs;
}

/** Corrects what the history says. @param isReused whether the bad template has run before */
export const originAfter = async (
  ports: ReadPorts,
  origin: Origin,
  { release, revertedIn }: EarlierRelease,
  { workload, isReused }: { readonly workload: WorkloadRef; readonly isReused: boolean },
): Promise<Origin> => {
  // The commits that it syncs are generated, and not those to revert.
  if (origin.hydrated !== undefined) return origin;
  const isPlain = revertedIn !== undefined && !isReused;
  if (origin.application?.uid !== release.application?.uid || (isPlain && origin.badRevision))
    return origin;
  const {
    goodRevision: _,
    badRevision: __,
    goodDigest: ___,
    badDigest: ____,
    missing,
    ...place
  } = origin;
  const { goodDigest, repository, parent } = release;
  const known = { ...place, ...(goodDigest && { goodDigest }) };
  const goodRevision = revertedIn ?? release.goodRevision;
  const badRevision = (await readDesiredState(ports, release, workload))?.commit;
  const isSamePlace =
    repository !== undefined &&
    repository === place.repository &&
    parent?.uid === place.parent?.uid;
  return isSamePlace &&
    release.badRevision &&
    goodRevision &&
    badRevision &&
    goodRevision !== badRevision
    ? { ...known, goodRevision, badRevision }
    : {
        ...known,
        missing: missing ?? 'the last good commit before the earlier bad release is not known',
      };
};
