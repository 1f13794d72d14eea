// SPDX-License-Identifier: Apache-2.0
/** Groups the Incidents that have one cause, for lists and for counting. Nothing is decided by it. Pure. */
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { counted } from '../../base/domain/text/format.ts';
import { endOfHarm } from '../../control/incidents/harm-end.ts';
import {
  factsOf,
  isFailure,
  isLeak,
  isOpenedByTrigger,
} from '../../control/incidents/text/facts.ts';
import { harmOnsetOf } from '../../control/incidents/text/harm.ts';
import { lengthText } from '../../control/incidents/text/time.ts';
import { endingOf } from '../../control/incidents/track-record/results.ts';
import { onsetOf } from '../../kubernetes/objects/plot-query.ts';
import type { AnyIncident } from './objects.ts';

/** The Incident of the cause, then the others. */
type Fault = readonly [AnyIncident, ...AnyIncident[]];

const openedMs = ({ metadata, status }: AnyIncident): UnixMs =>
  Date.parse(status?.openedAt ?? metadata.creationTimestamp);

const resolvedMs = ({ status }: AnyIncident): UnixMs =>
  (status?.state === 'Resolved' && Date.parse(status.closedAt ?? status.openedAt)) || Infinity;

/** When the failure began, which may be long before it was detected. */
export const beganMs = (incident: AnyIncident): UnixMs => {
  if (incident.status?.diagnosis && !isLeak(incident)) return harmOnsetOf(factsOf(incident, []));
  return isOpenedByTrigger(incident)
    ? onsetOf(incident)
    : Date.parse(incident.status?.platform?.since ?? '') || openedMs(incident);
};

/** When the harm ended; Infinity while it lasts. An Incident stays open while its fix is verified. */
export const endedMs = (incident: AnyIncident): UnixMs =>
  Date.parse(endOfHarm(incident.status ?? {}) ?? '') || resolvedMs(incident);

/** What an Incident can have in common with another. Only the platform and `foldedInto` reach across namespaces. */
const keysOf = ({
  metadata: { namespace, name },
  spec,
  status,
}: AnyIncident): readonly string[] => {
  const object =
    'objectRef' in spec
      ? { ...spec.objectRef, shared: spec.objectRef.namespace !== namespace }
      : status?.outage?.causedBy;
  const change = object ? undefined : status?.changes?.find(({ suspect, time }) => suspect && time);
  return [
    `incident ${namespace}/${name}`,
    status?.foldedInto && `incident ${status.foldedInto}`,
    object && `object ${object.shared ? '' : namespace}/${object.kind}/${object.name}`,
    change &&
      status?.deploy?.origin &&
      `deploy ${namespace}/${status.deploy.origin.name} ${status.deploy.time}`,
    change && `change ${namespace}/${change.kind}/${change.name} ${change.time}`,
    ...(status?.actions ?? []).map((each) => `action ${namespace}/${each}`),
  ].flatMap((key) => key || []);
};

const rankOf = ({ spec, status }: AnyIncident): number => {
  if ('objectRef' in spec) return 0;
  if (status?.foldedInto) return 3;
  return status?.actions?.length ? 1 : 2;
};

export const faultsOf = (incidents: readonly AnyIncident[]): readonly Fault[] => {
  const sorted = incidents.toSorted((a, b) => openedMs(a) - openedMs(b));
  const parents = new Map<AnyIncident, AnyIncident>();
  const rootOf = (incident: AnyIncident): AnyIncident => {
    const parent = parents.get(incident);
    return parent ? rootOf(parent) : incident;
  };
  /** Of the Incidents with a key, the one that ends last. */
  const latest = new Map<string, AnyIncident>();
  for (const { incident, key } of sorted.flatMap((each) =>
    keysOf(each).map((own) => ({ incident: each, key: own })),
  )) {
    const other = latest.get(key) ?? incident;
    // A node that fails again next week is another fault.
    const isOver = key.startsWith('object ') && resolvedMs(other) < openedMs(incident);
    if (!isOver && rootOf(other) !== rootOf(incident)) parents.set(rootOf(incident), rootOf(other));
    if (resolvedMs(incident) >= resolvedMs(other)) latest.set(key, incident);
  }
  return [...Map.groupBy(sorted, rootOf)].map(([root, all]) => {
    const [cause = root, ...others] = all.sort((a, b) => rankOf(a) - rankOf(b));
    return [cause, ...others];
  });
};

/** Counts faults and their times to recovery. The stored totals have neither, so it covers only the given Incidents. */
export const faultsText = (incidents: readonly AnyIncident[]): string => {
  const faults = faultsOf(incidents.filter(isFailure))
    .map((all) => all.filter(({ status }) => endingOf(status) !== 'merged'))
    .filter((all) => all.length > 0);
  if (faults.length === 0) return '';
  const count = `${counted(faults.length, 'fault')} caused the ${counted(faults.flat().length, 'Incident')} still stored.`;
  const times = faults
    .filter((all) => all.every(({ status }) => !['open', 'unknown'].includes(endingOf(status))))
    .map((all) => Math.max(0, Math.max(...all.map(endedMs)) - Math.min(...all.map(beganMs))))
    .sort((a, b) => a - b);
  const [low = 0, high = 0, longest] = [
    times[(times.length - 1) >> 1],
    times[times.length >> 1],
    times.at(-1),
  ];
  if (longest === undefined) return count;
  return times.length === 1
    ? `${count} Time to recovery${faults.length > 1 ? ' of the one that recovered' : ''}: ${lengthText(longest)}.`
    : `${count} Time to recovery of the ${times.length} that recovered: median ${lengthText((low + high) / 2)}, longest ${lengthText(longest)}.`;
};
