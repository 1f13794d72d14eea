// SPDX-License-Identifier: Apache-2.0
/**
 * Builds the status of the Incident of a memory leak. reporter.ts calls `leakReport`. Leaking pods are replaced one by
 * one, so the *headline* (state, reason and message) says what is being done about the most urgent. A leak can last for
 * days and its numbers change in each pass, so this file also decides whether a report is worth a write.
 */

import type { Refusal } from '../../../api/container-decision.ts';
import type { HealingAction } from '../../../api/healing-action.ts';
import type { Incident, IncidentStatus } from '../../../api/incident.ts';
import { isOnlyWatched, whyOnlyWatched } from '../../../base/domain/cluster/workload-kinds.ts';
import type { Evidence } from '../../../base/domain/evidence/evidence.ts';
import { isNearLimit, NEAR_LIMIT, needsRoom } from '../../../base/domain/evidence/room.ts';
import { withoutNumbers } from '../../../kubernetes/client/write-status.ts';
import {
  actionIdOf,
  deferralOf,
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
  hasShownLeak,
  isLiveFix,
  type LeakState,
  lastTried,
} from '../diagnose/leaks/recovery.ts';
import { afterRoom, needsHigherLimit, whileInRoom } from './room-status.ts';

/** Everything that the status is computed from. */
export interface LeakInput {
  readonly incident: Incident;
  readonly leak: LeakState;
  readonly recovery: Recovery;
  /** The problems that the leak's kills or its full memory cause now. */
  readonly problems?: IncidentStatus['problems'];
  readonly ending: () => Ending;
  /** Returns the last refusal to heal a run. */
  readonly refusalOf: (evidence: Evidence) => Refusal | null;
  readonly expectedRefusalOf: ExpectedRefusal;
  /** Returns the refusal of a rule of the policy, such as a runbook, for a run. */
  readonly ruleRefusalOf?: (evidence: Evidence) => Refusal | null;
}

type LeakHeadline = Pick<
  IncidentReport,
  'state' | 'reason' | 'outcome' | 'leaderToMove' | 'manualStep' | 'blockedUntil'
> & {
  readonly message: string;
  /** The message is that of an earlier report, with all that was appended to it. */
  readonly isStored?: true;
};

/** How stale the details may be when the wording has changed, and when only the numbers in it have. */
const MAX_AGE_MS = { wording: 30_000, numbers: 300_000 } as const;
/** A stored estimate of the time until the kill is renewed after this share of that time. */
const ESTIMATE_SHARE = 0.1;

const MAX_CAUSE_SUMMARY = 1024;

/** Returns whether an action is about to request approval. It is neither acting nor waiting for a user yet. */
const isAboutToAsk = (action: HealingAction): boolean =>
  action.spec.mode === 'Approve' && phaseOf(action) === 'Planned';

const resultOf = (action: HealingAction): Omit<LeakHeadline, 'state'> => {
  const { phase = 'Planned', reason = phase, message = '' } = action.status ?? {};
  if (phase !== 'Simulated') return { reason, message };
  const intended = `would ${actionIdOf(action)} ${action.spec.target.name}`;
  return { reason: 'DryRunPassed', message: message || intended };
};

/** Returns the headline while a pod is being replaced, or its replacement waits for approval. */
const inProgress = (
  { actions, firing }: LeakState,
  isRelevant = isLiveFix,
): LeakHeadline | null => {
  const open = actions.filter(
    (action) =>
      isRelevant(action) && isOpen(action) && !isAboutToAsk(action) && !deferralOf(action),
  );
  const acting = open.find((action) => !isAwaitingApproval(action));
  if (acting !== undefined) {
    const reason = phaseOf(acting);
    return { state: 'Mitigating', reason, message: `${acting.metadata.name} is ${reason}` };
  }
  const request = open.find(({ spec }) => spec.target.uid === firing[0]?.pod.uid) ?? open[0];
  if (request === undefined) return null;
  const { message = '', approval } = request.status ?? {};
  return {
    state: 'Open',
    reason: 'AwaitingApproval',
    message,
    blockedUntil: approval?.blockedUntil,
  };
};

/**
 * Like `inProgress`, for the action of a rule. Unless that action is settling, it is shown only while no restart is
 * refused, because the refusal matters more to the user.
 */
const ruleInProgress = ({ leak, refusalOf }: LeakInput): LeakHeadline | null =>
  inProgress(leak, (action) => {
    if (!isLeakRule(action) || action.spec.mode === 'DryRun') return false;
    if (phaseOf(action) === 'Settling') return true;
    return !leak.firing.some(({ evidence }) => refusalOf(evidence));
  });

