// SPDX-License-Identifier: Apache-2.0
/** The actions `replaceMember` and `recoverQuorum`, and their record in a QuorumGroup. */

import { z } from 'zod';
import type { ControllerReason } from '../base/domain/reasons/controllers.ts';
import { atomicList } from './rule.ts';
import { durationFrom, reasonSchema, sentence, timeSchema } from './scalars.ts';

/** Where an action names no `after`. */
export const REPAIR_AFTER = '10m';

/** What both actions take. */
export const repairParams = z.object({
  after: durationFrom('10s')
    .optional()
    .describe(
      `How long the failure must last before a repair is proposed. Defaults to ${REPAIR_AFTER}.`,
    ),
});

/** The action as policies can name it. */
export const replaceMember = {
  id: 'replaceMember',
  params: repairParams.describe(
    'Prepares to replace a member of a `quorum` target that stays crashed or isolated with a new one on an empty volume. Runs only after approval, even in Auto mode.',
  ),
} as const;

/** The action as policies can name it. */
export const recoverQuorum = {
  id: 'recoverQuorum',
  params: repairParams.describe(
    'Prepares to rebuild a `quorum` target that has lost its majority from the survivor with the newest log. Writes can be lost. Runs only after approval, even in Auto mode.',
  ),
} as const;

const name = (description: string) => z.string().max(253).describe(description);
const texts = (description: string) =>
  atomicList(z.string().max(512), { max: 16 }).describe(description);

/** Schema of `QuorumGroup.status.repair`. */
export const repairSchema = z
  .object({
    action: z.enum([replaceMember.id, recoverQuorum.id]).describe('The action of the policy.'),
    member: name('The member to replace, or the survivor.'),
    state: z
      .enum(['Prepared', 'Asked', 'Rejected', 'Running', 'Done', 'Cancelled'])
      .describe('Nothing is changed before the Running phase, which requires approval.'),
    reason: reasonSchema<ControllerReason>()
      .optional()
      .describe('Machine-readable reason: what the repair is waiting for.'),
    message: sentence('Human-readable explanation.').optional(),
    evidence: sentence('Why the repair is proposed.'),
    snapshot: sentence(
      'The command to run before approving; it names the member with the newest log.',
    ),
    clusterId: name('ID of the database cluster. No other cluster is changed.'),
    members: atomicList(
      z.object({
        name: name("Name of the member's pod."),
        id: name('ID of the member in the database.'),
        peerUrls: texts("Where the member's peers reach it."),
        claimUids: texts('The PersistentVolumeClaims that may be deleted.'),
        volumes: texts("The PersistentVolumes that retain the member's old data afterwards."),
      }),
      { max: 9 },
    ).describe('The voting members when the repair was prepared.'),
    steps: atomicList(
      z.object({
        deed: z
          .enum([
            'Remove',
            'AddLearner',
            'Announce',
            'DeleteClaims',
            'DeletePod',
            'Promote',
            'Force',
            'Unforce',
          ])
          .describe('The operation of this step.'),
        member: name('The member that the step applies to.'),
        peers: texts('The members that are announced.').optional(),
        text: sentence('Human-readable description of the step.'),
      }),
      { max: 64 },
    ).describe('All steps of the repair, in order.'),
    done: z.int32().min(0).describe('Number of steps confirmed as complete.'),
    sentAt: timeSchema.optional().describe('Recorded before the next step is sent.'),
    approver: name('The user who approved or rejected the repair.').optional(),
    endedAt: timeSchema.optional().describe('When the repair became Done or Cancelled.'),
  })
  .describe('The most recent member replacement or quorum recovery.');

/** `QuorumGroup.status.repair`. */
export type Repair = z.output<typeof repairSchema>;
