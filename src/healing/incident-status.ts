// SPDX-License-Identifier: Apache-2.0
/**
 * Computes the status of an Incident about a container from the objects, the newest evidence and the last decision.
 * It is pure and level-triggered: the same input gives the same status.
 *
 * ```
 *   Open --record exists--> Mitigating --Succeeded--> Resolved
 *    |  \                       |
 *    |   \--subject gone------> Resolved
 *    |    \-signal gone-------> Resolved --signal is back--> Flapping (open again)
 *    |                          +--failed, subject gone--> Escalated
 *    +--recurrence refused--> Escalated
 * ```
 *
 * The name of an Incident is derived from one container run, so a signal that returns cannot create a second
 * Incident: it reopens the first.
 */

import { LEAK_CLASSES } from '../analyze/detectors/memory-leak/assess.ts';
import type { Refusal } from '../api/container-decision.ts';
import type { HealingAction } from '../api/healing-action.ts';
import type { Incident, IncidentState, IncidentStatus } from '../api/incident.ts';
import type { UnixMs } from '../domain/clock.ts';
import { type Evidence, hasCleared } from '../domain/evidence.ts';
import { evidenceRow } from '../incidents/evidence.ts';
import { type IncidentReport, isFinal, MAX_MESSAGE } from '../incidents/status.ts';
import { withoutNumbers } from '../kube/write-status.ts';
import { actionIdOf, isOpen, isStopgapRecord, phaseOf } from '../objects/healing-action.ts';
import { isLeakUnseen } from './unseen-leak.ts';

/** The reason of an Incident whose evidence shows that the problem is gone. */
const SIGNAL_CLEARED = 'SignalCleared';

const UNSEEN =
  'the container has not been watched for long enough to confirm the leak again, and its memory does not show that the leak has stopped';

/** Everything that an incident's status is computed from. */
export interface IncidentInput {
  readonly incident: Pick<Incident, 'metadata' | 'spec'> & {
    readonly status?: IncidentStatus | undefined;
  };
  /** Newest evidence about the subject, of any classification; `null` if there is none. */
  readonly evidence: Evidence | null;
  /** HealingActions of this Incident, oldest first. */
  readonly actions: readonly HealingAction[];
  /** The last refusal, if any. */
  readonly refusal: Refusal | null;
  /** The API server no longer has the subject's pod. */
  readonly subjectGone: boolean;
  readonly nowMs: UnixMs;
}

interface LeakOutcome extends Refusal {
  readonly state: IncidentState;
}

/** Phases in which a HealingAction ends before any request was sent. */
const DID_NOTHING: ReadonlySet<string> = new Set(['Blocked', 'Rejected', 'Expired']);

const fromAction = (action: HealingAction, subjectGone: boolean): LeakOutcome | null => {
  const { phase = 'Planned', reason = phase, message = '' } = action.status ?? {};
  if (action.spec.mode === 'DryRun') {
    return phase === 'Simulated'
      ? {
          state: 'Open',
          reason: 'DryRunPassed',
          message: message || `would ${actionIdOf(action)} ${action.spec.target.name}`,
        }
      : null;
  }
  // Nothing has been done yet: the pod or the signal may disappear before anyone decides.
  if (phase === 'AwaitingApproval')
    return {
      state: 'Open',
      reason: phase,
      message,
      leaderToMove: action.status?.approval?.leaderToMove,
    };
  if (isOpen(action)) {
    return { state: 'Mitigating', reason: phase, message: `${action.metadata.name} is ${phase}` };
  }
  if (phase === 'Succeeded') return { state: 'Resolved', reason: 'Effective', message };
  // A failed action whose target is gone cannot be retried under this Incident, so it needs manual intervention.
  const state = subjectGone && !DID_NOTHING.has(phase) ? 'Escalated' : 'Open';
  return { state, reason, message };
};

/** An Incident that reopens after its signal cleared is flapping. */
const openState = (before: IncidentStatus | undefined, { state }: LeakOutcome): IncidentState =>
  state === 'Open' && (before?.state === 'Resolved' || before?.state === 'Flapping')
    ? 'Flapping'
    : state;

const summaryOf = (evidence: Evidence | null, otherwise: string): string =>
  evidence?.summary || otherwise;

/** Creation times have whole seconds, so a dry run may be listed after the real action that followed it. */
const lastAction = (actions: readonly HealingAction[]): HealingAction | undefined => {
  const cures = actions.filter((action) => !isStopgapRecord(action));
  const real = cures.findLast(({ spec }) => spec.mode !== 'DryRun');
  return real !== undefined && (isOpen(real) || phaseOf(real) === 'Succeeded')
    ? real
    : cures.at(-1);
};

