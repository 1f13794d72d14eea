// SPDX-License-Identifier: Apache-2.0
/**
 * Names the fields that a revert writes. The HealingAction stores a keyed digest of each replaced value instead of the
 * value, by which `hasReturned` later recognizes that the bad value is back.
 */

import { MAX_FIELDS, type WrittenField } from '../../../../../api/revert.ts';
import type { ObjectName } from '../../../../../base/domain/diagnosis/change.ts';
import { checksumOf } from '../../../../../base/domain/diagnosis/deploy.ts';
import { digestWith } from '../../../../../base/domain/runtime/hash-name.ts';
import { type Part, partsOf, valuesAt } from '../../../../../kubernetes/objects/parts.ts';
import { isDeleted, type ObjectEdit } from './edits.ts';

/** The path that stands for a deleted object. */
const WHOLE = '*';
const POD_ANNOTATION = 'spec.template.metadata.annotations.';

/** Returns the kind of object whose checksum a pod annotation has; `undefined` for any other path. */
export const checksumAt = (path: string) =>
  path.startsWith(POD_ANNOTATION) ? checksumOf(path) : undefined;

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
