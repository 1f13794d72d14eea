// SPDX-License-Identifier: Apache-2.0
/** The spec of a kind that users write: an example and the core first, then a section for each other part. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { code, table } from './markdown.ts';
import type { FieldRow } from './schema-rows.ts';

interface Introduction {
  /** A file of the project, which the tests of the manual validate. */
  readonly example: string;
  readonly next: string;
}

const INTRODUCTIONS: Readonly<Record<string, Introduction>> = {
  HealingPolicy: {
    example: 'examples/policies/starter.yaml',
    next: '[Write a policy](../../howto/write-a-policy.md) shows how to try one. The [recommended policy](../../../examples/policies/recommended.yaml) uses only the core fields, triggers and actions.',
  },
  ClusterHealingPolicy: {
    example: 'examples/policies/many-namespaces.yaml',
    next: 'The chart installs the [recommended policy](../../../examples/policies/recommended.yaml) as this kind. Besides the fields below, it has the [core fields, triggers and actions](healingpolicy.md#core-fields) of a HealingPolicy.',
  },
  InvariantSpec: {
    example: 'examples/invariants/enough-replicas.yaml',
    next: 'Each InvariantSpec has a target and exactly one invariant, here `minReady`. [Write an invariant](../../howto/write-an-invariant.md) shows how to test one.',
  },
};

/** Lists whose entries choose one plug-in, by what such a plug-in is called. */
const CHOICES = { Trigger: 'spec.triggers[]', Action: 'spec.actions[]' };

const rowTable = (rows: readonly FieldRow[], nameOf: (path: string) => string): string =>
  table(
    ['Field', 'Type', 'Default', 'Meaning'],
    rows.map((row) => [
      code(nameOf(row.path)),
      row.type,
      row.isRequired ? 'required' : code(row.default ?? ''),
      row.meaning,
    ]),
  );

export const fieldTable = (rows: readonly FieldRow[]): string => rowTable(rows, (path) => path);

const parentOf = (path: string): string => path.slice(0, path.lastIndexOf('.'));
const lastName = (path: string): string => path.slice(path.lastIndexOf('.') + 1);

const isInside = ({ path }: FieldRow, outer: FieldRow): boolean =>
  path.startsWith(`${outer.path}.`) || path.startsWith(`${outer.path}[].`);

const isPartOfAny = (row: FieldRow, outers: readonly FieldRow[]): boolean =>
  outers.some((outer) => outer === row || isInside(row, outer));

const choicesIn = (rows: readonly FieldRow[], list: string): readonly FieldRow[] =>
  rows.filter(({ path, type }) => parentOf(path) === list && type === 'object');

const exampleOf = (kind: string): readonly string[] => {
  const introduction = INTRODUCTIONS[kind];
  if (introduction === undefined) throw new Error(`${kind} has a core, so it needs an example`);
  const text = readFileSync(join(import.meta.dirname, '../..', introduction.example), 'utf8');
  return ['## Example', `\`\`\`yaml\n${text}\`\`\``, introduction.next];
};

/** The core's triggers or actions, in the order of the core, each with a link to its section. */
const overview = (what: string, chosen: readonly FieldRow[], core: readonly string[]): string =>
  table(
    [what, 'Meaning', 'Main settings'],
    core
      .flatMap((path) => chosen.filter((row) => row.path === path))
      .map(({ path, meaning }) => [
        `[${code(lastName(path))}](#${what.toLowerCase()}-${lastName(path).toLowerCase()})`,
        meaning.replace(/(?<=\.) [A-Z].*/, ''),
        core
          .filter((each) => parentOf(each) === path)
          .map((each) => code(lastName(each)))
          .join(', '),
      ]),
  );

const section = (title: string, outer: FieldRow, rows: readonly FieldRow[]): readonly string[] => {
  const inside = rows.filter((row) => isInside(row, outer));
  const relative = (path: string) => path.slice(outer.path.length).replace(/^(\[\])?\./, '');
  const type = outer.type === 'object' ? '' : ` (${outer.type})`;
  return [
    `### ${title}`,
    `${code(outer.path)}${type}: ${outer.meaning}`,
    ...(inside.length === 0 ? [] : [rowTable(inside, relative)]),
  ];
};

/** @param rows the fields of the spec */
export const coreThenAdvanced = (
  kind: string,
  rows: readonly FieldRow[],
  core: readonly string[],
): readonly string[] => {
  const choices = Object.entries(CHOICES)
    .map(([what, list]) => ({ what, list, chosen: choicesIn(rows, list) }))
    .filter(({ chosen }) => chosen.length > 0);
  const allChosen = choices.flatMap(({ chosen }) => chosen);
  const general = rows.filter((row) => !isPartOfAny(row, allChosen));
  const advanced = general.filter(({ path }) => !core.includes(path));
  const groups = advanced.filter(
    (row) =>
      advanced.some((each) => isInside(each, row)) && !advanced.some((each) => isInside(row, each)),
  );
  return [
    ...exampleOf(kind),
    '## Core fields',
    fieldTable(general.filter(({ path }) => core.includes(path))),
    ...choices.flatMap(({ what, list, chosen }) => [
      `## Core ${what.toLowerCase()}s`,
      `Each entry of ${code(list.replace('[]', ''))} has one ${what.toLowerCase()}. \`{}\` takes its defaults.`,
      overview(what, chosen, core),
    ]),
    '## Advanced',
    fieldTable(advanced.filter((row) => !isPartOfAny(row, groups))),
    ...groups.flatMap((row) => section(code(row.path.slice('spec.'.length)), row, rows)),
    ...choices.flatMap(({ what, chosen }) =>
      chosen
        .toSorted((a, b) => a.path.localeCompare(b.path, 'en'))
        .flatMap((row) => section(`${what} ${code(lastName(row.path))}`, row, rows)),
    ),
  ];
};
