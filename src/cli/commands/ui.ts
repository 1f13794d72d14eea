// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';
import { CONSOLE_OPTIONS, OPERATOR_OPTIONS } from '../ui/options.ts';

/** Serves the web console. */
export const ui: Subcommand = {
  name: 'ui',
  summary: 'Serve the web console on this machine',
  examples: [
    ['Show every namespace that you may read', 'ui'],
    ['Show one namespace', 'ui -n shop'],
    ['Show several clusters, worst first', 'ui --contexts prod-eu,prod-us'],
    ['Link traces to Jaeger', "ui --trace-url 'https://jaeger.example.com/trace/{traceId}'"],
  ],
  more: `Prints a URL on 127.0.0.1 and runs until you stop it. The console reads the cluster with your kubeconfig, and approves, rejects
and pauses in your name. To try it without a cluster, run \`demo --ui\`.`,
  options: [
    ...CONSOLE_OPTIONS,
    ['--contexts <names>', 'show these kubeconfig contexts, separated by commas'],
    ['--all-contexts', 'show every context of the kubeconfig'],
    ...OPERATOR_OPTIONS,
  ],
  run: async (asked) => (await import('../ui/run.ts')).runUi(asked),
};
