// SPDX-License-Identifier: Apache-2.0
/**
 * Finds diagnoses that the analysis does not confirm, but that are plausible enough to request approval for a fix.
 * There are two: a failure whose only suspect is a release, and a single pod that is not Ready.
 */

import { actionOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import { restoresTemplate } from '../../../base/domain/actions/action-traits.ts';
import {
  type Diagnosis,
  diagnosisOf,
  isOnlyUnready,
  type PodFacts,
} from '../../../base/domain/actions/healing.ts';
import { isHomeostatChange } from '../../../base/domain/diagnosis/change.ts';
import { POD_CLOCK_MS } from '../../../base/domain/diagnosis/changes/timing.ts';
import type { WeighedChange } from '../../../base/domain/diagnosis/changes/verdict.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { outlastedRolloutMs } from '../../../base/domain/evidence/warm-up.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import { allCrash } from '../../safety/failing-pods.ts';
import type { AssessedCase } from '../diagnose/model.ts';

/** Most doubts are resolved within this time, so no approver is disturbed before it has passed. */
const DOUBT_MS = 60_000;

interface Input {
  readonly assessedCase: AssessedCase;
  readonly policy: HealingPolicy;
  /** The symptoms that the policy's triggers report in the workload of the case. */
  readonly symptoms: readonly Evidence[];
  readonly pods: readonly PodFacts[];
  readonly nowMs: number;
}

const singleUnreadyPod = ({ symptoms, pods }: Input): Evidence | undefined =>
  symptoms.find(
    ({ outage, subject }) =>
      outage?.reason === 'NotReady' &&
      pods.some((pod) => pod.uid === subject.pod.uid && isOnlyUnready(pod, pods)),
  );

/** The last of several rollouts may be the fix, so the symptoms must have gone on after it. */
const outlastsRollout = (symptoms: readonly Evidence[], pods: readonly PodFacts[]): boolean =>
  pods.some(({ createdAtMs }) => createdAtMs < outlastedRolloutMs(symptoms));

/**
 * Returns whether the pods of the release started only after the failure was detected, as when they waited for a node.
 * Then the previous pods had the failure too. That is known only while the release's first pod exists and no container
 * has restarted, because otherwise an earlier start may have left no trace.
 */
const startedTooLate = (
  pods: readonly PodFacts[],
  releasedMs: number,
  detectedMs: number,
): boolean => {
  const hasFirstPodOfRelease = pods.some(
    ({ createdAtMs }) => Math.abs(createdAtMs - releasedMs) <= POD_CLOCK_MS,
  );
  const allStartedLater = pods
    .flatMap(({ containers }) => containers)
    .every(
      ({ restartCount, startedAtMs }) => restartCount === 0 && (startedAtMs ?? 0) > detectedMs,
    );
  return hasFirstPodOfRelease && allStartedLater;
};

/**
 * Returns whether another release has followed the suspect one, and its pods crash too. The analysis then blames no
 * release, because the crashes are older than the last rollout. It does not count if Homeostat made the later change,
 * or if a lack of memory or disk space explains the crashes.
 */
const crashesAgain = (suspect: WeighedChange, { assessedCase, pods }: Input): boolean => {
  if (suspect.change.kind !== 'Template' || suspect.verdict !== 'Likely') return false;
  const lastRelease = assessedCase.assessment.weighing?.weighed.findLast(
    ({ role, change }) => role === 'cause' && change.kind === 'Template',
  )?.change;
  const hasLaterRelease = lastRelease !== undefined && lastRelease.atMs > suspect.change.atMs;
  if (!hasLaterRelease || isHomeostatChange(lastRelease)) return false;
  const lacksResources = ['Memory', 'Volume'].includes(assessedCase.actionableCause?.kind ?? '');
  const newPods = pods.filter(({ createdAtMs }) => createdAtMs >= lastRelease.atMs - POD_CLOCK_MS);
  return !lacksResources && allCrash(newPods);
};

const rollsBackByPullRequest = ({ spec }: HealingPolicy): boolean =>
  spec.actions.some((step) => {
    if (step.triggers) return false;
    const { type, params } = actionOf(step);
    return restoresTemplate(type) && Object(params).pullRequest === true;
  });

/** Returns the symptom to plan a rollback for, if a release of the failing workload is the only suspect change. */
const failureAfterRelease = (input: Input): Evidence | undefined => {
  const { assessedCase, policy, symptoms, pods, nowMs } = input;
  const { incident, actionableCause } = assessedCase;
  const [suspect, ...otherSuspects] = assessedCase.assessment.suspects;
  if (incident === null || suspect === undefined || otherSuspects.length > 0) return undefined;
  if (suspect.workload.uid !== incident.spec.subject.workload.uid) return undefined;
  const hasDoubtLasted = nowMs - occurredAtMs(incident) >= DOUBT_MS;
  // A pull request needs a confirmed cause.
  if (!hasDoubtLasted || rollsBackByPullRequest(policy)) return undefined;

  const crashes = symptoms.find(({ detector }) => detector === 'CrashLoop');
  if (crashes && crashesAgain(suspect, input)) return crashes;

  // The suspect is the only recent release, or one of several in quick succession.
  const isOneOfSeveral = suspect.check === 'OneOfReleases';
  const fitsRelease = isOneOfSeveral ? outlastsRollout(symptoms, pods) : suspect.isOnlyRelease;
  const isRolledOut = pods.every(({ templateHash }) => templateHash === pods[0]?.templateHash);
  // While old and new pods run side by side, the analysis can still compare them. And a confirmed cause has its own
  // plans.
  if (!fitsRelease || !isRolledOut || actionableCause?.isConfirmed) return undefined;
  if (startedTooLate(pods, suspect.change.atMs, occurredAtMs(incident))) return undefined;

  // Failed requests are enough. Slow ones count only after several releases, where they have outlasted the warm-up.
  const errors = symptoms.find(({ detector }) => detector === 'ErrorRate');
  if (errors) return errors;
  return isOneOfSeveral ? symptoms.find(({ detector }) => detector === 'Latency') : undefined;
};

/** Returns at most one diagnosis: `Rollout` for the release, or else `Silent` for the pod that is not Ready. */
export const plausibleDiagnoses = (input: Input): readonly Diagnosis[] => {
  const name = input.assessedCase.incident?.metadata.name ?? '';
  const failure = failureAfterRelease(input);
  if (failure) return [{ ...diagnosisOf(name, failure), fault: { kind: 'Rollout', podUid: null } }];
  const unready = singleUnreadyPod(input);
  if (!unready) return [];
  const podUid = unready.subject.pod.uid;
  return [{ ...diagnosisOf(name, unready), fault: { kind: 'Silent', podUid } }];
};
