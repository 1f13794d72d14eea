// SPDX-License-Identifier: Apache-2.0
/** Reports on the Incident of a leak, whose pods are healed one by one: what is done about the most urgent. Pure. */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../../../api/incident.ts';
import { isOnlyWatched, whyOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { withoutNumbers } from '../../../kubernetes/client/write-status.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isLeakRule,
  isOpen,
  isStopgapRecord,
  phaseOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { evidenceRow } from '../../incidents/evidence.ts';
import { areCountsDue } from '../../incidents/occurrences.ts';
import {
  actionNames,
  type IncidentReport,
  isGivenUp,
  MAX_MESSAGE,
  refused,
} from '../../incidents/status.ts';
import { type Ending, resolutionOf } from '../diagnose/faults/ending.ts';
import type { Recovery } from '../diagnose/faults/problems.ts';
import { type ExpectedRefusal, expectedKillOf } from '../diagnose/leaks/expected-kill.ts';
import {
  type FiringRun,
  isLiveFix,
  type LeakState,
  lastTried,
} from '../diagnose/leaks/recovery.ts';

/** Everything that the status is computed from. */
export interface LeakInput {
  readonly incident: Incident;
  readonly leak: LeakState;
  readonly recovery: Recovery;
  /** What its kills or its full memory cause now. */
  readonly problems?: IncidentStatus['problems'];
  readonly ending: () => Ending;
  /** Returns the last refusal to heal a run. */
  readonly refusalOf: (evidence: Evidence) => Refusal | null;
  readonly expectedRefusalOf: ExpectedRefusal;
  readonly ruleRefusalOf?: (evidence: Evidence) => Refusal | null;
}

type Standing = Pick<
  IncidentReport,
  'state' | 'reason' | 'outcome' | 'leaderToMove' | 'manualStep' | 'blockedUntil'
> & {
  readonly message: string;
  /** The message is that of an earlier report, with all that was appended to it. */
  readonly isStored?: true;
};

/** How stale the details may be when the wording has changed, and when only the numbers in it have. */
const MAX_AGE_MS = { wording: 30_000, numbers: 300_000 } as const;
/** An estimate is renewed after this share of the time that it gave. */
const ESTIMATE_SHARE = 0.1;

const isAboutToAsk = (record: HealingAction): boolean =>
  record.spec.mode === 'Approve' && phaseOf(record) === 'Planned';

const resultOf = (record: HealingAction): Omit<Standing, 'state'> => {
  const { phase = 'Planned', reason = phase, message = '' } = record.status ?? {};
  if (phase !== 'Simulated') return { reason, message };
  const intended = `would ${actionIdOf(record)} ${record.spec.target.name}`;
  return { reason: 'DryRunPassed', message: message || intended };
};

/** Returns the state while a pod is being replaced, or its replacement waits for approval. */
const inProgress = ({ actions, firing }: LeakState, counts = isLiveFix): Standing | null => {
  const open = actions.filter(
    (record) => counts(record) && isOpen(record) && !isAboutToAsk(record),
  );
  const acting = open.find((record) => !isAwaitingApproval(record));
  if (acting !== undefined) {
    const reason = phaseOf(acting);
    return { state: 'Mitigating', reason, message: `${acting.metadata.name} is ${reason}` };
  }
  const asking = open.find(({ spec }) => spec.target.uid === firing[0]?.pod.uid) ?? open[0];
  if (asking === undefined) return null;
  const { message = '', approval } = asking.status ?? {};
  return {
    state: 'Open',
    reason: 'AwaitingApproval',
    message,
    blockedUntil: approval?.blockedUntil,
  };
};

/** That the restart is refused matters more than a rule that waits for an approver or for its result. */
const ruleInProgress = ({ leak, refusalOf }: LeakInput): Standing | null =>
  inProgress(
    leak,
    (record) =>
      isLeakRule(record) &&
      record.spec.mode !== 'DryRun' &&
      (phaseOf(record) === 'Settling' || !leak.firing.some(({ evidence }) => refusalOf(evidence))),
  );

const withRuleRefusal = (standing: Standing, { leak, ruleRefusalOf }: LeakInput): Standing => {
  const refusal = leak.firing.map(({ evidence }) => ruleRefusalOf?.(evidence)).find(Boolean);
  // A guard that refuses both, such as a pause, is named once.
  return refusal && refusal.reason !== standing.reason
    ? { ...standing, message: `${standing.message}; no rule runs: ${refusal.message}` }
    : standing;
};

/** Says why the most urgent run is not being healed. */
const whileFiring = (
  { pod, container, evidence }: FiringRun,
  { leak, refusalOf }: LeakInput,
): Standing => {
  const refusal = refusalOf(evidence);
  const { workload } = evidence.subject;
  if (workload && isOnlyWatched(workload))
    return { state: 'Open', reason: 'UnsupportedOwner', message: whyOnlyWatched(workload) };
  const last = leak.actions.findLast(
    (record) =>
      !isStopgapRecord(record) &&
      !(isLeakRule(record) && phaseOf(record) !== 'Simulated') &&
      !isOpen(record) &&
      record.spec.target.uid === pod.uid &&
      Date.parse(record.spec.cause.observedAt) >= (container.startedAtMs ?? 0),
  );
  const result = last && resultOf(last);
  // After a dry run the cooldown refuses the next one, but the result of the dry run is more useful to show.
  const isAfterDryRun = result?.reason === 'DryRunPassed' && refusal?.reason === 'Cooldown';
  if (refusal !== null && !isAfterDryRun) return { state: 'Open', ...refused(refusal) };
  return { state: 'Open', ...(result ?? { reason: 'Detected', message: evidence.summary }) };
};

/** Returns why a user is needed. That lasts while the leak does, unless a later restart succeeds. */
const escalation = ({ leak, refusalOf }: LeakInput): Standing | null => {
  const { status, firing, runs } = leak;
  const tooSoon = firing
    .map(({ evidence }) => refusalOf(evidence))
    .find((each) => each?.reason === 'Recurrence');
  if (tooSoon) return { state: 'Escalated', ...refused(tooSoon) };
  const last = lastTried(leak);
  const hasSucceeded = last !== undefined && phaseOf(last) === 'Succeeded';
  const { state, reason, message = '', closedAt = '', blockedUntil } = status;
  if (isGivenUp(status) && !(hasSucceeded && (last.status?.finishedAt ?? '') > closedAt))
    return { state, reason, message, blockedUntil, isStored: true };
  // A failed restart whose pod is still there is tried again.
  return last === undefined ||
    hasSucceeded ||
    runs.some(({ pod }) => pod.uid === last.spec.target.uid)
    ? null
    : { state: 'Escalated', ...resultOf(last) };
};

/** Appends the result of the stopgap, which on its own neither mitigates nor resolves the Incident. */
const withStopgap = (
  { isStored, ...standing }: Standing,
  { actions, status, runs }: LeakState,
): Standing => {
  const stopgap = actions.findLast(
    (record) => isStopgapRecord(record) && record.spec.target.uid === status.current?.pod.uid,
  );
  if (stopgap === undefined || isStored || standing.reason === 'AwaitingApproval') return standing;
  const phase = phaseOf(stopgap);
  const name = `${actionIdOf(stopgap)} ${phase}`;
  const text = [name, stopgap.status?.message].filter(Boolean).join(': ');
  const run = runs.find(({ pod }) => pod.uid === stopgap.spec.target.uid);
  const isSameRun =
    String(run?.container.restartCount) === stopgap.spec.cause.measures['restartCount'];
  return phase === 'Succeeded' && isSameRun && standing.reason === 'RecoveryUnconfirmed'
    ? { state: 'Open', reason: 'TimeGained', message: `the container still leaks; ${text}` }
    : { ...standing, message: `${standing.message}; ${text}` };
};

const standingOf = (input: LeakInput): Standing => {
  const { leak, recovery, ending } = input;
  const [first] = leak.firing;
  const busy = inProgress(leak) ?? ruleInProgress(input);
  const resolution = busy === null ? resolutionOf(recovery, ending) : undefined;
  if (resolution !== undefined) return withStopgap(resolution, leak);
  const reason = recovery.state === 'Unknown' ? 'NoData' : 'RecoveryUnconfirmed';
  const idle: Standing = first
    ? withRuleRefusal(whileFiring(first, input), input)
    : { state: 'Open', reason, message: recovery.message };
  return withStopgap(escalation(input) ?? busy ?? idle, leak);
};

/** The quorum controller transfers leadership for whichever pod waits for that. */
const leaderToMoveOf = ({ leak: { firing, actions }, refusalOf }: LeakInput): string | undefined =>
  [
    ...actions.filter(isAwaitingApproval).map(({ status }) => status?.approval),
    ...firing.map(({ evidence }) => refusalOf(evidence)),
  ]
    .map((each) => each?.leaderToMove)
    .find(Boolean);

/** Stored details are refreshed only occasionally, to limit writes to etcd. */
const isCurrent = (
  before: IncidentStatus,
  message: string,
  { firing, nowMs }: LeakState,
): boolean => {
  const [stored, present] = [before.message ?? '', message.slice(0, MAX_MESSAGE)];
  const isSameWording = withoutNumbers(stored) === withoutNumbers(present);
  if (firing.length === 0) return isSameWording;
  const seenAt = before.occurrences?.lastSeenAt ?? before.evidence?.[0]?.observedAt;
  const ageMs = nowMs - Date.parse(seenAt ?? '');
  const leftMs =
    Number(before.evidence?.[0]?.measures['ttoMedianTimeToOomMs']) || Number.POSITIVE_INFINITY;
  const numbersMs = Math.min(MAX_AGE_MS.numbers, ESTIMATE_SHARE * leftMs);
  return ageMs < Math.max(MAX_AGE_MS.wording, isSameWording && before.occurrences ? numbersMs : 0);
};

/** A CRD that drops the problems drops the levels too, and must not cause a write in each pass. */
const hasSameProblems = (before: IncidentStatus, { problems }: IncidentReport): boolean =>
  before.impactLevels === undefined || before.problems?.length === problems?.length;

/** A pod may be evicted before the first report, and then only its HealingAction has the evidence. */
const recordedBy = (record: HealingAction | undefined): Partial<IncidentReport> => {
  if (record === undefined) return {};
  const { type, summary, quantity, observedAt, measures } = record.spec.cause;
  const row = {
    quantity,
    workload: record.spec.workload.name,
    classification: 'leak',
    observedAt,
    summary,
    measures,
  };
  return { cause: { type, summary }, evidence: [row] };
};

/**
 * Computes the report on the Incident of a leak; `null` if the stored status is current enough. Cause and evidence are
 * always those of a run that leaked, so they stay when the leak ends.
 */
export const leakReport = (input: LeakInput): IncidentReport | null => {
  const { leak, problems = [] } = input;
  const before = input.incident.status;
  const { openedAt, occurrences, current, needsCodeFixSince } = leak.status;
  const standing = standingOf(input);
  const hasReturned =
    before?.state === 'Resolved' || before?.state === 'Flapping' || needsCodeFixSince !== undefined;
  const evidence = leak.firing[0]?.evidence;
  const report: IncidentReport = {
    ...standing,
    openedAt,
    occurrences,
    current,
    needsCodeFixSince,
    ...(standing.state === 'Open' && hasReturned && { state: 'Flapping' }),
    problems: problems.length > 0 ? problems : undefined,
    leaderToMove: leaderToMoveOf(input),
    expectedKill:
      standing.state === 'Resolved' ? undefined : expectedKillOf(leak, input.expectedRefusalOf),
    ...actionNames(leak.actions),
    ...(before?.evidence === undefined && recordedBy(leak.actions.at(-1))),
    ...(evidence && {
      cause: { type: evidence.detector, summary: evidence.summary.slice(0, 1024) },
      evidence: [evidenceRow(evidence)],
    }),
  };
  const isSame =
    before?.state === report.state &&
    before.reason === report.reason &&
    hasSameProblems(before, report) &&
    before.blockedUntil === report.blockedUntil &&
    (before.expectedKill === undefined) === (report.expectedKill === undefined) &&
    before.leaderToMove === report.leaderToMove &&
    before.manualStep?.command === report.manualStep?.command &&
    (report.actions === undefined || before.actions?.at(-1) === report.actions.at(-1)) &&
    (evidence === undefined || before.evidence !== undefined) &&
    // The first counts of a leak that fires go with its next details.
    !(
      (before.occurrences ?? !evidence) &&
      areCountsDue(before.occurrences, occurrences, leak.nowMs)
    ) &&
    isCurrent(before, standing.message, leak);
  return isSame ? null : report;
};
