// SPDX-License-Identifier: Apache-2.0
/**
 * Records, before a suspension, what the application makes the bad workload from. The suspension ends when that
 * changes. Unless the sources can be read and show where the release came from, only a plain revert is recognized.
 */
import type { GitRelease } from '../../api/incident-source.ts';
import type { GitBaseline } from '../../api/suspension.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ReadPorts } from '../gather/reads.ts';
import { readRange } from './commit-range.ts';
import { commitOf, conditionOf, newestSnapshot, snapshotsOf } from './deploys.ts';
import { type DesiredState, isSynced, readDesiredState, sourcesAt } from './desired-state.ts';
import { GitHostError, type GitHosts } from './git-host.ts';
import { asSynced } from './hydrator.ts';
import { asSuspended, readGitRepository, readHelmChart, readNamed } from './read-release.ts';
import { withoutCredentials } from './repository-url.ts';
import { type Inputs, listedRepository, readInputs, treeOf } from './sources/application-inputs.ts';
import { resolvePath, UnreadableSources } from './sources/tree.ts';
import { unlabelledHashOf } from './suspension.ts';

/** What is used to follow Git. Without `git` only the cluster is asked. */
export interface GitOpsPorts extends ReadPorts {
  readonly git?: GitHosts;
}

/** The most directories that are tried as the root of an OCI artifact. */
const MAX_ROOTS = 8;
/** Files that any repository has, whatever it is for. */
const ABOUT_REPOSITORY = /^(\.|README|LICEN[CS]E|CODEOWNERS)/i;

/**
 * Identifies the newest install or upgrade of a HelmRelease, and before it the next one if that has begun. Flux adds an
 * upgrade to the history only when it has stopped waiting for the pods, which for a bad release is after our rollback.
 */
export const helmDigestsOf = (raw: unknown): readonly string[] => {
  const newest = listAt(raw, 'status', 'history').find(
    (each) => !textAt(each, 'status').startsWith('pending'),
  );
  if (newest === undefined) return [];
  const version = at(newest, 'version');
  const finished = [at(newest, 'chartVersion'), at(newest, 'configDigest')];
  const attempted = ['lastAttemptedRevision', 'lastAttemptedConfigDigest'].map(
    (field, index) => at(raw, 'status', field) ?? finished[index],
  );
  const hasBegun = attempted.some((each, index) => each !== finished[index]);
  return [...(hasBegun ? [[Number(version) + 1, ...attempted]] : []), [version, ...finished]].map(
    (parts) => hashName('release', parts.map(String)),
  );
};

/** Returns why sources could not be compared. @throws any other error */
export const problemOf = (error: unknown): string => {
  if (error instanceof UnreadableSources || error instanceof GitHostError) return error.message;
  throw error;
};

/** Says why a commit that has nothing to do with a HelmRelease would upgrade it; `null` if none would. */
const upgradedByOthers = async (
  ports: GitOpsPorts,
  raw: unknown,
  namespace: string,
): Promise<string | null> => {
  const chart = await readHelmChart(ports, raw);
  const spec = at(raw, 'spec', 'chart', 'spec') ?? at(chart, 'spec');
  const isByRevision = textAt(spec, 'reconcileStrategy') === 'Revision';
  if (!isByRevision || textAt(spec, 'sourceRef', 'kind') === 'HelmRepository') return null;
  const problem =
    'with `reconcileStrategy: Revision`, a commit outside its chart would deploy the bad release again. Use `ChartVersion`, or a repository that has only this chart';
  const source = await readGitRepository(ports, chart);
  if (source === undefined) return problem;
  const url = withoutCredentials(textAt(source, 'spec', 'url'));
  const repository = await listedRepository(ports.git, url, namespace);
  const tree = await treeOf(repository, commitOf(textAt(source, 'status', 'artifact', 'revision')));
  const parts = resolvePath('', textAt(spec, 'chart')).split('/').filter(Boolean);
  for (const [depth, part] of parts.entries()) {
    const entries = await tree.list(parts.slice(0, depth).join('/'));
    if (entries.some(({ name }) => name !== part && !ABOUT_REPOSITORY.test(name))) return problem;
  }
  return null;
};

/** The commit that the live workload is known to come from; empty while the application is between two. */
const appliedCommit = (state: DesiredState, live: unknown): string => {
  const { raw, commit, isArtifact } = state;
  if (at(raw, 'status', 'sync') !== undefined) return isSynced(state, live) ? commit : '';
  // Health checks follow the apply.
  const isApplied =
    conditionOf(raw, 'Ready') === 'True' ||
    ['Unknown', 'False'].includes(conditionOf(raw, 'Healthy'));
  const attempted = textAt(raw, 'status', 'lastAttemptedRevision');
  if (!isApplied) return '';
  if (!isArtifact) return commitOf(attempted);
  const snapshot = snapshotsOf(raw).find(({ revision }) => revision === attempted);
  return snapshot?.origin ?? commit;
};

interface Trial {
  readonly git: GitHosts | undefined;
  readonly state: DesiredState;
  readonly release: GitRelease;
  readonly live: unknown;
  readonly good: string | undefined;
  readonly commit: string;
}

