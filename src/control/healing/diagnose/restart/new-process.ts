// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a restart has in effect been tried since the fault began, by a trial, the kubelet or a user, and did
 * not help.
 */

import { isTrialRestart } from '../../../../base/domain/actions/action-traits.ts';
import { isNotReadyYet, type PodFacts } from '../../../../base/domain/actions/healing.ts';
import { FAILS_ALL } from '../../../../base/domain/actions/trial.ts';
import type { ErrorClue } from '../../../../base/domain/diagnosis/clue.ts';
import {
  isRefusedToCallers,
  isReportedByCallers,
  outlastedMs,
} from '../../../../base/domain/evidence/evidence.ts';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { originOf } from '../causes/error-meanings.ts';
import { cluesAt } from '../causes/leads.ts';
import { type RestartFacts, SETTLE_MS } from './neighbors.ts';
import { type TrialSubject, wasInVain } from './trial-context.ts';

/** Returns the main error in the subject's log, if the subject is the client whose leads were followed. */
export const loggedErrorOf = (
  { decision }: RestartFacts,
  { workload }: TrialSubject,
): ErrorClue | undefined =>
  decision?.leads?.client.uid === workload.ref.uid ? decision.leads.own : undefined;

/**
 * Returns whether requests or probes get no response in time. Probes count first: a pod that responds to its probe with
 * an error does not hang, but it is not Ready, so its callers get no response either.
 */
export const hangs = (
  { decision }: RestartFacts,
  { workload, symptoms }: TrialSubject,
): boolean => {
  const probes = cluesAt(decision?.leads?.clues ?? [], 'Probe', workload.ref);
  if (probes.some(({ result }) => result === 'Timeout')) return true;
  if (probes.some(({ result }) => result === 'Status')) return false;
  return symptoms.some((each) => isReportedByCallers(each) && !isRefusedToCallers(each));
};

/**
 * Returns whether files in an emptyDir may be the cause. They survive the restart of a container, but not the
 * replacement of its pod. They are not suspected if the fault points to a server: the logged error comes from one or
 * from a call, or there is no known error and the pod hangs.
 */
export const mayKeepBadFiles = (
  input: RestartFacts,
  subject: TrialSubject,
  pod: PodFacts,
): boolean => {
  if (pod.hasEmptyDir !== true) return false;
  const error = loggedErrorOf(input, subject);
  const origin = error && originOf(error);
  return origin ? origin === 'Process' : !hangs(input, subject);
};

/** Returns when the first of a pod's running containers started, or Infinity if none runs. */
const startedMsOf = ({ containers }: PodFacts): UnixMs =>
  Math.min(...containers.map(({ startedAtMs }) => startedAtMs ?? Infinity));

export const oldestStartMs = ({ pods }: TrialSubject): number => Math.min(...pods.map(startedMsOf));

/** Returns the restarts that were tried on a workload since the onset. */
export const trialsSinceOnset = ({ history, onsetMs }: RestartFacts, { workload }: TrialSubject) =>
  history.filter(
    ({ workloadUid, actedAtMs, action }) =>
      workloadUid === workload.ref.uid && (actedAtMs ?? 0) >= onsetMs && isTrialRestart(action),
  );

export const hadUselessTrial = (input: RestartFacts, subject: TrialSubject): boolean =>
  trialsSinceOnset(input, subject).some(wasInVain);

/** Returns whether a process that started after the onset fails too. */
export const hasNewProcessFailed = (input: RestartFacts, subject: TrialSubject): boolean => {
  const { onsetMs, nowMs } = input;
  const { pods, symptoms } = subject;
  const error = loggedErrorOf(input, subject);
  const isNew = (pod: PodFacts): boolean => startedMsOf(pod) > onsetMs;

  const logsSameError = (pod: PodFacts): boolean =>
    error?.survivesRestart === true && isNew(pod) && error.pods.some(({ uid }) => uid === pod.uid);

  const servedDuringFailures = (pod: PodFacts): boolean =>
    pod.ready && isNew(pod) && startedMsOf(pod) < outlastedMs(symptoms);
  // Requests do not say which pod has served them. So all Ready pods must be new, or nearly all requests must fail.
  const failuresReachNewPods =
    pods.every((pod) => !pod.ready || servedDuringFailures(pod)) ||
    symptoms.some(({ measures }) => (measures['errorShare'] ?? 0) >= FAILS_ALL);
  const failsRequests = (pod: PodFacts): boolean =>
    servedDuringFailures(pod) && failuresReachNewPods;

  // The last run both started after the onset and has ended. A run of unknown length does not count.
  const exitedAgain = ({ containers }: PodFacts): boolean =>
    containers.some(
      ({ lastTermination: end }) => end && end.finishedAtMs - (end.ranMs ?? Infinity) > onsetMs,
    );

  const neverBecameReady = (pod: PodFacts): boolean => {
    const dueMs = Math.max(startedMsOf(pod) + SETTLE_MS, pod.startsUntilMs ?? 0);
    return isNotReadyYet(pod) && isNew(pod) && nowMs > dueMs;
  };

  // A new container in an old pod proves nothing if it may have found bad files there. A new pod could still help.
  return pods
    .filter((pod) => pod.createdAtMs > onsetMs || !mayKeepBadFiles(input, subject, pod))
    .some(
      (pod) =>
        logsSameError(pod) || failsRequests(pod) || exitedAgain(pod) || neverBecameReady(pod),
    );
};

export const wasTried = (input: RestartFacts, subject: TrialSubject): boolean =>
  hadUselessTrial(input, subject) || hasNewProcessFailed(input, subject);
