// SPDX-License-Identifier: Apache-2.0
/**
 * Reports an abandoned write to a pod template. Other actions need no such report: a resize is one write and ends with its pod,
 * and a pod that a restart released from its ReplicaSet has an annotation from which it can be recovered.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { Unfinished } from '../../../base/domain/actions/unfinished.ts';
import { hasOrdinals } from '../../../base/domain/cluster/workload-kinds.ts';

/** Describes the remaining writes of a rollback; `null` if there are none, or if it has changed nothing. */
export const unfinishedAction = ({ metadata, spec, status }: HealingAction): Unfinished | null => {
  const isUnderWay = status?.phase === 'Executing' || status?.phase === 'Settling';
  const revert = spec.intents.findIndex(({ verb }) => verb === 'revert' || verb === 'raiseLimit');
  const done = status?.doneAt?.length ?? 0;
  const isSent = done > revert || (done === revert && status?.phase === 'Executing');
  if (!isUnderWay || revert < 0 || (revert > 0 && !isSent)) return null;
  const { namespace } = metadata;
  const { kind, name } = spec.workload;
  const left = spec.intents.slice(Math.max(revert + 1, done));
  const hasConflict = left.some(({ verb }) => verb === 'handBack');
  const canStall = hasOrdinals(kind);
  const canPause = left.some(({ verb }) => verb === 'promote');
  if (!hasConflict && !canStall && !canPause) return null;
  const consequences = [
    ...(canStall
      ? ['it waits indefinitely for any pod of the bad revision that is not Ready']
      : []),
    ...(canPause ? ['it waits at each pause of its strategy'] : []),
    ...(hasConflict
      ? ['its next server-side apply or Helm 4 upgrade needs --force-conflicts']
      : []),
  ];
  return {
    problem: `the ${spec.raisedLimit ? 'change of the template' : 'rollback'} of ${kind} ${namespace}/${name} (HealingAction ${metadata.name}) is unfinished: ${consequences.join(', and ')}`,
    commands: [
      ...left
        .filter(({ verb }) => verb === 'evict')
        .map(({ path }) => `kubectl delete pod ${path.split('/').at(-2)} -n ${namespace}`),
      canPause
        ? `kubectl argo rollouts promote --full ${name} -n ${namespace}`
        : `kubectl rollout status ${kind.toLowerCase()}/${name} -n ${namespace}`,
    ],
  };
};
