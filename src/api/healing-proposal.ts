// SPDX-License-Identifier: Apache-2.0
/**
 * HealingProposal: a model's answer to the case file of an Incident. It chooses one entry of the menu, and sets no
 * parameter. Who made it is proven by the admission policy, like the approver of a HealingApproval.
 */

import { z } from 'zod';
import { atomicList, immutable } from './rule.ts';
import { type ObjectMeta, objectNameSchema, sentence, timeSchema, uidSchema } from './scalars.ts';

export const PROPOSALS = {
  group: 'homeostat.dev',
  version: 'v1alpha1',
  resource: 'healingproposals',
  kind: 'HealingProposal',
  namespaced: true,
} as const;

export const PROPOSAL_LIMITS = {
  items: 12,
  sentence: 400,
  advice: 800,
  source: 128,
  object: 320,
  entry: 400,
  notes: 3,
} as const;
const MAX = PROPOSAL_LIMITS;

const claimFields = {
  proposer: z
    .string()
    .min(1)
    .max(253)
    .describe('Your own user name, as shown by `kubectl auth whoami`. Any other name is rejected.'),
  source: z
    .string()
    .min(1)
    .max(MAX.source)
    .describe('Name of the model, as the proposer gives it. It is not checked.'),
  cause: z
    .object({
      workload: z.string().max(MAX.object).describe('The workload at fault, as `Kind/name`.'),
      items: atomicList(
        z.object({
          number: z.int32().min(1).describe('Its number in the case file.'),
          kind: z.string().max(63).describe('Its section, such as Change or Log.'),
          object: z.string().max(MAX.object).describe('What it is about, as `Kind/name`.'),
        }),
        { max: MAX.items },
      ).describe('The items of the case file that the cause rests on, without their text.'),
    })
    .optional()
    .describe("The model's cause. Unset if it is not known. It never changes the diagnosis."),
  sentence: z
    .string()
    .min(1)
    .max(MAX.sentence)
    .describe("The model's explanation. It is shown as plain text, and as unconfirmed."),
  advice: z.string().max(MAX.advice).optional().describe("The model's advice for a user."),
};

export const healingProposalSpecSchema = immutable(
  z.object({
    incidentRef: z
      .object({
        name: objectNameSchema.describe('Name of the Incident.'),
        uid: uidSchema.describe('UID of the Incident.'),
      })
      .describe('The Incident of the case file, in the same namespace.'),
    basis: z
      .string()
      .max(63)
      .describe('The `basis` of the case file. The proposal is refused if that has changed.'),
    madeAt: timeSchema.describe('When the case file was made. It is stale after 15 minutes.'),
    entry: z.string().min(1).max(MAX.entry).describe('ID of the chosen entry of the menu.'),
    targetVersion: z
      .string()
      .max(320)
      .optional()
      .describe(
        'The `version` of that entry: the revision of its workload, or the UID of its pod.',
      ),
    ...claimFields,
  }),
);

export type HealingProposalSpec = z.output<typeof healingProposalSpecSchema>;

/** A proposal as `Incident.status.proposals` repeats it. */
export const modelNoteSchema = z.object({
  name: objectNameSchema.describe('Name of the HealingProposal.'),
  entry: z.string().max(MAX.entry).describe('ID of the chosen entry of the menu.'),
  action: objectNameSchema.optional().describe('Its HealingAction, once it is accepted.'),
  ...claimFields,
  proposer: z.string().max(253).describe('The user who created the HealingProposal.'),
  cause: z.string().max(MAX.object).optional().describe('The workload that the model blames.'),
});

/** `HealingAction.spec.proposal`. */
export const proposalRefSchema = modelNoteSchema
  .pick({ name: true, proposer: true })
  .describe(
    'Set if a model has chosen the action. It then always asks, and its proposer cannot approve it.',
  );

export type ModelNote = z.output<typeof modelNoteSchema>;

export const healingProposalStatusSchema = z.object({
  result: z
    .enum(['Waiting', 'Accepted', 'Noted', 'Refused'])
    .describe(
      'Waiting: another fix or request comes first, or a fact is missing. Accepted: `action` is its HealingAction. Noted: it chose `person` or `nothing`. Refused: see `reason`.',
    ),
  reason: z
    .string()
    .max(63)
    .optional()
    .describe('Why it is refused or waits, or why its HealingAction has ended.'),
  message: sentence('Human-readable explanation.').optional(),
  action: objectNameSchema.optional().describe('The HealingAction, once it is accepted.'),
  verdict: z
    .enum(['Effective', 'Ineffective', 'Inconclusive', 'Rejected', 'NotRun', 'Simulated'])
    .optional()
    .describe(
      'Set once the HealingAction has ended. Rejected: by an approver. NotRun: it expired, was blocked or was no longer needed.',
    ),
});

export type HealingProposalStatus = z.output<typeof healingProposalStatusSchema>;

/** A HealingProposal as read from the API server. */
export interface HealingProposal {
  readonly metadata: ObjectMeta;
  readonly spec: HealingProposalSpec;
  readonly status?: HealingProposalStatus;
}

/** Returns whether the status of a proposal will not change again. */
export const isSettled = ({ status }: Pick<HealingProposal, 'status'>): boolean =>
  status?.result === 'Refused' || status?.result === 'Noted' || status?.verdict !== undefined;
