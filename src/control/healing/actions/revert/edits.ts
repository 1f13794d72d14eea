// SPDX-License-Identifier: Apache-2.0
/** The fields in which an object differs from its healthy version, with both values. Pure. */

import { isDeepStrictEqual } from 'node:util';
import type { IncidentProblem } from '../../../../api/incident-problems.ts';
import type { ChangedObject, RevertProposal } from '../../../../base/domain/actions/revert.ts';
import { isDeployTool } from '../../../../base/domain/diagnosis/deploy.ts';
import { isRecord, parseJson } from '../../../../base/domain/runtime/json.ts';
import {
  type PreviousManager,
  previousManagers,
} from '../../../../kubernetes/objects/field-managers.ts';
import { at, listAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';
import { LAST_APPLIED } from '../../../../kubernetes/objects/replica-owner.ts';
import { ADAPTERS } from './adapters.ts';

const POD_ANNOTATIONS = ['spec', 'template', 'metadata', 'annotations'];

export type Side = 'healthy' | 'changed';

/** A side is missing where the field is. */
type Field = { readonly path: readonly string[] } & Readonly<Partial<Record<Side, unknown>>>;

export interface ObjectEdit
  extends Pick<ChangedObject, 'object' | 'kinds' | 'manager' | 'atMs' | 'checksums' | 'readers'> {
  /** Empty if the object was deleted. */
  readonly uid: string;
  readonly fields: readonly Field[];
  /** The restored template differs from the healthy one, so all pods are replaced. */
  readonly isPartial?: true;
  /** When its manager had last written it, by the API server's clock. */
  readonly writtenMs?: number;
  /** Of a deleted object. */
  readonly manifest?: unknown;
  /** Who gets the restored fields, so that the next deploy meets no conflict. */
  readonly owners: readonly PreviousManager[];
}

/** What is stored before a revert is recorded. */
export interface Reversal extends Omit<RevertProposal, 'objects'> {
  readonly edits: readonly ObjectEdit[];
}

export interface RevertFacts extends Reversal {
  /** The object of each edit as it is now; `null` if it does not exist. */
  readonly live: readonly unknown[];
  readonly digest: string;
  /** The key of that digest. */
  readonly key: string;
  /** Those of the Incident. */
  readonly problems: readonly IncidentProblem[];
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

const lastWriteBy = (manager: string, object: unknown): number =>
  Math.max(
    0,
    ...listAt(object, 'metadata', 'managedFields')
      .filter((each) => at(each, 'manager') === manager)
      .map((each) => timeAt(each, 'time') ?? 0),
  );

/** A corrected deploy has some of the restored values too, so taking the revert back would break it. */
export const isRedeployed = (
  { manager, writtenMs = Infinity }: ObjectEdit,
  object: unknown,
  sinceMs = 0,
): boolean => isDeployTool(manager) && lastWriteBy(manager, object) > Math.max(writtenMs, sinceMs);

/** Sets the fields of an object to the values of one side. */
export const withValues = (object: unknown, fields: readonly Field[], side: Side): unknown => {
  const set = (node: unknown, [key, ...rest]: readonly string[], value: unknown): unknown =>
    key === undefined ? value : { ...Object(node), [key]: set(at(node, key), rest, value) };
  return fields.reduce((node, field) => set(node, field.path, field[side]), object);
};

/** What a strategic merge tells the items of a list apart by. */
const identityOf = (item: unknown): string =>
  ['name', 'port', 'containerPort', 'mountPath'].map((key) => at(item, key)).join();

/** A client-side tool removes only what its last manifest had, so it would keep what a revert adds. */
export const addsSomething = ({ changed, healthy }: Omit<Field, 'path'>): boolean => {
  if (healthy === undefined || changed === undefined) return healthy !== undefined;
  if (Array.isArray(healthy) && Array.isArray(changed))
    return healthy.some((item) =>
      addsSomething({
        healthy: item,
        changed: changed.find((each) => identityOf(each) === identityOf(item)),
      }),
    );
  return (
    isRecord(healthy) &&
    Object.keys(healthy).some((key) =>
      addsSomething({ healthy: at(healthy, key), changed: at(changed, key) }),
    )
  );
};

/** kubectl keeps its last manifest on the object, so that can go back too. */
const lastApplied = (live: unknown, manifest: unknown, fields: readonly Field[]): Field[] => {
  const path = ['metadata', 'annotations', LAST_APPLIED];
  const [changed, previous] = [textAt(live, ...path), textAt(manifest, ...path)];
  const [now, before] = [parseJson(changed), parseJson(previous)];
  if (!isRecord(now) || !isRecord(before) || changed === previous || !fields.some(addsSomething))
    return [];
  const applied = fields
    .map((each) => ({ path: each.path, healthy: at(before, ...each.path) }))
    .filter((each) => (each.healthy ?? at(now, ...each.path)) !== undefined);
  return [{ path, changed, healthy: `${JSON.stringify(withValues(now, applied, 'healthy'))}\n` }];
};

export const editOf = (changed: ChangedObject, live: unknown): ObjectEdit => {
  const { object, kinds, manager, atMs, keptPaths, checksums, readers, replicas } = changed;
  const manifest: unknown = JSON.parse(changed.healthy.manifest);
  const uid = textAt(live, 'metadata', 'uid');
  const edit = {
    object,
    kinds,
    manager,
    atMs,
    uid,
    writtenMs: lastWriteBy(manager, live),
    owners: ownersOf(live, manifest),
    ...(readers && { readers }),
    ...(checksums && { checksums }),
  };
  if (live === null) return { ...edit, fields: [], manifest };
  const isByAnnotation = kinds.includes('Template') && (checksums ?? keptPaths).length > 0;
  const wanted = withValues(
    manifest,
    [
      ...(isByAnnotation
        ? [{ path: POD_ANNOTATIONS, healthy: at(manifest, ...POD_ANNOTATIONS) ?? {} }]
        : []),
      ...(replicas === undefined ? [] : [{ path: ['spec', 'replicas'], healthy: replicas }]),
    ],
    'healthy',
  );
  const fields = kinds
    .flatMap((kind) =>
      kind === 'Template' && checksums ? [POD_ANNOTATIONS] : (ADAPTERS[kind]?.parts ?? []),
    )
    .flatMap((path) => {
      const sides = [at(live, ...path), at(wanted, ...path)];
      const absent = sides.some(isRecord) ? {} : undefined;
      return differing(path, sides[0] ?? absent, sides[1] ?? absent);
    })
    .filter((field) => {
      const path = field.path.join('.');
      return checksums && isTemplateField(field)
        ? checksums.includes(path)
        : !keptPaths.includes(path);
    });
  const [restored, healthy] = [withValues(live, fields, 'healthy'), manifest].map((each) =>
    at(each, 'spec', 'template'),
  );
  return {
    ...edit,
    ...(differing([], restored, healthy).length > 0 && { isPartial: true }),
    fields: [...fields, ...lastApplied(live, manifest, fields)],
  };
};

export const isTemplateField = ({ path }: Field): boolean =>
  path[0] === 'spec' && path[1] === 'template';

export const isDeleted = ({ manifest }: ObjectEdit): boolean => manifest !== undefined;

/** Returns whether an object has all the values of one side. */
export const hasValues = (edit: ObjectEdit, side: Side, object: unknown): boolean =>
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
