// SPDX-License-Identifier: Apache-2.0

import type { Fact } from '../../../../base/domain/actions/fact.ts';
import type { PodFacts } from '../../../../base/domain/actions/healing.ts';
import type { Cause } from '../../../../base/domain/diagnosis/cause.ts';
import { isLiving } from '../../../gather/population.ts';
import type { ActionFacts } from '../action.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

/** Finds the replica that an open Incident names as its cause. Failing that, the one that the newest diagnosis confirms. */
export const faultyPodOf = (
  { diagnosesIn }: Pick<ExecutionPorts, 'diagnosesIn'>,
  { workload: { ref }, peers }: Pick<ActionFacts, 'workload' | 'peers'>,
  newest: Fact<Cause | null>,
): PodFacts | undefined => {
  const diagnoses = diagnosesIn?.(ref.namespace) ?? [];
  const living = peers.filter(isLiving);
  // The replacement of a StatefulSet's pod has the same name. So a pod matches only if it is older than the fault.
  const named = living.find(({ name, createdAtMs }) =>
    diagnoses.some(({ cause, since }) => cause?.pod === name && createdAtMs <= Date.parse(since)),
  );
  const confirmed = newest.kind === 'known' && newest.value?.isConfirmed ? newest.value : undefined;
  return named ?? living.find(({ uid }) => uid === confirmed?.podUid);
};
