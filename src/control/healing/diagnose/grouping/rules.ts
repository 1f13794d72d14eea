// SPDX-License-Identifier: Apache-2.0
/** The ways in which the cause of an Incident can explain a fault. No rule decides for how long: `explain` does. Pure. */
import type { Incident } from '../../../../api/incident.ts';
import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import { isOwnChange } from '../../../../base/domain/diagnosis/change.ts';
import { isRootOf, isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange, isShared, SURE } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  type Evidence,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isProgramFailure, UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { actionIdOf, isOpen } from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { hasActed, occurredAtMs, openedAtMs } from '../../../incidents/occurrences.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { areLinked } from '../causes/surroundings.ts';
import {
  detectsRequestFaults,
  isAtCause,
  isUnexplained,
  namespaceOf,
  workloadUidOf,
} from '../faults/cases.ts';
import { hasOwnReason, isNodeLoss, isOutage } from '../faults/outages.ts';
import {
  firstKeyOf,
  isFading,
  isLeak,
  problemKey,
  subjectOf,
  symptomKey,
} from '../faults/problems.ts';
import { isAffected, isConfirmed, type Tracked } from '../faults/tracked.ts';
import type { Fault } from '../model.ts';
import { type CauseLifetime, lastHarmMs } from './cause-lifetime.ts';
import { failsAfter, precedes } from './expiry.ts';
import { evidenceFor, type Observations } from './observations.ts';

/** Onsets that are this close cannot be ordered with a scrape each minute. */
const SAME_TIME_MS = 120_000;
/** Onsets and ends are estimates. */
const SLACK_MS = 15_000;
/** Changes that are this close are one deploy. */
const SAME_DEPLOY_MS = 15_000;
/** A crash loop is reported until a container has run for ten minutes, after a back-off of up to five. */
const CRASH_LOOP_MS = 900_000;
/** What the analysis makes of a lost node until Kubernetes reports it, and of containers that are killed. */
const LOSS_FAULT_KINDS = ['Network', 'Silent', 'Unavailable'];
const KILL_FAULT_KINDS = ['Crash', 'Rollout', 'Silent', 'Unavailable'];
const HURTS_CALLERS = [
  'ErrorRate',
  'Latency',
  'CrashLoop',
  'RolloutRegression',
  'SlowQuery',
  UNAVAILABLE,
];
/** Changes that cut callers off, and that one fix undoes for all of them. */
const CUTS_OFF = ['Service', 'NetworkPolicy', 'Replicas'];

/** A fault, and a cause that may explain it. */
export interface Pair extends CauseLifetime {
  readonly fault: Fault;
  /** The Incident that the workload of the fault has already. */
  readonly own: Tracked | undefined;
  readonly seen: Observations;
}

export interface GroupingRule {
  /**
   * The causes to which it applies.
   * - `Open`: those of the namespace's unresolved Incidents, except leaks. The fault itself shows that they are live.
   * - `Leak`: unresolved leaks.
   * - `Live`: those of the namespace that the harm has not outlasted. `LiveAnywhere`: of any namespace.
   */
  readonly among: 'Open' | 'Leak' | 'Live' | 'LiveAnywhere';
  readonly holds: (pair: Pair) => boolean;
  /** Whether it takes a fault from the Incident of its own workload, which is then merged. By default it does not. */
  readonly merges?: (own: Tracked, pair: Pair) => boolean;
}

const onsetOf = ({ symptoms }: Fault): UnixMs => beganAtMs(symptoms[0]);

const kindOf = ({ disturbance }: Fault): string => disturbance?.suspects[0].kind ?? '';

const isSettled = ({ disturbance }: Fault): boolean => disturbance !== null && isSure(disturbance);

const isFolded = ({ foldedInto }: Tracked): boolean => foldedInto !== undefined;

const beganAt = ({ incident, diagnosis }: Tracked, atMs: UnixMs): boolean =>
  [incident.spec.since, diagnosis?.since].some(
    (time = '') => Math.abs(Date.parse(time) - atMs) <= SAME_TIME_MS,
  );

