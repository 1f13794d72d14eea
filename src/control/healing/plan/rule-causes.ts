// SPDX-License-Identifier: Apache-2.0
/**
 * A rule can be limited to some `causes`. This file compares them with what the kubelet reports, and with the
 * diagnosis.
 */

import type { PolicyActionStep } from '../../../api/healing-policy.ts';
import type { PodFacts } from '../../../base/domain/actions/healing.ts';
import { beganAtMs, type Evidence, subjectKey } from '../../../base/domain/evidence/evidence.ts';
import type { AssessedCase } from '../diagnose/model.ts';

const fullVolumeOf = (assessedCase: AssessedCase | undefined) =>
  assessedCase?.assessment.shortages.reached?.find(({ type }) => type === 'Volume');

/** An OOM kill up to this long before a trigger began to fire may have caused it. */
const KILL_LEAD_MS = 900_000;

/**
 * Returns the causes that the kubelet reports. An outage names them, but only the trigger `unavailable` finds outages.
 * Without one, they are read from the pods and from the symptom `CrashLoop`.
 */
const causesFromKubelet = (
  evidence: Evidence,
  symptoms: readonly Evidence[],
  pods: readonly PodFacts[],
): readonly string[] => {
  const outageReasons = symptoms.flatMap(({ outage }) => outage?.reason ?? []);
  if (outageReasons.length > 0) return outageReasons;
  const wasKilled = pods
    .flatMap(({ containers }) => containers)
    .some(
      ({ lastTermination: end }) =>
        end?.reason === 'OOMKilled' && end.finishedAtMs > beganAtMs(evidence) - KILL_LEAD_MS,
    );
  if (wasKilled) return ['OOMKilled'];
  return symptoms.some(({ detector }) => detector === 'CrashLoop') ? ['Crashing'] : [];
};

/**
 * Checks the `causes` of a step. There are three results:
 *
 * - `null`: the step is for other causes.
 * - `{}`: the step has no `causes`, or the kubelet reports one of them.
 * - `{ diagnosedCause }`: only the diagnosis matches. The plan records that, because a diagnosis may rest on a log.
 */
export const matchCauses = (
  { causes }: Pick<PolicyActionStep, 'causes'>,
  evidence: Evidence,
  pods: () => readonly PodFacts[],
  assessedCase: AssessedCase | undefined,
): { readonly diagnosedCause?: string } | null => {
  if (causes === undefined) return {};
  const uid = subjectKey(evidence);
  const symptoms = assessedCase?.symptoms.filter((each) => subjectKey(each) === uid) ?? [];
  const kubeletCauses = causesFromKubelet(evidence, symptoms, pods());
  if (causes.some((cause) => kubeletCauses.includes(cause))) return {};

  const { cause, doubt } = assessedCase?.assessment.reportedCause ?? {};
  const isConfirmedHere = doubt === undefined && cause?.workloadUid === uid;
  const diagnosed: readonly (string | undefined)[] = [
    fullVolumeOf(assessedCase)?.type,
    cause?.errorClass,
    isConfirmedHere ? cause?.kind : undefined,
  ];
  const diagnosedCause = causes.find((each) => diagnosed.includes(each));
  return diagnosedCause ? { diagnosedCause } : null;
};

/** Returns the name of the workload's PersistentVolumeClaim that is full or filling up. */
export const fullClaim = (
  { detector, symptom }: Evidence,
  pods: readonly PodFacts[],
  assessedCase: AssessedCase | undefined,
): string | undefined => {
  const claims = pods.flatMap((pod) => pod.claims);
  // The key of this symptom is what runs out, a space, and the name of the claim.
  if (detector === 'VolumeFilling')
    return claims.find((name) => symptom?.key?.endsWith(` ${name}`));
  return claims.find((name) => name === fullVolumeOf(assessedCase)?.name);
};