const withRuleRefusal = (
  headline: LeakHeadline,
  { leak, ruleRefusalOf }: LeakInput,
): LeakHeadline => {
  const refusal = leak.firing.map(({ evidence }) => ruleRefusalOf?.(evidence)).find(Boolean);
  // A guard that refuses both, such as a pause, is named once.
  return refusal && refusal.reason !== headline.reason
    ? { ...headline, message: `${headline.message}; no rule runs: ${refusal.message}` }
    : headline;
};

/** Returns the last finished attempt to heal a container run. The action of a rule counts only as a dry run. */
const lastAttemptOn = (
  { pod, container }: FiringRun,
  { actions }: LeakState,
): HealingAction | undefined =>
  actions.findLast((action) => {
    if (isStopgapRecord(action) || isOpen(action)) return false;
    if (isLeakRule(action) && phaseOf(action) !== 'Simulated') return false;
    const { target, cause } = action.spec;
    return target.uid === pod.uid && Date.parse(cause.observedAt) >= (container.startedAtMs ?? 0);
  });

/** Says why the most urgent run is not being healed. */
const whileFiring = (run: FiringRun, { leak, refusalOf }: LeakInput): LeakHeadline => {
  const { evidence } = run;
  const refusal = refusalOf(evidence);
  const { workload } = evidence.subject;
  if (workload && isOnlyWatched(workload))
    return { state: 'Open', reason: 'UnsupportedOwner', message: whyOnlyWatched(workload) };
  const last = lastAttemptOn(run, leak);
  const result = last && resultOf(last);
  // After a dry run the cooldown refuses the next one, but the result of the dry run is more useful to show.
  const isAfterDryRun = result?.reason === 'DryRunPassed' && refusal?.reason === 'Cooldown';
  if (refusal !== null && !isAfterDryRun) return { state: 'Open', ...refused(refusal) };
  return { state: 'Open', ...(result ?? { reason: 'Detected', message: evidence.summary }) };
};

/**
 * Returns why a user is needed, or `null` if none is. There are three cases: restarts are refused because the leak
 * keeps returning, an earlier escalation stays because no restart has succeeded since, or the last restart did not
 * succeed and its pod is gone.
 */
const escalation = ({ leak, refusalOf }: LeakInput): LeakHeadline | null => {
  const { status, firing, runs } = leak;
  const recurrenceRefusal = firing
    .map(({ evidence }) => refusalOf(evidence))
    .find((each) => each?.reason === 'Recurrence');
  if (recurrenceRefusal) return { state: 'Escalated', ...refused(recurrenceRefusal) };
  const last = lastTried(leak);
  const hasSucceeded = last !== undefined && phaseOf(last) === 'Succeeded';
  const { state, reason, message = '', closedAt = '', blockedUntil } = status;
  const hasSucceededSince = hasSucceeded && (last.status?.finishedAt ?? '') > closedAt;
  if (isGivenUp(status) && !hasSucceededSince)
    return { state, reason, message, blockedUntil, isStored: true };

  if (last === undefined || hasSucceeded) return null;
  // A failed restart whose pod is still there is tried again.
  const isPodStillThere = runs.some(({ pod }) => pod.uid === last.spec.target.uid);
  return isPodStillThere ? null : { state: 'Escalated', ...resultOf(last) };
};

/** Appends the result of an action that only gains time. On its own, that neither mitigates nor resolves the Incident. */
const withStopgap = (
  { isStored, ...headline }: LeakHeadline,
  { actions, status }: LeakState,
): LeakHeadline => {
  const stopgap = actions.findLast(
    (action) => isStopgapRecord(action) && action.spec.target.uid === status.current?.pod.uid,
  );
  // A stored message already ends with the stopgap's result, and an approval request is shown unchanged.
  if (stopgap === undefined || isStored || headline.reason === 'AwaitingApproval') return headline;
  const name = `${actionIdOf(stopgap)} ${deferralOf(stopgap) ? 'Deferred' : phaseOf(stopgap)}`;
  const text = [name, stopgap.status?.message].filter(Boolean).join(': ');
  return { ...headline, message: `${headline.message}; ${text}` };
};

/** Returns the headline while no run fires, and room decides how the Incident goes on. */
const inRoomHeadline = (leak: LeakState): LeakHeadline | undefined => {
  if (leak.firing.length > 0 || leak.desiredReplicas === 0) return undefined;
  const isOver = leak.nearLimit.length === 0 && needsHigherLimit(leak);
  return whileInRoom(leak) ?? (isOver ? afterRoom(leak) : undefined);
};

/**
 * Chooses the headline, in this order: resolved (unless an action is in progress), escalated, in progress, or
 * waiting.
 */
