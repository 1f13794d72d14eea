// SPDX-License-Identifier: Apache-2.0
/** Merges what the trigger `unavailable` finds with the other symptoms of the same fault. Pure. */
import type { IncidentOutage } from '../../../../api/unavailable.ts';
import { AFTER_MS } from '../../../../base/domain/diagnosis/changes/timing.ts';
import {
  type Disturbance,
  isRootOf,
  isSure,
} from '../../../../base/domain/diagnosis/disturbance.ts';
import { type FaultKind, isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isProgramFailure, isTotal, type Outage } from '../../../../base/domain/evidence/outage.ts';

/** Symptoms of one fault, the first of which is at the workload that its Incident is about. */
interface Group {
  readonly disturbance: Disturbance | null;
  readonly symptoms: readonly [Evidence, ...Evidence[]];
}

type OutageEvidence = Evidence & { readonly outage: Outage };
type Outages = readonly [OutageEvidence, ...OutageEvidence[]];

/** Onsets that are further apart are those of two faults, unless more than the time links them. */
const SAME_FAULT_MS = 600_000;

const KINDS: Partial<Record<Outage['reason'], FaultKind>> = {
  OOMKilled: 'Memory',
  Crashing: 'Crash',
  KilledByProbe: 'Crash',
};

/** Returns whether evidence is of the trigger `unavailable`, and fires. */
export const isOutage = (evidence: Evidence): evidence is OutageEvidence =>
  evidence.outage !== undefined;

/** Returns whether Kubernetes gives a reason that no other Incident explains, even one that lists the workload. */
export const hasOwnReason = ({ symptoms }: Group): boolean =>
  symptoms.some((each) => isOutage(each) && !isProgramFailure(each.outage.reason));

const namespaceOf = ({ subject }: Evidence): string => subject.pod.namespace;

/** Callers know a workload whose Service leads nowhere only by a host name. */
const isAtRoot = ({ disturbance, symptoms }: Group, each: OutageEvidence): boolean => {
  if (disturbance === null) return false;
  const { name, workload } = disturbance.suspects[0].party;
  if (workload !== null) return isRootOf(disturbance, subjectKey(each));
  const [host, namespace = namespaceOf(symptoms[0])] = name.replace(/:\d+$/, '').split('.');
  return (
    namespace === namespaceOf(each) && host === (each.outage.service ?? each.subject.workload?.name)
  );
};

/** Telemetry cannot decide between a caller and a callee that does not answer, but a total outage of the callee does. */
const settlesDoubt = ({ disturbance }: Group, each: OutageEvidence): boolean =>
  disturbance !== null &&
  !isSure(disturbance) &&
  disturbance.suspects[0].party.workload?.namespace === namespaceOf(each) &&
  isTotal(each.outage) &&
  each.outage.doubt === undefined &&
  !isProgramFailure(each.outage.reason) &&
  disturbance.suspects
    .slice(1)
    .some(({ party, kind }) => kind === 'Silent' && party.workload?.uid === subjectKey(each));

/** No fault of its pods breaks the Service of a workload, so one that they had before must not hide that. */
const brokeLater = ({ symptoms }: Group, each: OutageEvidence): boolean =>
  each.outage.service !== undefined &&
  symptoms
    .filter((other) => subjectKey(other) === subjectKey(each) && !isReportedByCallers(other))
    .some(
      (other) =>
        beganAtMs(each) - beganAtMs(other) >
        (other.detector === 'CrashLoop' ? AFTER_MS.reported : AFTER_MS.counted),
    );

const belongsTo = (group: Group, each: OutageEvidence): boolean => {
  const { disturbance, symptoms } = group;
  const { outage } = each;
  if (brokeLater(group, each)) return false;
  const hasSymptom = symptoms.some((other) => subjectKey(other) === subjectKey(each));
  const isVictim =
    hasSymptom ||
    disturbance?.victims.some(({ party }) => party.workload?.uid === subjectKey(each)) === true;
  const isRoot = isAtRoot(group, each);
  const laterMs = Math.min(...symptoms.map(beganAtMs)) - beganAtMs(each);
  const isTimely = Math.abs(laterMs) <= SAME_FAULT_MS;
  if (isProgramFailure(outage.reason)) return isRoot || hasSymptom || (isVictim && isTimely);
  if (outage.reason === 'NodeLost' && isVictim && isTimely) return true;
  if (isTimely && settlesDoubt(group, each)) return true;
  // No fault of a callee deletes an image or uses up a quota.
  const isUnconfirmed = disturbance === null || !isSure(disturbance);
  const mayBeRoot = isRoot || (isUnconfirmed && subjectKey(symptoms[0]) === subjectKey(each));
  return mayBeRoot && (isTimely || (laterMs > 0 && isTotal(outage)));
};

/** The objects leave no doubt about where the fault is, so no ranking is needed. */
const disturbanceOfOutages = (
  [first, ...others]: Outages,
  victims: Disturbance['victims'] = [],
): Disturbance => {
  const partyOf = ({ subject: { workload } }: Evidence) => ({
    name: workload?.name ?? '',
    workload,
  });
  const [party, namespace] = [partyOf(first), namespaceOf(first)];
  const signs = [{ text: first.summary, observed: first.observed, namespace, traceIds: [] }];
  const kind = KINDS[first.outage.reason] ?? 'Unavailable';
  const { doubt = null } = first.outage;
  const all = [
    ...victims,
    ...others.map((each) => ({
      party: partyOf(each),
      through: party.name,
      text: each.outage.message,
      namespace: namespaceOf(each),
    })),
  ];
  return {
    onsetMs: beganAtMs(first),
    suspects: [
      { party, podUid: null, kind, probability: doubt === null ? 1 : 0.5, signs, isFact: true },
    ],
    doubt,
    victims: all.filter((each) => each.party.workload?.uid !== subjectKey(first)),
  };
};

