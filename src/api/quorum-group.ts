// SPDX-License-Identifier: Apache-2.0
/**
 * QuorumGroup: what is seen of one StatefulSet whose pods vote, and each move of its leader before it is sent. It has
 * the name of the StatefulSet, so however many policies select that, one change is in flight. For the reason why it
 * is no HealingAction see ReplicaHold.
 */
import { z } from 'zod';
import type { Charge } from '../domain/scaling.ts';
import { workloadRefSchema } from './healing-action.ts';
import { MODES } from './healing-policy.ts';
import { repairSchema } from './repair.ts';
import { replicaHoldStatusSchema } from './replica-hold.ts';
import { atomicList, immutable } from './rule.ts';
import { GROUP, type ObjectMeta, timeSchema, VERSION } from './scalars.ts';

/** Where groups live. */
export const GROUPS = { group: GROUP, version: VERSION, resource: 'quorumgroups' } as const;
/** A larger group is not looked at. */
export const MAX_MEMBERS = 9;
/** Moves that a status has room for. */
export const MAX_MOVES = 100;
/** A status that says the same is written again after this time, to show that somebody looks. */
export const HEARTBEAT_MS = 60_000;

/** Schema of `QuorumGroup.spec`, immutable. */
export const quorumGroupSpecSchema = immutable(
  z.object({ workload: workloadRefSchema.describe('The StatefulSet.') }),
);

const member = z.string().max(253);
const members = (description: string) =>
  atomicList(member, { max: MAX_MEMBERS }).describe(description);
const sentence = (description: string) => z.string().max(1024).describe(description);

const moveSchema = z.object({
  time: timeSchema.describe('When it was decided.'),
  policyUid: z.string().max(253).describe('Whose budgets count it.'),
  from: member.describe('The leader.'),
  to: member.describe('Its successor.'),
  term: z.string().max(20).describe('The term of the leader; in no other is it sent.'),
  outcome: z
    .enum(['Pending', 'Done', 'NotDone', 'Overtaken', 'Cancelled', 'Simulated'])
    .describe(
      'Pending: it may have been sent. Done: the successor was seen to lead. NotDone: the leader stayed. Overtaken: an election ended otherwise. Cancelled, Simulated: it was not sent.',
    ),
  message: sentence('Why it was wanted, or what came in its way.'),
});

/** One move of the leader. */
export type LeaderMove = z.output<typeof moveSchema>;

const withdrawalSchema = z.object({
  ...moveSchema.pick({ time: true, policyUid: true }).shape,
  member: member.describe('Name of the pod.'),
  podUid: z.string().max(253).describe('Its uid.'),
  outcome: z
    .enum(['Pending', 'Withdrawn', 'Returned', 'Overruled', 'NotDone', 'Simulated'])
    .describe(
      'Pending: its label may have been changed. Withdrawn: it gets no new clients. Returned: it does again. Overruled: somebody else has set the label.',
    ),
  endedAt: timeSchema.optional().describe('Missing while it lasts.'),
  message: sentence('Why it began, or why it ended.'),
});

/** One time that `steer` kept clients off a member. */
export type Withdrawal = z.output<typeof withdrawalSchema>;

/** Schema of `QuorumGroup.status`; every write tests metadata.resourceVersion. */
export const quorumGroupStatusSchema = z.object({
  verdict: z
    .enum([
      'Healthy',
      'Crashed',
      'Isolated',
      'Partial',
      'Asymmetric',
      'NoMajority',
      'Stalled',
      'ObserverPartition',
      'ObserverSuspect',
      'MinorityView',
      'Unknown',
    ])
    .describe('What several looks in a row have shown.'),
  about: members('The voters that it is about.'),
  summary: sentence('The same for people.'),
  observedAt: timeSchema
    .optional()
    .describe('When this was written: at each change, and once a minute.'),
  confidence: z
    .int32()
    .min(0)
    .max(100)
    .describe('How well the verdict is attested; an action needs 95.'),
  leader: member.optional().describe('Whom all follow that serve.'),
  members: atomicList(
    z.object({
      name: member.describe('Name of its pod.'),
      state: z
        .enum(['Serving', 'Waiting', 'Leaderless', 'Dead', 'Silent'])
        .describe(
          'By the probe of the operator. Serving: a majority confirmed its read. Waiting: it names a leader, and none did.',
        ),
      reaches: members('Peers that it reports as connected.'),
      misses: members('Peers that it reports as lost.'),
      note: sentence(
        'Why it does not answer, and what Kubernetes says of its pod and node.',
      ).optional(),
    }),
    { max: MAX_MEMBERS },
  ).describe('The voters at the newest look.'),
  mode: z.enum(MODES).describe('The mode in force.'),
  phase: z
    .enum(['Watching', 'Moving', 'AwaitingApproval', 'Blocked', 'Repairing'])
    .describe('Blocked: an action is called for, and not taken.'),
  reason: z.string().max(63).optional().describe('What stands in the way; one word.'),
  message: sentence('The same for people.').optional(),
  moves: atomicList(moveSchema, { max: MAX_MOVES }).describe('The last moves, oldest first.'),
  steered: atomicList(withdrawalSchema, { max: MAX_MOVES })
    .optional()
    .describe('The last members that clients were kept off, oldest first.'),
  repair: repairSchema.optional(),
  approval: replicaHoldStatusSchema.shape.approval,
});

/** `QuorumGroup.status`. */
export type QuorumGroupStatus = z.output<typeof quorumGroupStatusSchema>;

/** A QuorumGroup as read from the API server. */
export interface QuorumGroup {
  readonly metadata: ObjectMeta;
  readonly spec: z.output<typeof quorumGroupSpecSchema>;
  readonly status?: QuorumGroupStatus;
}

/** Tells whether a change may have been sent. */
export const maybeSent = ({ outcome }: LeaderMove | Withdrawal): boolean =>
  outcome !== 'Simulated' && outcome !== 'Cancelled';

/** Lists what budgets count of groups. */
export const moveChargesOf = (groups: readonly QuorumGroup[]): readonly Charge[] =>
  groups.flatMap(({ spec, status }) =>
    [...(status?.moves ?? []), ...(status?.steered ?? [])]
      .filter(maybeSent)
      .map(({ policyUid, time }) => ({
        policyUid,
        workloadUid: spec.workload.uid,
        atMs: Date.parse(time),
      })),
  );
