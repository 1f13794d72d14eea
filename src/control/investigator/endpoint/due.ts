// SPDX-License-Identifier: Apache-2.0
/** Decides when the model is called. Pure. */

import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../../../api/incident.ts';
import { MAX_MODEL_CALLS, type ModelCall } from '../../../api/incident-model-calls.ts';
import { timeText, type UnixMs } from '../../../base/domain/runtime/clock.ts';
import { hashName } from '../../../base/domain/runtime/hash-name.ts';
import {
  isAwaitingApproval,
  isOpen,
  isTrial,
  phaseOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { occurredAtMs } from '../../incidents/occurrences.ts';

/** Before each call. A young diagnosis changes often, and would use up the calls within seconds. */
const WAIT_MS = 60_000;

/** The problem does not show now, or another controller responds to it. */
const ATTENDED = ['RecoveryUnconfirmed', 'Scaling', 'Overloaded', 'AwaitingRevert', 'RoomGiven'];

const hasFailed = (action: HealingAction): boolean =>
  ['Failed', 'Inconclusive', 'Undone'].includes(phaseOf(action)) &&
  action.status?.reason !== 'SignalCleared';

const isConfirmed = ({ diagnosis }: IncidentStatus): boolean =>
  // Leaks and deadlocks have none: their detectors prove the cause.
  diagnosis === undefined ||
  (diagnosis.cause !== undefined &&
    diagnosis.check !== 'NotKnown' &&
    (diagnosis.doubt ?? diagnosis.contradiction) === undefined);

const reasonOf = (
  status: IncidentStatus,
  actions: readonly HealingAction[],
): ModelCall['reason'] | undefined => {
  const isMitigated = (action: HealingAction): boolean =>
    phaseOf(action) === 'Succeeded' || (isOpen(action) && !isAwaitingApproval(action));
  // The end of a running fix would make the case file stale.
  if (actions.some(isMitigated) || ATTENDED.includes(status.reason ?? '')) return undefined;
  if (actions.some(hasFailed)) return 'FixFailed';
  if (!actions.some((each) => isOpen(each) || phaseOf(each) === 'Simulated')) return 'NoFix';
  // A restart is tried where Kubernetes confirms only the symptom, such as a failing probe.
  const isGuess = actions.some((each) => isTrial(each) && each.spec.raisedLimit === undefined);
  return isConfirmed(status) && !isGuess ? undefined : 'CauseNotConfirmed';
};

/**
 * Returns the call that an Incident is due, if any. A call that failed counts like any other.
 * @param actions those of its namespace
 */
export const dueCall = (
  incident: Incident,
  actions: readonly HealingAction[],
  nowMs: UnixMs,
): ModelCall | undefined => {
  const { metadata, status } = incident;
  if (status === undefined || status.state === 'Resolved') return undefined;
  // The Incident of the cause gets the call.
  if ((status.foldedInto ?? status.supersededBy ?? status.outage?.causedBy) !== undefined)
    return undefined;
  const { modelCalls: calls = [], diagnosis, occurrences } = status;
  const sinceMs = occurredAtMs(incident);
  const lastMs = Math.max(sinceMs, ...calls.map(({ time }) => Date.parse(time)));
  if (calls.length >= MAX_MODEL_CALLS || !(nowMs - lastMs >= WAIT_MS)) return undefined;
  const current = actions.filter(
    (each) =>
      each.spec.incidentRef.name === metadata.name &&
      !(Date.parse(each.status?.finishedAt ?? '') < sinceMs),
  );
  const reason = reasonOf(status, current);
  const failed = current.filter(hasFailed).map((each) => each.metadata.name);
  const { name = '', kind = '', errorClass = '' } = diagnosis?.cause ?? {};
  const facts = [sinceMs, occurrences?.template ?? '', name, kind, errorClass];
  const evidence = hashName('evidence', [...facts, ...failed.sort()]);
  if (reason === undefined || calls.some((each) => each.evidence === evidence)) return undefined;
  return { time: timeText(nowMs), reason, evidence };
};

/**
 * Returns whether the daily cap allows a namespace one more call. It gets at most half of what the others leave, so it
 * cannot use up the cap, and needs no share while it is quiet.
 * @param used the calls of the last 24 hours, by namespace
 */
export const isWithinCap = (
  used: ReadonlyMap<string, number>,
  namespace: string,
  cap: number,
): boolean => {
  // No namespace can have made more. Whoever forges a status gains nothing against the others.
  const total = used.values().reduce((sum, count) => sum + Math.min(count, Math.ceil(cap / 2)), 0);
  return (used.get(namespace) ?? 0) < cap - total;
};
