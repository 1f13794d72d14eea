// SPDX-License-Identifier: Apache-2.0
/**
 * An Incident outlasts its fault: its fix is verified, deploys stay suspended, and its victims recover late. This
 * decides what it can still explain in that time, so that it does not hide the next fault. Pure.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import type { Incident } from '../../../../api/incident.ts';
import type { Problem } from '../../../../api/incident-problems.ts';
import { isOwnChange, type WorkloadChange } from '../../../../base/domain/change.ts';
import type { UnixMs } from '../../../../base/domain/clock.ts';
import { isOfChange, isSure } from '../../../../base/domain/disturbance.ts';
import type { WorkloadRef } from '../../../../base/domain/entity.ts';
import {
  beganAtMs,
  type Evidence,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence.ts';
import { changesWorkload } from '../../../../base/domain/healing.ts';
import { isOfProgram, UNAVAILABLE } from '../../../../base/domain/outage.ts';
import {
  actionIdOf,
  isOpen,
  isSuspending,
  phaseOf,
} from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { hasActed, occurredAtMs } from '../../../incidents/occurrences.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import {
  closedAtMs,
  type Fault,
  isAtCause,
  namespaceOf,
  RECOVERY_LAG_MS,
  symptomsIn,
  workloadUidOf,
} from './cases.ts';
import { firstKeyOf, isAffected, isConfirmed, isLeak, problemKey, problemsOf } from './problems.ts';

/** A symptom that is away for less has only paused. */
const PAUSE_MS = 30_000;
/** Telemetry from before a fix still arrives for this long. */
const FADING_MS = 60_000;
/** A rollback may write under the field manager of the release, and a change is logged a little after it is made. */
const LOGGED_MS = 2_000;

export interface History {
  /** The HealingActions of the newest occurrence, oldest first. */
  readonly actionsOf: (incident: Incident) => readonly HealingAction[];
  readonly changesOf: (workload: WorkloadRef, fromMs: UnixMs) => readonly WorkloadChange[];
  readonly nowMs: UnixMs;
}

interface Fix {
  /** When it was complete. */
  readonly atMs: UnixMs;
  /** False for a restart, after which the same program may fail in the same way. */
  readonly removesCause: boolean;
  /** Where an action was taken. */
  readonly workloadUid?: string;
}

const transitionMs = ({ lastTransitionTime }: Problem): UnixMs => Date.parse(lastTransitionTime);

const storedAs = (incident: Incident, key: string): Problem | undefined =>
  problemsOf(incident).find((each) => problemKey(each) === key);

/** Finds an action that is complete and has not failed, or else the end of what Kubernetes gave as the cause. */
export const fixOf = (incident: Incident, { actionsOf }: History): Fix | undefined => {
  const last = actionsOf(incident).findLast(hasActed);
  if (last !== undefined) {
    const { verification, suspension, finishedAt = '' } = last.status ?? {};
    // The cause itself is back.
    if (suspension?.reason === 'Redeployed') return undefined;
    const holds =
      ['Verifying', 'Succeeded'].includes(phaseOf(last)) || (isSuspending(last) && !isOpen(last));
    const atMs = Date.parse(verification?.startedAt ?? finishedAt);
    return holds
      ? {
          atMs,
          removesCause: changesWorkload(actionIdOf(last)),
          workloadUid: last.spec.workload.uid,
        }
      : undefined;
  }
  const { outage } = incident.status ?? {};
  if (!outage || isOfProgram(outage.reason) || outage.reason === 'NodeLost') return undefined;
  const outages = problemsOf(incident).filter(({ detector }) => detector === UNAVAILABLE);
  return outages.length > 0 && outages.every(({ state }) => state === 'Clear')
    ? { atMs: Math.max(...outages.map(transitionMs)), removesCause: true }
    : undefined;
};

/** Returns when the workload of an Incident was seen to recover; Infinity if it was not. */
export const recoveredAtMs = (incident: Incident, problems = problemsOf(incident)): UnixMs => {
  const own = problems.filter(({ workloadUid }) => workloadUid === symptomUidOf(incident));
  const hasRecovered =
    own.some((each) => problemKey(each) === firstKeyOf(incident)) &&
    own.some(({ state }) => state === 'Clear') &&
    own.every(({ state }) => state !== 'Firing');
  return hasRecovered ? Math.max(...own.map(transitionMs)) : Infinity;
};

const isOfDelay = ({ detector }: Evidence | Problem): boolean =>
  detector === 'Latency' || detector === 'SlowQuery';

/** Requests that fail at once are not slow, so an outage looks like the end of such an Incident. */
export const isOnlySlow = (incident: Incident): boolean => problemsOf(incident).every(isOfDelay);

