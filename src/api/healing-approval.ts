// SPDX-License-Identifier: Apache-2.0
/**
 * HealingApproval: what one person says to one request for approval. The right to create it is the right to
 * approve; who made it is proven by the admission policy of `admission-policy.ts`, and by nothing else.
 */

import { z } from 'zod';
import { writtenObjectsSchema } from './revert.ts';
import { immutable } from './rule.ts';
import {
  conditionsSchema,
  type ObjectMeta,
  objectNameSchema,
  observedGenerationSchema,
  uidSchema,
} from './scalars.ts';

const helmRunSchema = z
  .object({
    revision: z.int32().min(1).describe('The revision that was previewed.'),
    approval: objectNameSchema
      .optional()
      .describe('In a report: the HealingApproval that the plugin created before.'),
    outcome: z
      .enum(['Done', 'Failed', 'NotRun'])
      .optional()
      .describe('In a report: how `helm rollback` ended. NotRun withdraws that approval.'),
  })
  .describe(
    'Set by `kubectl homeostat approve` for a request with `spec.revert.helm`, which no other approval decides. The plugin then runs `helm`, and reports on that in a second HealingApproval.',
  );

/** `HealingApproval.spec.helm`. */
export type HelmRun = z.output<typeof helmRunSchema>;

/** Schema of `HealingApproval.spec`, immutable. */
export const healingApprovalSpecSchema = immutable(
  z.object({
    actionRef: z
      .object({
        name: objectNameSchema.describe('Name of the HealingAction, ReplicaHold or QuorumGroup.'),
        uid: uidSchema.describe(
          'UID of the object: the approval does not apply to a later object with the same name.',
        ),
      })
      .describe('The object to approve or reject, in the same namespace.'),
    request: z
      .string()
      .min(1)
      .max(63)
      .optional()
      .describe(
        'ID of the approval request: `status.approval.request` of a ReplicaHold or QuorumGroup, included in every command that Homeostat prints. If omitted, the pending request is decided, but a request that deletes data cannot be approved that way.',
      ),
    objects: writtenObjectsSchema()
      .optional()
      .describe(
        'To approve a revert: its `spec.revert.objects`; for a runbook, the creation of its Job. You must be allowed to write each of them yourself.',
      ),
    helm: helmRunSchema.optional(),
    decision: z
      .enum(['Approve', 'Reject'])
      .describe(
        'Approve: the action may run. Reject: the action ends, and approval is not requested again for this pod.',
      ),
    approver: z
      .string()
      .min(1)
      .max(253)
      .describe(
        'Your own user name, as shown by `kubectl auth whoami`. Any other name is rejected.',
      ),
    reason: z.string().max(1024).optional().describe('Human-readable explanation.'),
  }),
);

/** Schema of `HealingApproval.status`. */
export const healingApprovalStatusSchema = z.object({
  observedGeneration: observedGenerationSchema,
  conditions: conditionsSchema
    .optional()
    .describe('`Ready` if it was counted, `Stalled` if it was ignored.'),
  result: z
    .enum(['Counted', 'Ignored'])
    .describe(
      'Counted: this approval decided the action. Ignored: it did not, and `message` says why.',
    ),
  message: z.string().max(1024).optional().describe('Human-readable explanation.'),
});

/** `HealingApproval.status`. */
export type HealingApprovalStatus = z.output<typeof healingApprovalStatusSchema>;

/** A HealingApproval as read from the API server. */
export interface HealingApproval {
  readonly metadata: ObjectMeta;
  readonly spec: z.output<typeof healingApprovalSpecSchema>;
  readonly status?: HealingApprovalStatus;
}
