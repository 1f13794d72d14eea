// SPDX-License-Identifier: Apache-2.0
/**
 * The rules by which the cause of an existing Incident explains a fault, so that the fault needs no Incident of its own.
 * explain.ts tries them in the order of `RULES`, at the end of this file. It also decides for how long a cause can
 * explain anything, so no rule has to.
 *
 * Each rule looks at a `Pair`. "The Incident" below is the one in that pair, and `own` is the Incident that the fault's
 * workload may have already. An Incident that is *folded* into another is shown as a part of that one. The functions
 * named `yields…` say whether `own` gives its fault up, and is folded into the Incident.
 */

import type { Incident } from '../../../../api/incident.ts';
import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { isBatch } from '../../../../base/domain/cluster/workloads/batch.ts';
import { isRootOf, isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isShared, MIN_CAUSE_PROBABILITY } from '../../../../base/domain/diagnosis/fault.ts';
import {
  beganAtMs,
  isReportedByCallers,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isProgramFailure, UNAVAILABLE } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { actionIdOf, isOpen } from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { hasActed, openedAtMs } from '../../../incidents/occurrences.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import { isNearOnset, unexplainedClient } from '../causes/backends.ts';
import { backendsOf } from '../causes/surroundings.ts';
import { detectsRequestFaults, isAtCause, isUnexplained, workloadUidOf } from '../faults/cases.ts';
import { hasOwnReason, isNodeLoss, isOutage } from '../faults/outages.ts';
import { isFading, isLeak, subjectOf } from '../faults/problems.ts';
import { isConfirmed, type Tracked } from '../faults/tracked.ts';
import type { Fault } from '../model.ts';
import { lastHarmMs } from './cause-lifetime.ts';
import { failsAfter, precedes } from './expiry.ts';
import {
  beganAround,
  beganWithLoss,
  bySuitability,
  followsOwnChange,
  hadOwnErrorFirst,
  hasLink,
  isFolded,
  isRelated,
  isSameFault,
  kindOf,
  LOSS_FAULT_KINDS,
  listsAnySymptom,
  listsSymptom,
  namesCause,
  needsOwnIncident,
  onsetOf,
  type Pair,
  SAME_TIME_MS,
  SLACK_MS,
  soleSuspectOf,
  wasEarlyVictim,
} from './pair.ts';

/** A crash loop is reported until a container has run for ten minutes, after a back-off of up to five. */
const CRASH_LOOP_MS = 900_000;
/** How the analysis classifies containers that are being killed. */
const KILL_FAULT_KINDS = ['Crash', 'Rollout', 'Silent', 'Unavailable'];
const DETECTORS_THAT_HURT_CALLERS = [
  'ErrorRate',
  'Latency',
  'CrashLoop',
  'RolloutRegression',
  'SlowQuery',
  UNAVAILABLE,
];

export interface GroupingRule {
  /**
   * The Incidents to which the rule applies.
   * - `Open`: the unresolved Incidents of the fault's namespace, except leaks.
   * - `Leak`: unresolved leaks.
   * - `Live`: the Incidents of the fault's namespace, even resolved ones, whose cause the harm has not outlasted.
   * - `LiveAnywhere`: the same, in any namespace.
   */
  readonly among: 'Open' | 'Leak' | 'Live' | 'LiveAnywhere';
  /** Returns whether the Incident explains the fault. */
  readonly holds: (pair: Pair) => boolean;
  /** Returns whether the rule may take the fault from `own`, which is then folded into the Incident. Default: never. */
  readonly merges?: (own: Tracked, pair: Pair) => boolean;
}

const hasSureCause = ({ disturbance }: Fault): boolean =>
  disturbance !== null && isSure(disturbance);

const killedAtMs = ({ status }: Incident): UnixMs =>
  Date.parse(status?.occurrences?.lastKilledAt ?? '');

/**
 * Returns whether the fault is blamed on a release that its policy can roll back. A release that leaks is rolled back
 * for its symptoms, so those keep an Incident of their own, and do not join that of the leak.
 */
const mayRollBack = ({ fault, seen }: Pair): boolean => {
  const blamesRelease =
    kindOf(fault) === 'Rollout' || fault.disturbance?.suspects[0].release !== undefined;
  if (!isAtCause(fault) || !blamesRelease) return false;
  return fault.symptoms.some(
    (each) => subjectKey(each) === workloadUidOf(fault) && seen.hasRollbackStep(each),
  );
};

/** Keeps a folded Incident folded. A doubtful first suspect changes within seconds, which must not undo a merge. */
const staysMerged = (own: Tracked, { fault }: Pair): boolean =>
  isFolded(own) && !hasOwnReason(fault);

