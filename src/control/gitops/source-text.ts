// SPDX-License-Identifier: Apache-2.0
/** The source of a release as text, the same in the Incident, the plugin, the console and notifications. */
import type { GitRelease, IncidentSource, PullRequestStatus } from '../../api/incident-source.ts';
import { shellQuoted } from '../../base/domain/text/shell-quote.ts';
import type { Suspect } from './scope/release-scope.ts';

const MAX_COMMAND = 4096;

/** Abbreviates a commit. */
export const shortCommit = (commit: string): string => commit.slice(0, 12);

/** `-m 1` reverts a merge, and is harmless for any other commit. */
const REVERT = 'git revert --no-edit -m 1';

/** Git would take these characters for a pattern, which may match the files of others. */
const pathText = (path: string): string =>
  shellQuoted(/^:|[*?[\\]/.test(path) ? `:(literal)${path}` : path);

/** Unlike `git revert`, it leaves the rest of a commit alone. Unlike `git diff`, it ignores the user's settings. */
const undo = (from: string, to: string, paths: readonly string[]): string =>
  `git diff-tree -p --binary ${from} ${to}${paths.length === 0 ? '' : ` -- ${paths.map(pathText).join(' ')}`} | git apply --3way`;

const committed = (steps: readonly string[], badRevision: string): string =>
  [...steps, `git commit -m 'Revert the release ${shortCommit(badRevision)}'`].join(' && ');

/**
 * Builds the command that reverts a release in the application's directory; `undefined` if its revisions are unknown,
 * or others have their files there too.
 */
export const revertCommand = ({
  goodRevision,
  badRevision,
  path,
  isShared,
}: GitRelease): string | undefined =>
  goodRevision === undefined || badRevision === undefined || isShared === true
    ? undefined
    : committed([undo(badRevision, goodRevision, path === undefined ? [] : [path])], badRevision);

/** Builds the command that reverts the workload's part of these commits; `undefined` if it cannot be separated. */
export const revertOfSuspects = (
  { badRevision = '' }: GitRelease,
  suspects: readonly Suspect[],
): string | undefined => {
  const owners = new Set(suspects.flatMap(({ files }) => files.map(({ owner }) => owner)));
  if (owners.has('Shared') || !owners.has('Workload')) return undefined;
  if (!owners.has('Other'))
    return `${REVERT} ${suspects.map(({ commit }) => commit.sha).join(' ')}`;
  const steps = suspects.map(({ commit, files }) =>
    undo(
      commit.sha,
      commit.parent ?? '',
      files.filter(({ owner }) => owner === 'Workload').map(({ path }) => path),
    ),
  );
  const command = committed(steps, badRevision);
  return command.length <= MAX_COMMAND ? command : undefined;
};

/** Names the files that cannot be reverted for this workload alone; `undefined` if there are none. */
export const sharedFilesText = ({
  files = [],
}: Pick<IncidentSource, 'files'>): string | undefined => {
  const shared = files
    .filter(({ owner }) => owner === 'Shared')
    .map(({ path, note }) => `${path} ${note}`);
  const more = shared.length > 3 ? `; and ${shared.length - 3} more files` : '';
  return shared.length === 0
    ? undefined
    : `a revert could affect others: ${shared.slice(0, 3).join('; ')}${more}`;
};

/** Says what has to be done before a revert, so that it lasts. It quotes nothing but the name of an ImagePolicy. */
export const automationText = ({
  automation,
}: Pick<GitRelease, 'automation'>): string | undefined => {
  const policy = automation?.imagePolicy
    ? `ImagePolicy ${automation.imagePolicy}`
    : 'its ImagePolicy';
  const texts = {
    FluxImageAutomation: `Flux image automation would commit the bad tag again after a revert. First exclude the tag in ${policy}, or suspend the ImageUpdateAutomation.`,
    ArgoCDImageUpdater:
      'Argo CD Image Updater would set the bad tag again after a revert. First add the tag to its ignored tags (ignoreTags, or the annotation ignore-tags).',
    Bot: 'A bot committed this release, and its automation may do so again after a revert. First exclude the version there, or pause the bot.',
  };
  return automation && texts[automation.tool];
};

/** Says how to find and undo a commit with `argocd`, which works wherever Argo CD runs; empty without a name. */
export const trackedText = (name: string | undefined, prefix = ''): string =>
  name === undefined
    ? ''
    : `${prefix}Find the commit of Application ${name} with \`argocd app history ${name}\`, and after the revert run \`argocd app sync ${name}\``;

/** Lists what a user must know before reverting, as sentences. */
export const adviceOf = (
  source: Pick<
    IncidentSource,
    'automation' | 'hydrated' | 'isShared' | 'revert' | 'files' | 'trackedBy'
  >,
): readonly string[] => {
  const { hydrated, isShared, revert } = source;
  const shared =
    sharedFilesText(source) ??
    (isShared && revert === undefined && 'the application also deploys the workloads of others');
  return [
    automationText(source),
    source.trackedBy && `${trackedText(source.trackedBy)}.`,
    hydrated &&
      `Make the change in the dry source, not in branch ${hydrated.branch}: Argo CD's source hydrator overwrites that.`,
    shared && `Undo only this workload's change by hand, because ${shared}.`,
  ].filter((each) => typeof each === 'string');
};

/** Builds the command that prints a manifest with the previous template; `undefined` without a patch. */
export const patchCommand = ({ patch }: GitRelease): string | undefined =>
  patch && `kubectl patch --local -f MANIFEST -o yaml --type json -p ${shellQuoted(patch)}`;

/** Names the application, and its parent if the commits are those of the parent. */
export const applicationText = ({
  application,
  parent,
  trackedBy,
}: Pick<GitRelease, 'application' | 'parent' | 'trackedBy'>): string =>
  trackedBy
    ? `Application ${trackedBy}`
    : [application, parent]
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
  // Both are masked, or cut before the difference.
  if (good === bad) return `restore ${field}`;
  return bad === undefined ? `add ${field}: ${good}` : `set ${field} back from ${bad} to ${good}`;
};

/** The same for readers outside the cluster, who may not be allowed to see the workload. */
export const publicChangeText = (change: Change): string =>
  PUBLIC_FIELD.test(change.field) || change.good === undefined
    ? changeText(change)
    : `restore ${change.field}`;

/** Describes how to undo the change of each object of a deploy. */
export const objectTexts = ({ deploy }: Pick<GitRelease, 'deploy'>): readonly string[] =>
  (deploy?.objects ?? []).map(
    ({ kind, name, keys }) => `restore ${keys ? `${keys.join(', ')} of ` : ''}${kind} ${name}`,
  );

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
