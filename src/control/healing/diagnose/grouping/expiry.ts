// SPDX-License-Identifier: Apache-2.0
/** Compares the times of a fault with those of a cause. These limits hold for every rule of explanation. Pure. */
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { isOwnChange } from '../../../../base/domain/diagnosis/change.ts';
import { isInverse } from '../../../../base/domain/diagnosis/changes/program-fit.ts';
import { isSure } from '../../../../base/domain/diagnosis/disturbance.ts';
import { isCausedByChange } from '../../../../base/domain/diagnosis/fault.ts';
import {
  AFTERMATH_MS,
  beganAtMs,
  outlastedMs,
  subjectKey,
} from '../../../../base/domain/evidence/evidence.ts';
import { isProgramFailure, isTotal } from '../../../../base/domain/evidence/outage.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isSuspending } from '../../../../kubernetes/objects/healing-action.ts';
import { symptomUidOf } from '../../../incidents/new-incident.ts';
import { isUnresolved } from '../../../incidents/status.ts';
import {
  detectsDelay,
  detectsFailures,
  namespaceOf,
  RECOVERY_LAG_MS,
  symptomsIn,
  workloadUidOf,
} from '../faults/cases.ts';
import { isLeak, problemKey, problemOf, subjectOf } from '../faults/problems.ts';
import { isAffected, isConfirmed, isOnlySlow, recoveredAtMs } from '../faults/tracked.ts';
import type { Fault, IncidentCase } from '../model.ts';
import { type CauseLifetime, lastHarmMs } from './cause-lifetime.ts';
import type { Observations } from './observations.ts';

/** A symptom that is away for less has only paused. */
const PAUSE_MS = 30_000;
/** A rollback may write under the field manager of the release, and a change is logged a little after it is made. */
const LOGGED_MS = 2_000;
/** The pods that a fix has started may be slow for this long. */
const WARM_UP_MS = 300_000;

const ownSymptoms = (fault: Fault) => symptomsIn(namespaceOf(fault), fault);

/** Returns whether requests are proven to have failed well after a time. */
export const failsAfter = (fault: Fault, atMs: UnixMs): boolean =>
  outlastedMs(ownSymptoms(fault)) > atMs;

/** Returns whether harm has gone on for too long after the end of a cause. Queues and pods recover later than requests. */
export const outlasts = (fault: Fault, endedMs: UnixMs): boolean =>
  failsAfter(fault, endedMs) ||
  ownSymptoms(fault).some((each) => problemOf(each).harmSeenMs > endedMs + RECOVERY_LAG_MS);

/** Returns whether requests failed before the change that an Incident suspects. An onset can be early by one batch. */
export const precedes = (fault: Fault, { incident, changes = [] }: CauseLifetime): boolean => {
  const times = changes.filter(({ suspect }) => suspect).map(({ time = '' }) => Date.parse(time));
  const changedMs = Math.min(...times, Date.parse(incident.spec.since ?? ''));
  return (
    times.length > 0 &&
    ownSymptoms(fault)
      .filter(detectsFailures)
      .some((each) => beganAtMs(each) + Math.max(each.sampleIntervalMs, AFTERMATH_MS) < changedMs)
  );
};

/** Victims do not count: each looks like a cause itself while the real one fades. */
const hasOtherRoot = ({ disturbance }: Fault, cause: CauseLifetime): boolean => {
  if (disturbance === null || !isSure(disturbance)) return false;
  const { name, workload } = disturbance.suspects[0].party;
  return name !== cause.diagnosis?.cause?.name && !isAffected(cause, workload?.uid ?? '');
};

/** Returns whether a fault goes on without the cause that the diagnosis of its Incident names. */
export const outlastsDiagnosis = (fault: Fault, cause: CauseLifetime, nowMs: UnixMs): boolean => {
  const { observedMs } = cause;
  // After a revert, the kubelet takes minutes to bring a ConfigMap to the pods.
  const isPending = cause.changes?.some(({ suspect, type }) => suspect && type === 'ConfigMap');
  return (
    failsAfter(fault, observedMs + (isPending ? RECOVERY_LAG_MS : 0)) ||
    (hasOtherRoot(fault, cause) && nowMs > observedMs + AFTERMATH_MS) ||
    ownSymptoms(fault).some(
      (each) => detectsDelay(each) && problemOf(each).harmSeenMs > observedMs + WARM_UP_MS,
    )
  );
};

/** Failures are worse than slowness, and a later outage with a reason of its own is worse than failures. */
export const isWorseHarm = (
  { outage, disturbance, symptoms }: IncidentCase,
  diagnosis: IncidentDiagnosis,
  hasAction: boolean,
): boolean => {
  const isCutOff =
    outage !== undefined &&
    isTotal(outage) &&
    !isProgramFailure(outage.reason) &&
    outage.reason !== 'NodeLost';
  const isLater = (disturbance?.onsetMs ?? 0) > Date.parse(diagnosis.since) + AFTERMATH_MS;
  return (
    (isCutOff && isLater && !hasAction) ||
    (diagnosis.symptoms.every(detectsDelay) &&
      symptoms.some(detectsFailures) &&
      !isCausedByChange(diagnosis.cause?.kind))
  );
};

type Test = (fault: Fault, cause: CauseLifetime, seen: Observations) => boolean;

