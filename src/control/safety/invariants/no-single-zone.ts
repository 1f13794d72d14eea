// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import type { Invariant } from '../invariant.ts';
import { evaluateSpread } from '../spread.ts';

/** The label that names the zone of a node. */
export const ZONE = 'topology.kubernetes.io/zone';

const params = z
  .object({})
  .describe(`The ready replicas are not all in one zone, by the label ${ZONE} of their nodes.`);

/** The loss of one zone leaves a ready replica. */
export const noSingleZone: Invariant<'NoSingleZone', z.output<typeof params>> = {
  id: 'NoSingleZone',
  params,
  needs: ['nodes'],
  evaluate: (_, state, { nodes }, budget) =>
    evaluateSpread(
      state,
      nodes,
      { of: ({ labels }) => labels[ZONE] ?? null, word: 'zone' },
      budget,
    ),
};
