// SPDX-License-Identifier: Apache-2.0
/** Describes the pods and Events of a workload that is down. Pure. */

import { selectorText } from '../../base/domain/cluster/label-selector.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { shortImage } from '../../control/incidents/text/release.ts';
import type { KubeObject } from '../../kubernetes/client/resource.ts';
import { messageOf } from '../../kubernetes/objects/message.ts';
import { at, countAt, listAt, textAt, textsAt, timeAt } from '../../kubernetes/objects/raw-json.ts';
import type { PodTotals } from '../model/overview.ts';
import type { Badge, WorkloadId } from '../model/parts.ts';
import type { EventRow, LogSource, PodRow } from '../model/pods.ts';
import { worstFirst } from './parts.ts';

/** A run that ended longer ago says nothing about the present one. */
const RECENT_MS = 10 * 60_000;
const MAX_MESSAGE = 1_024;
/** Of pods, and of Events. */
export const MAX_LISTED = 6;

/** A pod, and where more can be read about it. */
export interface DescribedPod {
  readonly row: PodRow;
  readonly uid: string;
  readonly claims: readonly string[];
  readonly log: LogSource | null;
}

/** Returns whether a reference is to a workload, or to a ReplicaSet or Job that is named after it. */
const refersTo = ({ kind, name }: WorkloadId, reference: unknown): boolean => {
  const [its, named] = [textAt(reference, 'kind'), textAt(reference, 'name')];
  return its === kind
    ? named === name
    : its === (kind === 'CronJob' ? 'Job' : 'ReplicaSet') && named.replace(/-[^-]+$/, '') === name;
};

const stateOf = (pod: KubeObject, container: unknown): Badge => {
  const condition = (type: string) =>
    listAt(pod, 'status', 'conditions').find((each) => textAt(each, 'type') === type);
  const phase = textAt(pod, 'status', 'phase');
  if (at(pod, 'metadata', 'deletionTimestamp')) return { health: 'neutral', text: 'Terminating' };
  if (phase === 'Succeeded') return { health: 'neutral', text: 'Completed' };
  // Without a probe, a pod is Ready between its crashes.
  if (textAt(condition('Ready'), 'status') === 'True')
    return at(container, 'lastState', 'terminated')
      ? { health: 'warning', text: 'Restarted' }
      : { health: 'ok', text: 'Ready' };
  const text =
    textAt(pod, 'status', 'reason') ||
    textAt(container, 'state', 'waiting', 'reason') ||
    textAt(container, 'state', 'terminated', 'reason') ||
    textAt(condition('PodScheduled'), 'reason') ||
    (phase === 'Running' ? 'Not Ready' : phase || 'Pending');
  // Evicted pods stay for days, and must not hide their replacements.
  return { health: phase === 'Failed' ? 'warning' : 'critical', text };
};

const REQUIRED_NODES = [
  'nodeAffinity',
  'requiredDuringSchedulingIgnoredDuringExecution',
  'nodeSelectorTerms',
];

/** The scheduler says that no node matches or has room, but not for what. */
const needsOf = (pod: KubeObject): string => {
  const pairs = (matchLabels: Readonly<Record<string, string>>) => selectorText({ matchLabels });
  const terms = listAt(pod, 'spec', 'affinity', ...REQUIRED_NODES).map((term) =>
    listAt(term, 'matchExpressions')
      .map((each) =>
        `${textAt(each, 'key')} ${textAt(each, 'operator')} ${listAt(each, 'values')}`.trim(),
      )
      .join(' and '),
  );
  const requests = listAt(pod, 'spec', 'containers').map((each) =>
    pairs(textsAt(each, 'resources', 'requests')),
  );
  return Object.entries({
    nodeSelector: pairs(textsAt(pod, 'spec', 'nodeSelector')),
    nodeAffinity: terms.filter(Boolean).join(' or '),
    requests: requests.filter(Boolean).join(' + '),
  })
    .flatMap(([field, text]) => (text === '' ? [] : `${field}: ${text}`))
    .join('; ')
    .slice(0, MAX_MESSAGE);
};

export const describePod = (pod: KubeObject, nowMs: UnixMs): DescribedPod => {
  const { name, uid = '' } = pod.metadata;
  const containers = ['initContainerStatuses', 'containerStatuses'].flatMap((field) =>
    listAt(pod, 'status', field),
  );
  const hasCrashed = (each: unknown): boolean => {
    const endedMs = timeAt(each, 'lastState', 'terminated', 'finishedAt');
    if (endedMs === null) return false;
    return at(each, 'state', 'running') === undefined || nowMs - endedMs < RECENT_MS;
  };
  const unready = containers.filter((each) => at(each, 'ready') !== true);
  const container =
    unready.find(hasCrashed) ??
    unready[0] ??
    containers.find((each) => at(each, 'state', 'running') && hasCrashed(each));
  const ended = at(container, 'state', 'terminated');
  const previous = ended === undefined && hasCrashed(container);
  const end = previous ? at(container, 'lastState', 'terminated') : ended;
  const hasRun = (end ?? at(container, 'state', 'running')) !== undefined;
  return {
    uid,
    row: {
      name,
      state: stateOf(pod, container),
      restarts: containers.reduce<number>((sum, each) => sum + countAt(each, 0, 'restartCount'), 0),
      lastEnd: end ? `${textAt(end, 'reason') || 'Ended'}, exit code ${at(end, 'exitCode')}` : '',
      node: textAt(pod, 'spec', 'nodeName'),
      needs: at(pod, 'spec', 'nodeName') ? '' : needsOf(pod),
      createdMs: timeAt(pod, 'metadata', 'creationTimestamp') ?? nowMs,
    },
    claims: listAt(pod, 'spec', 'volumes').flatMap(
      (each) => textAt(each, 'persistentVolumeClaim', 'claimName') || [],
    ),
    log: hasRun ? { pod: name, container: textAt(container, 'name'), previous } : null,
  };
};