const blamesNodeOrZone = ({ suspects: [{ kind }] }: Disturbance): boolean =>
  kind === 'Node' || kind === 'Zone';

/** Returns whether evidence is of an outage because of a lost node. */
export const isNodeLoss = ({ outage }: Evidence): boolean => outage?.reason === 'NodeLost';

/** Finds the node or zone that several workloads have lost, if it is the reason of an outage. */
export const placeOf = (each: Evidence, all: readonly Disturbance[]): Disturbance | undefined =>
  isNodeLoss(each)
    ? all.find(
        (ranked) =>
          blamesNodeOrZone(ranked) &&
          ranked.suspects[0].party.namespace === namespaceOf(each) &&
          ranked.victims.some(({ party }) => party.workload?.uid === subjectKey(each)),
      )
    : undefined;

/** Workloads of one namespace share an outage if they share its node or its Service. */
const sharedKey = (each: OutageEvidence): string => {
  const { reason, nodes, service } = each.outage;
  const shared = reason === 'NodeLost' ? `node ${nodes[0]}` : service && `service ${service}`;
  return `${namespaceOf(each)} ${shared ?? subjectKey(each)}`;
};

/** Adds each outage to the group of its fault, or makes it a group. */
export const withOutages = (
  groups: readonly Group[],
  firing: readonly Evidence[],
): readonly Group[] => {
  const all = [...groups];
  for (const same of Map.groupBy(firing.filter(isOutage), sharedKey).values()) {
    const outages = same.toSorted((a, b) => a.outage.ready - b.outage.ready) as unknown as Outages;
    const at = groups.findIndex((group) => outages.some((each) => belongsTo(group, each)));
    const host = all[at];
    if (host === undefined) {
      all.push({ disturbance: disturbanceOfOutages(outages), symptoms: outages });
      continue;
    }
    const { disturbance, symptoms } = host;
    if (disturbance !== null && settlesDoubt(host, outages[0])) {
      const caller = {
        party: disturbance.suspects[0].party,
        through: outages[0].subject.workload?.name ?? '',
        text: 'its calls get no response',
        namespace: namespaceOf(outages[0]),
      };
      const settled = disturbanceOfOutages(outages, [caller, ...disturbance.victims]);
      all[at] = { disturbance: settled, symptoms: [...outages, ...symptoms] };
      continue;
    }
    const isAtCause =
      disturbance !== null && isSure(disturbance) && isRootOf(disturbance, subjectKey(symptoms[0]));
    all[at] = {
      disturbance,
      symptoms: isAtCause ? [...symptoms, ...outages] : [...outages, ...symptoms],
    };
  }
  return all;
};

/** Lists the outages of a case that a namespace may see, the most telling first. */
export const outagesIn = (namespace: string, { symptoms }: Group): readonly OutageEvidence[] =>
  symptoms
    .filter(isOutage)
    .filter((each) => namespaceOf(each) === namespace)
    .sort(
      (a, b) =>
        Number(isProgramFailure(a.outage.reason)) - Number(isProgramFailure(b.outage.reason)),
    );

/** Builds `status.outage`, which keeps what was found last. */
export const outageStatus = (
  namespace: string,
  group: Group | null,
  before: IncidentOutage | undefined,
): IncidentOutage | undefined => {
  const [first] = group === null ? [] : outagesIn(namespace, group);
  if (first === undefined) return before;
  const { reason, message, ready, desired, nodes, service, causedBy } = first.outage;
  return {
    reason,
    message,
    ready,
    desired,
    ...(service !== undefined && { service }),
    ...(causedBy && { causedBy }),
    nodes: [...nodes],
    workload: first.subject.workload?.name ?? '',
  };
};

/** The analysis sees only that the new pods are not Ready. A release that changed their volumes is named by its change. */
const awaitsVolume = (group: Group, each: OutageEvidence): boolean =>
  each.outage.reason === 'VolumeUnavailable' &&
  isAtRoot(group, each) &&
  group.disturbance?.suspects[0].release?.kind === 'NotReady';

/** Returns the outage of a fault as its cause, where that says more than the analysis. */
export const outageCause = (group: Group, namespace: string): Disturbance | undefined => {
  const [first, ...others] = outagesIn(namespace, group);
  if (first === undefined) return undefined;
  const { disturbance, symptoms } = group;
  const { outage } = first;
  if (disturbance !== null && blamesNodeOrZone(disturbance) && isNodeLoss(first)) return undefined;
  const isRoot = isAtRoot(group, first);
  const isConfirmed = disturbance !== null && isSure(disturbance);
  const kind = disturbance?.suspects[0].kind ?? '';
  const saysMore =
    (isProgramFailure(outage.reason)
      ? ['OOMKilled', 'KilledByProbe'].includes(outage.reason) && isRoot
      : isRoot || !isConfirmed) && !(isConfirmed && ['Rollout', 'Configuration'].includes(kind));
  const isAlone = symptoms.every(isOutage);
  const isWorse = disturbance?.suspects[0].isSlightDelay && !isCausedByChange(kind);
  if (![saysMore, isAlone, isWorse, awaitsVolume(group, first)].includes(true)) return undefined;
  // Callers that fail are the proof that the objects lack.
  const { doubt: _, ...proven } = outage;
  const shown = isAlone || !isRoot ? first : { ...first, outage: proven };
  const victims = isAlone ? [] : disturbance?.victims;
  return disturbanceOfOutages([shown, ...others], victims);
};
