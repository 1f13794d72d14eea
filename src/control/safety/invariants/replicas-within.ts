// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { ruled } from '../../../api/rule.ts';
import type { Invariant } from '../invariant.ts';

const bound = z.int32().min(0).max(100_000).optional();

const params = ruled(
  z.object({
    min: bound.describe('Minimum number of replicas.'),
    max: bound.describe('Maximum number of replicas.'),
  }),
  {
    cel: 'has(self.min) || has(self.max)',
    holds: ({ min, max }) => min !== undefined || max !== undefined,
    message: 'must have `min`, `max` or both: without them every number is allowed',
  },
  {
    cel: '!has(self.min) || !has(self.max) || self.min <= self.max',
    holds: ({ min = 0, max = Number.POSITIVE_INFINITY }) => min <= max,
    message: '`min` must not be above `max`, or no number is allowed: swap them',
  },
).describe('The desired replicas of the workload, `spec.replicas`, are within these bounds.');

/** Bounds `spec.replicas` in both directions. */
export const replicasWithin: Invariant<'ReplicasWithin', z.output<typeof params>> = {
  id: 'ReplicasWithin',
  params,
  needs: [],
  isAlwaysTrue: ({ min = 0, max }) => min === 0 && max === undefined,
  evaluate: ({ min = 0, max = Number.POSITIVE_INFINITY }, { desiredReplicas }) => {
    const isWithin = desiredReplicas >= min && desiredReplicas <= max;
    const bounds = max === Number.POSITIVE_INFINITY ? `at least ${min}` : `${min} to ${max}`;
    return {
      verdict: isWithin ? 'True' : 'False',
      // How far outside: nearer is better.
      margin: Math.min(desiredReplicas - min, max - desiredReplicas),
      values: `\`spec.replicas\` is ${desiredReplicas}, ${bounds} required`,
    };
  },
};
