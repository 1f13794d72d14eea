// SPDX-License-Identifier: Apache-2.0
import { DEFAULT_PLACE, DEFAULT_SINCE } from '../defaults.ts';
import type { Subcommand } from '../subcommand.ts';

/** Lists who did what to a workload. */
export const why: Subcommand = {
  name: 'why',
  args: '<workload> [name]',
  summary: 'Show who scaled or restarted a workload, what was refused, and why',
  examples: [
    ['Show what happened to web', 'why web -n shop'],
    ['Look back three days', 'why statefulset/db --since 3d'],
    ['Start from a pod of the workload', 'why pod/web-5d9c7b6f4-x2x1z'],
  ],
  more: `Lists changes by Homeostat, HPA, KEDA, VPA, the kubelet and rollouts, newest first. The sources are the objects in the cluster
and the operator's history of Events, which Kubernetes deletes after an hour.`,
  options: [
    ['--since <duration>', `how far back to look (default: ${DEFAULT_SINCE})`],
    [
      '--operator <place>',
      `namespace of the operator, or the URL of its query port (default: ${DEFAULT_PLACE})`,
    ],
  ],
  run: async (asked) => (await import('../why/run.ts')).runWhy(asked),
  complete: async (asked) => (await import('../workload.ts')).workloadNames(await asked.cluster()),
};
