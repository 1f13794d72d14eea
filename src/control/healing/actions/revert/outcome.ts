// SPDX-License-Identifier: Apache-2.0
/**
 * Whether a revert has helped. The failure often shows in other workloads, so the problems of the Incident decide.
 * One that has merely not helped stays: a second fault may hide its effect, and taking it back would add the first again.
 */

import { type IncidentProblem, problemsSchema } from '../../../../api/incident-problems.ts';
import { serves } from '../../../../base/domain/actions/healing.ts';
import { MOUNT_DELAY_MS } from '../../../../base/domain/diagnosis/change.ts';
import { durationMs } from '../../../../base/domain/text/duration.ts';
import { phaseOf, RECORDS } from '../../../../kubernetes/objects/healing-action.ts';
import { at, listAt, textAt } from '../../../../kubernetes/objects/raw-json.ts';
import { isLiving } from '../../../gather/population.ts';
import type { SeenWorkload } from '../../../gather/workloads.ts';
import { nameList } from '../../../safety/object-names.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import type { SettleInput, SettleResult, VerifyInput, VerifyResult } from '../../execute/action.ts';
import { podWaitOf, startObstacle } from '../../execute/shared/pod-start.ts';
import { settleRollout } from '../../execute/shared/rollout/progress.ts';
import { unlessSuperseded } from '../../execute/shared/symptom-check.ts';
import { MIN_CRASHES } from './approval.ts';
import { ifWorse, isComparisonDue } from './take-back.ts';

export const INCIDENTS = { ...RECORDS, resource: 'incidents' } as const;
/** For a mounted file to be updated, and for the detectors to see the result. */
const OVERTIME_MS = MOUNT_DELAY_MS + 120_000;

export const problemsIn = (incident: unknown) =>
  problemsSchema.safeParse(at(incident, 'status', 'problems')).data ?? [];

/** The Incident of a caller hands its problems over once the workload that is being reverted shows the fault itself. */
export const movedProblems = (incidents: readonly unknown[], workloadUid: string, from: unknown) =>
  incidents
    .filter((each) => at(each, 'spec', 'subject', 'workload', 'uid') === workloadUid)
    .filter(
      (each) =>
        textAt(each, 'metadata', 'creationTimestamp') >=
        textAt(from, 'metadata', 'creationTimestamp'),
    )
    .flatMap(problemsIn);

/** A Service that is restored after its pods waits this long for the first of them. */
const SERVICE_MS = 60_000;
/** With their backoff, these attempts take over a minute. */
const DENIALS = { attempts: 5, statuses: [400, 403, 422] };

const isWritten = ({ record: { spec }, done }: SettleInput, { workload }: SeenWorkload): boolean =>
  spec.intents.slice(0, done).some(({ preconditions }) => preconditions.uid === workload?.ref.uid);

const beforeNext = (input: SettleInput, written: readonly SeenWorkload[]): SettleResult => {
  const { spec, status } = input.record;
  const [next, actedMs] = [spec.intents[input.done], Date.parse(status?.actedAt ?? '')];
  const isDue =
    next?.verb !== 'restore' ||
    !next.path.startsWith('/api/') ||
    input.nowMs >= actedMs + SERVICE_MS ||
    written.every(
      ({ workload, pods, templateHash }) =>
        workload?.observedGeneration === workload?.generation &&
        pods.some(
          ({ facts }) =>
            serves(facts) &&
            (facts.templateHash === templateHash || facts.createdAtMs > actedMs - 1_000),
        ),
    );
  return isDue
    ? { kind: 'settled' }
    : { kind: 'waiting', what: 'no restored pod is Ready', keepWaiting: true };
};

/** Half of a deploy must not stay because a webhook or a role has begun to deny the other half. */
const ifDenied = ({ record: { spec, status }, done }: SettleInput): SettleResult | undefined => {
  const denials = (status?.steps ?? []).filter(
    ({ seq, httpStatus = 0 }) => seq === done && DENIALS.statuses.includes(httpStatus),
  );
  const [next] = spec.intents.slice(done).filter(({ verb }) => verb === 'restore');
  if (next === undefined || denials.length < DENIALS.attempts) return undefined;
  const what = `the API server has denied the write to ${spec.intents[done]?.path.split('/').slice(-2).join('/')} ${denials.length} times, last with status ${denials.at(-1)?.httpStatus}: check the admission webhooks and the operator's roles, or deploy the whole previous version`;
  return { kind: 'obsolete', reason: 'Refused', what };
};

