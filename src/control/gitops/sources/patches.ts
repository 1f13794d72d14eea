// SPDX-License-Identifier: Apache-2.0
/**
 * The patches of Kustomize. The result is only compared, never deployed, so a patch that Kustomize would refuse is
 * applied as far as it goes. Pure.
 */
import { unescapeToken } from 'rfc6902/pointer.js';
import { isRecord } from '../../../base/domain/runtime/json.ts';
import { at, textAt } from '../../../kubernetes/objects/raw-json.ts';

/** The lists of a pod template that a strategic merge joins, with the field that identifies an item. */
const MERGE_KEYS: ReadonlyMap<string, string> = new Map([
  ['containers', 'name'],
  ['initContainers', 'name'],
  ['env', 'name'],
  ['volumes', 'name'],
  ['imagePullSecrets', 'name'],
  ['volumeMounts', 'mountPath'],
  ['ports', 'containerPort'],
  ['hostAliases', 'ip'],
  ['topologySpreadConstraints', 'topologyKey'],
]);

const mergeItems = (base: readonly unknown[], patch: readonly unknown[], key: string) => {
  const items = patch.filter((each) => at(each, key) !== undefined);
  const isReplaced = patch.some(
    (each) => !items.includes(each) && at(each, '$patch') === 'replace',
  );
  const byKey = new Map((isReplaced ? [] : base).map((each) => [at(each, key), each]));
  const patched = items.map((each) => merge(byKey.get(at(each, key)), each, true));
  for (const each of items) byKey.delete(at(each, key));
  // Kustomize puts the items of the patch first, which the indexes of a later JSON patch rely on.
  return [...patched, ...byKey.values()].filter((each) => each !== undefined);
};

/** Merges as Helm merges values or, if `isStrategic`, as Kustomize patches. `undefined`: the value is deleted. */
export const merge = (base: unknown, patch: unknown, isStrategic = false): unknown => {
  if (patch === undefined) return base;
  if (patch === null || at(patch, '$patch') === 'delete') return undefined;
  if (!isRecord(patch)) return patch;
  const kept = isRecord(base) && patch['$patch'] !== 'replace' ? base : {};
  const fields = [...new Set([...Object.keys(kept), ...Object.keys(patch)])].map((field) => {
    const [before, change, key] = [at(kept, field), at(patch, field), MERGE_KEYS.get(field)];
    return isStrategic && key !== undefined && Array.isArray(change)
      ? [field, mergeItems(Array.isArray(before) ? before : [], change, key)]
      : [field, merge(before, change, isStrategic)];
  });
  return Object.fromEntries(
    fields.filter(([field, each]) => field !== '$patch' && each !== undefined),
  );
};

const keysOf = (pointer: string): readonly string[] =>
  pointer.split('/').slice(1).map(unescapeToken);

const edited = (node: unknown, keys: readonly string[], op: string, value: unknown): unknown => {
  const [key, ...rest] = keys;
  if (key === undefined) return value;
  const isLast = rest.length === 0;
  const items = isLast && op === 'remove' ? [] : [edited(at(node, key), rest, op, value)];
  if (Array.isArray(node))
    return node.toSpliced(
      key === '-' ? node.length : Number(key),
      isLast && op === 'add' ? 0 : 1,
      ...items,
    );
  const others = Object.entries(isRecord(node) ? node : {}).filter(([field]) => field !== key);
  return Object.fromEntries([...others, ...items.map((each) => [key, each])]);
};

/** Applies a JSON patch, except `copy`: that could double the object with every line. */
export const applyOperations = (object: unknown, operations: readonly unknown[]): unknown =>
  operations.reduce((node, operation) => {
    const [op, keys] = [textAt(operation, 'op'), keysOf(textAt(operation, 'path'))];
    const from = keysOf(textAt(operation, 'from'));
    if (op === 'test') return node;
    if (op === 'move')
      return edited(edited(node, from, 'remove', null), keys, 'add', at(node, ...from));
    return op === 'copy'
      ? edited(node, keys, 'add', from)
      : edited(node, keys, op, at(operation, 'value'));
  }, object);
