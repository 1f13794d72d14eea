// SPDX-License-Identifier: Apache-2.0
/** Lists what this checkout offers to programs, in the form in which `offered.json` has it for a release. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ERRORS } from '../../../src/base/errors.ts';
import { commands } from '../../../src/cli/commands/index.ts';
import { EXIT } from '../../../src/cli/exit.ts';
import { jsonFields } from './json-fields.ts';

const ROOT = join(import.meta.dirname, '../../..');
const read = (path: string): string => readFileSync(join(ROOT, path), 'utf8');
const found = (text: string, pattern: RegExp): readonly string[] => [
  ...new Set([...text.matchAll(pattern)].map(([, match]) => match ?? '')),
];

interface ValuesSchema {
  readonly $ref?: string;
  readonly enum?: readonly unknown[];
  readonly items?: ValuesSchema;
  readonly properties?: Readonly<Record<string, ValuesSchema>>;
  readonly definitions?: Readonly<Record<string, ValuesSchema>>;
}

const chartValues = (): readonly string[] => {
  const root = JSON.parse(read('charts/homeostat/values.schema.json')) as ValuesSchema;
  const valuesOf = (schema: ValuesSchema, path: string): readonly string[] => {
    const {
      items,
      properties = {},
      enum: words = [],
    } = { ...root.definitions?.[schema.$ref?.split('/').at(-1) ?? ''], ...schema };
    return [
      path,
      ...words.map((word) => `${path}=${word}`),
      ...(items === undefined ? [] : valuesOf(items, `${path}[]`)),
      ...Object.entries(properties).flatMap(([name, field]) =>
        valuesOf(field, path === '' ? name : `${path}.${name}`),
      ),
    ];
  };
  return valuesOf(root, '').slice(1);
};

const metrics = (): readonly string[] =>
  [...read('docs/reference/metrics.md').matchAll(/^\| `(\w+)` \| (\w+) \| (.*?) \|/gm)].map(
    ([, name, type, labels]) => `${name} ${type} ${(labels ?? '').replaceAll(/[` ]/g, '')}`.trim(),
  );

/** Many reasons have no registry, so every capitalised word that the source has as a string counts. */
const reasons = (): readonly string[] => {
  const source = globSync('src/**/*.ts', { cwd: ROOT }).map(read).join('\n');
  return [
    ...found(source, /'([A-Z][A-Za-z]+)'/g),
    ...found(read('docs/reference/events-and-reasons.md'), /`([A-Z][A-Za-z]+)`/g),
  ];
};

/** Each list by its name in `offered.json`. */
export const OFFERS = {
  chartValues,
  /** Name, type and labels. */
  metrics,
  telemetryCounters: () => found(read('docs/reference/metrics.md'), /^- `(.*)`$/gm),
  alerts: () => found(read('charts/homeostat/files/alerts.yaml'), /^- alert: (\w+)/gm),
  reasons,
  guards: () => found(read('docs/reference/guards.md'), /^\| \d+ \| \[(\w+)\]/gm),
  /** Each subcommand, and each of its flags. */
  commands: () =>
    commands.flatMap(({ name, options = [] }) => [
      name,
      ...options.flatMap(([flags]) =>
        found(flags, /(?:^| )(--?[\w-]+)/g).map((f) => `${name} ${f}`),
      ),
    ]),
  jsonFields,
  exitCodes: () => [
    ...Object.values(EXIT).map((code) => `command line ${code}`),
    ...Object.entries(ERRORS).map(([name, { exitCode }]) => `${name} ${exitCode}`),
  ],
} satisfies Readonly<Record<string, () => readonly string[] | Promise<readonly string[]>>>;