/** Its victims do not count: each looks like a cause itself while the real one fades. */
const isConfirmedElsewhere = (incident: Incident, { disturbance }: Fault): boolean => {
  if (disturbance === null || !isSure(disturbance)) return false;
  const { name, workload } = disturbance.suspects[0].party;
  return (
    name !== incident.status?.diagnosis?.cause?.name && !isAffected(incident, workload?.uid ?? '')
  );
};

const failsAfter = (atMs: UnixMs, incident: Incident, found: Fault): boolean =>
  atMs < outlastedMs(symptomsIn(incident.metadata.namespace, found));

/** A release whose pods are gone cannot explain new failures, even if nothing else does. */
const outlastsRelease = (incident: Incident, found: Fault, fix: Fix): boolean =>
  incident.status?.diagnosis?.cause?.kind === 'Rollout' &&
  found.disturbance?.suspects[0].kind !== 'Rollout' &&
  // With a later onset, the rollback itself would become the suspect.
  (found.disturbance?.onsetMs ?? beganAtMs(found.symptoms[0])) < fix.atMs &&
  failsAfter(fix.atMs, incident, found);

/** Returns whether a fault has gone on without the cause that an Incident names. */
export const outlastsCause = (incident: Incident, found: Fault, history: History): boolean => {
  const fix = fixOf(incident, history);
  return (
    fix?.removesCause === true &&
    history.nowMs - fix.atMs >= FADING_MS &&
    (isConfirmedElsewhere(incident, found) || outlastsRelease(incident, found, fix))
  );
};

/**
 * While a cause is being removed, and until their alarms end, its victims look like causes themselves. That takes
 * failures after the fix, or a comparison of their own pods.
 */
export const areErrorsFading = (incident: Incident, found: Fault, history: History): boolean => {
  const { release } = found.disturbance?.suspects[0] ?? {};
  if (
    !isUnresolved(incident) ||
    (release?.kind === 'Contrast' && release.alternatives.length === 0)
  )
    return false;
  const fix = fixOf(incident, history);
  const undo = history
    .actionsOf(incident)
    .findLast((each) => isOpen(each) && changesWorkload(actionIdOf(each)));
  const sinceMs = fix?.atMs ?? Date.parse(undo?.status?.actedAt ?? '');
  return (
    history.nowMs - sinceMs < FADING_MS + RECOVERY_LAG_MS &&
    !failsAfter(fix?.atMs ?? Infinity, incident, found) &&
    found.symptoms.every(
      (each) =>
        (each.detector === 'ErrorRate' || each.classification === 'errors') &&
        storedAs(incident, problemKey(each))?.state === 'Firing',
    )
  );
};

/** Returns whether a victim with a confirmed change of its own still fails after what harmed it has ended. */
export const outlastsAftermath = (incident: Incident, found: Fault, history: History): boolean => {
  if (!isAtCause(found) || !isOfChange(found.disturbance?.suspects[0].kind ?? '')) return false;
  const ended = problemsOf(incident).filter(
    (each) =>
      each.workloadUid === symptomUidOf(incident) && each.state === 'Clear' && !isOfDelay(each),
  );
  const fixedMs = history.actionsOf(incident).some(hasActed)
    ? (fixOf(incident, history)?.atMs ?? Infinity)
    : 0;
  return (
    ended.length > 0 && failsAfter(Math.max(fixedMs, ...ended.map(transitionMs)), incident, found)
  );
};

/** Returns whether a fault has a cause that came after the fix. Then it needs no recovery in between. */
const hasNewCause = (incident: Incident, found: Fault, fix: Fix, history: History): boolean => {
  const { outage: known } = incident.status ?? {};
  const { disturbance, symptoms } = found;
  const [{ outage, subject }] = symptoms;
  const isNewOutage =
    outage !== undefined &&
    !isOfProgram(outage.reason) &&
    (known === undefined
      ? beganAtMs(symptoms[0]) > fix.atMs
      : known.reason !== outage.reason || known.workload !== subject.workload?.name);
  if (isNewOutage || disturbance === null) return isNewOutage;
  const [{ party, kind, release }] = disturbance.suspects;
  const isLater = isSure(disturbance) && disturbance.onsetMs > fix.atMs;
  if (isLater && isConfirmedElsewhere(incident, found)) return true;
  if (party.workload?.namespace !== incident.metadata.namespace) return false;
  // After a restart the suspected release still runs, and the change may be its fix.
  const isOtherRelease =
    fix.removesCause || release?.template !== incident.status?.diagnosis?.release?.template;
  return (
    (isLater ||
      (release?.kind === 'Contrast' && isOtherRelease) ||
      (isOfChange(kind) && beganAtMs(symptoms[0]) > fix.atMs)) &&
    history
      .changesOf(party.workload, fix.atMs)
      .some(
        (each) =>
          each.atMs > fix.atMs + LOGGED_MS && each.kind !== 'Replicas' && !isOwnChange(each),
      )
  );
};

