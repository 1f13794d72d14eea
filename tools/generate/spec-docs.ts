// SPDX-License-Identifier: Apache-2.0
import { ADVANCED } from '../../src/api/core-fields.ts';
import { customResourceDefinition } from '../../src/api/crd.ts';
import type { Kind } from '../../src/api/kinds.ts';
import { GROUP, VERSION } from '../../src/api/scalars.ts';
import type { StructuralSchema } from '../../src/api/structural-schema.ts';
import type { Generator } from './generator.ts';
import { code, table } from './markdown.ts';
import { registeredKinds } from './registered.ts';
import { type FieldRow, fieldRows, type RuleRow, ruleRows } from './schema-rows.ts';
import { coreThenAdvanced, fieldTable } from './spec-sections.ts';

/** The fields inside a condition or a selector's expression, which are the same in all of Kubernetes. */
const STANDARD_FIELD = /\.(?:conditions|matchExpressions)\[\]\./;

const ofBothParts = <Row>(
  kind: Kind | undefined,
  rowsOf: (schema: StructuralSchema, path: string) => readonly Row[],
): readonly Row[] => {
  if (kind === undefined) return [];
  const [version] = customResourceDefinition(kind).spec.versions;
  const { spec = {}, status = {} } = version?.schema.openAPIV3Schema.properties ?? {};
  return [...rowsOf(spec, 'spec'), ...rowsOf(status, 'status')];
};

const fieldsOf = (kind: Kind | undefined): readonly FieldRow[] =>
  ofBothParts(kind, fieldRows)
    .filter(({ path }) => !STANDARD_FIELD.test(path))
    .map((row) => ({ ...row, meaning: row.meaning.replace(ADVANCED, '') }));

const rulesOf = (kind: Kind | undefined): readonly RuleRow[] =>
  ofBothParts(kind, ruleRows).filter(({ path }) => path.startsWith('spec'));

const without = <Row>(rows: readonly Row[], others: readonly Row[]): readonly Row[] => {
  const known = new Set(others.map((row) => JSON.stringify(row)));
  return rows.filter((row) => !known.has(JSON.stringify(row)));
};

const rowsBelow = (rows: readonly FieldRow[], part: string): readonly FieldRow[] =>
  rows.filter(({ path }) => path.startsWith(`${part}.`));

const ruleTable = (rows: readonly RuleRow[]): string =>
  table(
    ['Fields', 'Rule'],
    [...Map.groupBy(rows, ({ message }) => message)].map(([message, same]) => [
      same.map(({ path }) => code(path)).join(', '),
      message,
    ]),
  );

const differences = (kind: Kind, base: Kind): string => {
  const own = new Set(fieldsOf(kind).map(({ path }) => path));
  const missing = fieldsOf(base)
    .map(({ path }) => path)
    .filter((path) => !own.has(path));
  const outermost = missing.filter(
    (path) => !missing.includes(path.replace(/(\[\])?\.[^.]+$/, '')),
  );
  return `It has the fields and rules of a [${base.kind}](${base.singular}.md), without ${outermost.map(code).join(', ')}. This page lists only those that are added or differ.`;
};

const UNKNOWN_FIELDS = `Conditions and label selectors have their usual Kubernetes fields. \`kubectl\` rejects any other field that is not
listed; for a client without strict validation, the API server drops it.`;

/** @param base a kind whose page already has most of the fields */
const specPage = (kind: Kind, base: Kind | undefined): string => {
  const fields = without(fieldsOf(kind), fieldsOf(base));
  const parts = [
    '<!-- Generated from src/api by `npm run gen`; do not edit. -->',
    `# ${kind.kind}`,
    kind.description,
    `API version \`${GROUP}/${VERSION}\`, ${kind.scope === 'Cluster' ? 'cluster-scoped' : 'namespaced'}. \`kubectl get ${kind.plural}\`, short \`${kind.shortName}\`; \`kubectl get homeostat\` lists all kinds of the group. The same descriptions: \`kubectl explain ${kind.singular}.spec\`.`,
    base === undefined ? UNKNOWN_FIELDS : differences(kind, base),
    ...(kind.core === undefined
      ? ['## Spec', fieldTable(rowsBelow(fields, 'spec'))]
      : coreThenAdvanced(kind.kind, rowsBelow(fields, 'spec'), kind.core)),
    '## Rules',
    'The API server checks each rule when an object is written, and rejects a violation with this message.',
    ruleTable(without(rulesOf(kind), rulesOf(base))),
    '## Status',
    fieldTable(rowsBelow(fields, 'status')),
    '## Columns',
    table(
      ['Column', 'From', 'Meaning'],
      kind.columns.map((column) => [
        column.name,
        `\`${column.jsonPath}\``,
        `${column.description}${column.priority === 1 ? ' Only with `-o wide`.' : ''}`,
      ]),
    ),
    `Field selectors: ${kind.selectable.map((path) => `\`${path.slice(1)}\``).join(', ')}.`,
  ];
  return `${parts.join('\n\n')}\n`;
};

/** Generates the reference pages of the kinds. */
export const specDocs: Generator = {
  id: 'spec-docs',
  folder: `docs/spec/${VERSION}`,
  suffix: '.md',
  files: () => {
    const kinds = registeredKinds();
    // ClusterHealingPolicy builds on HealingPolicy.
    const baseOf = ({ kind }: Kind) => kinds.find((each) => `Cluster${each.kind}` === kind);
    return new Map(kinds.map((kind) => [`${kind.singular}.md`, specPage(kind, baseOf(kind))]));
  },
};
