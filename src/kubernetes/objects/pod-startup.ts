// SPDX-License-Identifier: Apache-2.0
/** How long the manifest of a pod lets it take to start, and what else it waits for. */

import type { PodFacts } from '../../base/domain/actions/healing.ts';
import { PROGRESS_DEADLINE_MS } from '../../base/domain/cluster/workload-kinds.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { isStuck, podCondition, startupMsOf } from './pod-trouble.ts';
import { at, countAt, listAt, textAt, timeAt } from './raw-json.ts';

const containersOf = (pod: unknown) =>
  (['initContainer', 'container'] as const).flatMap((field) =>
    listAt(pod, 'spec', `${field}s`).map((spec) => ({
      spec,
      status: listAt(pod, 'status', `${field}Statuses`).find(
        (each) => at(each, 'name') === at(spec, 'name'),
      ),
      isInit: field === 'initContainer' && at(spec, 'restartPolicy') !== 'Always',
    })),
  );

type Container = ReturnType<typeof containersOf>[number];

const writesClaim = (pod: unknown, { spec }: Container): boolean =>
  listAt(pod, 'spec', 'volumes').some(
    (volume) =>
      at(volume, 'persistentVolumeClaim') !== undefined &&
      listAt(spec, 'volumeMounts').some(
        (mount) => at(mount, 'name') === at(volume, 'name') && at(mount, 'readOnly') !== true,
      ),
  );

/** The kubelet starts such a container again and again, so that it would be starting forever. */
const hasUsedItsTime = ({ spec, status }: Container, unreadyMs: UnixMs): boolean => {
  const [fromMs = 0, toMs = 0] = ['startedAt', 'finishedAt'].map(
    (field) => timeAt(status, 'lastState', 'terminated', field) ?? 0,
  );
  // The first probe may come at once, and not after a period.
  const periodMs = 1_000 * countAt(spec, 10, 'startupProbe', 'periodSeconds');
  return fromMs >= unreadyMs && toMs - fromMs >= startupMsOf(spec) - periodMs;
};

const cannotStart = ({ status }: Container): boolean =>
  isStuck(status) || countAt(status, 0, 'restartCount') > 0;

const isTrue = (pod: unknown, type: string): boolean =>
  textAt(podCondition(pod, type), 'status') === 'True';

const scheduledMsOf = (pod: unknown): UnixMs | null =>
  isTrue(pod, 'PodScheduled')
    ? timeAt(podCondition(pod, 'PodScheduled'), 'lastTransitionTime')
    : null;

/** So many are named in a message. */
const MAX_GATES = 2;

export const waitsOf = (pod: unknown): Pick<PodFacts, 'scheduledAtMs' | 'closedGates'> => {
  if (isTrue(pod, 'Ready')) return {};
  const scheduledAtMs = scheduledMsOf(pod) ?? 0;
  const closedGates = listAt(pod, 'spec', 'readinessGates')
    .map((gate) => textAt(gate, 'conditionType'))
    .filter((type) => !isTrue(pod, type))
    .slice(0, MAX_GATES);
  // The kubelet sets Ready a moment after the last gate has opened.
  const isGated =
    textAt(podCondition(pod, 'Ready'), 'reason') === 'ReadinessGatesNotReady' ||
    (isTrue(pod, 'ContainersReady') && closedGates.length > 0);
  return {
    ...(scheduledAtMs > (timeAt(pod, 'metadata', 'creationTimestamp') ?? 0) && { scheduledAtMs }),
    ...(isGated && { closedGates }),
  };
};

/** How much later than its containers a Ready pod became Ready. */
export const gatedMsOf = (pod: unknown): number => {
  const [ownMs, readyMs] = ['ContainersReady', 'Ready'].map((type) =>
    isTrue(pod, type) ? timeAt(podCondition(pod, type), 'lastTransitionTime') : null,
  );
  return ownMs && readyMs ? Math.max(0, readyMs - ownMs) : 0;
};

const untilMsOf = (pod: unknown): UnixMs => {
  const ready = podCondition(pod, 'Ready');
  const createdMs = timeAt(pod, 'metadata', 'creationTimestamp') ?? 0;
  const unreadyMs = timeAt(ready, 'lastTransitionTime') ?? createdMs;
  const all = containersOf(pod);
  const longestMs = Math.max(0, ...all.map(({ spec }) => startupMsOf(spec)));
  const ofRunning = all.map((each) => {
    const startedMs = timeAt(each.status, 'state', 'running', 'startedAt');
    if (startedMs === null) return 0;
    // Files are often converted by an init container, which cannot have a probe.
    if (each.isInit)
      return writesClaim(pod, each) ? startedMs + Math.max(longestMs, PROGRESS_DEADLINE_MS) : 0;
    const wasReady = startedMs < unreadyMs && at(each.status, 'started') !== false;
    const allowedMs = wasReady || hasUsedItsTime(each, unreadyMs) ? 0 : startupMsOf(each.spec);
    return allowedMs && startedMs + allowedMs;
  });
  const isAboutToRun =
    textAt(pod, 'status', 'phase') === 'Pending' &&
    textAt(podCondition(pod, 'PodScheduled'), 'status') !== 'False' &&
    !all.some(cannotStart);
  const fromMs = scheduledMsOf(pod) ?? createdMs;
  return Math.max(isAboutToRun && longestMs > 0 ? fromMs + longestMs : 0, ...ofRunning);
};

/** Computes it for a whole pod, or returns what a trimmed one carries. 0: it has no time left. */
export const startupOf = (pod: unknown): { readonly startsUntilMs?: UnixMs } => {
  const carried = at(pod, 'startsUntilMs');
  if (typeof carried === 'number') return { startsUntilMs: carried };
  if (textAt(podCondition(pod, 'Ready'), 'status') === 'True') return {};
  const startsUntilMs = untilMsOf(pod);
  return startsUntilMs > 0 || containersOf(pod).some(({ spec }) => startupMsOf(spec) > 0)
    ? { startsUntilMs }
    : {};
};
