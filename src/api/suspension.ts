// SPDX-License-Identifier: Apache-2.0
/** The part of a HealingAction about reconciliation by Argo CD or Flux that a rollback suspends. */
import { z } from 'zod';
import { namesOf } from '../base/domain/reasons/actions.ts';
import { RESUME_REASONS } from '../base/domain/reasons/status.ts';
import { durationSchema, objectNameSchema, uidSchema } from './scalars.ts';

/** Schema of `HealingAction.spec.suspension`. */
export const suspensionSchema = z
  .object({
    object: z
      .object({
        kind: z
          .enum(['Application', 'Deployment', 'StatefulSet'])
          .describe('Application for Argo CD; the kind of the workload for Flux.'),
        namespace: objectNameSchema.describe('Namespace of the object.'),
        name: objectNameSchema.describe('Name of the object.'),
        uid: uidSchema.describe('UID of the object.'),
      })
      .describe('The object whose reconciliation is suspended.'),
    label: z.string().max(317).optional().describe('Flux: the label that is set to `disabled`.'),
    previous: z
      .string()
      .max(4096)
      .optional()
      .describe(
        "What resuming restores: the label's previous value, or the Application's automated sync settings as JSON text.",
      ),
    badTemplate: z.string().max(63).describe('Hash of the pod template that is rolled back.'),
    escalateAfter: durationSchema.describe('How long to wait for Git before escalating.'),
  })
  .describe(
    'Reconciliation that is suspended for the rollback, until Git no longer has the bad template.',
  );

/** `HealingAction.spec.suspension`. */
export type Suspension = z.output<typeof suspensionSchema>;

/** Schema of `HealingAction.status.suspension`. */
export const suspensionStatusSchema = z
  .object({
    state: z
      .enum(['Suspended', 'Overdue', 'Resuming', 'Resumed'])
      .describe(
        'Overdue: still suspended after `escalateAfter`. Resuming: recorded before the request that resumes is sent.',
      ),
    reason: z.enum(namesOf(RESUME_REASONS)).optional().describe('Why the suspension ends.'),
    message: z.string().max(2048).describe('Human-readable explanation.'),
    error: z
      .string()
      .max(2048)
      .optional()
      .describe('Why resuming has failed, and what to do. It is retried.'),
  })
  .describe('The state of `spec.suspension`, which outlasts the final phase of the action.');

/** `HealingAction.status.suspension`. */
export type SuspensionStatus = z.output<typeof suspensionStatusSchema>;
