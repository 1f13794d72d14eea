// SPDX-License-Identifier: Apache-2.0
/**
 * An *outage* is what the trigger `unavailable` reads from Kubernetes objects: a workload lacks Ready pods, or its Service
 * leads nowhere. The analysis does not rank outages. So `withOutages` adds each outage to the fault that telemetry shows
 * for it, or makes it a fault of its own. `outageCause` later decides whether the outage is the cause to report.
 */

import { type IncidentOutage, OUTAGE_LIMITS } from '../../../../api/unavailable.ts';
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

/** As in model.ts, which this file cannot import: the types there depend on the weighing of changes, which uses this file. */
interface Fault {
  readonly disturbance: Disturbance | null;
  readonly symptoms: readonly [Evidence, ...Evidence[]];
}

type OutageEvidence = Evidence & { readonly outage: Outage };
type Outages = readonly [OutageEvidence, ...OutageEvidence[]];

/** Onsets that are further apart are those of two faults, unless more than the time links them. */
const SAME_FAULT_MS = 600_000;

/** The probability of an outage as the cause, if the objects leave a doubt about it. */
const DOUBTFUL_PROBABILITY = 0.5;

const FAULT_KIND_BY_REASON: Partial<Record<Outage['reason'], FaultKind>> = {
  OOMKilled: 'Memory',
  Crashing: 'Crash',
  KilledByProbe: 'Crash',
};

/** Returns whether evidence comes from the trigger `unavailable`, and fires. */
export const isOutage = (evidence: Evidence): evidence is OutageEvidence =>
  evidence.outage !== undefined;

/** Returns whether a fault has an outage with a reason, such as a missing image, that no other Incident can explain. */
export const hasOwnReason = ({ symptoms }: Fault): boolean =>
  symptoms.some(
    (each) =>
      isOutage(each) &&
      !isProgramFailure(each.outage.reason) &&
      !(each.outage.shift && each.outage.isUnexplained),
  );

const namespaceOf = ({ subject }: Evidence): string => subject.pod.namespace;

/** Returns whether an outage is in the fault's first suspect. */
const isAtRoot = ({ disturbance, symptoms }: Fault, evidence: OutageEvidence): boolean => {
  if (disturbance === null) return false;
  const { name, workload } = disturbance.suspects[0].party;
  if (workload !== null) return isRootOf(disturbance, subjectKey(evidence));
  // Callers know a workload whose Service leads nowhere only by a host name, such as `db:5432` or `db.shop.svc:5432`.
  // Without the port, its first label is the Service, and the second is the namespace, by default that of the caller.
  const [host, namespace = namespaceOf(symptoms[0])] = name.replace(/:\d+$/, '').split('.');
  const service = evidence.outage.service ?? evidence.subject.workload?.name;
  return namespace === namespaceOf(evidence) && host === service;
};

/** Telemetry cannot decide between a caller and a callee that does not respond, but a total outage of the callee can. */
const provesCalleeDown = ({ disturbance }: Fault, evidence: OutageEvidence): boolean => {
  if (disturbance === null || isSure(disturbance)) return false;
  const [first, ...otherSuspects] = disturbance.suspects;
  if (first.party.workload?.namespace !== namespaceOf(evidence)) return false;
  const { outage } = evidence;
  if (!isTotal(outage) || outage.doubt !== undefined || isProgramFailure(outage.reason))
    return false;
  return otherSuspects.some(
    ({ party, kind }) => kind === 'Silent' && party.workload?.uid === subjectKey(evidence),
  );
};

/** A fault of the pods cannot break their Service. So a Service that broke well after such a fault is a second fault. */
const hasServiceBrokenLater = ({ symptoms }: Fault, evidence: OutageEvidence): boolean => {
  const isServiceOutage = evidence.outage.service !== undefined;
  if (!isServiceOutage) return false;
  return symptoms
    .filter((each) => subjectKey(each) === subjectKey(evidence) && !isReportedByCallers(each))
    .some((each) => {
      const toleranceMs = each.detector === 'CrashLoop' ? AFTER_MS.reported : AFTER_MS.counted;
      return beganAtMs(evidence) - beganAtMs(each) > toleranceMs;
    });
};

