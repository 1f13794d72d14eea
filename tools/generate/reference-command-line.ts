// SPDX-License-Identifier: Apache-2.0
import { commands } from '../../src/cli/commands/index.ts';
import type { ExitCode } from '../../src/cli/exit.ts';
import type { Subcommand } from '../../src/cli/subcommand.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

const INTRO = `The commands of \`kubectl homeostat\`, as \`--help\` describes them. For the setup and the flags that all have, see
[Use the command line](../howto/use-the-command-line.md).`;

const EXIT_CODES: Readonly<Record<ExitCode, string>> = {
  0: 'Success, and nothing is wrong',
  1: 'Something was found: a fault, a missing permission, a pending approval, or a missing object',
  2: 'The flags or the input are invalid',
  3: 'The cluster or the operator could not be reached; for `gate` also a missing workload, permission or policy',
  4: '`analyze` or `verify --strict` is inconclusive, which is not a pass; or `gate` saw too little traffic',
  5: '`gate` has no verdict for another reason',
};

const sectionOf = ({ name, args, summary, more, options = [] }: Subcommand): string[] => [
  `## ${name}`,
  `${code([name, args].filter(Boolean).join(' '))}: ${summary}.`,
  ...(more === undefined ? [] : [more]),
  ...(options.length === 0
    ? []
    : [
        table(
          ['Flag', 'Meaning'],
          options.map(([flags, meaning]) => [code(flags), meaning]),
        ),
      ]),
];

/** Generates the page of subcommands and their flags. */
export const referenceCommandLine: Generator = {
  id: 'reference-command-line',
  folder: 'docs/reference',
  suffix: 'command-line.md',
  files: () => {
    const parts = [
      INTRO,
      table(['Exit code', 'Meaning'], Object.entries(EXIT_CODES)),
      ...commands.flatMap(sectionOf),
    ];
    return new Map([['command-line.md', page('src/cli/commands', 'Command line', parts)]]);
  },
};
