// SPDX-License-Identifier: Apache-2.0
/** Finds the Incident that a fault belongs to. Pure. */
import type { Incident } from '../../../../api/incident.ts';
import type { UnixMs } from '../../../../base/domain/clock.ts';
import { isConcurrencyDetector } from '../../../../base/domain/deadlock.ts';
import {
  isOfChange,
  isRootOf,
  isShared,
  isSure,
  SURE,
} from '../../../../base/domain/disturbance.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence.ts';
import { isOfProgram, UNAVAILABLE } from '../../../../base/domain/outage.ts';
import { isBatch } from '../../../../base/domain/workloads/batch.ts';
import { isOpen } from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { occurredAtMs, openedAtMs } from '../../../incidents/occurrences.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import {
  blockersOf,
  closedAtMs,
  type Fault,
  isAtCause,
  isFinding,
  isLeaking,
  isOfRequests,
  isUnexplained,
  namespaceOf,
  RECOVERY_LAG_MS,
  workloadUidOf,
} from './cases.ts';
import { isOfLeak } from './known-causes.ts';
import { areErrorsFading, type History, isLaterFault, outlastsAftermath } from './later-faults.ts';
import { hasOwnReason, isNodeLoss, isOutage } from './outages.ts';
import {
  firstKeyOf,
  hasEnded,
  isAffected,
  isConfirmed,
  isLeak,
  ongoingOf,
  openedFor,
  problemKey,
  problemsOf,
} from './problems.ts';

/** Onsets that are this close cannot be ordered with a scrape each minute. */
const SAME_TIME_MS = 120_000;
/** The callers of a container that was killed have recovered after this long. */
const AFTER_KILL_MS = 300_000;
/** What the requests to a lost node look like until Kubernetes reports it. */
const OF_LOSS = ['Network', 'Silent', 'Unavailable'];
const HURTS_CALLERS = ['CrashLoop', 'RolloutRegression', 'SlowQuery', UNAVAILABLE];

export interface Context extends History {
  /** Those that are unresolved or have only just ended. */
  readonly incidents: readonly Incident[];
  /** By the uid of the workload. */
  readonly firing: ReadonlyMap<string, readonly Evidence[]>;
  readonly hasRollbackStep: (symptom: Evidence) => boolean;
}

export const subjectOf = ({ spec }: Incident): string => spec.subject.workload.uid;

const beganAt = ({ spec, status }: Incident, atMs: UnixMs): boolean =>
  [spec.since, status?.diagnosis?.since].some(
    (time = '') => Math.abs(Date.parse(time) - atMs) <= SAME_TIME_MS,
  );

/** Requests fail before Kubernetes reports that a workload has lost a node, and often recover before that too. */
export const beganWithLoss = (incident: Incident, uid: string, lostMs: UnixMs): boolean => {
  const { diagnosis, outage, foldedInto, actions } = incident.status ?? {};
  const { kind = '', workloadUid } = diagnosis?.cause ?? {};
  const isConcerned = workloadUid === uid || isAffected(incident, uid);
  const mayBeLoss = isConfirmed(incident)
    ? kind === 'Node' || kind === 'Zone' || (isConcerned && OF_LOSS.includes(kind))
    : isOfRequests(incident.spec) && !isOfChange(kind);
  const hasOtherCause = foldedInto || actions || (outage && outage.reason !== 'NodeLost');
  return mayBeLoss && !hasOtherCause && beganAt(incident, lostMs);
};

const isOwnTelemetry = (each: Evidence): boolean => !isReportedByCallers(each) && !isOutage(each);

/** Returns whether a workload's own telemetry points at it, so that an action there may follow. */
const standsAlone = (found: Fault): boolean => {
  const { disturbance, symptoms } = found;
  const uid = workloadUidOf(found);
  if (disturbance === null || !isRootOf(disturbance, uid)) return false;
  const isLikely = isAtCause(found) || isOfChange(disturbance.suspects[0].kind);
  return symptoms.some(
    (each) => subjectKey(each) === uid && isOwnTelemetry(each) && (isLikely || !isOfRequests(each)),
  );
};

/** An older problem of the same workload, such as a rollback that is being verified, does not hide a new one. */
const isAboutAnother = (incident: Incident, found: Fault, { firing }: Context): boolean => {
  const { spec, status } = incident;
  const [first] = found.symptoms;
  const opener = firing
    .get(subjectOf(incident))
    ?.find(
      ({ trigger }) =>
        trigger.trigger === spec.trigger && trigger.policyName === spec.policyRef.name,
    );
  if (opener !== undefined) return !found.symptoms.includes(opener);
  return (
    hasOwnReason(found) &&
    found.symptoms.every(isOutage) &&
    spec.detector !== UNAVAILABLE &&
    status?.outage?.reason !== first.outage?.reason &&
    Date.parse(status?.diagnosis?.since ?? spec.since ?? '') < beganAtMs(first) - SAME_TIME_MS
  );
};

