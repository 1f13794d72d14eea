// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { percentageSchema } from '../../../api/scalars.ts';
import type { Invariant } from '../invariant.ts';
import { evaluateRequests } from '../request-invariants.ts';

const params = z
  .object({
    rate: percentageSchema.describe('The highest allowed share of failed requests, such as 1%.'),
  })
  .describe(
    'The error rate of the requests that the workload served in the last five minutes is within this limit.',
  );

/** Limits the error rate of a workload's requests. */
export const maxErrorRate: Invariant<'MaxErrorRate', z.output<typeof params>> = {
  id: 'MaxErrorRate',
  params,
  needs: ['requests'],
  isAlwaysTrue: ({ rate }) => Number.parseFloat(rate) === 100,
  evaluate: ({ rate }, state, facts) =>
    evaluateRequests(state, facts, ({ requests, errors }) => {
      if (requests === 0) return { holds: true, values: 'no requests' };
      if (errors === null) {
        return { holds: null, values: `no telemetry reports which of ${requests} requests failed` };
      }
      const percent = (100 * errors) / requests;
      const count = `${Math.round(errors)} of ${Math.round(requests)} requests failed`;
      return {
        holds: percent <= Number.parseFloat(rate),
        values: `${count}, ${Number(percent.toPrecision(2))}%, at most ${rate} allowed`,
      };
    }),
};
