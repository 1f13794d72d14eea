// SPDX-License-Identifier: Apache-2.0
/**
 * Verifies an action against a symptom: telemetry from after the action must show that the symptom has ended.
 *
 * Two corrections can follow, and both read the Incident. `unlessSuperseded` does not blame the action for a later
 * fault, and `ifRecoveryFollowed` does not credit it with a recovery that had another cause.
 */

import { type IncidentProblem, problemsSchema } from '../../../../api/incident-problems.ts';
import { isUndo } from '../../../../base/domain/actions/action-traits.ts';
import { type Evidence, hasCleared } from '../../../../base/domain/evidence/evidence.ts';
import { isWarmingUp, WARM_UP } from '../../../../base/domain/evidence/warm-up.ts';
import { timeText } from '../../../../base/domain/runtime/clock.ts';
import { actionIdOf, RECORDS } from '../../../../kubernetes/objects/healing-action.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { noCreditText, whyNoCredit } from '../../../incidents/credit.ts';
import { relearned } from '../../detect/relearned.ts';
import { type FaultRanking, lastingEvidence } from '../../diagnose/causes/ranking.ts';
import type { VerifyInput, VerifyResult } from '../action.ts';
import { symptomUidOf, triggerOf } from '../protocol/plan-of-record.ts';
import { endedAs } from './verdict.ts';

/** The number of samples is stored in the status, and is capped to fit a 32-bit integer. */
const MAX_INT32 = 2 ** 31 - 1;

const inconclusive = (message: string): VerifyResult => ({
  kind: 'end',
  phase: 'Inconclusive',
  reason: 'TooFewSamples',
  message,
});

/** Decides from the trigger's newest evidence and the diagnosis whether the symptom has ended. */
const conclude = (
  { record: { metadata, spec, status } }: VerifyInput,
  evidence: Evidence,
  ranking: FaultRanking,
): VerifyResult => {
  const { summary, newestSampleMs } = evidence;
  if (evidence.classification === 'unknown') return inconclusive(summary);
  const hasNewTelemetry = newestSampleMs > Date.parse(status?.verification?.startedAt ?? '');
  if (!hasNewTelemetry)
    return inconclusive(`no telemetry from ${spec.workload.name} since verification began`);
  const samples = Math.min(MAX_INT32, Math.round(evidence.samples));
  const measurements = { samples, newestSampleAt: new Date(newestSampleMs).toISOString() };
  // The trigger alone is not enough: the signal of a regression ends with the template that caused it, even if the
  // errors continue. So the diagnosis is asked too whether the workload still has the fault.
  const lasting = lastingEvidence(ranking, metadata.namespace, spec.workload.uid);
  if (evidence.firing || lasting !== undefined) {
    const what = evidence.firing ? summary : (lasting?.[0] ?? summary);
    return { ...endedAs('Same', `the symptom persists: ${what}`), measurements };
  }
  // After a restart of the operator, a detector may have learned the slow responses as normal.
  const stillSlow = relearned(spec.cause.measures, evidence);
  if (stillSlow !== null) return { ...endedAs('Same', stillSlow), measurements };
  // This comes after the failures: a symptom that persists needs no minimum of samples, and only a success does.
  const { minSamples } = spec.limits.verify;
  if (samples < minSamples)
    return inconclusive(`${samples} samples, \`verify.minSamples\` is ${minSamples}`);
  return hasCleared(evidence)
    ? { ...endedAs('Better', summary), measurements }
    : inconclusive(`the symptom has not clearly ended: ${summary}`);
};

/** Detectors need time to clear a signal, and the window may be shorter than that. */
const OVERTIME_MS = 60_000;

/** Returns the verdict on the telemetry so far, or requests the data that is still missing. */
export const verdictSoFar = (check: VerifyInput): VerifyResult => {
  const { record, answers, nowMs } = check;
  const { symptom, diagnosis } = answers;
  if (symptom === undefined) {
    const query = {
      kind: 'symptom',
      trigger: triggerOf(record),
      workloadUid: symptomUidOf(record),
    } as const;
    return { kind: 'ask', as: 'symptom', question: { kind: 'query', query } };
  }
  if (diagnosis === undefined) {
    return {
      kind: 'ask',
      as: 'diagnosis',
      question: { kind: 'query', query: { kind: 'disturbances', nowMs } },
    };
  }
  if (symptom.kind === 'symptom' && symptom.evidence !== null && diagnosis.kind === 'disturbances')
    return conclude(check, symptom.evidence, diagnosis);
  return inconclusive(
    `trigger ${record.spec.cause.trigger} has no data about ${record.spec.workload.name}`,
  );
};

/**
 * Waits for the verification window, which starts again for a new leader. A success then ends the verification at
 * once, and any other result only after some overtime.
 */
export const checkSymptom = (check: VerifyInput): VerifyResult => {
  const { answers, elapsedMs, watchedMs, windowMs } = check;
  if (Math.min(elapsedMs, watchedMs) < windowMs) return { kind: 'continue' };
  const result = verdictSoFar(check);
  if (result.kind !== 'end' || result.phase === 'Succeeded') return result;
  const { symptom } = answers;
  // The action created new pods, which get the same warm-up allowance as any others.
  const isCold = symptom?.kind === 'symptom' && symptom.evidence && isWarmingUp(symptom.evidence);
  const overtimeMs = OVERTIME_MS + (isCold ? WARM_UP.ms : 0);
  return elapsedMs >= windowMs + overtimeMs
    ? unlessSuperseded(check, result)
    : { kind: 'continue' };
};

