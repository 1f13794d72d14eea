// SPDX-License-Identifier: Apache-2.0
/** The options of a `revert` step in a HealingPolicy. */

import { z } from 'zod';
import { durationFrom } from '../../../../api/scalars.ts';
import { AUTO_REVERT } from '../../../../base/domain/cluster/marks.ts';
import { afterHook } from '../../execute/shared/deploy/hooks.ts';
import { SUSPEND_FOR } from '../../execute/shared/suspend.ts';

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
      .describe(
        'What to do while requests fail or during an outage, if a workload with one or two replicas must stop a pod before the restored one starts, as a StatefulSet does. RequireApproval: it asks, whatever `minHealthy` says; under the default `minHealthy` also for more replicas, as with Recreate, if a tenth of the requests fail. Defaults to Refuse.',
      ),
    afterHook,
    workers: z
      .enum(['RequireApproval', 'Refuse'])
      .optional()
      .describe(
        'What to do if a worker must stop its pods before the restored ones start, as with Recreate. A worker got the same image or variable as the failing workload, or has a queue that does not drain, and serves no requests. RequireApproval: it asks, unless you have changed `minHealthy`. Defaults to Refuse.',
      ),
    restartPods: z
      .boolean()
      .optional()
      .describe(
        'Restarts the workload if one of its containers has started with the changed ConfigMap. Defaults to true.',
      ),
    automatic: z
      .boolean()
      .optional()
      .describe(
        `In mode Auto, needs no approval for a ConfigMap with the annotation \`${AUTO_REVERT}: "true"\` that only one Deployment reads, whose new pods crash beside Ready old ones. It still asks for the address of a store, a key, an access control, a setting named for maintenance, or after a logged migration. Defaults to false.`,
      ),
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
      .describe(
        'With `git: Suspend`: refuses the revert where only a plain revert in Git would end the suspension, as without a listed repository. Defaults to false.',
      ),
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
