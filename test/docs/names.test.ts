// SPDX-License-Identifier: Apache-2.0
// A name says what it tests or holds, and means one thing.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { ROOT } from './markdown.ts';

const EXPORTED_TYPE = /(?<=^export (?:type|interface|(?:abstract )?class) )\w+/gm;
const VAGUE_NAME = /\b(?:(?:is|are)Of(?:[A-Z]\w*)?|OF_[A-Z]\w*)\b/g;
const COMMENT_OR_STRING = /\/\/.*|\/\*[\s\S]*?\*\/|'(?:\\.|[^'\\\n])*'/g;
/** `found` next to punctuation of code. In a message it stands between words. */
const FOUND_AS_IDENTIFIER =
  /(?:\b(?:const|let) |[({[.])found\b|\bfound(?:\??[.:]\w|\??: [A-Z]| =)/g;

/** These properties keep their names, because the names are part of an output. */
const SERIALIZED = {
  isOfAllRoutes: 'in the answer to the query for stopped routes',
  isOfDeploy: 'in the released JSON of `watch`',
  isOfProxy: 'in the metric series that pass between threads',
};

interface Match {
  readonly file: string;
  readonly name: string;
}

const matchesIn = (glob: string, pattern: RegExp, prepare = (text: string) => text): Match[] =>
  globSync(glob, { cwd: ROOT }).flatMap((file) => {
    const names = prepare(readFileSync(join(ROOT, file), 'utf8')).match(pattern) ?? [];
    return [...new Set(names)].map((name) => ({ file, name }));
  });

it('no type name is exported twice across healing and base/domain', () => {
  const types = matchesIn('src/{control/healing,base/domain}/**/*.ts', EXPORTED_TYPE);
  const byName = Map.groupBy(types, ({ name }) => name);
  expect([...byName.values()].filter((each) => each.length > 1)).toEqual([]);
});

it('no name begins with isOf, areOf or OF_', () => {
  const vague = matchesIn('src/**/*.{ts,tsx}', VAGUE_NAME);
  expect(vague.filter(({ name }) => !(name in SERIALIZED))).toEqual([]);
});

it('nothing in diagnose is named `found`', () => {
  const codeOf = (text: string): string => text.replace(COMMENT_OR_STRING, '');
  const glob = 'src/control/healing/diagnose/**/*.ts';
  expect(matchesIn(glob, FOUND_AS_IDENTIFIER, codeOf)).toEqual([]);
});
