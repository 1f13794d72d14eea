// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_PLACE } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

/** Shows what needs attention. */
export const status: Subcommand = {
  name: 'status',
  summary: 'Show pending approvals, open incidents, and the state of each workload and policy',
  examples: [
    ['Check all namespaces', 'status -A'],
    ['Check one namespace', 'status -n shop'],
    ['In a script: exit code 1 when something needs attention', 'status -A -o json'],
  ],
  options: [['--operator <namespace>', `namespace of the operator (default: ${DEFAULT_PLACE})`]],
  run: async (asked) => (await import('../status/run.ts')).runStatus(asked),
};
