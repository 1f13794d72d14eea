// SPDX-License-Identifier: Apache-2.0
import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import { hasOrdinals } from '../../base/domain/cluster/workload-kinds.ts';
import { at } from './raw-json.ts';

const podsIn = (text: string, whole: number): number =>
  text.endsWith('%') ? (whole * Number.parseFloat(text)) / 100 : Number(text);

/** How many replicas the update strategy allows to be unavailable. */
export const unavailable = (
  { ref, rollout, update, desiredReplicas }: WorkloadFacts,
  raw: unknown,
): number => {
  if (update.maxUnavailable !== undefined)
    return Math.ceil(podsIn(update.maxUnavailable, desiredReplicas));
  if (hasOrdinals(ref.kind)) {
    if (at(raw, 'spec', 'updateStrategy', 'type') === 'Recreate') return desiredReplicas;
    return Math.ceil(
      podsIn(
        String(at(raw, 'spec', 'updateStrategy', 'rollingUpdate', 'maxUnavailable') ?? 1),
        desiredReplicas,
      ),
    );
  }
  if (rollout === null || rollout.strategy === 'BlueGreen') return 0;
  if (rollout.strategy === 'Recreate') return desiredReplicas;
  const least = podsIn(rollout.maxSurge, desiredReplicas) === 0 ? 1 : 0;
  return Math.max(least, Math.floor(podsIn(rollout.maxUnavailable, desiredReplicas)));
};
