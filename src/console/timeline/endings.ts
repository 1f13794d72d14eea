// SPDX-License-Identifier: Apache-2.0
/** Who ended pods and containers, besides rollouts and scaling. */
import type { KubernetesEvent } from '../../base/domain/cluster/told-event.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { countAt, listAt, textAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { Activity, WhyFacts } from './activity.ts';

type Description = Pick<Activity, 'who' | 'did' | 'because' | 'mark'>;

const DESCRIBERS: Readonly<Record<string, (event: KubernetesEvent) => Description>> = {
  Killing: ({ name, message }) => {
    const [, container = '', probe = ''] = /^Container (\S+) failed (.*?)(,|$)/.exec(message) ?? [];
    return {
      who: 'kubelet',
      did: `restarted ${container} in ${name}`,
      because: `it failed its ${probe || 'probe'}`,
      mark: 'bad',
    };
  },
  EvictedByVPA: ({ name }) => ({
    who: 'VPA',
    did: `evicted ${name}`,
    because: 'its replacement gets the recommended resources',
    mark: 'plain',
  }),
  InPlaceResizedByVPA: ({ name }) => ({
    who: 'VPA',
    did: `changed the resources of ${name} in place`,
    because: 'its recommendation changed',
    mark: 'plain',
  }),
  Evicted: ({ name, message }) => ({
    who: 'kubelet',
    did: `evicted ${name}`,
    because: message,
    mark: 'bad',
  }),
  Preempted: ({ name, message }) => ({
    who: 'scheduler',
    did: `preempted ${name} for a pod of higher priority`,
    because: message,
    mark: 'bad',
  }),
  TaintManagerEviction: ({ name, message }) => ({
    who: 'node controller',
    did: `evicted ${name}`,
    because: `its node has a taint that it does not tolerate: ${message}`,
    mark: 'bad',
  }),
};

const fromEvent = (event: KubernetesEvent): readonly Activity[] => {
  const reported = Object.hasOwn(DESCRIBERS, event.reason)
    ? DESCRIBERS[event.reason]?.(event)
    : undefined;
  // A cancelled eviction is none.
  if (reported === undefined || /^Cancel/.test(event.message)) return [];
  const { reason, name, lastMs: atMs, count: times } = event;
  return [
    { ...reported, atMs, times, see: `pod/${name}`, series: `${reason} ${reported.because}` },
  ];
};

/** The last end of a container, which its pod keeps as long as it lives. */
const fromStatus = (pod: KubeObject, status: unknown): readonly Activity[] => {
  const atMs = timeAt(status, 'lastState', 'terminated', 'finishedAt');
  if (atMs === null) return [];
  const reason = textAt(status, 'lastState', 'terminated', 'reason');
  const isMemory = reason === 'OOMKilled';
  const code = countAt(status, 0, 'lastState', 'terminated', 'exitCode');
  const count = countAt(status, 1, 'restartCount');
  const container = textAt(status, 'name');
  return [
    {
      atMs,
      who: isMemory ? 'kernel' : `container ${container}`,
      did: isMemory
        ? `killed ${container} in ${pod.metadata.name}`
        : `terminated in ${pod.metadata.name} with exit code ${code}`,
      because: isMemory ? 'it used more memory than its limit' : '',
      mark: code === 0 ? 'plain' : 'bad',
      see: `pod/${pod.metadata.name}`,
      times: count,
    },
  ];
};

/** A container ends some time after the kubelet said why. */
const GRACE_MS = 60_000;

/** Lists who ended pods and containers. */
export const endings = ({ events, pods }: WhyFacts): readonly Activity[] => {
  const reported = events.flatMap(fromEvent);
  const seen = pods.flatMap((pod) =>
    listAt(pod, 'status', 'containerStatuses').flatMap((status) => fromStatus(pod, status)),
  );
  const isReported = (end: Activity): boolean =>
    reported.some(({ see, atMs }) => see === end.see && Math.abs(atMs - end.atMs) <= GRACE_MS);
  return [...reported, ...seen.filter((end) => !isReported(end))];
};
