// SPDX-License-Identifier: Apache-2.0
/**
 * Follows a revert once it writes. `settle` paces the writes and waits for the rollouts; `verify` then decides whether
 * the revert has helped. The failure often shows in other workloads, so the problems of the Incident decide.
 *
 * A revert that has merely not helped stays: a second fault may hide its effect, and taking it back would add the first
 * fault again.
 */

import { type IncidentProblem, problemsSchema } from '../../../../../api/incident-problems.ts';
import { serves } from '../../../../../base/domain/actions/healing.ts';
import { MOUNT_DELAY_MS } from '../../../../../base/domain/diagnosis/change.ts';
import { durationMs } from '../../../../../base/domain/text/duration.ts';
import { phaseOf, RECORDS } from '../../../../../kubernetes/objects/healing-action.ts';
import { at, listAt, textAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { isLiving } from '../../../../gather/population.ts';
import type { SeenWorkload } from '../../../../gather/workloads.ts';
import { nameList } from '../../../../safety/object-names.ts';
import { startingWithData } from '../../../../safety/pod-data.ts';
import type {
  SettleInput,
  SettleResult,
  VerifyInput,
  VerifyResult,
} from '../../../execute/action.ts';
import { podWaitOf, startObstacle } from '../../../execute/shared/pod-start.ts';
import { settleRollout } from '../../../execute/shared/rollout/progress.ts';
import { failsToStart } from '../../../execute/shared/rollout/stuck-pods.ts';
import { unlessSuperseded } from '../../../execute/shared/symptom-check.ts';
import { byReadyPods, endedAs } from '../../../execute/shared/verdict.ts';
import { ROUNDING_MS } from '../timestamps.ts';
import { MIN_CRASHES } from './pods.ts';
import { ifWorse, isComparisonDue } from './take-back.ts';

export const INCIDENTS = { ...RECORDS, resource: 'incidents' } as const;
/** Extra time for a mounted file to be updated, and for the detectors to see the result. */
const OVERTIME_MS = MOUNT_DELAY_MS + 120_000;

export const problemsIn = (incident: unknown) =>
  problemsSchema.safeParse(at(incident, 'status', 'problems')).data ?? [];

/**
 * Returns the problems of the workload's Incidents that are no older than `original`, the Incident of the revert. If
 * that was opened for a caller, it hands its problems over to such an Incident once the reverted workload shows the
 * fault itself.
 */
export const movedProblems = (
  incidents: readonly unknown[],
  workloadUid: string,
  original: unknown,
) =>
  incidents
    .filter((each) => at(each, 'spec', 'subject', 'workload', 'uid') === workloadUid)
    .filter(
      (each) =>
        textAt(each, 'metadata', 'creationTimestamp') >=
        textAt(original, 'metadata', 'creationTimestamp'),
    )
    .flatMap(problemsIn);

/** A Service that is restored after its pods waits this long for the first of them. */
const SERVICE_WAIT_MS = 60_000;
/** A write is given up after so many denials, which take over a minute with their backoff. */
const DENIALS = { attempts: 5, statuses: [400, 403, 422] };

/** Whether one of the writes that are done went to this workload. Helm may have written any. */
const isWritten = ({ record: { spec }, done }: SettleInput, { workload }: SeenWorkload): boolean =>
  spec.revert?.helm !== undefined ||
  spec.intents.slice(0, done).some(({ preconditions }) => preconditions.uid === workload?.ref.uid);

/**
 * Delays the write of a Service or ConfigMap until each workload that is already restored has a serving pod, for at
 * most `SERVICE_WAIT_MS`. A restored Service may select only restored pods, and would have no endpoint before that.
 * Here, `settled` means that the next write may be sent.
 */
const settleBeforeNextWrite = (
  input: SettleInput,
  written: readonly SeenWorkload[],
): SettleResult => {
  const { spec, status } = input.record;
  const next = spec.intents[input.done];
  const actedMs = Date.parse(status?.actedAt ?? '');
  // Services and ConfigMaps are under `/api/`, and workloads under `/apis/`.
  const restoresCoreObject = next?.verb === 'restore' && next.path.startsWith('/api/');
  if (!restoresCoreObject || input.nowMs >= actedMs + SERVICE_WAIT_MS) return { kind: 'settled' };
  const hasRestoredPod = ({ workload, pods, templateHash }: SeenWorkload): boolean =>
    workload?.observedGeneration === workload?.generation &&
    pods.some(
      ({ facts }) =>
        serves(facts) &&
        (facts.templateHash === templateHash || facts.createdAtMs > actedMs - ROUNDING_MS),
    );
  return written.every(hasRestoredPod)
    ? { kind: 'settled' }
    : { kind: 'waiting', what: 'no restored pod is Ready', keepWaiting: true };
};

/**
 * Gives up if a webhook or a role keeps denying the next write while an object still has to be restored. The earlier
 * writes are then taken back, so that the deploy is not left half restored.
 */
const ifDenied = ({ record: { spec, status }, done }: SettleInput): SettleResult | undefined => {
  const denials = (status?.steps ?? []).filter(
    ({ seq, httpStatus = 0 }) => seq === done && DENIALS.statuses.includes(httpStatus),
  );
  const [next] = spec.intents.slice(done).filter(({ verb }) => verb === 'restore');
  if (next === undefined || denials.length < DENIALS.attempts) return undefined;
  const object = spec.intents[done]?.path.split('/').slice(-2).join('/');
  const what = `the API server has denied the write to ${object} ${denials.length} times, last with status ${denials.at(-1)?.httpStatus}: check the admission webhooks and the operator's roles, or deploy the whole previous version`;
  return { kind: 'obsolete', reason: 'Refused', what };
};

/** Decides whether the next write is due or, after the last write, whether the rollouts of all workloads have ended. */
export const settle = (input: SettleInput): SettleResult => {
  const { record, done } = input;
  if (phaseOf(record) === 'Undoing') return { kind: 'waiting', what: 'it is being taken back' };
  const written = [input, ...(input.others ?? [])].filter((each) => isWritten(input, each));
  if (done < record.spec.intents.length)
    return ifDenied(input) ?? settleBeforeNextWrite(input, written);
  // With `OnDelete`, a pod that is stuck on a ConfigMap is replaced although its workload was not written.
  const restoresConfigMap = record.spec.revert?.fields?.some(({ kind }) => kind === 'ConfigMap');
  const results = [input, ...(input.others ?? [])]
    .filter(
      (each) =>
        written.includes(each) || (restoresConfigMap && each.workload?.update.mode === 'OnDelete'),
    )
    .map((each) => settleWorkload({ ...input, ...each }));
  // The most urgent result of any workload stands for the whole revert.
  return (
    results.find(({ kind }) => kind === 'obsolete') ??
    results.find((each) => 'unblock' in each) ??
    results.find(({ kind }) => kind === 'waiting') ?? { kind: 'settled' }
  );
};

/** Names the workloads that keep the restored values: taking a revert back restarts only its first workload. */
const restartAdvice = ({ spec }: SettleInput['record']): string => {
  const names = (spec.together ?? []).flatMap(({ workload: { uid, name } }) =>
    spec.intents.some(({ verb, preconditions }) => verb === 'restart' && preconditions.uid === uid)
      ? name
      : [],
  );
  return names.length === 0
    ? ''
    : `; ${nameList(names)} keeps running with the previous values until you restart it`;
};

/**
 * Waits for the rollout of one workload. If the restored pods fail and leave fewer Ready replicas than before, the
 * result is `obsolete`, which has the revert taken back. Any other rollout that is overdue counts as settled, so that
 * the verification decides.
 */
const settleWorkload = (input: SettleInput): SettleResult => {
  const { record, workload, nowMs } = input;
  const { spec, status } = record;
  const byHelm = spec.revert?.helm && {
    atMs: Date.parse(status?.doneAt?.at(-1) ?? ''),
    // No rollout replaces the pods that have the present template, as when a restart is not allowed.
    restoresSettings: input.pods.some(
      ({ facts }) =>
        spec.peersBefore.includes(facts.uid) &&
        facts.templateHash === (input.templateHash ?? workload?.update.revision) &&
        failsToStart(facts),
    ),
  };
  const rollout = settleRollout(input, byHelm);
  if (rollout.kind !== 'waiting') return rollout;
  const pods = input.pods.map(({ facts }) => facts);
  // A pod is starting on its data, and taking the revert back would replace it.
  if (startingWithData(pods, nowMs) !== null) return { ...rollout, keepWaiting: true };
  // The unready pods that the revert has created. A pod that something else keeps from starting is not its fault.
  const failing = input.pods
    .filter((pod) => startObstacle(pod) === null)
    .map(({ facts }) => facts)
    .filter((pod) => isLiving(pod) && !pod.ready && !spec.peersBefore.includes(pod.uid));
  const crashes = failing.some(({ containers }) =>
    containers.some(({ restartCount }) => restartCount >= MIN_CRASHES),
  );
  const waitedMs = nowMs - Date.parse(status?.doneAt?.at(-1) ?? '');
  const isLate =
    waitedMs >= durationMs(spec.limits.settle) &&
    rollout.keepWaiting !== true &&
    nowMs >= podWaitOf(record, input).untilMs;
  // Only a loss in the first workload takes the revert back; for the others, 0 disables the test below. Taking it back
  // for one of them would bring the first workload's fault back, so that is left to an approver.
  const readyBefore =
    workload?.ref.uid === spec.workload.uid
      ? Math.min(spec.revert?.readyReplicas ?? 0, workload.desiredReplicas)
      : 0;
  const ready = pods.filter(serves).length;
  const newPodsFail = crashes || (isLate && failing.length > 0);
  if (byReadyPods(readyBefore, ready, newPodsFail) === 'Worse') {
    const what = `the new pods of ${spec.workload.name} fail, and ${ready} replicas are Ready instead of ${readyBefore}${restartAdvice(record)}`;
    return { kind: 'obsolete', reason: 'Ineffective', what };
  }
  return isLate ? { kind: 'settled' } : { ...rollout, keepWaiting: true };
};

/**
 * Evaluates one check. The result `ask` requests data, and the executor calls again with that in `answers`.
 * @param conclude decides unless the revert has made things worse
 */
export const verify = (check: VerifyInput, conclude = verdictOn): VerifyResult => {
  const { record, answers, elapsedMs, watchedMs, windowMs } = check;
  const observedMs = Math.min(elapsedMs, watchedMs);
  // Taking back an earlier revert restores the first fault on purpose, so there is no recovery to wait for.
  if (record.spec.revert?.takesBack) {
    const message = `HealingAction ${record.spec.revert.takesBack} is taken back, so the first fault is back too: deploy a fix`;
    return { kind: 'end', phase: 'Inconclusive', reason: 'NoWayBack', message };
  }
  const shouldCompare = isComparisonDue(check);
  if (observedMs < windowMs && !shouldCompare) return { kind: 'continue' };

  // Read the problems of the Incident or, if it has none left, of the Incidents that took them over.
  if (answers['incident'] === undefined) {
    const place = { namespace: record.metadata.namespace, name: record.spec.incidentRef.name };
    const request = { ...INCIDENTS, ...place, verb: 'get' } as const;
    return { kind: 'ask', as: 'incident', question: { kind: 'read', request } };
  }
  const incident = at(answers, 'incident', 'object');
  const ownProblems = problemsIn(incident);
  if (ownProblems.length === 0 && incident && answers['others'] === undefined) {
    const request = { ...INCIDENTS, namespace: record.metadata.namespace, verb: 'list' } as const;
    return { kind: 'ask', as: 'others', question: { kind: 'read', request } };
  }
  const otherIncidents = listAt(answers, 'others', 'object', 'items');
  const problems = [
    ...ownProblems,
    ...movedProblems(otherIncidents, record.spec.workload.uid, incident),
  ];
  return (shouldCompare ? ifWorse(check, problems) : undefined) ?? conclude(check, problems);
};

/**
 * Decides from the problems of the Incident whether the revert has helped. It can succeed once the window is over, but
 * fails or ends inconclusive only after `OVERTIME_MS` more.
 */
const verdictOn = (check: VerifyInput, problems: readonly IncidentProblem[]): VerifyResult => {
  const { elapsedMs, watchedMs, windowMs } = check;
  const observedMs = Math.min(elapsedMs, watchedMs);
  if (observedMs < windowMs) return { kind: 'continue' };
  const firing = problems.find(({ state }) => state === 'Firing');
  if (firing === undefined && problems.some(({ state }) => state === 'Clear'))
    return endedAs('Better', 'the symptoms have ended');
  if (observedMs < windowMs + OVERTIME_MS) return { kind: 'continue' };
  if (firing === undefined) {
    const message = 'no telemetry shows whether the symptoms have ended';
    return { kind: 'end', phase: 'Inconclusive', reason: 'TooFewSamples', message };
  }
  const message = `${firing.workload} still has the symptom ${firing.detector}; the restored values stay, so apply your manifest again if the change was right`;
  return unlessSuperseded(check, endedAs('Same', message));
};
