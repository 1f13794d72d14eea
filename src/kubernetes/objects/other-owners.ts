// SPDX-License-Identifier: Apache-2.0
/** Makes a workload of each owner of pods whose kind is not watched. Its object is never read, so it needs no permission. */

import type { WorkloadFacts } from '../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../base/domain/cluster/entity.ts';
import { isOnlyWatched } from '../../base/domain/cluster/workload-kinds.ts';
import { isBatch } from '../../base/domain/cluster/workloads/batch.ts';
import { oncePer } from '../../base/domain/runtime/once-per.ts';
import { type ObservedPod, workloadFacts } from './pod-facts.ts';

export interface OtherPod {
  readonly pod: ObservedPod;
  readonly owner: WorkloadRef;
}

/** Pods of CI runners and workflows end, and may fail, by design. */
export const hasWatchOnlyOwner = (pod: ObservedPod, owner: WorkloadRef): boolean =>
  !pod.runsToCompletion && !pod.facts.isStatic && isOnlyWatched(owner) && !isBatch(owner);

/** It has the labels that all its pods share, and wants as many pods as it has. */
const inferredWorkload = (pods: readonly OtherPod[]): readonly WorkloadFacts[] => {
  const { owner } = pods[0] as OtherPod;
  const all = pods.map(({ pod }) => pod.facts);
  const labels = Object.entries(all[0]?.labels ?? {}).filter(([key, value]) =>
    all.every((each) => each.labels[key] === value),
  );
  const staying = all.filter(
    ({ deleting, phase }) => !deleting && !['Failed', 'Succeeded'].includes(phase),
  );
  const metadata = { ...owner, resourceVersion: '0', labels: Object.fromEntries(labels) };
  const facts = workloadFacts({ metadata }, owner);
  return facts
    ? [{ ...facts, desiredReplicas: Math.max(1, staying.length), isInferred: true }]
    : [];
};

export const inferredWorkloads = oncePer((pods: readonly OtherPod[]) =>
  [...Map.groupBy(pods, ({ owner }) => owner.uid).values()].flatMap(inferredWorkload),
);
