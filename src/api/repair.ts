// SPDX-License-Identifier: Apache-2.0
/** The actions `replaceMember` and `recoverQuorum`, and their record in a QuorumGroup. */
import { z } from 'zod';
import { atomicList } from './rule.ts';
import { durationFrom, timeSchema } from './scalars.ts';

/** Where an action names no `after`. */
export const REPAIR_AFTER = '10m';

/** What both actions take. */
export const repairParams = z.object({
  after: durationFrom('10s')
    .optional()
    .describe(`How long the loss must have lasted; ${REPAIR_AFTER} when left out.`),
});

/** The action as policies can name it. */
export const replaceMember = {
  id: 'replaceMember',
  params: repairParams.describe(
    'Prepares a new member, on an empty volume, for one of a `quorum` target that stays crashed or isolated. Runs only after approval, also in mode Auto.',
  ),
} as const;

/** The action as policies can name it. */
export const recoverQuorum = {
  id: 'recoverQuorum',
  params: repairParams.describe(
    'Prepares a new start of a `quorum` target whose majority is dead, from the survivor with the newest log. Writes can be lost. Runs only after approval, also in mode Auto.',
  ),
} as const;

const name = (description: string) => z.string().max(253).describe(description);
const sentence = (description: string) => z.string().max(1024).describe(description);
const texts = (description: string) =>
  atomicList(z.string().max(512), { max: 16 }).describe(description);

/** Schema of `QuorumGroup.status.repair`. */
export const repairSchema = z
  .object({
    action: z.enum([replaceMember.id, recoverQuorum.id]).describe('The action of the policy.'),
    member: name('Who is replaced, or the survivor.'),
    state: z
      .enum(['Prepared', 'Asked', 'Rejected', 'Running', 'Done', 'Cancelled'])
      .describe('Nothing is changed before Running, which takes an approval.'),
    reason: z.string().max(63).optional().describe('What it waits for; one word.'),
    message: sentence('The same for people.').optional(),
    evidence: sentence('Why it is proposed.'),
    snapshot: sentence(
      'The command to run before approving; it names the member with the newest log.',
    ),
    clusterId: name('No other cluster is changed.'),
    members: atomicList(
      z.object({
        name: name('Name of its pod.'),
        id: name('Its identity in the database.'),
        peerUrls: texts('Where its peers reach it.'),
        claimUids: texts('The volume claims that may be deleted.'),
        volumes: texts('The PersistentVolumes that keep its old data then.'),
      }),
      { max: 9 },
    ).describe('The voters when it was prepared.'),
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
          .describe('What is done.'),
        member: name('To whom.'),
        peers: texts('Who is announced.').optional(),
        text: sentence('The same for people.'),
      }),
      { max: 64 },
    ).describe('All that is done, in order.'),
    done: z.int32().min(0).describe('How many steps have shown their effect.'),
    sentAt: timeSchema.optional().describe('Written before the next step is sent.'),
    approver: name('Who approved or rejected it.').optional(),
    endedAt: timeSchema.optional().describe('When it was Done or Cancelled.'),
  })
  .describe('The newest replacement of a member, or recovery of the quorum.');

/** `QuorumGroup.status.repair`. */
export type Repair = z.output<typeof repairSchema>;
