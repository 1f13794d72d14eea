// SPDX-License-Identifier: Apache-2.0
/** Collects the other changes that may compete with a release as the cause of a fault. verdict.ts weighs them. */

import type { ChangeLog } from '../../../../kubernetes/cache/changes/change-log.ts';
import type { VerdictFacts } from './facts.ts';

/** The start time that returns the whole log. verdict.ts drops the changes that are too old. */
const ALL_TIME = 0;

/** Reads the logged changes of a workload, and of the workloads that its release may call. */
export const changesAround = (
  log: Pick<ChangeLog, 'of' | 'in'> | undefined,
  { workload, release: comparison }: Pick<VerdictFacts, 'workload' | 'release'>,
): VerdictFacts['changes'] => {
  if (log === undefined) return undefined;
  const own = log.of(workload.ref, ALL_TIME);
  // Without traces, any workload of the namespace may be a dependency, so all changes of the namespace count. These are
  // not tied to a workload, so each is taken to have had its effect when it was made.
  const ofDependencies = comparison?.hasUnknownCallees
    ? log.in(workload.ref.namespace, ALL_TIME).map((each) => ({ ...each, effectiveMs: each.atMs }))
    : (comparison?.dependencies ?? []).flatMap((each) => log.of(each, ALL_TIME));
  return { own, ofDependencies };
};
