// SPDX-License-Identifier: Apache-2.0
/** Faults that the analysis does not confirm, but for which one fix is plausible enough to ask for approval. Pure. */

import { actionOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import { restoresTemplate } from '../../../base/domain/actions/action-traits.ts';
import {
  type Diagnosis,
  diagnosisOf,
  isOnlyUnready,
  type PodFacts,
} from '../../../base/domain/actions/healing.ts';
import { isOwnChange } from '../../../base/domain/diagnosis/change.ts';
import { POD_CLOCK_MS } from '../../../base/domain/diagnosis/changes/timing.ts';
import type { WeighedChange } from '../../../base/domain/diagnosis/changes/verdict.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { outlastedRolloutMs } from '../../../base/domain/evidence/warm-up.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import { allCrash } from '../../safety/failing-pods.ts';
import type { AssessedCase } from '../diagnose/model.ts';

/** Most doubts end by themselves within this time, and asking is not free. */
const DOUBT_MS = 60_000;

interface Input {
  readonly found: AssessedCase;
  readonly policy: HealingPolicy;
  /** Those that the policy has found in the workload of the case. */
  readonly symptoms: readonly Evidence[];
  readonly pods: readonly PodFacts[];
  readonly nowMs: number;
}

const unreadyPod = ({ symptoms, pods }: Input): Evidence | undefined =>
  symptoms.find(
    ({ outage, subject }) =>
      outage?.reason === 'NotReady' &&
      pods.some((pod) => pod.uid === subject.pod.uid && isOnlyUnready(pod, pods)),
  );

/** The last of several rollouts may be the fix. */
const outlastsRollout = (symptoms: readonly Evidence[], pods: readonly PodFacts[]): boolean =>
  pods.some(({ createdAtMs }) => createdAtMs < outlastedRolloutMs(symptoms));

/** The first pod of the release was still waiting, as for a node, when the failure was detected, so the previous pods had it. */
const startedTooLate = (
  pods: readonly PodFacts[],
  releasedMs: number,
  detectedMs: number,
): boolean =>
  pods.some(({ createdAtMs }) => Math.abs(createdAtMs - releasedMs) <= POD_CLOCK_MS) &&
  pods.every(({ containers }) =>
    containers.every(
      ({ restartCount, startedAtMs }) => restartCount === 0 && (startedAtMs ?? 0) > detectedMs,
    ),
  );

/** The crashes are older than the last rollout, so the analysis suspects no release. But its pods crash too. */
const crashesAgain = ({ change, verdict }: WeighedChange, { found, pods }: Input): boolean => {
  const last = found.assessment.weighing?.weighed.findLast(
    (each) => each.role === 'cause' && each.change.kind === 'Template',
  )?.change;
  return (
    change.kind === 'Template' &&
    verdict === 'Likely' &&
    last !== undefined &&
    last.atMs > change.atMs &&
    !isOwnChange(last) &&
    !['Memory', 'Volume'].includes(found.actionableCause?.kind ?? '') &&
    allCrash(pods.filter(({ createdAtMs }) => createdAtMs >= last.atMs - POD_CLOCK_MS))
  );
};

/** A request leads to a pull request, where the policy has those, and that needs a confirmed cause. */
const failureAfterRelease = (input: Input): Evidence | undefined => {
  const { found, policy, symptoms, pods, nowMs } = input;
  const { incident, actionableCause } = found;
  const [only, ...others] = found.assessment.suspects;
  const isOnlySuspect =
    incident !== null &&
    only !== undefined &&
    only.workload.uid === incident.spec.subject.workload.uid &&
    others.length === 0 &&
    nowMs - occurredAtMs(incident) >= DOUBT_MS &&
    !policy.spec.actions.some(
      (step) =>
        !step.triggers &&
        restoresTemplate(actionOf(step).type) &&
        Object(actionOf(step).params).pullRequest === true,
    );
  if (!isOnlySuspect) return undefined;
  const crashes = symptoms.find(({ detector }) => detector === 'CrashLoop');
  if (crashes && crashesAgain(only, input)) return crashes;
  const isPlausible =
    (only.check === 'OneOfReleases' ? outlastsRollout(symptoms, pods) : only.isOnlyRelease) &&
    pods.every(({ templateHash }) => templateHash === pods[0]?.templateHash) &&
    !startedTooLate(pods, only.change.atMs, occurredAtMs(incident)) &&
    !actionableCause?.isConfirmed;
  if (!isPlausible) return undefined;
  return (
    symptoms.find(({ detector }) => detector === 'ErrorRate') ??
    symptoms.find(({ detector }) => detector === 'Latency' && only.check === 'OneOfReleases')
  );
};

export const plausibleDiagnoses = (input: Input): readonly Diagnosis[] => {
  const name = input.found.incident?.metadata.name ?? '';
  const [unready, failure] = [unreadyPod(input), failureAfterRelease(input)];
  if (failure) return [{ ...diagnosisOf(name, failure), fault: { kind: 'Rollout', podUid: null } }];
  return unready
    ? [
        {
          ...diagnosisOf(name, unready),
          fault: { kind: 'Silent', podUid: unready.subject.pod.uid },
        },
      ]
    : [];
};