const isOwnTelemetry = (each: Evidence): boolean => !isReportedByCallers(each) && !isOutage(each);

/** Returns whether a workload's own telemetry points at it. An action there needs an Incident there. */
const standsAlone = (fault: Fault): boolean => {
  const uid = workloadUidOf(fault);
  if (fault.disturbance === null || !isRootOf(fault.disturbance, uid)) return false;
  const isLikely = isAtCause(fault) || isCausedByChange(kindOf(fault));
  return fault.symptoms.some(
    (each) =>
      subjectKey(each) === uid && isOwnTelemetry(each) && (isLikely || !detectsRequestFaults(each)),
  );
};

/** Returns whether the Incident has the problem of a symptom. Harm after a gap is a new problem. */
const lists = ({ listed, seen }: Pair, symptom: Evidence): boolean =>
  listed.some(
    (row) =>
      problemKey(row) === problemKey(symptom) &&
      (row.state === 'Firing' || seen.nowMs - Date.parse(row.lastTransitionTime) < SAME_TIME_MS),
  );

const namesCause = ({ diagnosis, fault: { disturbance } }: Pair): boolean =>
  disturbance !== null && diagnosis?.cause?.name === disturbance.suspects[0].party.name;

/** A workload that is nearer to another cause, and began to fail at another time, has a fault of its own. */
const isRelated = (pair: Pair): boolean => {
  const [first] = pair.fault.symptoms;
  return (
    !isFolded(pair) &&
    (namesCause(pair) ||
      lists(pair, first) ||
      !isOwnTelemetry(first) ||
      subjectKey(first) === symptomUidOf(pair.incident) ||
      beganAt(pair, beganAtMs(first)))
  );
};

/** One workload can have two faults: what opened the Incident is part of another, or an outage came much later. */
export const isSameFault = ({
  incident,
  diagnosis,
  outage,
  fault,
  seen,
}: Omit<Pair, 'own'>): boolean => {
  const { spec } = incident;
  const opener = evidenceFor(incident, firstKeyOf(incident), seen).find(
    (each) => each.firing && subjectKey(each) === subjectOf(incident),
  );
  // Newer evidence may have arrived since the faults were gathered, so the objects can differ.
  if (opener && fault.symptoms.some((each) => symptomKey(each) === symptomKey(opener))) return true;
  if (opener && !isFading([opener])) return false;
  return !(
    hasOwnReason(fault) &&
    fault.symptoms.every(isOutage) &&
    spec.detector !== UNAVAILABLE &&
    outage?.reason !== fault.symptoms[0].outage?.reason &&
    Date.parse(diagnosis?.since ?? spec.since ?? '') < onsetOf(fault) - SAME_TIME_MS
  );
};

/** Requests fail before Kubernetes reports that a workload has lost a node, and often recover before that too. */
export const beganWithLoss = (tracked: Tracked, uid: string, lostMs: UnixMs): boolean => {
  const { incident, diagnosis, outage, foldedInto, actions } = tracked;
  const { kind = '', workloadUid } = diagnosis?.cause ?? {};
  const isConcerned = workloadUid === uid || isAffected(tracked, uid);
  const mayBeLoss = isConfirmed(tracked)
    ? kind === 'Node' || kind === 'Zone' || (isConcerned && LOSS_FAULT_KINDS.includes(kind))
    : detectsRequestFaults(incident.spec) && !isCausedByChange(kind);
  const hasOtherCause = foldedInto || actions || (outage && outage.reason !== 'NodeLost');
  return mayBeLoss && !hasOtherCause && beganAt(tracked, lostMs);
};

const killedAtMs = ({ status }: Incident): UnixMs =>
  Date.parse(status?.occurrences?.lastKilledAt ?? '');

/** A release that leaks is rolled back for its symptoms, so they keep an Incident of their own. */
const mayRollBack = ({ fault, seen }: Pair): boolean =>
  isAtCause(fault) &&
  (kindOf(fault) === 'Rollout' || fault.disturbance?.suspects[0].release !== undefined) &&
  fault.symptoms.some(
    (each) => subjectKey(each) === workloadUidOf(fault) && seen.hasRollbackStep(each),
  );

