// SPDX-License-Identifier: Apache-2.0
/** The fields in which an object differs from its healthy version, with both values. Pure. */
import { isDeepStrictEqual } from 'node:util';
import type { Problem } from '../../../../api/incident-problems.ts';
import { isRecord } from '../../../../base/domain/json.ts';
import type { ChangedObject, RevertProposal } from '../../../../base/domain/revert.ts';
import {
  type PreviousManager,
  previousManagers,
} from '../../../../kubernetes/objects/field-managers.ts';
import { at, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { ADAPTERS } from './adapters.ts';

const POD_ANNOTATIONS = ['spec', 'template', 'metadata', 'annotations'];

export type Side = 'healthy' | 'changed';

/** A side is missing where the field is. */
type Field = { readonly path: readonly string[] } & Readonly<Partial<Record<Side, unknown>>>;

export interface Edit
  extends Pick<ChangedObject, 'object' | 'kinds' | 'manager' | 'atMs' | 'checksums'> {
  /** Empty if the object was deleted. */
  readonly uid: string;
  readonly fields: readonly Field[];
  /** Of a deleted object. */
  readonly manifest?: unknown;
  /** Who gets the restored fields, so that the next deploy meets no conflict. */
  readonly owners: readonly PreviousManager[];
}

/** What is stored before a revert is recorded. */
export interface Reversal extends Omit<RevertProposal, 'objects'> {
  readonly edits: readonly Edit[];
}

export interface RevertFacts extends Reversal {
  /** The object of each edit as it is now; `null` if it does not exist. */
  readonly live: readonly unknown[];
  readonly digest: string;
  /** The key of that digest. */
  readonly key: string;
  /** Those of the Incident. */
  readonly problems: readonly Problem[];
}

/** A list is one field, as in a merge patch. */
const differing = (path: readonly string[], changed: unknown, healthy: unknown): Field[] => {
  if (!isRecord(changed) || !isRecord(healthy))
    return isDeepStrictEqual(changed ?? null, healthy ?? null) ? [] : [{ path, changed, healthy }];
  return [...new Set([...Object.keys(changed), ...Object.keys(healthy)])]
    .sort()
    .flatMap((key) => differing([...path, key], at(changed, key), at(healthy, key)));
};

const ownersOf = (live: unknown, healthy: unknown): readonly PreviousManager[] => {
  const [now, before] = [previousManagers(live, []), previousManagers(healthy, [])];
  const owners = now[0]?.operation === 'Apply' || before.length === 0 ? now : before;
  // Of several, each would conflict with the one that got a field. Nobody conflicts with a field that has no manager.
  return owners.length === 1 ? owners : [];
};

export const editOf = (changed: ChangedObject, live: unknown): Edit => {
  const { object, kinds, manager, atMs, keptPaths, checksums } = changed;
  const manifest: unknown = JSON.parse(changed.healthy.manifest);
  const uid = textAt(live, 'metadata', 'uid');
  const edit = { object, kinds, manager, atMs, uid, owners: ownersOf(live, manifest) };
  if (live === null) return { ...edit, fields: [], manifest };
  if (checksums !== undefined) {
    const [now, before] = [live, manifest].map((each) => at(each, ...POD_ANNOTATIONS) ?? {});
    const all = differing(POD_ANNOTATIONS, now, before);
    return {
      ...edit,
      checksums,
      fields: all.filter(({ path }) => checksums.includes(path.join('.'))),
    };
  }
  const fields = kinds
    .flatMap((kind) => ADAPTERS[kind]?.parts ?? [])
    .flatMap((path) => {
      const sides = [at(live, ...path), at(manifest, ...path)];
      const absent = sides.some(isRecord) ? {} : undefined;
      return differing(path, sides[0] ?? absent, sides[1] ?? absent);
    });
  return { ...edit, fields: fields.filter(({ path }) => !keptPaths.includes(path.join('.'))) };
};

export const isDeleted = ({ manifest }: Edit): boolean => manifest !== undefined;

/** Returns whether an object has all the values of one side. */
export const hasValues = (edit: Edit, side: Side, object: unknown): boolean =>
  isDeleted(edit)
    ? (object === null) === (side === 'changed')
    : textAt(object, 'metadata', 'uid') === edit.uid &&
      edit.fields.every((each) =>
        isDeepStrictEqual(at(object, ...each.path) ?? null, each[side] ?? null),
      );

/** Builds the merge patch that sets the values of one side. */
export const patchOf = (fields: readonly Field[], side: Side, depth = 0): object =>
  Object.fromEntries(
    [...Map.groupBy(fields, ({ path }) => path[depth])].map(([key, below]) => [
      key,
      below[0]?.path.length === depth + 1
        ? (below[0][side] ?? null)
        : patchOf(below, side, depth + 1),
    ]),
  );
