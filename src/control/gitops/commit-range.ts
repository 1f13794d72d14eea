// SPDX-License-Identifier: Apache-2.0
/** Reads the commits between the good and the bad revision. A merge counts as one commit. */
import { type GitRelease, MAX_LISTED } from '../../api/incident-source.ts';
import { isSameCommit } from './deploys.ts';
import type { GitCommit, GitRepository } from './git-host.ts';

/** A release whose revisions are known. */
export type KnownRelease = GitRelease &
  Record<'repository' | 'goodRevision' | 'badRevision', string>;

/** Returns whether the repository and both revisions are known. */
export const isKnown = <R extends GitRelease>(release: R): release is R & KnownRelease =>
  [release.repository, release.goodRevision, release.badRevision].every(Boolean);

/** The commits of a release. */
export interface CommitRange {
  /** Newest first. */
  readonly commits: readonly GitCommit[];
  /** The only commit, or those that change the application's directory. */
  readonly suspects: readonly GitCommit[];
  /** False if there are more commits, or the good revision is not an ancestor of the bad one. */
  readonly isComplete: boolean;
}

/** Returns whether a file belongs to the application's directory. */
export const isInPath = ({ path }: GitRelease, file: string): boolean =>
  path === undefined || file.startsWith(`${path}/`);

/** Follows the first parents from the bad revision. */
export const readRange = async (
  repository: GitRepository,
  release: KnownRelease,
): Promise<CommitRange> => {
  const commits: GitCommit[] = [];
  let next: string | null = release.badRevision;
  while (
    next !== null &&
    !isSameCommit(next, release.goodRevision) &&
    commits.length < MAX_LISTED
  ) {
    const commit: GitCommit | null = await repository.commit(next);
    if (commit !== null) commits.push(commit);
    next = commit?.parent ?? null;
  }
  const isComplete = isSameCommit(next ?? '', release.goodRevision);
  const suspects = commits.filter(
    ({ files }) =>
      (isComplete && commits.length === 1) ||
      (files?.some((file) => isInPath(release, file)) ?? true),
  );
  return { commits, suspects, isComplete };
};
