// SPDX-License-Identifier: Apache-2.0
/** Reads from a raw Pod why it is not Ready, in the words of Kubernetes. */

import type { PodFacts } from '../../base/domain/actions/healing.ts';
import type { PodTrouble } from '../../base/domain/cluster/entity.ts';
import { ownMessage } from './foreign-text.ts';
import { isImageMissing, isPullError } from './image-pull.ts';
import { messageOf } from './message.ts';
import { at, countAt, listAt, textAt, timeAt } from './raw-json.ts';

/** Characters that are kept of a message of a controller, the scheduler or the kubelet. */
export const MAX_STATUS_MESSAGE = 400;
/** Of those, the characters that a `PodTrouble` quotes. */
const MAX_POD_MESSAGE = 200;

/** Reasons for which every container waits while it starts. */
const NORMAL_WAITS = ['', 'ContainerCreating', 'PodInitializing'];

/** Finds a condition of a raw Pod by its type. */
export const podCondition = (raw: unknown, type: string): unknown =>
  listAt(raw, 'status', 'conditions').find((each) => textAt(each, 'type') === type);

/** True when a container's status says that it cannot start. */
export const isStuck = (status: unknown): boolean =>
  !NORMAL_WAITS.includes(textAt(status, 'state', 'waiting', 'reason'));

const hasCrashed = (status: unknown): boolean =>
  !['', 'Completed'].includes(textAt(status, 'state', 'terminated', 'reason'));

/** "Reason (message)" of a condition or a container state. */
const reasonOf = (source: unknown): string => {
  const reason = textAt(source, 'reason').slice(0, MAX_POD_MESSAGE);
  // The message of a back-off only repeats the names, with a delay that keeps changing.
  const message =
    reason === 'CrashLoopBackOff' ? '' : ownMessage({ reason, message: messageOf(source) });
  const line = message.slice(0, MAX_POD_MESSAGE).replace(/\s+/g, ' ').trim().replace(/\.$/, '');
  return line === '' ? reason : `${reason} (${line})`;
};

/**
 * The node controller sets Ready to False and touches nothing else, whereas a kubelet always gives a
 * reason, and changes ContainersReady too unless a readiness gate is the cause.
 */
const isOnLostNode = (raw: unknown): boolean =>
  textAt(podCondition(raw, 'Ready'), 'status') !== '' &&
  textAt(podCondition(raw, 'Ready'), 'reason') === '' &&
  textAt(podCondition(raw, 'ContainersReady'), 'status') === 'True';

/** Describes the first container that is not running and should be; `null`: there is none. */
const containerTrouble = (raw: unknown, { containers }: PodFacts): string | null => {
  const statuses = ['initContainerStatuses', 'containerStatuses'].flatMap((field) =>
    listAt(raw, 'status', field),
  );
  const stuck = statuses.find(isStuck);
  if (stuck !== undefined) {
    return `container ${textAt(stuck, 'name')} is in ${reasonOf(at(stuck, 'state', 'waiting'))}`;
  }
  const crashed = containers.find(({ name }) =>
    statuses.some((each) => textAt(each, 'name') === name && hasCrashed(each)),
  );
  if (crashed === undefined) return null;
  return `container ${crashed.name} has terminated (${crashed.lastTermination?.reason ?? 'Error'})`;
};

/** What the scheduler or the kubelet says of a pod that does not run. */
export interface PodObstacle {
  readonly reason: string;
  readonly message: string;
  /** Present if it is about a container that waits. */
  readonly container?: string;
}

/** Reads why a pod was ended, has no node, or cannot start a container; `null`: its status does not say. */
export const podObstacle = (raw: unknown): PodObstacle | null => {
  const wordsOf = (source: unknown): PodObstacle => ({
    reason: textAt(source, 'reason'),
    message: messageOf(source).slice(0, MAX_STATUS_MESSAGE),
  });
  if (textAt(raw, 'status', 'phase') === 'Failed')
    return textAt(raw, 'status', 'reason') === '' ? null : wordsOf(at(raw, 'status'));
  if (textAt(podCondition(raw, 'Ready'), 'status') === 'True') return null;
  const scheduled = podCondition(raw, 'PodScheduled');
  if (textAt(scheduled, 'status') === 'False') return wordsOf(scheduled);
  const stuck = ['initContainerStatuses', 'containerStatuses']
    .flatMap((field) => listAt(raw, 'status', field))
    .find(isStuck);
  return stuck === undefined
    ? null
    : { ...wordsOf(at(stuck, 'state', 'waiting')), container: textAt(stuck, 'name') };
};

