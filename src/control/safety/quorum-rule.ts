// SPDX-License-Identifier: Apache-2.0

import type { PredictedState } from '../../base/domain/actions/healing.ts';
import type { GroupStanding } from '../../base/domain/cluster/group-standing.ts';
import { quorumOf } from '../../theory/quorum/classify.ts';
import { type GroupRefusal, readyAmong } from './group-members.ts';
import { replicationRefusal } from './replication-rule.ts';

/** Says why the pods of a group must not pass through these states; `null`: they may, or it is no group. */
export const quorumRefusal = (
  group: GroupStanding | undefined,
  states: readonly PredictedState[],
): GroupRefusal | null => {
  if (group === undefined) return null;
  const { isCalm, text, voters, leader, replication } = group;
  const subject = replication === undefined ? 'its quorum' : 'the database';
  if (!isCalm)
    return { message: `its pods are left alone until ${subject} is Healthy; it is ${text}` };
  if (replication !== undefined) return replicationRefusal({ ...group, replication }, states);
  // It would never be Healthy again, and so nothing of ours could bring the pod back.
  if (states.some(({ desiredReplicas }) => desiredReplicas < voters.length))
    return {
      message: `each of its ${voters.length} voters needs a pod: remove a member from the database first`,
    };
  const quorum = quorumOf(voters.length);
  const fewest = Math.min(...states.map((state) => readyAmong(voters, state)));
  if (fewest < quorum)
    return {
      message: `${fewest} of its ${voters.length} voters would be left, and its quorum is ${quorum}`,
    };
  // Last, so that the leader is moved only if nothing else blocks the change.
  return leader !== undefined && states.some((state) => readyAmong([leader], state) === 0)
    ? {
        message: `${leader} is the leader, and must hand over first: use the action \`moveLeader\`, or \`etcdctl move-leader\``,
        leaderToMove: leader,
      }
    : null;
};
