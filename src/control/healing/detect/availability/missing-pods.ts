// SPDX-License-Identifier: Apache-2.0
/** Says why the controller of a workload does not create its pods. Pure. */

import type { WorkloadFacts } from '../../../../base/domain/actions/healing.ts';
import { workloadKind } from '../../../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import { type Evaluation, type Finding, obstacleIn, saying } from './finding.ts';

/** What the workload knows about the pods that it lacks. */
export interface Vacancy {
  /** Since when no pod has been created, has become Ready or has gone. */
  readonly sinceMs: UnixMs;
  readonly deadlineMs: number;
  readonly pods: readonly ObservedPod[];
}

export const ofRefusal = (refusal: string, describe: string): Omit<Finding, 'sinceMs'> => {
  // Each attempt has another pod name, which says nothing.
  const words = refusal.replace(/^.*?pods "[^"]*" is /, '');
  const said = saying('its pods cannot be created', { reason: 'FailedCreate', message: words });
  if (/(?:exceeded|failed|insufficient) quota/.test(words)) {
    const fix = 'raise the ResourceQuota, or change what the pods request';
    return {
      reason: 'QuotaExceeded',
      ...said,
      fix,
      command: 'describe resourcequota',
      ...obstacleIn(words),
    };
  }
  if (/serviceaccount "[^"]+" not found/.test(words)) {
    const fix = 'create the ServiceAccount, or correct serviceAccountName';
    return { reason: 'ServiceAccountMissing', ...said, fix, command: 'get serviceaccounts' };
  }
  const [, name, error = ''] =
    /failed calling (?:admission )?webhook "([^"]+)": (.*)/s.exec(words) ?? [];
  if (name !== undefined)
    return {
      reason: 'PodsNotCreated',
      ...said,
      fix: 'have the backend of that webhook repaired; the pod template is not at fault',
      command: describe,
      webhook: { name, error, isConnectionError: !/x509|tls:/.test(error) },
    };
  const fix = 'change the pod template, or the admission rule that refuses it';
  return { reason: 'PodsNotCreated', ...said, fix, command: describe };
};

/** Returns why pods are overdue; `null`: they are not, or Events are being read. */
export const missingPodsFinding = (
  { ref, createFailure }: WorkloadFacts,
  { sinceMs, deadlineMs, pods }: Vacancy,
  { nowMs, afterMs, eventsOf }: Evaluation,
): Finding | null => {
  const leaving = pods.filter(({ facts }) => facts.deleting);
  // A pod that shuts down keeps its name and its share of the quota.
  const waitedMs = nowMs - sinceMs - Math.max(0, ...leaving.map(({ graceMs = 30_000 }) => graceMs));
  if (waitedMs < afterMs) return null;
  const command = `describe ${ref.kind.toLowerCase()}/${ref.name}`;
  // Only a ReplicaSet has a condition for it.
  const newestMs = pods.reduce((most, { facts }) => Math.max(most, facts.createdAtMs), 0);
  const events = workloadKind(ref.kind)?.revisions === 'controllerrevisions' ? eventsOf(ref) : [];
  if (events === null) return null;
  const refusal =
    createFailure ??
    events.find(({ reason, lastMs }) => reason === 'FailedCreate' && lastMs >= newestMs)?.message;
  if (refusal !== undefined) return { ...ofRefusal(refusal, command), sinceMs };
  if (waitedMs < deadlineMs) return null;
  const stuck = leaving[0]?.facts.name;
  return {
    reason: 'PodsNotCreated',
    message: stuck ? `pod ${stuck} is still Terminating` : 'its controller creates no further pod',
    fix: stuck ? "check the pod's finalizers and its node" : 'check whether it is paused',
    command: stuck ? `describe pod/${stuck}` : command,
    sinceMs,
  };
};
