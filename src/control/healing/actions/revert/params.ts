// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { durationFrom } from '../../../../api/scalars.ts';
import { AUTO_REVERT } from '../../../../base/domain/marks.ts';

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
    singleReplica: z
      .enum(['RequireApproval', 'Refuse'])
      .optional()
      .describe(
        'What to do while requests fail, if a workload with one replica must stop its pod before the restored one starts, as a StatefulSet does. RequireApproval: it asks, whatever `minHealthy` says. Defaults to Refuse.',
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
        `In mode Auto, needs no approval for a ConfigMap with the annotation \`${AUTO_REVERT}: "true"\` that only one Deployment reads, whose new pods crash beside Ready old ones. Defaults to false.`,
      ),
  })
  .describe(
    'Undoes a deploy, the change of a ConfigMap or Service, a scaling to zero or the recreation of a workload, after approval. It does nothing without the chart value `revert.enabled`.',
  );

export type RevertParams = z.output<typeof revertParams>;
