// SPDX-License-Identifier: Apache-2.0
/** The fields of a HealingAction that say why it asks for approval, and the field of a step that waives reasons. */
import { z } from 'zod';
import { WAIVABLE_REASONS } from '../base/domain/reasons/approval.ts';
import { atomicList, setOf } from './rule.ts';

export const MAX_CLAUSES = 32;

/** No enum, so that a stored reason stays readable when it is no longer used. */
const reasonsSchema = atomicList(z.string().max(63), { max: 64 });

export const waiveSchema = setOf(z.enum(WAIVABLE_REASONS), { max: 16 })
  .optional()
  .describe(
    'Reasons for which this step does not ask in mode Auto. It still asks if it has any other reason. See docs/reference/approval-reasons.md.',
  );

export const storedWaiveSchema = reasonsSchema.optional();

export const approvalCaseSchema = z
  .object({
    reasons: reasonsSchema.describe(
      'Why mode Auto asks too, by the names in docs/reference/approval-reasons.md.',
    ),
    waived: reasonsSchema
      .optional()
      .describe('The reasons that the step has waived, if the action runs without approval.'),
    effect: z.string().max(1024).optional().describe('What a trial or a rule will do.'),
    clauses: atomicList(
      z.object({
        text: z.string().max(1024).describe('One thing for the approver to weigh.'),
        isPlan: z.boolean().optional().describe('It says what will be done.'),
      }),
      { max: MAX_CLAUSES },
    ).describe('The parts of the text.'),
  })
  .describe('`approvalReason` as fields.');
