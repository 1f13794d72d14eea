// SPDX-License-Identifier: Apache-2.0
/**
 * Finds the worst harm that a fault has done to users, for `status.diagnosis.impact`. To compare errors with delays,
 * each symptom gets a severity: the failed requests per thousand, where a slow request counts as part of a failed one.
 */

import type { IncidentDiagnosis } from '../../../../api/incident-diagnosis.ts';
import { type Evidence, observationIn } from '../../../../base/domain/evidence/evidence.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import { clause } from './evidence.ts';

type Impact = NonNullable<IncidentDiagnosis['impact']>;

/** A request that takes this long, or longer, counts as half a failed request. */
const WORST_DELAY_MS = 10_000;
/** The reported impact is replaced only by one that is this much worse. A smaller rise is not worth a write. */
const MIN_RISE_FACTOR = 1.15;

const MAX_SEVERITY = 1_000;

/** Returns the share of failed requests or, for a symptom without one, the weighted share of slow requests. */
const harmedShareOf = ({ measures, classification }: Evidence): number => {
  const { errorShare, slowShare = 1, latencyMs, meanMs, boundMs, waitMs } = measures;
  // Detectors measure a delay in different ways, so the first measure that the symptom has is taken.
  const delayMs = classification === 'slow' ? (latencyMs ?? meanMs ?? boundMs) : waitMs;
  const delayWeight = Math.min(1, (delayMs ?? 0) / WORST_DELAY_MS);
  return errorShare ?? (slowShare * delayWeight) / 2;
};

const impactOf = (symptom: Evidence): Impact | undefined => {
  const { subject, newestSampleMs } = symptom;
  const share = harmedShareOf(symptom);
  const isHarmful = share > 0;
  if (!isHarmful || subject.workload === null) return undefined;
  const { fact, brief, past } = observationIn(symptom);
  return {
    workload: subject.workload.name,
    text: clause(fact),
    ...(brief && past && { brief, past }),
    severity: Math.ceil(MAX_SEVERITY * Math.min(1, share)),
    observedAt: timeText(newestSampleMs),
  };
};

/** Returns the names of all workloads that a harmed workload calls, directly or through others. */
const calledByHarmed = (
  impacts: readonly Impact[],
  chain: IncidentDiagnosis['chain'],
): ReadonlySet<string> => {
  const calleesOf = (caller: string) =>
    chain.filter(({ name }) => name === caller).map(({ through }) => through);
  const called = new Set(impacts.flatMap(({ workload }) => calleesOf(workload)));
  // The loop also visits the names that it adds.
  for (const name of called) for (const callee of calleesOf(name)) called.add(callee);
  return called;
};

/**
 * Picks the worst of the current impacts and the one that is already `reported`. Users see only what the outermost
 * caller passes on, so a service with a harmed caller ranks behind all others, however severe its own symptom is.
 */
export const worstImpact = (
  symptoms: readonly Evidence[],
  chain: IncidentDiagnosis['chain'],
  reported: Impact | undefined,
): Impact | undefined => {
  const current = symptoms
    // The comparison of a release counts only the requests of the new pods.
    .filter(({ detector }) => detector !== 'RolloutRegression')
    .flatMap((symptom) => impactOf(symptom) ?? []);
  const impacts = reported ? [reported, ...current] : current;
  const inner = calledByHarmed(impacts, chain);
  const outermostFirst = (a: Impact, b: Impact): number =>
    Number(inner.has(a.workload)) - Number(inner.has(b.workload));
  const weightOf = (impact: Impact): number =>
    impact === reported ? MIN_RISE_FACTOR * impact.severity : impact.severity;
  return impacts.sort((a, b) => outermostFirst(a, b) || weightOf(b) - weightOf(a))[0];
};
