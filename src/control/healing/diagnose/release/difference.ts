// SPDX-License-Identifier: Apache-2.0
/** Computes the JSON patch between two pod templates, so that a HealingAction shows exactly what is rolled back. */

import { escapeToken, Pointer } from 'rfc6902/pointer.js';
import { at } from '../../../../kubernetes/objects/raw-json.ts';

/** One operation of a JSON patch. */
export interface PatchOperation {
  readonly op: 'add' | 'replace' | 'remove' | 'test';
  readonly path: string;
  readonly value?: unknown;
}

const isTree = (value: unknown): value is object => typeof value === 'object' && value !== null;

/**
 * Returns whether two values can be compared key by key: two objects, or two lists of the same length. In lists of
 * different lengths, the same index does not mean the same item.
 */
const isComparable = (a: object, b: object): boolean =>
  Array.isArray(a) ? Array.isArray(b) && a.length === b.length : !Array.isArray(b);

/**
 * Lists the operations that turn one value into another. As in the API server, `null` equals absent.
 *
 * Not by `createPatch` of `rfc6902`, which tells `null` from absent, and turns `[a, b]` into `[b]` by removing index 0.
 * {@link hasChange} would then never find that operation applied.
 */
export const difference = (from: unknown, to: unknown, path = ''): readonly PatchOperation[] => {
  if ((from ?? null) === (to ?? null)) return [];
  if (to === undefined || to === null) return [{ op: 'remove', path }];
  if (from === undefined) return [{ op: 'add', path, value: to }];
  if (!isTree(from) || !isTree(to) || !isComparable(from, to))
    return [{ op: 'replace', path, value: to }];
  const keys = new Set([...Object.keys(from), ...Object.keys(to)]);
  return [...keys].flatMap((key) =>
    difference(at(from, key), at(to, key), `${path}/${escapeToken(key)}`),
  );
};

/**
 * Applies the differences between `from` and `to` to `written`, the template as its author wrote it, and leaves the
 * rest as it is. `from` and `to` come from ReplicaSets, where the API server has filled in defaults that a custom
 * resource such as an Argo Rollout lacks. Simply writing `to` would add those defaults, and no later deploy would
 * remove them.
 */
export const rebased = (written: unknown, from: unknown, to: unknown): unknown => {
  if (difference(from, to).length === 0) return written;
  // Where the three values do not have the same shape, their parts cannot be matched, so `to` replaces the whole value.
  if (!isTree(written) || !isTree(from) || !isTree(to)) return to;
  if (!isComparable(written, from) || !isComparable(from, to)) return to;
  const entries = Object.keys({ ...written, ...to }).map(
    (key) => [key, rebased(at(written, key), at(from, key), at(to, key))] as const,
  );
  return Array.isArray(to) ? entries.map(([, value]) => value) : Object.fromEntries(entries);
};

/** Reads the value at the path of an operation. */
export const valueAt = (object: unknown, path: string): unknown =>
  Pointer.fromJSON(path).get(object);

/** Returns whether an operation is already applied to an object. */
export const hasChange = (object: unknown, { path, value }: PatchOperation): boolean =>
  difference(valueAt(object, path), value).length === 0;