const headlineOf = (input: LeakInput): LeakHeadline => {
  const { leak, recovery, ending } = input;
  const [mostUrgent] = leak.firing;
  const busy = inProgress(leak) ?? ruleInProgress(input);
  // The next pod of a leak may be a cache after all, or the next to be restarted.
  const inRoom = busy ? undefined : inRoomHeadline(leak);
  if (inRoom && !escalation(input)) return inRoom;
  const resolution = busy === null ? resolutionOf(recovery, ending) : undefined;
  if (resolution !== undefined) return withStopgap(resolution, leak);
  const reason = recovery.state === 'Unknown' ? 'NoData' : 'RecoveryUnconfirmed';
  const idle: LeakHeadline = mostUrgent
    ? withRuleRefusal(whileFiring(mostUrgent, input), input)
    : { state: 'Open', reason, message: recovery.message };
  return withStopgap(escalation(input) ?? busy ?? idle, leak);
};

/**
 * Returns whether nothing shows a leak yet. A trend that looks like one does not count while room is on its way, since
 * a cache looks the same.
 */
const isOnlyNearLimit = ({ leak, refusalOf }: LeakInput): boolean => {
  const { status, firing, nearLimit, actions } = leak;
  const hasNeared =
    status.evidence !== undefined ||
    firing.length + nearLimit.length > 0 ||
    actions.some(isStopgapRecord);
  const awaitsRoom = (run: FiringRun): boolean =>
    needsRoom(run.evidence) && !refusalOf(run.evidence) && !lastAttemptOn(run, leak);
  const isFixing = actions.some((each) => !isStopgapRecord(each) && isOpen(each));
  return hasNeared && !hasShownLeak(status) && !isFixing && firing.every(awaitsRoom);
};

/** Chooses the headline while no leak is known. */
const nearLimitHeadline = ({ leak, recovery, ending, refusalOf }: LeakInput): LeakHeadline => {
  const busy = inProgress(leak, (each) => isStopgapRecord(each) && each.spec.mode !== 'DryRun');
  const gone = leak.desiredReplicas === 0 ? resolutionOf(recovery, ending) : undefined;
  const resizeOf = ({ pod }: FiringRun) =>
    leak.actions.findLast((each) => isStopgapRecord(each) && each.spec.target.uid === pod.uid);
  // The evidence of a run is a round behind its resize.
  const waiting = [...leak.firing, ...leak.nearLimit].find(
    ({ evidence, container }) => evidence.measures['limitBytes'] === container.memoryLimitBytes,
  );
  if (busy || gone || !waiting) return busy ?? gone ?? whileInRoom(leak) ?? afterRoom(leak);
  const [refusal, last] = [refusalOf(waiting.evidence), resizeOf(waiting)];
  if (refusal !== null) return { state: 'Open', ...refused(refusal) };
  if (last && (!isOpen(last) || deferralOf(last))) return { state: 'Open', ...resultOf(last) };
  return { state: 'Open', reason: 'Detected', message: asNearLimit(waiting.evidence).summary };
};

const asNearLimit = (evidence: Evidence): Evidence =>
  isNearLimit(evidence)
    ? evidence
    : {
        ...evidence,
        classification: NEAR_LIMIT,
        summary: `${evidence.subject.container}: memory rises towards its limit`,
      };

/** Memory that has leveled off was no leak, whatever the Incident has said before. */
const evidenceFor = (leak: LeakState, isNear: boolean, { reason, message }: LeakHeadline) => {
  const level = leak.runs.find(({ evidence }) => evidence?.measures['leveledBytes'])?.evidence;
  if (level && reason === 'LeveledOff') return { ...asNearLimit(level), summary: message };
  const urgent = (leak.firing[0] ?? (isNear ? leak.nearLimit[0] : undefined))?.evidence;
  return urgent && isNear ? asNearLimit(urgent) : urgent;
};

/**
 * Names the group leader whose restart waits for a leader transfer. The quorum controller reads this, and does the
 * transfer.
 */
const leaderToMoveOf = ({ leak: { firing, actions }, refusalOf }: LeakInput): string | undefined =>
  [
    ...actions.filter(isAwaitingApproval).map(({ status }) => status?.approval),
    ...firing.map(({ evidence }) => refusalOf(evidence)),
  ]
    .map((each) => each?.leaderToMove)
    .find(Boolean);

