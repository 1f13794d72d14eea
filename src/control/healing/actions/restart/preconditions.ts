// SPDX-License-Identifier: Apache-2.0

import type { Precondition } from '../../execute/action.ts';
import { noFailedImage } from '../../execute/images/known.ts';
import { jobPreconditions } from '../../execute/shared/data-jobs.ts';
import { dataPreconditions } from '../../execute/shared/data-safety.ts';
import { verifiesRaisedMemory } from '../../execute/shared/raised-memory.ts';
import { isNamedPod, noOtherMemberOut } from '../../execute/shared/replacement/choice.ts';
import {
  blockingBudget,
  supportedOwner,
  withinMaxUnavailable,
} from '../../execute/shared/replacement/preconditions.ts';
import { surgeBlocker } from '../../execute/shared/replacement/surge.ts';
import { exceededBudget } from './deadlock.ts';
import { rolloutObjection } from './exceptions.ts';
import type { RestartParams } from './order.ts';
import { notBusy, stillUnready } from './unready.ts';

/** What must hold before a pod is replaced. */
export const preconditions: readonly Precondition<RestartParams>[] = [
  supportedOwner,
  noFailedImage,
  stillUnready,
  isNamedPod(),
  notBusy,
  {
    title: 'For a leak: has the verification of a raised memory limit ended?',
    reason: 'TargetBusy',
    objection: ({ evidence, history, target }) =>
      evidence?.detector === 'MemoryLeak' && history.some(verifiesRaisedMemory)
        ? `pod ${target.name} is not restarted while a raised memory limit is being verified, because its replacement may get the old limit`
        : null,
  },
  ...dataPreconditions(({ target }) => [target]),
  {
    // An eviction now would interfere with a change in progress.
    title:
      'Is the workload free of a rollout in progress, unless a pod leaks and the rollout is stuck or may end after the OOM kill?',
    reason: 'TargetBusy',
    objection: rolloutObjection,
  },
  withinMaxUnavailable,
  noOtherMemberOut,
  ...jobPreconditions,
  {
    title: 'Do the PodDisruptionBudgets allow the eviction once the replacement is Ready?',
    reason: 'PDBBlocked',
    objection: blockingBudget,
  },
  {
    // The dry run tests each eviction by itself, so it would pass a budget that allows only one of them.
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
