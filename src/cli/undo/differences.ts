// SPDX-License-Identifier: Apache-2.0
/** Compares two versions of an object field by field, and words the result without credentials. */
import { isRecord } from '../../base/domain/runtime/json.ts';
import { hasCredential } from '../../base/domain/text/redact.ts';
import { textAt } from '../../kubernetes/objects/raw-json.ts';

/** A side is missing if that version does not have the field. */
export interface Difference {
  readonly path: string;
  readonly now: string | undefined;
  readonly after: string | undefined;
}

const BOOKKEEPING = /^(status|metadata\.(managedFields|resourceVersion|generation))($|[.[])/;
const MAX_SHOWN = 400;

/** A list of plain values stays whole, so that a password is recognized by the flag before it. */
const leavesOf = (node: unknown, path = ''): (readonly [string, string])[] => {
  if (node === undefined || node === null || BOOKKEEPING.test(path)) return [];
  if (isRecord(node))
    return Object.entries(node).flatMap(([key, each]) =>
      leavesOf(each, path ? `${path}.${key}` : key),
    );
  if (!Array.isArray(node)) return [[path, String(node)]];
  if (!node.some(isRecord)) return [[path, node.join(' ')]];
  const names = node.map((each) => textAt(each, 'name'));
  const isNamed = !names.includes('') && new Set(names).size === names.length;
  return node.flatMap((each, index) =>
    leavesOf(each, `${path}[${isNamed ? names[index] : index}]`),
  );
};

export const differencesOf = (now: unknown, after: unknown): readonly Difference[] => {
  const [before, later] = [new Map(leavesOf(now)), new Map(leavesOf(after))];
  return [...new Set([...before.keys(), ...later.keys()])]
    .map((path) => ({ path, now: before.get(path), after: later.get(path) }))
    .filter((each) => each.now !== each.after);
};

/** Of a file, keeps the lines that the other version lacks. */
const shown = (value: string | undefined, other = ''): string => {
  if (value === undefined) return '(not set)';
  const otherLines = new Set(other.split('\n'));
  const own = value.split('\n').filter((line) => !otherLines.has(line));
  const text = JSON.stringify(own.join('\n'));
  return text.length > MAX_SHOWN ? `${text.slice(0, MAX_SHOWN)}...` : text;
};

export const differenceText = ({ path, now, after }: Difference, isSecret: boolean): string => {
  // Both `data.TOKEN` and `containers[web].env[TOKEN].value` give `TOKEN`.
  const name = path.replace(/\](\.value)?$/, '').replace(/^data\.|^.*[[/]/, '');
  const isConfidential = (value = ''): boolean =>
    hasCredential(value) || hasCredential(`${name}=${value}`);
  if (!isSecret && !isConfidential(now) && !isConfidential(after))
    return `${path}: ${shown(now, after)} -> ${shown(after, now)}`;
  if (now === undefined) return `${path} is added`;
  return `${path} ${after === undefined ? 'is removed' : 'changes'}`;
};
