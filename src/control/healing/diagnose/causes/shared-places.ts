// SPDX-License-Identifier: Apache-2.0
/**
 * Joins the faults that several workloads have because of one node or zone. Only the pods and the telemetry of one
 * namespace are compared. The cause then has no workload, so this can prevent an action, but never start one. Pure.
 */

import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import {
  type Disturbance,
  isSure,
  type Sign,
  type Victim,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange, type Party } from '../../../../base/domain/diagnosis/fault.ts';
import { stated } from '../../../../base/domain/evidence/observation.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { counted } from '../../../../base/domain/text/format.ts';
import type { ObservedPod } from '../../../../kubernetes/objects/pod-facts.ts';

/** Faults that begin within this time are simultaneous. A lost node is reported a minute after its calls began to fail. */
export const TOGETHER_MS = 180_000;
/** A workload's fault is in a place if this share of its observations is. */
const MOST = 0.9;
const PROBABILITY = { confirmed: 0.99, likely: 0.75 } as const;
const MAX_NAMED = 3;

/** A workload with its pods. */
export interface PlacedWorkload {
  readonly workload: WorkloadRef;
  readonly pods: readonly ObservedPod[];
}

const factIn = (sign: Sign | undefined): string => sign?.observed?.fact ?? sign?.text ?? '';

/** What is known of one namespace. */
export interface Placements {
  readonly namespace: string;
  readonly workloads: readonly PlacedWorkload[];
  /** A workload is unavailable because of a lost node. */
  readonly hasOutage?: boolean;
  /** `undefined`: not known. */
  readonly zoneOf: (node: string) => string | undefined;
}

/** A node or zone at fault. */
interface Place {
  readonly kind: 'Node' | 'Zone';
  readonly name: string;
  readonly onsetMs: UnixMs;
  /** What shows it, as a clause. */
  readonly text: string;
  readonly doubt: string | null;
  readonly isFact?: boolean;
  /** The workloads that have the fault there. */
  readonly victims: readonly (Pick<Sign, 'text' | 'traceIds'> & {
    readonly workload: WorkloadRef;
  })[];
}

const listed = (names: readonly string[]): string =>
  names.slice(0, MAX_NAMED).join(', ') +
  (names.length > MAX_NAMED ? ` and ${names.length - MAX_NAMED} more` : '');

const namesOf = (victims: Place['victims']): string =>
  listed(victims.map(({ workload }) => workload.name).sort());

/** Splits items into runs, each of which begins within {@link TOGETHER_MS}. */
const simultaneous = <T extends { readonly onsetMs: UnixMs }>(
  all: readonly T[],
): readonly (readonly [T, ...T[]])[] => {
  const runs: [T, ...T[]][] = [];
  for (const each of all.toSorted((a, b) => a.onsetMs - b.onsetMs)) {
    const run = runs.at(-1);
    if (run !== undefined && each.onsetMs - run[0].onsetMs <= TOGETHER_MS) run.push(each);
    else runs.push([each]);
  }
  return runs;
};

const servingNodes = (pods: readonly ObservedPod[]): readonly string[] =>
  pods.flatMap(({ facts }) => (facts.ready && facts.nodeName) || []);

const lostPlaces = ({ workloads, zoneOf }: Placements): readonly Place[] => {
  const lost = workloads.flatMap(({ workload, pods }) =>
    pods.flatMap(({ facts: { name, nodeName: node }, trouble }) =>
      trouble?.state === 'NodeLost' && node !== null
        ? { workload, node, onsetMs: trouble.sinceMs, text: `pod ${name} is ${trouble.text}` }
        : [],
    ),
  );
  return simultaneous(lost).flatMap((pods): readonly Place[] => {
    const victims = [
      ...new Map(
        pods.map(({ workload, text }) => [workload.uid, { workload, text, traceIds: [] }]),
      ).values(),
    ];
    if (victims.length < 2) return [];
    const nodes = [...new Set(pods.map(({ node }) => node))].sort();
    const [zone, ...otherZones] = new Set(nodes.length > 1 ? nodes.map(zoneOf) : []);
    const isZone =
      zone !== undefined &&
      otherZones.length === 0 &&
      workloads.every((each) => servingNodes(each.pods).every((node) => zoneOf(node) !== zone));
    const subject = nodes.length > 1 ? `nodes ${listed(nodes)} are` : 'it is';
    return [
      {
        kind: isZone ? 'Zone' : 'Node',
        name: isZone ? zone : listed(nodes),
        onsetMs: pods[0].onsetMs,
        text: `${subject} not Ready, with ${counted(pods.length, 'pod')} of ${namesOf(victims)}`,
        doubt: null,
        isFact: true,
        victims,
      },
    ];
  });
};

