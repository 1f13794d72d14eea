// SPDX-License-Identifier: Apache-2.0
/** How much a problem harms users, and whether that can be left to Homeostat. Pure. */
import type { Incident, Violation } from '../../api/incident.ts';
import { type ImpactLevel, worstLevel } from '../../base/domain/diagnosis/impact-level.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { impactLevelOf } from '../incidents/impact-level.ts';
import { occurredAtMs } from '../incidents/occurrences.ts';
import { expectsKill, isEscalated } from './escalations.ts';

/** How long failing requests are left to Homeostat: while it acts, and while more evidence may let it act. */
const PATIENCE_MS = { acting: 15 * 60_000, undecided: 2 * 60_000 } as const;
const UNDECIDED: readonly (string | undefined)[] = [
  'NotConfident',
  'NotCorroborated',
  'WarmingUp',
  'TargetChanged',
  'TargetBusy',
  'StaleData',
  'FactMissing',
];
/** An autoscaler may yet respond to an overload, and a backend that has restarted is already back. */
const MAY_END: readonly (string | undefined)[] = ['Overload', 'BackendRestarted'];

export interface Harm {
  readonly level: ImpactLevel;
  /** Homeostat is not about to end it by itself. */
  readonly isUnattended: boolean;
  /** Nothing fails yet, but only a person can prevent an OOM kill. */
  readonly isKillExpected?: boolean;
  /** The receiver is paged for its cause. */
  readonly isPagedElsewhere?: boolean;
}

const isUnattended = (incident: Incident | Violation, nowMs: UnixMs): boolean => {
  const { state, reason = 'Detected', diagnosis } = incident.status ?? {};
  const ageMs = nowMs - occurredAtMs(incident);
  if (isEscalated(incident) || 'objectRef' in incident.spec) return true;
  if (state === 'Mitigating' || reason === 'Detected' || reason === 'Overloaded')
    return ageMs >= PATIENCE_MS.acting;
  const isUndecided = UNDECIDED.includes(reason) || MAY_END.includes(diagnosis?.check);
  return !isUndecided || ageMs >= PATIENCE_MS.undecided;
};

/** Rates the Incidents of a problem by the worst of them. */
export const harmOf = (incidents: readonly (Incident | Violation)[], nowMs: UnixMs): Harm => {
  const levels = incidents.map((each) => impactLevelOf(each, nowMs));
  const level = worstLevel(levels);
  return {
    level,
    ...(incidents.some(expectsKill) && { isKillExpected: true }),
    isUnattended: incidents.some((each, at) => levels[at] === level && isUnattended(each, nowMs)),
  };
};
