// SPDX-License-Identifier: Apache-2.0
/**
 * Computes the status of the Incident of a leak from the objects, the newest evidence and the last decisions. It is
 * pure and level-triggered: the same input gives the same status.
 *
 * ```
 *   Open <--> Mitigating --first verified cure--> Resolved --it leaks again--> Flapping (open again)
 *    |  `--a run proves that the leak is over------^  ^
 *    `--it recurs too soon, or a restart fails--> Escalated
 * ```
 */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../../../api/incident.ts';
import { timeText, type UnixMs } from '../../../base/domain/clock.ts';
import type { Evidence } from '../../../base/domain/evidence.ts';
import { isOnlyWatched, whyOnlyWatched } from '../../../base/domain/workload-kinds.ts';
import { withoutNumbers } from '../../../kubernetes/client/write-status.ts';
import {
  actionIdOf,
  isAwaitingApproval,
  isOpen,
  isStopgapRecord,
  phaseOf,
} from '../../../kubernetes/objects/healing-action.ts';
import { evidenceRow } from '../../incidents/evidence.ts';
import { areCountsDue, countOccurrences, openedAtMs } from '../../incidents/occurrences.ts';
import {
  actionNames,
  type IncidentReport,
  isGivenUp,
  MAX_MESSAGE,
  refused,
} from '../../incidents/status.ts';
import { type EndingInput, endingOf, type Run, type Standing } from './ending.ts';

/** A run with the last refusal to heal it. */
export interface DecidedRun extends Run {
  readonly refusal: Refusal | null;
}

/** Everything that the status is computed from. */
export interface LeakInput {
  readonly incident: Incident;
  /** One for each pod of the workload. */
  readonly runs: readonly DecidedRun[];
  /** HealingActions on the workload, for whichever Incident, oldest first. */
  readonly actions: readonly HealingAction[];
  /** Replicas that the workload should have; 0 if it is deleted or no policy watches it for leaks. */
  readonly desiredReplicas: number;
  readonly nowMs: UnixMs;
}

interface FiringRun extends DecidedRun {
  readonly evidence: Evidence;
}

/** The input, sorted and counted. */
interface Leak extends Omit<EndingInput, 'cure'> {
  /** The most urgent first. */
  readonly firing: readonly FiringRun[];
  /** The HealingActions for this leak. */
  readonly actions: readonly HealingAction[];
}

const UNSUCCESSFUL: ReadonlySet<string> = new Set(['Failed', 'Inconclusive', 'Undone']);
/** How stale the details may be when the wording has changed, and when only the numbers in it have. */
const MAX_AGE_MS = { wording: 30_000, numbers: 300_000 } as const;
/** An estimate is renewed after this share of the time that it gave. */
const ESTIMATE_SHARE = 0.1;

const isFix = (record: HealingAction): boolean => !isStopgapRecord(record);
const isLiveFix = (record: HealingAction): boolean =>
  isFix(record) && record.spec.mode !== 'DryRun';

const isAboutToAsk = (record: HealingAction): boolean =>
  record.spec.mode === 'Approve' && phaseOf(record) === 'Planned';

const timeLeftMs = ({ evidence }: FiringRun): number =>
  evidence.measures['lower80TimeToOomMs'] ?? Number.MAX_VALUE;

const resultOf = (record: HealingAction): Omit<Standing, 'state'> => {
  const { phase = 'Planned', reason = phase, message = '' } = record.status ?? {};
  if (phase !== 'Simulated') return { reason, message };
  const intended = `would ${actionIdOf(record)} ${record.spec.target.name}`;
  return { reason: 'DryRunPassed', message: message || intended };
};

