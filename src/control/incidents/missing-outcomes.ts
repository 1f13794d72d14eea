// SPDX-License-Identifier: Apache-2.0
import type { Task } from '../../base/domain/runtime/tasks.ts';
import type { ControllerPorts } from '../../kubernetes/cache/ports.ts';
import { outcomeOf } from './outcome.ts';
import { recordOutcome } from './writer.ts';

/** A CRD that was not upgraded may drop the field, so the write is not repeated in every pass. */
const RETRY_MS = 600_000;

/** Adds the outcome to Incidents that an earlier release resolved without one. No controller reports on those again. */
export const missingOutcomes = ({ clock, cluster, state }: ControllerPorts) => {
  let dueAtMs = Number.NEGATIVE_INFINITY;
  return (): readonly Task[] => {
    if (clock.monoMs() < dueAtMs) return [];
    const tasks = [...state.incidents(), ...state.violations()].flatMap(({ metadata, status }) => {
      if (status?.state !== 'Resolved' || status.outcome !== undefined) return [];
      const run = async (): Promise<void> => {
        await recordOutcome(cluster, metadata, outcomeOf(status));
      };
      return { namespace: metadata.namespace, run };
    });
    if (tasks.length > 0) dueAtMs = clock.monoMs() + RETRY_MS;
    return tasks;
  };
};
