// SPDX-License-Identifier: Apache-2.0
/**
 * QuorumGroup: what is seen of one StatefulSet whose pods vote, and each move of its leader before it is sent. It has
 * the name of the StatefulSet, so however many policies select that, one change is in flight. For the reason why it
 * is no HealingAction see ReplicaHold.
 */

import { z } from 'zod';
import type { Charge } from '../base/domain/actions/scaling.ts';
import { namesOf } from '../base/domain/reasons/actions.ts';
import type { ControllerReason } from '../base/domain/reasons/controllers.ts';
import { QUORUM_VERDICTS } from '../base/domain/reasons/controllers.ts';
import { workloadRefSchema } from './healing-action.ts';
import { MODES } from './healing-policy.ts';
import { repairSchema } from './repair.ts';
import { replicaHoldStatusSchema } from './replica-hold.ts';
import {
  abilitySchema,
  dataRisksSchema,
  type MemberChangeRecord,
  manualStepsSchema,
  memberChangeSchema,
  memberReplicationSchema,
} from './replication.ts';
import { atomicList, immutable } from './rule.ts';
import {
  conditionsSchema,
  GROUP,
  type ObjectMeta,
  reasonSchema,
  sentence,
  timeSchema,
  VERSION,
} from './scalars.ts';

/** Where groups live. */
export const GROUPS = { group: GROUP, version: VERSION, resource: 'quorumgroups' } as const;
/** A larger group is not looked at. */
export const MAX_MEMBERS = 9;
/** The stores that `--watch-stores` watches in one namespace, and in one shard. Each is probed every second. */
export const MAX_STORES_OF_NAMESPACE = 10;
export const MAX_STORES = 50;
/** Moves that a status has room for. */
export const MAX_MOVES = 100;
/** A status that says the same is written again after this time, to show that somebody looks. */
export const HEARTBEAT_MS = 60_000;

/** What a probe can find of a voter. */
export const MEMBER_STATES = ['Serving', 'Waiting', 'Leaderless', 'Dead', 'Silent'] as const;
/** One of {@link MEMBER_STATES}. */
export type MemberState = (typeof MEMBER_STATES)[number];

/** Schema of `QuorumGroup.spec`, immutable. */
export const quorumGroupSpecSchema = immutable(
  z.object({ workload: workloadRefSchema.describe('The StatefulSet.') }),
);

const member = z.string().max(253);
const members = (description: string) =>
  atomicList(member, { max: MAX_MEMBERS }).describe(description);

const moveSchema = z.object({
  time: timeSchema.describe('When the decision was made.'),
  policyUid: z.string().max(253).describe('The policy whose budgets are charged.'),
  from: member.describe('The leader before the transfer.'),
  to: member.describe('The intended new leader.'),
  term: z
    .string()
    .max(20)
    .describe("The leader's term. The transfer is not sent in any other term."),
  outcome: z
    .enum(['Pending', 'Done', 'NotDone', 'Overtaken', 'Cancelled', 'Simulated'])
    .describe(
      'Pending: the request may have been sent. Done: the new leader was observed. NotDone: the leader did not change. Overtaken: an election had a different result. Cancelled, Simulated: the request was not sent.',
    ),
  planned: z
    .boolean()
    .optional()
    .describe('The leader handed over before a restart, and not because of a partition.'),
  message: sentence('Why the transfer was proposed, or what prevented it.'),
});

/** One move of the leader. */
export type LeaderMove = z.output<typeof moveSchema>;

const withdrawalSchema = z.object({
  ...moveSchema.pick({ time: true, policyUid: true }).shape,
  member: member.describe('Name of the pod.'),
  podUid: z.string().max(253).describe('UID of the pod.'),
  outcome: z
    .enum(['Pending', 'Withdrawn', 'Returned', 'Overruled', 'NotDone', 'Simulated'])
    .describe(
      "Pending: the pod's label may have been changed. Withdrawn: the pod gets no new clients. Returned: it gets clients again. Overruled: someone else has set the label.",
    ),
  endedAt: timeSchema.optional().describe('Unset while the withdrawal lasts.'),
  message: sentence('Why the withdrawal began or ended.'),
});

/** One time that `steer` kept clients off a member. */
export type Withdrawal = z.output<typeof withdrawalSchema>;

