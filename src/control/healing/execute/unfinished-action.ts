// SPDX-License-Identifier: Apache-2.0
/**
 * Reports an abandoned write to a pod template. Other actions need no such report: a resize is one write and ends with its pod,
 * and a pod that a restart released from its ReplicaSet has an annotation from which it can be recovered.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { Unfinished } from '../../../base/domain/actions/unfinished.ts';
import { hasOrdinals } from '../../../base/domain/cluster/workload-kinds.ts';

/**
 * Describes what is left to do if a rollback, or a change of the template that raises a limit, is abandoned now.
 * Returns `null` for other actions, if the template is not changed yet, or if the workload gets on by itself.
 */
export const unfinishedAction = ({ metadata, spec, status }: HealingAction): Unfinished | null => {
  const isUnderWay = status?.phase === 'Executing' || status?.phase === 'Settling';
  const templateSeq = spec.intents.findIndex(
    ({ verb }) => verb === 'revert' || verb === 'raiseLimit',
  );
  if (!isUnderWay || templateSeq < 0) return null;
  const doneCount = status?.doneAt?.length ?? 0;
  // In Executing the next write may have arrived, so it counts as sent.
  const isTemplateSent =
    doneCount > templateSeq || (doneCount === templateSeq && status?.phase === 'Executing');
  // The earlier writes only prepare, so the workload is unchanged until the template is sent.
  if (templateSeq > 0 && !isTemplateSent) return null;
  const { namespace } = metadata;
  const { kind, name } = spec.workload;
  const unsent = spec.intents.slice(Math.max(templateSeq + 1, doneCount));
  const canPause = unsent.some(({ verb }) => verb === 'promote');
  const consequences: string[] = [];
  if (hasOrdinals(kind))
    consequences.push('it waits indefinitely for any pod of the bad revision that is not Ready');
  if (canPause) consequences.push('it waits at each pause of its strategy');
  if (unsent.some(({ verb }) => verb === 'handBack'))
    consequences.push('its next server-side apply or Helm 4 upgrade needs --force-conflicts');
  if (consequences.length === 0) return null;
  return {
    problem: `the ${spec.raisedLimit ? 'change of the template' : 'rollback'} of ${kind} ${namespace}/${name} (HealingAction ${metadata.name}) is unfinished: ${consequences.join(', and ')}`,
    commands: [
      ...unsent
        .filter(({ verb }) => verb === 'evict')
        // The path of an eviction ends in `pods/NAME/eviction`.
        .map(({ path }) => `kubectl delete pod ${path.split('/').at(-2)} -n ${namespace}`),
      canPause
        ? `kubectl argo rollouts promote --full ${name} -n ${namespace}`
        : `kubectl rollout status ${kind.toLowerCase()}/${name} -n ${namespace}`,
    ],
  };
};
