// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import type { Invariant } from '../invariant.ts';
import { evaluateSpread } from '../spread.ts';

const params = z.object({}).describe('The ready replicas are not all on one node.');

/** The loss of one node leaves a ready replica. */
export const noSingleNode: Invariant<'NoSingleNode', z.output<typeof params>> = {
  id: 'NoSingleNode',
  params,
  needs: ['nodes'],
  evaluate: (_, state, { nodes }, budget) =>
    evaluateSpread(state, nodes, { of: ({ name }) => name, word: 'node' }, budget),
};
