// SPDX-License-Identifier: Apache-2.0
/**
 * Hands the fields that we wrote back to their previous managers.
 *
 * A patch makes its sender the manager of each field that it changes, and a server-side apply (Helm 4,
 * `kubectl apply --server-side`) refuses to change a field of another manager. So the next deploy would fail. The API
 * server transfers the fields after it has read the `managedFields` of a patch, which is why handing back takes a
 * second patch. Subresources ignore `managedFields`: a field written through `/scale` alone cannot be handed back.
 */
import { FIELD_MANAGER } from '../../base/domain/cluster/cluster.ts';
import { at, listAt, textAt } from './raw-json.ts';

/** An entry of `metadata.managedFields`, small enough to be recorded before our write. */
export interface PreviousManager {
  readonly manager: string;
  readonly operation: string;
  readonly apiVersion: string;
  readonly time?: string | undefined;
  /** Its `fieldsV1` as JSON; only where several managers apply the same part of the object. */
  readonly fields?: string | undefined;
}

interface FieldTree {
  [key: string]: FieldTree;
}

/** The keys of `fieldsV1` that lead to one field. */
type Field = readonly string[];

/** In `fieldsV1` a field is an empty node, or has the key `.` beside the fields below it. */
const fieldsIn = (node: unknown, path: Field = []): readonly Field[] => {
  const children = typeof node === 'object' && node !== null ? Object.entries(node) : [];
  if (children.length === 0) return path.length === 0 ? [] : [path];
  return children.flatMap(([key, child]) =>
    key === '.' ? [path] : fieldsIn(child, [...path, key]),
  );
};

const treeOf = (fields: readonly Field[]): FieldTree => {
  if (fields.every((field) => field.length === 0)) return {};
  const byKey = Map.groupBy(fields, ([key = '.']) => key);
  return Object.fromEntries(
    [...byKey].map(([key, below]) => [key, treeOf(below.map((field) => field.slice(1)))]),
  );
};

const fieldsOf = (entry: unknown): readonly Field[] => fieldsIn(at(entry, 'fieldsV1'));

const isBelow = (path: readonly string[], field: Field): boolean =>
  path.every((name, index) => field[index] === `f:${name}`);

const isMainResource = (entry: unknown): boolean => textAt(entry, 'subresource') === '';

const isOurs = (entry: unknown): boolean =>
  textAt(entry, 'manager') === FIELD_MANAGER && isMainResource(entry);

/** The API server tells updaters apart by API version too, and appliers by name alone. */
const isEntryOf = ({ manager, operation, apiVersion }: PreviousManager, entry: unknown): boolean =>
  textAt(entry, 'manager') === manager &&
  textAt(entry, 'operation') === operation &&
  (operation === 'Apply' || textAt(entry, 'apiVersion') === apiVersion) &&
  isMainResource(entry);

/**
 * Returns who gets the fields below `path` back, to be recorded before we write there: those that apply server-side,
 * since only they meet conflicts, or else the one updater that manages most. Empty: nobody manages these fields.
 * @param path for example `['spec', 'template']`
 */
export const previousManagers = (
  object: unknown,
  path: readonly string[],
): readonly PreviousManager[] => {
  const shares = listAt(object, 'metadata', 'managedFields')
    .filter((entry) => isMainResource(entry) && !isOurs(entry))
    .map((entry) => ({ entry, fields: fieldsOf(entry).filter((field) => isBelow(path, field)) }))
    .filter(({ fields }) => fields.length > 0)
    .toSorted((one, other) => other.fields.length - one.fields.length);
  const appliers = shares.filter(({ entry }) => textAt(entry, 'operation') === 'Apply');
  return (appliers.length > 0 ? appliers : shares.slice(0, 1)).map(({ entry, fields }) => ({
    manager: textAt(entry, 'manager'),
    operation: textAt(entry, 'operation'),
    apiVersion: textAt(entry, 'apiVersion'),
    ...(textAt(entry, 'time') !== '' && { time: textAt(entry, 'time') }),
    ...(appliers.length > 1 && { fields: JSON.stringify(treeOf(fields)) }),
  }));
};

/** A record can be edited by hand; a list that cannot be read claims nothing. */
const claimsOf = ({ fields = '{}' }: PreviousManager): ReadonlySet<string> => {
  try {
    return new Set(fieldsIn(JSON.parse(fields)).map((field) => JSON.stringify(field)));
  } catch {
    return new Set();
  }
};

/**
 * A field that we added goes to the first manager, whose next apply then removes it. One that several shared goes to
 * nobody, because each of the others would conflict with the one that got it.
 */
const distribute = (
  fields: readonly Field[],
  previous: readonly PreviousManager[],
): ReadonlyMap<PreviousManager | undefined, readonly Field[]> => {
  const claims = previous.map(claimsOf);
  return Map.groupBy(fields, (field) => {
    const key = JSON.stringify(field);
    const [owner = previous[0], another] = previous.filter((_, index) => claims[index]?.has(key));
    return another === undefined ? owner : undefined;
  });
};

const withFields = (entry: unknown, fields: readonly Field[]): unknown => ({
  ...(entry as object),
  fieldsType: 'FieldsV1',
  fieldsV1: treeOf(fields),
});

/**
 * Returns the body of the merge patch after which we manage nothing below `path`; `null` when that is so already.
 * The patch changes no value, and names the resourceVersion of `object`: after a conflict, read the object again.
 * @param previous what `previousManagers` returned before our write; with none the fields are left without a manager
 */
export const handBackPatch = (
  object: unknown,
  path: readonly string[],
  previous: readonly PreviousManager[],
): { readonly metadata: { resourceVersion: string; managedFields: readonly unknown[] } } | null => {
  const entries = listAt(object, 'metadata', 'managedFields');
  const taken = entries.filter(isOurs).flatMap(fieldsOf);
  const returned = taken.filter((field) => isBelow(path, field));
  if (returned.length === 0) return null;
  const managedFields = entries.flatMap((entry) => {
    if (!isOurs(entry)) return [entry];
    const kept = fieldsOf(entry).filter((field) => !isBelow(path, field));
    return kept.length === 0 ? [] : [withFields(entry, kept)];
  });
  for (const [manager, fields] of distribute(returned, previous)) {
    if (manager === undefined) continue;
    const index = managedFields.findIndex((entry) => isEntryOf(manager, entry));
    const { fields: _recorded, ...identity } = manager;
    // The API server drops the entry of a manager whose last field we took.
    if (index < 0) managedFields.push(withFields(identity, fields));
    else {
      const entry = managedFields[index];
      managedFields[index] = withFields(entry, [...fieldsOf(entry), ...fields]);
    }
  }
  return {
    metadata: {
      resourceVersion: textAt(object, 'metadata', 'resourceVersion'),
      // The API server ignores an empty list; one empty entry is how it is cleared.
      managedFields: managedFields.length === 0 ? [{}] : managedFields,
    },
  };
};
