// SPDX-License-Identifier: Apache-2.0
/** What changed between two versions of a file, by document and value. What is not YAML is compared by lines. Pure. */
import { parse } from 'yaml';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import type { ObjectName } from './neighbours.ts';

/** The most changed text that is parsed for one file, on the thread that renews the Lease. */
const MAX_CHARACTERS = 2 ** 16;

/** A value that only one of the versions has. */
export interface Edit {
  /** The fields that lead to it. An item of a list counts by its name, and not by its position. */
  readonly keys: readonly string[];
  readonly value: string;
  /** The map that contains it. */
  readonly parent: unknown;
  readonly isAdded: boolean;
}

/** A document that has changed. Its name is empty if it is no Kubernetes object. */
export interface EditedDocument extends ObjectName {
  readonly edits: readonly Edit[];
}

type Value = Omit<Edit, 'isAdded'>;

const valuesOf = (node: unknown, keys: readonly string[], parent: unknown): readonly Value[] => {
  if (typeof node !== 'object' || node === null)
    return [{ keys, value: String(node ?? ''), parent }];
  return Object.entries(node).flatMap(([key, each]) => {
    const name = Array.isArray(node) ? textAt(each, 'name') : key;
    return valuesOf(each, name === '' ? keys : [...keys, name], node);
  });
};

const linesOf = (text: string): readonly Value[] =>
  text.split('\n').map((line) => {
    const [, key = '', value = line] = /^[\s-]*([\w.-]+)[:=](.*)/.exec(line) ?? [];
    return {
      keys: [key],
      value: value.replace(/\s#.*/, '').replaceAll(/["']/g, '').trim(),
      parent: undefined,
    };
  });

const documentOf = (text: string): ObjectName & { readonly values: readonly Value[] } => {
  try {
    // The schema keeps a tag such as 1.10 as text. JSON refuses an alias that refers to its own parent.
    const raw: unknown = JSON.parse(
      JSON.stringify(parse(text, { schema: 'failsafe', uniqueKeys: false, logLevel: 'error' })),
    );
    const isBuildFile = textAt(raw, 'apiVersion').startsWith('kustomize.config.');
    if (typeof raw === 'object')
      return {
        kind: textAt(raw, 'kind'),
        namespace: textAt(raw, 'metadata', 'namespace') || textAt(raw, 'namespace'),
        name: isBuildFile || at(raw, 'kind') === undefined ? '' : textAt(raw, 'metadata', 'name'),
        values: raw === null ? [] : valuesOf(raw, [], undefined),
      };
  } catch {
    // Such as a template of Helm.
  }
  return { kind: '', namespace: '', name: '', values: linesOf(text) };
};

const onlyIn = (
  values: readonly Value[],
  others: readonly Value[],
  isAdded: boolean,
): readonly Edit[] => {
  const keyOf = ({ keys, value }: Value): string => JSON.stringify([keys, value]);
  const known = new Set(others.map(keyOf));
  return values.filter((each) => !known.has(keyOf(each))).map((each) => ({ ...each, isAdded }));
};

/** Compares two versions; `null` if too much has changed. */
export const editsBetween = (before: string, after: string): readonly EditedDocument[] | null => {
  const split = (text: string) =>
    new Set(
      text.split(/^---[ \t]*(?:#.*)?\r?$/m).map((each) => each.trimEnd().replace(/^\r?\n/, '')),
    );
  const [old, now] = [split(before), split(after)];
  const [removed, added] = [[...old.difference(now)], [...now.difference(old)]];
  if (removed.join('').length + added.join('').length > MAX_CHARACTERS) return null;
  const all = [
    ...removed.map((text) => ({ ...documentOf(text), isAdded: false })),
    ...added.map((text) => ({ ...documentOf(text), isAdded: true })),
  ];
  const byObject = Map.groupBy(all, ({ kind, namespace, name }) => `${kind}/${namespace}/${name}`);
  return [...byObject.values()].flatMap((versions) => {
    const side = (isAdded: boolean) =>
      versions.filter((each) => each.isAdded === isAdded).flatMap(({ values }) => values);
    const edits = [
      ...onlyIn(side(true), side(false), true),
      ...onlyIn(side(false), side(true), false),
    ];
    return versions
      .slice(0, Math.min(1, edits.length))
      .map(({ kind, namespace, name }) => ({ kind, namespace, name, edits }));
  });
};
