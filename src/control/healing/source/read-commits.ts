// SPDX-License-Identifier: Apache-2.0
/** Completes the source of an Incident from the Git host: the commits, whose files they change, and the command. */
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
  const { missing: _, ...rest } = source;
  return { ...rest, goodRevision, badRevision };
};

const readNeighbourhood = async (
  ports: SourcePorts,
  { application, parent, deploy }: IncidentSource,
  workload: ObjectName,
): Promise<Neighbourhood | null> => {
  const deployer = parent ?? application;
  const raw = deployer && (await readNamed(ports, deployer));
  if (raw === undefined) return null;
  const first = { ...workload, ...deploy?.workload };
  const restored = (deploy?.objects ?? [])
    .filter(({ kind, name }) => isReleased(kind) && (kind !== first.kind || name !== first.name))
    .map(({ kind, name }) => ({ kind, namespace: workload.namespace, name }));
  const own = [first, ...restored, ...(parent && application ? [application] : [])];
  const isOwn = ({ kind, namespace, name }: ObjectName): boolean =>
    own.some((each) => each.kind === kind && each.namespace === namespace && each.name === name);
  return { own, others: deployedBy(raw).filter((each) => !isOwn(each)) };
};

const OWNERS: readonly ReleaseFile['owner'][] = ['Shared', 'Workload', 'Other'];

/** What stops a revert comes first, so that it survives the cut, and wins for a file that several commits changed. */
const filesOf = (suspects: readonly Suspect[]): readonly ReleaseFile[] =>
  suspects
    .flatMap(({ files }) => files)
    .map(
      (file): ReleaseFile =>
        file.path.length <= 512
          ? file
          : { path: file.path.slice(0, 512), owner: 'Shared', note: 'has too long a name' },
    )
    .toSorted((a, b) => OWNERS.indexOf(a.owner) - OWNERS.indexOf(b.owner))
    .filter(({ path }, index, all) => all.findIndex((each) => each.path === path) === index)
    .slice(0, MAX_RELEASE_FILES);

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
  const suspected = suspects?.map(({ commit }) => commit) ?? range.suspects;
  const commits = range.commits.map((commit) => ({
    revision: commit.sha,
    author: commit.author.name.slice(0, 128),
    subject: commit.subject.slice(0, 128),
    isSuspect: suspected.includes(commit),
  }));
  const revert = suspects === null ? revertCommand(source) : revertOfSuspects(source, suspects);
  const automation =
    source.automation ??
    automationOfCommits(
      suspects ?? suspected.map((commit) => ({ commit, files: [], written: [] })),
    );
  const { revert: _, ...rest } = source;
  return {
    ...rest,
    commits,
    files: [...filesOf(suspects ?? [])],
    ...(revert !== undefined && { revert }),
    ...(automation !== undefined && { automation }),
  };
};

/** Returns what can be added now. A host that fails is asked again later. */
export const readCommits = async (
  ports: SourcePorts,
  before: IncidentSource,
  workload: ObjectName,
): Promise<IncidentSource> => {
  if (before.files !== undefined) return before;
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