/** Requests the action's Incident if it has not been read yet. Once it has, passes its status to `decide`. */
const withIncident = (
  { record, answers }: VerifyInput,
  decide: (
    problems: readonly IncidentProblem[],
    supersededBy: string,
    status: unknown,
  ) => VerifyResult,
): VerifyResult => {
  const { name } = record.spec.incidentRef;
  if (answers['incidents'] === undefined) {
    // The operator's role allows listing Incidents, but not getting one.
    const place = { namespace: record.metadata.namespace, fieldSelector: `metadata.name=${name}` };
    const request = { ...RECORDS, ...place, resource: 'incidents', verb: 'list' } as const;
    return { kind: 'ask', as: 'incidents', question: { kind: 'read', request } };
  }
  const incidents = listAt(answers, 'incidents', 'object', 'items');
  const status = at(
    incidents.find((each) => textAt(each, 'metadata', 'name') === name),
    'status',
  );
  return decide(
    problemsSchema.safeParse(at(status, 'problems')).data ?? [],
    textAt(status, 'supersededBy'),
    status,
  );
};

/**
 * Keeps a later fault from counting against an action. If another Incident has superseded that of the action, the
 * failure that the verification saw may belong to the new one. The action has then succeeded if its own Incident
 * recorded a recovery first, and is inconclusive otherwise.
 */
export const unlessSuperseded = (check: VerifyInput, result: VerifyResult): VerifyResult => {
  if (result.kind !== 'end' || result.phase === 'Succeeded') return result;
  return withIncident(check, (problems, nextIncident) => {
    const isSuperseded = nextIncident !== '';
    if (!isSuperseded) return result;
    const states = problems.map(({ state }) => state);
    if (states.includes('Firing') || !states.includes('Clear'))
      return inconclusive(
        `another fault began before a recovery could be seen: Incident ${nextIncident}`,
      );
    const message = `the symptom had ended; what has failed since is Incident ${nextIncident}`;
    return endedAs('Better', message);
  });
};

/**
 * The Incident's problems for the workload that had the symptom. The Incident may be a pass behind the detector, or
 * may have handed the problem over to another Incident; an end that only the detector reports is therefore added.
 */
const problemsFor = (
  { record, answers: { symptom }, nowMs }: VerifyInput,
  stored: readonly IncidentProblem[],
): readonly IncidentProblem[] => {
  const workloadUid = symptomUidOf(record);
  const detector = record.spec.cause.type;
  const ofWorkload = stored.filter((problem) => problem.workloadUid === workloadUid);
  const endedMs = symptom?.kind === 'symptom' ? symptom.evidence?.symptom?.endedMs : undefined;
  // The detector reports no end, so there is nothing to add. If the workload has no problem of its own, all problems
  // count, because the symptom that led to a revert may be in a caller.
  if (endedMs === undefined) return ofWorkload.length > 0 ? ofWorkload : stored;
  const isEndRecorded = ofWorkload.some(
    (problem) => problem.detector === detector && problem.state === 'Clear',
  );
  if (isEndRecorded) return ofWorkload;
  const times = { endedAt: timeText(endedMs), lastTransitionTime: timeText(nowMs) };
  return [...ofWorkload, { workload: '', workloadUid, detector, state: 'Clear', ...times }];
};

/**
 * Ends the verification of an action whose symptom is gone, while its Incident still sees harm. Anyone can cause such
 * harm, so this is no failure: nothing is undone, and the policy goes on as after a success.
 */
const withRemainingHarm = (
  { elapsedMs, windowMs }: VerifyInput,
  result: Extract<VerifyResult, { kind: 'end' }>,
  remaining: string,
): VerifyResult => {
  if (elapsedMs < windowMs + OVERTIME_MS) return { kind: 'continue' };
  const message = `the symptom has ended, but ${remaining}`;
  return { ...result, phase: 'Inconclusive', reason: 'PartlyRecovered', message };
};

/**
 * Lets a success stand only if the recovery is whole, and followed the action. A cause without `since` is no symptom of the whole
 * workload, but one such as a leak. It needs no such check, because its new pod is measured.
 */
export const ifRecoveryFollowed = (check: VerifyInput, result: VerifyResult): VerifyResult => {
  const { record, elapsedMs, watchedMs } = check;
  const { type: detector, since } = record.spec.cause;
  if (result.kind !== 'end' || result.phase !== 'Succeeded' || since === undefined) return result;
  return withIncident(check, (stored, _, status) => {
    const remaining = textAt(status, 'harm', 'remaining', 'message');
    if (remaining !== '') return withRemainingHarm(check, result, remaining);
    const { name, namespace } = record.metadata;
    const actions = listAt(status, 'actions');
    // After a rollback or a revert, a later fix shows that the harm went on. After a restart it does not, because
    // several restarts may each do their part.
    const laterActions = isUndo(actionIdOf(record)) ? actions.slice(actions.indexOf(name) + 1) : [];
    if (laterActions.length > 0 && check.answers['actions'] === undefined) {
      const request = { ...RECORDS, namespace, verb: 'list' } as const;
      return { kind: 'ask', as: 'actions', question: { kind: 'read', request } };
    }
    const why = whyNoCredit(record, {
      detector,
      problems: problemsFor(check, stored),
      changes: check.changes?.() ?? [],
      wasWatched: watchedMs >= elapsedMs,
      laterFixesMs: listAt(check.answers, 'actions', 'object', 'items')
        .filter((each) => laterActions.includes(textAt(each, 'metadata', 'name')))
        .map((each) => Date.parse(textAt(each, 'status', 'actedAt'))),
    });
    if (why === undefined) return result;
    const message = `${noCreditText(why, 'this action')}, so the action does not count as having helped`;
    return { ...result, phase: 'Inconclusive', reason: 'SignalCleared', message };
  });
};
