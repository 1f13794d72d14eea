// SPDX-License-Identifier: Apache-2.0
/**
 * Verifies a restart for a deadlock. A stuck pod looks healthy, so the verdict comes from its callers. While other
 * replicas are still stuck, the callers cannot recover; then only the new pod is judged, which decides whether the
 * next replica may be restarted.
 *
 * A "blocker" is a stuck pod that others wait for. In a "call cycle", several workloads wait for each other.
 */
import type { HealingAction } from '../../../../api/healing-action.ts';
import { blocksReplacement, isLasting } from '../../../../base/domain/evidence/deadlock.ts';
import { type Evidence, hasCleared } from '../../../../base/domain/evidence/evidence.ts';
import { otherPartsOf } from '../../../../kubernetes/objects/healing-action.ts';
import { observedPod } from '../../../../kubernetes/objects/pod-facts.ts';
import type { VerifyInput, VerifyRequest, VerifyResult } from '../../execute/action.ts';
import { triggerOf } from '../../execute/protocol/plan-of-record.ts';
import { evaluatePod } from './verify.ts';

type End = Extract<VerifyResult, { kind: 'end' }>;

/**
 * The new pod is watched for this long, or for `TRIAL_INTERVALS` samples if that is longer. The detector needs that
 * time to notice if the new pod is stuck too.
 */
const TRIAL_MS = 60_000;
const TRIAL_INTERVALS = 3;
/** The detector needs time to clear its finding, and the window may be shorter than that. */
const OVERTIME_MS = 60_000;
/** For so long a finding may still rest on telemetry from before the restart. */
const STALE_FINDING_MS = 15_000;
/** Fraction of the calls that may time out or fail for other reasons. */
const MAX_BAD_SHARE = 0.1;
/** The largest count that the status of a HealingAction can store. */
const MAX_INT32 = 2 ** 31 - 1;

/** Only the restart of a call cycle records pods that are evicted `together` with its target. */
const restartsOnePod = (spec: HealingAction['spec']): boolean => spec.together === undefined;

const CONTINUE: VerifyResult = { kind: 'continue' };
const ask = (as: string, question: VerifyRequest): VerifyResult => ({ kind: 'ask', as, question });
const failed = (message: string): End => ({
  kind: 'end',
  phase: 'Failed',
  reason: 'Ineffective',
  message,
});
const inconclusive = (message: string): End => ({
  kind: 'end',
  phase: 'Inconclusive',
  reason: 'TooFewSamples',
  message,
});

const succeededIfEnoughSamples = (message: string, count: number, { spec }: HealingAction): End => {
  const samples = Math.min(MAX_INT32, Math.round(count));
  const { minSamples } = spec.limits.verify;
  return samples >= minSamples
    ? { kind: 'end', phase: 'Succeeded', reason: 'Effective', message, measurements: { samples } }
    : inconclusive(`${samples} requests finished, \`verify.minSamples\` is ${minSamples}`);
};

/** Judges one workload by whether the calls to it get responses again. */
const judgeByCallers = (part: HealingAction, evidence: Evidence | null): End => {
  const { name } = part.spec.workload;
  if (evidence === null)
    return inconclusive(`trigger ${part.spec.cause.trigger} has no data about ${name}`);
  const { deadlock, firing, summary, newestSampleMs, measures } = evidence;
  const hasNewTelemetry = newestSampleMs > Date.parse(part.status?.verification?.startedAt ?? '');
  if (!hasNewTelemetry) return inconclusive(`no telemetry from ${name} since verification began`);
  // Only a lasting deadlock is a failure. The trigger also fires for deadlocks that the database breaks by itself, but
  // those are another problem, so the calls decide then.
  if (firing && isLasting(deadlock)) return failed(`the deadlock persists: ${summary}`);
  // A trigger that has stopped firing without finding the workload healthy proves nothing.
  if (!firing && !hasCleared(evidence)) return inconclusive(summary);
  const { callsFinished, callsStuck = 0, requestsFinished = 0 } = measures;
  // Without spans from a caller, the workload's own count of requests is all there is.
  if (callsFinished === undefined)
    return succeededIfEnoughSamples(
      `${name} finishes requests again; no caller sends spans that could confirm it`,
      requestsFinished,
      part,
    );
  const calls = `${Math.round(callsFinished)} of ${Math.round(callsFinished + callsStuck)} recent calls to ${name} got a response`;
  return callsStuck > MAX_BAD_SHARE * (callsFinished + callsStuck)
    ? failed(`only ${calls}`)
    : succeededIfEnoughSamples(calls, callsFinished, part);
};

/**
 * Finds a pod that this restart created and that is stuck too. After the restart of one pod, that can only be its
 * replacement. A call cycle had all its stuck pods evicted, so any other stuck pod counts.
 */
const stuckAgain = ({ spec, status }: HealingAction, evidence: Evidence | null) => {
  const evicted = spec.intents.map(({ preconditions }) => preconditions.uid);
  const blockers = evidence?.firing === true ? (evidence.deadlock?.blockers ?? []) : [];
  return blockers.find(({ pod: { uid } }) =>
    restartsOnePod(spec) ? uid === status?.replacement?.uid : !evicted.includes(uid),
  )?.pod;
};

