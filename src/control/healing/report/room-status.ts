// SPDX-License-Identifier: Apache-2.0
/**
 * Words the Incident of containers that near their memory limit, and are not known to leak. It lasts while one of them
 * waits for room, or has room and still grows. leak-status.ts takes over when one is due.
 */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { ManualStep } from '../../../api/replication.ts';
import { hasRoom, RESIDENT_METRICS } from '../../../base/domain/evidence/room.ts';
import { humanDuration } from '../../../base/domain/text/duration.ts';
import { wholeMib } from '../../../base/domain/text/format.ts';
import { type Resize, resizeIn } from '../../../kubernetes/objects/resizes.ts';
import type { IncidentReport } from '../../incidents/status.ts';
import { type LeakState, SILENCE_MS } from '../diagnose/leaks/recovery.ts';
import { containerLimit } from '../diagnose/limits/edit.ts';

type Headline = Pick<IncidentReport, 'state' | 'reason' | 'outcome' | 'manualStep'> & {
  readonly message: string;
};

/** Memory that levels off above this fraction of the raised limit may be page cache, which would fill any limit. */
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

type RunWithRoom = ReturnType<typeof runsWithRoom>[number];

/** The analysis may need this long to learn of a resize, and samples may be missing for as long without a report. */
const GRACE_MS = 120_000;

const unseenMs = ({ evidence }: RunWithRoom): number => evidence?.measures['unseenMs'] ?? 0;

/** Returns whether the analysis takes the raised limit for the pod's own, as the policy no longer gives room. */
const isAbandoned = ({ evidence, action, resize }: RunWithRoom, nowMs: number): boolean =>
  evidence !== null &&
  !hasRoom(evidence) &&
  evidence.measures['limitBytes'] === resize.toBytes &&
  nowMs - Date.parse(action.status?.actedAt ?? '') >= GRACE_MS;

/** Lists the runs that were given room, and have not leveled off. */
const undecided = (leak: LeakState): readonly RunWithRoom[] =>
  runsWithRoom(leak).filter((run) => run.leveledBytes === undefined);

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

const unexplainedBytes = ({ evidence }: RunWithRoom): number =>
  evidence?.measures['unexplainedBytes'] ?? 0;

const withDoubt = (message: string, run: RunWithRoom): string =>
  unexplainedBytes(run) === 0
    ? message
    : `${message}. Part of it may be page cache, which is harmless. ${RESIDENT_METRICS}`;

/** Returns the headline while it is open whether a container that was given room will level off. */
export const whileInRoom = (leak: LeakState): Headline | undefined => {
  const given = runsWithRoom(leak);
  const growing = undecided(leak).find(
    (run) => !isAbandoned(run, leak.nowMs) && unseenMs(run) < GRACE_MS,
  );
  if (growing === undefined) return undefined;
  const { from, to } = growing.resize;
  const others = given.length > 1 ? ` (and ${given.length - 1} more)` : '';
  const message = `pod ${growing.pod.name}${others} was given room: the memory limit of container ${growing.container.name} went from ${from} to ${to} without a restart. The pod stays if its memory levels off`;
  return { state: 'Open', reason: 'RoomGiven', message: withDoubt(message, growing) };
};

/** Returns whether a pod has shown that its template only needs a higher limit. */
export const needsHigherLimit = (leak: LeakState): boolean =>
  runsWithRoom(leak).some(
    ({ evidence, leveledBytes }) => leveledBytes && evidence?.measures['plateauBytes'],
  );

/** Returns the headline if it cannot be seen how a run with room goes on. Its pod keeps the raised limit. */
const withoutVerdict = (run: RunWithRoom, nowMs: number): Headline => {
  const { pod, action, resize } = run;
  const unknown = `pod ${pod.name} keeps its limit of ${resize.to}, and it is not known whether its memory levels off`;
  const ended = { state: 'Resolved', manualStep: permanentLimit(action, resize) } as const;
  if (isAbandoned(run, nowMs))
    return {
      ...ended,
      reason: 'SubjectGone',
      message: `the policy no longer gives room: ${unknown}`,
    };
  return unseenMs(run) < SILENCE_MS
    ? { state: 'Open', reason: 'NoData', message: `memory samples are missing: ${unknown}` }
    : {
        ...ended,
        reason: 'NoData',
        message: `no memory samples have arrived for ${humanDuration(SILENCE_MS)}: ${unknown}`,
      };
};

/** Returns the headline once no container waits for room, or grows in it. */
export const afterRoom = (leak: LeakState): Headline => {
  const [unknown] = undecided(leak).toSorted((a, b) => unseenMs(a) - unseenMs(b));
  if (unknown !== undefined) return withoutVerdict(unknown, leak.nowMs);
  const given = runsWithRoom(leak);
  const [highest] = given.toSorted((a, b) => (b.leveledBytes ?? 0) - (a.leveledBytes ?? 0));
  if (highest !== undefined) {
    const { container, action, resize, leveledBytes = 0 } = highest;
    const totalBytes = Math.max(leveledBytes, highest.evidence?.measures['floorBytes'] ?? 0);
    const isFilled =
      unexplainedBytes(highest) > 0 &&
      totalBytes > FILLED_SHARE * (container.memoryLimitBytes ?? 0);
    const isTooLow = leveledBytes >= resize.fromBytes && !isFilled;
    const level = `the memory of container ${container.name} has leveled off at ${wholeMib(leveledBytes)}`;
    const message = isTooLow
      ? `${level}, so its limit of ${resize.from} is too low. New pods get room, and are not restarted for it`
      : `${level}, like a cache, and no restart was needed`;
    return {
      state: 'Resolved',
      reason: 'LeveledOff',
      outcome: 'GoneByItself',
      message: withDoubt(message, highest),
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
