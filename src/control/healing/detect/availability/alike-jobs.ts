// SPDX-License-Identifier: Apache-2.0
/**
 * Reports Jobs that fail in the same way only once. A scanner or a queue makes a Job for each item, and one cause
 * fails them all.
 */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { JOBS } from '../../../../base/domain/cluster/workloads/batch.ts';
import { someOf } from '../../../../base/domain/evidence/platform.ts';
import { counted } from '../../../../base/domain/text/format.ts';
import type { Finding } from './finding.ts';

/** Matches a generated part of a name: it has a digit, or has no vowels, like the suffixes that Kubernetes adds. */
const GENERATED = /\d|^[^aeiou]{5,}$/;
/** Jobs whose names end in words form a series only from this many on: two migrations may have nothing in common. */
const LEAST_NAMED = 3;

interface Failed {
  readonly workload: WorkloadFacts;
  readonly finding?: Finding | undefined;
}

/** Removes the last part of a Job's name and any other generated part: `scan-2024-web-x7k2p` gives `scan-web`. */
const stemOf = (name: string): string => {
  const [first, ...rest] = name.split('-');
  return [first, ...rest.slice(0, -1).filter((each) => !GENERATED.test(each))].join('-');
};

/**
 * Returns by uid the findings that change: one Job is reported for all that fail alike, and the others get `null`.
 * @param isReported whether a Job has been reported already. It then keeps its finding.
 */
export const foldAlikeJobs = (
  all: readonly Failed[],
  isReported: (job: WorkloadFacts) => boolean = () => false,
): ReadonlyMap<string, Finding | null> => {
  const jobs = all
    .flatMap(({ workload, finding }) =>
      finding && workload.ref.kind === JOBS.kind
        ? { ...workload.ref, finding, isKept: isReported(workload) }
        : [],
    )
    // The first Job of each group will stand for it. That is one that has been reported already, or else the newest.
    .sort((a, b) => Number(b.isKept) - Number(a.isKept) || b.finding.sinceMs - a.finding.sinceMs);
  const groups = Map.groupBy(jobs, ({ namespace, name, finding }) =>
    [namespace, stemOf(name), finding.reason, finding.signature].join(),
  );
  const folded = new Map<string, Finding | null>();
  for (const group of groups.values()) {
    const isSeries =
      group.length >= LEAST_NAMED ||
      group.every(({ name }) => GENERATED.test(name.split('-').at(-1) ?? ''));
    const [first, ...rest] = group;
    const others = rest.filter(({ isKept }) => !isKept);
    if (!first || others.length === 0 || !isSeries) continue;
    const alike = `the same in at least ${counted(others.length, 'other Job')}: ${someOf(others.map(({ name }) => name))}`;
    folded.set(first.uid, {
      ...first.finding,
      parts: undefined,
      message: `${first.finding.message}; ${alike}`,
    });
    for (const { uid } of others) folded.set(uid, null);
  }
  return folded;
};
