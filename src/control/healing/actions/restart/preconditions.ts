// SPDX-License-Identifier: Apache-2.0

import { isHealable, typeOf } from '../../../../base/domain/workload-kinds.ts';
import type { Precondition } from '../../execute/action.ts';
import { dataPreconditions } from '../../execute/shared/data-safety.ts';
import { exceededBudget } from './deadlock.ts';
import { withinMaxUnavailable } from './node-agent.ts';
import { blockingBudget, type RestartParams, surgeBlocker } from './order.ts';
import { blockingRollout } from './rollout.ts';
import { stillUnready } from './unready.ts';

export const supportedOwner: Precondition = {
  title:
    'Is the pod owned by a Deployment, StatefulSet, DaemonSet or Argo Rollout, which replaces it from the same template?',
  reason: 'UnsupportedOwner',
  objection: ({ target, workload: { ref } }) => {
    if (target.isStatic) {
      return `pod ${target.namespace}/${target.name} is a static pod: the kubelet owns it, and an eviction removes only its mirror pod`;
    }
    if (isHealable(ref.kind) && ref.apiVersion === typeOf(ref.kind).apiVersion) return null;
    return `${ref.kind} ${ref.namespace}/${ref.name} (${ref.apiVersion}) is not a Deployment, StatefulSet, DaemonSet or Argo Rollout: the operator does not know how it replaces a pod`;
  },
};

/** What must hold before a pod is replaced. */
export const preconditions: readonly Precondition<RestartParams>[] = [
  supportedOwner,
  stillUnready,
  ...dataPreconditions(({ target }) => [target]),
  {
    // An eviction now would interfere with a change in progress.
    title: 'Is the workload free of a rollout in progress?',
    reason: 'TargetBusy',
    objection: blockingRollout,
  },
  withinMaxUnavailable,
  {
    title: 'Do the PodDisruptionBudgets allow the eviction once the replacement is Ready?',
    reason: 'PDBBlocked',
    objection: blockingBudget,
  },
  {
    // A dry run counts each eviction by itself.
    title: 'For a call cycle: do the PodDisruptionBudgets allow all its evictions at once?',
    reason: 'PDBBlocked',
    objection: (facts) => (facts.together?.length ? exceededBudget(facts) : null),
  },
  {
    // The pod's related objects may have changed since the order was chosen.
    title: 'If the order is ReplacementFirst, can the replacement still start first?',
    reason: 'TargetChanged',
    objection: (facts) => (facts.params.order === 'ReplacementFirst' ? surgeBlocker(facts) : null),
  },
];
