// SPDX-License-Identifier: Apache-2.0
import {
  ATTRIBUTE_RENAMES,
  VALUE_RENAMES,
} from '../../src/ingestion/otlp/semantics/metrics/attribute-names.ts';
import { AREAS } from '../../src/ingestion/otlp/semantics/metrics/metric-names.ts';
import type {
  OldName,
  Quantity,
} from '../../src/ingestion/otlp/semantics/metrics/names/quantity.ts';
import { CANONICAL_UNIT } from '../../src/ingestion/otlp/semantics/metrics/units.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

const INTRO = `The metrics that the operator uses, by their canonical name: the newest name in the semantic conventions,
or the sender's own where the conventions have none. Older names and library-specific names are accepted as
aliases. If a source sends both an old and a new name, the new one is used; a source that sends old names gets a
warning once an hour. All names are also accepted in Prometheus spelling: underscores for dots, with or without
the unit suffix (\`_seconds\`, \`_milliseconds\`, \`_bytes\`, \`_ratio\`) and \`_total\`.

A value is converted by the unit of its data point; the unit in its name is used only if the point has none. A
point with an incompatible unit is rejected, but a histogram's count is used whatever its unit.`;

const KINDS = `Kinds: a *level* is a gauge or a sum that may fall (an age may come as one that only grows), and keeps all its
attributes. An *increment* is what a counter grew by, delta or cumulative. A *distribution* is a histogram
(explicit or exponential) or a summary. Increments and distributions are distinguished by the attributes listed
here and summed over all others.

Each series belongs to an object that the API server has; *of* says which kind. A node or a workload is known
by its pods, so metrics of objects that no pod belongs to (a HorizontalPodAutoscaler, a Service, a ReplicaSet of a
Deployment) are dropped and counted. A series that names no object, or an unknown pod, is kept for its
service. Silence of more than three intervals is unknown, never zero.`;

const LOGS = `Log records, events and exceptions are counted as increments of the same kind: \`log.records\` by
\`severity\`, \`log.events\` by \`event.name\`, and \`exceptions\` by \`exception.type\`. An exception that a span
event and a log record both report counts once for each trace, span and type.`;

const UNIT_NAMES = { ...CANONICAL_UNIT, count: '1' } as const;

const oldName = (old: string | OldName): string => {
  const { name, unit, set, where, wherePrefix } = typeof old === 'string' ? { name: old } : old;
  const notes = [
    ...(unit === undefined ? [] : [unit]),
    ...Object.entries(set ?? {}).map(([key, value]) => `${code(key)} = ${value}`),
    ...(wherePrefix ? [`only ${code(wherePrefix[0])} = ${wherePrefix[1]}…`] : []),
    ...(where === undefined ? [] : [`only ${code(where[0])} = ${where[1]}`]),
  ];
  return notes.length === 0 ? code(name) : `${code(name)} (${notes.join('; ')})`;
};

const row = ({ name, kind, dimension, scope, workload, attributes, old }: Quantity) => [
  code(name),
  kind,
  UNIT_NAMES[dimension],
  workload ?? scope,
  kind === 'level' ? 'all' : (attributes ?? []).map(code).join(', '),
  (old ?? []).flat().map(oldName).join(', '),
];

const HEADS = ['Name', 'Kind', 'Unit', 'Of', 'Attributes', 'Other names'];

const renames = (): string =>
  table(
    ['Older attribute', 'Attribute'],
    Object.entries(ATTRIBUTE_RENAMES).map(([old, name]) => [code(old), code(name)]),
  );

const values = (): string =>
  table(
    ['Attribute', 'Older value', 'Value'],
    Object.entries(VALUE_RENAMES).flatMap(([key, pairs]) =>
      Object.entries(pairs).map(([old, value]) => [code(key), old, value]),
    ),
  );

/** Generates the page of canonical names. */
export const referenceCanonicalNames: Generator = {
  id: 'reference-canonical-names',
  folder: 'docs/reference',
  suffix: 'canonical-names.md',
  files: () => {
    const parts = [
      INTRO,
      KINDS,
      ...Object.entries(AREAS).flatMap(([area, quantities]) => [
        `## ${area}`,
        table(HEADS, quantities.map(row)),
      ]),
      '## Logs',
      LOGS,
      '## Attributes',
      'In addition to the metric-specific ones. If both names are present, the new one is used.',
      renames(),
      values(),
    ];
    const source = 'src/ingestion/otlp/semantics';
    return new Map([['canonical-names.md', page(source, 'Canonical names', parts)]]);
  },
};
