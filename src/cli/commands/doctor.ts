// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_PLACE } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

/** Says what is missing, and how to fix it. */
export const doctor: Subcommand = {
  name: 'doctor',
  summary: 'Check the installation, and print the command that fixes each problem',
  examples: [
    ['Find out why nothing is healed', 'doctor'],
    ['In a pipeline: exit code 1 when something is wrong', 'doctor -o json'],
  ],
  more: 'Checks the CRDs, the operator, their version, its permissions, approvals, metrics-server, memory metrics, traces, clocks, unfinished work, etcd tokens, Patroni and Sentinel, and settings without effect. It changes nothing.',
  options: [['--operator <namespace>', `namespace of the operator (default: ${DEFAULT_PLACE})`]],
  run: async (asked) => (await import('../doctor/run.ts')).runDoctor(asked),
};
