// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_PLACE } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

/** Holds Homeostat back. */
export const pause: Subcommand = {
  name: 'pause',
  args: '[what] [name]',
  summary: 'Pause new actions for a policy, a namespace, or everywhere',
  examples: [
    ['Pause everything', 'pause -A --reason "network maintenance"'],
    ['Pause one namespace', 'pause namespace/shop'],
    ['Pause one policy', 'pause policy/web-leak -n shop'],
  ],
  more: 'No new action starts until you run `resume`. The pause is stored on the objects themselves, so it also works while the operator is down.',
  options: [
    ['--reason <text>', 'reason to record with the pause'],
    ['--operator <namespace>', `namespace of the operator, for -A (default: ${DEFAULT_PLACE})`],
  ],
  run: async (asked) => (await import('../pause/run.ts')).runPause(asked),
};
