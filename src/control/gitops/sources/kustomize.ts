// SPDX-License-Identifier: Apache-2.0
/**
 * Builds a directory as Kustomize does, as far as pod templates and configuration depend on it. What it does not carry
 * out, such as a replacement or a transformer, is attached to the objects that it may change, so that an edit shows.
 */
import { isRecord } from '../../../base/domain/runtime/json.ts';
import { at, listAt, textAt, textsAt } from '../../../kubernetes/objects/raw-json.ts';
import { applyOperations, merge } from './patches.ts';
import { parseDocuments, resolvePath, type SourceTree, UnreadableSources } from './tree.ts';

/** An object of the sources. */
export interface Manifest {
  readonly raw: unknown;
  /** Every name that it has had, the final one first: patches and references may use any. */
  readonly names: readonly string[];
  /** Settings that may change it, and were not carried out. */
  readonly attached: readonly unknown[];
}

type Manifests = readonly Manifest[];

/** A kustomization, and where its paths begin. */
interface Layer {
  readonly tree: SourceTree;
  readonly directory: string;
  readonly settings: unknown;
}

const KUSTOMIZATION_FILES = ['kustomization.yaml', 'kustomization.yml', 'Kustomization'];
/** Bounds objects times patches, which all run on the thread that renews the Lease. */
const MAX_STEPS = 20_000;

const textsIn = (settings: unknown, field: string): readonly string[] =>
  listAt(settings, field).map(String);

const manifestsOf = (documents: readonly unknown[]): Manifests =>
  documents
    .flatMap((each) => (textAt(each, 'kind') === 'List' ? listAt(each, 'items') : [each]))
    .map((raw) => ({ raw, names: [textAt(raw, 'metadata', 'name')], attached: [] }));

const withRaw = (all: Manifests, change: (each: Manifest) => unknown): Manifests =>
  all.map((each) => ({ ...each, raw: change(each) })).filter(({ raw }) => raw !== undefined);

const attach = (all: Manifests, settings: unknown, isAffected = (_: Manifest) => true): Manifests =>
  all.map((each) =>
    isAffected(each) ? { ...each, attached: [...each.attached, settings] } : each,
  );

const fitsWildcards = (pattern: string, text: string): boolean => {
  const [first = '', ...parts] = pattern.split('.*');
  const last = parts.pop();
  if (last === undefined) return text === first;
  const middle = text.slice(first.length, text.length - last.length);
  return (
    text.startsWith(first) && text.endsWith(last) && parts.every((each) => middle.includes(each))
  );
};

/** A user's regular expression is never run. One with more than alternatives and `.*` counts as matching. */
const fits = (pattern: string, texts: readonly string[]): boolean =>
  pattern === '' ||
  pattern
    .replaceAll(/^\^?\(?|\)?\$?$/g, '')
    .split('|')
    .some(
      (each) =>
        /[^\w.-]/.test(each.replaceAll('.*', '')) ||
        texts.some((text) => fitsWildcards(each, text)),
    );

/** A term other than `a=b` or `a!=b` counts as met. */
const hasLabels = (selector: string, labels: Readonly<Record<string, string>>): boolean =>
  selector.split(',').every((term) => {
    const [, key, operator, value] = /^([\w./-]+)(!=|==?)([\w.-]*)$/.exec(term.trim()) ?? [];
    return key === undefined || (labels[key] === value) !== (operator === '!=');
  });

const isSelected = (target: unknown, { raw, names }: Manifest): boolean =>
  fits(textAt(target, 'kind'), [textAt(raw, 'kind')]) &&
  fits(textAt(target, 'name'), names) &&
  hasLabels(textAt(target, 'labelSelector'), textsAt(raw, 'metadata', 'labels')) &&
  hasLabels(textAt(target, 'annotationSelector'), textsAt(raw, 'metadata', 'annotations'));

const patchedBy = (all: Manifests, patch: unknown, selector: unknown): Manifests => {
  const target = selector ?? { kind: at(patch, 'kind'), name: at(patch, 'metadata', 'name') };
  return withRaw(all, (each) => {
    if (!isSelected(target, each)) return each.raw;
    if (Array.isArray(patch)) return applyOperations(each.raw, patch);
    // With a selector, the kind and the name in the patch mean nothing.
    return merge(each.raw, isRecord(patch) ? { ...patch, kind: undefined } : undefined, true);
  });
};

