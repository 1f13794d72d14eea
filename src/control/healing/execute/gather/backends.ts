// SPDX-License-Identifier: Apache-2.0
/** Finds the backends that a leaking workload cannot reach, from its settings, its logs, its spans and their pods. */

import { isReplacement, isStopgap } from '../../../../base/domain/actions/action-traits.ts';
import { isLeakPlan, type Plan } from '../../../../base/domain/actions/healing.ts';
import type { WorkloadRef } from '../../../../base/domain/cluster/entity.ts';
import type { Clue, DependencyClue } from '../../../../base/domain/diagnosis/clue.ts';
import {
  type Disturbance,
  isRootOf,
  visibleIn,
} from '../../../../base/domain/diagnosis/disturbance.ts';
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

/** The hosts of the failing calls in a fault that the workload has, or suffers from. Calls to itself do not count. */
const unreachableInSpans = (unredacted: Disturbance, { uid, namespace }: WorkloadRef) => {
  const fault = visibleIn(namespace, unredacted);
  const [{ party, signs }] = fault.suspects;
  const isOwn = isRootOf(fault, uid);
  const asVictim = fault.victims.filter(
    (each) => each.party.workload?.uid === uid && !each.isUnlinked,
  );
  if (!isOwn && asVictim.length === 0) return [];
  return [...signs.filter(({ isLogged }) => !isLogged), ...asVictim]
    .filter(({ errors = [] }) => errors.some((each) => NOT_DELIVERED.has(each)))
    .flatMap(({ hosts = [] }) => hosts)
    .filter((host) => !isOwn || host !== party.name);
};

export const gatherUnreachableBackends = async (
  { cluesOf, clock, analysis }: Pick<ExecutionPorts, 'cluesOf' | 'clock' | 'analysis'>,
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
  // If the analysis does not answer, the action lacks its evidence too, and is refused for that.
  const ranking = await analysis
    .query({ kind: 'disturbances', nowMs: clock.wallMs() })
    .catch(() => null);
  const called = ranking?.disturbances.flatMap((each) => unreachableInSpans(each, workload)) ?? [];
  return [...new Set([...own.flatMap(unreachableIn), ...called])].slice(0, MAX_NAMES);
};
