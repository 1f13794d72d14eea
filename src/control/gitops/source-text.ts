// SPDX-License-Identifier: Apache-2.0
/** The source of a release as text, the same in the Incident, the plugin, the console and notifications. */
import type { GitRelease, IncidentSource, PullRequestStatus } from '../../api/incident-source.ts';
import { shellQuoted } from '../../base/domain/shell-quote.ts';

/** Abbreviates a commit. */
export const shortCommit = (commit: string): string => commit.slice(0, 12);

/** `-m 1` reverts a merge, and is harmless for any other commit. */
const REVERT = 'git revert --no-edit -m 1';

/**
 * Builds the command that reverts a release; `undefined` if its revisions are unknown.
 * @param suspects the commits to revert, newest first; if there are none, Git selects them by the directory
 */
export const revertCommand = (
  { goodRevision, badRevision, path }: GitRelease,
  suspects: readonly string[] = [],
): string | undefined => {
  if (goodRevision === undefined || badRevision === undefined) return undefined;
  if (suspects.length > 0) return `${REVERT} ${suspects.join(' ')}`;
  const directory = path === undefined ? '' : ` -- ${shellQuoted(path)}`;
  return `${REVERT} $(git rev-list --first-parent ${goodRevision}..${badRevision}${directory})`;
};

/** Builds the command that prints a manifest with the previous template; `undefined` if the patch is too large. */
export const patchCommand = ({ patch }: GitRelease): string | undefined =>
  patch && `kubectl patch --local -f MANIFEST -o yaml --type json -p ${shellQuoted(patch)}`;

/** Names the application, and its parent if the commits are those of the parent. */
export const applicationText = ({
  application,
  parent,
}: Pick<GitRelease, 'application' | 'parent'>): string =>
  [application, parent]
    .flatMap((ref) => (ref === undefined ? [] : [`${ref.kind} ${ref.namespace}/${ref.name}`]))
    .join(', applied by ');

/** Names the repository, branch and directory; empty if they are unknown. */
export const locationText = ({
  repository,
  branch,
  path,
}: Pick<GitRelease, 'repository' | 'branch' | 'path'>): string =>
  [repository, branch && `branch ${branch}`, path && `path ${path}`].filter(Boolean).join(', ');

type Change = GitRelease['changes'][number];

/** Fields whose values are no secrets. Variables, arguments and annotations may be. */
const PUBLIC_FIELD = /\]\.image$|\]\.resources\./;

/** Describes how to undo the change of one field. */
export const changeText = ({ field, good, bad }: Change): string => {
  if (good === undefined) return `remove ${field}`;
  return bad === undefined ? `add ${field}: ${good}` : `set ${field} back from ${bad} to ${good}`;
};

/** The same for readers outside the cluster, who may not be allowed to see the workload. */
export const publicChangeText = (change: Change): string =>
  PUBLIC_FIELD.test(change.field) || change.good === undefined
    ? changeText(change)
    : `restore ${change.field}`;

const STATES: Readonly<Record<PullRequestStatus['state'], string>> = {
  Pending: 'pending',
  Open: 'open',
  Merged: 'merged',
  Closed: 'closed',
  NotOpened: 'not opened',
};

/** Describes the state of the pull request, without its address. */
export const pullRequestText = ({ state, message, retryAt }: PullRequestStatus): string =>
  `${STATES[state]}${message ? `: ${message}` : ''}${retryAt ? `; next attempt at ${retryAt}` : ''}`;

/** Describes one commit of the release. */
export const commitText = ({
  revision,
  author,
  subject,
}: NonNullable<IncidentSource['commits']>[number]): string =>
  `${shortCommit(revision)} ${author}: ${subject}`;
