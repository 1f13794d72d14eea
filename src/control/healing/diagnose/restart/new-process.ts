// SPDX-License-Identifier: Apache-2.0
/** Whether the restart of a workload has been tried since its fault began, by a trial, the kubelet or a person. Pure. */

import { isNotReadyYet, type PodFacts } from '../../../../base/domain/actions/healing.ts';
import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import {
  isRefusedToCallers,
  isReportedByCallers,
  outlastedMs,
} from '../../../../base/domain/evidence/evidence.ts';
import { originOf } from '../causes/error-meanings.ts';
import { cluesAt } from '../causes/leads.ts';
import { DOUBT_MS, type Input } from './neighbors.ts';
import { type TrialSubject, wasInVain } from './trial-context.ts';

/** The most telling error in its log. */
export const errorOf = ({ decision }: Input, { workload }: TrialSubject): ErrorClue | undefined =>
  decision?.leads?.client.uid === workload.ref.uid ? decision.leads.own : undefined;

/** Its requests or its probes get no response in time. Callers also miss a pod that is not Ready, so its probes go first. */
export const hangs = ({ decision }: Input, { workload, symptoms }: TrialSubject): boolean => {
  const probes = cluesAt(decision?.leads?.clues ?? [], 'Probe', workload.ref);
  if (probes.some(({ result }) => result === 'Timeout')) return true;
  return (
    probes.every(({ result }) => result !== 'Status') &&
    symptoms.some((each) => isReportedByCallers(each) && !isRefusedToCallers(each))
  );
};

/** A restarted container finds the files of its last run. That matters unless the fault points to a server. */
export const keepsFiles = (input: Input, subject: TrialSubject, pod: PodFacts): boolean => {
  const error = errorOf(input, subject);
  const origin = error && originOf(error);
  return pod.hasEmptyDir === true && (origin ? origin === 'Process' : !hangs(input, subject));
};

export const hadUselessTrial = ({ history, onsetMs }: Input, workloadUid: string): boolean =>
  history.some(
    (each) =>
      each.workloadUid === workloadUid && (each.actedAtMs ?? 0) >= onsetMs && wasInVain(each),
  );

/** Returns whether a process that started after the onset fails too. */
export const hasNewProcessFailed = (input: Input, subject: TrialSubject): boolean => {
  const [{ onsetMs, nowMs }, { pods, symptoms }] = [input, subject];
  const error = errorOf(input, subject);
  const startedMs = ({ containers }: PodFacts) =>
    Math.min(...containers.map(({ startedAtMs }) => startedAtMs ?? Infinity));
  const isProven = (pod: PodFacts): boolean =>
    pod.ready && startedMs(pod) > onsetMs && startedMs(pod) < outlastedMs(symptoms);
  // Requests do not say which pod has served them.
  const failsRequests =
    pods.every((pod) => !pod.ready || isProven(pod)) ||
    symptoms.some(({ measures }) => (measures['errorShare'] ?? 0) >= FAILS_ALL);
  const fails = (pod: PodFacts): boolean =>
    (error?.survivesRestart === true &&
      startedMs(pod) > onsetMs &&
      error.pods.some(({ uid }) => uid === pod.uid)) ||
    (isProven(pod) && failsRequests) ||
    pod.containers.some(
      ({ lastTermination: end }) => end && end.finishedAtMs - (end.ranMs ?? Infinity) > onsetMs,
    ) ||
    (isNotReadyYet(pod) &&
      startedMs(pod) > onsetMs &&
      nowMs > Math.max(startedMs(pod) + DOUBT_MS, pod.startsUntilMs ?? 0));
  return pods.some(
    (pod) => (pod.createdAtMs > onsetMs || !keepsFiles(input, subject, pod)) && fails(pod),
  );
};
