// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_PLACE } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

/** Lets Homeostat go on. */
export const resume: Subcommand = {
  name: 'resume',
  args: '[what] [name]',
  summary: 'End a pause, whoever requested it',
  examples: [
    ['Resume everything', 'resume -A'],
    ['Resume one namespace', 'resume namespace/shop'],
    ['Resume one policy', 'resume policy/web-leak -n shop'],
  ],
  options: [
    ['--force', "also remove a policy's pause requests that a manifest or another tool wrote"],
    ['--operator <namespace>', `namespace of the operator, for -A (default: ${DEFAULT_PLACE})`],
  ],
  run: async (asked) => (await import('../resume/run.ts')).runResume(asked),
};
