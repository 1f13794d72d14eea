// SPDX-License-Identifier: Apache-2.0
/**
 * Prepares the branch that reverts a release. It restores whole files, which equals `git revert` as long as nothing
 * else has changed them. Whatever would need a merge or a judgement is left to a user.
 */
import { type CommitRange, type KnownRelease, readRange } from './commit-range.ts';
import type { FileChange, GitRepository } from './git-host.ts';

const MAX_FILES = 50;

/** Says why the commits of a release are not reverted; `null` if they can be. */
const objectionTo = ({ commits, suspects, isComplete }: CommitRange): string | null => {
  if (!isComplete)
    return 'the release has too many commits, or the Git host does not have them in one line of history';
  const authors = new Set(commits.map(({ author }) => author.email.toLowerCase() || author.name));
  if (authors.size > 1)
    return `the ${commits.length} commits of the release have ${authors.size} authors`;
  if (suspects.length === 0)
    return "none of the release's commits changes the application's directory";
  const paths = new Set(suspects.flatMap(({ files }) => files ?? []));
  if (paths.size > MAX_FILES || commits.some(({ files }) => files === null))
    return `the release changes more than ${MAX_FILES} files`;
  const shared = commits
    .filter((each) => !suspects.includes(each))
    .flatMap(({ files }) => files ?? [])
    .find((path) => paths.has(path));
  return shared === undefined ? null : `${shared} was also changed by an unrelated commit`;
};

/** Lists the changes that revert a release on top of a commit, or says why it is not reverted. */
export const planRevert = async (
  repository: GitRepository,
  release: KnownRelease,
  baseSha: string,
): Promise<readonly FileChange[] | string> => {
  const range = await readRange(repository, release);
  const objection = objectionTo(range);
  if (objection !== null) return objection;
  const changes: FileChange[] = [];
  for (const path of new Set(range.suspects.flatMap(({ files }) => files ?? []))) {
    const to = await repository.file(release.goodRevision, path);
    const bad = await repository.file(release.badRevision, path);
    const from = await repository.file(baseSha, path);
    if (to === 'unreadable' || bad === 'unreadable' || from === 'unreadable')
      return `${path} is too large, or is not a regular file`;
    if (from?.blob === to?.blob || bad?.blob === to?.blob) continue;
    if (from?.blob !== bad?.blob) return `${path} has changed since the release`;
    changes.push({ path, from, to });
  }
  return changes.length === 0 ? 'the release is already reverted' : changes;
};

/** Returns whether the newest commit of a branch makes exactly these changes. Anyone who may push could have made it. */
export const makesChanges = async (
  repository: GitRepository,
  sha: string,
  changes: readonly FileChange[],
): Promise<boolean> => {
  if ((await repository.commit(sha))?.files?.length !== changes.length) return false;
  for (const { path, to } of changes) {
    const file = await repository.file(sha, path);
    if (file === 'unreadable' || file?.blob !== to?.blob) return false;
  }
  return true;
};
