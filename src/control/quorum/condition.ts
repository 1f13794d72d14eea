// SPDX-License-Identifier: Apache-2.0
import type { ConditionResult } from '../../api/conditions.ts';
import { summaryOf } from './decide/view.ts';
import type { GroupWatcher } from './group-watcher.ts';

const type = 'QuorumHealthy';
/** Every voter serves, but the pods of the StatefulSet are not the members of the database. */
const MEMBERS_MISMATCH = 'MembersMismatch';

const problemsOf = ({
  claim,
  view,
  record: { failure, status },
}: GroupWatcher): readonly Pick<ConditionResult, 'reason' | 'message'>[] => {
  const { finding } = view.course;
  const verdict = finding.isOnlyMismatch ? MEMBERS_MISMATCH : finding.verdict;
  const summary = summaryOf(finding, status?.repair?.state !== 'Running');
  const name = `StatefulSet ${claim.workload.ref.name}`;
  if (failure !== null) return [{ reason: 'FactMissing', message: `${name}: ${failure}` }];
  const message = [`${name}: ${summary}`, status?.message ?? []].flat().join('; ');
  return verdict === 'Healthy' ? [] : [{ reason: status?.reason ?? verdict, message }];
};

/** Builds the condition `QuorumHealthy` of a policy. */
export const quorumCondition = (watchers: readonly GroupWatcher[]): ConditionResult => {
  if (watchers.length === 0)
    return { type, holds: null, reason: 'NoTargets', message: 'no group is selected' };
  const problems = watchers.flatMap(problemsOf);
  return {
    type,
    holds: problems.length === 0,
    reason: problems[0]?.reason ?? 'Healthy',
    message: problems.map(({ message }) => message).join('; '),
  };
};
