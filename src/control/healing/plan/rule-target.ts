// SPDX-License-Identifier: Apache-2.0
/** Chooses the pod and the container that a rule acts on. */

import type { PodFacts, WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import { containerKey } from '../../../base/domain/cluster/entity.ts';
import { RELEASED } from '../../../base/domain/cluster/marks.ts';
import { isBatch } from '../../../base/domain/cluster/workloads/batch.ts';
import type { SeenAlert } from '../../../base/domain/evidence/alert.ts';
import { type Evidence, LOG_TEXT } from '../../../base/domain/evidence/evidence.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { isLiving } from '../../gather/population.ts';
import { API_SERVER_DETECTORS } from '../../safety/signal-trust.ts';

export interface RuleTarget {
  readonly pod: Pick<PodFacts, 'namespace' | 'name' | 'uid' | 'templateHash'>;
  readonly container: string;
  /** Set if it is known which container the trigger is about. Otherwise `container` is a guess. */
  readonly knownContainer?: string | undefined;
}

/** Returns whether a trigger itself says which pod it is about. */
export const namesPod = (
  { detector, deadlock }: Evidence,
  alert: Pick<SeenAlert, 'podUid'> | undefined,
): boolean => {
  if (alert) return alert.podUid !== undefined;
  if (deadlock !== undefined) return true;
  return [...API_SERVER_DETECTORS, LOG_TEXT, 'MemoryLeak', 'VolumeFilling'].includes(detector);
};

/**
 * Prefers the pod that the alert names or, without an alert, the pod where the trigger shows most. Next come the pods
 * that are not Ready. A Job or CronJob may have no pod left, so it is its own target.
 */
export const ruleTargetOf = (
  { subject, detector }: Evidence,
  { targets }: WatchedPolicy,
  { workload, pods }: { readonly workload: WorkloadFacts; readonly pods: readonly PodFacts[] },
  alert?: Pick<SeenAlert, 'podUid' | 'container'>,
): RuleTarget | undefined => {
  if (isBatch(workload.ref)) return { pod: { ...workload.ref, templateHash: '' }, container: '' };
  const watchedKeys = new Set(targets.containers);
  const watchedContainers = ({ uid, containers }: PodFacts) =>
    containers.map(({ name }) => name).filter((name) => watchedKeys.has(containerKey(uid, name)));

  const preferredUid = alert ? alert.podUid : subject.pod.uid;
  // Each line breaks the ties of the one before: the preferred pod, then one that is not Ready, then the trigger's pod.
  const byPreference = (a: PodFacts, b: PodFacts): number =>
    Number(b.uid === preferredUid) - Number(a.uid === preferredUid) ||
    Number(a.ready) - Number(b.ready) ||
    Number(b.uid === subject.pod.uid) - Number(a.uid === subject.pod.uid);
  // `RELEASED` marks a pod that Homeostat has taken out of its ReplicaSet, and is already replacing.
  const pod = pods
    .filter((each) => isLiving(each) && !Object.hasOwn(each.annotations, RELEASED))
    .sort(byPreference)
    .find((each) => watchedContainers(each).length > 0);
  if (pod === undefined) return undefined;

  const names = watchedContainers(pod);
  const preferredNames = [alert?.container, subject.container, ...names];
  const container = preferredNames.find((name) => name && names.includes(name)) ?? '';
  const isNamedByKubelet =
    API_SERVER_DETECTORS.includes(detector) && container === subject.container;
  const certainContainer = names.length === 1 || isNamedByKubelet ? container : undefined;
  return { pod, container, knownContainer: alert?.container ?? certainContainer };
};