/** Returns whether the stored message and evidence are recent enough. They are refreshed rarely, to limit writes to etcd. */
const areDetailsCurrent = (
  before: IncidentStatus,
  message: string,
  { firing, nowMs }: LeakState,
): boolean => {
  const isSameWording =
    withoutNumbers(before.message ?? '') === withoutNumbers(message.slice(0, MAX_MESSAGE));
  // Without a firing run there is no new evidence, so only a new wording is worth a write.
  if (firing.length === 0) return isSameWording;
  const [row] = before.evidence ?? [];
  const ageMs = nowMs - Date.parse(before.occurrences?.lastSeenAt ?? row?.observedAt ?? '');
  if (ageMs < MAX_AGE_MS.wording) return true;
  // From here on the details are old enough for a new wording. New numbers wait longer, but less so near the kill.
  if (!isSameWording || !before.occurrences) return false;
  const leftMs = Number(row?.measures['ttoMedianTimeToOomMs']) || Infinity;
  return ageMs < Math.min(MAX_AGE_MS.numbers, ESTIMATE_SHARE * leftMs);
};

/** Returns whether a field has changed that a user or another controller acts on. */
const hasKeyFieldChanged = (before: IncidentStatus, report: IncidentReport): boolean =>
  before.state !== report.state ||
  before.reason !== report.reason ||
  isNearLimit(before.evidence?.[0]) !== isNearLimit((report.evidence ?? before.evidence)?.[0]) ||
  before.problems?.length !== report.problems?.length ||
  before.blockedUntil !== report.blockedUntil ||
  (before.expectedKill === undefined) !== (report.expectedKill === undefined) ||
  before.leaderToMove !== report.leaderToMove ||
  before.manualStep?.command !== report.manualStep?.command;

const isWorthWriting = (
  before: IncidentStatus | undefined,
  report: IncidentReport,
  message: string,
  leak: LeakState,
): boolean => {
  if (before === undefined || hasKeyFieldChanged(before, report)) return true;
  const hasNewAction =
    report.actions !== undefined && before.actions?.at(-1) !== report.actions.at(-1);
  const isFiring = leak.firing.length > 0;
  const hasFirstEvidence = isFiring && before.evidence === undefined;
  if (hasNewAction || hasFirstEvidence) return true;
  // The first counts of a leak that fires can wait for the next refresh of the details.
  const canCountsWait = isFiring && before.occurrences === undefined;
  if (!canCountsWait && areCountsDue(before.occurrences, leak.status.occurrences, leak.nowMs))
    return true;
  return !areDetailsCurrent(before, message, leak);
};

const causeTypeOf = (evidence: Pick<Evidence, 'classification'>, detector: string): string =>
  isNearLimit(evidence) ? 'NearLimit' : detector;

/** A pod may be evicted before the first report, and then only its HealingAction has the evidence. */
const evidenceFromAction = (action: HealingAction | undefined): Partial<IncidentReport> => {
  if (action === undefined) return {};
  const { type, summary, quantity, observedAt, measures } = action.spec.cause;
  const row = {
    quantity,
    workload: action.spec.workload.name,
    classification: isStopgapRecord(action) ? NEAR_LIMIT : 'leak',
    observedAt,
    summary,
    measures,
  };
  return { cause: { type: causeTypeOf(row, type), summary }, evidence: [row] };
};

/**
 * Computes the report on the Incident of a leak; `null` if the stored status is current enough. Cause and evidence are
 * those of a run that leaked or leveled off, so they stay when the leak ends.
 */
export const leakReport = (input: LeakInput): IncidentReport | null => {
  const { leak, problems = [] } = input;
  const before = input.incident.status;
  const { openedAt, occurrences, current, needsCodeFixSince } = leak.status;
  const isNear = isOnlyNearLimit(input);
  const headline = isNear ? nearLimitHeadline(input) : headlineOf(input);
  const hasReturned =
    before?.state === 'Resolved' || before?.state === 'Flapping' || needsCodeFixSince !== undefined;
  const evidence = evidenceFor(leak, isNear, headline);
  const isRowMissing =
    before?.evidence === undefined || (!isNear && isNearLimit(before.evidence[0]));
  const report: IncidentReport = {
    ...headline,
    openedAt,
    occurrences,
    current,
    needsCodeFixSince,
    ...(headline.state === 'Open' && hasReturned && { state: 'Flapping' }),
    problems: problems.length > 0 ? problems : undefined,
    leaderToMove: leaderToMoveOf(input),
    expectedKill:
      headline.state === 'Resolved' || isNear
        ? undefined
        : expectedKillOf(leak, input.expectedRefusalOf),
    ...actionNames(leak.actions),
    ...(isRowMissing && evidenceFromAction(leak.actions.at(-1))),
    ...(evidence && {
      cause: {
        type: causeTypeOf(evidence, evidence.detector),
        summary: evidence.summary.slice(0, MAX_CAUSE_SUMMARY),
      },
      evidence: [evidenceRow(evidence)],
    }),
  };
  return isWorthWriting(before, report, headline.message, leak) ? report : null;
};
