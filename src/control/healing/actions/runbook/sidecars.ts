// SPDX-License-Identifier: Apache-2.0
/** A sidecar that is an ordinary container keeps a Job running until its deadline. This finds the end of its work. Pure. */
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { at, countAt, listAt, textAt, timeAt } from '../../../../kubernetes/objects/raw-json.ts';

const DEFAULT_CONTAINER = 'kubectl.kubernetes.io/default-container';
const SIDECAR = /proxy|sidecar|envoy|tunnel|pgbouncer|agent|fluent|collector/;
/** Kubernetes deletes the pod at the deadline, and its exit codes with it. */
const LAST_READ_MS = 20_000;

const looksLikeSidecar = (container: unknown): boolean =>
  SIDECAR.test(`${at(container, 'name')} ${textAt(container, 'image').split('/').at(-1)}`) ||
  listAt(container, 'ports').length > 0;

/** The containers that do the work. One that a webhook has added is not in the template. */
export const workersOf = (job: unknown): readonly unknown[] => {
  const template = at(job, 'spec', 'template');
  const all = listAt(template, 'spec', 'containers');
  const main = at(template, 'metadata', 'annotations', DEFAULT_CONTAINER);
  const guesses = [
    all.filter((each) => at(each, 'name') === main),
    all.filter((each) => !looksLikeSidecar(each)),
  ];
  return (guesses.find(({ length }) => length > 0) ?? all).map((each) => at(each, 'name'));
};

/** Whatever outlives another container until the deadline counts as a sidecar too. The trigger then decides. */
export const hasWorkEnded = (job: unknown, pod: unknown, nowMs: UnixMs): boolean => {
  const workers = workersOf(job);
  const isWorker = (status: unknown): boolean => workers.includes(at(status, 'name'));
  const { ended = [], left = [] } = Object.groupBy(
    listAt(pod, 'status', 'containerStatuses'),
    (each) => (at(each, 'state', 'terminated') ? 'ended' : 'left'),
  );
  const deadlineMs =
    (timeAt(job, 'status', 'startTime') ?? Infinity) +
    1_000 * countAt(job, Infinity, 'spec', 'activeDeadlineSeconds');
  return (
    ended.length + left.length > 1 &&
    ended.some(isWorker) &&
    (!left.some(isWorker) || nowMs >= deadlineMs - LAST_READ_MS)
  );
};
