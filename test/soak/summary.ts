// SPDX-License-Identifier: Apache-2.0
/** The last lines of `make soak`: the failures, the missed goals and the automatic fixes of all suites in a folder. */
import { globSync, readFileSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { missedGoals, type Tally } from './tally.ts';

const folder = process.argv[2]!;
const runs = globSync('**/results.json', { cwd: folder })
  .sort()
  .map((file) => ({
    name: dirname(file) === '.' ? 'default' : basename(dirname(file)),
    tally: JSON.parse(readFileSync(join(folder, file), 'utf8')) as Tally,
  }));
const freshRuns = runs.filter(({ name }) => !/^(recorded|bare)-/.test(name));

const printList = (title: string, lines: readonly string[]): void => {
  if (lines.length > 0) console.log([`\n${title}`, ...lines].join('\n  '));
};

const countCures = (ending: string): number =>
  freshRuns
    .flatMap(({ tally }) => Object.entries(tally.cures))
    .filter(([cure]) => cure.endsWith(ending))
    .reduce((sum, [, count]) => sum + count, 0);

printList(
  'Missed goals, which fail no run:',
  freshRuns.flatMap(({ name, tally }) => missedGoals(tally).map((goal) => `${name}, ${goal}`)),
);
printList(
  'Harm or regressions:',
  runs.flatMap(({ name, tally }) =>
    tally.oracles.filter(({ isMet }) => !isMet).map((oracle) => `${name}, ${oracle.name}`),
  ),
);
console.log(
  `\nFaults that an action ended: ${countCures('automatically')} automatically, ${countCures('with approval')} with approval`,
);