/** An artifact does not say which directory it was built from. The outermost that may be is tried first. */
const rootsOf = async ({
  git,
  state,
  release,
  good,
  commit,
}: Trial): Promise<readonly string[]> => {
  const { url = '', path = '' } = state.sources[0] ?? {};
  const repository = await listedRepository(git, url, state.subject.namespace);
  // The history has only five entries, so after several bad releases the good one is gone.
  const goodRevision = good ?? (await repository.commit(commit))?.parent ?? commit;
  const known = { ...release, repository: url, goodRevision, badRevision: commit };
  const { commits } = await readRange(repository, known);
  const roots = commits
    .flatMap(({ files }) => files ?? [])
    .flatMap((file) => file.split('/').map((_, depth, parts) => parts.slice(0, depth)))
    .toSorted((a, b) => a.length - b.length)
    .map((parts) => resolvePath(parts.join('/'), path));
  return [...new Set(roots)].slice(0, MAX_ROOTS);
};

/** A pipeline that writes the image into the artifact could release a fix without any change in Git. */
const hasImages = ({ text }: Inputs, live: unknown): boolean =>
  listAt(live, 'spec', 'template', 'spec', 'containers').every((each) =>
    text.includes(textAt(each, 'image').split('/').at(-1) ?? ''),
  );

const showsRelease = async (trial: Trial, inputs: Inputs, path?: string): Promise<boolean> => {
  const { git, state, release, live, good, commit } = trial;
  if (state.isArtifact && release.templateHash !== '' && !hasImages(inputs, live)) return false;
  const isWritten = (value: string): boolean =>
    inputs.text.includes(value.startsWith('{') ? value : JSON.stringify(value));
  if (!release.deploy && release.changes.some(({ bad }) => bad !== undefined && isWritten(bad)))
    return true;
  // Without a good commit, the release may have been a change of the Application itself.
  if (!good) return isSynced(state, live);
  const before = await readInputs(git, sourcesAt(state, good, path), state.subject, commit);
  return before?.digest !== inputs.digest;
};

const tryPath = async (trial: Trial, path?: string): Promise<Omit<GitBaseline, 'templateHash'>> => {
  const { git, state, release, commit } = trial;
  const sources = sourcesAt(state, commit, path);
  const inputs = await readInputs(git, sources, state.subject, release.badRevision);
  if (inputs === null)
    throw new UnreadableSources(
      'its manifest is not in the repository, as with a remote base or a generator',
    );
  if (!(await showsRelease(trial, inputs, path)))
    throw new UnreadableSources(
      'the files in Git do not show the release, so something else writes it',
    );
  return {
    digest: inputs.digest,
    ...(commit !== '' && { revision: commit }),
    ...(path !== undefined && {
      path,
      manifestsDigest: newestSnapshot(state.raw)?.digest?.slice(0, 160) ?? '',
    }),
  };
};

const ofSources = async (trial: Trial): Promise<Omit<GitBaseline, 'templateHash'>> => {
  const { state, commit } = trial;
  if (state.sources.length === 0)
    throw new UnreadableSources(
      state.isArtifact
        ? 'its OCI artifact does not name its repository and commit, as `flux push artifact --source --revision` does'
        : 'its source cannot be read, or is a Bucket, a plugin or something else than Git',
    );
  if (commit === '' && state.sources.some(({ chart }) => chart === undefined))
    throw new UnreadableSources('the commit that it runs is not known');
  if (!state.isArtifact) return tryPath(trial);
  let problem = 'the commits of its OCI artifact do not show the release';
  for (const root of await rootsOf(trial)) {
    try {
      if (root.length <= 512) return await tryPath(trial, root);
    } catch (error) {
      if (!(error instanceof UnreadableSources)) throw error;
      problem = error.message;
    }
  }
  throw new UnreadableSources(problem);
};

/** @param live the workload, with the bad template. It must be read before this call. */
export const readBaseline = async (
  ports: GitOpsPorts,
  recorded: GitRelease,
  workload: WorkloadRef,
  live: unknown,
): Promise<GitBaseline> => {
  const release = asSynced(asSuspended(recorded));
  const templateHash = unlabelledHashOf(live);
  const refused = (refusal: string) => ({ templateHash, refusal: refusal.slice(0, 1024) });
  const { application } = release;
  if (application?.kind === 'HelmRelease') {
    const raw = await readNamed(ports, application);
    const [digest] = helmDigestsOf(raw);
    if (digest === undefined) return refused('its HelmRelease has no history');
    const problem = await upgradedByOthers(ports, raw, workload.namespace).catch(problemOf);
    return problem === null ? { templateHash, digest } : { ...refused(problem), digest };
  }
  const state = await readDesiredState(ports, release, workload);
  if (state === null) return refused(release.missing ?? 'its application cannot be read');
  const originOf = (digest?: string) =>
    snapshotsOf(state.raw).find((each) => each.digest === digest)?.origin || undefined;
  const good = release.goodRevision ?? originOf(release.goodDigest);
  const commit =
    appliedCommit(state, live) || (release.badRevision ?? originOf(release.badDigest) ?? '');
  try {
    return {
      templateHash,
      ...(await ofSources({ git: ports.git, state, release, live, good, commit })),
    };
  } catch (error) {
    return refused(problemOf(error));
  }
};
