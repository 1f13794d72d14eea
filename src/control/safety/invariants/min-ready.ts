// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { countOrPercentSchema } from '../../../api/scalars.ts';
import { readyReplicasIn } from '../../../base/domain/actions/healing.ts';
import { healthyFloor } from '../healthy-floor.ts';
import type { Invariant } from '../invariant.ts';

const params = z
  .object({
    replicas: countOrPercentSchema.describe(
      'A count, or a percentage of the desired replicas, rounded up.',
    ),
  })
  .describe('At least this many replicas are Ready.');

/** Enough replicas serve. */
export const minReady: Invariant<'MinReady', z.output<typeof params>> = {
  id: 'MinReady',
  params,
  needs: [],
  isAlwaysTrue: ({ replicas }) => Number.parseFloat(String(replicas)) === 0,
  evaluate: ({ replicas }, state) => {
    const ready = readyReplicasIn(state);
    const floor = healthyFloor(replicas, state.desiredReplicas);
    return {
      verdict: ready >= floor ? 'True' : 'False',
      margin: ready - floor,
      values: `${ready} of ${state.desiredReplicas} replicas ready, at least ${floor} required`,
    };
  },
};