const pullOf = (raw: unknown): Pick<PodTrouble, 'isImageMissing'> => {
  const { reason = '', message = '' } = podObstacle(raw) ?? {};
  const isMissing = isPullError(reason) ? isImageMissing(reason, message) : undefined;
  return isMissing === undefined ? {} : { isImageMissing: isMissing };
};

/** Reads the longest delay from messages such as "back-off 1m20s restarting failed container"; 0: there is none. */
const backoffMsOf = (raw: unknown): number =>
  Math.max(
    0,
    ...listAt(raw, 'status', 'containerStatuses').map((status) => {
      const message = textAt(status, 'state', 'waiting', 'message');
      const [, minutes = 0, seconds = 0] = /^back-off (?:(\d+)m)?(\d+)s /.exec(message) ?? [];
      return 1_000 * (60 * Number(minutes) + Number(seconds));
    }),
  );

/** The fields of a probe that {@link startupMsOf} reads. */
export const PROBE_TIMING = ['initialDelaySeconds', 'periodSeconds', 'failureThreshold'] as const;

/** Returns how long the probes of a container let it take to start. The defaults are those of Kubernetes. */
export const startupMsOf = (container: unknown): number => {
  const probe = at(container, 'startupProbe');
  const attempts = countAt(probe, 3, 'failureThreshold') * countAt(probe, 10, 'periodSeconds');
  const startup = probe === undefined ? 0 : countAt(probe, 0, 'initialDelaySeconds') + attempts;
  return 1_000 * Math.max(startup, countAt(container, 0, 'readinessProbe', 'initialDelaySeconds'));
};

/**
 * Says why a pod is not Ready; `null`: it is Ready, has ended, or is being deleted on a node that works.
 * @param isStarting it has never been Ready, and nothing in it has crashed
 */
export const podTrouble = (raw: unknown, pod: PodFacts, isStarting: boolean): PodTrouble | null => {
  if (pod.ready || pod.phase === 'Succeeded' || pod.phase === 'Failed') return null;
  const ready = podCondition(raw, 'Ready');
  const sinceMs = timeAt(ready, 'lastTransitionTime') ?? pod.createdAtMs;
  if (pod.nodeName !== null && isOnLostNode(raw)) {
    return { state: 'NodeLost', text: `on node ${pod.nodeName}, which is not Ready`, sinceMs };
  }
  if (pod.deleting) return null;
  const scheduled = podCondition(raw, 'PodScheduled');
  if (textAt(scheduled, 'status') === 'False') {
    const text = `Pending: ${reasonOf(scheduled) || 'not scheduled'}`;
    return { state: 'Unschedulable', text, sinceMs };
  }
  const phase = pod.phase === 'Pending' ? 'Pending' : 'not Ready';
  const container = containerTrouble(raw, pod);
  if (container !== null) {
    const [text, backoffMs] = [`${phase}: ${container}`, backoffMsOf(raw)];
    return { state: 'Waiting', text, sinceMs, ...(backoffMs > 0 && { backoffMs }), ...pullOf(raw) };
  }
  if (isStarting) {
    const startupMs = Math.max(0, ...listAt(raw, 'spec', 'containers').map(startupMsOf));
    const text = 'starting and not Ready yet';
    return { state: 'Starting', text, sinceMs, ...(startupMs > 0 && { startupMs }) };
  }
  const isGated = textAt(ready, 'reason') === 'ReadinessGatesNotReady';
  return { state: 'NotReady', text: isGated ? `${phase}: ReadinessGatesNotReady` : phase, sinceMs };
};