/** Schema of `QuorumGroup.status`; every write tests metadata.resourceVersion. */
export const quorumGroupStatusSchema = z.object({
  verdict: z
    .enum(namesOf(QUORUM_VERDICTS))
    .describe('The state that several consecutive observations have shown.'),
  about: members('The voting members that the verdict is about.'),
  summary: sentence('Human-readable verdict.'),
  forming: z
    .boolean()
    .optional()
    .describe(
      'The StatefulSet is new, and has not had all its pods Ready yet. For up to ten minutes, missing members are no fault.',
    ),
  discovered: z
    .boolean()
    .optional()
    .describe(
      'No policy names the StatefulSet. The operator has recognized it (`--watch-stores`), and only reports.',
    ),
  observedAt: timeSchema
    .optional()
    .describe('When this status was written: at each change, and once a minute.'),
  confidence: z
    .int32()
    .min(0)
    .max(100)
    .describe('Score of the verdict, not a probability. An action requires 95.'),
  leader: member.optional().describe('The leader that all serving members follow.'),
  members: atomicList(
    z.object({
      name: member.describe("Name of the member's pod."),
      state: z
        .enum(MEMBER_STATES)
        .describe(
          "Result of the operator's probe. Serving: a majority confirmed the member's read. Waiting: the member names a leader, but no majority confirmed its read. Where there is a primary, it and the replicas that have caught up are Serving, and those that are catching up are Waiting.",
        ),
      reaches: members('Peers that the member reports as connected.'),
      misses: members('Peers that the member reports as disconnected.'),
      note: sentence(
        'Why the member does not respond, and the state of its pod and node.',
      ).optional(),
      replication: memberReplicationSchema.optional(),
    }),
    { max: MAX_MEMBERS },
  ).describe('The voting members at the latest observation.'),
  mode: z.enum(MODES).describe('Effective mode.'),
  phase: z
    .enum(['Watching', 'Moving', 'AwaitingApproval', 'Blocked', 'Repairing'])
    .describe('Blocked: an action is needed but is not taken.'),
  reason: reasonSchema<ControllerReason>()
    .optional()
    .describe('Machine-readable reason why the action is blocked.'),
  message: sentence('Human-readable explanation.').optional(),
  moves: atomicList(moveSchema, { max: MAX_MOVES }).describe(
    'Recent leader transfers, oldest first.',
  ),
  steered: atomicList(withdrawalSchema, { max: MAX_MOVES })
    .optional()
    .describe('Members recently withdrawn from client traffic, oldest first.'),
  memberChanges: atomicList(memberChangeSchema, { max: MAX_MOVES })
    .optional()
    .describe(
      'Recent fences, disconnections, evictions, reloads and restarts of single members, oldest first.',
    ),
  manualSteps: manualStepsSchema.optional(),
  dataRisks: dataRisksSchema.optional(),
  writable: abilitySchema
    .optional()
    .describe('For a primary with replicas: whether clients can write.'),
  failoverReady: abilitySchema
    .optional()
    .describe('For a primary with replicas: whether the database would replace a lost primary.'),
  conditions: conditionsSchema
    .optional()
    .describe(
      'Ready: the verdict is Healthy. Available: a majority, or the primary, serves. Both are Unknown when the operator cannot see enough. Progressing: a leader transfer or repair is in progress. Blocked: an action is needed but refused. AwaitingApproval: an approval request is pending. Writable, FailoverReady: see the fields of those names.',
    ),
  repair: repairSchema.optional(),
  repairsStarted: atomicList(moveSchema.pick({ time: true, policyUid: true }), { max: MAX_MOVES })
    .optional()
    .describe('When the most recent repairs were approved, oldest first. Budgets count them.'),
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
export const maybeSent = ({ outcome }: LeaderMove | Withdrawal | MemberChangeRecord): boolean =>
  outcome !== 'Simulated' && outcome !== 'Cancelled';

/** The charge for one entry of a list of changes. */
export const groupCharge = (
  workloadUid: string,
  list: 'moves' | 'steered' | 'memberChanges' | 'repairsStarted',
  { policyUid, time }: Pick<LeaderMove, 'policyUid' | 'time'>,
): Charge => ({
  id: `${workloadUid}/${list}/${time}`,
  policyUid,
  workloadUid,
  atMs: Date.parse(time),
});

/** Lists what budgets count of groups. */
export const groupChargesOf = (groups: readonly QuorumGroup[]): readonly Charge[] =>
  groups.flatMap(({ spec: { workload }, status }) => [
    ...(['moves', 'steered', 'memberChanges'] as const).flatMap((list) =>
      (status?.[list] ?? []).flatMap((each) =>
        maybeSent(each) ? groupCharge(workload.uid, list, each) : [],
      ),
    ),
    ...(status?.repairsStarted ?? []).map((each) =>
      groupCharge(workload.uid, 'repairsStarted', each),
    ),
  ]);
