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
import { beganAtMs, type Evidence } from '../../../../base/domain/evidence.ts';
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
import { type Fault, namespaceOf, RECOVERY_LAG_MS, symptomsIn, workloadUidOf } from './cases.ts';
import { firstKeyOf, isAffected, isLeak, problemKey, problemsOf } from './problems.ts';

/** A symptom that is away for less has only paused. */
const PAUSE_MS = 30_000;
/** Telemetry from before a fix still arrives for this long. */
const FADING_MS = 60_000;
/** A rollback may write under the field manager of the release, and a change is logged a little after it is made. */
const LOGGED_MS = 2_000;
/** An error alarm has ended before so many of the failures that it expects have stayed away. */
const MISSING_FAILURES = 40;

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
    return holds ? { atMs, removesCause: changesWorkload(actionIdOf(last)) } : undefined;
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

/** Returns whether requests still fail. With few requests or rare scrapes, an alarm lasts long after its fault. */
const failsAfter = ({ atMs }: Fix, symptom: Evidence): boolean => {
  const { detector, measures, samples, window, newestSampleMs, sampleIntervalMs } = symptom;
  const observedMs = newestSampleMs - Math.max(atMs + FADING_MS, window.fromMs);
  if (detector !== 'ErrorRate' || observedMs < Math.max(PAUSE_MS, sampleIntervalMs)) return false;
  const { errorShare = 0, limitShare = 0 } = measures;
  const requests = (samples * observedMs) / (window.toMs - window.fromMs);
  return requests * (errorShare - limitShare) >= MISSING_FAILURES;
};

/** A release whose pods are gone cannot explain new failures, even if nothing else does. */
const outlastsRelease = (incident: Incident, found: Fault, fix: Fix): boolean =>
  incident.status?.diagnosis?.cause?.kind === 'Rollout' &&
  found.disturbance?.suspects[0].kind !== 'Rollout' &&
  // With a later onset, the rollback itself would become the suspect.
  (found.disturbance?.onsetMs ?? beganAtMs(found.symptoms[0])) < fix.atMs &&
  symptomsIn(incident.metadata.namespace, found).some((each) => failsAfter(fix, each));

/** Returns whether a fault has gone on without the cause that an Incident names. */
export const outlastsCause = (incident: Incident, found: Fault, history: History): boolean => {
  const fix = fixOf(incident, history);
  return (
    fix?.removesCause === true &&
    history.nowMs - fix.atMs >= FADING_MS &&
    (isConfirmedElsewhere(incident, found) || outlastsRelease(incident, found, fix))
  );
};

/** The error alarm of a victim ends late. A slowdown that shows there meanwhile does not explain those errors. */
export const areErrorsFading = (incident: Incident, found: Fault, history: History): boolean => {
  if (found.disturbance?.suspects[0].kind !== 'Slow' || !isUnresolved(incident)) return false;
  const fix = fixOf(incident, history);
  if (fix === undefined || history.nowMs - fix.atMs >= FADING_MS + RECOVERY_LAG_MS) return false;
  return found.symptoms.every(
    (each) =>
      each.detector === 'ErrorRate' &&
      storedAs(incident, problemKey(each))?.state === 'Firing' &&
      !failsAfter(fix, each),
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
  return (
    (isLater ||
      release?.kind === 'Contrast' ||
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

const followsFix = (incident: Incident, found: Fault, fix: Fix, history: History): boolean => {
  if (isRedeployed(incident, found, history)) return false;
  if (hasNewCause(incident, found, fix, history)) return true;
  if (!fix.removesCause && workloadUidOf(found) === symptomUidOf(incident)) return false;
  const recoveredMs = Math.max(fix.atMs, recoveredAtMs(incident));
  const hasLasted = history.nowMs - recoveredMs >= RECOVERY_LAG_MS;
  return symptomsIn(namespaceOf(found), found).some((each) => {
    // A gap in the telemetry is no recovery.
    const { state = 'Clear' } = storedAs(incident, problemKey(each)) ?? {};
    return beganAtMs(each) > recoveredMs + PAUSE_MS || (hasLasted && state === 'Clear');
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
  const symptoms = symptomsIn(namespaceOf(found), found);
  if (!isUnresolved(incident)) return !symptoms.every((each) => isLeftOver(incident, each));
  return isOnlySlow(incident) && recoveredAtMs(incident) < Infinity && !symptoms.some(isOfDelay);
};