const withPatches = async (given: Manifests, { tree, directory, settings }: Layer) => {
  const entries = [
    ...textsIn(settings, 'patchesStrategicMerge').map((each) =>
      each.includes('\n') ? { patch: each } : { path: each },
    ),
    ...listAt(settings, 'patches'),
    ...listAt(settings, 'patchesJson6902'),
  ];
  let [all, steps] = [given, 0];
  for (const entry of entries) {
    const path = textAt(entry, 'path');
    const patches = await (path === ''
      ? parseDocuments(textAt(entry, 'patch'), `a patch in /${directory}`)
      : tree.documents(resolvePath(directory, path)));
    steps += all.length * patches.flat().length;
    if (steps > MAX_STEPS) throw new UnreadableSources(`/${directory} has too many patches`);
    for (const patch of patches) all = patchedBy(all, patch, at(entry, 'target'));
  }
  return all;
};

const pairOf = (text: string): readonly [string, string] => {
  const [key = '', ...value] = text.split('=');
  return [key.trim(), value.join('=').replace(/^(["'])(.*)\1$/s, '$2')];
};

const generatedData = async ({ tree, directory }: Layer, generator: unknown) => {
  const pairs = textsIn(generator, 'literals').map(pairOf);
  for (const path of [...textsIn(generator, 'envs'), textAt(generator, 'env')].filter(Boolean)) {
    const lines = (await tree.text(resolvePath(directory, path)))?.split('\n') ?? [];
    pairs.push(...lines.filter((each) => /^\s*[^\s#]/.test(each)).map(pairOf));
  }
  for (const entry of textsIn(generator, 'files')) {
    const [key, path] = entry.includes('=') ? pairOf(entry) : [entry.split('/').at(-1), entry];
    pairs.push([key ?? '', (await tree.find(resolvePath(directory, path)))?.hash ?? '']);
  }
  return Object.fromEntries(pairs);
};

const withGenerated = async (given: Manifests, layer: Layer): Promise<Manifests> => {
  let all = given;
  for (const [field, kind] of Object.entries({
    configMapGenerator: 'ConfigMap',
    secretGenerator: 'Secret',
  })) {
    for (const generator of listAt(layer.settings, field)) {
      const data = await generatedData(layer, generator);
      const raw = { kind, metadata: { name: textAt(generator, 'name') }, data };
      const behavior = textAt(generator, 'behavior');
      const patch = behavior === 'replace' ? { ...raw, data: { ...data, $patch: 'replace' } } : raw;
      all = ['merge', 'replace'].includes(behavior)
        ? patchedBy(all, patch, undefined)
        : [...all, ...manifestsOf([raw])];
    }
  }
  return all;
};

const imageWith = (image: string, rule: unknown): string => {
  const name = image.replace(/@.*/, '').replace(/:[^/]*$/, '');
  if (name !== textAt(rule, 'name')) return image;
  const [tag, digest] = [String(at(rule, 'newTag') ?? ''), textAt(rule, 'digest')];
  const version = (tag && `:${tag}`) + (digest && `@${digest}`);
  return (textAt(rule, 'newName') || name) + (version || image.slice(name.length));
};

const withTemplateSettings = (raw: unknown, settings: unknown): unknown => {
  const template = at(raw, 'spec', 'template');
  if (at(template, 'spec', 'containers') === undefined) return raw;
  const containers = ['containers', 'initContainers'].map((field) => [
    field,
    at(template, 'spec', field) &&
      listAt(template, 'spec', field).map((each) =>
        merge(each, { image: listAt(settings, 'images').reduce(imageWith, textAt(each, 'image')) }),
      ),
  ]);
  const labels = listAt(settings, 'labels')
    .filter((each) => at(each, 'includeTemplates') || at(each, 'includeSelectors'))
    .reduce((all, each) => merge(all, at(each, 'pairs')), at(settings, 'commonLabels'));
  const metadata = { labels, annotations: at(settings, 'commonAnnotations') };
  return merge(raw, { spec: { template: { metadata, spec: Object.fromEntries(containers) } } });
};

/** Reads the entries of a list that are inline, or the path of a file or a directory. */
const inlineOrRead = async ({ tree, directory }: Layer, entries: readonly unknown[]) => {
  const all: unknown[] = [];
  for (const entry of entries) {
    const written = typeof entry === 'string' ? entry : textAt(entry, 'path');
    const path = resolvePath(directory, written);
    const found = written === '' ? null : await tree.find(path);
    if (found === null) all.push(entry);
    else all.push(...(found.isDirectory ? [found.hash] : (await tree.documents(path)).flat()));
  }
  return all;
};

const withAttachments = async (given: Manifests, layer: Layer): Promise<Manifests> => {
  let all = given;
  for (const rule of await inlineOrRead(layer, listAt(layer.settings, 'replacements'))) {
    const source = at(rule, 'source');
    const fieldPath = (textAt(source, 'fieldPath') || 'metadata.name').split('.');
    const values = given
      .filter((each) => source !== undefined && isSelected(source, each))
      .map(({ raw }) => at(raw, ...fieldPath) ?? raw);
    all = attach(all, [rule, values], (each) =>
      listAt(rule, 'targets').some((target) => isSelected(at(target, 'select'), each)),
    );
  }
  const plugins = ['transformers', 'generators', 'vars'].flatMap((each) =>
    listAt(layer.settings, each),
  );
  const affecting = (await inlineOrRead(layer, plugins)).filter(
    (each) => textAt(each, 'kind') !== 'ReplicaCountTransformer',
  );
  return affecting.length === 0 ? all : attach(all, affecting);
};

const kustomizationIn = async (tree: SourceTree, directory: string): Promise<Layer | null> => {
  for (const name of KUSTOMIZATION_FILES) {
    const path = resolvePath(directory, name);
    if ((await tree.find(path)) !== null)
      return { tree, directory, settings: (await tree.documents(path))[0] };
  }
  return null;
};

/** A remote base is not in the repository, so it adds nothing. */
const resourcesOf = async ({ tree, directory, settings }: Layer): Promise<Manifests> => {
  const all: Manifest[] = [];
  for (const each of [...textsIn(settings, 'resources'), ...textsIn(settings, 'bases')]) {
    const path = resolvePath(directory, each);
    const layer = await kustomizationIn(tree, path);
    all.push(
      ...(layer === null ? manifestsOf(await tree.documents(path)) : await customize([], layer)),
    );
  }
  return all;
};

/** Adds the resources of a kustomization to the given ones, and applies its settings to all of them. */
export const customize = async (given: Manifests, layer: Layer): Promise<Manifests> => {
  const { tree, directory, settings } = layer;
  let all = await withGenerated([...given, ...(await resourcesOf(layer))], layer);
  for (const each of textsIn(settings, 'components')) {
    const component = await kustomizationIn(tree, resolvePath(directory, each));
    all = component === null ? attach(all, each) : await customize(all, component);
  }
  const metadata = { namespace: textAt(settings, 'namespace') || undefined };
  const [prefix, suffix] = [textAt(settings, 'namePrefix'), textAt(settings, 'nameSuffix')];
  all = withRaw(await withPatches(all, layer), ({ raw }) =>
    withTemplateSettings(merge(raw, { metadata }), settings),
  );
  const renamed = all.map((each) => ({
    ...each,
    names: [prefix + each.names[0] + suffix, ...each.names],
  }));
  return withAttachments(renamed, layer);
};

/** Builds the kustomization of a directory. Without one it reads the manifests there, as Flux and Argo CD do. */
export const buildDirectory = async (
  tree: SourceTree,
  directory: string,
  isRecursive: boolean,
): Promise<Manifests> => {
  const layer = await kustomizationIn(tree, directory);
  if (layer !== null) return customize([], layer);
  const all: Manifest[] = [];
  for (const { name, isDirectory } of await tree.list(directory)) {
    const path = resolvePath(directory, name);
    if (isDirectory && isRecursive && !name.startsWith('.')) {
      const isChart = (await tree.find(resolvePath(path, 'Chart.yaml'))) !== null;
      if (!isChart) all.push(...(await buildDirectory(tree, path, true)));
    } else if (/\.(ya?ml|json)$/.test(name)) all.push(...manifestsOf(await tree.documents(path)));
  }
  return all;
};
