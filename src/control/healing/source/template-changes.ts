// SPDX-License-Identifier: Apache-2.0
/** What a release changed in a pod template, for a user who has to find it in a manifest. Pure. */
import { type GitRelease, MAX_LISTED, MAX_SOURCE_PATCH } from '../../../api/incident-source.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';
import { difference } from '../actions/rollback/difference.ts';

type Change = GitRelease['changes'][number];

const MAX_TEXT = 256;

const isTree = (value: unknown): value is object => typeof value === 'object' && value !== null;

/** Containers, variables and volumes are matched by name, as their positions may differ. */
const membersOf = (value: unknown): ReadonlyMap<string, unknown> | null => {
  if (!isTree(value)) return null;
  if (!Array.isArray(value))
    return new Map(Object.entries(value).map(([key, each]) => [`.${key}`, each]));
  const named = new Map(value.map((each) => [`[${textAt(each, 'name')}]`, each]));
  return named.size === value.length && !named.has('[]') ? named : null;
};

const textOf = (value: unknown): string =>
  (typeof value === 'string' ? value : JSON.stringify(value)).slice(0, MAX_TEXT);

const changesOf = (good: unknown, bad: unknown, field: string): readonly Change[] => {
  if (difference(good, bad).length === 0) return [];
  const [before, after] = [membersOf(good), membersOf(bad)];
  if (before !== null && after !== null)
    return [...new Set([...before.keys(), ...after.keys()])].flatMap((key) =>
      changesOf(before.get(key), after.get(key), `${field}${key}`),
    );
  return [
    {
      field: field.slice(1, MAX_TEXT),
      ...(good !== undefined && { good: textOf(good) }),
      ...(bad !== undefined && { bad: textOf(bad) }),
    },
  ];
};

/** Lists the changed fields, those of the pod's spec first, and builds the patch that undoes them. */
export const templateChanges = (
  good: unknown,
  bad: unknown,
): Pick<GitRelease, 'changes' | 'patch'> => {
  const patch = JSON.stringify(difference(bad, good, '/spec/template'));
  const changes = ['spec', 'metadata'].flatMap((part) =>
    changesOf(at(good, part), at(bad, part), `.${part}`),
  );
  return {
    changes: changes.slice(0, MAX_LISTED),
    ...(patch.length <= MAX_SOURCE_PATCH && { patch }),
  };
};
