// SPDX-License-Identifier: Apache-2.0
import { worstImpactFirst, worstLevel } from '../../base/domain/diagnosis/impact-level.ts';
import { keyOf } from './inventory.ts';
import type { ScanProblem } from './report.ts';

/** Everything depends on the DNS, on what has no namespace, and on the system's own workloads. */
const reachOf = ({ reason, workload: { namespace } }: ScanProblem): number =>
  reason === 'DnsUnavailable' ? 3 : namespace === '' ? 2 : Number(namespace === 'kube-system');

/**
 * Puts each cause before what follows from it, and these groups by their worst and then their widest harm.
 * @param served by `keyOf`: the object that a workload should serve, and is listed with
 */
export const inOrder = (
  problems: readonly ScanProblem[],
  served: ReadonlyMap<string, string> = new Map(),
): readonly ScanProblem[] => {
  const groups = Map.groupBy(problems, ({ causedBy, workload }) =>
    causedBy ? keyOf(causedBy) : (served.get(keyOf(workload)) ?? keyOf(workload)),
  );
  return [...groups.values()]
    .map((same) => ({
      same: same.toSorted((a, b) => Number(!!a.causedBy) - Number(!!b.causedBy)),
      level: worstLevel(same.map(({ impact }) => impact.level)),
      reach: same.reduce((most, each) => Math.max(most, reachOf(each)), 0),
    }))
    .sort(
      (a, b) =>
        worstImpactFirst(a.level, b.level) || b.reach - a.reach || b.same.length - a.same.length,
    )
    .flatMap(({ same }) => same);
};
