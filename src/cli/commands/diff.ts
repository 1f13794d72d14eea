// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_PLACE } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

export const diff: Subcommand = {
  name: 'diff',
  args: '<action>',
  summary: 'Show the values that a revert restores',
  examples: [['Check a revert before you approve it', 'diff web-5f2c9a7d10 -n shop']],
  more: "They stay for up to a day after the revert, for correcting the manifest. You must be allowed to read the changed objects and the operator's Secret for reverts. The output may contain passwords.",
  options: [['--operator <namespace>', `namespace of the operator (default: ${DEFAULT_PLACE})`]],
  run: async (asked) => (await import('../diff/run.ts')).runDiff(asked),
  complete: async (asked) => (await import('../decide.ts')).waitingNames(asked),
};
