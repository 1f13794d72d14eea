// SPDX-License-Identifier: Apache-2.0

import { REVISION_LABEL } from '../../../../base/domain/healing.ts';
import { isOnEachNode } from '../../../../base/domain/workload-kinds.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import type { ActionFacts } from '../../execute/action.ts';

/**
 * Describes the rollout that an eviction would interfere with; `null` if there is none. A rollout that a user
 * holds back on purpose does not count as in progress, however long it stays so.
 */
export const blockingRollout = ({
  target,
  workload,
}: Pick<ActionFacts, 'target' | 'workload'>): string | null => {
  const { ref, generation, observedGeneration, update } = workload;
  const name = `${ref.kind} ${ref.namespace}/${ref.name}`;
  // Comparisons are written so that NaN is refused.
  if (!(observedGeneration >= generation)) {
    return `the controller of ${name} has not seen generation ${generation} yet (observed ${observedGeneration})`;
  }
  // Also while it is paused: a restart would hide the fault from its analysis, or be blamed on the canary.
  if (workload.argo && (workload.argo.isUpdating || target.templateHash !== update.revision))
    return `${name} is in the middle of an update: no pod is replaced until it is promoted or aborted`;
  switch (update.mode) {
    case 'Paused':
      // Each of its ReplicaSets still replaces a pod from its own template.
      return null;
    case 'OnDelete':
      return target.labels[REVISION_LABEL] === update.revision ||
        (isOnEachNode(ref.kind) && workload.updatedReplicas >= workload.desiredReplicas)
        ? null
        : `${name} has \`updateStrategy: OnDelete\` and a newer template, which a restart would apply to pod ${target.name}: delete the pod when you are ready for that update, which also frees the leaked memory`;
    case 'Rolling': {
      const { desiredReplicas, presentReplicas, updatedReplicas } = workload;
      const wanted = update.isAborted ? 0 : Math.max(0, desiredReplicas - update.partition);
      if (!(updatedReplicas >= wanted)) {
        return `${name} is in the middle of a rollout: ${updatedReplicas} of ${wanted} replicas are of the newest revision; no pod is replaced until it is finished or undone`;
      }
      return presentReplicas <= desiredReplicas
        ? null
        : `${name} is in the middle of a rollout or a scale-down: it has ${presentReplicas} of ${desiredReplicas} replicas`;
    }
  }
};

/** Earlier versions never restarted these pods, so `Auto` alone is no consent. */
export const argoNotAllowed = ({ workload, policyParams }: ActionFacts): string | null =>
  workload.argo === undefined || at(policyParams, 'argoRollouts') === 'Allow'
    ? null
    : `${workload.ref.name} is an Argo Rollout, and the step does not set \`restart.argoRollouts: Allow\``;
