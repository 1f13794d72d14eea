// SPDX-License-Identifier: Apache-2.0
/** Reads what a Flux or Argo CD application makes a workload from, with the application's own settings applied. */

import { LRUCache } from 'lru-cache';
import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import { hashName } from '../../../base/domain/runtime/hash-name.ts';
import { at, listAt, textAt, textsAt } from '../../../kubernetes/objects/raw-json.ts';
import type { GitHosts, GitRepository } from '../git-host.ts';
import { type ChartSubject, chartInputs, ownValues } from './chart.ts';
import { deployInputsOf } from './deploy-inputs.ts';
import { buildDirectory, customize, type Manifest } from './kustomize.ts';
import { argoOverlay } from './overlay.ts';
import { merge } from './patches.ts';
import { parseDocuments, resolvePath, SourceTree, UnreadableSources } from './tree.ts';
import { canonicalText, configurationIn, inputsOf } from './workload-inputs.ts';

/** One source of an application, at one revision. */
export interface Source {
  readonly url: string;
  /** A commit, or the version of a chart from a registry. */
  readonly revision: string;
  readonly path: string;
  /** The name of a chart from a registry. */
  readonly chart?: string;
  /** What other sources call it in the path of a values file. */
  readonly ref?: string;
  readonly isRecursive?: boolean;
  /** What the application adds, in the fields of a kustomization file. */
  readonly kustomize?: unknown;
  /** The same, in the fields of Argo CD's `helm`. */
  readonly helm?: unknown;
  /** Files in its directory that replace these settings. Argo CD Image Updater commits its tags there. */
  readonly overrideFiles?: readonly string[];
  /** Flux's `postBuild`. */
  readonly postBuild?: unknown;
}

/** The object to find. A HelmRelease represents the workloads of its chart. */
export type Subject = Pick<WorkloadRef, 'namespace'> & ChartSubject;

/** The pod template and the configuration of a workload, or what a chart makes them from. */
export interface Inputs {
  readonly text: string;
  readonly digest: string;
}

type Opened = Source & { readonly tree: SourceTree | null };

const withOverrides = async (source: Opened): Promise<Opened> => {
  const { tree, path, overrideFiles = [] } = source;
  let { helm, kustomize } = source;
  for (const file of overrideFiles) {
    const [override] = (await tree?.documents(resolvePath(path, file))) ?? [];
    helm = merge(helm, at(override, 'helm'));
    kustomize = merge(kustomize, argoOverlay(at(override, 'kustomize')));
  }
  return { ...source, helm, kustomize };
};

const valuesOf = async ({ helm, tree, path }: Opened, all: readonly Opened[]) => {
  const layers: unknown[] = [];
  for (const file of listAt(helm, 'valueFiles').map(String)) {
    const other = all.find(({ ref }) => ref !== undefined && file.startsWith(`$${ref}/`));
    const documents = await (other === undefined
      ? tree?.documents(resolvePath(path, file))
      : other.tree?.documents(resolvePath('', file.replace(/^[^/]*/, ''))));
    layers.push(...(documents ?? [{ [file]: true }]));
  }
  const parameters = listAt(helm, 'parameters').map((each) =>
    textAt(each, 'name')
      .split('.', 32)
      .reduceRight<unknown>((value, key) => ({ [key]: value }), at(each, 'value')),
  );
  const inline = parseDocuments(textAt(helm, 'values'), '`helm.values`');
  return [...layers, ...inline, at(helm, 'valuesObject'), ...parameters];
};

/** Flux takes a variable from the Kustomization itself before it looks in a ConfigMap or a Secret. */
const substituted = (text: string, postBuild: unknown): string => {
  const variables = textsAt(postBuild, 'substitute');
  return text.replaceAll(/\$\{(\w{1,64})[^}]{0,256}\}/g, (whole, name: string) =>
    Object.hasOwn(variables, name) ? JSON.stringify(variables[name]).slice(1, -1) : whole,
  );
};

const manifestsOf = async (source: Source, tree: SourceTree): Promise<readonly Manifest[]> => {
  const { path: directory, kustomize: settings, isRecursive = false, postBuild } = source;
  const built = await buildDirectory(tree, directory, isRecursive);
  const all = await customize(built, { tree, directory, settings });
  return postBuild === undefined ? all : JSON.parse(substituted(JSON.stringify(all), postBuild));
};

