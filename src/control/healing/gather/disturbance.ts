// SPDX-License-Identifier: Apache-2.0
import { type Disturbance, disturbanceOf, visibleIn } from '../../../base/domain/disturbance.ts';
import { beganAtMs } from '../../../base/domain/evidence.ts';
import { type Fact, known, unknown } from '../../../base/domain/fact.ts';
import type { Plan } from '../../../base/domain/healing.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

/** Finds the disturbance in the latest diagnosis that the plan's failure belongs to. */
export const gatherDisturbance = async (
  { analysis, clock }: Pick<ExecutionPorts, 'analysis' | 'clock'>,
  { target, diagnosis }: Plan,
): Promise<Fact<Disturbance | null>> => {
  const nowMs = clock.wallMs();
  try {
    const { disturbances } = await analysis.query({ kind: 'disturbances', nowMs });
    const found = disturbanceOf(disturbances, target.workload.uid, beganAtMs(diagnosis.evidence));
    return known(found && visibleIn(target.workload.namespace, found), nowMs, 'the diagnosis');
  } catch (error) {
    return unknown(`the diagnosis: ${error instanceof Error ? error.message : 'lost'}`);
  }
};
