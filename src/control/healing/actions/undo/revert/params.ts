// SPDX-License-Identifier: Apache-2.0
/** The options of a `revert` step in a HealingPolicy. */

import { z } from 'zod';
import { durationFrom } from '../../../../../api/scalars.ts';
import { SUSPEND_FOR } from '../../../execute/shared/suspend.ts';
import { afterHook } from '../data/hooks.ts';

/** Longer than the kubelet takes to update a mounted ConfigMap, and a detector to notice the result. */
export const HEALTHY_FOR = '3m';

/** Schema of `revert` in a step. */
export const revertParams = z
  .object({
    healthyFor: durationFrom('1s', '1h')
      .optional()
      .describe(
        `How long a workload must be healthy with a version of an object before a revert may return to it. Defaults to ${HEALTHY_FOR}.`,
      ),
    fewReplicas: z
      .enum(['RequireApproval', 'Refuse'])
      .optional()
      .describe('No effect. A revert asks if a failing workload has to stop a pod first.'),
    afterHook,
    workers: z
      .enum(['RequireApproval', 'Refuse'])
      .optional()
      .describe('No effect. A revert asks if a worker has to stop its pods first.'),
    restartPods: z
      .boolean()
      .optional()
      .describe(
        'Restarts the workload if one of its containers has started with the changed ConfigMap. Defaults to true.',
      ),
    automatic: z
      .boolean()
      .optional()
      .describe('No effect. A revert asks unless its step waives `UndoesDeploy`.'),
    git: z
      .enum(['Advise', 'Override', 'Suspend'])
      .optional()
      .describe(
        'What to do when Argo CD or Flux has made the change. Advise (the default): report the commit to revert. Override: revert anyway, which lasts until the next sync. Suspend: suspend reconciliation, revert, and resume when Git has a fix. Without a listed repository only a plain revert is recognized.',
      ),
    suspendFor: durationFrom('1s')
      .optional()
      .describe(
        `With \`git: Suspend\`: the Incident is escalated if Git still has the bad values after this long. Reconciliation stays suspended. Defaults to ${SUSPEND_FOR}.`,
      ),
    requireRecognizableFix: z
      .boolean()
      .optional()
      .describe('No effect. The condition `FixRecognizable` warns of an unlisted repository.'),
    pullRequest: z
      .boolean()
      .optional()
      .describe(
        'Opens a pull request that reverts the commits of the deploy, if the administrator has listed its repository for this namespace. Defaults to false.',
      ),
  })
  .describe(
    'Undoes a deploy, the change of a ConfigMap or Service, a scaling to zero or the recreation of a workload, after approval unless the step waives that. It does nothing without the chart value `revert.enabled`.',
  );

export type RevertParams = z.output<typeof revertParams>;
