// SPDX-License-Identifier: Apache-2.0
import { commands } from '../../src/cli/commands/index.ts';
import type { Subcommand } from '../../src/cli/subcommand.ts';
import type { Generator } from './generator.ts';
import { code, page, table } from './markdown.ts';

const INTRO = `The commands of \`kubectl homeostat\`, as \`--help\` describes them. For the flags that all have and for exit codes, see
[Use the command line](../howto/use-the-command-line.md).`;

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
    const parts = [INTRO, ...commands.flatMap(sectionOf)];
    return new Map([['command-line.md', page('src/cli/commands', 'Command line', parts)]]);
  },
};
