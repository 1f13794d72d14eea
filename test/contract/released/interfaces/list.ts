// SPDX-License-Identifier: Apache-2.0
/** The interfaces of this checkout, and those that releases have pinned: one file a category, one entry a line. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { conditionEntries } from './conditions.ts';
import { httpAndJsonEntries } from './http-and-json.ts';
import {
  exitCodeEntries,
  flagEntries,
  labelEntries,
  metricEntries,
  reasonEntries,
} from './registries.ts';
import { acceptsMore, chartEntries, crdEntries } from './schemas.ts';

let compiled: ReturnType<typeof httpAndJsonEntries> | undefined;
const fromCompiler = () => {
  compiled ??= httpAndJsonEntries();
  return compiled;
};

/** Lists the entries of this checkout, by category. */
export const CATEGORIES: Readonly<
  Record<string, () => readonly string[] | Promise<readonly string[]>>
> = {
  crds: crdEntries,
  reasons: reasonEntries,
  conditions: conditionEntries,
  flags: flagEntries,
  'exit-codes': exitCodeEntries,
  'chart-values': chartEntries,
  routes: () => fromCompiler().routes,
  json: () => fromCompiler().json,
  metrics: metricEntries,
  labels: labelEntries,
};

/** The file with the pinned entries of a category. */
export const fileOf = (category: string): string =>
  join(import.meta.dirname, '../../../fixtures/released/interfaces', `${category}.txt`);

/** The pinned entries of a category. */
export const pinnedEntries = (category: string): readonly string[] =>
  existsSync(fileOf(category))
    ? readFileSync(fileOf(category), 'utf8').split('\n').filter(Boolean)
    : [];

const subjectOf = (entry: string): string => entry.replace(/( \{|: | default ).*/, '');

/** Describes each pinned entry that is gone or has changed. */
export const brokenEntries = (
  pinned: readonly string[],
  current: readonly string[],
): readonly string[] => {
  const bySubject = Map.groupBy(new Set(current), subjectOf);
  return pinned.flatMap((entry) => {
    const now = bySubject.get(subjectOf(entry)) ?? [];
    if (now.some((each) => each === entry || acceptsMore(entry, each))) return [];
    return now.length === 0 ? `removed: ${entry}` : `changed: ${entry}\n    now: ${now.join('; ')}`;
  });
};