/** True if one pod was restarted, and the deadlock goes on in other pods. */
const hasOtherBlockers = (
  { spec }: HealingAction,
  evidence: Evidence | null,
): evidence is Evidence =>
  restartsOnePod(spec) &&
  evidence?.firing === true &&
  evidence.deadlock?.blockers.some(({ pod }) => pod.uid !== spec.target.uid) === true;

/** Judges by the requests that the new pod serves, while other replicas are still stuck. */
const judgeByNewPod = (input: VerifyInput, { sampleIntervalMs }: Evidence): VerifyResult => {
  const { record, answers, elapsedMs, watchedMs, windowMs, nowMs } = input;
  const trialMs = Math.max(TRIAL_MS, TRIAL_INTERVALS * sampleIntervalMs);
  if (Math.min(elapsedMs, watchedMs) < trialMs) return CONTINUE;
  const { name, uid = '' } = record.status?.replacement ?? {};
  const { served } = answers;
  if (served === undefined) {
    const range = { podUids: [uid], besides: null, sinceMs: nowMs - trialMs, untilMs: nowMs };
    return ask('served', { kind: 'query', query: { kind: 'served', ...range } });
  }
  const totals = served.kind === 'served' ? served.all : null;
  const requests = totals?.requests ?? 0;
  const errors = totals?.errors ?? 0;
  const failure = `${Math.round(errors)} of ${Math.round(requests)} requests to the new pod ${name} failed`;
  const success = `the new pod ${name} serves requests; other replicas are still stuck`;
  const result =
    errors > MAX_BAD_SHARE * requests
      ? failed(failure)
      : succeededIfEnoughSamples(success, requests, record);
  // A success ends the verification at once. Any other result may still improve, until the time is up.
  const isOutOfTime = elapsedMs >= windowMs + trialMs;
  return result.phase === 'Succeeded' || isOutOfTime ? result : CONTINUE;
};

/**
 * Ends the action when another pod holds the lock now, unless the finding may still be from before the restart. The new
 * pod only waits for that lock, so its requests prove nothing.
 */
const blockedElsewhere = ({ elapsedMs }: VerifyInput, { summary }: Evidence): VerifyResult =>
  elapsedMs < STALE_FINDING_MS
    ? CONTINUE
    : { ...failed(`another pod is the blocker now: ${summary}`), reason: 'TargetChanged' };

/** Requests the new pod, and ends the verification if that is gone or unwell; `null` if it is fine. */
const checkReplacement = ({ record, answers: { pod: read } }: VerifyInput): VerifyResult | null => {
  const { name = '', uid = '', readyAt = '' } = record.status?.replacement ?? {};
  if (read === undefined) {
    const { namespace } = record.metadata;
    const place = { group: '', version: 'v1', resource: 'pods', namespace, name };
    return ask('pod', { kind: 'read', request: { verb: 'get', ...place } });
  }
  const pod = read.kind === 'object' ? observedPod(read.object) : null;
  return evaluatePod({
    spec: record.spec,
    pod,
    replacement: { uid, readyAtMs: Date.parse(readyAt) },
  });
};

/**
 * Returns the worst result among the workloads, once the verification has lasted long enough. `watchedMs` counts too,
 * so that a new leader watches a whole window itself.
 */
const conclude = (
  { elapsedMs, watchedMs, windowMs }: VerifyInput,
  results: readonly End[],
): VerifyResult => {
  const unsuccessful =
    results.find(({ phase }) => phase === 'Failed') ??
    results.find(({ phase }) => phase === 'Inconclusive');
  const endsAfterMs = windowMs + (unsuccessful ? OVERTIME_MS : 0);
  if (Math.min(elapsedMs, watchedMs) < endsAfterMs) return CONTINUE;
  return unsuccessful ?? results[0] ?? CONTINUE;
};

/**
 * Evaluates one check, or requests the data that is still missing and is then called again. The new pod's status is
 * checked first, and then the deadlock in each workload.
 */
export const checkDeadlock = (input: VerifyInput): VerifyResult => {
  const { record, answers } = input;
  const podResult = checkReplacement(input);
  if (podResult !== null) return podResult;
  const results: End[] = [];
  // A call cycle runs through several workloads, and each has its own part of the HealingAction.
  const partsByWorkload = new Map(
    [record, ...otherPartsOf(record)].map((part) => [part.spec.workload.uid, part]),
  );
  for (const [workloadUid, part] of partsByWorkload) {
    const answer = answers[workloadUid];
    if (answer === undefined) {
      const query = { kind: 'symptom', trigger: triggerOf(part), workloadUid } as const;
      return ask(workloadUid, { kind: 'query', query });
    }
    const evidence = answer.kind === 'symptom' ? answer.evidence : null;
    const stuck = stuckAgain(record, evidence);
    if (stuck !== undefined) return failed(`the deadlock came back in pod ${stuck.name}`);
    if (hasOtherBlockers(record, evidence))
      return blocksReplacement(evidence.deadlock)
        ? blockedElsewhere(input, evidence)
        : judgeByNewPod(input, evidence);
    results.push(judgeByCallers(part, evidence));
  }
  return conclude(input, results);
};