/** Returns whether an outage is one more symptom of a fault. */
const belongsTo = (fault: Fault, evidence: OutageEvidence): boolean => {
  if (hasServiceBrokenLater(fault, evidence)) return false;
  const { disturbance, symptoms } = fault;
  const { outage } = evidence;
  const uid = subjectKey(evidence);
  const hasSymptom = symptoms.some((each) => subjectKey(each) === uid);
  const isVictim =
    hasSymptom || disturbance?.victims.some(({ party }) => party.workload?.uid === uid) === true;
  const isRoot = isAtRoot(fault, evidence);
  // Positive if the outage began before the fault's other symptoms.
  const outageAheadMs = Math.min(...symptoms.map(beganAtMs)) - beganAtMs(evidence);
  const beganTogether = Math.abs(outageAheadMs) <= SAME_FAULT_MS;

  // Pods that crash or are not Ready can be the effect of another fault, so this outage joins even as a victim.
  if (isProgramFailure(outage.reason)) return isRoot || hasSymptom || (isVictim && beganTogether);
  // A lost node takes pods of several workloads at once, so it need not be in the first suspect.
  if (outage.reason === 'NodeLost' && isVictim && beganTogether) return true;
  if (beganTogether && provesCalleeDown(fault, evidence)) return true;

  // No fault of a callee deletes an image or uses up a quota, so any other outage belongs only to a fault at its root.
  const isUnconfirmed = disturbance === null || !isSure(disturbance);
  const mayBeRoot = isRoot || (isUnconfirmed && subjectKey(symptoms[0]) === uid);
  const wasDownBefore = outageAheadMs > 0 && isTotal(outage);
  return mayBeRoot && (beganTogether || wasDownBefore);
};

/** Names the workload of the first outage as the cause. The objects show where the fault is, so no ranking is needed. */
const disturbanceOfOutages = (
  [first, ...others]: Outages,
  victims: Disturbance['victims'] = [],
): Disturbance => {
  const partyOf = ({ subject: { workload } }: Evidence) => ({
    name: workload?.name ?? '',
    workload,
  });
  const party = partyOf(first);
  const namespace = namespaceOf(first);
  const signs = [{ text: first.summary, observed: first.observed, namespace, traceIds: [] }];
  const kind = FAULT_KIND_BY_REASON[first.outage.reason] ?? 'Unavailable';
  const { doubt = null } = first.outage;
  const affected = [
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
      {
        party,
        podUid: null,
        kind,
        probability: doubt === null ? 1 : DOUBTFUL_PROBABILITY,
        signs,
        isFact: true,
      },
    ],
    doubt,
    victims: affected.filter((each) => each.party.workload?.uid !== subjectKey(first)),
  };
};

const blamesNodeOrZone = ({ suspects: [{ kind }] }: Disturbance): boolean =>
  kind === 'Node' || kind === 'Zone';

/** Returns whether evidence reports an outage because of a lost node. */
export const isNodeLoss = ({ outage }: Evidence): boolean => outage?.reason === 'NodeLost';

/** Finds the ranked fault of the node or zone whose loss has caused an outage. */
export const placeOf = (
  evidence: Evidence,
  ranked: readonly Disturbance[],
): Disturbance | undefined => {
  if (!isNodeLoss(evidence)) return undefined;
  return ranked.find(
    (each) =>
      blamesNodeOrZone(each) &&
      each.suspects[0].party.namespace === namespaceOf(evidence) &&
      each.victims.some(({ party }) => party.workload?.uid === subjectKey(evidence)),
  );
};

/**
 * Returns a key that the outages of one fault have in common: within a namespace, their lost node, or else the
 * Job that failed as responses stopped, or else their Service, or else their workload.
 */
const sharedKey = (evidence: OutageEvidence): string => {
  const { reason, nodes, service, jobUid } = evidence.outage;
  const namespace = namespaceOf(evidence);
  if (reason === 'NodeLost') return `${namespace} node ${nodes[0]}`;
  const shared = jobUid ?? (service && `service ${service}`);
  return `${namespace} ${shared ?? subjectKey(evidence)}`;
};

/**
 * Adds outages to the fault that they belong to. They become its first symptoms, unless the first symptom is already in
 * the confirmed cause. If they prove that a callee is down, that callee also becomes the cause.
 */
const joinOutages = (fault: Fault, outages: Outages): Fault => {
  const { disturbance, symptoms } = fault;
  const [first] = outages;
  if (disturbance !== null && provesCalleeDown(fault, first)) {
    // The caller, which was the first suspect, becomes a victim.
    const caller = {
      party: disturbance.suspects[0].party,
      through: first.subject.workload?.name ?? '',
      text: 'its calls get no response',
      namespace: namespaceOf(first),
    };
    const atCallee = disturbanceOfOutages(outages, [caller, ...disturbance.victims]);
    return { disturbance: atCallee, symptoms: [...outages, ...symptoms] };
  }
  const isAtCause =
    disturbance !== null && isSure(disturbance) && isRootOf(disturbance, subjectKey(symptoms[0]));
  return {
    disturbance,
    symptoms: isAtCause ? [...symptoms, ...outages] : [...outages, ...symptoms],
  };
};

