// SPDX-License-Identifier: Apache-2.0
// Chooses what `make quick` runs for some files: the tests nearest to them, as many as fit into its time.
import { dirname } from 'node:path';
import { PARTS, partOf } from '../long-parts.ts';
import { longPartsOfSource } from './source-parts.ts';
import { type Suite, suiteOf, TEST_FILE } from './suites.ts';

/** Of all workers together. */
export const BUDGET_SECONDS = 90;

/** Tests that read files instead of importing them: those files, and the start of the tests' paths. */
const READERS: readonly (readonly [RegExp, string])[] = [
  [/\.md$|^(docs|examples|\.ci)\/|^Makefile$|^package\.json$/, 'test/docs/'],
  [/^(charts|manifests|\.github)\//, 'test/chart/'],
  [/^(charts|crds|test\/fixtures\/released)\//, 'test/contract/released/'],
  [/^test\/golden\//, 'test/contract/golden.'],
  [/^test\/soak\//, 'test/contract/soak/'],
];

/** The scripts `check:NAME` of package.json that are fast enough, and the files that can fail them. */
const CHECKS = {
  types: /\.tsx?$|tsconfig\.json$|^package/,
  generated: /^(src|tools|crds|charts|docs)\//,
};

export interface QuickPlan {
  readonly lint: readonly string[];
  readonly checks: readonly string[];
  readonly tests: readonly string[];
  /** How many related files of `make test`, `make test-loop` and `make test-live` are not run. */
  readonly omitted: { readonly test: number; readonly loop: number; readonly live: number };
  readonly longParts: readonly string[];
}

type Imports = ReadonlyMap<string, readonly string[]>;

/** Returns, for each file that depends on one of `files`, the length of the shortest chain of imports. */
const distancesFrom = (files: readonly string[], imports: Imports): ReadonlyMap<string, number> => {
  const edges = [...imports].flatMap(([from, targets]) => targets.map((to) => ({ from, to })));
  const importers = Map.groupBy(edges, ({ to }) => to);
  const distances = new Map(files.map((file) => [file, 0]));
  for (const [file, distance] of distances)
    for (const { from } of importers.get(file) ?? [])
      if (!distances.has(from)) distances.set(from, distance + 1);
  return distances;
};

/** Returns the start of the paths of the tests that belong to a file, whatever they import. */
const ownTestsOf = (file: string): readonly string[] => [
  ...(/^src\/.*\//.test(file) ? [`${dirname(file).replace('src', 'test/unit')}/`] : []),
  ...READERS.filter(([read]) => read.test(file)).map(([, tests]) => tests),
];

/** @param imports has every file that exists; `files` may also name deleted ones */
export const planQuickRun = (
  files: readonly string[],
  imports: Imports,
  secondsOf: (file: string) => number,
): QuickPlan => {
  const distances = distancesFrom(files, imports);
  const own = [...new Set(files.flatMap(ownTestsOf))];
  const related = [...imports.keys()]
    .filter((file) => TEST_FILE.test(file))
    .map((file) => {
      const byImports = distances.get(file) ?? Infinity;
      // A folder's own tests come before other importers, and among them those that import the file.
      const isOwn = own.some((start) => file.startsWith(start));
      return { file, distance: isOwn ? Math.min(byImports, 2) / 3 : byImports };
    })
    .filter(({ distance }) => distance < Infinity)
    .sort((a, b) => a.distance - b.distance || secondsOf(a.file) - secondsOf(b.file));
  const within = (...suites: readonly Suite[]) =>
    related.filter(({ file }) => suites.includes(suiteOf(file)));

  const tests: string[] = [];
  let left = BUDGET_SECONDS;
  for (const { file, distance } of within('test', 'test-loop')) {
    // One worker runs a file, so it must leave the others their share. A test that was itself named always runs.
    if (distance > 0 && secondsOf(file) > Math.min(left, BUDGET_SECONDS / 2)) continue;
    tests.push(file);
    left -= secondsOf(file);
  }

  const omitted = (suite: Suite) =>
    within(suite).filter(({ file }) => !tests.includes(file)).length;
  const nearTests = related.filter(({ distance }) => distance < 1).map(({ file }) => file);
  const helpers = files.filter((file) => file.startsWith('test/'));
  const users = [...distancesFrom(helpers, imports).keys()].filter((file) => TEST_FILE.test(file));
  const parts = new Set([
    ...[...nearTests, ...users].map(partOf),
    ...files.flatMap(longPartsOfSource),
  ]);
  return {
    lint: files.filter((file) => imports.has(file) && /\.(tsx?|[cm]?js|jsonc?|css)$/.test(file)),
    checks: Object.entries(CHECKS)
      .filter(([, inputs]) => files.some((file) => inputs.test(file)))
      .map(([name]) => name),
    tests,
    omitted: { test: omitted('test'), loop: omitted('test-loop'), live: omitted('test-live') },
    longParts: Object.keys(PARTS).filter((part) => parts.has(part)),
  };
};
