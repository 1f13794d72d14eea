// SPDX-License-Identifier: Apache-2.0
/** The field `raiseLimit` of a policy's step. */
import { z } from 'zod';
import { RESOURCES } from '../../diagnose/limits/resources.ts';
import type { ActionFacts } from '../../execute/action.ts';

/** For each resource, the parameter that caps its limit, and that parameter's default. */
export const CEILINGS = {
  memory: { field: 'maxMemory', usual: '4Gi' },
  cpu: { field: 'maxCpu', usual: '4000m' },
} as const;

export const raiseLimitParams = z
  .object({
    resource: z
      .enum(['memory', 'cpu'])
      .optional()
      .describe(
        'Raises only this limit. By default, the one that the container has run into; in a rule, CPU if `maxCpu` is the only ceiling, and otherwise memory.',
      ),
    byPercent: z
      .int32()
      .min(10)
      .max(900)
      .optional()
      .describe(
        `How much the limit is raised, if the ceiling, quotas, LimitRanges and the node allow it. Defaults to ${RESOURCES.memory.percent} for memory and ${RESOURCES.cpu.percent} for CPU.`,
      ),
    maxMemory: z
      .string()
      .max(16)
      .regex(/^[0-9]+(\.[0-9]+)?[MG]i?$/, {
        error: 'must be an amount of memory such as 512Mi or 2Gi',
      })
      .optional()
      .describe(`Ceiling of a container's memory limit. Defaults to ${CEILINGS.memory.usual}.`),
    maxCpu: z
      .string()
      .max(16)
      .regex(/^[0-9]+(m|\.[0-9]+)?$/, { error: 'must be an amount of CPU such as 500m or "2"' })
      .optional()
      .describe(
        `Ceiling of a container's CPU limit, as a string. Defaults to ${CEILINGS.cpu.usual}.`,
      ),
    method: z
      .enum(['InPlace', 'Template'])
      .optional()
      .describe(
        'InPlace: resizes one pod, and the others if that helps. Template: changes the pod template, which needs the chart value `rbac.rollback`. By default InPlace, and Template where that cannot work.',
      ),
  })
  .describe(
    'Offers a higher memory limit after repeated OOM kills, or a higher CPU limit when throttling makes a workload slow. It waits for approval, except as a rule or with the waiver `RaisesMemory`.',
  );

export type Params = z.output<typeof raiseLimitParams>;
export type RaiseLimitFacts = ActionFacts<Params>;
