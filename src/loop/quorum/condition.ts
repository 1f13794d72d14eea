// SPDX-License-Identifier: Apache-2.0
import type { Why } from '../../plan/scaling/facts.ts';
import type { Keeper } from './keeper.ts';

const type = 'QuorumHealthy';

const troubleOf = ({ claim, view, record: { failure, status } }: Keeper): readonly Why[] => {
  const { verdict, summary } = view.course.finding;
  const name = `StatefulSet ${claim.workload.ref.name}`;
  if (failure !== null) return [{ reason: 'FactMissing', message: `${name}: ${failure}` }];
  const message = [`${name}: ${summary}`, status?.message ?? []].flat().join('; ');
  return verdict === 'Healthy' ? [] : [{ reason: status?.reason ?? verdict, message }];
};

/** What the conditions of a policy say of its groups. */
export const groupsFinding = (keepers: readonly Keeper[]) => {
  if (keepers.length === 0)
    return { type, holds: null, reason: 'NoTargets', message: 'no group is selected' };
  const troubles = keepers.flatMap(troubleOf);
  return {
    type,
    holds: troubles.length === 0,
    reason: troubles[0]?.reason ?? 'Healthy',
    message: troubles.map(({ message }) => message).join('; '),
  };
};
