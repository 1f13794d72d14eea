// SPDX-License-Identifier: Apache-2.0
/** The names of the fields that a revert writes, and digests by which their values are recognized later. Pure. */
import { isDeepStrictEqual } from 'node:util';
import { MAX_FIELDS, type WrittenField } from '../../../../api/revert.ts';
import type { ObjectName } from '../../../../base/domain/diagnosis/change.ts';
import { checksumOf } from '../../../../base/domain/diagnosis/deploy.ts';
import { digestWith } from '../../../../base/domain/runtime/hash-name.ts';
import { isRecord } from '../../../../base/domain/runtime/json.ts';
import { textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { isDeleted, type ObjectEdit } from './edits.ts';

const WHOLE = '*';
const POD_ANNOTATION = 'spec.template.metadata.annotations.';

export const checksumAt = (path: string) =>
  path.startsWith(POD_ANNOTATION) ? checksumOf(path) : undefined;

type Entry = readonly [path: string, value: unknown];
type Part = readonly [...Entry, healthy?: unknown];

/** A patch replaces a whole list, but `containers` would not tell an approver which variable is written. */
const childrenOf = (path: string, value: unknown): readonly Entry[] => {
  if (isRecord(value))
    return Object.entries(value).map(([key, each]) => [path === '' ? key : `${path}.${key}`, each]);
  if (!Array.isArray(value)) return [];
  const names = new Set(value.map((each) => textAt(each, 'name')));
  return names.has('') || names.size < value.length
    ? []
    : value.map((each) => [`${path}[${textAt(each, 'name')}]`, each]);
};

/** Returns the smallest parts that differ, each with its changed and its healthy value. */
const partsOf = (path: string, changed: unknown, healthy: unknown): readonly Part[] => {
  if (isDeepStrictEqual(changed, healthy)) return [];
  const [now, before] = [new Map(childrenOf(path, changed)), new Map(childrenOf(path, healthy))];
  const isComparable =
    (now.size > 0 || changed === undefined) && (before.size > 0 || healthy === undefined);
  const isWholeItem = path.endsWith(']') && (changed === undefined || healthy === undefined);
  const parts =
    isComparable && !isWholeItem
      ? [...new Set([...now.keys(), ...before.keys()])].flatMap((each) =>
          partsOf(each, now.get(each), before.get(each)),
        )
      : [];
  return parts.length > 0 ? parts : [[path, changed, healthy]];
};

export const entriesOf = (edit: ObjectEdit): readonly Part[] =>
  isDeleted(edit)
    ? [[WHOLE, null]]
    : edit.fields.flatMap(({ path, changed, healthy }) =>
        partsOf(path.join('.'), changed, healthy),
      );

export const pathsIn = (edit: ObjectEdit): readonly string[] =>
  entriesOf(edit).map(([path]) => path);

const digestOf = (
  key: string,
  { kind, namespace, name }: ObjectName,
  [path, value]: Part,
): string => digestWith(key, [kind, namespace, name, path, value ?? null]);

export const writtenFields = (edits: readonly ObjectEdit[], key: string): WrittenField[] =>
  edits.flatMap((edit) =>
    entriesOf(edit).map((entry) => ({
      kind: edit.object.kind,
      name: edit.object.name,
      path: entry[0].slice(0, MAX_FIELDS.path),
      digest: digestOf(key, edit.object, entry),
    })),
  );

const valuesAt = (wanted: string, [path, value]: Entry): readonly unknown[] =>
  path === wanted
    ? [value]
    : childrenOf(path, value)
        .filter(([each]) => wanted.startsWith(each))
        .flatMap((each) => valuesAt(wanted, each));

/** Returns whether a field has the value again that a revert replaced. @param live `null`: its object is gone */
export const hasReturned = (
  field: WrittenField,
  namespace: string,
  live: unknown,
  key: string,
): boolean =>
  field.path === WHOLE
    ? live === null
    : live !== null &&
      digestOf(key, { ...field, namespace }, [field.path, valuesAt(field.path, ['', live])[0]]) ===
        field.digest;

/** For example: `ConfigMap web (data.MODE, data.URL)`. What is longer than `maxLength` is only counted. */
export const fieldsText = (fields: readonly WrittenField[], maxLength: number): string => {
  const textOf = (shown: readonly WrittenField[]): string =>
    [...Map.groupBy(shown, ({ kind, name }) => `${kind} ${name}`)]
      .map(([object, own]) => {
        const paths = own.map(({ path }) =>
          path === WHOLE ? 'the whole object' : path.replace(/^spec\.template\.(spec\.)?/, ''),
        );
        return `${object} (${paths.join(', ')})`;
      })
      .join(' and ');
  const count = fields.findIndex(
    (_, index) => index > 0 && textOf(fields.slice(0, index + 1)).length > maxLength,
  );
  return count < 0
    ? textOf(fields)
    : `${textOf(fields.slice(0, count))} and ${fields.length - count} more, which \`spec.revert.fields\` lists`;
};
