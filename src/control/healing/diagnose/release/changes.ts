// SPDX-License-Identifier: Apache-2.0
/** Collects the other changes that may compete with a release as the cause of a fault. verdict.ts weighs them. */

import type { ChangeLog } from '../../../../kubernetes/cache/changes/change-log.ts';
import type { VerdictFacts } from './facts.ts';

/** Reads the logged changes of a workload, and of the workloads that its release may call. */
export const changesAround = (
  log: Pick<ChangeLog, 'of' | 'in'> | undefined,
  { workload, release }: Pick<VerdictFacts, 'workload' | 'release'>,
): VerdictFacts['changes'] => {
  if (log === undefined) return undefined;
  const own = log.of(workload.ref, 0);
  // Without traces, any workload of the namespace may be a dependency.
  const ofDependencies = release?.hasUnknownCallees
    ? log.in(workload.ref.namespace, 0).map((each) => ({ ...each, effectiveMs: each.atMs }))
    : (release?.dependencies ?? []).flatMap((each) => log.of(each, 0));
  return { own, ofDependencies };
};