const soleSuspectOf = (tracked: Tracked | undefined) => {
  const [first, second] = tracked?.changes?.filter(({ suspect }) => suspect) ?? [];
  return first && !second && CUTS_OFF.includes(first.type) ? first : undefined;
};

/** Orders the Incidents that suspect the same change: the first is kept. */
export const bySuitability = (a: Tracked, b: Tracked): number => {
  const rank = (each: Tracked): number =>
    4 * Number(each.actions !== undefined) +
    2 * Number(each.incident.spec.subject.workload.name === soleSuspectOf(each)?.workload) +
    Number(isConfirmed(each) && detectsRequestFaults(each.incident.spec));
  return (
    rank(b) - rank(a) ||
    openedAtMs(a.incident) - openedAtMs(b.incident) ||
    a.incident.metadata.uid.localeCompare(b.incident.metadata.uid)
  );
};

/** Returns whether the workload of a fault was changed just before it or since, and not in one deploy with the cause. */
const followsOwnChange = ({ fault, incident, seen }: Pair): boolean => {
  const timesAt = (workload: WorkloadRef | null): readonly UnixMs[] =>
    (workload ? seen.changesOf(workload, onsetOf(fault) - SAME_TIME_MS) : [])
      .filter((each) => ['Template', 'ConfigMap', 'Flag'].includes(each.kind) && !isOwnChange(each))
      .map(({ atMs }) => atMs);
  const ofCause = timesAt({
    ...incident.spec.subject.workload,
    namespace: incident.metadata.namespace,
  });
  return timesAt(fault.symptoms[0].subject.workload).some(
    (atMs) =>
      (atMs <= onsetOf(fault) + SLACK_MS || failsAfter(fault, atMs)) &&
      ofCause.every((other) => Math.abs(other - atMs) > SAME_DEPLOY_MS),
  );
};

const wasEarlyVictim = ({ incident, diagnosis, fault, endedMs }: Pair): boolean =>
  isAffected({ diagnosis }, workloadUidOf(fault)) &&
  !hasOwnReason(fault) &&
  onsetOf(fault) <
    Math.min(
      endedMs + SLACK_MS,
      isLeak(incident) ? Infinity : occurredAtMs(incident) + SAME_TIME_MS,
    );

/** When a caller cannot reach anything, every workload that it calls looks as if it did not respond. */
const haveOneCaller = (uid: string, fault: Fault, { around }: Observations): boolean =>
  fault.symptoms.every(isReportedByCallers) &&
  around.state
    .workloads(namespaceOf(fault))
    .some(({ ref }) =>
      [uid, workloadUidOf(fault)].every((each) =>
        around.calleesOf(ref.uid).some(({ workload }) => workload?.uid === each),
      ),
    );

const hasLink = ({ incident, diagnosis, listed, fault, seen }: Pair): boolean =>
  isShared(diagnosis?.cause?.kind) ||
  [subjectOf(incident), ...listed.map(({ workloadUid }) => workloadUid)].some(
    (uid) => areLinked(seen.around, uid, workloadUidOf(fault)) || haveOneCaller(uid, fault, seen),
  );

/** A doubtful first suspect changes within seconds, which must not undo a merge. */
const staysMerged = (own: Tracked, { fault }: Pair): boolean =>
  isFolded(own) && !hasOwnReason(fault);