/** Without a fix, or after a restart, the same harm in the same workload is the same fault again. */
const beganAfterGap: Test = (fault, cause, { nowMs }) => {
  const { incident, fix, listed } = cause;
  const recoveredMs = Math.max(fix?.atMs ?? 0, recoveredAtMs(cause));
  if (fix === undefined)
    return recoveredMs < Infinity && isOnlySlow(cause) && !ownSymptoms(fault).some(detectsDelay);
  if (!fix.removesCause && workloadUidOf(fault) === symptomUidOf(incident)) return false;
  const lasting = listed.filter(({ state }) => state !== 'Clear').map(problemKey);
  return ownSymptoms(fault).some((each) => {
    // With rare scrapes an onset is dated too early, so it also counts when the alarm was raised.
    const gapMs = beganAtMs(each) > fix.atMs + PAUSE_MS ? PAUSE_MS : RECOVERY_LAG_MS;
    return (
      beganAtMs(each) > recoveredMs + PAUSE_MS ||
      (nowMs >= recoveredMs + gapMs && !lasting.includes(problemKey(each)))
    );
  });
};

const hasNewerOutage: Test = ({ symptoms: [first] }, { outage: known, fix }) => {
  const { outage, subject } = first;
  if (fix === undefined || outage === undefined || isProgramFailure(outage.reason)) return false;
  return known
    ? known.reason !== outage.reason || known.workload !== subject.workload?.name
    : beganAtMs(first) > fix.atMs;
};

/** The callees of a proxy fail one after the other, while its own alarm never ends. */
const hasNewerRoot: Test = (fault, cause, { nowMs }) => {
  const { incident, fix, observedMs } = cause;
  const { cause: named, since = '' } = cause.diagnosis ?? {};
  const hasCalleeRecovered =
    isConfirmed(cause) && named?.workloadUid !== subjectOf(incident) && observedMs < nowMs;
  const afterMs =
    fix?.atMs ?? (hasCalleeRecovered ? Date.parse(since) + RECOVERY_LAG_MS : Infinity);
  return hasOtherRoot(fault, cause) && (fault.disturbance?.onsetMs ?? 0) > afterMs;
};

const hasNewerChange: Test = (
  { disturbance, symptoms },
  { incident, diagnosis, fix },
  { changesOf },
) => {
  if (fix === undefined || disturbance === null) return false;
  const [{ party, kind, release }] = disturbance.suspects;
  // After a restart the suspected release still runs, and the change may be its fix.
  const isOtherRelease = fix.removesCause || release?.template !== diagnosis?.release?.template;
  const isBlamed =
    (isSure(disturbance) && disturbance.onsetMs > fix.atMs) ||
    (release?.kind === 'Contrast' && isOtherRelease) ||
    (isCausedByChange(kind) && beganAtMs(symptoms[0]) > fix.atMs);
  return (
    isBlamed &&
    party.workload?.namespace === incident.metadata.namespace &&
    changesOf(party.workload, fix.atMs).some(
      (each) => each.atMs > fix.atMs + LOGGED_MS && each.kind !== 'Replicas' && !isOwnChange(each),
    )
  );
};

/** A pipeline has deployed the release again while its undo was rolling out, so the alarm never ended. */
const wasOverwritten: Test = ({ disturbance }, { incident, fix }, { changesOf, actionsOf }) => {
  const { party, kind } = disturbance?.suspects[0] ?? {};
  if (
    !fix?.removesCause ||
    kind !== 'Rollout' ||
    party?.workload?.namespace !== incident.metadata.namespace
  )
    return false;
  const fromMs =
    Math.max(
      0,
      ...actionsOf(incident).map(({ status }) => Date.parse(status?.actedAt ?? '') || 0),
    ) - LOGGED_MS;
  const [undo, last, next] = changesOf(party.workload, fromMs).filter(
    (each) => each.kind === 'Template' && each.atMs >= fromMs,
  );
  if (!undo || !last || next || last.atMs > fix.atMs + LOGGED_MS) return false;
  return fromMs > 0 && !isOwnChange(last) && isInverse(undo, last);
};

/** The cause was real and its failures have ended, so those that go on belong to a fault that overlapped it. */
const hasOverlapped: Test = (fault, cause) => {
  const { atRoot, fix, endedMs } = cause;
  // A regression ends with its template, whatever caused it.
  const ended = atRoot.filter(
    (each) =>
      each.state === 'Clear' && each.detector !== 'RolloutRegression' && !detectsDelay(each),
  );
  const uid = atRoot[0]?.workloadUid;
  const isStillBlamed =
    fault.disturbance?.suspects[0].party.workload?.uid === uid &&
    (!fix?.removesCause || fault.symptoms.every((each) => subjectKey(each) !== uid));
  return (
    (fix?.removesCause || isConfirmed(cause)) &&
    !isStillBlamed &&
    failsAfter(fault, Math.max(endedMs, lastHarmMs(ended)))
  );
};

/** Returns whether a fault is the next one after a cause. It then starts afresh, even in the same workload. */
export const succeeds: Test = (fault, cause, seen) => {
  const { incident } = cause;
  if (cause.supersededBy !== undefined) return true;
  if (isLeak(incident)) return false;
  if (!isUnresolved(incident)) return beganAfterGap(fault, cause, seen);
  const template = fault.disturbance?.suspects[0].release?.template;
  // The telemetry may show that a suspended release was deployed again before its HealingAction does.
  const isRedeployed =
    template !== undefined &&
    template === cause.diagnosis?.release?.template &&
    seen.actionsOf(incident).some(isSuspending);
  return (
    !isRedeployed &&
    [
      beganAfterGap,
      hasNewerOutage,
      hasNewerRoot,
      hasNewerChange,
      wasOverwritten,
      hasOverlapped,
    ].some((test) => test(fault, cause, seen))
  );
};