/** The fault comes from the full memory of a leak, or from its OOM kills. */
const followsFromLeak = (pair: Pair): boolean => {
  const { incident, fault, endedMs, seen } = pair;
  if (mayRollBack(pair) || hasOwnReason(fault)) return false;
  const blamesLeakingWorkload =
    fault.disturbance !== null && isRootOf(fault.disturbance, subjectOf(incident));

  if (blamesLeakingWorkload && kindOf(fault) === 'Memory') {
    // Failures from long before the leak was found began with memory to spare.
    const beganWithLeak = onsetOf(fault) > openedAtMs(incident) - SAME_TIME_MS;
    if (hasSureCause(fault) || beganWithLeak) return true;
  }

  // Otherwise the fault must look like containers that are being killed, and fit the time of the last kill.
  const looksLikeKill = hasSureCause(fault)
    ? blamesLeakingWorkload && KILL_FAULT_KINDS.includes(kindOf(fault))
    : blamesLeakingWorkload || subjectOf(incident) === workloadUidOf(fault);
  const killedMs = killedAtMs(incident);
  const fitsLastKill =
    seen.nowMs - killedMs < CRASH_LOOP_MS && onsetOf(fault) < killedMs + SAME_TIME_MS;
  return looksLikeKill && fitsLastKill && !failsAfter(fault, endedMs);
};

/**
 * Returns whether an Incident is about crashes, and has had no action. A fast leak is killed a few times before it is
 * detected, so its crash loop may have got such an Incident first, which is then folded into that of the leak.
 */
const isUntreatedCrashLoop = ({ incident, diagnosis, outage, actions }: Tracked): boolean => {
  if (actions) return false;
  return (
    incident.spec.detector === 'CrashLoop' ||
    isProgramFailure(outage?.reason ?? '') ||
    ['Crash', 'Memory'].includes(diagnosis?.cause?.kind ?? '')
  );
};

/** The Incident names the node, zone or DNS that the fault blames. The victims of such a cause come and go. */
const namesSharedCause = (pair: Pair): boolean =>
  isShared(kindOf(pair.fault)) && namesCause(pair) && !isFolded(pair);

/** Of two Incidents that name the same node, zone or DNS, the more suitable one keeps the fault. */
const yieldsSharedCause = (own: Tracked, pair: Pair): boolean => {
  const namesSameCause = namesCause({ ...pair, diagnosis: own.diagnosis });
  return isFolded(own) || !namesSameCause || bySuitability(pair, own) < 0;
};

/** The Incident and `own` suspect the same change and no other. */
const suspectsSameChange = (pair: Pair): boolean => {
  const ownChange = soleSuspectOf(pair.own);
  const change = soleSuspectOf(pair);
  if (ownChange === undefined || change === undefined || isFolded(pair)) return false;
  return (
    ownChange.kind === change.kind &&
    ownChange.name === change.name &&
    ownChange.time === change.time
  );
};

/**
 * Of two Incidents that suspect the same change, the more suitable one keeps the fault, unless `own` has or needs a
 * fix.
 */
const yieldsSameChange = (own: Tracked, pair: Pair): boolean => {
  const { fault } = pair;
  if (own.actions || hasOwnReason(fault)) return false;
  if (needsOwnIncident(fault) && fault.symptoms.some(detectsRequestFaults)) return false;
  return isFolded(own) || bySuitability(pair, own) < 0;
};

/** The analysis traces the fault to the Incident's workload, or to the cause that the Incident names. */
const isTracedToIncident = (pair: Pair): boolean => {
  const { fault, incident } = pair;
  if (needsOwnIncident(fault)) return false;
  const root = fault.disturbance?.suspects.find(
    ({ probability }) => probability >= MIN_CAUSE_PROBABILITY,
  );
  // A fault that is traced to the Incident's own workload may still be a second fault there.
  if (root?.party.workload?.uid === subjectOf(incident)) return isSameFault(pair);
  return namesCause(pair) && !isFolded(pair) && listsAnySymptom(pair);
};

/** The Incident was opened at a caller that showed the same fault first. */
const showedAtCallerFirst = (pair: Pair): boolean => {
  const { fault, incident, actions } = pair;
  if (needsOwnIncident(fault)) return false;
  const includesCaller = fault.symptoms.some((each) => subjectKey(each) === symptomUidOf(incident));
  const hasActedOnOtherCause = actions !== undefined && !namesCause(pair);
  return includesCaller && !hasActedOnOtherCause && isRelated(pair) && isSameFault(pair);
};

/**
 * The Incident has an open action that undoes the deploy of the fault's workload. That action has either acted
 * already, or also restores ConfigMaps, which a separate rollback of the workload would miss.
 */