const outcomeOf = (input: IncidentInput): LeakOutcome => {
  const last = lastAction(input.actions);
  const acted = last === undefined ? null : fromAction(last, input.subjectGone);
  if (acted !== null && acted.state !== 'Open') return acted;
  if (input.refusal?.reason === 'Recurrence') return { state: 'Escalated', ...input.refusal };
  if (input.subjectGone) {
    return {
      state: 'Resolved',
      reason: 'SubjectGone',
      message: 'the pod was deleted or replaced, but not by Homeostat',
    };
  }
  const { evidence, incident } = input;
  const staysResolved = incident.status?.state === 'Resolved' && evidence?.firing !== true;
  const isUnseen = isLeakUnseen(incident.status?.evidence?.[0], evidence);
  if (staysResolved || (evidence !== null && hasCleared(evidence) && !isUnseen)) {
    return {
      state: 'Resolved',
      reason: SIGNAL_CLEARED,
      message: summaryOf(evidence, 'the signal has cleared'),
    };
  }
  // After a dry run the cooldown refuses the next one, but the result of the dry run is more useful to show.
  const isAfterDryRun = acted?.reason === 'DryRunPassed' && input.refusal?.reason === 'Cooldown';
  if (input.refusal !== null && !isAfterDryRun) return { state: 'Open', ...input.refusal };
  return (
    acted ?? {
      state: 'Open',
      reason: 'Detected',
      message: isUnseen ? UNSEEN : summaryOf(evidence, 'no decision has been made yet'),
    }
  );
};

/** With a higher limit the evidence may stop firing although the same container run still leaks. */
const stillLeaks = ({ evidence, incident }: IncidentInput): boolean =>
  evidence !== null &&
  evidence.measures['restartCount'] === incident.spec.subject.restartCount &&
  (LEAK_CLASSES as ReadonlySet<string>).has(evidence.classification);

/** Appends the outcome of the stopgap, which on its own neither mitigates nor resolves the Incident. */
const withStopgap = (outcome: LeakOutcome, input: IncidentInput): LeakOutcome => {
  const stopgap = input.actions.findLast(isStopgapRecord);
  // The message of an approval request must end with its command, so that it can be copied.
  if (stopgap === undefined || outcome.reason === 'AwaitingApproval') return outcome;
  const phase = phaseOf(stopgap);
  const stopgapText = [`${actionIdOf(stopgap)} ${phase}`, stopgap.status?.message]
    .filter(Boolean)
    .join(': ');
  if (phase === 'Succeeded' && outcome.reason === SIGNAL_CLEARED && stillLeaks(input)) {
    return {
      state: 'Open',
      reason: 'TimeGained',
      message: `the container still leaks; ${stopgapText}`,
    };
  }
  return { ...outcome, message: `${outcome.message}; ${stopgapText}` };
};

const actionNames = (actions: readonly HealingAction[]) =>
  actions.length === 0 ? {} : { actions: actions.slice(-16).map(({ metadata }) => metadata.name) };

/** The status fields other than state and reason. */
const detailsOf = (evidence: Evidence | null, message: string) => ({
  message,
  ...(evidence === null
    ? {}
    : {
        cause: { type: evidence.detector, summary: evidence.summary.slice(0, 1024) },
        evidence: [evidenceRow(evidence)],
      }),
});

/** How stale the details may be when the wording has changed, and when only the numbers in it have. */
const MAX_AGE_MS = { wording: 30_000, numbers: 300_000 } as const;

/** Stored details are refreshed only occasionally, to limit writes to etcd. */
const isCurrent = (before: IncidentStatus, message: string, nowMs: UnixMs): boolean => {
  const stored = before.message ?? '';
  const present = message.slice(0, MAX_MESSAGE);
  if (before.closedAt !== undefined || stored === present) return true;
  const isSameWording = withoutNumbers(stored) === withoutNumbers(present);
  const storedAtMs = Date.parse(before.evidence?.[0]?.observedAt ?? '');
  return nowMs - storedAtMs < MAX_AGE_MS[isSameWording ? 'numbers' : 'wording'];
};

/**
 * Computes the report on an Incident. A final state is kept. Message, cause and evidence are refreshed whenever the
 * state or reason changes, and otherwise when {@link isCurrent} considers them stale.
 */
export const incidentReport = (input: IncidentInput): IncidentReport => {
  const { incident, evidence, actions, nowMs } = input;
  const before = incident.status;
  if (before !== undefined && isFinal(before)) return before;
  const outcome = withStopgap(outcomeOf(input), input);
  const { reason, message, leaderToMove } = outcome;
  const state = openState(before, outcome);
  const isSame = before?.state === state && before.reason === reason;
  // The recorded leak is what later evidence is compared with, so it stays until then.
  const shown =
    state !== 'Resolved' && isLeakUnseen(before?.evidence?.[0], evidence) ? null : evidence;
  return {
    state,
    reason,
    leaderToMove,
    ...(isSame && isCurrent(before, message, nowMs) ? {} : detailsOf(shown, message)),
    ...actionNames(actions),
  };
};
