// SPDX-License-Identifier: Apache-2.0
/** Finds the backends that a leaking workload cannot reach, from its settings, its logs and their pods. */

import { isReplacement, isStopgap } from '../../../../base/domain/actions/action-traits.ts';
import { isLeakPlan, type Plan } from '../../../../base/domain/actions/healing.ts';
import type { Clue, DependencyClue } from '../../../../base/domain/diagnosis/clue.ts';
import type { ErrorClass } from '../../../../base/domain/diagnosis/fault.ts';
import { beganAtMs } from '../../../../base/domain/evidence/evidence.ts';
import type { ExecutionPorts } from '../executor-ports.ts';

/** The kill may be near, so a node that does not return its logs delays the action only this long. */
const WAIT = { stepMs: 100, steps: 30 } as const;
const MAX_NAMES = 3;

const DOWN: ReadonlySet<DependencyClue['state']> = new Set(['Down', 'Stopped', 'Missing']);
const NOT_DELIVERED: ReadonlySet<ErrorClass> = new Set([
  'Unreachable',
  'StoppedListening',
  'Timeout',
  'ConnectionLost',
  'ServerState',
  'LoginRefused',
  'LoginDisabled',
  'CertificateExpired',
  'TlsFailure',
  'TooManyConnections',
  'RateLimited',
]);

/** Belonging to one Helm release does not make a workload a backend. A Secret may hold its address. */
const unreachableIn = (clue: Clue): string | readonly never[] => {
  if (clue.type === 'Dependency')
    return DOWN.has(clue.state) && clue.sources.some(({ type }) => type !== 'Release')
      ? (clue.server?.name ?? clue.host)
      : [];
  if (clue.type !== 'Error' || !clue.continues) return [];
  return clue.classes.some((each) => NOT_DELIVERED.has(each))
    ? (clue.server?.name ?? 'a server that its log names')
    : [];
};

export const gatherUnreachableBackends = async (
  { cluesOf, clock }: Pick<ExecutionPorts, 'cluesOf' | 'clock'>,
  plan: Plan,
): Promise<readonly string[]> => {
  const { action } = plan.step;
  const treatsMemory = isLeakPlan(plan) && (isReplacement(action) || isStopgap(action));
  if (cluesOf === undefined || !treatsMemory) return [];
  const { workload } = plan.target;
  const onsetMs = beganAtMs(plan.diagnosis.evidence);
  for (let step = 0; step < WAIT.steps && cluesOf(workload, onsetMs).isPending; step += 1)
    await clock.sleep(WAIT.stepMs);
  const own = cluesOf(workload, onsetMs).clues.filter((each) => each.workload.uid === workload.uid);
  return [...new Set(own.flatMap(unreachableIn))].slice(0, MAX_NAMES);
};
