// SPDX-License-Identifier: Apache-2.0
/**
 * The fields of a workload that controllers fight over, each with its value and its last writer. The watch keeps this
 * summary of a few hundred bytes in place of the pod template and `managedFields`.
 */
import { type FieldWrite, REPLICAS_FIELD } from '../../base/domain/evidence/livelock.ts';
import { at, listAt, textAt } from './raw-json.ts';

const MAX_CONTAINERS = 8;
const MAX_TEXT = 200;
const IN_CONTAINER = [
  ['image'],
  ...['requests', 'limits'].flatMap((bound) =>
    ['cpu', 'memory'].map((name) => ['resources', bound, name]),
  ),
];

/** The container is empty for the replicas. */
type Row = readonly [container: string, place: number, value: string, manager: string];

/** A write that changes a value takes the field from all other managers, so a shared field has no known writer. */
const managerOf = (raw: object, keys: readonly string[]): string => {
  const [only, ...others] = new Set(
    listAt(raw, 'metadata', 'managedFields')
      .filter((entry) => at(entry, 'fieldsV1', 'f:spec', ...keys) !== undefined)
      .map((entry) => textAt(entry, 'manager')),
  );
  return others.length === 0 ? (only ?? '') : '';
};

const rowsOf = (raw: object): readonly Row[] => {
  const row = (name: string, place: number, value: unknown, keys: readonly string[]): Row[] =>
    typeof value === 'string' || typeof value === 'number'
      ? [[name, place, String(value).slice(0, MAX_TEXT), managerOf(raw, keys)]]
      : [];
  const containers = listAt(raw, 'spec', 'template', 'spec', 'containers').slice(0, MAX_CONTAINERS);
  return [
    ...row('', 0, at(raw, 'spec', 'replicas'), ['f:replicas']),
    ...containers.flatMap((container) => {
      const name = textAt(container, 'name');
      const keys = ['f:template', 'f:spec', 'f:containers', `k:${JSON.stringify({ name })}`];
      return IN_CONTAINER.flatMap((path, place) =>
        row(name, place, at(container, ...path), [...keys, ...path.map((each) => `f:${each}`)]),
      );
    }),
  ];
};

/** Summarizes a whole workload, or returns the summary that a trimmed one carries. Empty: no writer is known. */
export const writtenFieldsOf = (raw: object): string =>
  listAt(raw, 'metadata', 'managedFields').length > 0
    ? JSON.stringify(rowsOf(raw))
    : textAt(raw, 'writtenFields');

/** Reads a summary, by the path of each field. */
export const writesIn = (summary: string): ReadonlyMap<string, FieldWrite> => {
  try {
    return new Map(
      (JSON.parse(summary) as Row[]).map(([container, place, value, manager]) => [
        container === ''
          ? REPLICAS_FIELD
          : `spec.template.spec.containers[${container}].${IN_CONTAINER[place]?.join('.')}`,
        { value: String(value), manager: String(manager) },
      ]),
    );
  } catch {
    // Empty, or a member of that name in a custom resource.
    return new Map();
  }
};