/** Adds each outage to its fault, or makes it a fault of its own. */
export const withOutages = (
  faults: readonly Fault[],
  firing: readonly Evidence[],
): readonly Fault[] => {
  const result = [...faults];
  for (const shared of Map.groupBy(firing.filter(isOutage), sharedKey).values()) {
    // The workload with the fewest Ready pods comes first. A group is never empty.
    const outages = shared.toSorted(
      (a, b) => a.outage.ready - b.outage.ready,
    ) as unknown as Outages;
    // Search the original faults, so that no outage joins because of another outage. `result` has the same indexes, and
    // keeps the outages that have joined so far. The index -1 gives `undefined`: no fault fits.
    const index = faults.findIndex((fault) => outages.some((each) => belongsTo(fault, each)));
    const fault = result[index];
    if (fault === undefined)
      result.push({ disturbance: disturbanceOfOutages(outages), symptoms: outages });
    else result[index] = joinOutages(fault, outages);
  }
  return result;
};

/** Lists the outages of a fault that a namespace may see. Those with a reason of their own come first. */
export const outagesIn = (namespace: string, { symptoms }: Fault): readonly OutageEvidence[] =>
  symptoms
    .filter(isOutage)
    .filter((each) => namespaceOf(each) === namespace)
    .sort(
      (a, b) =>
        Number(isProgramFailure(a.outage.reason)) - Number(isProgramFailure(b.outage.reason)),
    );

/** Builds `status.outage`, which keeps the last outage after it has ended. */
export const outageStatus = (
  namespace: string,
  fault: Fault | null,
  before: IncidentOutage | undefined,
): IncidentOutage | undefined => {
  const [first] = fault === null ? [] : outagesIn(namespace, fault);
  if (first === undefined) return before;
  const { reason, message, ready, desired, nodes, service, causedBy, shift } = first.outage;
  return {
    reason,
    message,
    ready,
    desired,
    ...(service !== undefined && { service }),
    ...(causedBy && { causedBy }),
    ...(shift && {
      shift: {
        status: shift.status,
        formerPercent: Math.round(100 * shift.formerShare),
        percent: Math.round(100 * shift.share),
        ...(shift.submissions && { submissions: shift.submissions }),
        ...(shift.corroboration && {
          corroboration: shift.corroboration.text.slice(0, OUTAGE_LIMITS.message),
        }),
      },
    }),
    nodes: [...nodes],
    workload: first.subject.workload?.name ?? '',
  };
};

/** The analysis sees only that the pods of a release are not Ready, while the outage knows that they wait for a volume. */
const awaitsVolume = (fault: Fault, evidence: OutageEvidence): boolean =>
  evidence.outage.reason === 'VolumeUnavailable' &&
  isAtRoot(fault, evidence) &&
  fault.disturbance?.suspects[0].release?.kind === 'NotReady';

/** Returns whether an outage explains a fault better than the first suspect of the analysis does. */
const saysMoreThanRanking = (fault: Fault, evidence: OutageEvidence): boolean => {
  const { disturbance } = fault;
  const { kind = '', isSlightDelay } = disturbance?.suspects[0] ?? {};
  // A slight delay is a weak explanation, which any outage beats.
  if (isSlightDelay && !isCausedByChange(kind)) return true;
  if (awaitsVolume(fault, evidence)) return true;

  const isConfirmed = disturbance !== null && isSure(disturbance);
  // A confirmed change says why the pods are missing, while the outage only says that they are.
  if (isConfirmed && ['Rollout', 'Configuration'].includes(kind)) return false;
  const { reason } = evidence.outage;
  const isRoot = isAtRoot(fault, evidence);
  // The analysis sees crashes too. The outage adds something only if it knows what has killed the first suspect's pods.
  if (isProgramFailure(reason)) return isRoot && ['OOMKilled', 'KilledByProbe'].includes(reason);
  return isRoot || !isConfirmed;
};

/** Returns the outage of a fault as its cause, where that says more than the analysis. */
export const outageCause = (fault: Fault, namespace: string): Disturbance | undefined => {
  const [first, ...others] = outagesIn(namespace, fault);
  if (first === undefined) return undefined;
  const { disturbance, symptoms } = fault;
  // The ranking already names the node or zone, which says more than one workload that has lost pods there.
  if (disturbance !== null && blamesNodeOrZone(disturbance) && isNodeLoss(first)) return undefined;
  if (symptoms.every(isOutage)) return disturbanceOfOutages([first, ...others]);
  if (!saysMoreThanRanking(fault, first)) return undefined;

  // If the ranking blames the same workload, the failures of its callers remove any doubt that the objects have left.
  // So the outage is copied without its `doubt`.
  const { doubt: _, ...provenOutage } = first.outage;
  const cause = isAtRoot(fault, first) ? { ...first, outage: provenOutage } : first;
  return disturbanceOfOutages([cause, ...others], disturbance?.victims);
};
