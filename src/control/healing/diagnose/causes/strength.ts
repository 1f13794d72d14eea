// SPDX-License-Identifier: Apache-2.0
/** Compares two diagnoses of one fault. The evidence for a cause fades before its harm does, so the newer may be worse. Pure. */
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { isOfChange, isShared } from '../../../../base/domain/disturbance.ts';

/** What a diagnosis rests on, the weakest first. */
const GROUNDS = [
  'Guess',
  'TimeOfChange',
  'Silence',
  'Telemetry',
  'Objects',
  'SharedPlace',
  'Change',
] as const;
/** With these checks, a verdict says only that the pods of a release cannot be compared, as when they are gone. */
const WITHOUT_CONTRAST: readonly string[] = ['EvidenceDue', 'NoContrast', 'NotCompared'];

export interface Claim extends IncidentDiagnosis {
  /** Kubernetes reports it, or it suspects a release whose pods are being replaced. Telemetry refutes neither. */
  readonly isInObjects: boolean;
}

const groundOf = ({ cause, doubt, release, isInObjects }: Claim): (typeof GROUNDS)[number] => {
  if (isShared(cause?.kind)) return 'SharedPlace';
  if (isOfChange(cause?.kind) && doubt === undefined) return 'Change';
  if (isInObjects) return 'Objects';
  if (release !== undefined && release.check !== 'NotCompared') return 'Telemetry';
  if (doubt === undefined) return cause?.kind === 'Silent' ? 'Silence' : 'Telemetry';
  return isOfChange(cause?.kind) ? 'TimeOfChange' : 'Guess';
};

export const isSameClaim = (a: IncidentDiagnosis, b: IncidentDiagnosis): boolean =>
  a.cause?.name === b.cause?.name &&
  a.cause?.kind === b.cause?.kind &&
  (a.doubt === undefined) === (b.doubt === undefined) &&
  a.release?.template === b.release?.template &&
  a.release?.check === b.release?.check;

/** Returns whether a newer claim is at least as strong as a different, older one. */
export const isAsStrong = (now: Claim, before: Claim): boolean => {
  const [ground, former] = [groundOf(now), groundOf(before)];
  const isFirm = now.doubt === undefined || ground === 'SharedPlace';
  const isFurther = [before.cause, ...before.chain].every((each) => each?.name !== now.cause?.name);
  const isNewVerdict =
    now.release &&
    !WITHOUT_CONTRAST.includes(now.release.check) &&
    (before.release || before.cause?.kind === 'Rollout');
  if ((isFirm && isFurther) || isNewVerdict) return true;
  if (ground !== former) return GROUNDS.indexOf(ground) > GROUNDS.indexOf(former);
  // Doubtful suspects take turns within seconds.
  const gain = (now.cause?.percent ?? 0) - (before.cause?.percent ?? 0);
  return (
    now.doubt === undefined ||
    now.release !== undefined ||
    now.isInObjects ||
    gain > 0 ||
    (gain === 0 && now.cause?.name === before.cause?.name)
  );
};
