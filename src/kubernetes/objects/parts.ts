// SPDX-License-Identifier: Apache-2.0
/** Compares two versions of an object, and names the places in which they differ as an approver would. */

import { isDeepStrictEqual } from 'node:util';
import { isRecord } from '../../base/domain/runtime/json.ts';
import { textAt } from './raw-json.ts';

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
