// SPDX-License-Identifier: Apache-2.0
/** What a Helm chart makes a workload from. Templates are not rendered, so what may concern the workload counts. */
import type { GitDeploy } from '../../../api/incident-source.ts';
import { isRecord } from '../../../base/domain/runtime/json.ts';
import { at, listAt, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { merge } from './patches.ts';
import { resolvePath, type SourceTree } from './tree.ts';

/** A workload, and the names of the others that its application deploys. */
export interface ChartSubject {
  readonly kind: string;
  readonly name: string;
  readonly neighbours: readonly string[];
  /** What a revert restores. */
  readonly objects?: GitDeploy['objects'];
}

const REPLICA_COUNT = /^(min|max)?_?replica(s|_?count)$/i;
const CONFIGURATION = ['ConfigMap', 'Secret', 'SealedSecret', 'ExternalSecret'];

const withoutReplicas = (values: unknown): unknown =>
  isRecord(values)
    ? Object.fromEntries(
        Object.entries(values).map(([key, each]) => [
          key,
          REPLICA_COUNT.test(key) ? undefined : withoutReplicas(each),
        ]),
      )
    : values;

/** Leaves out replica counts, and the sections that are named after another workload. */
export const ownValues = (
  values: unknown,
  { name, neighbours, objects }: ChartSubject,
): unknown => {
  const isNamedAfter = (workload: string, key: string): boolean =>
    `-${workload}`.endsWith(`-${key}`);
  const own = Object.entries(isRecord(values) ? values : {}).filter(
    ([key]) => name.includes(key) || !neighbours.some((each) => isNamedAfter(each, key)),
  );
  const kept = Object.fromEntries(own);
  return objects?.some(({ replicas }) => replicas) ? kept : withoutReplicas(kept);
};

const withoutTemplateComments = (text: string): string =>
  text
    .split(/\{\{-? ?\/\*/)
    .map((part, index) =>
      index === 0 ? part : part.slice(part.indexOf('*/') + 2).replace(/^ ?-?\}\}/, ''),
    )
    .join('');

/** A `#` after a quote may be part of a value. */
const withoutComments = (text: string): string =>
  withoutTemplateComments(text)
    .split('\n')
    .map((line) => line.replace(/^([^"'#]*\s|)#.*/, '$1').trimEnd())
    .filter((line) => !/^(|replicas:.*|helm\.sh\/chart:.*)$/.test(line.trimStart()))
    .join('\n');

/** No image or setting corrects a Service. */
export const isOnlyServices = ({ objects }: Pick<ChartSubject, 'objects'>): boolean =>
  objects?.every(({ kind }) => kind === 'Service') === true;

const mayConcern = (document: string, subject: ChartSubject): boolean => {
  // A condition may choose between several.
  const written = [...document.matchAll(/^kind: *(\w+)$/gm)].map(([, each = '']) => each);
  const literalName = /^metadata:\n +name: *([\w.-]+)$/m.exec(document)?.[1];
  const hasPods = !isOnlyServices(subject);
  const isConfiguration = hasPods && written.some((each) => CONFIGURATION.includes(each));
  if (written.length === 0 || isConfiguration || document.includes('define "'))
    return document.trim() !== '';
  return [...(hasPods ? [subject] : []), ...(subject.objects ?? [])].some(
    ({ kind, name }) => written.includes(kind) && (literalName ?? name) === name,
  );
};

const templatesIn = async (tree: SourceTree, directory: string): Promise<readonly string[]> => {
  const all: string[] = [];
  for (const { name, isDirectory, hash } of await tree.list(directory)) {
    const path = resolvePath(directory, name);
    if (name === 'NOTES.txt' || name === 'tests') continue;
    if (isDirectory) all.push(...(await templatesIn(tree, path)));
    else all.push(...withoutComments((await tree.text(path)) ?? hash).split(/^---$/m));
  }
  return all.map((each) => each.trim());
};

/** Keeps the sections that the templates name, unless they or a subchart may read any. */
const usedValues = (values: unknown, templates: string, hasSubcharts: boolean): unknown => {
  const keys = [...templates.matchAll(/\bValues\b(?:\.(\w+))?/g)].map(([, key]) => key);
  if (hasSubcharts || keys.includes(undefined) || /\btpl\b/.test(templates)) return values;
  // A parameter may set an item of a list, as in `env[0].value`.
  const all = Object.entries(isRecord(values) ? values : {});
  return Object.fromEntries(all.filter(([key]) => keys.includes(key.split('[')[0])));
};

/** Lists the values that an object takes from a section that it is not named after, such as the port of a database. */
const borrowedValues = (values: unknown, templates: readonly string[]): readonly unknown[] =>
  templates.flatMap((document) => {
    const name = /^ {2,4}name:(.*)/m.exec(document)?.[1]?.toLowerCase();
    return [...document.matchAll(/\.Values\.(\w+(?:\.\w+){1,8})/g)]
      .map(([, path = '']) => path.split('.'))
      .filter(([section = '']) => name !== undefined && !name.includes(section.toLowerCase()))
      .map((path) => withoutReplicas({ [path.at(-1) ?? '']: at(values, ...path) }));
  });

/** A dependency may be a directory of the repository, or a range of versions that the lock file resolves. */
const dependenciesOf = async (tree: SourceTree, directory: string, chart: unknown) => {
  const [lock] = await tree.documents(resolvePath(directory, 'Chart.lock'));
  const all = [...listAt(chart, 'dependencies'), ...listAt(lock, 'dependencies')];
  for (const each of listAt(chart, 'dependencies')) {
    const path = /^file:\/\/(.*)/.exec(textAt(each, 'repository'))?.[1];
    if (path !== undefined) all.push((await tree.find(resolvePath(directory, path)))?.hash);
  }
  return all;
};

/** It is often only a label, or the default of a tag that the values set. */
const usesAppVersion = (templates: string, values: unknown): boolean =>
  templates.split('\n').some((line) => {
    const preferred = /\.Values\.([\w.]{1,128}) \| default \.Chart\.AppVersion/.exec(line)?.[1];
    const isOverridden = preferred !== undefined && Boolean(at(values, ...preferred.split('.')));
    return (
      line.includes('.Chart.AppVersion') && !isOverridden && !/\/version:|\{\{-? if /.test(line)
    );
  });

/**
 * Reads a chart in Git. Its own version is only a label, unless an image is named after it.
 * @param overrides values that replace those of the chart, the last one winning
 */
export const chartInputs = async (
  tree: SourceTree,
  directory: string,
  overrides: readonly unknown[],
  subject: ChartSubject,
): Promise<unknown> => {
  const [chart] = await tree.documents(resolvePath(directory, 'Chart.yaml'));
  const templates = (await templatesIn(tree, resolvePath(directory, 'templates')))
    .filter((each) => mayConcern(each, subject))
    .toSorted();
  const text = templates.join('\n');
  const isRead = (name: string): boolean =>
    name === 'charts' ||
    (text.includes('.Files') && !/^(Chart\.|values|templates$|\.)|\.md$/.test(name));
  const files = (await tree.list(directory)).filter(({ name }) => isRead(name));
  const dependencies = await dependenciesOf(tree, directory, chart);
  const defaults = await tree.documents(resolvePath(directory, 'values.yaml'));
  const values = [...defaults, ...overrides].reduce((all, each) => merge(all, each), {});
  // The templates are compared without their replica counts.
  const mayReadAny =
    dependencies.length + files.length > 0 ||
    subject.objects?.some(({ replicas }) => replicas) === true;
  return {
    templates,
    files,
    dependencies,
    appVersion:
      usesAppVersion(text, values) || dependencies.length > 0 ? at(chart, 'appVersion') : undefined,
    version: /image:.{0,200}\.Chart\.Version/.test(text) ? textAt(chart, 'version') : undefined,
    borrowed: borrowedValues(values, templates),
    values: ownValues(usedValues(values, text, mayReadAny), subject),
  };
};
