// SPDX-License-Identifier: Apache-2.0
/** The action `autoscale` of a policy. It needs no trigger: it is in force all day. */
import { z } from 'zod';
import type { AddReplicas } from './add-replicas.ts';
import { atomicList, ruled } from './rule.ts';
import { durationFrom, percentageSchema } from './scalars.ts';

const replicas = z.int32().min(1).max(10_000).optional();

const paceSchema = z.object({
  stabilizationWindowSeconds: z
    .int32()
    .min(0)
    .max(3_600)
    .optional()
    .describe(
      'How long the recommendation must last before it is applied. Defaults to 0 when scaling up and 600 when scaling down, or 300 while the cost limit applies.',
    ),
  selectPolicy: z
    .enum(['Max', 'Min', 'Disabled'])
    .optional()
    .describe(
      'Max picks the policy that allows the largest change, Min the smallest, Disabled allows none. Defaults to Max.',
    ),
  policies: atomicList(
    z.object({
      type: z.enum(['Pods', 'Percent']).describe('What `value` counts.'),
      value: z.int32().min(1).describe('Maximum change within the period.'),
      periodSeconds: z.int32().min(1).max(1_800).describe('Length of the period.'),
    }),
    { min: 1, max: 8 },
  )
    .optional()
    .describe('Scaling rate limits. Defaults to 4 pods or 100% in 15s.'),
});

const sloSchema = z.object({
  latency: durationFrom('1ms', '10m').describe('Target response time.'),
  percentile: z
    .number()
    .min(50)
    .max(99.99)
    .optional()
    .describe('Percentage of requests that must meet `latency`. Defaults to 95.'),
  errorRate: percentageSchema
    .optional()
    .describe('Scale-down is blocked while the error rate is above this. Defaults to 5%.'),
  concurrency: z
    .number()
    .min(1)
    .max(10_000)
    .describe(
      'Requests that one pod handles concurrently before others queue: its workers, threads or connections.',
    ),
});

const params = ruled(
  z.object({
    slo: sloSchema.describe('The service level objective, and the capacity of one pod.'),
    minReplicas: replicas.describe(
      'Minimum number of replicas. Defaults to the minimum of the HPA or ScaledObject, which always applies; without one, to the replicas that the workload had.',
    ),
    maxReplicas: replicas.describe(
      'Maximum number of replicas. The maximum of the HPA or ScaledObject also applies; without one, this field is required.',
    ),
    startup: durationFrom('1s', '15m')
      .optional()
      .describe(
        'Time from pod creation to Ready, which is how far the forecast looks ahead. Defaults to the startup time observed for the workload.',
      ),
    expiry: durationFrom('30s', '1h')
      .optional()
      .describe(
        'A raised minimum that is not renewed for this long is restored to its original value. Defaults to 5m.',
      ),
    surge: z
      .boolean()
      .optional()
      .describe(
        'Adds pods at once while requests queue because more arrive, and removes them when the queue is gone. They have a cost limit of their own, and are exempt from the defaults of `behavior`, but not from what you set there. Also shortens the default scale-down window once a queue has been seen, and adds no pods while a dependency is slow. Defaults to false.',
      ),
    surgeCostLimit: z
      .boolean()
      .optional()
      .describe(
        'With `surge`, makes surges smaller, or leaves them out, to stay near 1.4 times the pod-hours of an HPA at 70 %. Defaults to true.',
      ),
    behavior: z
      .object({
        scaleUp: paceSchema.optional().describe('Rules for scaling up.'),
        scaleDown: paceSchema.optional().describe('Rules for scaling down.'),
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
  {
    cel: '!has(self.surgeCostLimit) || has(self.surge)',
    holds: ({ surge, surgeCostLimit }) => surgeCostLimit === undefined || surge !== undefined,
    message: '`surgeCostLimit` limits only surges: add `surge: true`, or remove it',
  },
).describe(
  'Scales the workload ahead of forecast demand, through its HPA or ScaledObject if it has one. Needs no trigger.',
);

/** The action as policies can name it. */
export const autoscale = { id: 'autoscale', params } as const;

/** What a policy says in `autoscale`. */
export type Autoscale = z.output<typeof params>;

/** The step of a policy that scales. */
export interface ScalingStep {
  readonly name: string;
  readonly params: Autoscale;
  /** Set for `addReplicas`, which follows these triggers instead of the demand. */
  readonly rule?: AddReplicas & { readonly triggers: readonly string[] };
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
