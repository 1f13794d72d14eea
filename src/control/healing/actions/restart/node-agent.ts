// SPDX-License-Identifier: Apache-2.0
/** A workload with one pod on each node has no other pod that takes over on that node. Pure. */
import { isOnEachNode } from '../../../../base/domain/workload-kinds.ts';
import type { Precondition } from '../../execute/action.ts';
import { serves, unavailable } from '../../execute/shared/rollout/progress.ts';

export const withinMaxUnavailable: Precondition = {
  title: 'For a DaemonSet: do no more nodes lack a Ready pod than `maxUnavailable` allows?',
  reason: 'MinHealthy',
  objection: ({ workload, target, peers }) => {
    const { ref, desiredReplicas, readyReplicas } = workload;
    if (!isOnEachNode(ref.kind) || !target.ready) return null;
    const [missing, allowed] = [
      // Only the status leaves out the pods on nodes that were tainted later.
      desiredReplicas - Math.min(readyReplicas, peers.filter(serves).length) + 1,
      unavailable(workload, null),
    ];
    return missing > allowed
      ? `${ref.kind} ${ref.namespace}/${ref.name} would have no Ready pod on ${missing} of its nodes, and its \`maxUnavailable\` is ${allowed}: wait for its other pods, or raise that value`
      : null;
  },
};