/** A victim looks like a cause itself while the real one fades. */
const isAftermath = (incident: Incident, found: Fault, { firing }: Context): boolean => {
  const { status } = incident;
  const fromMs = isLeak(incident) ? openedAtMs(incident) : occurredAtMs(incident);
  const untilMs = Math.min(closedAtMs(incident), fromMs + RECOVERY_LAG_MS);
  if (!isAffected(incident, workloadUidOf(found)) || beganAtMs(found.symptoms[0]) >= untilMs)
    return false;
  // A leak stays open long after its last kill, until its end is proven.
  const { lastSeenAt = '', lastKilledAt = lastSeenAt } = status?.occurrences ?? {};
  if (isLeak(incident) && Date.parse(lastKilledAt) < outlastedMs(found.symptoms)) return false;
  const own = [subjectOf(incident), symptomUidOf(incident)].flatMap((uid) => firing.get(uid) ?? []);
  if (status?.reason !== 'NoData' && own.every(isOutage)) return true;
  const isVague = !isAtCause(found) || OF_LOSS.includes(found.disturbance?.suspects[0].kind ?? '');
  return isVague && isUnresolved(incident) && isShared(status?.diagnosis?.cause?.kind);
};

/** The Incident of a node, a zone or DNS stays the same while its victims come and go. */
const hasSharedCause = ({ status }: Incident, { disturbance }: Fault): boolean => {
  const { kind, name } = status?.diagnosis?.cause ?? {};
  return isShared(kind) && !status?.foldedInto && name === disturbance?.suspects[0].party.name;
};

const coincides = (incident: Incident, found: Fault, nowMs: UnixMs): boolean => {
  const { spec, status } = incident;
  const beganMs = beganAtMs(found.symptoms[0]);
  if (subjectOf(incident) === workloadUidOf(found) || status?.foldedInto) return false;
  if (isBatch(spec.subject.workload)) return false;
  if (!isLeak(incident))
    return (
      (isOfRequests(spec) || HURTS_CALLERS.includes(spec.detector)) && beganAt(incident, beganMs)
    );
  const killedMs = Date.parse(status?.occurrences?.lastKilledAt ?? '');
  return nowMs - killedMs < AFTER_KILL_MS && Math.abs(killedMs - beganMs) <= SAME_TIME_MS;
};

/** A release that leaks is rolled back for its symptoms, so they keep an Incident of their own. */
const leakOf = (
  found: Fault,
  own: Incident | undefined,
  context: Context,
): Incident | undefined => {
  const { kind, release } = found.disturbance?.suspects[0] ?? {};
  const mayRollBack =
    isAtCause(found) &&
    (kind === 'Rollout' || release !== undefined) &&
    found.symptoms.some(
      (each) => subjectKey(each) === workloadUidOf(found) && context.hasRollbackStep(each),
    );
  // A fast leak is killed a few times before it is established, so its crash loop may have got an Incident first.
  const isAboutKills =
    own === undefined ||
    own.spec.detector === 'CrashLoop' ||
    isOfProgram(own.status?.outage?.reason ?? '') ||
    ['Crash', 'Memory'].includes(own.status?.diagnosis?.cause?.kind ?? '');
  if (mayRollBack || !isAboutKills || own?.status?.actions || hasOwnReason(found)) return undefined;
  const namespaces = [namespaceOf(found), found.disturbance?.suspects[0].party.workload?.namespace];
  return context.incidents.find(
    (each) =>
      isLeak(each) &&
      isUnresolved(each) &&
      namespaces.includes(each.metadata.namespace) &&
      isOfLeak(found, each, context.nowMs),
  );
};

/** Returns whether an Incident has the problem of a symptom, and keeps it now that it is part of this fault. */
const keeps = (incident: Incident, symptom: Evidence, found: Fault, context: Context): boolean => {
  const { status } = incident;
  const { disturbance } = found;
  const [first] = found.symptoms;
  const has = (key: string): boolean =>
    problemsOf(incident).some((each) => problemKey(each) === key && !hasEnded(each, context.nowMs));
  const isSameCause =
    isNodeLoss(symptom) ||
    (disturbance !== null && status?.diagnosis?.cause?.name === disturbance.suspects[0].party.name);
  // A workload nearer to another cause, which began to fail at another time, has a fault of its own.
  const isRelated =
    isSameCause ||
    symptom === first ||
    has(problemKey(first)) ||
    !isOwnTelemetry(first) ||
    beganAt(incident, beganAtMs(first));
  if (!isUnresolved(incident) && beganAtMs(symptom) > closedAtMs(incident)) return false;
  if (!isRelated || status?.foldedInto || isLeak(incident)) return false;
  if (symptomUidOf(incident) === subjectKey(symptom))
    return (
      isUnresolved(incident) &&
      !isAboutAnother(incident, found, context) &&
      (isSameCause || !status?.actions)
    );
  // A victim leaves when it gets a cause of its own, or outlasts the first problem.
  const isKnown = hasOwnReason(found) || (disturbance !== null && isSure(disturbance));
  return has(problemKey(symptom)) && (isSameCause || (!isKnown && has(firstKeyOf(incident))));
};

