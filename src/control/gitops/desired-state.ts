// SPDX-License-Identifier: Apache-2.0
/**
 * Reads from the cluster which sources an application would apply now. That is not always the newest commit on the
 * host: resuming before the application has fetched a revert would deploy the bad release again.
 */

import type { GitRelease } from '../../api/incident-source.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import type { ReadPorts } from '../gather/reads.ts';
import { resourceEntry } from './application.ts';
import { commitOf, sourcesOf } from './deploys.ts';
import { readGitRepository, readHelmChart, readNamed, readOciRepository } from './read-release.ts';
import { repositoryKey, withoutCredentials } from './repository-url.ts';
import type { Source, Subject } from './sources/application-inputs.ts';
import { argoOverlay, fluxOverlay } from './sources/overlay.ts';
import { resolvePath } from './sources/tree.ts';
import { stubOf } from './suspension.ts';

type Deployed = Pick<GitRelease, 'application' | 'parent' | 'repository' | 'path' | 'deploy'>;

/** What an application would apply. */
export interface DesiredState {
  /** The application. */
  readonly raw: unknown;
  /** The commit in the repository of the release; empty if it is not known. */
  readonly commit: string;
  /** None if they are not known. */
  readonly sources: readonly Source[];
  readonly subject: Subject;
  /** The source is an OCI artifact, which was built from that commit. Its path is one inside the artifact. */
  readonly isArtifact?: boolean;
}

type Found = Pick<DesiredState, 'commit' | 'sources' | 'isArtifact'>;

const argoSource = (application: unknown, source: unknown, revision: string): Source => {
  const [chart, ref] = [textAt(source, 'chart'), textAt(source, 'ref')];
  const [namespace, name] = ['namespace', 'name'].map((each) =>
    textAt(application, 'metadata', each),
  );
  return {
    url: withoutCredentials(textAt(source, 'repoURL')),
    revision: chart === '' ? commitOf(revision) : revision,
    path: resolvePath('', textAt(source, 'path')),
    ...(chart !== '' && { chart }),
    ...(ref !== '' && { ref }),
    isRecursive: at(source, 'directory', 'recurse') === true,
    helm: at(source, 'helm'),
    kustomize: argoOverlay(at(source, 'kustomize')),
    overrideFiles: ['', `-${name}`, `-${namespace}_${name}`].map(
      (each) => `.argocd-source${each}.yaml`,
    ),
  };
};

const ofArgo = ({ parent, repository }: Deployed, raw: unknown): Found => {
  const sync = at(raw, 'status', 'sync');
  const compared = parent
    ? sourcesOf(listAt(raw, 'status', 'history').at(-1))
    : sourcesOf(sync, at(sync, 'comparedTo'));
  const sources = compared.map(({ source, revision }) => argoSource(raw, source, revision));
  const inGit = sources.filter(({ chart }) => chart === undefined);
  const own = inGit.find(({ url }) => repositoryKey(url) === repositoryKey(repository ?? ''));
  const types = [at(raw, 'status', 'sourceType'), ...listAt(raw, 'status', 'sourceTypes')];
  const isKnown = !types.includes('Plugin') && sources.every(({ url, chart }) => url || chart);
  return { commit: (own ?? inGit[0])?.revision ?? '', sources: isKnown ? sources : [] };
};

const ofKustomization = async (
  ports: ReadPorts,
  release: Deployed,
  raw: unknown,
): Promise<Found> => {
  const spec = at(raw, 'spec');
  const isArtifact = textAt(spec, 'sourceRef', 'kind') === 'OCIRepository';
  const source = await (isArtifact ? readOciRepository : readGitRepository)(ports, raw);
  const origin = (field: string): string =>
    textAt(source, 'status', 'artifact', 'metadata', `org.opencontainers.image.${field}`);
  const fetched = isArtifact
    ? origin('revision')
    : textAt(source, 'status', 'artifact', 'revision');
  // A HelmRelease changes when its parent has applied it.
  const commit = commitOf(release.parent ? textAt(raw, 'status', 'lastAppliedRevision') : fetched);
  const url = withoutCredentials(isArtifact ? origin('source') : textAt(source, 'spec', 'url'));
  const own = {
    url,
    revision: commit,
    path: resolvePath('', textAt(spec, 'path')),
    isRecursive: true,
    postBuild: at(spec, 'postBuild'),
    kustomize: fluxOverlay(spec),
  };
  return { commit, isArtifact, sources: url === '' || commit === '' ? [] : [own] };
};

const ofHelmRelease = async (ports: ReadPorts, release: Deployed, raw: unknown): Promise<Found> => {
  const chart = await readHelmChart(ports, raw);
  const commit = commitOf(textAt(chart, 'status', 'artifact', 'revision'));
  const { repository: url, path = '' } = release;
  const valueFiles = listAt(chart, 'spec', 'valuesFiles').map((each) => `/${each}`);
  const helm = { valueFiles, valuesObject: at(raw, 'spec', 'values') };
  return { commit, sources: url && commit ? [{ url, revision: commit, path, helm }] : [] };
};

/** Returns `null` if the application is gone or cannot be read. */
export const readDesiredState = async (
  ports: ReadPorts,
  release: Deployed,
  workload: WorkloadRef,
): Promise<DesiredState | null> => {
  const { application, parent } = release;
  const ref = parent ?? application;
  const raw = ref && (await readNamed(ports, ref));
  if (ref === undefined || textAt(raw, 'metadata', 'uid') !== ref.uid) return null;
  const readers = {
    Application: () => ofArgo(release, raw),
    Kustomization: () => ofKustomization(ports, release, raw),
    HelmRelease: () => ofHelmRelease(ports, release, raw),
  };
  const { kind, namespace, name } = (parent && application) ?? {
    ...workload,
    ...release.deploy?.workload,
  };
  const objects = parent ? undefined : release.deploy?.objects;
  const neighbours = listAt(raw, 'status', 'resources')
    .filter((each) => textAt(each, 'group') === 'apps')
    .map((each) => textAt(each, 'name'))
    .filter((each) => each !== name && !objects?.some((object) => object.name === each));
  const subject = { kind, namespace, name, neighbours, ...(objects && { objects }) };
  return { raw, subject, ...(await readers[ref.kind]()) };
};

/**
 * Returns the sources at another commit of the release's repository.
 * @param path where the repository has what an OCI artifact is built from
 */
export const sourcesAt = (state: DesiredState, commit: string, path?: string): readonly Source[] =>
  state.sources.map((each) =>
    each.chart === undefined && each.revision === state.commit
      ? { ...each, revision: commit, path: (state.isArtifact ? path : undefined) ?? each.path }
      : each,
  );

/** Returns whether Argo CD finds the objects of a release equal to Git. A pruned one has no entry. */
export const isSynced = ({ raw, subject }: DesiredState, workload: unknown): boolean => {
  const { objects, namespace } = subject;
  const entries = (objects?.map((each) => stubOf({ ...each, namespace })) ?? [workload]).flatMap(
    (each) => resourceEntry(raw, each) ?? [],
  );
  return entries.length > 0 && entries.every((each) => textAt(each, 'status') === 'Synced');
};
