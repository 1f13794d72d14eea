// SPDX-License-Identifier: Apache-2.0
/** The rules that the status of every Incident follows, whoever reports on it. */

import type { Refusal } from '../../api/container-decision.ts';
import type { HealingAction } from '../../api/healing-action.ts';
import { type Incident, type IncidentStatus, MAX_ACTIONS } from '../../api/incident.ts';
import { outcomeOf } from '../../api/incident-outcome.ts';
import { JOB_LIMITS } from '../../api/remediation-rule.ts';
import { isRefusalReason } from '../../base/domain/actions/verdict.ts';
import { timeText, type UnixMs } from '../../base/domain/runtime/clock.ts';
import { isLeftToUser } from './left-to-user.ts';
import { storedProblems } from './stored-problems.ts';

/** The longest message that an Incident can store. */
export const MAX_MESSAGE = 2048;

type Optional<T> = { readonly [K in keyof T]?: T[K] | undefined };

/**
 * What a controller knows about an Incident now. A field that is left out keeps its value, and `undefined` removes it.
 * `openedAt` counts only in the first report.
 */
export type IncidentReport = Pick<IncidentStatus, 'state' | 'reason'> &
  Optional<
    Omit<
      IncidentStatus,
      | 'state'
      | 'reason'
      | 'closedAt'
      | 'observedGeneration'
      | 'notices'
      | 'modelCalls'
      | 'plot'
      | 'source'
      | 'gitBaseline'
      | 'previousRefusal'
      | 'conditions'
    >
  > & {
    /** Of an escalation: Homeostat still looks for a fix, so the Incident gets no `closedAt`. */
    readonly keepsTrying?: true;
  };

/** Returns whether the problem of an Incident goes on. That of an Escalated one does, even if it has `closedAt`. */
export const isUnresolved = ({ status }: Optional<Pick<Incident, 'status'>>): boolean =>
  status?.state !== 'Resolved';

/** Builds the report that closes an Incident because another one covers its problem. */
export const mergedInto = ({ namespace, name }: Incident['metadata']): IncidentReport => ({
  state: 'Resolved',
  reason: 'Merged',
  outcome: 'Merged',
  foldedInto: `${namespace}/${name}`,
  message: `the problem is part of Incident ${name}: kubectl homeostat explain incident/${name} -n ${namespace}`,
});

/** Builds the fields that report a refusal. */
export const refused = ({ until, remedy, ...refusal }: Refusal) => ({
  ...refusal,
  blockedUntil: until,
  ...(remedy && { manualStep: remedy.step }),
  ...(remedy?.isRequired && { state: 'Escalated' as const }),
});

/** Returns whether an Incident was escalated for a refusal or a failed action, and not only because its harm lasts. */
export const isHandedOver = (status: Partial<IncidentStatus> | undefined): boolean =>
  status?.state === 'Escalated' && status.closedAt !== undefined;

/** The suspension controller makes and ends these escalations. */
export const isSuspensionReason = (reason: string | undefined): boolean =>
  reason === 'SuspensionOverdue' || reason === 'RestoredByParent';

/** Returns whether an escalation outlasts the refusal that caused it. One that asks for a manual fix ends with that. */
export const isGivenUp = (status: Partial<IncidentStatus> | undefined): boolean =>
  isHandedOver(status) && status?.manualStep === undefined && !isLeftToUser(status?.reason);

/** Builds `status.actions` and `status.jobs`. */
export const actionNames = (
  actions: readonly HealingAction[],
): Pick<IncidentReport, 'actions' | 'jobs'> => {
  const names = actions.slice(-MAX_ACTIONS).map(({ metadata }) => metadata.name);
  const jobs = actions.flatMap(({ status }) => status?.job ?? []).slice(-JOB_LIMITS.results);
  return { ...(names.length > 0 && { actions: names }), ...(jobs.length > 0 && { jobs }) };
};

const closedAtOf = (
  before: IncidentStatus | undefined,
  { state, reason }: IncidentReport,
  nowMs: UnixMs,
): string | undefined => {
  if (state !== 'Resolved' && state !== 'Escalated') return undefined;
  const isSameEnd = before?.state === state && (state === 'Escalated' || before.reason === reason);
  return (isSameEnd ? before.closedAt : undefined) ?? timeText(nowMs);
};

/** Computes the status that follows from a report. */
export const nextStatus = (
  { metadata, status: before }: Pick<Incident, 'metadata'> & Optional<Pick<Incident, 'status'>>,
  { keepsTrying, ...report }: IncidentReport,
  nowMs: UnixMs,
): IncidentStatus => {
  const merged = { ...before, ...report };
  const { outcome, outcomeDoubt } = outcomeOf(report);
  const status = {
    ...merged,
    message: merged.message?.slice(0, MAX_MESSAGE),
    ...(report.problems && storedProblems(report.problems, before?.affectedWorkloads)),
    // It makes the quorum controller transfer leadership, so it must not outlast the refusal that set it.
    leaderToMove: report.leaderToMove,
    manualStep: report.manualStep,
    blockedUntil: report.blockedUntil,
    outcome,
    outcomeDoubt,
    manualFixes: outcome === 'FixedBySomeone' ? merged.manualFixes : undefined,
    expectedKill: merged.state === 'Resolved' ? undefined : merged.expectedKill,
    suspension: merged.state === 'Resolved' ? undefined : merged.suspension,
    previousRefusal:
      isRefusalReason(before?.reason) && !isRefusalReason(merged.reason)
        ? { reason: before.reason, message: before.message ?? '' }
        : before?.previousRefusal,
    openedAt: before?.openedAt ?? report.openedAt ?? timeText(nowMs),
    closedAt: keepsTrying ? undefined : closedAtOf(before, report, nowMs),
    observedGeneration: metadata.generation,
  };
  return Object.fromEntries(
    Object.entries(status).filter(([, value]) => value !== undefined),
  ) as IncidentStatus;
};
