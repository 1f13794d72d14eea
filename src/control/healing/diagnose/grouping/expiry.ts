// SPDX-License-Identifier: Apache-2.0
/**
 * Decides when the cause of an Incident stops explaining a fault, whichever rule of rules.ts links the two. Either the
 * harm has gone on for too long after the cause ended (`outlasts`), or the fault is a new one (`succeeds`, as in
 * "comes after"). Each of the `SUCCESSION_TESTS` is one way to recognize a new fault. The *root* is the workload that
 * a cause is in.
 */

import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { isHomeostatChange } from '../../../../base/domain/diagnosis/change.ts';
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

/** A symptom that returns within this time has only paused. */
const PAUSE_MS = 30_000;
/**
 * A change is logged up to this long after it is made. Only this timing identifies a rollback, because that may write
 * under the field manager of the release.
 */
const LOGGING_DELAY_MS = 2_000;
/** The pods that a fix has started may be slow for this long. */
const WARM_UP_MS = 300_000;

/** Returns the symptoms in the fault's own namespace. */
const ownSymptoms = (fault: Fault) => symptomsIn(namespaceOf(fault), fault);

/** Returns whether requests are proven to have failed well after a time. */
export const failsAfter = (fault: Fault, atMs: UnixMs): boolean =>
  outlastedMs(ownSymptoms(fault)) > atMs;

/** Returns whether harm has gone on for too long after the end of a cause. Queues and pods recover later than requests. */
export const outlasts = (fault: Fault, endedMs: UnixMs): boolean =>
  failsAfter(fault, endedMs) ||
  ownSymptoms(fault).some((each) => problemOf(each).harmSeenMs > endedMs + RECOVERY_LAG_MS);

/**
 * Returns whether requests failed before the change that an Incident suspects, so that the change cannot be their
 * cause. An onset can be dated too early by one batch of samples, so the failures must be earlier by more than that.
 */
export const precedes = (fault: Fault, { incident, changes = [] }: CauseLifetime): boolean => {
  const timesMs = changes.filter(({ suspect }) => suspect).map(({ time = '' }) => Date.parse(time));
  if (timesMs.length === 0) return false;
  const changedMs = Math.min(...timesMs, Date.parse(incident.spec.since ?? ''));
  return ownSymptoms(fault)
    .filter(detectsFailures)
    .some((each) => beganAtMs(each) + Math.max(each.sampleIntervalMs, AFTERMATH_MS) < changedMs);
};

/**
 * Returns whether a fault has a sure cause other than the Incident's. A victim of the Incident does not count, because
 * each victim looks like a cause while the real one fades.
 */
const hasOtherRoot = ({ disturbance }: Fault, cause: CauseLifetime): boolean => {
  if (disturbance === null || !isSure(disturbance)) return false;
  const { name, workload } = disturbance.suspects[0].party;
  return name !== cause.diagnosis?.cause?.name && !isAffected(cause, workload?.uid ?? '');
};

/**
 * Returns whether a fault goes on although the cause that its Incident names is no longer observed. Any of three signs
 * is enough: requests still fail, another cause is sure, or slowness has lasted longer than a warm-up.
 */
export const outlastsDiagnosis = (fault: Fault, cause: CauseLifetime, nowMs: UnixMs): boolean => {
  const { observedMs } = cause;
  // After a revert, the kubelet takes minutes to bring a ConfigMap to the pods.
  const suspectsConfigMap = cause.changes?.some(
    ({ suspect, type }) => suspect && type === 'ConfigMap',
  );
  if (failsAfter(fault, observedMs + (suspectsConfigMap ? RECOVERY_LAG_MS : 0))) return true;
  if (hasOtherRoot(fault, cause) && nowMs > observedMs + AFTERMATH_MS) return true;
  return ownSymptoms(fault).some(
    (each) => detectsDelay(each) && problemOf(each).harmSeenMs > observedMs + WARM_UP_MS,
  );
};

