// SPDX-License-Identifier: Apache-2.0
/**
 * Names the fields that a revert writes. The HealingAction stores a keyed digest of each replaced value instead of the
 * value, by which `hasReturned` later recognizes that the bad value is back.
 */

import { isDeepStrictEqual } from 'node:util';
import { MAX_FIELDS, type WrittenField } from '../../../../../api/revert.ts';
import type { ObjectName } from '../../../../../base/domain/diagnosis/change.ts';
import { checksumOf } from '../../../../../base/domain/diagnosis/deploy.ts';
import { digestWith } from '../../../../../base/domain/runtime/hash-name.ts';
import { isRecord } from '../../../../../base/domain/runtime/json.ts';
import { textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { isDeleted, type ObjectEdit } from './edits.ts';

/** The path that stands for a deleted object. */
const WHOLE = '*';
const POD_ANNOTATION = 'spec.template.metadata.annotations.';

/** Returns the kind of object whose checksum a pod annotation has; `undefined` for any other path. */
export const checksumAt = (path: string) =>
  path.startsWith(POD_ANNOTATION) ? checksumOf(path) : undefined;

/** A value somewhere in an object, with a path such as `spec.template.spec.containers[web].image`. */
interface Entry {
  readonly path: string;
  readonly value: unknown;
}

/** A place in which the changed and the healthy version differ. */
export interface Part {
  readonly path: string;
  readonly changed: unknown;
  readonly healthy?: unknown;
}

/**
 * Splits a value into its keys, or into its uniquely named list items. A patch replaces a whole list, but `containers`
 * alone would not show an approver which variable is written.
 */
const childrenOf = (path: string, value: unknown): readonly Entry[] => {
  if (isRecord(value))
    return Object.entries(value).map(([key, each]) => ({
      path: path === '' ? key : `${path}.${key}`,
      value: each,
    }));
  if (!Array.isArray(value)) return [];
  const names = new Set(value.map((each) => textAt(each, 'name')));
  if (!names.has('') && names.size === value.length)
    return value.map((each) => ({ path: `${path}[${textAt(each, 'name')}]`, value: each }));
  // The rules of a route have no names, and are told apart by their position.
  return path.startsWith('spec.rules')
    ? value.map((each, index) => ({ path: `${path}[${index}]`, value: each }))
    : [];
};

const childrenByPath = (path: string, value: unknown): ReadonlyMap<string, unknown> =>
  new Map(childrenOf(path, value).map((child) => [child.path, child.value]));

/** Returns the smallest parts that differ, each with its changed and its healthy value. */
export const partsOf = (path: string, changed: unknown, healthy: unknown): readonly Part[] => {
  if (isDeepStrictEqual(changed, healthy)) return [];
  const now = childrenByPath(path, changed);
  const before = childrenByPath(path, healthy);
  // A value is split further only if each side has children or is missing. A string, for example, has none.
  const isComparable =
    (now.size > 0 || changed === undefined) && (before.size > 0 || healthy === undefined);
  // A list item, whose path ends in `]`, is named as one part if it was added or removed.
  const isWholeItem = path.endsWith(']') && (changed === undefined || healthy === undefined);
  const parts =
    isComparable && !isWholeItem
      ? [...new Set([...now.keys(), ...before.keys()])].flatMap((each) =>
          partsOf(each, now.get(each), before.get(each)),
        )
      : [];
  // If it cannot be split, or only the order of its items differs, the value itself is the part.
  return parts.length > 0 ? parts : [{ path, changed, healthy }];
};

/** Lists the smallest parts that an edit writes. A deleted object is one part. */
export const entriesOf = (edit: ObjectEdit): readonly Part[] =>
  isDeleted(edit)
    ? [{ path: WHOLE, changed: null }]
    : edit.fields.flatMap(({ path, changed, healthy }) =>
        partsOf(path.join('.'), changed, healthy),
      );

export const pathsIn = (edit: ObjectEdit): readonly string[] =>
  entriesOf(edit).map(({ path }) => path);

const digestOf = (
  digestKey: string,
  { kind, namespace, name }: ObjectName,
  { path, changed }: Part,
): string => digestWith(digestKey, [kind, namespace, name, path, changed ?? null]);

export const writtenFields = (edits: readonly ObjectEdit[], digestKey: string): WrittenField[] =>
  edits.flatMap((edit) =>
    entriesOf(edit).map((entry) => ({
      kind: edit.object.kind,
      name: edit.object.name,
      path: entry.path.slice(0, MAX_FIELDS.path),
      digest: digestOf(digestKey, edit.object, entry),
    })),
  );

/**
 * Finds the value at a path, as a list that is empty if there is none. The path cannot simply be split at its dots,
 * since keys such as `app.yaml` contain dots too.
 */
export const valuesAt = (wantedPath: string, { path, value }: Entry): readonly unknown[] => {
  if (path === wantedPath) return [value];
  return childrenOf(path, value)
    .filter((child) => wantedPath.startsWith(child.path))
    .flatMap((child) => valuesAt(wantedPath, child));
};

/**
 * Returns whether a field again has the value that a revert replaced.
 * @param live the object of the field; `null` if it is gone
 */
export const hasReturned = (
  field: WrittenField,
  namespace: string,
  live: unknown,
  digestKey: string,
): boolean => {
  const { path } = field;
  if (path === WHOLE) return live === null;
  if (live === null) return false;
  const [value] = valuesAt(path, { path: '', value: live });
  return digestOf(digestKey, { ...field, namespace }, { path, changed: value }) === field.digest;
};

/**
 * Names the fields, as in `ConfigMap web (data.MODE, data.URL)`. Those that do not fit into `maxLength` are only
 * counted, but the first is always named.
 */
export const fieldsText = (fields: readonly WrittenField[], maxLength: number): string => {
  const textOf = (shown: readonly WrittenField[]): string =>
    [...Map.groupBy(shown, ({ kind, name }) => `${kind} ${name}`)]
      .map(([object, objectFields]) => {
        const paths = objectFields.map(({ path }) =>
          path === WHOLE ? 'the whole object' : path.replace(/^spec\.template\.(spec\.)?/, ''),
        );
        return `${object} (${paths.join(', ')})`;
      })
      .join(' and ');
  const fittingCount = fields.findIndex(
    (_, index) => index > 0 && textOf(fields.slice(0, index + 1)).length > maxLength,
  );
  return fittingCount < 0
    ? textOf(fields)
    : `${textOf(fields.slice(0, fittingCount))} and ${fields.length - fittingCount} more, which \`spec.revert.fields\` lists`;
};
