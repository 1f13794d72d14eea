// SPDX-License-Identifier: Apache-2.0
/**
 * Words the Incident of containers that near their memory limit, and are not known to leak. It lasts while one of them
 * waits for room, or has room and still grows. leak-status.ts takes over at the proof.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { ManualStep } from '../../../api/replication.ts';
import { wholeMib } from '../../../base/domain/text/format.ts';
import { type Resize, resizeIn } from '../../../kubernetes/objects/resizes.ts';
import type { IncidentReport } from '../../incidents/status.ts';
import type { LeakState } from '../diagnose/leaks/recovery.ts';
import { containerLimit } from '../diagnose/limits/edit.ts';

type Headline = Pick<IncidentReport, 'state' | 'reason' | 'outcome' | 'manualStep'> & {
  readonly message: string;
};

/** Memory that levels off above this fraction of the raised limit is page cache, which would fill any limit. */
const FILLED_SHARE = 0.9;

/** Lists the runs whose limit is the one that a resize has set. */
const runsWithRoom = ({ runs, actions }: LeakState) =>
  runs.flatMap((run) => {
    const leveledBytes = run.evidence?.measures['leveledBytes'];
    return actions
      .filter(({ spec }) => spec.target.uid === run.pod.uid)
      .flatMap((action) => {
        const resize = resizeIn(action);
        const isApplied = resize !== undefined && resize.toBytes === run.container.memoryLimitBytes;
        return isApplied ? { ...run, action, resize, leveledBytes } : [];
      })
      .slice(-1);
  });

/** The room ends with the pod, so the same limit has to go into the pod template. */
const permanentLimit = ({ spec, metadata }: HealingAction, resize: Resize): ManualStep => {
  const { pointer, from, to, raisesRequest } = resize;
  const { container } = spec.target;
  const [, , list = 'containers', index] = pointer.split('/');
  const own = { name: container, resources: { limits: { memory: from }, requests: {} } };
  const containers = [...Array.from({ length: Number(index) }, () => ({})), own];
  const { command = '' } = containerLimit(
    { ...spec.workload, namespace: metadata.namespace },
    { spec: { template: { spec: { [list]: containers } } } },
    {
      type: 'Memory',
      container,
      field: 'resources.limits.memory',
      observed: '',
      current: from,
      proposed: to,
    },
    raisesRequest ? ['resources.requests.memory'] : [],
  );
  return {
    purpose: `New pods get ${from} again. To keep ${to}, set that limit for container ${container} in the manifest of ${spec.workload.kind} ${spec.workload.name}, or apply this patch, which replaces its pods`,
    command,
    loses: 'nothing',
  };
};

/** Returns the headline while it is open whether a container that was given room will level off. */
export const whileInRoom = (leak: LeakState): Headline | undefined => {
  const given = runsWithRoom(leak).filter(
    ({ action }) => 'needsRoom' in action.spec.cause.measures,
  );
  const growing = given.find(({ leveledBytes }) => leveledBytes === undefined);
  if (growing === undefined) return undefined;
  const { from, to } = growing.resize;
  const others = given.length > 1 ? ` (and ${given.length - 1} more)` : '';
  const message = `pod ${growing.pod.name}${others} was given room: the memory limit of container ${growing.container.name} went from ${from} to ${to} without a restart. The pod stays if its memory levels off below ${from}`;
  return { state: 'Open', reason: 'RoomGiven', message };
};

/** Returns whether the pod that last passed its original limit has come back below it, and stayed there. */
export const hasComeBack = (leak: LeakState): boolean =>
  runsWithRoom(leak).some(
    ({ pod, leveledBytes }) =>
      pod.uid === leak.status.current?.pod.uid && leveledBytes !== undefined,
  ) &&
  leak.status.occurrences.oomKills === 0 &&
  leak.status.needsCodeFixSince === undefined;

/** Returns the headline once no container waits for room, or grows in it. */
export const afterRoom = (leak: LeakState): Headline => {
  const given = runsWithRoom(leak);
  const [highest] = given.toSorted((a, b) => (b.leveledBytes ?? 0) - (a.leveledBytes ?? 0));
  if (highest !== undefined) {
    const { container, action, resize, leveledBytes = 0 } = highest;
    const isFilled = leveledBytes > FILLED_SHARE * (container.memoryLimitBytes ?? 0);
    const like = isFilled ? 'page cache, which fills any limit' : 'a cache';
    return {
      state: 'Resolved',
      reason: 'LeveledOff',
      outcome: 'GoneByItself',
      message: `the memory of container ${container.name} has leveled off at ${wholeMib(leveledBytes)}, like ${like}, and no restart was needed`,
      ...(!isFilled && { manualStep: permanentLimit(action, resize) }),
    };
  }
  const current = leak.runs.find(({ pod }) => pod.uid === leak.status.current?.pod.uid);
  if (current === undefined)
    return { state: 'Resolved', reason: 'SubjectGone', message: 'the pod is gone' };
  const name = `the memory of pod ${current.pod.name}`;
  return (current.evidence?.classification ?? 'unknown') === 'unknown'
    ? { state: 'Open', reason: 'NoData', message: `it is not known whether ${name} still rises` }
    : {
        state: 'Resolved',
        reason: 'SignalCleared',
        outcome: 'GoneByItself',
        message: `${name} no longer rises`,
      };
};
