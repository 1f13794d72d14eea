// SPDX-License-Identifier: Apache-2.0
/**
 * Lists the single settings in which two pod templates, or two versions of a ConfigMap, differ. Files and command lines
 * are split into their lines and flags, so that `sensitive-settings.ts` judges only what has changed.
 */

import { checksumOf } from '../../../../../base/domain/diagnosis/deploy.ts';
import { isRecord, parseJson } from '../../../../../base/domain/runtime/json.ts';
import { at, listAt, textAt, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import {
  type Reference,
  referenceKey,
} from '../../../../../kubernetes/objects/template-references.ts';
import type { Templates } from '../../../diagnose/release/undo.ts';
import { onlyOfPrevious } from '../dependencies.ts';

/** One variable, flag, field or line of a file. */
export interface Setting {
  /** Where the setting is, for a message. It never contains a value. */
  readonly place: string;
  /** The names that it is nested in, such as the variable, the file and its sections. */
  readonly context: string;
  /** Its own name and value. It may be confidential. */
  readonly text: string;
  /** What Kubernetes knows about it, whatever its name. */
  readonly source?: 'Image' | 'Secret' | 'Storage' | 'Security';
  /** Two containers may have the same setting. */
  readonly container?: string;
}

type Line = Pick<Setting, 'context' | 'text'>;

/** The deepest nesting and the longest name in a context. They bound the work for a hostile or generated file. */
const MAX = { depth: 16, name: 100 } as const;
const COMMENT = /^\s*(#|;|\/\/)/;
const FILE_NAME = /\.(ya?ml|toml|ini|conf|cfg|properties|xml|env)$/;
/** A section header of an INI or TOML file, such as `[database]`. */
const SECTION = /^\s*\[.*\]\s*$/;
/** The fields of a pod or a container that set its identity, its privileges, or its access to the host. */
const SECURITY_FIELDS =
  /^(securityContext|serviceAccount(Name)?|automountServiceAccountToken|host(Network|PID|IPC|Users))$/;
/** The types of volumes that keep no data beyond the life of the pod. Any other type counts as storage. */
const TEMPORARY_VOLUMES = ['emptyDir', 'configMap', 'projected', 'downwardAPI', 'secret', 'image'];

/** Flattens JSON into one line for each value, with the enclosing keys and names as its context. */
const jsonLines = (context: string, value: unknown, depth = 0): readonly Line[] => {
  if (depth > MAX.depth || typeof value !== 'object' || value === null)
    return [{ context, text: depth > MAX.depth ? '(nested)' : String(value) }];
  if (Array.isArray(value)) return value.flatMap((each) => jsonLines(context, each, depth + 1));
  const parent = `${context} ${textAt(value, 'name').slice(0, MAX.name)}`;
  return Object.entries(value).flatMap(([key, each]) =>
    typeof each === 'object' && each !== null
      ? jsonLines(`${parent} ${key.slice(0, MAX.name)}`, each, depth + 1)
      : { context: parent, text: `${key}=${each}` },
  );
};

/**
 * Returns how deeply a line is nested. A section header gets -1, so that it encloses all lines up to the next header.
 */
const indentOf = (line: string): number => {
  if (SECTION.test(line)) return -1;
  // A YAML list item may be indented like its key, and a `value` like its `name`. Adding half a column makes such a
  // line a child of the one before it, so that `value: x` gets the name as its context.
  const belongsToPrevious = /^(- |<?value\b)/.test(line.trim());
  return line.search(/\S/) + (belongsToPrevious ? 0.5 : 0);
};

/**
 * Splits a file into lines, each with its enclosing lines as context. Indentation shows the nesting in YAML, XML and
 * most other formats; INI and TOML have sections.
 */
const fileLines = (name: string, file: string): readonly Line[] => {
  const lines: Line[] = [];
  let parents: { readonly indent: number; readonly name: string }[] = [];
  for (const line of file.split('\n')) {
    const text = line.trim();
    if (text === '' || COMMENT.test(line)) continue;
    const indent = indentOf(line);
    // Of the earlier lines, only those that are indented less can enclose this one.
    parents = parents.filter((each) => each.indent < indent).slice(0, MAX.depth);
    lines.push({ context: [name, ...parents.map((each) => each.name)].join(' '), text });
    parents.push({ indent, name: text.slice(0, MAX.name) });
  }
  return lines;
};

/** Splits before each flag, and at line breaks and `&&`. So `run --port 80` gives `run` and `--port 80`. */
const flagsIn = (commandLine: string): readonly string[] =>
  commandLine.split(/\s(?=-)|\n|&&/).map((each) => each.trim());

/** Splits the value of a variable or a key, which may be a whole file or a list of flags. */
const linesOf = (name: string, value: string): readonly Line[] => {
  const json = parseJson(value);
  if (typeof json === 'object' && json !== null) return jsonLines(name, json);
  if (value.trim().includes('\n') || FILE_NAME.test(name)) return fileLines(name, value);
  return flagsIn(value).map((each) => ({ context: '', text: `${name}=${each}` }));
};

const entrySettings = (place: string, name: string, value: string): readonly Setting[] =>
  linesOf(name, value).map((line) => ({ place, ...line }));

/** The settings of a security field, and none for any other field. The service account `default` counts as not set. */
const fieldSettings = (field: string, value: unknown): readonly Setting[] =>
  SECURITY_FIELDS.test(field) && value !== undefined && value !== 'default'
    ? jsonLines(field, value).map((line) => ({ place: field, source: 'Security', ...line }))
    : [];

const plainSetting = (place: string, text: string, source?: Setting['source']): Setting => ({
  place,
  context: '',
  text,
  ...(source && { source }),
});

/** The settings of an environment variable, whether its value is literal or comes from a Secret or a ConfigMap. */
const variableSettings = (variable: unknown, objects: unknown): readonly Setting[] => {
  const name = textAt(variable, 'name');
  const place = `variable ${name}`;
  // `valueFrom` has a single entry, such as `secretKeyRef` or `configMapKeyRef`.
  const [kind, source] = Object.entries(at(variable, 'valueFrom') ?? {})[0] ?? [];
  const isLiteral = kind === undefined;
  if (isLiteral) return entrySettings(place, name, textAt(variable, 'value'));
  const object = textAt(source, 'name');
  const key = textAt(source, 'key');
  if (kind === 'secretKeyRef') return [plainSetting(place, `${name}=${object} ${key}`, 'Secret')];
  // A ConfigMap with a hash in its name gets a new name with each edit, even if this key has kept its value. So the
  // value is compared if the ConfigMap was read, and the reference only otherwise.
  const value = at(objects, referenceKey({ kind: 'ConfigMap', name: object }), 'data', key);
  return typeof value === 'string'
    ? entrySettings(place, name, value)
    : [plainSetting(place, `${name}=${object} ${key}`)];
};

/** The Secrets and ConfigMaps of an `envFrom` entry, a volume or a projection. */
const sourceSettings = (holder: unknown): readonly Setting[] => {
  const secret = at(holder, 'secretRef') ?? at(holder, 'secret');
  const source = secret ?? at(holder, 'configMapRef') ?? at(holder, 'configMap');
  if (source === undefined) return [];
  const name = textAt(source, 'name') || textAt(source, 'secretName');
  const keys = listAt(source, 'items').map((each) => textAt(each, 'key'));
  const place = `${secret ? 'Secret' : 'ConfigMap'} ${name}`;
  return [name, ...keys].map((text) => plainSetting(place, text, secret ? 'Secret' : undefined));
};

const volumeSettings = (volume: unknown): readonly Setting[] => {
  const storage = Object.entries(Object(volume))
    .filter(([type, source]) => isRecord(source) && !TEMPORARY_VOLUMES.includes(type))
    .flatMap(([type, source]) => jsonLines(type, source));
  const place = `volume ${textAt(volume, 'name')}`;
  return [
    ...[volume, ...listAt(volume, 'projected', 'sources')].flatMap(sourceSettings),
    ...storage.map((line): Setting => ({ place, source: 'Storage', ...line })),
  ];
};

const mountSetting = (mount: unknown): Setting => {
  const paths = ['name', 'mountPath', 'subPath', 'subPathExpr'].map((each) => textAt(mount, each));
  return plainSetting(`the mount of volume ${textAt(mount, 'name')}`, paths.join(' '));
};

const containerSettings = (container: unknown, objects: unknown): readonly Setting[] => {
  const name = textAt(container, 'name');
  const commandLine = [...listAt(container, 'command'), ...listAt(container, 'args')].join(' ');
  // The image without its tag and digest.
  const repository = textAt(container, 'image').replace(/(:[^:/@]*)?(@.*)?$/, '');
  return [
    plainSetting(`the image of ${name}`, repository, 'Image'),
    ...flagsIn(commandLine).map((text) => plainSetting(`the command line of ${name}`, text)),
    ...listAt(container, 'env').flatMap((each) => variableSettings(each, objects)),
    ...listAt(container, 'envFrom').flatMap(sourceSettings),
    ...listAt(container, 'volumeMounts').map(mountSetting),
    ...fieldSettings('securityContext', at(container, 'securityContext')),
  ].map((each) => ({ ...each, container: name }));
};

const containersOf = (template: unknown): readonly unknown[] =>
  ['initContainers', 'containers'].flatMap((list) => listAt(template, 'spec', list));

/**
 * One setting for each container that `other` lacks. Such a sidecar may be a proxy for a login or a database, which
 * only its name and image show.
 */
const addedContainers = (template: unknown, other: unknown): readonly Setting[] => {
  const shared = containersOf(other).map((each) => textAt(each, 'name'));
  return containersOf(template)
    .map((each) => ({ name: textAt(each, 'name'), image: textAt(each, 'image') }))
    .filter(({ name }) => !shared.includes(name))
    .map(({ name, image }) =>
      plainSetting(`container ${name}`, `${name} ${image.split('/').at(-1)}`),
    );
};

const metadataSettings = (template: unknown): readonly Setting[] =>
  Object.entries({ annotations: 'annotation', labels: 'label' }).flatMap(([field, noun]) =>
    Object.entries(textsAt(template, 'metadata', field))
      .filter(([name]) => !isBookkeeping(name))
      .flatMap(([name, value]) => entrySettings(`${noun} ${name}`, name, value)),
  );

/**
 * Returns whether deploy tools change a label or an annotation with each release or restart, while no program acts on
 * it: a checksum, `helm.sh/chart`, `app.kubernetes.io/version`, `.../restartedAt` or `pod-template-hash`.
 */
export const isBookkeeping = (name: string): boolean =>
  checksumOf(name) !== undefined ||
  /^(helm\.sh\/)?chart$|^(app\.kubernetes\.io\/)?version$|\/restarted-?(at|by)$|pod-template-hash$/i.test(
    name,
  );

/** The ConfigMaps that only one of the templates has, such as those with a hash in their name. */
export const exchangedConfigMaps = ({ from, to }: Templates): readonly Reference[] =>
  [...onlyOfPrevious({ from, to }), ...onlyOfPrevious({ from: to, to: from })].filter(
    ({ kind, key }) => kind === 'ConfigMap' && key === undefined,
  );

const dataSettings = (data: Readonly<Record<string, string>>): readonly Setting[] =>
  Object.entries(data).flatMap(([key, value]) => entrySettings(`ConfigMap key ${key}`, key, value));

/** All settings of `template`. `other` is the template that it is compared with. */
const templateSettings = (template: unknown, other: unknown, objects: unknown) => [
  ...metadataSettings(template),
  ...addedContainers(template, other),
  ...containersOf(template).flatMap((each) => containerSettings(each, objects)),
  ...listAt(template, 'spec', 'volumes').flatMap(volumeSettings),
  ...listAt(template, 'spec', 'hostAliases')
    .flatMap((each) => jsonLines('hostAliases', each))
    .map((line) => ({ place: 'hostAliases', ...line })),
  ...Object.entries(Object(at(template, 'spec'))).flatMap(([field, value]) =>
    fieldSettings(field, value),
  ),
  // The contents of the ConfigMaps that `template` refers to and `other` does not.
  ...onlyOfPrevious({ from: other, to: template }).flatMap((each) =>
    dataSettings(textsAt(objects, referenceKey(each), 'data')),
  ),
];

/** Returns the settings that one list has more often than the other. */
const onlyInOne = (now: readonly Setting[], before: readonly Setting[]): readonly Setting[] => {
  const keyOf = ({ container, place, context, text }: Setting): string =>
    [container, place, context, text].join('\n');
  const nowByKey = Map.groupBy(now, keyOf);
  const beforeByKey = Map.groupBy(before, keyOf);
  return [...now, ...before].filter(
    (each) => nowByKey.get(keyOf(each))?.length !== beforeByKey.get(keyOf(each))?.length,
  );
};

/**
 * Lists the settings in which two pod templates differ. A changed setting is listed twice, once with each value.
 * @param objects the {@link exchangedConfigMaps} that could be read, by their keys
 */
export const changedInTemplates = ({ from, to }: Templates, objects: unknown) => {
  // If one of the ConfigMaps is missing, no contents are compared: every setting of the other would look changed.
  const isMissing = exchangedConfigMaps({ from, to }).some(
    (each) => at(objects, referenceKey(each)) === null,
  );
  const known = isMissing ? undefined : objects;
  return onlyInOne(templateSettings(from, to, known), templateSettings(to, from, known));
};

/** Like `changedInTemplates`, for one key of a ConfigMap. A value is `undefined` where the key is missing. */
export const changedInKey = (
  { configMap, key }: { readonly configMap: string; readonly key: string },
  now: unknown,
  before: unknown,
): readonly Setting[] => {
  const settingsOf = (value: unknown) =>
    typeof value === 'string' ? entrySettings(`${key} in ConfigMap ${configMap}`, key, value) : [];
  return onlyInOne(settingsOf(now), settingsOf(before)).map((each) => ({
    ...each,
    context: `${configMap} ${each.context}`,
  }));
};
