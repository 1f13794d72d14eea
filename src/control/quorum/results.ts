// SPDX-License-Identifier: Apache-2.0
/** How the changes to a group ended, for `homeostat_actions_total`. */
import type { LeaderMove, QuorumGroupStatus, Withdrawal } from '../../api/quorum-group.ts';
import type { Repair } from '../../api/repair.ts';
import type { ChangeResult } from '../change/reporter.ts';

/** A state that is missing here is not an end, or follows one. */
const RESULTS: Partial<
  Record<LeaderMove['outcome'] | Withdrawal['outcome'] | Repair['state'], ChangeResult>
> = {
  Done: 'Succeeded',
  Withdrawn: 'Succeeded',
  NotDone: 'Failed',
  Overtaken: 'Inconclusive',
  Cancelled: 'Blocked',
  Rejected: 'Rejected',
  Simulated: 'Simulated',
};

const statesOf = ({ moves = [], steered = [], repair }: Partial<QuorumGroupStatus> = {}) => [
  ...moves.map(({ time, outcome }) => ({ action: 'moveLeader', key: time, state: outcome })),
  ...steered.map(({ time, member, outcome }) => ({
    action: 'steer',
    key: time + member,
    state: outcome,
  })),
  ...(repair ? [{ action: repair.action, key: repair.member, state: repair.state }] : []),
];

/** Lists the changes that ended between two statuses. */
export const endedChanges = (
  before: QuorumGroupStatus | undefined,
  now: QuorumGroupStatus,
): readonly (readonly [action: string, result: ChangeResult])[] => {
  const known = new Set(statesOf(before).map((each) => JSON.stringify(each)));
  return statesOf(now).flatMap((each) => {
    const result = RESULTS[each.state];
    return result === undefined || known.has(JSON.stringify(each))
      ? []
      : [[each.action, result] as const];
  });
};