/**
 * Returns whether a fault does worse harm than the diagnosis describes. Failures are worse than slowness, and a later
 * outage with a reason of its own, such as a missing image, is worse than failures.
 */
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
  if (isCutOff && isLater && !hasAction) return true;
  const wasOnlySlow = diagnosis.symptoms.every(detectsDelay);
  return wasOnlySlow && symptoms.some(detectsFailures) && !isCausedByChange(diagnosis.cause?.kind);
};

/** Returns whether something shows that `fault` is a new fault, and not the one that `cause` produced. */
type SuccessionTest = (fault: Fault, cause: CauseLifetime, seen: Observations) => boolean;

/** The Incident's workload had recovered before the fault began. `recoveredMs` is Infinity if it has not recovered. */
const beganAfterGap: SuccessionTest = (fault, cause, { nowMs }) => {
  const { incident, fix, listed } = cause;
  const recoveredMs = Math.max(fix?.atMs ?? 0, recoveredAtMs(cause));
  // Without a fix, harm that returns is the same fault, unless slowness has turned into something else.
  if (fix === undefined)
    return recoveredMs < Infinity && isOnlySlow(cause) && !ownSymptoms(fault).some(detectsDelay);
  // After a restart, the same workload may fail in the same way again.
  if (!fix.removesCause && workloadUidOf(fault) === symptomUidOf(incident)) return false;

  const lastingKeys = listed.filter(({ state }) => state !== 'Clear').map(problemKey);
  return ownSymptoms(fault).some((symptom) => {
    if (beganAtMs(symptom) > recoveredMs + PAUSE_MS) return true;
    // With rare scrapes an onset is dated too early, so the test above can miss a new fault. An alarm for a problem
    // that had cleared, or was never listed, therefore counts too, once enough time has passed since the recovery. That
    // time is shorter if the onset is at least clearly after the fix.
    const gapMs = beganAtMs(symptom) > fix.atMs + PAUSE_MS ? PAUSE_MS : RECOVERY_LAG_MS;
    return nowMs >= recoveredMs + gapMs && !lastingKeys.includes(problemKey(symptom));
  });
};

/** After the fix, Kubernetes reports an outage that the Incident does not know. */
const hasNewerOutage: SuccessionTest = ({ symptoms: [first] }, { outage: knownOutage, fix }) => {
  const { outage, subject } = first;
  if (fix === undefined || outage === undefined || isProgramFailure(outage.reason)) return false;
  if (!knownOutage) return beganAtMs(first) > fix.atMs;
  return knownOutage.reason !== outage.reason || knownOutage.workload !== subject.workload?.name;
};

/**
 * Another sure cause began after the fix or, without a fix, after the blamed callee has recovered. For example, the
 * callees of a proxy can fail one after the other, while the proxy's alarm never ends.
 */
const hasNewerRoot: SuccessionTest = (fault, cause, { nowMs }) => {
  if (!hasOtherRoot(fault, cause)) return false;
  const { incident, diagnosis, fix, observedMs } = cause;
  const onsetMs = fault.disturbance?.onsetMs ?? 0;
  if (fix !== undefined) return onsetMs > fix.atMs;
  const blamesCallee = isConfirmed(cause) && diagnosis?.cause?.workloadUid !== subjectOf(incident);
  const hasCalleeRecovered = blamesCallee && observedMs < nowMs;
  return hasCalleeRecovered && onsetMs > Date.parse(diagnosis?.since ?? '') + RECOVERY_LAG_MS;
};

/** Somebody changed the fault's first suspect after the fix, and the analysis blames that workload. */
const hasNewerChange: SuccessionTest = ({ disturbance, symptoms }, cause, seen) => {
  const { incident, diagnosis, fix } = cause;
  if (fix === undefined || disturbance === null) return false;
  const [{ party, kind, release }] = disturbance.suspects;
  if (party.workload?.namespace !== incident.metadata.namespace) return false;

  // After a restart the suspected release still runs, and the later change may be the fix for it. So a blamed release
  // counts only if the earlier one was undone, or if it has another template. `Contrast` means that its pods do worse
  // than those of the release before.
  const isOtherRelease = fix.removesCause || release?.template !== diagnosis?.release?.template;
  const blamesOtherRelease = release?.kind === 'Contrast' && isOtherRelease;
  const isSureAndLater = isSure(disturbance) && disturbance.onsetMs > fix.atMs;
  const blamesLaterChange = isCausedByChange(kind) && beganAtMs(symptoms[0]) > fix.atMs;
  if (!isSureAndLater && !blamesOtherRelease && !blamesLaterChange) return false;
  return seen
    .changesOf(party.workload, fix.atMs)
    .some(
      (each) =>
        each.atMs > fix.atMs + LOGGING_DELAY_MS &&
        each.kind !== 'Replicas' &&
        !isHomeostatChange(each),
    );
};