/** In order of precedence. */
export const RULES = {
  /** The full memory of a leak, or its kills. */
  Kill: {
    among: 'Leak',
    holds: (pair) => {
      const { incident, fault, endedMs, seen } = pair;
      const isRoot = fault.disturbance !== null && isRootOf(fault.disturbance, subjectOf(incident));
      if (mayRollBack(pair) || hasOwnReason(fault)) return false;
      // Failures from long before a leak was found began with memory to spare.
      if (
        isRoot &&
        kindOf(fault) === 'Memory' &&
        (isSettled(fault) || onsetOf(fault) > openedAtMs(incident) - SAME_TIME_MS)
      )
        return true;
      return (
        (isRoot || subjectOf(incident) === workloadUidOf(fault)) &&
        (!isSettled(fault) || (isRoot && KILL_FAULT_KINDS.includes(kindOf(fault)))) &&
        seen.nowMs - killedAtMs(incident) < CRASH_LOOP_MS &&
        onsetOf(fault) < killedAtMs(incident) + SAME_TIME_MS &&
        !failsAfter(fault, endedMs)
      );
    },
    // A fast leak is killed a few times before it is established, so its crash loop may have got an Incident first.
    merges: ({ incident, diagnosis, outage, actions }) =>
      !actions &&
      (incident.spec.detector === 'CrashLoop' ||
        isProgramFailure(outage?.reason ?? '') ||
        ['Crash', 'Memory'].includes(diagnosis?.cause?.kind ?? '')),
  },
  /** A node, a zone or DNS, whose victims come and go. */
  Shared: {
    among: 'Open',
    holds: (pair) => isShared(kindOf(pair.fault)) && namesCause(pair) && !isFolded(pair),
    merges: (own, pair) =>
      isFolded(own) ||
      !namesCause({ ...pair, diagnosis: own.diagnosis }) ||
      bySuitability(pair, own) < 0,
  },
  /** Two Incidents suspect the same change and no other. */
  SameChange: {
    among: 'Open',
    holds: (pair) => {
      const [one, other] = [soleSuspectOf(pair.own), soleSuspectOf(pair)];
      return (
        one !== undefined &&
        one.kind === other?.kind &&
        one.name === other.name &&
        one.time === other.time &&
        !isFolded(pair)
      );
    },
    merges: (own, pair) =>
      !own.actions &&
      !hasOwnReason(pair.fault) &&
      !(standsAlone(pair.fault) && pair.fault.symptoms.some(detectsRequestFaults)) &&
      (isFolded(own) || bySuitability(pair, own) < 0),
  },
  /** The analysis traces the fault to the workload of the Incident, or to the cause that it names. */
  Callee: {
    among: 'Open',
    holds: (pair) => {
      const { fault, incident } = pair;
      if (standsAlone(fault)) return false;
      const root = fault.disturbance?.suspects.find(({ probability }) => probability >= SURE);
      if (root?.party.workload?.uid === subjectOf(incident)) return isSameFault(pair);
      return (
        namesCause(pair) && !isFolded(pair) && fault.symptoms.some((each) => lists(pair, each))
      );
    },
    merges: (own, pair) => staysMerged(own, pair) && !isFolded(pair),
  },
  /** The Incident is at a caller that showed the same fault first. */
  Caller: {
    among: 'Open',
    holds: (pair) =>
      !standsAlone(pair.fault) &&
      pair.fault.symptoms.some((each) => subjectKey(each) === symptomUidOf(pair.incident)) &&
      (namesCause(pair) || !pair.actions) &&
      isRelated(pair) &&
      isSameFault(pair),
    merges: staysMerged,
  },
  /** The Incident is undoing the deploy of this workload, or has asked to, with settings that a rollback would leave. */
  SameDeploy: {
    among: 'Open',
    holds: (pair) =>
      isRelated(pair) &&
      pair.fault.symptoms.some((each) => lists(pair, each)) &&
      pair.seen
        .actionsOf(pair.incident)
        .filter(isOpen)
        .some(
          ({ spec, status }) =>
            spec.workload.uid === workloadUidOf(pair.fault) &&
            spec.revert?.deploy &&
            (status?.actedAt ||
              spec.revert.objects.some(({ resource }) => resource === 'configmaps')),
        ),
  },
  /** Kubernetes reports the lost node with which the Incident began. */
  LostNode: {
    among: 'Open',
    holds: (pair) =>
      !standsAlone(pair.fault) &&
      !isFolded(pair) &&
      pair.fault.symptoms.some(
        (each, at) =>
          isNodeLoss(each) &&
          (lists(pair, each) ||
            (at === 0 && beganWithLoss(pair, subjectKey(each), beganAtMs(each)))),
      ),
  },
  /** It was a victim, and has shown no cause of its own. */
  Victim: {
    among: 'Live',
    holds: (pair) => {
      const { fault, incident, endedMs } = pair;
      const hasOwnCause =
        standsAlone(fault) ||
        (isUnexplained(fault) &&
          !namesCause(pair) &&
          endedMs === Infinity &&
          (followsOwnChange(pair) || precedes(fault, pair))) ||
        (!namesCause(pair) && (hasOwnReason(fault) || isSettled(fault)));
      const isVictim = (each: Evidence): boolean =>
        subjectKey(each) !== symptomUidOf(incident) &&
        lists(pair, each) &&
        beganAtMs(each) <= endedMs + SLACK_MS;
      return !hasOwnCause && isRelated(pair) && fault.symptoms.some(isVictim);
    },
    merges: staysMerged,
  },
  /** Calls to a workload or a node that is down get no response, so the analysis may blame the caller. */
  Unreachable: {
    among: 'LiveAnywhere',
    holds: (pair) => {
      const { incident, fault, problems } = pair;
      const active = problems.filter(
        ({ state, workloadUid }) => state === 'Active' && workloadUid === symptomUidOf(incident),
      );
      const isDown = active.length > 0 && active.every(({ detector }) => detector === UNAVAILABLE);
      const isVague = !isAtCause(fault) || LOSS_FAULT_KINDS.includes(kindOf(fault));
      return wasEarlyVictim(pair) && (isDown || (isVague && isShared(pair.diagnosis?.cause?.kind)));
    },
  },
  /** While a cause is being removed, and just after it has ended, its victims look like causes themselves. */
  Aftermath: {
    among: 'LiveAnywhere',
    holds: (pair) => {
      const { incident, fault, problems, endedMs, seen } = pair;
      const own = problems.filter(({ workloadUid }) => workloadUid === symptomUidOf(incident));
      const hasEnded = endedMs < Infinity && (isLeak(incident) || lastHarmMs(own) < Infinity);
      if (hasEnded && wasEarlyVictim(pair)) return true;
      const undo = seen
        .actionsOf(incident)
        .findLast((each) => hasActed(each) && isOpen(each) && isUndo(actionIdOf(each)));
      const { release } = fault.disturbance?.suspects[0] ?? {};
      return (
        (pair.fix?.removesCause ||
          seen.nowMs - (pair.fix?.atMs ?? Date.parse(undo?.status?.actedAt ?? '')) <
            SAME_TIME_MS) &&
        isUnresolved(incident) &&
        !(release?.kind === 'Contrast' && release.alternatives.length === 0) &&
        fault.symptoms.every((each) => !isOutage(each) && lists(pair, each))
      );
    },
  },
  /** Nothing says where it comes from, it began with the cause, and a dependency or the platform links the two. */
  Linked: {
    among: 'Live',
    holds: (pair) => {
      const { incident, fault, endedMs } = pair;
      const { detector, subject } = incident.spec;
      const isTimely = isLeak(incident)
        ? Math.abs(killedAtMs(incident) - onsetOf(fault)) <= SAME_TIME_MS
        : HURTS_CALLERS.includes(detector) &&
          beganAt(pair, onsetOf(fault)) &&
          onsetOf(fault) <= endedMs + SLACK_MS;
      return (
        isTimely &&
        isUnexplained(fault) &&
        !standsAlone(fault) &&
        !isFolded(pair) &&
        !isBatch(subject.workload) &&
        subjectOf(incident) !== workloadUidOf(fault) &&
        !precedes(fault, pair) &&
        !followsOwnChange(pair) &&
        hasLink(pair)
      );
    },
    // A victim may show before its cause.
    merges: (own, pair) =>
      !isConfirmed(own) && isConfirmed(pair) && (isFolded(own) || pair.endedMs === Infinity),
  },
  /** Only its alarm is left, which stays where it was. */
  Fading: {
    among: 'Open',
    holds: (pair) =>
      isFading(pair.fault.symptoms) &&
      !isFolded(pair) &&
      pair.fault.symptoms.some((each) => lists(pair, each)),
    merges: isFolded,
  },
} as const satisfies Record<string, GroupingRule>;
