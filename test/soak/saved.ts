// SPDX-License-Identifier: Apache-2.0
/** The saved episodes. Each must fail exactly the checks that known-failures.json lists for it. */
import { execFileSync, spawnSync } from 'node:child_process';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Episode } from './episode.ts';
import type { Finding } from './examine.ts';

const STORIES = join(import.meta.dirname, 'stories');
const LIST = 'known-failures.json';

/** For each file, the oracle of each check that fails. */
type Known = Readonly<Record<string, readonly string[]>>;

export const knownFailures = (folder = import.meta.dirname): Known =>
  JSON.parse(readFileSync(join(folder, LIST), 'utf8'));

export const savedFiles = (withLong: boolean): string[] =>
  readdirSync(STORIES, { recursive: withLong, encoding: 'utf8' }).filter((name) =>
    name.endsWith('.json'),
  );

export const savedEpisode = (file: string): Episode =>
  JSON.parse(readFileSync(join(STORIES, file), 'utf8'));

/** Each of `others` cancels only one equal entry. */
const without = (entries: readonly string[], others: readonly string[]): string[] =>
  others.reduce(
    (left, other) => left.filter((_, index) => index !== left.indexOf(other)),
    [...entries],
  );

/** The other episodes are older than these oracles, and the known failures cannot grow. */
const applies = (oracle: string, file: string): boolean =>
  (oracle !== 'Not hidden' || file.includes('second-fault')) &&
  (oracle !== 'No dead end' || file.includes('dead-end'));

/** Describes how the failures of a saved episode differ from its known ones. */
export const surprisesOf = (
  file: string,
  failures: readonly Pick<Finding, 'oracle'>[],
  known = knownFailures()[file] ?? [],
): string[] => {
  const failed = failures.map(({ oracle }) => oracle).filter((oracle) => applies(oracle, file));
  return [
    ...without(failed, known).map((oracle) => `${file} has a new failure of "${oracle}".`),
    ...without(known, failed).map(
      (oracle) => `${file} no longer fails a check of "${oracle}". Remove it from ${LIST}.`,
    ),
  ];
};

const entriesOf = (known: Known): string[] =>
  Object.entries(known).flatMap(([file, oracles]) => oracles.map((each) => `${file}: ${each}`));

/** The known failures that some committed version of the list lacks; `null`: there is no Git history to read. */
export const addedFailures = (cwd = import.meta.dirname): string[] | null => {
  const options = { cwd, encoding: 'utf8' } as const;
  const log = spawnSync('git', ['log', '--format=%H', '--diff-filter=AM', '--', LIST], options);
  if (log.status !== 0) return null;
  const entries = entriesOf(knownFailures(cwd));
  const added = (log.stdout.match(/\w+/g) ?? []).flatMap((commit) => {
    const earlier = JSON.parse(execFileSync('git', ['show', `${commit}:./${LIST}`], options));
    return without(entries, entriesOf(earlier));
  });
  return [...new Set(added)];
};
