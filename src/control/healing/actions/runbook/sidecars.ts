// SPDX-License-Identifier: Apache-2.0
/**
 * Finds out when a Job has done its work. The Job's status does not always show that, because a sidecar that is an
 * ordinary container keeps the Job running until its deadline. A "worker" is a container that is no sidecar.
 */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { at, countAt, listAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';

const DEFAULT_CONTAINER = 'kubectl.kubernetes.io/default-container';
/** Words that mark a sidecar, in the name of a container or in the last part of its image. */
const SIDECAR = /proxy|sidecar|envoy|tunnel|pgbouncer|agent|fluent|collector/;
/** The result is read this long before the deadline, at which Kubernetes deletes the pod with its exit codes. */
const LAST_READ_MS = 20_000;

const looksLikeSidecar = (container: unknown): boolean =>
  SIDECAR.test(`${at(container, 'name')} ${textAt(container, 'image').split('/').at(-1)}`) ||
  listAt(container, 'ports').length > 0;

/** The names of the workers. They are taken from the template, which lacks the sidecars that a webhook adds. */
export const workersOf = (job: unknown): readonly unknown[] => {
  const template = at(job, 'spec', 'template');
  const containers = listAt(template, 'spec', 'containers');
  const defaultName = at(template, 'metadata', 'annotations', DEFAULT_CONTAINER);
  const annotated = containers.filter((container) => at(container, 'name') === defaultName);
  const nonSidecars = containers.filter((container) => !looksLikeSidecar(container));
  // The first list that is not empty wins: the default container, those that look like no sidecar, or else all.
  const workers = [annotated, nonSidecars].find(({ length }) => length > 0) ?? containers;
  return workers.map((container) => at(container, 'name'));
};

/**
 * Returns whether the workers of a pod with several containers have ended. Just before the deadline, one ended worker
 * is enough, because those that still run are probably sidecars too. It is false for a pod with one container, for
 * which the Job's own status is reliable.
 */
export const hasWorkEnded = (job: unknown, pod: unknown, nowMs: UnixMs): boolean => {
  const workers = workersOf(job);
  const isWorker = (status: unknown): boolean => workers.includes(at(status, 'name'));
  const statuses = listAt(pod, 'status', 'containerStatuses');
  const { ended = [], running = [] } = Object.groupBy(statuses, (status) =>
    at(status, 'state', 'terminated') ? 'ended' : 'running',
  );
  if (statuses.length <= 1 || !ended.some(isWorker)) return false;
  if (!running.some(isWorker)) return true;
  const deadlineMs =
    (timeAt(job, 'status', 'startTime') ?? Infinity) +
    1_000 * countAt(job, Infinity, 'spec', 'activeDeadlineSeconds');
  return nowMs >= deadlineMs - LAST_READ_MS;
};
