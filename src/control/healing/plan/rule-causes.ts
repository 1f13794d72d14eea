// SPDX-License-Identifier: Apache-2.0
/** Compares the `causes` of a rule with what Homeostat has found in a workload. Pure. */
import type { PolicyActionStep } from '../../../api/healing-policy.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import type { AssessedCase } from '../diagnose/model.ts';

const fullVolumeOf = (found: AssessedCase | undefined) =>
  found?.assessment.shortages.reached?.find(({ type }) => type === 'Volume');

/** A kill this long before a trigger began may have caused it. */
const KILL_LEAD_MS = 900_000;

/** What the kubelet reports, also if no policy has the trigger `unavailable`. */
const reportedCauses = (
  evidence: Evidence,
  own: readonly Evidence[],
  pods: readonly PodFacts[],
): readonly string[] => {
  const ofOutages = own.flatMap(({ outage }) => outage?.reason ?? []);
  if (ofOutages.length > 0) return ofOutages;
  const wasKilled = pods
    .flatMap(({ containers }) => containers)
    .some(
      ({ lastTermination: end }) =>
        end?.reason === 'OOMKilled' && end.finishedAtMs > beganAtMs(evidence) - KILL_LEAD_MS,
    );
  if (wasKilled) return ['OOMKilled'];
  return own.some(({ detector }) => detector === 'CrashLoop') ? ['Crashing'] : [];
};

/** `null`: the step is for other causes. A diagnosis may rest on a log, so the plan records that it was needed. */
export const matchCauses = (
  { causes }: Pick<PolicyActionStep, 'causes'>,
  evidence: Evidence,
  pods: () => readonly PodFacts[],
  found: AssessedCase | undefined,
): { readonly diagnosedCause?: string } | null => {
  if (causes === undefined) return {};
  const uid = subjectKey(evidence);
  const own = found?.symptoms.filter((each) => subjectKey(each) === uid) ?? [];
  const reported = reportedCauses(evidence, own, pods());
  if (causes.some((cause) => reported.includes(cause))) return {};
  const { cause, doubt } = found?.assessment.reportedCause ?? {};
  const diagnosedCause = causes.find(
    (each) =>
      each === fullVolumeOf(found)?.type ||
      each === cause?.errorClass ||
      (doubt === undefined && cause?.workloadUid === uid && cause.kind === each),
  );
  return diagnosedCause ? { diagnosedCause } : null;
};

/** The claim of a workload that is full or filling up. The key of that symptom is what runs out, and the claim. */
export const fullClaim = (
  { detector, symptom }: Evidence,
  pods: readonly PodFacts[],
  found: AssessedCase | undefined,
): string | undefined =>
  pods
    .flatMap(({ claims }) => claims)
    .find((name) =>
      detector === 'VolumeFilling'
        ? symptom?.key?.endsWith(` ${name}`)
        : name === fullVolumeOf(found)?.name,
    );
