// SPDX-License-Identifier: Apache-2.0
/** Finds the worst harm that a fault has done to users. Pure. */
import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { type Evidence, observationIn } from '../../../../base/domain/evidence/evidence.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import { clause } from './evidence.ts';

type Impact = NonNullable<IncidentDiagnosis['impact']>;

/** A request that takes this long counts as half a failed one, and none counts as more. */
const GIVEN_UP_MS = 10_000;
/** A smaller rise is not worth a write. */
const WORSE = 1.15;

const impactOf = (symptom: Evidence): Impact[] => {
  const { subject, measures, newestSampleMs, classification } = symptom;
  const { errorShare, slowShare = 1, latencyMs, meanMs, boundMs, waitMs } = measures;
  const delayMs = classification === 'slow' ? (latencyMs ?? meanMs ?? boundMs) : waitMs;
  const share = errorShare ?? (slowShare * Math.min(1, (delayMs ?? 0) / GIVEN_UP_MS)) / 2;
  if (!(share > 0) || subject.workload === null) return [];
  const workload = subject.workload.name;
  const { fact, brief, past } = observationIn(symptom);
  return [
    {
      workload,
      text: clause(fact),
      ...(brief && past && { brief, past }),
      severity: Math.ceil(1_000 * Math.min(1, share)),
      observedAt: timeText(newestSampleMs),
    },
  ];
};

/** Users see only what the last caller passes on, so a service counts only if none of its callers is harmed. */
export const worstImpact = (
  symptoms: readonly Evidence[],
  chain: IncidentDiagnosis['chain'],
  before: Impact | undefined,
): Impact | undefined => {
  // The comparison of a release counts only the requests of the new pods.
  const whole = symptoms.filter(({ detector }) => detector !== 'RolloutRegression');
  const all = [...(before ? [before] : []), ...whole.flatMap(impactOf)];
  const calleesOf = (caller: string) =>
    chain.filter(({ name }) => name === caller).map(({ through }) => through);
  const behind = new Set(all.flatMap(({ workload }) => calleesOf(workload)));
  for (const name of behind) for (const callee of calleesOf(name)) behind.add(callee);
  const rank = (each: Impact): number => (each === before ? WORSE : 1) * each.severity;
  const isBehind = ({ workload }: Impact): number => Number(behind.has(workload));
  return all.sort((a, b) => isBehind(a) - isBehind(b) || rank(b) - rank(a))[0];
};
