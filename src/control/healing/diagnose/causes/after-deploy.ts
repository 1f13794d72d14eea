// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the deploys just before a fault. Such a deploy is the likeliest cause, so the Incident need not wait for
 * evidence of another cause.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import {
  isDeploy,
  isPlainRestart,
  type ObservedChange,
} from '../../../../base/domain/diagnosis/change.ts';
import { AT_ONCE_MS, BEFORE_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import type { Fault, Surroundings } from '../model.ts';
import { backendsOf, clientOf, livingPods, onsetOf } from './surroundings.ts';

/**
 * Returns the workload's deploys since shortly before the onset. Plain restarts are left out, because users restart
 * what already fails.
 */
export const deploysBefore = (
  fault: Fault,
  workload: WorkloadRef,
  { state }: Surroundings,
): readonly ObservedChange[] =>
  state.changes
    .of(workload, onsetOf(fault) - BEFORE_MS.exact)
    .filter((each) => isDeploy(each) && !isPlainRestart(each));

/**
 * Returns whether the failures began with a deploy of exactly one workload, the client or a backend, and have continued
 * after its pods became Ready. A new template of the client does not count: while the verdict on that release is open,
 * an approval request could get ahead of an automatic rollback.
 */
export const outlastsDeploy = (fault: Fault, around: Surroundings): boolean => {
  const client = clientOf(fault);
  const failureTimes = fault.symptoms.flatMap(({ symptom }) => symptom?.failingMs ?? []);
  if (client === undefined || failureTimes.length === 0) return false;
  if (deploysBefore(fault, client, around).some(({ kind }) => kind === 'Template')) return false;

  const backends = backendsOf(around, client.uid).map(({ server }) => server);
  const [deployed, alsoDeployed] = [client, ...backends]
    .map((workload) => ({ uid: workload.uid, deploys: deploysBefore(fault, workload, around) }))
    .filter(({ deploys }) => deploys.length > 0);
  if (deployed === undefined || alsoDeployed) return false;

  const deployTimes = deployed.deploys.map(({ atMs }) => atMs);
  // A pod that is not Ready counts as Infinity: the deploy is then not complete, and nothing has outlasted it.
  const readyTimes = livingPods(around, deployed.uid).map((pod) => pod.readySinceMs ?? Infinity);
  if (readyTimes.length === 0) return false;
  // The onset is the start of a scrape interval, so the fault may have begun as late as its end.
  const latestOnsetMs = onsetOf(fault) + fault.symptoms[0].sampleIntervalMs;
  const beganAfterDeploy = Math.min(...deployTimes) <= latestOnsetMs;
  const completedMs = Math.max(...deployTimes, ...readyTimes);
  return beganAfterDeploy && Math.max(...failureTimes) > completedMs + AT_ONCE_MS;
};