/** The workloads whose own fault is confined to one place. `hasContrast`: it has pods elsewhere, which are free of it. */
const confinedFaults = (
  disturbances: readonly Disturbance[],
  { workloads }: Placements,
  placeOf: (node: string) => string | undefined,
) => {
  const suspects = new Map(
    disturbances
      .flatMap(({ suspects }) => suspects)
      .filter((each) => each.pods && !isCausedByChange(each.kind))
      .map((each) => [each.party.workload?.uid, each]),
  );
  return workloads.flatMap(({ workload, pods }) => {
    const { pods: shown, signs: [sign] = [] } = suspects.get(workload.uid) ?? {};
    if (shown === undefined) return [];
    const nodes = new Map(pods.map(({ facts }) => [facts.uid, facts.nodeName ?? '']));
    const seenOn = shown.uids.flatMap((uid) => nodes.get(uid) || []);
    const [place, there = []] =
      [...Map.groupBy(seenOn, placeOf)].find(
        ([, { length }]) => length >= MOST * shown.uids.length,
      ) ?? [];
    const hasContrast = servingNodes(pods).some((node) => placeOf(node) !== place);
    if (place === undefined || !(hasContrast || shown.isOwn)) return [];
    const isVisible = sign?.namespace === workload.namespace;
    const text = isVisible ? factIn(sign) : 'its pods there have the fault';
    return {
      workload,
      place,
      nodes: there,
      hasContrast,
      onsetMs: shown.sinceMs,
      text,
      traceIds: isVisible ? sign.traceIds : [],
    };
  });
};

/** A place that is Ready shows only by comparison, so where everything runs in one, it is never blamed. */
const faultyPlaces = (
  kind: Place['kind'],
  disturbances: readonly Disturbance[],
  placements: Placements,
): readonly Place[] => {
  const placeOf = kind === 'Zone' ? placements.zoneOf : (node: string) => node;
  const byPlace = Map.groupBy(
    confinedFaults(disturbances, placements, placeOf),
    ({ place }) => place,
  );
  return [...byPlace.values()].flatMap(simultaneous).flatMap((victims): readonly Place[] => {
    const [{ place: name, onsetMs }] = victims;
    const contrasts = victims.filter(({ hasContrast }) => hasContrast).length;
    const isUsedElsewhere = placements.workloads.some(({ pods }) =>
      servingNodes(pods).some((node) => placeOf(node) !== name),
    );
    const isSpread = new Set(victims.flatMap(({ nodes }) => nodes)).size > 1;
    // Each workload, and each healthy replica elsewhere, makes chance less likely.
    const weight = victims.length + contrasts;
    if (victims.length < 2 || weight < 3 || !isUsedElsewhere || (kind === 'Zone' && !isSpread))
      return [];
    const text = `${namesOf(victims)} began to have faults at the same time, and only in their pods there`;
    const doubt =
      weight > 3 ? null : `the faulty pods may share the ${kind.toLowerCase()} by chance`;
    return [{ kind, name, onsetMs, text, doubt, victims }];
  });
};

/** A fault belongs to a place if its cause is there, or is in doubt while someone whom it concerns is there. */
const isMember = (fault: Disturbance, place: Place): boolean => {
  const isThere = ({ party }: { readonly party: Party }): boolean =>
    place.victims.some(({ workload }) => workload.uid === party.workload?.uid);
  const [first] = fault.suspects;
  if (isCausedByChange(first.kind) || Math.abs(fault.onsetMs - place.onsetMs) > TOGETHER_MS)
    return false;
  return isThere(first) || (!isSure(fault) && [...fault.suspects, ...fault.victims].some(isThere));
};

export const joined = (
  place: Place,
  members: readonly Disturbance[],
  namespace: string,
): Disturbance => {
  const { kind, text, doubt, isFact = false } = place;
  const name = `${kind.toLowerCase()} ${place.name}`;
  const there = place.victims.map(({ workload, text }) => ({
    party: { name: workload.name, workload },
    through: name,
    text,
    namespace,
  }));
  const roots = members.map(({ suspects: [{ party, signs }] }) => ({
    party,
    through: name,
    text: factIn(signs[0]),
    namespace: signs[0]?.namespace,
  }));
  const all: readonly Victim[] = [...there, ...roots, ...members.flatMap(({ victims }) => victims)];
  const signs = [
    { ...stated(name, text, { topic: 'place' }), namespace, traceIds: [] },
    ...place.victims.slice(0, 2).map(({ workload, text, traceIds }) => ({
      ...stated(workload.name, text, { topic: 'victim' }),
      namespace,
      traceIds,
    })),
  ];
  const probability = doubt === null ? PROBABILITY.confirmed : PROBABILITY.likely;
  return {
    onsetMs: Math.min(place.onsetMs, ...members.map(({ onsetMs }) => onsetMs)),
    suspects: [
      {
        party: { name, workload: null, namespace },
        podUid: null,
        kind,
        probability,
        signs,
        isFact,
      },
    ],
    doubt,
    victims: [
      ...Map.groupBy(all, ({ party }) => party.workload?.uid ?? party.name).values(),
    ].flatMap((same) => same.slice(0, 1)),
  };
};

/**
 * Replaces the faults that share a place by one. It comes last, so that a workload's other fault is found first.
 * @param disturbances those whose first suspect is in the namespace
 */
export const withSharedPlaces = (
  disturbances: readonly Disturbance[],
  placements: Placements,
): readonly Disturbance[] => {
  const lost = lostPlaces(placements);
  const places = [
    ...lost,
    ...faultyPlaces('Zone', disturbances, placements),
    ...faultyPlaces('Node', disturbances, placements),
  ];
  const byPlace = Map.groupBy(disturbances, (fault) =>
    places.find((each) => isMember(fault, each)),
  );
  return [
    ...(byPlace.get(undefined) ?? []),
    // A node that was lost long ago must not take the symptoms of a newer loss.
    ...places
      .toSorted((a, b) => b.onsetMs - a.onsetMs)
      .flatMap((place) => {
        const members =
          byPlace.get(place) ?? (placements.hasOutage && lost.includes(place) ? [] : undefined);
        return members === undefined ? [] : joined(place, members, placements.namespace);
      }),
  ];
};
