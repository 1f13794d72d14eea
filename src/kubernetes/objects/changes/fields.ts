// SPDX-License-Identifier: Apache-2.0
/** The fields of an object, in a form that shows which of them change without keeping their values. */

import type { ChangedField } from '../../../base/domain/diagnosis/change.ts';
import { digest } from '../../../base/domain/runtime/hash-name.ts';
import { isRecord } from '../../../base/domain/runtime/json.ts';
import { at } from '../raw-json.ts';

/** By name: a digest, or a value after {@link SHOWN}. */
export type Group = Readonly<Record<string, string>>;
/** By the path of their parent. A group that is too large is one digest. */
export type Fields = Readonly<Record<string, Group | string>>;

const SHOWN = '=';
/** Ends a value that is shown. A digest of what it leaves out follows. */
const HIDDEN = '\0';
const MAX_VALUE = 160;
/** Of the fields of one object, as JSON. */
const MAX_LENGTH = 1_536;

const pathOf = (parent: string, name: string): string =>
  parent === '' ? name : `${parent}.${name}`;

/** Keeps a value that cannot be a credential. */
export const shown = (value: unknown): string =>
  typeof value === 'object' || String(value).length > MAX_VALUE ? digest(value) : SHOWN + value;

/** Keeps a summary, and still shows a change of the details. */
export const summarized = (summary: string, details: unknown): string =>
  shown(summary) + HIDDEN + digest(details);

const shownIn = (kept: string | undefined): string | undefined =>
  kept?.startsWith(SHOWN) ? kept.slice(1).split(HIDDEN)[0] : undefined;

/** Makes a group of the members of an object. */
export const groupOf = (
  value: unknown,
  keep: (member: unknown) => string = digest,
  except: readonly string[] = [],
): Group =>
  Object.fromEntries(
    Object.entries(isRecord(value) ? value : {})
      .filter(([name, member]) => member !== undefined && !except.includes(name))
      .map(([name, member]) => [name, keep(member)]),
  );

/** Members of an object: `true` for a whole one, or else some of its own members. */
export interface Members {
  readonly [name: string]: true | Members;
}

/** Makes fields of everything in an object but some members. */
export const fieldsExcept = (value: unknown, except: Members, path = ''): Fields =>
  Object.assign(
    { [path]: groupOf(value, digest, Object.keys(except)) },
    ...Object.entries(except).map(([name, inner]) =>
      inner === true ? {} : fieldsExcept(at(value, name), inner, pathOf(path, name)),
    ),
  );

const folded = (group: Group | string): string =>
  typeof group === 'string' ? group : digest(Object.entries(group).sort());

/** Drops empty groups, and folds the largest until the rest fits. */
export const bounded = (fields: Fields): Fields => {
  const kept = new Map(Object.entries(fields).filter(([, each]) => Object.keys(each).length > 0));
  const sizes = [...kept].map(([path, group]) => ({
    path,
    group,
    size: JSON.stringify(group).length,
  }));
  let length = sizes.reduce((sum, { path, size }) => sum + path.length + size, 0);
  for (const { path, group, size } of sizes.sort((a, b) => b.size - a.size)) {
    if (length <= MAX_LENGTH) break;
    const short = folded(group);
    kept.set(path, short);
    length -= size - short.length;
  }
  return Object.fromEntries(kept);
};

const pairsOf = <T>(before: Readonly<Record<string, T>>, now: Readonly<Record<string, T>>) => {
  const [a, b] = [new Map(Object.entries(before)), new Map(Object.entries(now))];
  return [...new Set([...b.keys(), ...a.keys()])].map(
    (key) => [key, a.get(key), b.get(key)] as const,
  );
};

const changedField = (path: string, before?: string, now?: string): ChangedField[] => {
  if (before === now) return [];
  const [from, to] = [shownIn(before), shownIn(now)];
  return [
    {
      path,
      ...(before === undefined && { how: 'added' }),
      ...(now === undefined && { how: 'removed' }),
      ...(from !== undefined && from !== to && { from }),
      ...(to !== undefined && from !== to && { to }),
      ...(path.endsWith('].image') && to === undefined && { imageHash: now }),
    },
  ];
};

export const changedFields = (before: Fields, now: Fields): readonly ChangedField[] =>
  pairsOf(before, now).flatMap(([path, a = {}, b = {}]) =>
    typeof a === 'string' || typeof b === 'string'
      ? changedField(path, folded(a), folded(b))
      : pairsOf(a, b).flatMap(([name, from, to]) => changedField(pathOf(path, name), from, to)),
  );
