// SPDX-License-Identifier: Apache-2.0
/**
 * The check `SharedPlace`. It joins the faults that several workloads have because of one *place*, a node or a zone. A
 * place is at fault if it is lost, or if workloads fail only in their pods there. Only the pods and the telemetry of
 * one namespace are compared. The cause then has no workload, so this can prevent an action, but never start one.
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
const MIN_SHARE_IN_PLACE = 0.9;
const PROBABILITY = { confirmed: 0.99, likely: 0.75 } as const;
const MAX_NAMED = 3;
/**
 * The score that a place needs to be blamed. Each workload that fails there counts 1, or 2 if it also has Ready pods
 * elsewhere.
 */
const MIN_SCORE = { likely: 3, confirmed: 4 } as const;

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
  /** Returns `undefined` if the zone is not known. */
  readonly zoneOf: (node: string) => string | undefined;
}

/** A node or zone at fault. */
interface Place {
  readonly kind: 'Node' | 'Zone';
  readonly name: string;
  readonly onsetMs: UnixMs;
  /** The evidence, as a clause. */
  readonly text: string;
  readonly doubt: string | null;
  readonly isFact?: boolean;
  /** The workloads that have the fault there. */
  readonly victims: readonly (Pick<Sign, 'text' | 'traceIds'> & {
    readonly workload: WorkloadRef;
  })[];
}

const shortList = (names: readonly string[]): string => {
  const shown = names.slice(0, MAX_NAMED).join(', ');
  return names.length > MAX_NAMED ? `${shown} and ${names.length - MAX_NAMED} more` : shown;
};

const namesOf = (victims: Place['victims']): string =>
  shortList(victims.map(({ workload }) => workload.name).sort());

/** Splits items into groups, whose onsets are within {@link TOGETHER_MS} of the first in the group. */
const groupSimultaneous = <T extends { readonly onsetMs: UnixMs }>(
  all: readonly T[],
): readonly (readonly [T, ...T[]])[] => {
  const groups: [T, ...T[]][] = [];
  for (const each of all.toSorted((a, b) => a.onsetMs - b.onsetMs)) {
    const group = groups.at(-1);
    if (group !== undefined && each.onsetMs - group[0].onsetMs <= TOGETHER_MS) group.push(each);
    else groups.push([each]);
  }
  return groups;
};

const servingNodes = (pods: readonly ObservedPod[]): readonly string[] =>
  pods.flatMap(({ facts }) => (facts.ready && facts.nodeName ? [facts.nodeName] : []));

/** Returns the zone of several lost nodes, if they share one and no pod is Ready in it any more. */
const lostZoneOf = (
  nodes: readonly string[],
  { workloads, zoneOf }: Placements,
): string | undefined => {
  if (nodes.length < 2) return undefined;
  const [zone, ...otherZones] = new Set(nodes.map(zoneOf));
  if (otherZones.length > 0) return undefined;
  const stillServes = workloads.some(({ pods }) =>
    servingNodes(pods).some((node) => zoneOf(node) === zone),
  );
  return stillServes ? undefined : zone;
};

/** Finds the nodes or zones that were lost with the pods of at least two workloads. */
const lostPlaces = (placements: Placements): readonly Place[] => {
  const lostPods = placements.workloads.flatMap(({ workload, pods }) =>
    pods.flatMap(({ facts: { name, nodeName: node }, trouble }) =>
      trouble?.state === 'NodeLost' && node !== null
        ? { workload, node, onsetMs: trouble.sinceMs, text: `pod ${name} is ${trouble.text}` }
        : [],
    ),
  );
  return groupSimultaneous(lostPods).flatMap((pods): readonly Place[] => {
    const victimsByUid = new Map(
      pods.map(({ workload, text }) => [workload.uid, { workload, text, traceIds: [] }]),
    );
    const victims = [...victimsByUid.values()];
    if (victims.length < 2) return [];
    const nodes = [...new Set(pods.map(({ node }) => node))].sort();
    const zone = lostZoneOf(nodes, placements);
    const subject = nodes.length > 1 ? `nodes ${shortList(nodes)} are` : 'it is';
    return [
      {
        kind: zone === undefined ? 'Node' : 'Zone',
        name: zone ?? shortList(nodes),
        onsetMs: pods[0].onsetMs,
        text: `${subject} not Ready, with ${counted(pods.length, 'pod')} of ${namesOf(victims)}`,
        doubt: null,
        isFact: true,
        victims,
      },
    ];
  });
};

