// SPDX-License-Identifier: Apache-2.0
import { PROMETHEUS_OPTIONS } from '../prometheus/options.ts';
import type { Subcommand } from '../subcommand.ts';

const ACCESS = /^--prometheus-(access|tenant|match-labels) /;

export const watch: Subcommand = {
  name: 'watch',
  summary: 'Follow a cluster from this machine, in the console; installs and changes nothing',
  examples: [
    ['What breaks in my cluster, and what would fix it?', 'watch'],
    ['One namespace, without the console', 'watch -n shop --no-console'],
    ['Try my own policies', 'watch -f policies/'],
  ],
  more: `It runs the operator's loop with your kubeconfig until you stop it, and sends only GET requests. Incidents are kept in
memory and printed as they come, each fix with the command that makes it. Without -n it watches all namespaces, or that of
the context if you may not read all.`,
  options: [
    ['-f, --filename <path...>', 'policies to try, instead of the recommended one'],
    ['--prometheus <url>', 'URL of Prometheus from this machine, instead of the one that is found'],
    ['--no-prometheus', 'read neither Prometheus nor Alertmanager'],
    ...PROMETHEUS_OPTIONS.filter(([flags]) => ACCESS.test(flags)),
    ['--declared-metrics <file>', 'Helm values with `declaredMetrics`'],
    ['--trust <namespaces>', 'namespaces in which only administrators deploy, separated by commas'],
    ['--no-logs', 'do not read the logs of containers'],
    ['--no-open', 'print the address of the console, but start no browser'],
    ['--no-console', 'only print Incidents'],
    ['--port <number>', 'port of the console on 127.0.0.1 (default: any free one)'],
  ],
  run: async (asked) => (await import('../watch/run.ts')).runWatch(asked),
};
