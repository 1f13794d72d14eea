// SPDX-License-Identifier: Apache-2.0
/** Chooses the pod and the container that a rule acts on. Pure. */

import type { PodFacts, WorkloadFacts } from '../../../base/domain/actions/healing.ts';
import { containerKey } from '../../../base/domain/cluster/entity.ts';
import { RELEASED } from '../../../base/domain/cluster/marks.ts';
import { isBatch } from '../../../base/domain/cluster/workloads/batch.ts';
import type { SeenAlert } from '../../../base/domain/evidence/alert.ts';
import { type Evidence, LOG_TEXT } from '../../../base/domain/evidence/evidence.ts';
import type { WatchedPolicy } from '../../../kubernetes/cache/targets.ts';
import { isLiving } from '../../gather/population.ts';
import { API_SERVER_DETECTORS } from '../../safety/signal-trust.ts';

interface RuleTarget {
  readonly pod: Pick<PodFacts, 'namespace' | 'name' | 'uid' | 'templateHash'>;
  readonly container: string;
  /** The container that is known to be meant. Without it, `container` is a guess. */
  readonly meant?: string | undefined;
}

/** Returns whether a trigger says itself which pod it is about. */
export const namesPod = (
  { detector, deadlock }: Evidence,
  alert: Pick<SeenAlert, 'podUid'> | undefined,
): boolean =>
  alert
    ? alert.podUid !== undefined
    : deadlock !== undefined ||
      [...API_SERVER_DETECTORS, LOG_TEXT, 'MemoryLeak', 'VolumeFilling'].includes(detector);

/**
 * Prefers the pod where the trigger shows most. A Job or CronJob may have none left, and stands for itself.
 * @param alert if it names no pod, one that is not Ready goes first
 */
export const ruleTargetOf = (
  { subject, detector }: Evidence,
  { targets }: WatchedPolicy,
  { workload, pods }: { readonly workload: WorkloadFacts; readonly pods: readonly PodFacts[] },
  alert?: Pick<SeenAlert, 'podUid' | 'container'>,
): RuleTarget | undefined => {
  if (isBatch(workload.ref)) return { pod: { ...workload.ref, templateHash: '' }, container: '' };
  const [podUid, named] = [alert ? alert.podUid : subject.pod.uid, alert?.container];
  const watched = new Set(targets.containers);
  const watchedIn = ({ uid, containers }: PodFacts) =>
    containers.flatMap(({ name }) => (watched.has(containerKey(uid, name)) ? name : []));
  const rank = ({ ready, uid }: PodFacts): number =>
    4 * Number(uid !== podUid) + 2 * Number(ready) + Number(uid !== subject.pod.uid);
  const pod = pods
    .filter((each) => isLiving(each) && !Object.hasOwn(each.annotations, RELEASED))
    .sort((a, b) => rank(a) - rank(b))
    .find((each) => watchedIn(each).length > 0);
  if (pod === undefined) return undefined;
  const names = watchedIn(pod);
  const container =
    [named, subject.container, ...names].find((each) => each && names.includes(each)) ?? '';
  const isShown =
    names.length === 1 ||
    (API_SERVER_DETECTORS.includes(detector) && container === subject.container);
  return { pod, container, meant: named ?? (isShown ? container : undefined) };
};
