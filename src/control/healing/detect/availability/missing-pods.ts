// SPDX-License-Identifier: Apache-2.0
/** Says why the controller of a workload does not create its pods. */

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

/**
 * Explains the message with which the API server has refused a pod.
 * @param describe the kubectl arguments that describe the pod's owner
 */
export const refusalFinding = (refusal: string, describe: string): Omit<Finding, 'sinceMs'> => {
  // Drop a prefix such as `pods "web-x7k2p" is `. Each attempt has another pod name, which would change the message.
  const detail = refusal.replace(/^.*?pods "[^"]*" is /, '');
  const description = saying('its pods cannot be created', {
    reason: 'FailedCreate',
    message: detail,
  });
  if (/(?:exceeded|failed|insufficient) quota/.test(detail)) {
    const fix = 'raise the ResourceQuota, or change what the pods request';
    return {
      reason: 'QuotaExceeded',
      ...description,
      fix,
      command: 'describe resourcequota',
      ...obstacleIn(detail),
    };
  }
  if (/serviceaccount "[^"]+" not found/.test(detail)) {
    const fix = 'create the ServiceAccount, or correct serviceAccountName';
    return { reason: 'ServiceAccountMissing', ...description, fix, command: 'get serviceaccounts' };
  }
  const [, name, error = ''] =
    /failed calling (?:admission )?webhook "([^"]+)": (.*)/s.exec(detail) ?? [];
  if (name !== undefined)
    return {
      reason: 'PodsNotCreated',
      ...description,
      fix: 'have the backend of that webhook repaired; the pod template is not at fault',
      command: describe,
      webhook: { name, error, isConnectionError: !/x509|tls:/.test(error) },
    };
  const fix = 'change the pod template, or the admission rule that refuses it';
  return { reason: 'PodsNotCreated', ...description, fix, command: describe };
};

/** Returns why pods are overdue; `null`: they are not, or Events are being read. */
export const missingPodsFinding = (
  { ref, createFailure }: WorkloadFacts,
  { sinceMs, deadlineMs, pods }: Vacancy,
  { nowMs, afterMs, eventsOf }: Evaluation,
): Finding | null => {
  const leaving = pods.filter(({ facts }) => facts.deleting);
  // The grace period does not count as waiting: a pod that shuts down still has its name and its share of the quota.
  const waitedMs = nowMs - sinceMs - Math.max(0, ...leaving.map(({ graceMs = 30_000 }) => graceMs));
  if (waitedMs < afterMs) return null;
  const command = `describe ${ref.kind.toLowerCase()}/${ref.name}`;
  // A ReplicaSet reports a refusal in a condition. StatefulSets and DaemonSets report it only in Events.
  const reportsInEvents = workloadKind(ref.kind)?.revisions === 'controllerrevisions';
  const events = reportsInEvents ? eventsOf(ref) : [];
  // A refusal from before the newest pod was created is outdated: the controller has succeeded since.
  const newestMs = pods.reduce((most, { facts }) => Math.max(most, facts.createdAtMs), 0);
  if (events === null) return null;
  const refusal =
    createFailure ??
    events.find(({ reason, lastMs }) => reason === 'FailedCreate' && lastMs >= newestMs)?.message;
  if (refusal !== undefined) return { ...refusalFinding(refusal, command), sinceMs };
  // Without a refusal the controller may just be slow, so it gets the longer time of the progress deadline.
  if (waitedMs < deadlineMs) return null;
  const stuck = leaving[0]?.facts.name;
  if (stuck)
    return {
      reason: 'PodsNotCreated',
      message: `pod ${stuck} is still Terminating`,
      fix: "check the pod's finalizers and its node",
      command: `describe pod/${stuck}`,
      sinceMs,
    };
  return {
    reason: 'PodsNotCreated',
    message: 'its controller creates no further pod',
    fix: 'check whether it is paused',
    command,
    sinceMs,
  };
};
