// SPDX-License-Identifier: Apache-2.0
import { z } from 'zod';
import { atomicList } from './rule.ts';
import { timeSchema } from './scalars.ts';

/** How often the model endpoint is called for one Incident. */
export const MAX_MODEL_CALLS = 3;

const MODEL_RESULTS = [
  'Proposed',
  'InvalidAnswer',
  'TimedOut',
  'RateLimited',
  'Refused',
  'Unreachable',
  'Error',
] as const;
export type ModelResult = (typeof MODEL_RESULTS)[number];

const modelCallSchema = z.object({
  time: timeSchema.describe('When the call began.'),
  reason: z.enum(['FixFailed', 'NoFix', 'CauseNotConfirmed']).describe('Why it was made.'),
  evidence: z.string().max(64).describe('Digest of the evidence. Only another one gets a call.'),
  result: z
    .enum(MODEL_RESULTS)
    .optional()
    .describe(
      "Proposed: the answer is a HealingProposal. Otherwise the operator's log says more. Unset while the call lasts, or if the leader changed meanwhile.",
    ),
});

export type ModelCall = z.output<typeof modelCallSchema>;

export const modelCallsSchema = atomicList(modelCallSchema, { max: MAX_MODEL_CALLS }).describe(
  "The calls to the operator's model endpoint, each recorded before it is made.",
);
