// SPDX-License-Identifier: Apache-2.0
import type { Subcommand } from '../subcommand.ts';

export const scan: Subcommand = {
  name: 'scan',
  summary: 'List what is broken now, and how to fix it; needs no installation',
  examples: [
    ['What is broken in my cluster?', 'scan'],
    ['In one namespace, as JSON', 'scan -n shop -o json'],
    ['In the output of: kubectl get all,events,ingresses,nodes -A -o yaml', 'scan -f cluster.yaml'],
  ],
  more: `It only reads. Without -n it scans all namespaces, or that of the context if you may not read all. It exits with 1
if it finds a problem, with 2 or 3 if a file or the cluster cannot be read, and with 4 if it is too early to tell or too
little was readable.`,
  options: [
    [
      '-f, --filename <path...>',
      'read files or directories instead of a cluster; - is standard input',
    ],
    [
      '--at <time>',
      'when the files were saved: now, or such as 2026-03-01T14:00:00Z; by default their newest timestamp',
    ],
    [
      '--after <duration>',
      'how long a failure must have lasted; 1m by default, 0s for files without --at',
    ],
    ['--workloads-only', 'leave out nodes, DNS, webhooks and the objects of other operators'],
    ['--no-logs', 'do not read the logs of containers'],
  ],
  run: async (asked) => (await import('../scan/run.ts')).runScan(asked),
};