/** Changes that cut callers off, and that one fix undoes for all of them. */
const CUTS_OFF = ['Service', 'NetworkPolicy', 'Replicas'];

const soleSuspectOf = ({ status }: Incident) => {
  const [first, second] = status?.changes?.filter(({ suspect }) => suspect) ?? [];
  return first && !second && CUTS_OFF.includes(first.type) ? first : undefined;
};

/** Of the Incidents that suspect the same change, finds the one to keep, unless that is `own`. */
const withSameSuspect = (
  own: Incident,
  found: Fault,
  open: readonly Incident[],
): Incident | undefined => {
  const change = soleSuspectOf(own);
  if (change === undefined || own.status?.actions || hasOwnReason(found)) return undefined;
  // A fault in the workload itself may have a remedy there.
  if (standsAlone(found) && found.symptoms.some(isOfRequests)) return undefined;
  const rank = (each: Incident): number =>
    4 * Number(each.status?.actions !== undefined) +
    2 * Number(each.spec.subject.workload.name === change.workload) +
    Number(isConfirmed(each) && isOfRequests(each.spec));
  const [first] = open
    .filter((each) => {
      const { kind, name, time } = soleSuspectOf(each) ?? {};
      const isSame = kind === change.kind && name === change.name && time === change.time;
      return isSame && !each.status?.foldedInto;
    })
    .sort((a, b) => rank(b) - rank(a) || openedAtMs(a) - openedAtMs(b));
  return first === own ? undefined : first;
};

/** The Incident of a finding is at a blocker, or else at a workload that waits. */
const sidesOf = ({ symptoms }: Fault): readonly string[] => {
  const uids = symptoms.map(subjectKey);
  const blockers = uids.filter((uid) => blockersOf(symptoms[0]).includes(uid));
  return blockers.length > 0 ? blockers : uids;
};

/** A cause that shows late needs no Incident for a rollback if its deploy is being undone, or has settings to undo too. */
const isBeingReverted = (holder: Incident, found: Fault, context: Context): boolean =>
  context
    .actionsOf(holder)
    .filter(isOpen)
    .some(
      ({ spec, status }) =>
        spec.workload.uid === workloadUidOf(found) &&
        spec.revert?.deploy &&
        (status?.actedAt || spec.revert.objects.some(({ resource }) => resource === 'configmaps')),
    );

/** Returns the first Incident that fits: that of the cause, of the workload, of the problems, or of the same time. */
export const incidentOf = (found: Fault, context: Context): Incident | undefined => {
  const { incidents, nowMs } = context;
  const [first] = found.symptoms;
  if (isLeaking(found))
    return ongoingOf(
      openedFor(incidents, namespaceOf(found), problemKey(first)),
      context.actionsOf,
    );
  const isOfKind = ({ spec }: Incident): boolean =>
    isFinding(found) ? spec.detector === first.detector : !isConcurrencyDetector(spec.detector);
  // An Incident that was copied to another namespace keeps the uid of the original workload.
  const local = incidents
    .filter((each) => each.metadata.namespace === namespaceOf(found) && isOfKind(each))
    .filter((each) => !isLaterFault(each, found, context));
  const open = local.filter((each) => isUnresolved(each) && !isLeak(each));
  const about = (uid: string | undefined) =>
    open.find(
      (each) =>
        subjectOf(each) === uid && (isFinding(found) || !isAboutAnother(each, found, context)),
    );
  if (isFinding(found)) return sidesOf(found).map(about).find(Boolean);
  const own = open.find((each) => hasSharedCause(each, found)) ?? about(workloadUidOf(found));
  const leak = leakOf(found, own, context);
  const ofCause = leak ?? (own && withSameSuspect(own, found, open));
  if (ofCause !== undefined) return ofCause;
  const coinciding = isUnexplained(found)
    ? local.filter((each) => coincides(each, found, nowMs))
    : [];
  const [holder] = found.symptoms.flatMap((symptom) =>
    local.filter((each) => keeps(each, symptom, found, context)),
  );
  // A doubtful first suspect changes within seconds, which must not undo a merge.
  if (own?.status?.foldedInto && holder && !hasOwnReason(found) && !standsAlone(found))
    return holder;
  // A victim may show before its cause. Its own Incident yields only to a confirmed one.
  if (own !== undefined) return [own, ...coinciding].find(isConfirmed) ?? own;
  const aftermath = hasOwnReason(found)
    ? undefined
    : incidents.find(
        (each) =>
          isAftermath(each, found, context) &&
          !outlastsAftermath(each, found, context) &&
          !isLaterFault(each, found, context),
      );
  if (standsAlone(found))
    return (
      aftermath ??
      open.find((each) => each === holder && isBeingReverted(each, found, context)) ??
      open.find((each) => areErrorsFading(each, found, context))
    );
  const cause = found.disturbance?.suspects.find(({ probability }) => probability >= SURE);
  return (
    about(cause?.party.workload?.uid) ??
    holder ??
    open.find(
      (each) => isNodeLoss(first) && beganWithLoss(each, subjectKey(first), beganAtMs(first)),
    ) ??
    aftermath ??
    coinciding[0]
  );
};