const pick = (
  sources: readonly Source[],
  subject: Subject,
  manifests: readonly Manifest[],
  charts: readonly unknown[],
): unknown => {
  const { objects } = subject;
  const own = objects ? deployInputsOf(manifests, subject, objects) : inputsOf(manifests, subject);
  const variable = /\$\{\w+/.exec(JSON.stringify(own?.own ?? ''))?.[0];
  if (variable && sources.some(({ postBuild }) => listAt(postBuild, 'substituteFrom').length > 0))
    throw new UnreadableSources(
      'its manifest has a variable from `postBuild.substituteFrom`, whose values the operator does not read',
    );
  if (objects && own && charts.length > 0) return [own, charts];
  return (
    own ?? (charts.length === 0 ? null : [charts, configurationIn(manifests, subject.namespace)])
  );
};

const gather = async (sources: readonly Opened[], subject: Subject): Promise<unknown> => {
  const [manifests, charts]: [Manifest[], unknown[]] = [[], []];
  for (const given of sources) {
    const source = await withOverrides(given);
    const { tree, path, chart, revision, ref } = source;
    if (tree === null) {
      const values = (await valuesOf(source, sources)).reduce((all, each) => merge(all, each), {});
      charts.push([chart, revision, ownValues(values, subject)]);
    } else if (ref !== undefined && path === '') continue;
    else if ((await tree.find(resolvePath(path, 'Chart.yaml'))) !== null)
      charts.push(await chartInputs(tree, path, await valuesOf(source, sources), subject));
    else manifests.push(...(await manifestsOf(source, tree)));
  }
  return pick(sources, subject, manifests, charts);
};

type Result = { readonly inputs: Inputs | null } | { readonly problem: string };

const MAX_CACHED = 2 ** 21;
/** Parsing is too slow to repeat every few seconds. A result follows from its key, and is used only after the access check. */
const results = new WeakMap<GitHosts, LRUCache<string, Result>>();
const newCache = () =>
  new LRUCache<string, Result>({
    maxSize: MAX_CACHED,
    sizeCalculation: (each) => 256 + ('inputs' in each ? (each.inputs?.text.length ?? 0) : 0),
  });

const resultOf = async (sources: readonly Opened[], subject: Subject): Promise<Result> => {
  try {
    const found = await gather(sources, subject);
    const text = canonicalText(found);
    return { inputs: found === null ? null : { text, digest: hashName('inputs', [text]) } };
  } catch (error) {
    if (error instanceof UnreadableSources) return { problem: error.message };
    throw error;
  }
};

/** @throws UnreadableSources if the namespace may not use the repository */
export const listedRepository = async (
  git: GitHosts | undefined,
  url: string,
  namespace: string,
): Promise<GitRepository> => {
  const repository = await git?.repository(url, namespace);
  if (repository) return repository;
  throw new UnreadableSources(
    `the administrator has not listed ${url} for namespace ${namespace} in the Secret of the chart value \`gitops.existingSecret\`, where read access is enough`,
  );
};

/** A host that does not know a commit reports every file as absent. */
export const treeOf = async (repository: GitRepository, revision: string, earlier?: string) => {
  const commit = revision === '' ? null : await repository.commit(revision);
  if (commit === null)
    throw new UnreadableSources(`the Git host does not have commit ${revision.slice(0, 12)}`);
  const known = earlier ? await repository.commit(earlier) : null;
  return new SourceTree(repository, commit.sha, known?.sha);
};

/**
 * Returns `null` if the sources do not have the workload.
 * @param earlier a commit that was read before
 * @throws UnreadableSources, GitHostError
 */
export const readInputs = async (
  git: GitHosts | undefined,
  sources: readonly Source[],
  subject: Subject,
  earlier?: string,
): Promise<Inputs | null> => {
  const opened: Opened[] = [];
  for (const source of sources) {
    const repository = source.chart
      ? null
      : await listedRepository(git, source.url, subject.namespace);
    const known = sources.length === 1 ? earlier : undefined;
    opened.push({
      ...source,
      tree: repository && (await treeOf(repository, source.revision, known)),
    });
  }
  const cache = git && results.getOrInsertComputed(git, newCache);
  const key = hashName('sources', [JSON.stringify([sources, subject])]);
  const result = cache?.get(key) ?? (await resultOf(opened, subject));
  cache?.set(key, result);
  if ('problem' in result) throw new UnreadableSources(result.problem);
  return result.inputs;
};
