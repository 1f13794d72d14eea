// SPDX-License-Identifier: Apache-2.0
/** What the rules and invariants about quorum groups share. */

import type { PredictedState } from '../../base/domain/actions/healing.ts';
import type { ManualRemedy } from '../../base/domain/actions/verdict.ts';
import type { GroupStanding } from '../../base/domain/cluster/group-standing.ts';
import { quorumOf } from '../../theory/quorum/classify.ts';

/** How many members of a group must be left: a majority, unless it has a primary. */
export const neededIn = ({ voters, replication }: GroupStanding): number =>
  replication?.minReady ?? quorumOf(voters.length);

/** What messages call the members of a group. */
export const membersWord = (group: GroupStanding | undefined): string =>
  group?.replication === undefined ? 'voters' : 'members';

/** Counts those of some members whose pods are Ready in a state. */
export const readyAmong = (members: readonly string[], { pods }: PredictedState): number =>
  members.filter((member) =>
    pods.some(({ name, ready, deleting }) => name === member && ready && !deleting),
  ).length;

/** Why the pods of a group must be left alone. */
export interface GroupRefusal {
  readonly message: string;
  /** Present: nothing else is in the way than that this pod leads. */
  readonly leaderToMove?: string;
  readonly remedy?: ManualRemedy;
}