export const ownPods = (workload: WorkloadId, pods: readonly KubeObject[], nowMs: UnixMs) =>
  pods
    .filter(({ metadata }) =>
      [{ ...metadata, kind: 'Pod' }, ...(metadata.ownerReferences ?? [])].some((each) =>
        refersTo(workload, each),
      ),
    )
    .map((pod) => describePod(pod, nowMs));

/** The order is stable while restarts go on, so that the log stays that of one pod. */
export const troubledFirst = ({ row: a }: DescribedPod, { row: b }: DescribedPod): number =>
  worstFirst(a.state.health, b.state.health) ||
  Number(b.lastEnd !== '') - Number(a.lastEnd !== '') ||
  b.createdMs - a.createdMs ||
  a.name.localeCompare(b.name);

/** Describes an Event if it is about the workload, one of these pods, or their volume claims. */
export const eventOf = (
  event: KubeObject,
  workload: WorkloadId,
  pods: readonly DescribedPod[],
): readonly EventRow[] => {
  const about = at(event, 'involvedObject');
  const [kind, name] = [textAt(about, 'kind'), textAt(about, 'name')];
  const concernsPod = pods.some(
    ({ uid, claims }) =>
      uid === textAt(about, 'uid') || (kind === 'PersistentVolumeClaim' && claims.includes(name)),
  );
  // The rest of the screen says what Homeostat has found.
  const isOwn = textAt(event, 'reportingComponent').includes('homeostat');
  if (isOwn || !(concernsPod || refersTo(workload, about))) return [];
  return [
    {
      reason: textAt(event, 'reason'),
      isWarning: textAt(event, 'type') === 'Warning',
      message: messageOf(event).slice(0, MAX_MESSAGE).toWellFormed(),
      object: `${kind} ${name}`,
      count: Math.max(countAt(event, 1, 'series', 'count'), countAt(event, 1, 'count')),
      lastMs:
        timeAt(event, 'series', 'lastObservedTime') ??
        timeAt(event, 'lastTimestamp') ??
        timeAt(event, 'metadata', 'creationTimestamp') ??
        0,
    },
  ];
};

/** Adds up Events that say the same, as those of replicas do. */
export const mergedEvents = (events: readonly EventRow[]): readonly EventRow[] => {
  // The words with a digit or a hyphen are names, UIDs and addresses of pods.
  const keyOf = ({ reason, message }: EventRow) =>
    [reason, ...message.split(' ').filter((word) => !/[\d-]/.test(word))].join(' ');
  const sorted = events.toSorted(
    (a, b) => Number(b.isWarning) - Number(a.isWarning) || b.lastMs - a.lastMs,
  );
  return [...Map.groupBy(sorted, keyOf).values()].map((same) => ({
    ...(same[0] as EventRow),
    count: same.reduce((sum, { count }) => sum + count, 0),
  }));
};

/** Keyed by `Kind/name` of the owner. */
export type TotalsByOwner = Map<string, PodTotals>;

const NO_PODS: PodTotals = { ready: 0, total: 0, restarts: 0, versions: [] };

const added = (a: PodTotals, b: PodTotals): PodTotals => ({
  ready: a.ready + b.ready,
  total: a.total + b.total,
  restarts: a.restarts + b.restarts,
  versions: [...new Set([...a.versions, ...b.versions])].sort(),
});

/** The tag, else the start of the digest, of the container that kubectl would choose. */
const versionOf = (pod: KubeObject): string => {
  const containers = listAt(pod, 'spec', 'containers');
  const name = pod.metadata.annotations?.['kubectl.kubernetes.io/default-container'];
  const main = containers.find((each) => at(each, 'name') === name) ?? containers[0];
  return shortImage(textAt(main, 'image')).split(':')[1] ?? 'latest';
};

/** Adds pods of one namespace to its totals. */
export const countPods = (
  pods: readonly KubeObject[],
  totals: TotalsByOwner = new Map(),
): TotalsByOwner => {
  for (const pod of pods) {
    if (
      at(pod, 'metadata', 'deletionTimestamp') ||
      ['Succeeded', 'Failed'].includes(textAt(pod, 'status', 'phase'))
    )
      continue;
    const { kind, name } = pod.metadata.ownerReferences?.[0] ?? {
      kind: 'Pod',
      name: pod.metadata.name,
    };
    const own = {
      ready: Number(stateOf(pod, undefined).health === 'ok'),
      total: 1,
      restarts: describePod(pod, 0).row.restarts,
      versions: [versionOf(pod)],
    };
    totals.set(`${kind}/${name}`, added(totals.get(`${kind}/${name}`) ?? NO_PODS, own));
  }
  return totals;
};

export const podTotalsOf = (workload: WorkloadId, totals: TotalsByOwner): PodTotals =>
  [...totals]
    .filter(([key]) => {
      const [kind, name] = key.split('/');
      return refersTo(workload, { kind, name });
    })
    .reduce((sum, [, each]) => added(sum, each), NO_PODS);
