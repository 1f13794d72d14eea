// SPDX-License-Identifier: Apache-2.0
/** The fields of an object, in a form that shows which of them change without keeping their values. */

import type { ChangedField } from '../../../base/domain/diagnosis/change.ts';
import { digest } from '../../../base/domain/runtime/hash-name.ts';
import { isRecord } from '../../../base/domain/runtime/json.ts';

/** By name: a digest, or a value after {@link SHOWN}. */
export type Group = Readonly<Record<string, string>>;
/** By the path of their parent. A group that is too large is one digest. */
export type Fields = Readonly<Record<string, Group | string>>;

const SHOWN = '=';
const MAX_VALUE = 160;
/** Of the fields of one object, as JSON. */
const MAX_LENGTH = 1_536;

/** Keeps a value that cannot be a credential. */
export const shown = (value: unknown): string =>
  typeof value === 'object' || String(value).length > MAX_VALUE ? digest(value) : SHOWN + value;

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

const changedField = (path: string, before?: string, now?: string): ChangedField[] =>
  before === now
    ? []
    : [
        {
          path,
          ...(before === undefined && { how: 'added' }),
          ...(now === undefined && { how: 'removed' }),
          ...(before?.startsWith(SHOWN) && { from: before.slice(1) }),
          ...(now?.startsWith(SHOWN) && { to: now.slice(1) }),
          ...(path.endsWith('].image') && !now?.startsWith(SHOWN) && { imageHash: now }),
        },
      ];

export const changedFields = (before: Fields, now: Fields): readonly ChangedField[] =>
  pairsOf(before, now).flatMap(([path, a = {}, b = {}]) =>
    typeof a === 'string' || typeof b === 'string'
      ? changedField(path, folded(a), folded(b))
      : pairsOf(a, b).flatMap(([name, from, to]) => changedField(`${path}.${name}`, from, to)),
  );
