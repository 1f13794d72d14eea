// SPDX-License-Identifier: Apache-2.0
/** The options of a `rollback` step in a HealingPolicy. */

import { z } from 'zod';
import { durationFrom } from '../../../../../api/scalars.ts';
import { timingParams } from '../../../diagnose/release/timing.ts';
import { criticalDaemonSets } from '../../../execute/shared/node-at-risk.ts';
import { SUSPEND_FOR } from '../../../execute/shared/suspend.ts';
import { afterHook } from '../data/hooks.ts';

/** Schema of `rollback` in a step. */
export const rollbackParams = z
  .object({
    ...timingParams.shape,
    git: z
      .enum(['Advise', 'Override', 'Suspend'])
      .optional()
      .describe(
        'What to do when Argo CD or Flux owns the template. Advise (the default): report what to revert. Override: roll back anyway, which lasts until the next sync. Suspend: suspend reconciliation, roll back, and resume when Git changes the pod template or its configuration. Without a listed repository only a plain revert is recognized.',
      ),
    suspendFor: durationFrom('1s')
      .optional()
      .describe(
        `With \`git: Suspend\`: the Incident is escalated if Git still holds the bad template after this long. Reconciliation stays suspended. Defaults to ${SUSPEND_FOR}.`,
      ),
    requireRecognizableFix: z
      .boolean()
      .optional()
      .describe('No effect. The condition `FixRecognizable` warns of an unlisted repository.'),
    unreadConfigMaps: z
      .enum(['RequireApproval', 'Allow'])
      .optional()
      .describe(
        'What mode Auto does if a ConfigMap of the workload could not be read since the failure began, so that an edit of it may be the cause. RequireApproval (the default): it asks first.',
      ),
    afterMigration: z
      .enum(['Refuse', 'Allow'])
      .optional()
      .describe(
        'What to do if the new image may have migrated data: on the volume claim of a pod or, once new pods have taken over, in a Job or an init container. Refuse (the default): there is no rollback; after a mere hook, or a migration in the log of a new pod, it asks. Allow: none of these counts.',
      ),
    afterHook,
    criticalDaemonSets,
    argoRollouts: z
      .enum(['RequireApproval', 'Allow'])
      .optional()
      .describe(
        'What mode Auto does with an Argo Rollout whose bad update is already promoted. RequireApproval (the default): the rollback waits for approval. Allow: it is rolled back like a Deployment. With either value, an abort asks while the analysis of the Rollout runs.',
      ),
    pullRequest: z
      .boolean()
      .optional()
      .describe(
        'Opens a pull request that reverts the release, if the administrator has listed its repository for this namespace. Defaults to false.',
      ),
  })
  .describe(
    'Returns to the template before a rollout that is the cause; aborts an update of an Argo Rollout that is in progress. In Approve and Auto it needs the chart value `rbac.rollback`.',
  );

export type RollbackParams = z.output<typeof rollbackParams>;
