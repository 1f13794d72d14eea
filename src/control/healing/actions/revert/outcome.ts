// SPDX-License-Identifier: Apache-2.0
/**
 * Whether a revert has helped. The failure often shows in other workloads, so the problems of the Incident decide.
 * One that has merely not helped stays: a second fault may hide its effect, and taking it back would add the first again.
 */

import { problemsSchema } from '../../../../api/incident-problems.ts';
import { MOUNT_DELAY_MS } from '../../../../base/domain/change.ts';
import { durationMs } from '../../../../base/domain/duration.ts';
import { phaseOf, RECORDS } from '../../../../kubernetes/objects/healing-action.ts';
import { at } from '../../../../kubernetes/objects/raw-json.ts';
import { startingWithData } from '../../../safety/pod-data.ts';
import type { SettleInput, SettleResult, VerifyInput, VerifyResult } from '../../execute/action.ts';
import { serves, settleRollout } from '../../execute/shared/rollout/progress.ts';
import { unlessSuperseded } from '../../execute/shared/symptom-check.ts';
import { MIN_CRASHES } from './approval.ts';

export const INCIDENTS = { ...RECORDS, resource: 'incidents' } as const;
/** For a mounted file to be updated, and for the detectors to see the result. */
const OVERTIME_MS = MOUNT_DELAY_MS + 120_000;

export const problemsIn = (incident: unknown) =>
  problemsSchema.safeParse(at(incident, 'status', 'problems')).data ?? [];

export const settle = (input: SettleInput): SettleResult => {
  const { record, workload, done, nowMs } = input;
  const { spec, status } = record;
  if (phaseOf(record) === 'Undoing') return { kind: 'waiting', what: 'it is being taken back' };
  const writesWorkload = spec.revert?.objects.some(({ group }) => group === 'apps');
  if (done < spec.intents.length || workload === null || !writesWorkload)
    return { kind: 'settled' };
  const rollout = settleRollout(input);
  if (rollout.kind !== 'waiting') return rollout;
  const pods = input.pods.map(({ facts }) => facts);
  // Taking the revert back would replace that pod.
  if (startingWithData(pods, nowMs) !== null) return { ...rollout, keepWaiting: true };
  const failing = pods.filter(({ uid, ready }) => !ready && !spec.peersBefore.includes(uid));
  const crashes = failing.some(({ containers }) =>
    containers.some(({ restartCount }) => restartCount >= MIN_CRASHES),
  );
  const waitedMs = nowMs - Date.parse(status?.doneAt?.at(-1) ?? '');
  const isLate = waitedMs >= durationMs(spec.limits.settle) && rollout.keepWaiting !== true;
  const before = Math.min(spec.revert?.readyReplicas ?? 0, workload.desiredReplicas);
  const ready = pods.filter(serves).length;
  if (ready < before && (crashes || (isLate && failing.length > 0))) {
    const what = `the new pods of ${spec.workload.name} fail, and ${ready} replicas are Ready instead of ${before}`;
    return { kind: 'obsolete', reason: 'Ineffective', what };
  }
  return isLate ? { kind: 'settled' } : { ...rollout, keepWaiting: true };
};

export const verify = (check: VerifyInput): VerifyResult => {
  const { record, answers, elapsedMs, watchedMs, windowMs } = check;
  const observedMs = Math.min(elapsedMs, watchedMs);
  if (observedMs < windowMs) return { kind: 'continue' };
  if (answers['incident'] === undefined) {
    const place = { namespace: record.metadata.namespace, name: record.spec.incidentRef.name };
    const request = { ...INCIDENTS, ...place, verb: 'get' } as const;
    return { kind: 'ask', as: 'incident', question: { kind: 'read', request } };
  }
  const problems = problemsIn(at(answers, 'incident', 'object'));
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
