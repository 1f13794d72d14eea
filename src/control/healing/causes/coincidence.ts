// SPDX-License-Identifier: Apache-2.0
/**
 * Request metrics alone do not say who calls whom, so the victim of a fault looks like a fault without any evidence of
 * its own. It is listed in the Incident that began at the same time, until it gets evidence or outlasts that. Pure.
 */
import type { Incident } from '../../../api/incident.ts';
import {
  type IncidentDiagnosis,
  DIAGNOSIS_LIMITS as MAX,
} from '../../../api/incident-diagnosis.ts';
import type { UnixMs } from '../../../base/domain/clock.ts';
import { isRootOf } from '../../../base/domain/disturbance.ts';
import { beganAtMs } from '../../../base/domain/evidence.ts';
import { isUnresolved } from '../../incidents/status.ts';
import { withoutSubject } from '../../incidents/text/diagnosis.ts';
import { closedAtMs, type FaultCase, RECOVERY_LAG_MS, workloadUidOf } from './cases.ts';

/** Below this probability a suspect has nothing against it but its symptom. */
const UNSUPPORTED = 0.3;
/** Onsets that are this close cannot be ordered with a scrape each minute. */
const SAME_TIME_MS = 120_000;
/** The callers of a container that was killed have recovered after this long. */
const AFTER_KILL_MS = 300_000;

const OF_CALLERS: ReadonlySet<string> = new Set(['ErrorRate', 'Latency']);
const HURTS_CALLERS: ReadonlySet<string> = new Set([
  ...OF_CALLERS,
  'CrashLoop',
  'RolloutRegression',
  'Unavailable',
]);

/** Returns whether nothing says where the symptoms of a case come from. */
export const isUnexplained = (found: FaultCase): boolean => {
  const { disturbance, symptoms } = found;
  if (disturbance === null || !isRootOf(disturbance, workloadUidOf(found))) return false;
  const [{ probability, kind, podUid }] = disturbance.suspects;
  // Without spans, slow or failing work cannot be told from a call that is.
  const mayWait =
    disturbance.doubt !== null && podUid === null && (kind === 'Slow' || kind === 'Code');
  return (
    (probability < UNSUPPORTED || mayWait) &&
    kind !== 'Rollout' &&
    kind !== 'Configuration' &&
    symptoms.every(({ detector }) => OF_CALLERS.has(detector))
  );
};

/** Returns when the fault of an Incident began to hurt callers; NaN if it does not any more. */
const onsetMs = (incident: Incident, nowMs: UnixMs): UnixMs => {
  const { spec, status } = incident;
  if (spec.since === undefined) {
    const killedMs = Date.parse(status?.occurrences?.lastKilledAt ?? '');
    return isUnresolved(incident) && nowMs - killedMs < AFTER_KILL_MS ? killedMs : Number.NaN;
  }
  const isRecent = isUnresolved(incident) || nowMs - closedAtMs(incident) < RECOVERY_LAG_MS;
  if (!isRecent || !HURTS_CALLERS.has(spec.detector) || status?.foldedInto) return Number.NaN;
  const { count = 1, lastOccurredAt = '' } = status?.occurrences ?? {};
  return Date.parse(count > 1 ? (status?.diagnosis?.since ?? lastOccurredAt) : spec.since);
};

/** Attaches an unexplained case to an Incident of its namespace that began at the same time. */
export const withCoincidence = (
  found: FaultCase,
  incidents: readonly Incident[],
  nowMs: UnixMs,
): FaultCase => {
  if (!isUnexplained(found) || found.incident?.status?.actions !== undefined) return found;
  // A victim may show before its cause. Its own Incident yields only to a confirmed one.
  const mayCover = ({ status }: Incident): boolean =>
    found.incident === null || (status?.diagnosis !== undefined && !status.diagnosis.doubt);
  const [first] = found.symptoms;
  const incident = incidents.find(
    (each) =>
      mayCover(each) &&
      each.metadata.namespace === first.subject.pod.namespace &&
      each.spec.subject.workload.uid !== workloadUidOf(found) &&
      Math.abs(onsetMs(each, nowMs) - beganAtMs(first)) <= SAME_TIME_MS,
  );
  return incident === undefined ? found : { ...found, incident };
};

/** Adds the unexplained cases of an Incident to its diagnosis. */
export const listingCoincidences = (
  diagnosis: IncidentDiagnosis,
  through: string,
  cases: readonly FaultCase[],
): IncidentDiagnosis => {
  const added = cases
    .filter((found) => diagnosis.chain.every((row) => row.workloadUid !== workloadUidOf(found)))
    .map(({ symptoms }) => symptoms[0]);
  const chain = added.map(({ subject: { workload }, summary }) => ({
    name: workload?.name ?? '',
    workloadUid: workload?.uid,
    through,
    suffers:
      `began at the same time, though no telemetry links the two: ${withoutSubject(workload?.name ?? '', summary)}`.slice(
        0,
        MAX.text,
      ),
  }));
  const symptoms = added.map(({ subject, detector }) => ({
    workload: `${subject.pod.namespace}/${subject.workload?.name}`,
    detector,
  }));
  return {
    ...diagnosis,
    chain: [...diagnosis.chain, ...chain].slice(0, MAX.rows),
    symptoms: [...diagnosis.symptoms, ...symptoms].slice(0, MAX.rows),
  };
};