/** Returns the state while a pod is being replaced, or its replacement waits for approval. */
const inProgress = ({ actions, firing }: Leak): Standing | null => {
  const open = actions.filter(
    (record) => isLiveFix(record) && isOpen(record) && !isAboutToAsk(record),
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

/** Says why the most urgent run is not being healed. */
const whileFiring = ({ pod, container, evidence, refusal }: FiringRun, leak: Leak): Standing => {
  const { workload } = evidence.subject;
  if (workload && isOnlyWatched(workload))
    return { state: 'Open', reason: 'UnsupportedOwner', message: whyOnlyWatched(workload) };
  const last = leak.actions.findLast(
    (record) =>
      isFix(record) &&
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

/** Returns the last replacement that was tried, if it has ended since the leak last occurred. */
const lastTried = ({ actions, status }: Leak): HealingAction | undefined =>
  actions.findLast(
    (record) =>
      isLiveFix(record) &&
      (phaseOf(record) === 'Succeeded' || UNSUCCESSFUL.has(phaseOf(record))) &&
      // A rollout, or the next restart, took the replacement away: its successor will show how the leak goes on.
      record.status?.reason !== 'ReplacementLost' &&
      (record.status?.finishedAt ?? '') >= (status.occurrences.lastOccurredAt ?? ''),
  );

/** Returns why a user is needed. That lasts while the leak does, unless a later restart succeeds. */
const escalation = (leak: Leak): Standing | null => {
  const { status, firing, runs } = leak;
  const tooSoon = firing.find(({ refusal }) => refusal?.reason === 'Recurrence')?.refusal;
  if (tooSoon) return { state: 'Escalated', ...refused(tooSoon) };
  const last = lastTried(leak);
  const hasSucceeded = last !== undefined && phaseOf(last) === 'Succeeded';
  const { state, reason, message = '', closedAt = '', blockedUntil } = status;
  if (isGivenUp(status) && !(hasSucceeded && (last.status?.finishedAt ?? '') > closedAt))
    return { state, reason, message, blockedUntil };
  // A failed restart whose pod is still there is tried again.
  return last === undefined ||
    hasSucceeded ||
    runs.some(({ pod }) => pod.uid === last.spec.target.uid)
    ? null
    : { state: 'Escalated', ...resultOf(last) };
};

/** Appends the result of the stopgap, which on its own neither mitigates nor resolves the Incident. */
const withStopgap = (standing: Standing, { actions, status, runs }: Leak): Standing => {
  const stopgap = actions.findLast(
    (record) => isStopgapRecord(record) && record.spec.target.uid === status.current?.pod.uid,
  );
  if (stopgap === undefined || standing.reason === 'AwaitingApproval') return standing;
  const phase = phaseOf(stopgap);
  const name = `${actionIdOf(stopgap)} ${phase}`;
  if (standing.message.includes(name)) return standing;
  const text = [name, stopgap.status?.message].filter(Boolean).join(': ');
  const run = runs.find(({ pod }) => pod.uid === stopgap.spec.target.uid);
  const isSameRun =
    String(run?.container.restartCount) === stopgap.spec.cause.measures['restartCount'];
  return phase === 'Succeeded' && isSameRun && standing.reason === 'RecoveryUnconfirmed'
    ? { state: 'Open', reason: 'TimeGained', message: `the container still leaks; ${text}` }
    : { ...standing, message: `${standing.message}; ${text}` };
};

const standingOf = (leak: Leak): Standing => {
  const [first] = leak.firing;
  const busy = inProgress(leak);
  if (busy === null && leak.desiredReplicas === 0) {
    const message = 'the workload was deleted, scaled to zero, or is no longer watched';
    return { state: 'Resolved', reason: 'SubjectGone', message };
  }
  const last = lastTried(leak);
  const isCured =
    last && phaseOf(last) === 'Succeeded' && leak.status.occurrences.removedBy === 'Homeostat';
  const standing =
    busy ??
    (first ? whileFiring(first, leak) : endingOf({ ...leak, cure: isCured ? last : undefined }));
  return withStopgap(
    standing.state === 'Resolved' ? standing : (escalation(leak) ?? standing),
    leak,
  );
};

/** The quorum controller transfers leadership for whichever pod waits for that. */
const leaderToMoveOf = ({ firing, actions }: Leak): string | undefined =>
  [
    ...actions.filter(isAwaitingApproval).map(({ status }) => status?.approval),
    ...firing.map(({ refusal }) => refusal),
  ]
    .map((each) => each?.leaderToMove)
    .find(Boolean);

/** Stored details are refreshed only occasionally, to limit writes to etcd. */
const isCurrent = (before: IncidentStatus, message: string, { firing, nowMs }: Leak): boolean => {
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

const leakOf = ({ incident, runs, actions, desiredReplicas, nowMs }: LeakInput): Leak => {
  const { detector, subject } = incident.spec;
  const before = incident.status;
  const openedMs = openedAtMs(incident);
  const staying = runs.filter(({ pod }) => !pod.deleting);
  const firing = staying
    .filter((run): run is FiringRun => run.evidence?.firing === true)
    .sort((a, b) => timeLeftMs(a) - timeLeftMs(b));
  const workloadActions = actions.filter(
    ({ status }) => !(Date.parse(status?.finishedAt ?? '') < openedMs),
  );
  const counts = countOccurrences({
    incident,
    nowMs,
    containers: runs,
    showing: firing,
    actions: workloadActions,
  });
  const { replacements, containers } = counts.occurrences;
  const hasReturned =
    replacements > 0 &&
    staying.some(
      ({ pod }) =>
        pod.createdAtMs >= openedMs - 1_000 &&
        containers?.some(({ podUid, run }) => podUid === pod.uid && run !== undefined),
    );
  return {
    firing,
    workloadActions,
    desiredReplicas,
    nowMs,
    runs: staying,
    status: {
      state: 'Open',
      openedAt: timeText(openedMs),
      ...before,
      ...counts,
      ...(hasReturned && { needsCodeFixSince: before?.needsCodeFixSince ?? timeText(nowMs) }),
    },
    actions: workloadActions.filter(
      ({ spec }) => spec.cause.type === detector && spec.target.container === subject.container,
    ),
  };
};

/**
 * Computes the report on the Incident of a leak; `null` if the stored status is current enough. Cause and evidence are
 * always those of a run that leaked, so they stay when the leak ends.
 */
export const leakReport = (input: LeakInput): IncidentReport | null => {
  const leak = leakOf(input);
  const before = input.incident.status;
  const { openedAt, occurrences, current, needsCodeFixSince } = leak.status;
  const standing = standingOf(leak);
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
    leaderToMove: leaderToMoveOf(leak),
    ...actionNames(leak.actions),
    ...(evidence && {
      cause: { type: evidence.detector, summary: evidence.summary.slice(0, 1024) },
      evidence: [evidenceRow(evidence)],
    }),
  };
  const isSame =
    before?.state === report.state &&
    before.reason === report.reason &&
    before.blockedUntil === report.blockedUntil &&
    before.leaderToMove === report.leaderToMove &&
    before.manualStep?.command === report.manualStep?.command &&
    (report.actions === undefined || before.actions?.at(-1) === report.actions.at(-1)) &&
    (evidence === undefined || before.evidence !== undefined) &&
    // The first counts of a leak that fires go with its next details.
    !(
      (before.occurrences ?? !evidence) &&
      areCountsDue(before.occurrences, occurrences, input.nowMs)
    ) &&
    isCurrent(before, standing.message, leak);
  return isSame ? null : report;
};