const undoesSameDeploy = (pair: Pair): boolean => {
  const { fault, incident, seen } = pair;
  if (!isRelated(pair) || !listsAnySymptom(pair)) return false;
  return seen
    .actionsOf(incident)
    .filter(isOpen)
    .some(({ spec, status }) => {
      if (spec.workload.uid !== workloadUidOf(fault) || !spec.revert?.deploy) return false;
      const revertsConfigMap = spec.revert.objects.some(
        ({ resource }) => resource === 'configmaps',
      );
      return Boolean(status?.actedAt) || revertsConfigMap;
    });
};

/** Kubernetes now reports the lost node with which the Incident began. */
const reportsSameLostNode = (pair: Pair): boolean => {
  const { fault } = pair;
  if (needsOwnIncident(fault) || isFolded(pair)) return false;
  if (fault.symptoms.some((each) => isNodeLoss(each) && listsSymptom(pair, each))) return true;
  const [first] = fault.symptoms;
  return isNodeLoss(first) && beganWithLoss(pair, subjectKey(first), beganAtMs(first));
};

/** Returns whether anything suggests that the fault has another cause than the Incident's. */
const hasShownOwnCause = (pair: Pair): boolean => {
  const { fault, endedMs } = pair;
  if (needsOwnIncident(fault) || hadOwnErrorFirst(pair)) return true;
  if (namesCause(pair)) return false;
  // An unexplained fault has a cause of its own if it follows a change in its own workload, or began before the change
  // that the Incident suspects. That is asked only while the Incident's cause is live.
  if (hasOwnReason(fault) || hasSureCause(fault)) return true;
  const isCauseLive = endedMs === Infinity;
  return isUnexplained(fault) && isCauseLive && (followsOwnChange(pair) || precedes(fault, pair));
};

/** The Incident lists the fault's workload as a victim, and that workload has shown no cause of its own. */
const isStillVictim = (pair: Pair): boolean => {
  const { fault, incident, endedMs } = pair;
  if (hasShownOwnCause(pair) || !isRelated(pair)) return false;
  return fault.symptoms.some(
    (each) =>
      subjectKey(each) !== symptomUidOf(incident) &&
      listsSymptom(pair, each) &&
      beganAtMs(each) <= endedMs + SLACK_MS,
  );
};

/**
 * The fault is in a known victim, and the Incident's cause is down: a workload whose only active problem is an outage,
 * or a node, a zone or DNS. Calls to such a cause get no response, so the analysis may wrongly blame the caller.
 */
const callsUnreachableCause = (pair: Pair): boolean => {
  const { incident, diagnosis, fault, problems } = pair;
  if (!wasEarlyVictim(pair)) return false;
  const active = problems.filter(
    ({ state, workloadUid }) => state === 'Active' && workloadUid === symptomUidOf(incident),
  );
  const isDown = active.length > 0 && active.every(({ detector }) => detector === UNAVAILABLE);
  const isVague = !isAtCause(fault) || LOSS_FAULT_KINDS.includes(kindOf(fault));
  return isDown || (isVague && isShared(diagnosis?.cause?.kind));
};

/**
 * The Incident's workload lost its last Ready pod as the fault began in a client of it. A log or a port is
 * link enough here, since Kubernetes confirms the outage and its Incident already calls for someone.
 */
const needsWhatIsDown = (pair: Pair): boolean => {
  const { incident, fault, seen } = pair;
  const downMs = Date.parse(incident.status?.harm?.pods?.downSince ?? '');
  if (!isNearOnset(downMs, fault) || isFolded(pair) || hadOwnErrorFirst(pair)) return false;
  const client = unexplainedClient(fault, seen.around);
  return (
    client !== undefined &&
    backendsOf(seen.around, client.uid).some(({ server }) => server.uid === subjectOf(incident))
  );
};

/** Returns whether a fix has removed the Incident's cause, or whether a fix or an undo was applied moments ago. */
const isBeingFixed = ({ incident, fix, seen }: Pair): boolean => {
  if (fix?.removesCause) return true;
  const undo = seen
    .actionsOf(incident)
    .findLast((each) => hasActed(each) && isOpen(each) && isUndo(actionIdOf(each)));
  const fixedMs = fix?.atMs ?? Date.parse(undo?.status?.actedAt ?? '');
  return seen.nowMs - fixedMs < SAME_TIME_MS;
};

