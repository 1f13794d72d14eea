// SPDX-License-Identifier: Apache-2.0
import { EXIT, Failure } from '../exit.ts';
import type { Subcommand } from '../subcommand.ts';

/** Searches files for consistency violations. */
export const analyze: Subcommand = {
  name: 'analyze',
  summary: 'Check a history for linearizability',
  examples: [['Is this Jepsen history linearizable?', 'analyze --history history.edn']],
  more: `No cluster is needed. Exit code 1 means that something was found, and 4 that the result is inconclusive.`,
  options: [
    [
      '--history <file>',
      'register or key-value history: Jepsen EDN or log, or JSON lines; - for standard input',
    ],
    ['--initial <value>', 'value of every key before its first write; absent by default'],
    [
      '--failed-cas <meaning>',
      'mismatch (the value was not the expected one; the default for logs) or ignore',
    ],
    ['--budget <steps>', 'steps after which the search ends as inconclusive'],
  ],
  run: async (asked) => {
    if (asked.options['history'] === undefined)
      throw new Failure(EXIT.usage, '--history is required');
    return (await import('../analyze/history.ts')).analyzeHistory(asked);
  },
};