/** Finds the workloads whose own fault shows in only one place. */
const confinedFaults = (
  disturbances: readonly Disturbance[],
  { workloads }: Placements,
  placeOf: (node: string) => string | undefined,
) => {
  const suspectsByUid = new Map(
    disturbances
      .flatMap(({ suspects }) => suspects)
      .filter((each) => each.pods && !isCausedByChange(each.kind))
      .map((each) => [each.party.workload?.uid, each]),
  );
  return workloads.flatMap(({ workload, pods }) => {
    const suspect = suspectsByUid.get(workload.uid);
    if (suspect?.pods === undefined) return [];
    // A pod appears in `uids` once for each observation of the fault.
    const { uids, isOwn, sinceMs } = suspect.pods;
    const nodeByPod = new Map(pods.map(({ facts }) => [facts.uid, facts.nodeName ?? '']));
    const observedNodes = uids.flatMap((uid) => nodeByPod.get(uid) || []);
    // The place that has nearly all observations. `place` is `undefined` if there is none, or if its zone is unknown.
    const mainPlace = [...Map.groupBy(observedNodes, placeOf)].find(
      ([, { length }]) => length >= MIN_SHARE_IN_PLACE * uids.length,
    );
    const [place, nodes = []] = mainPlace ?? [];
    if (place === undefined) return [];
    const servesElsewhere = servingNodes(pods).some((node) => placeOf(node) !== place);
    // Without Ready pods elsewhere to compare with, the fault must be known to be the workload's own. If only metrics
    // show it, it may come from a callee that runs anywhere.
    if (!servesElsewhere && !isOwn) return [];

    const [sign] = suspect.signs;
    // A sign from another namespace must not be quoted in this one.
    const isVisible = sign?.namespace === workload.namespace;
    return {
      workload,
      place,
      nodes,
      servesElsewhere,
      onsetMs: sinceMs,
      text: isVisible ? factIn(sign) : 'its pods there have the fault',
      traceIds: isVisible ? sign.traceIds : [],
    };
  });
};

/**
 * Finds the places that are Ready but make several workloads fail. Only a comparison shows that, so a place in which
 * everything runs is never blamed.
 */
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
  return [...byPlace.values()].flatMap(groupSimultaneous).flatMap((victims): readonly Place[] => {
    const [{ place: name, onsetMs }] = victims;
    const score = victims.length + victims.filter(({ servesElsewhere }) => servesElsewhere).length;
    if (victims.length < 2 || score < MIN_SCORE.likely) return [];
    const usesOtherPlaces = placements.workloads.some(({ pods }) =>
      servingNodes(pods).some((node) => placeOf(node) !== name),
    );
    // Faults on a single node point to that node, and not to its zone.
    const spansNodes = new Set(victims.flatMap(({ nodes }) => nodes)).size > 1;
    if (!usesOtherPlaces || (kind === 'Zone' && !spansNodes)) return [];
    const text = `${namesOf(victims)} began to have faults at the same time, and only in their pods there`;
    const doubt =
      score >= MIN_SCORE.confirmed
        ? null
        : `the faulty pods may share the ${kind.toLowerCase()} by chance`;
    return [{ kind, name, onsetMs, text, doubt, victims }];
  });
};

/**
 * A fault belongs to a place if its cause runs there. If its cause is in doubt, any suspect or victim there is enough.
 * A fault that a change has caused, or that began at another time, never belongs to it.
 */
const belongsToPlace = (fault: Disturbance, place: Place): boolean => {
  const isThere = ({ party }: { readonly party: Party }): boolean =>
    place.victims.some(({ workload }) => workload.uid === party.workload?.uid);
  const [first] = fault.suspects;
  if (isCausedByChange(first.kind) || Math.abs(fault.onsetMs - place.onsetMs) > TOGETHER_MS)
    return false;
  if (isThere(first)) return true;
  return !isSure(fault) && [...fault.suspects, ...fault.victims].some(isThere);
};

/** Builds the one fault that replaces `members`. The place is its cause, and their causes become its victims. */
export const faultAtPlace = (
  place: Place,
  members: readonly Disturbance[],
  namespace: string,
): Disturbance => {
  const { kind, text, doubt, isFact = false } = place;
  const name = `${kind.toLowerCase()} ${place.name}`;
  const placeVictims = place.victims.map(({ workload, text }) => ({
    party: { name: workload.name, workload },
    through: name,
    text,
    namespace,
  }));
  const memberCauses = members.map(({ suspects: [{ party, signs }] }) => ({
    party,
    through: name,
    text: factIn(signs[0]),
    namespace: signs[0]?.namespace,
  }));
  const victims: readonly Victim[] = [
    ...placeVictims,
    ...memberCauses,
    ...members.flatMap((each) => each.victims),
  ];
  const victimsByParty = Map.groupBy(victims, ({ party }) => party.workload?.uid ?? party.name);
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
    victims: [...victimsByParty.values()].flatMap((duplicates) => duplicates.slice(0, 1)),
  };
};

/**
 * Replaces the faults that share a place by one fault. That comes last in the list, so that a search for a workload's
 * fault finds its other faults first.
 * @param disturbances the faults whose first suspect is in the namespace
 */
export const withSharedPlaces = (
  disturbances: readonly Disturbance[],
  placements: Placements,
): readonly Disturbance[] => {
  const lost = lostPlaces(placements);
  // A fault goes to the first place that it belongs to. A loss is a fact, so it comes first. A zone goes before the
  // nodes, because it explains the faults on several of them at once.
  const places = [
    ...lost,
    ...faultyPlaces('Zone', disturbances, placements),
    ...faultyPlaces('Node', disturbances, placements),
  ];
  const byPlace = Map.groupBy(disturbances, (fault) =>
    places.find((place) => belongsToPlace(fault, place)),
  );
  // A lost node that causes an outage is a fault even if no ranked fault belongs to it.
  const isFault = (place: Place) =>
    byPlace.has(place) || (placements.hasOutage && lost.includes(place));
  const placeFaults = places
    .filter(isFault)
    // The newest first: a node that was lost long ago must not take the symptoms of a newer loss.
    .toSorted((a, b) => b.onsetMs - a.onsetMs)
    .map((place) => faultAtPlace(place, byPlace.get(place) ?? [], placements.namespace));
  // The faults that belong to no place are grouped under `undefined`.
  const otherFaults = byPlace.get(undefined) ?? [];
  return [...otherFaults, ...placeFaults];
};