/** The telemetry may show that a suspended release was deployed again before its HealingAction does. */
const isRedeployed = (incident: Incident, { disturbance }: Fault, history: History): boolean => {
  const template = disturbance?.suspects[0].release?.template;
  return (
    template !== undefined &&
    template === incident.status?.diagnosis?.release?.template &&
    history.actionsOf(incident).some(isSuspending)
  );
};

/**
 * Returns whether requests still fail although the cause was real, and is seen to be over: its workload has recovered,
 * or a fix has ended one of its problems. Then two faults have overlapped.
 */
const outlastsRecovery = (incident: Incident, found: Fault, fix: Fix | undefined): boolean => {
  const uid = fix?.workloadUid ?? incident.status?.diagnosis?.cause?.workloadUid;
  const own = problemsOf(incident).filter(({ workloadUid }) => workloadUid === uid);
  // A regression ends with its template, whatever caused it.
  const ended = own.filter(
    (each) => each.state === 'Clear' && each.detector !== 'RolloutRegression' && !isOfDelay(each),
  );
  const isOver =
    fix?.removesCause || (isConfirmed(incident) && own.every(({ state }) => state !== 'Firing'));
  const isStillBlamed =
    found.disturbance?.suspects[0].party.workload?.uid === uid &&
    (!fix?.removesCause || found.symptoms.every((each) => subjectKey(each) !== uid));
  if (ended.length === 0 || !isOver || isStillBlamed) return false;
  // An alarm clears some time after the recovery.
  const endedMs = Math.max(...ended.map(transitionMs)) - PAUSE_MS;
  return failsAfter(Math.max(endedMs, fix?.atMs ?? 0), incident, found);
};

const followsFix = (incident: Incident, found: Fault, fix: Fix, history: History): boolean => {
  if (isRedeployed(incident, found, history)) return false;
  if (hasNewCause(incident, found, fix, history) || outlastsRecovery(incident, found, fix))
    return true;
  if (!fix.removesCause && workloadUidOf(found) === symptomUidOf(incident)) return false;
  const recoveredMs = Math.max(fix.atMs, recoveredAtMs(incident));
  const hasLasted = history.nowMs - recoveredMs >= RECOVERY_LAG_MS;
  return symptomsIn(namespaceOf(found), found).some((each) => {
    // A gap in the telemetry is no recovery.
    const { state = 'Clear' } = storedAs(incident, problemKey(each)) ?? {};
    // With rare scrapes, the next fault can begin before the recovery is seen.
    const isNew = history.nowMs - recoveredMs >= PAUSE_MS && beganAtMs(each) > fix.atMs + PAUSE_MS;
    return beganAtMs(each) > recoveredMs + PAUSE_MS || ((hasLasted || isNew) && state === 'Clear');
  });
};

/** Returns whether a symptom is left over from the fault of an Incident, or was only slow to fire. */
const isLeftOver = (incident: Incident, symptom: Evidence): boolean => {
  const stored = storedAs(incident, problemKey(symptom));
  if (stored !== undefined)
    return stored.state === 'Firing' || beganAtMs(symptom) <= transitionMs(stored);
  return (
    beganAtMs(symptom) <= occurredAtMs(incident) + PAUSE_MS &&
    (isOfDelay(symptom) || !isOnlySlow(incident))
  );
};

/** Returns whether a fault came after that of an Incident, which therefore cannot explain it. */
export const isLaterFault = (incident: Incident, found: Fault, history: History): boolean => {
  if (isLeak(incident)) return false;
  if (incident.status?.supersededBy !== undefined) return true;
  const fix = isUnresolved(incident) ? fixOf(incident, history) : undefined;
  if (fix !== undefined) return followsFix(incident, found, fix, history);
  if (outlastsRecovery(incident, found, undefined)) return true;
  const symptoms = symptomsIn(namespaceOf(found), found);
  if (!isUnresolved(incident))
    return (
      failsAfter(closedAtMs(incident) - PAUSE_MS, incident, found) ||
      !symptoms.every((each) => isLeftOver(incident, each))
    );
  return isOnlySlow(incident) && recoveredAtMs(incident) < Infinity && !symptoms.some(isOfDelay);
};
