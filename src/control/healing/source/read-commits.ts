// SPDX-License-Identifier: Apache-2.0
/**
 * Completes the source of an Incident from the Git host: the commits of the release, the files that they change and
 * whom those belong to, and the command that reverts them.
 */
import {
  type IncidentSource,
  MAX_RELEASE_FILES,
  type ReleaseFile,
} from '../../../api/incident-source.ts';
import { automationOfCommits } from '../../gitops/automation.ts';
import { isKnown, type KnownRelease, readRange } from '../../gitops/commit-range.ts';
import { GitHostError, type GitRepository } from '../../gitops/git-host.ts';
import { asSynced, readDryCommit } from '../../gitops/hydrator.ts';
import { readNamed } from '../../gitops/read-release.ts';
import {
  deployedBy,
  isReleased,
  type Neighbourhood,
  type ObjectName,
} from '../../gitops/scope/neighbours.ts';
import { readSuspects, type Suspect } from '../../gitops/scope/release-scope.ts';
import { revertCommand, revertOfSuspects } from '../../gitops/source-text.ts';
import type { SourcePorts } from './pull-request-checks.ts';

const MAX_PATH_LENGTH = 512;
const MAX_TEXT_LENGTH = 128;

/**
 * With Argo CD's source hydrator, the synced commits are generated. Finds the commits that they were made from, which
 * Argo CD calls dry commits. The source is returned unchanged if its commits are known already, or cannot be found.
 */
const withDryCommits = async (
  { git }: SourcePorts,
  source: IncidentSource,
  namespace: string,
): Promise<IncidentSource> => {
  const synced = asSynced(source);
  if (isKnown(source) || !isKnown(synced)) return source;
  const repository = await git?.repository(synced.repository, namespace);
  if (!repository) return source;
  const goodRevision = await readDryCommit(repository, synced.goodRevision, synced.path);
  const badRevision = await readDryCommit(repository, synced.badRevision, synced.path);
  if (!goodRevision || !badRevision || goodRevision === badRevision) return source;
  // Both commits are known now, so the note about what was missing is dropped.
  const { missing: _, ...rest } = source;
  return { ...rest, goodRevision, badRevision };
};

/** Divides what the application deploys into the objects of this release, and the others, which a revert must not touch. */
const readNeighbourhood = async (
  ports: SourcePorts,
  { application, parent, deploy }: IncidentSource,
  workload: ObjectName,
): Promise<Neighbourhood | null> => {
  const deployer = parent ?? application;
  const raw = deployer && (await readNamed(ports, deployer));
  if (raw === undefined) return null;
  // A deploy may name another workload than that of the Incident, in the same namespace.
  const main = { ...workload, ...deploy?.workload };
  // Further workloads or applications that the revert restores.
  const restored = (deploy?.objects ?? [])
    .filter(({ kind, name }) => isReleased(kind) && (kind !== main.kind || name !== main.name))
    .map(({ kind, name }) => ({ kind, namespace: workload.namespace, name }));
  // With a parent, `raw` lists what the parent deploys. The application is among that, and belongs to this release.
  const own = [main, ...restored, ...(parent && application ? [application] : [])];
  const isOwn = ({ kind, namespace, name }: ObjectName): boolean =>
    own.some((each) => each.kind === kind && each.namespace === namespace && each.name === name);
  return { own, others: deployedBy(raw).filter((each) => !isOwn(each)) };
};

const OWNER_ORDER: readonly ReleaseFile['owner'][] = ['Shared', 'Workload', 'Other'];

/**
 * Lists each changed file once. Shared files, which block a revert, come first: they must not be lost when the list is
 * cut, or when several commits changed the same file. A path that is too long to store counts as shared.
 */
const filesOf = (suspects: readonly Suspect[]): readonly ReleaseFile[] =>
  suspects
    .flatMap(({ files }) => files)
    .map(
      (file): ReleaseFile =>
        file.path.length <= MAX_PATH_LENGTH
          ? file
          : {
              path: file.path.slice(0, MAX_PATH_LENGTH),
              owner: 'Shared',
              note: 'has too long a name',
            },
    )
    .toSorted((a, b) => OWNER_ORDER.indexOf(a.owner) - OWNER_ORDER.indexOf(b.owner))
    .filter(({ path }, index, all) => all.findIndex((each) => each.path === path) === index)
    .slice(0, MAX_RELEASE_FILES);

/**
 * Adds the commits, their files and the command that reverts them. Without the complete range of commits, the files are
 * not read. The source is unchanged if there is no commit, or the application cannot be read.
 */
const withCommits = async (
  ports: SourcePorts,
  repository: GitRepository,
  source: IncidentSource & KnownRelease,
  workload: ObjectName,
): Promise<IncidentSource> => {
  const range = await readRange(repository, source);
  const neighbourhood =
    range.commits.length === 0 ? null : await readNeighbourhood(ports, source, workload);
  if (neighbourhood === null) return source;
  const suspects = range.isComplete
    ? await readSuspects(repository, source, range, neighbourhood)
    : null;
  const suspectCommits = suspects?.map(({ commit }) => commit) ?? range.suspects;
  const commits = range.commits.map((commit) => ({
    revision: commit.sha,
    author: commit.author.name.slice(0, MAX_TEXT_LENGTH),
    subject: commit.subject.slice(0, MAX_TEXT_LENGTH),
    isSuspect: suspectCommits.includes(commit),
  }));
  const revert = suspects === null ? revertCommand(source) : revertOfSuspects(source, suspects);
  const automation =
    source.automation ??
    automationOfCommits(
      suspects ?? suspectCommits.map((commit) => ({ commit, files: [], written: [] })),
    );
  // The old command is dropped even if there is no new one.
  const { revert: _, ...rest } = source;
  return {
    ...rest,
    commits,
    files: [...filesOf(suspects ?? [])],
    ...(revert !== undefined && { revert }),
    ...(automation !== undefined && { automation }),
  };
};

/**
 * Returns the source with all that can be read now. If the host fails, it is unchanged, and the caller tries again
 * later.
 */
export const readCommits = async (
  ports: SourcePorts,
  before: IncidentSource,
  workload: ObjectName,
): Promise<IncidentSource> => {
  const hasReadCommits = before.files !== undefined;
  if (hasReadCommits) return before;
  try {
    const source = await withDryCommits(ports, before, workload.namespace);
    const repository = await ports.git?.repository(source.repository ?? '', workload.namespace);
    return repository && isKnown(source)
      ? await withCommits(ports, repository, source, workload)
      : source;
  } catch (error) {
    if (error instanceof GitHostError) return before;
    throw error;
  }
};
