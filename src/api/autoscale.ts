// SPDX-License-Identifier: Apache-2.0
/** The action `autoscale` of a policy. It needs no trigger: it is in force all day. */
import { z } from 'zod';
import { atomicList, ruled } from './rule.ts';
import { durationFrom, percentageSchema } from './scalars.ts';

const replicas = z.int32().min(1).max(10_000).optional();

const paceSchema = z.object({
  stabilizationWindowSeconds: z
    .int32()
    .min(0)
    .max(3_600)
    .optional()
    .describe('How long the need must have lasted. Left out: 0 up, 600 down.'),
  selectPolicy: z
    .enum(['Max', 'Min', 'Disabled'])
    .optional()
    .describe('Takes the policy that allows most, or least, or allows no change. Left out: Max.'),
  policies: atomicList(
    z.object({
      type: z.enum(['Pods', 'Percent']).describe('What `value` counts.'),
      value: z.int32().min(1).describe('Greatest change within the period.'),
      periodSeconds: z.int32().min(1).max(1_800).describe('Length of the period.'),
    }),
    { min: 1, max: 8 },
  )
    .optional()
    .describe('Greatest changes. Left out: 4 pods or 100 % in 15 s.'),
});

const sloSchema = z.object({
  latency: durationFrom('1ms', '10m').describe('Time within which requests are answered.'),
  percentile: z
    .number()
    .min(50)
    .max(99.99)
    .optional()
    .describe('Per cent of the requests that keep `latency`. Left out: 95.'),
  errorRate: percentageSchema
    .optional()
    .describe('No replica goes while a larger share of the requests fails. Left out: 5%.'),
  concurrency: z
    .number()
    .min(1)
    .max(10_000)
    .describe(
      'Requests that one pod works on at once before the next has to wait: its workers, threads or connections.',
    ),
});

const params = ruled(
  z.object({
    slo: sloSchema.describe('What users are promised, and what one pod can do.'),
    minReplicas: replicas.describe(
      'Fewest replicas. Left out: the minimum of the HPA or ScaledObject, which holds in any case; without one, the replicas that the workload had.',
    ),
    maxReplicas: replicas.describe(
      'Most replicas that are asked for. The maximum of the HPA or ScaledObject holds too; without one this must be set.',
    ),
    startup: durationFrom('1s', '15m')
      .optional()
      .describe(
        'From the creation of a pod until it is Ready: so far the forecast looks ahead. Left out: as long as its pods took.',
      ),
    expiry: durationFrom('30s', '1h')
      .optional()
      .describe('A floor that is not renewed for so long is given back. Left out: 5m.'),
    behavior: z
      .object({
        scaleUp: paceSchema.optional().describe('When replicas are added.'),
        scaleDown: paceSchema.optional().describe('When replicas go.'),
      })
      .optional()
      .describe('How fast replicas may change, as in a HorizontalPodAutoscaler.'),
  }),
  {
    cel: '!has(self.minReplicas) || !has(self.maxReplicas) || self.minReplicas <= self.maxReplicas',
    holds: ({ minReplicas = 1, maxReplicas = Number.POSITIVE_INFINITY }) =>
      minReplicas <= maxReplicas,
    message: '`minReplicas` must not be above `maxReplicas`: swap them',
  },
).describe(
  'Holds as many replicas ready as the requests to come will need, through whoever owns the replicas. Needs no trigger.',
);

/** The action as policies can name it. */
export const autoscale = { id: 'autoscale', params } as const;

/** What a policy says in `autoscale`. */
export type Autoscale = z.output<typeof params>;

/** The step of a policy that scales. */
export interface ScalingStep {
  readonly name: string;
  readonly params: Autoscale;
}

/** Finds the step that scales among those of a policy; `null`: there is none that this version can read. */
export const scalingStepOf = (
  steps: readonly { readonly name: string; readonly [field: string]: unknown }[],
): ScalingStep | null => {
  const step = steps.find((each) => each[autoscale.id] !== undefined);
  if (step === undefined) return null;
  const { data } = params.safeParse(step[autoscale.id]);
  return data === undefined ? null : { name: step.name, params: data };
};
