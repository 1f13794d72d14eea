// SPDX-License-Identifier: Apache-2.0
/** A deploy just before a fault is the likeliest cause, so its Incident need not wait for another to show. Pure. */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import {
  isDeploy,
  isPlainRestart,
  type ObservedChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { AT_ONCE_MS, BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { Fault, Surroundings } from '../model.ts';
import { backendsOf, clientOf, livingPods, onsetOf } from './surroundings.ts';

/** Without plain restarts: people restart what already fails. */
export const deploysBefore = (
  fault: Fault,
  workload: WorkloadRef,
  { state }: Surroundings,
): readonly ObservedChange[] =>
  state.changes
    .of(workload, onsetOf(fault) - BEFORE_MS.exact)
    .filter((each) => isDeploy(each) && !isPlainRestart(each));

/**
 * Returns whether failures began with the only deploy of the workload or a backend, and outlast it. Its own release
 * does not count: while its verdict is open, a request could get ahead of an automatic rollback.
 */
export const outlastsDeploy = (fault: Fault, around: Surroundings): boolean => {
  const client = clientOf(fault);
  const failingMs = Math.max(...fault.symptoms.flatMap(({ symptom }) => symptom?.failingMs ?? []));
  if (client === undefined || failingMs === -Infinity) return false;
  if (deploysBefore(fault, client, around).some(({ kind }) => kind === 'Template')) return false;
  const [deployed, second] = [client, ...backendsOf(around, client.uid).map(({ server }) => server)]
    .map((each) => ({ uid: each.uid, deploys: deploysBefore(fault, each, around) }))
    .filter(({ deploys }) => deploys.length > 0);
  if (deployed === undefined || second) return false;
  const timesMs = deployed.deploys.map(({ atMs }) => atMs);
  const readyMs = livingPods(around, deployed.uid).map((pod) => pod.readySinceMs ?? Infinity);
  // An onset is the start of a scrape.
  const beganMs = onsetOf(fault) + fault.symptoms[0].sampleIntervalMs;
  return (
    Math.min(...timesMs) <= beganMs &&
    readyMs.length > 0 &&
    failingMs > Math.max(...timesMs, ...readyMs) + AT_ONCE_MS
  );
};
