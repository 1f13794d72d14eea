// SPDX-License-Identifier: Apache-2.0
/** Finds a diagnosis that the analysis does not confirm, but that is plausible enough to request a restart. */

import {
  type Diagnosis,
  diagnosisOf,
  isOnlyUnready,
  type PodFacts,
} from '../../../base/domain/actions/healing.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import type { AssessedCase } from '../diagnose/model.ts';

interface Input {
  readonly assessedCase: AssessedCase;
  /** The symptoms that the policy's triggers report in the workload of the case. */
  readonly symptoms: readonly Evidence[];
  readonly pods: readonly PodFacts[];
}

const singleUnreadyPod = ({ symptoms, pods }: Input): Evidence | undefined =>
  symptoms.find(
    ({ outage, subject }) =>
      outage?.reason === 'NotReady' &&
      pods.some((pod) => pod.uid === subject.pod.uid && isOnlyUnready(pod, pods)),
  );

/** Returns `Silent` for a single pod that is not Ready. */
export const plausibleDiagnoses = (input: Input): readonly Diagnosis[] => {
  const name = input.assessedCase.incident?.metadata.name ?? '';
  const unready = singleUnreadyPod(input);
  if (!unready) return [];
  const podUid = unready.subject.pod.uid;
  return [{ ...diagnosisOf(name, unready), fault: { kind: 'Silent', podUid } }];
};
