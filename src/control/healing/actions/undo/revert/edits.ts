// SPDX-License-Identifier: Apache-2.0
/**
 * An edit lists the fields in which one object differs from its healthy version. Each field has two sides: `changed` is
 * the value that the deploy wrote, and `healthy` is the value that the revert restores.
 */

import { isDeepStrictEqual } from 'node:util';
import type { IncidentProblem } from '../../../../../api/incident-problems.ts';
import type { ChangedObject, RevertProposal } from '../../../../../base/domain/actions/revert.ts';
import type { ObservedChange } from '../../../../../base/domain/diagnosis/change.ts';
import { isDeployTool } from '../../../../../base/domain/diagnosis/deploy.ts';
import { isRecord, parseJson } from '../../../../../base/domain/runtime/json.ts';
import {
  type PreviousManager,
  previousManagers,
} from '../../../../../kubernetes/objects/field-managers.ts';
import { at, listAt, textAt, timeAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { LAST_APPLIED } from '../../../../../kubernetes/objects/replica-owner.ts';
import { isFixed, PARTS } from './adapters.ts';

const POD_ANNOTATIONS = ['spec', 'template', 'metadata', 'annotations'];

export type Side = 'healthy' | 'changed';

/** A side is missing if that version does not have the field. */
type Field = { readonly path: readonly string[] } & Readonly<Partial<Record<Side, unknown>>>;

export interface ObjectEdit
  extends Pick<ChangedObject, 'object' | 'kinds' | 'manager' | 'atMs' | 'checksums' | 'readers'> {
  /** Empty if the object was deleted. */
  readonly uid: string;
  readonly fields: readonly Field[];
  /** The restored template differs from the healthy one, so all pods are replaced. */
  readonly isPartial?: true;
  /** When `manager` last wrote the object, by the API server's clock. */
  readonly writtenMs?: number;
  /** The healthy manifest, only if the object was deleted. */
  readonly manifest?: unknown;
  /** The field managers that get the restored fields, so that the next deploy meets no conflict. */
  readonly owners: readonly PreviousManager[];
}

/** A revert with its values. It is stored before its HealingAction is created. */
export interface Reversal extends Omit<RevertProposal, 'objects'> {
  readonly edits: readonly ObjectEdit[];
  /** What Helm takes back for each workload. It is stored, because the next operator has not seen a Secret change. */
  readonly helmChanges?: readonly (Pick<ObservedChange, 'kind' | 'object' | 'atMs'> & {
    readonly readers: readonly string[];
  })[];
}

export interface RevertFacts extends Reversal {
  /** The object of each edit as it is now; `null` if it does not exist. */
  readonly live: readonly unknown[];
  readonly digest: string;
  /** The key of that digest. */
  readonly key: string;
  /** The problems of the Incident. */
  readonly problems: readonly IncidentProblem[];
}

/** Returns the fields that differ. A list counts as one field, as in a merge patch. */
const differing = (path: readonly string[], changed: unknown, healthy: unknown): Field[] => {
  if (!isRecord(changed) || !isRecord(healthy))
    return isDeepStrictEqual(changed ?? null, healthy ?? null) ? [] : [{ path, changed, healthy }];
  return [...new Set([...Object.keys(changed), ...Object.keys(healthy)])]
    .sort()
    .flatMap((key) => differing([...path, key], at(changed, key), at(healthy, key)));
};

/**
 * Picks the field manager that gets the restored fields back: the present manager under server-side apply, and
 * otherwise that of the healthy version, if it had one.
 */
const ownersOf = (live: unknown, healthy: unknown): readonly PreviousManager[] => {
  const now = previousManagers(live, []);
  const before = previousManagers(healthy, []);
  const owners = now[0]?.operation === 'Apply' || before.length === 0 ? now : before;
  // If there are several managers, none gets the fields. The others would conflict with the chosen manager, whereas a
  // field without a manager causes no conflict.
  return owners.length === 1 ? owners : [];
};

const lastWriteBy = (manager: string, object: unknown): number =>
  Math.max(
    0,
    ...listAt(object, 'metadata', 'managedFields')
      .filter((each) => at(each, 'manager') === manager)
      .map((each) => timeAt(each, 'time') ?? 0),
  );

/**
 * Whether the deploy tool has written the object again, both since the revert was planned and since `sinceMs`. The
 * caller then leaves the object alone: a corrected deploy has some of the restored values too, and taking the revert
 * back would replace those with the bad ones.
 */
export const isRedeployed = (
  { manager, writtenMs = Infinity }: ObjectEdit,
  object: unknown,
  sinceMs = 0,
): boolean => isDeployTool(manager) && lastWriteBy(manager, object) > Math.max(writtenMs, sinceMs);

/** Returns a copy of an object in which the fields have the values of one side. */
export const withValues = (object: unknown, fields: readonly Field[], side: Side): unknown => {
  const set = (node: unknown, [key, ...rest]: readonly string[], value: unknown): unknown =>
    key === undefined ? value : { ...Object(node), [key]: set(at(node, key), rest, value) };
  return fields.reduce((node, field) => set(node, field.path, field[side]), object);
};

/** Identifies a list item by the keys with which a strategic merge patch matches it. */
const identityOf = (item: unknown): string =>
  ['name', 'port', 'containerPort', 'mountPath'].map((key) => at(item, key)).join();

/**
 * Whether the healthy side has a field or list item that the changed side lacks. A client-side deploy tool removes only
 * what its last manifest had, so it would keep such an addition.
 */
const addsSomething = ({ changed, healthy }: Omit<Field, 'path'>): boolean => {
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

/**
 * Returns an extra field that restores the same values in kubectl's last-applied annotation. `kubectl apply` removes
 * only fields that this annotation lists, so a field that the revert adds would otherwise outlast the next apply.
 * Returns none if the revert adds nothing, or if the two versions do not have differing annotations.
 */
const lastApplied = (live: unknown, manifest: unknown, fields: readonly Field[]): Field[] => {
  const path = ['metadata', 'annotations', LAST_APPLIED];
  const changed = textAt(live, ...path);
  const previous = textAt(manifest, ...path);
  const now = parseJson(changed);
  const before = parseJson(previous);
  if (!isRecord(now) || !isRecord(before) || changed === previous || !fields.some(addsSomething))
    return [];
  const applied = fields
    .map((each) => ({ path: each.path, healthy: at(before, ...each.path) }))
    // A field that neither annotation has was not written by `kubectl apply`, so it is left out.
    .filter((each) => (each.healthy ?? at(now, ...each.path)) !== undefined);
  return [{ path, changed, healthy: `${JSON.stringify(withValues(now, applied, 'healthy'))}\n` }];
};

/**
 * Returns the healthy manifest with two adjustments. It gets the replicas from just before the deploy, if those are
 * given. And if single pod annotations are restored or kept, missing annotations become an empty map, so that
 * `differing` lists them one by one.
 */
const wantedManifest = (
  { kinds, checksums, keptPaths, replicas }: ChangedObject,
  manifest: unknown,
): unknown => {
  const overrides: Field[] = [];
  const comparesAnnotations = kinds.includes('Template') && (checksums ?? keptPaths).length > 0;
  if (comparesAnnotations)
    overrides.push({ path: POD_ANNOTATIONS, healthy: at(manifest, ...POD_ANNOTATIONS) ?? {} });
  if (replicas !== undefined) overrides.push({ path: ['spec', 'replicas'], healthy: replicas });
  return withValues(manifest, overrides, 'healthy');
};

/** Where a change may name fields outside of its `PARTS`. */
const SETTINGS = [['spec'], ['metadata', 'labels'], ['metadata', 'annotations']];

const isWithin = (path: string, parent: string): boolean => `${path}.`.startsWith(`${parent}.`);

/** Lists the differing fields that the undone changes cover, without those that are to stay. */
const fieldsToRestore = (changed: ChangedObject, live: unknown, manifest: unknown): Field[] => {
  const { object, kinds, checksums, keptPaths, namedPaths = [] } = changed;
  const wanted = wantedManifest(changed, manifest);
  const differingIn = (path: readonly string[]): Field[] => {
    const livePart = at(live, ...path);
    const wantedPart = at(wanted, ...path);
    // A missing map counts as empty, so that the keys of the other side are listed one by one.
    const absent = isRecord(livePart) || isRecord(wantedPart) ? {} : undefined;
    return differing(path, livePart ?? absent, wantedPart ?? absent);
  };
  const parts = kinds.flatMap((kind) =>
    kind === 'Template' && checksums ? [POD_ANNOTATIONS] : (PARTS[kind] ?? []),
  );
  // A controller may have added labels and annotations since the healthy version, so only the named ones go back.
  const settings = SETTINGS.flatMap(differingIn).filter((field) => {
    const path = field.path.join('.');
    return (
      namedPaths.some((named) => isWithin(path, named) || isWithin(named, path)) &&
      !['spec.template', 'spec.replicas', ...parts.map((each) => each.join('.'))].some((part) =>
        isWithin(path, part),
      )
    );
  });
  return [...parts.flatMap(differingIn), ...settings].filter((field) => {
    const path = field.path.join('.');
    // If `checksums` is set, these annotations are all that is restored of the template.
    if (checksums && isTemplateField(field)) return checksums.includes(path);
    return !keptPaths.includes(path) && !isFixed(object.kind, path);
  });
};

/**
 * Compares an object with its healthy version.
 * @param live `null` if the object was deleted
 */
export const editOf = (changed: ChangedObject, live: unknown): ObjectEdit => {
  const { object, kinds, manager, atMs, checksums, readers } = changed;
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
  const fields = fieldsToRestore(changed, live, manifest);
  const restoredTemplate = at(withValues(live, fields, 'healthy'), 'spec', 'template');
  const isPartial = differing([], restoredTemplate, at(manifest, 'spec', 'template')).length > 0;
  return {
    ...edit,
    ...(isPartial && { isPartial: true }),
    fields: [...fields, ...lastApplied(live, manifest, fields)],
  };
};

/** Whether a field is kubectl's copy of the last manifest, which has no effect by itself. */
export const isLastApplied = ({ path }: Field): boolean =>
  path[0] === 'metadata' && path[2] === LAST_APPLIED;

export const isTemplateField = ({ path }: Field): boolean =>
  path[0] === 'spec' && path[1] === 'template';

/** Whether the change deleted the object, so that the revert creates it again. Only then has an edit a `manifest`. */
export const isDeleted = ({ manifest }: ObjectEdit): boolean => manifest !== undefined;

/**
 * Returns whether an object has all the values of one side. For a deletion, only its existence counts. Otherwise,
 * another object of the same name has neither side.
 * @param object `null` if it does not exist
 */
export const hasValues = (edit: ObjectEdit, side: Side, object: unknown): boolean => {
  if (isDeleted(edit)) return side === 'changed' ? object === null : object !== null;
  if (textAt(object, 'metadata', 'uid') !== edit.uid) return false;
  return edit.fields.every((each) =>
    isDeepStrictEqual(at(object, ...each.path) ?? null, each[side] ?? null),
  );
};

/**
 * Builds the merge patch that sets the values of one side, one level of the paths per call. A field that this side does
 * not have becomes `null`, which makes a merge patch delete it.
 */
export const patchOf = (fields: readonly Field[], side: Side, depth = 0): object =>
  Object.fromEntries(
    [...Map.groupBy(fields, ({ path }) => path[depth])].map(([key, below]) => [
      key,
      below[0]?.path.length === depth + 1
        ? (below[0][side] ?? null)
        : patchOf(below, side, depth + 1),
    ]),
  );
