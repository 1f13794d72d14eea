// SPDX-License-Identifier: Apache-2.0
import { type Fact, known, unknown } from '../../../base/domain/fact.ts';
import type { Plan } from '../../../base/domain/healing.ts';
import type { Livelock } from '../../../base/domain/livelock.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

/** Finds the livelocks of the plan's workload, whichever policy's trigger sees them. */
export const gatherLivelocks = async (
  { analysis, clock }: Pick<ExecutionPorts, 'analysis' | 'clock'>,
  { target: { workload } }: Plan,
): Promise<Fact<readonly Livelock[]>> => {
  try {
    const { livelocks } = await analysis.query({
      kind: 'livelocks',
      namespace: workload.namespace,
    });
    const own = livelocks.filter(({ workloadUid }) => workloadUid === workload.uid);
    return known(own, clock.wallMs(), 'the analysis');
  } catch (error) {
    return unknown(`the livelocks: ${error instanceof Error ? error.message : 'lost'}`);
  }
};