export const settle = (input: SettleInput): SettleResult => {
  const { record, done } = input;
  if (phaseOf(record) === 'Undoing') return { kind: 'waiting', what: 'it is being taken back' };
  const written = [input, ...(input.others ?? [])].filter((each) => isWritten(input, each));
  if (done < record.spec.intents.length) return ifDenied(input) ?? beforeNext(input, written);
  const results = written.map((each) => settleWorkload({ ...input, ...each }));
  return (
    results.find(({ kind }) => kind === 'obsolete') ??
    results.find((each) => 'unblock' in each) ??
    results.find(({ kind }) => kind === 'waiting') ?? { kind: 'settled' }
  );
};

/** Taking a revert back restarts only its first workload again. */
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

const settleWorkload = (input: SettleInput): SettleResult => {
  const { record, workload, nowMs } = input;
  const { spec, status } = record;
  const rollout = settleRollout(input);
  if (rollout.kind !== 'waiting') return rollout;
  const pods = input.pods.map(({ facts }) => facts);
  // Taking the revert back would replace that pod.
  if (startingWithData(pods, nowMs) !== null) return { ...rollout, keepWaiting: true };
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
  // Taking it back for a further workload would bring the fault back, so that is left to an approver.
  const before =
    workload?.ref.uid === spec.workload.uid
      ? Math.min(spec.revert?.readyReplicas ?? 0, workload.desiredReplicas)
      : 0;
  const ready = pods.filter(serves).length;
  if (ready < before && (crashes || (isLate && failing.length > 0))) {
    const what = `the new pods of ${spec.workload.name} fail, and ${ready} replicas are Ready instead of ${before}${restartAdvice(record)}`;
    return { kind: 'obsolete', reason: 'Ineffective', what };
  }
  return isLate ? { kind: 'settled' } : { ...rollout, keepWaiting: true };
};

/** @param conclude decides unless the revert has made things worse */
export const verify = (check: VerifyInput, conclude = verdictOn): VerifyResult => {
  const { record, answers, elapsedMs, watchedMs, windowMs } = check;
  const observedMs = Math.min(elapsedMs, watchedMs);
  if (record.spec.revert?.takesBack) {
    const message = `HealingAction ${record.spec.revert.takesBack} is taken back, so the first fault is back too: deploy a fix`;
    return { kind: 'end', phase: 'Inconclusive', reason: 'NoWayBack', message };
  }
  const compares = isComparisonDue(check);
  if (observedMs < windowMs && !compares) return { kind: 'continue' };
  if (answers['incident'] === undefined) {
    const place = { namespace: record.metadata.namespace, name: record.spec.incidentRef.name };
    const request = { ...INCIDENTS, ...place, verb: 'get' } as const;
    return { kind: 'ask', as: 'incident', question: { kind: 'read', request } };
  }
  const own = problemsIn(at(answers, 'incident', 'object'));
  if (own.length === 0 && at(answers, 'incident', 'object') && answers['others'] === undefined) {
    const request = { ...INCIDENTS, namespace: record.metadata.namespace, verb: 'list' } as const;
    return { kind: 'ask', as: 'others', question: { kind: 'read', request } };
  }
  const problems = [
    ...own,
    ...movedProblems(
      listAt(answers, 'others', 'object', 'items'),
      record.spec.workload.uid,
      at(answers, 'incident', 'object'),
    ),
  ];
  return (compares ? ifWorse(check, problems) : undefined) ?? conclude(check, problems);
};

const verdictOn = (check: VerifyInput, problems: readonly IncidentProblem[]): VerifyResult => {
  const { elapsedMs, watchedMs, windowMs } = check;
  const observedMs = Math.min(elapsedMs, watchedMs);
  if (observedMs < windowMs) return { kind: 'continue' };
  const firing = problems.find(({ state }) => state === 'Firing');
  const end = { kind: 'end', message: 'the symptoms have ended' } as const;
  if (firing === undefined && problems.some(({ state }) => state === 'Clear'))
    return { ...end, phase: 'Succeeded', reason: 'Effective' };
  if (observedMs < windowMs + OVERTIME_MS) return { kind: 'continue' };
  if (firing === undefined) {
    const message = 'no telemetry shows whether the symptoms have ended';
    return { ...end, phase: 'Inconclusive', reason: 'TooFewSamples', message };
  }
  const message = `${firing.workload} still has the symptom ${firing.detector}; the restored values stay, so apply your manifest again if the change was right`;
  return unlessSuperseded(check, { ...end, phase: 'Failed', reason: 'Ineffective', message });
};