/** A pipeline has deployed the release again while its undo was rolling out, so the alarm never ended. */
const wasOverwritten: SuccessionTest = ({ disturbance }, { incident, fix }, seen) => {
  const { party, kind } = disturbance?.suspects[0] ?? {};
  if (!fix?.removesCause || kind !== 'Rollout') return false;
  if (party?.workload?.namespace !== incident.metadata.namespace) return false;

  const actedTimesMs = seen
    .actionsOf(incident)
    .map(({ status }) => Date.parse(status?.actedAt ?? '') || 0);
  const fromMs = Math.max(0, ...actedTimesMs) - LOGGING_DELAY_MS;
  // Expects exactly two changes since the last action: the undo, and the deploy that reversed it.
  const [undo, redeploy, furtherChange] = seen
    .changesOf(party.workload, fromMs)
    .filter((each) => each.kind === 'Template' && each.atMs >= fromMs);
  if (!undo || !redeploy || furtherChange || redeploy.atMs > fix.atMs + LOGGING_DELAY_MS)
    return false;
  // `fromMs` is negative if no action has acted, and there is then no undo to reverse.
  return fromMs > 0 && !isHomeostatChange(redeploy) && isInverse(undo, redeploy);
};

/** The cause was real and its failures have ended, so the failures that go on belong to a fault that overlapped it. */
const hasOverlapped: SuccessionTest = (fault, cause) => {
  const { atRoot, fix, endedMs } = cause;
  if (!fix?.removesCause && !isConfirmed(cause)) return false;

  const rootUid = atRoot[0]?.workloadUid;
  // A fault that blames the same root is still the old one, unless that root goes on failing after its cause was
  // removed.
  const blamesSameRoot = fault.disturbance?.suspects[0].party.workload?.uid === rootUid;
  const failsDespiteFix =
    fix?.removesCause && fault.symptoms.some((each) => subjectKey(each) === rootUid);
  if (blamesSameRoot && !failsDespiteFix) return false;

  // A RolloutRegression ends with its template, whatever caused it, so its end proves nothing.
  const endedFailures = atRoot.filter(
    (each) =>
      each.state === 'Clear' && each.detector !== 'RolloutRegression' && !detectsDelay(each),
  );
  return failsAfter(fault, Math.max(endedMs, lastHarmMs(endedFailures)));
};

const SUCCESSION_TESTS = [
  beganAfterGap,
  hasNewerOutage,
  hasNewerRoot,
  hasNewerChange,
  wasOverwritten,
  hasOverlapped,
];

/** Returns whether a fault is a new one that came after a cause. It then gets a new Incident, even in the same workload. */
export const succeeds: SuccessionTest = (fault, cause, seen) => {
  const { incident } = cause;
  // An Incident that has handed over to a later one explains nothing any more.
  if (cause.supersededBy !== undefined) return true;
  // A leak has no fix or recovery to come after: it does harm again at each kill.
  if (isLeak(incident)) return false;
  // The other tests separate two faults while an Incident is open. For a resolved one, only the gap matters.
  if (!isUnresolved(incident)) return beganAfterGap(fault, cause, seen);
  const template = fault.disturbance?.suspects[0].release?.template;
  // While deploys are suspended, the same bad release may be deployed again, and the telemetry can show that before the
  // HealingAction does. That is the old fault, which this Incident must report.
  const isRedeployed =
    template !== undefined &&
    template === cause.diagnosis?.release?.template &&
    seen.actionsOf(incident).some(isSuspending);
  return !isRedeployed && SUCCESSION_TESTS.some((test) => test(fault, cause, seen));
};
