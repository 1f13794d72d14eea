// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { objectNameSchema, timeSchema } from './scalars.ts';

const remainingSchema = z.object({
  type: z
    .string()
    .max(63)
    .describe(
      'Responses: good responses are not back at their previous share. LoggedError: a workload still logs the error of the fault. KeptDeploy: it also still runs the suspected deploy.',
    ),
  workload: objectNameSchema.describe('Name of the workload.'),
  previousGoodPercent: z
    .int32()
    .min(0)
    .max(100)
    .optional()
    .describe('For Responses: the share of good responses before the fault.'),
  message: z.string().max(512).describe('What is still wrong.'),
  since: timeSchema.describe('When it was first seen.'),
});

export type RemainingHarm = z.output<typeof remainingSchema>;

/** Schema of `Incident.status.harm`. */
export const incidentHarmSchema = z
  .object({
    pods: z
      .object({
        workload: objectNameSchema.describe('Name of the workload.'),
        ready: z.int32().min(0).describe('Pods that are Ready and do not keep crashing.'),
        desired: z.int32().min(0).describe('Replicas that the workload asks for.'),
        downSince: timeSchema.optional().describe('When it last lost its last Ready pod.'),
        downUntil: timeSchema.optional().describe('When it had one again.'),
        earlierDownSeconds: z
          .int32()
          .min(0)
          .optional()
          .describe('For how long it had no Ready pod in this Incident before `downSince`.'),
      })
      .optional()
      .describe('The pods of the failing workload.'),
    contained: z
      .boolean()
      .optional()
      .describe('Only additional pods fail: all desired replicas still serve.'),
    remaining: remainingSchema
      .optional()
      .describe('Harm that goes on although the alarms have ended. It delays `recoveredAt`.'),
    recoveredAt: timeSchema
      .optional()
      .describe('When the symptoms were seen to have ended. A fix may still be being verified.'),
  })
  .describe('What the fault does to users. Set only if `spec.since` is.');

export type IncidentHarm = z.output<typeof incidentHarmSchema>;
