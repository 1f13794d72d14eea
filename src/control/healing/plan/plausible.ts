// SPDX-License-Identifier: Apache-2.0
/** Faults that the analysis does not confirm, but for which one fix is plausible enough to ask for approval. Pure. */

import { actionOf, type HealingPolicy } from '../../../api/healing-policy.ts';
import { isSure } from '../../../base/domain/disturbance.ts';
import type { Evidence } from '../../../base/domain/evidence.ts';
import {
  type Diagnosis,
  diagnosisOf,
  isOnlyUnready,
  type PodFacts,
} from '../../../base/domain/healing.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';
import type { FaultCase } from '../diagnose/causes/cases.ts';

/** Most doubts end by themselves within this time, and asking is not free. */
const DOUBT_MS = 60_000;

interface Input {
  readonly found: FaultCase;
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

/** A request leads to a pull request, where the policy has those, and that needs a confirmed cause. */
const failureAfterRelease = ({
  found,
  policy,
  symptoms,
  pods,
  nowMs,
}: Input): Evidence | undefined => {
  const { incident, disturbance } = found;
  const [only, ...others] = found.suspects ?? [];
  const isOnlySuspect =
    incident !== null &&
    only?.isOnlyRelease === true &&
    only.check !== 'OneOfReleases' &&
    only.workload.uid === incident.spec.subject.workload.uid &&
    others.length === 0 &&
    pods.every(({ templateHash }) => templateHash === pods[0]?.templateHash) &&
    (disturbance === null || !isSure(disturbance)) &&
    nowMs - occurredAtMs(incident) >= DOUBT_MS &&
    !policy.spec.actions.some(
      (step) =>
        actionOf(step).type === 'rollback' && Object(actionOf(step).params).pullRequest === true,
    );
  return isOnlySuspect ? symptoms.find(({ detector }) => detector === 'ErrorRate') : undefined;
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