/** While a cause is being removed, and just after it has ended, its victims look like causes themselves. */
const isAftermath = (pair: Pair): boolean => {
  const { incident, fault, problems, endedMs } = pair;
  const incidentProblems = problems.filter(
    ({ workloadUid }) => workloadUid === symptomUidOf(incident),
  );
  const hasCauseEnded =
    endedMs < Infinity && (isLeak(incident) || lastHarmMs(incidentProblems) < Infinity);
  if (hasCauseEnded && wasEarlyVictim(pair)) return true;

  // During a fix, the symptoms that the Incident already lists stay with it. An outage does not, and neither does a
  // release whose pods do worse than their predecessors with nothing else to explain that.
  if (!isBeingFixed(pair) || !isUnresolved(incident) || hadOwnErrorFirst(pair)) return false;
  const release = fault.disturbance?.suspects[0].release;
  const hasOwnBadRelease = release?.kind === 'Contrast' && release.alternatives.length === 0;
  return (
    !hasOwnBadRelease && fault.symptoms.every((each) => !isOutage(each) && listsSymptom(pair, each))
  );
};

/** Returns whether the fault began at about the same time as the Incident or, for a leak, as its last OOM kill. */
const beganWithCause = (pair: Pair): boolean => {
  const { incident, fault, endedMs } = pair;
  const onsetMs = onsetOf(fault);
  if (isLeak(incident)) return Math.abs(killedAtMs(incident) - onsetMs) <= SAME_TIME_MS;
  if (!DETECTORS_THAT_HURT_CALLERS.includes(incident.spec.detector)) return false;
  return beganAround(pair, onsetMs) && onsetMs <= endedMs + SLACK_MS;
};

/** The fault is unexplained, it began with the Incident's cause, and a dependency or the platform links the two. */
const isLinkedToCause = (pair: Pair): boolean => {
  const { incident, fault } = pair;
  if (!beganWithCause(pair) || !isUnexplained(fault) || needsOwnIncident(fault)) return false;
  if (isFolded(pair) || isBatch(incident.spec.subject.workload)) return false;
  if (subjectOf(incident) === workloadUidOf(fault)) return false;
  if (precedes(fault, pair) || followsOwnChange(pair) || hadOwnErrorFirst(pair)) return false;
  return hasLink(pair);
};

/**
 * A victim may show before its cause, and so get an Incident first. That Incident, `own`, gives way if its cause is not
 * confirmed and the other's is. It is folded only while that cause is live, but then stays folded.
 */
const yieldsToConfirmedCause = (own: Tracked, pair: Pair): boolean => {
  const isCauseLive = pair.endedMs === Infinity;
  return !isConfirmed(own) && isConfirmed(pair) && (isFolded(own) || isCauseLive);
};

/** The harm has stopped and only its alarm is left, which stays with the Incident that lists it. */
const isListedAndFading = (pair: Pair): boolean =>
  isFading(pair.fault.symptoms) && !isFolded(pair) && listsAnySymptom(pair);

/** Only callers report the fault, and the one that has the Incident has not recovered, whatever was done about it. */
const isReportedWithIncident = (pair: Pair): boolean => {
  const { fault, incident, problems } = pair;
  return (
    fault.disturbance === null &&
    fault.symptoms.every((each) => isReportedByCallers(each) && listsSymptom(pair, each)) &&
    !isFolded(pair) &&
    problems.some(
      ({ workloadUid, state }) => workloadUid === symptomUidOf(incident) && state !== 'Clear',
    )
  );
};

/**
 * In order of precedence: the first rule that holds for any Incident takes the fault. The rules that rest on a named
 * cause or an action come first. Those that rest on earlier victims and on timing follow, because they are weaker
 * evidence.
 */
export const RULES = {
  Kill: { among: 'Leak', holds: followsFromLeak, merges: isUntreatedCrashLoop },
  Shared: { among: 'Open', holds: namesSharedCause, merges: yieldsSharedCause },
  SameChange: { among: 'Open', holds: suspectsSameChange, merges: yieldsSameChange },
  Callee: {
    among: 'Open',
    holds: isTracedToIncident,
    merges: (own, pair) => staysMerged(own, pair) && !isFolded(pair),
  },
  Caller: { among: 'Open', holds: showedAtCallerFirst, merges: staysMerged },
  SameDeploy: { among: 'Open', holds: undoesSameDeploy },
  LostNode: { among: 'Open', holds: reportsSameLostNode },
  Backend: { among: 'Live', holds: needsWhatIsDown, merges: ({ actions }) => !actions },
  Victim: { among: 'Live', holds: isStillVictim, merges: staysMerged },
  Unreachable: { among: 'LiveAnywhere', holds: callsUnreachableCause },
  Aftermath: { among: 'LiveAnywhere', holds: isAftermath },
  Linked: { among: 'Live', holds: isLinkedToCause, merges: yieldsToConfirmedCause },
  Reported: { among: 'Open', holds: isReportedWithIncident },
  Fading: { among: 'Open', holds: isListedAndFading, merges: isFolded },
} as const satisfies Record<string, GroupingRule>;
