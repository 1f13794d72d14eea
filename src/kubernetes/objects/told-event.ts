// SPDX-License-Identifier: Apache-2.0
/**
 * Which Events say who changed a workload and why, and which are only the noise of pods that come and go.
 * Sources: kubernetes pkg/controller (deployment, podautoscaler, tainteviction) and pkg/kubelet/events,
 * KEDA pkg/eventreason, autoscaler vertical-pod-autoscaler/pkg/updater.
 */

import type { KubernetesEvent } from '../../base/domain/cluster/told-event.ts';
import { filteredMessage } from './foreign-text.ts';
import { messageOf } from './message.ts';
import { at, countAt, textAt, timeAt } from './raw-json.ts';

/** Nine of ten Events are these: the API server leaves them out. */
const NOISE = [
  'Scheduled',
  'Pulling',
  'Pulled',
  'Created',
  'Started',
  'SuccessfulCreate',
  'SuccessfulDelete',
  'Unhealthy',
  'BackOff',
  'FailedScheduling',
  'FailedMount',
];

/** Selects the Events that are worth a look. */
export const TELLING_EVENTS = NOISE.map((reason) => `reason!=${reason}`).join(',');

const TELLING: ReadonlySet<string> = new Set([
  // Scaling, by the autoscalers and by whoever changes `replicas`.
  'SuccessfulRescale',
  'FailedRescale',
  'ScalingReplicaSet',
  'KEDAScaleTargetActivated',
  'KEDAScaleTargetDeactivated',
  'KEDAScaleTargetActivationFailed',
  'KEDAScalerFailed',
  'ScaledObjectPaused',
  'ScaledObjectUnpaused',
  'ScaledObjectFallbackActivated',
  'ScaledObjectFallbackDeactivated',
  // Pods that somebody ends or changes.
  'EvictedByVPA',
  'InPlaceResizedByVPA',
  'Evicted',
  'Preempted',
  'TaintManagerEviction',
  'DeploymentRollback',
  'DeploymentRollbackRevisionNotFound',
]);

/** Every end of a container is such an Event; only a failed probe says that somebody wanted it. */
const isProbe = (raw: unknown): boolean =>
  textAt(raw, 'reason') === 'Killing' && textAt(raw, 'message').includes(' failed ');

const MAX_MESSAGE = 512;
/** Whoever says much within ten minutes has one Event, whose text is always the newest (client-go, events_cache.go). */
const COMBINED = '(combined from similar events): ';

/** Reads an Event (`v1`); `null`: it does not say who changed something. */
export const toldEvent = (raw: unknown): KubernetesEvent | null => {
  const reason = textAt(raw, 'reason');
  if (!TELLING.has(reason) && !isProbe(raw)) return null;
  const firstMs =
    timeAt(raw, 'firstTimestamp') ??
    timeAt(raw, 'eventTime') ??
    timeAt(raw, 'metadata', 'creationTimestamp');
  const id = textAt(raw, 'metadata', 'uid');
  if (firstMs === null || id === '') return null;
  const about = at(raw, 'involvedObject');
  const lastMs =
    timeAt(raw, 'series', 'lastObservedTime') ?? timeAt(raw, 'lastTimestamp') ?? firstMs;
  const said = messageOf(raw);
  const isCombined = said.startsWith(COMBINED);
  const message = said.slice(isCombined ? COMBINED.length : 0);
  const count = Math.max(countAt(raw, 1, 'series', 'count'), countAt(raw, 1, 'count'));
  return {
    id: isCombined ? `${id} ${lastMs}` : id,
    namespace: textAt(about, 'namespace'),
    kind: textAt(about, 'kind'),
    name: textAt(about, 'name'),
    by: textAt(raw, 'reportingComponent') || textAt(raw, 'source', 'component'),
    reason,
    message: filteredMessage({ reason, message }).slice(0, MAX_MESSAGE),
    firstMs: isCombined ? lastMs : firstMs,
    lastMs,
    count: isCombined ? 1 : count,
  };
};

/** What a watch needs to keep of an Event: little, as most are of no interest. */
export const trimmedEvent = <T extends { readonly metadata: object }>(raw: T): T => {
  const { name, namespace, uid, resourceVersion, creationTimestamp } = raw.metadata as Readonly<
    Record<string, unknown>
  >;
  const metadata = { name, namespace, uid, resourceVersion, creationTimestamp };
  return (toldEvent(raw) === null ? { metadata } : { ...raw, metadata }) as T;
};
