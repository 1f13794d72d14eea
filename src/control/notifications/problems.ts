// SPDX-License-Identifier: Apache-2.0
/**
 * Decides what to notify about, as a pure function of the Incidents and of what a receiver was sent. All Incidents of
 * one policy, trigger and workload are one problem.
 *
 * ```
 *   nothing --open--> Found --all closed, and quiet--> Resolved --open again--> Found (it is back) ...
 *              \        |  \                              ^
 *               \       |   `--a request waits--> Asked --+   (once for each request)
 *                `------+-----a user is needed----> Escalated
 * ```
 *
 * While a problem lasts there are eight updates: Killed, ever more rarely, Recurring, once, Suspended, once for each
 * suspension, Decided, for a decision that no other message has reported, Worsened, once for each severity,
 * Spread, for workloads that no message has named, and Recovered and Relapsed, when the harm to users ends or returns.
 *
 * A leak recurs for as long as its cause is in the program. It is announced a second time, and then not again until
 * it is fixed or has been absent for {@link RECURRENCE_WINDOW_MS}, to avoid ten messages in one night. Anything else,
 * such as a lost quorum, is announced and resolved each time.
 */

import {
  type AlertKind,
  type Incident,
  MAX_DECISIONS,
  type News,
  NOT_WATCHED,
  REQUEST_CAUSES,
  type Told,
  type Update,
  type Violation,
} from '../../api/incident.ts';
import { certainOutcome } from '../../api/incident-outcome.ts';
import type { ImpactLevel } from '../../base/domain/diagnosis/impact-level.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { hashName } from '../../base/domain/runtime/hash-name.ts';
import { occurredAtMs } from '../incidents/occurrences.ts';
import { worthNaming } from './affected.ts';
import type { DecidedRequest, DecisionLookup } from './decisions.ts';
import { type Escalating, expectsKill, isEscalated } from './escalations.ts';
import type { PendingApproval, PendingLookup } from './pending-requests.ts';
import { isMoreSevere, type Severity } from './routing.ts';

/** Batches Incidents that open together. By then it is often known whether an approval is needed. */
const BATCH_MS = 30_000;
/** Batches approval requests in the same way. */
const BATCH_REQUESTS_MS = 5_000;
/** An approval waits this long for its result, so that one message has both. */
const RESULT_MS = 30_000;
/** A request without a fault stays unresolved for at most this long while the approved change is under way. */
const CHANGE_MS = 3_600_000;
/** A leak that recurs within this time is the same problem. */
const RECURRENCE_WINDOW_MS = 12 * 3_600_000;
/** The first kill is announced at once. Further ones wait this long after the last message, by whether their number has doubled. */
const KILLS_MS = { doubled: 3_600_000, other: 24 * 3_600_000 } as const;
/** A problem that ended longer ago is not announced, for example to a new receiver. */
const HISTORY_MS = 15 * 60_000;
/** A deleted Incident is created again within this time if its cause is still there, and so is an expired request. */
export const REPLACED_MS = 15_000;

/** After a relapse, the next recovery must last this long, so that a fault that comes and goes pages only twice. */
const AFTER_RELAPSE_MS = 10 * 60_000;

/** An Incident with a status. */
export type TrackedIncident = (Incident | Violation) &
  Pick<Escalating, 'escalations'> & {
    readonly status: NonNullable<Incident['status']>;
    /** It exists only in this process's memory. */
    readonly isDeleted?: boolean;
    readonly isPolicyDeleted?: boolean;
  };

/** Incidents that belong together, the oldest first, and their pending requests. */
export interface IncidentGroup {
  readonly id: string;
  readonly incidents: readonly [TrackedIncident, ...TrackedIncident[]];
  readonly waiting: readonly PendingApproval[];
  /** Oldest first. */
  readonly decided: readonly DecidedRequest[];
}

/** What decides which message about a problem one receiver gets now. */
export interface Audience {
  readonly nowMs: UnixMs;
  /** How long all Incidents must stay closed before a problem counts as resolved. */
  readonly quietMs: number;
  /** Whether the receiver's routing has this stage of the problem. An update counts as Found. */
  readonly hears: (stage: AlertKind) => boolean;
  readonly covers: (namespace: string) => boolean;
  readonly severityAt: (stage: AlertKind) => Severity;
  readonly impactLevel: ImpactLevel;
  /** A channel that also takes mere warnings, so a message wakes nobody. */
  readonly isOnlyRead: boolean;
  readonly errorAsCritical?: boolean | undefined;
  /** People read a channel. Alerts expire unless they are renewed. A pager keeps its alert until it is resolved. */
  readonly medium: 'channel' | 'alerts' | 'pager';
}

/** One occurrence of a problem, from its start to its resolution. */
export interface Episode {
  readonly sinceMs: UnixMs;
  /** Infinity while it lasts. */
  readonly endMs: UnixMs;
  readonly isBack: boolean;
  readonly incidents: readonly TrackedIncident[];
  /** Those of them that have superseded another. */
  readonly followers?: readonly TrackedIncident[];
  /** What the receiver was already sent about it, if anything. */
  readonly lastSent: Told | null;
  readonly decided: readonly DecidedRequest[];
  /** The `needsCodeFixSince` that the receiver knows of, from this episode or an earlier one. */
  readonly toldOfCodeFix?: string | undefined;
}

const openedMs = ({ status }: TrackedIncident): UnixMs => Date.parse(status.openedAt);

/** Returns when an Incident was resolved, or Infinity while its problem lasts. */
export const closedMs = ({ status }: TrackedIncident): UnixMs =>
  status.state === 'Resolved' && status.closedAt !== undefined
    ? Date.parse(status.closedAt)
    : Number.POSITIVE_INFINITY;

/** Whether an Incident exists only to carry a request for approval: nothing is known to be wrong. */
export const isRequestOnly = ({ spec }: TrackedIncident): boolean =>
  'detector' in spec && Object.values<string>(REQUEST_CAUSES).includes(spec.detector);

const isAboutContainer = ({ spec }: TrackedIncident): boolean =>
  'pod' in spec.subject && !('since' in spec);

const detectorOf = ({ spec }: TrackedIncident): string =>
  'policyRef' in spec ? spec.detector : '';

/** What Incidents of one problem have in common. */
const problemOf = ({ metadata, spec }: Incident | Violation): readonly string[] => {
  const foundBy =
    'invariantRef' in spec ? [spec.invariantRef.uid] : [spec.policyRef.uid, spec.trigger ?? ''];
  return [metadata.namespace, ...foundBy, spec.subject.workload.uid];
};

/** Returns the namespace of the root cause's Incident; `undefined` if this Incident is not a symptom of another. */
export const causeNamespaceOf = ({ status }: TrackedIncident): string | undefined =>
  status.foldedInto?.split('/')[0];

/** Groups Incidents into problems. */
export const problemsOf = (
  incidents: readonly (Incident | Violation)[],
  pendingOf: PendingLookup,
  decidedOf: DecisionLookup,
): readonly IncidentGroup[] => {
  const known = incidents
    .filter((each): each is TrackedIncident => each.status !== undefined)
    // The root cause is announced instead, but a receiver that was notified of the symptom also gets its resolution.
    .filter(
      (each) =>
        causeNamespaceOf(each) !== each.metadata.namespace || each.status.notices !== undefined,
    );
  const oldestFirst = known.toSorted((a, b) => openedMs(a) - openedMs(b));
  return [...Map.groupBy(oldestFirst, (each) => problemOf(each).join(' ')).values()].flatMap(
    (all) =>
      // The cause is a label of the alerts. It differs where a trigger was edited, or two kinds ask for approval.
      [...Map.groupBy(all, detectorOf)].flatMap(([detector, found], index) => {
        const [first, ...rest] = found;
        if (first === undefined) return [];
        const id = hashName('problem', [...problemOf(first), ...(index === 0 ? [] : [detector])]);
        const waiting = found.filter(({ isDeleted }) => !isDeleted).flatMap(pendingOf);
        const byUid = new Map(found.flatMap(decidedOf).map((each) => [each.uid, each]));
        const decided = [...byUid.values()].sort((a, b) => a.atMs - b.atMs).slice(-MAX_DECISIONS);
        return [{ id, incidents: [first, ...rest] as const, waiting, decided }];
      }),
  );
};

/** Returns a problem as a receiver sees it that takes only some escalations. */
export const withEscalations = (
  problem: IncidentGroup,
  { escalations }: Pick<Escalating, 'escalations'>,
): IncidentGroup => {
  if (escalations === undefined) return problem;
  const [first, ...rest] = problem.incidents;
  const marked = (each: TrackedIncident): TrackedIncident => ({ ...each, escalations });
  return { ...problem, incidents: [marked(first), ...rest.map(marked)] };
};

/** Returns the current episode of a problem, or `null` if there is none. */
export const episodeOf = (
  { incidents, decided }: IncidentGroup,
  before: Told | null,
  { nowMs, quietMs, medium }: Audience,
): Episode | null => {
  const resolvedMs = before?.news === 'Resolved' ? Date.parse(before.time) : null;
  const lastSent = resolvedMs === null ? before : null;
  const newMs = Math.max(resolvedMs ?? Number.NEGATIVE_INFINITY, nowMs - quietMs - HISTORY_MS);
  const fromMs = lastSent === null ? newMs : Date.parse(lastSent.since) - 1;
  const recent = incidents.filter((each) => closedMs(each) > fromMs);
  const unmerged = recent.filter(({ status }) => status.outcome !== 'Merged');
  const present = unmerged.length > 0 ? unmerged : recent;
  if (present.length === 0) return null;
  const beganMs = (each: TrackedIncident): UnixMs =>
    resolvedMs === null || openedMs(each) > resolvedMs || each.status.occurrences === undefined
      ? openedMs(each)
      : Math.max(resolvedMs, occurredAtMs(each));
  const sinceMs =
    lastSent === null ? Math.min(...present.map(beganMs)) : Date.parse(lastSent.since);
  const isBack =
    lastSent === null
      ? resolvedMs !== null &&
        medium !== 'pager' &&
        sinceMs - resolvedMs < RECURRENCE_WINDOW_MS &&
        present.some(isAboutContainer)
      : lastSent.isBack === true;
  const endMs = Math.max(...present.map(closedMs));
  const { needsCodeFixSince: toldOfCodeFix } = before ?? {};
  // A QuorumGroup may have several problems, of which one carried the request.
  const own = lastSent?.asked === undefined ? [] : decided.filter(({ atMs }) => atMs >= sinceMs);
  const named = new Set(recent.map(({ status }) => status.supersededBy));
  const followers = present.filter(({ metadata }) =>
    named.has(`${metadata.namespace}/${metadata.name}`),
  );
  return {
    sinceMs,
    endMs,
    isBack,
    followers,
    incidents: present,
    lastSent,
    decided: own,
    toldOfCodeFix,
  };
};

/** Counts the OOM kills and crashes of the leaking containers in an episode. */
export const killsIn = ({ incidents }: Episode): number =>
  incidents
    .filter(isAboutContainer)
    .flatMap(({ status }) => status.occurrences ?? [])
    .reduce((sum, { oomKills, crashes }) => sum + oomKills + crashes, 0);

/** Returns since when the problem of an episode is known to need a fix in the code, if it is. */
export const needsCodeFixSince = ({ incidents }: Episode): string | undefined =>
  incidents.findLast(({ status }) => status.needsCodeFixSince)?.status.needsCodeFixSince;

/** Returns since when a rollback holds deploys, if one does. */
export const suspendedSince = ({ incidents }: Episode): string | undefined =>
  incidents.findLast(({ status }) => status.suspension)?.status.suspension?.since;

const sentResultOf = ({ lastSent }: Episode, { uid }: DecidedRequest) =>
  lastSent?.decided?.find((each) => each.uid === uid)?.result;

/** Returns the decisions that the receiver does not know, or knows with another result. */
export const unsentDecisions = (episode: Episode): readonly DecidedRequest[] =>
  episode.decided.filter((each) => sentResultOf(episode, each) !== each.result);

/** Whether a decision needs a message of its own. That an applied change has helped can wait for the next message. */
const isDecisionDue = (episode: Episode, nowMs: UnixMs): boolean => {
  const isBusy = episode.decided.some(({ result }) => result === 'Pending' || result === 'Applied');
  // An escalation reports a failure too: it may follow once the Incident has seen the action end, or has said so early.
  const isLeftToEscalation = episode.incidents.some(({ status: { state, reason } }) =>
    state === 'Mitigating'
      ? reason === 'Settling' || reason === 'Undoing'
      : reason === 'Ineffective' &&
        episode.lastSent?.news === 'Escalated' &&
        episode.decided.length === 1,
  );
  return unsentDecisions(episode).some((each) => {
    const sent = sentResultOf(episode, each);
    if (sent === undefined) return each.result !== 'Pending' || nowMs - each.atMs >= RESULT_MS;
    if (each.result === 'Succeeded') return sent === 'Pending' && !isBusy;
    return (each.result === 'Failed' && !isLeftToEscalation) || each.result === 'Rejected';
  });
};

/** Returns the update that is due about a problem that goes on. */
const updateOf = (episode: Episode, nowMs: UnixMs): Update | null => {
  const { lastSent, toldOfCodeFix } = episode;
  if ((needsCodeFixSince(episode) ?? toldOfCodeFix) !== toldOfCodeFix) return 'Recurring';
  if (lastSent?.news === undefined) return null;
  if ((suspendedSince(episode) ?? lastSent.suspendedSince) !== lastSent.suspendedSince)
    return 'Suspended';
  const [kills, told] = [killsIn(episode), lastSent.kills ?? 0];
  const waitMs = kills >= 2 * told ? KILLS_MS.doubled : KILLS_MS.other;
  const isDue = told === 0 || nowMs - Date.parse(lastSent.time) >= waitMs;
  return kills > told && isDue ? 'Killed' : null;
};

/** A deleted pod has a successor, which may leak too. A deleted workload or policy has none. */
const cannotComeBack = (tracked: TrackedIncident): boolean =>
  tracked.isDeleted === true ||
  tracked.status.reason === NOT_WATCHED ||
  (tracked.status.reason === 'SubjectGone' &&
    (!isAboutContainer(tracked) || tracked.status.outcome === 'NoLongerObserved'));

/** Returns how long a problem must stay absent before it is announced as resolved. */
const settlingMs = ({ incidents, isBack }: Episode, quietMs: number): number => {
  const last = incidents.reduce((a, b) => (closedMs(b) >= closedMs(a) ? b : a));
  if (cannotComeBack(last) || last.isPolicyDeleted || isRequestOnly(last)) return REPLACED_MS;
  // A leak that nobody has fixed may reappear only hours after a new container starts.
  return isBack && last.status.outcome !== 'FixedBySomeone' ? RECURRENCE_WINDOW_MS : quietMs;
};

const isWorthNoMessage = (each: TrackedIncident): boolean =>
  each.isDeleted === true || isRequestOnly(each);

/** Returns whether the impact alone is worth a page. */
export const isUrgent = ({ severityAt }: Audience): boolean =>
  isMoreSevere(severityAt('Found'), 'warning');

/** A second fault of the same trigger and workload continues the episode, but the last message is about the first. */
const secondFaultOf = ({ followers = [], lastSent }: Episode, nowMs: UnixMs): 'Found' | null =>
  followers.some(
    (each) =>
      openedMs(each) > Date.parse(lastSent?.time ?? '') && nowMs - openedMs(each) >= BATCH_MS,
  )
    ? 'Found'
    : null;

/** A receiver that pages learns the names with its next message. */
const spreadOf = (
  { incidents, lastSent }: Episode,
  { covers, nowMs, isOnlyRead }: Audience,
): 'Spread' | null =>
  isOnlyRead &&
  lastSent !== null &&
  nowMs - Date.parse(lastSent.time) >= 2 * BATCH_MS &&
  worthNaming(incidents, covers).some((each) => !lastSent.affected?.includes(each))
    ? 'Spread'
    : null;

/** A pager keeps the title of its first event, so that waits a moment for a request that is about to be made. */
const isPreparingFix = ({ incidents, sinceMs }: Episode, nowMs: UnixMs): boolean =>
  nowMs - sinceMs < 2 * BATCH_REQUESTS_MS &&
  incidents.some(
    ({ status }) =>
      !status.platform && (status.reason === 'Detected' || status.reason === 'Planned'),
  );

/** A leak's Incident can last for weeks, and a page of days ago was about another pod. */
const isAnotherKill = ({ incidents, lastSent }: Episode, nowMs: UnixMs): boolean =>
  incidents.some(expectsKill) && nowMs - Date.parse(lastSent?.time ?? '') >= RECURRENCE_WINDOW_MS;

/** An expected kill is an escalation for the receivers that hear nothing else of the leak. A request goes first. */
const isEscalationDue = (
  { waiting }: IncidentGroup,
  episode: Episode,
  audience: Audience,
): boolean => {
  const { incidents, lastSent } = episode;
  const { hears, severityAt, nowMs } = audience;
  if (incidents.some(isEscalated)) return lastSent?.news !== 'Escalated';
  if (!incidents.some(expectsKill) || hears('Found')) return false;
  if (hears('Asked') && waiting.some(({ key }) => !lastSent?.asked?.includes(key))) return false;
  return (
    isMoreSevere(severityAt('Escalated'), lastSent?.severity ?? 'warning') ||
    isAnotherKill(episode, nowMs)
  );
};

/** Returns what is due about a problem that goes on, apart from requests and escalations. */
const progressOf = (episode: Episode, audience: Audience): 'Found' | Update | null => {
  const { nowMs, severityAt } = audience;
  const { news, severity = 'warning' } = episode.lastSent ?? {};
  if (news === undefined && isPreparingFix(episode, nowMs)) return null;
  const isWorse = isMoreSevere(severityAt('Found'), severity) || isAnotherKill(episode, nowMs);
  if (isUrgent(audience) && isWorse) return news === undefined ? 'Found' : 'Worsened';
  if (news !== undefined)
    return updateOf(episode, nowMs) ?? secondFaultOf(episode, nowMs) ?? spreadOf(episode, audience);
  if (episode.incidents.every(isWorthNoMessage) || nowMs - episode.sinceMs < BATCH_MS) return null;
  return updateOf(episode, nowMs) ?? 'Found';
};

/**
 * Returns how long after its end a problem is announced as resolved; Infinity if it is not. Routing never holds back the
 * end of what was announced.
 */
const resolvedAfterMs = (episode: Episode, { quietMs, hears, medium }: Audience): number => {
  const { incidents, lastSent, decided } = episode;
  // An alert may be open after any attempt, even one that got no response.
  if (medium === 'pager') return lastSent === null ? Infinity : REPLACED_MS;
  if (lastSent?.news === undefined && (incidents.every(isWorthNoMessage) || !hears('Found')))
    return Infinity;
  const isChanging =
    medium === 'channel' &&
    incidents.every(isRequestOnly) &&
    decided.some(({ result }) => result === 'Pending');
  return isChanging ? CHANGE_MS : settlingMs(episode, quietMs);
};

/** Infinity unless users are known to be well again. A leak returns with time, so only its resolution counts. */
const recoveredMs = (tracked: TrackedIncident): UnixMs => {
  const outcome = certainOutcome(tracked.status);
  const isOutOfSight = outcome === 'NoLongerObserved' || outcome === 'Merged';
  if (isOutOfSight || isEscalated(tracked) || isAboutContainer(tracked) || isRequestOnly(tracked))
    return Infinity;
  return Date.parse(tracked.status.harm?.recoveredAt ?? '') || closedMs(tracked);
};

/** Returns whether a receiver is to take a problem as over for users. */
export const hasRecovered = ({ incidents, lastSent }: Episode, { nowMs }: Audience): boolean => {
  const waitMs = lastSent?.recovery === 'Relapsed' ? AFTER_RELAPSE_MS : 0;
  // A fault that has taken over goes on in another Incident. That is no recovery here, and no relapse.
  const open = incidents.filter((each) => closedMs(each) === Infinity && !each.status.supersededBy);
  if (open.length === 0 && lastSent?.recovery === 'Recovered') return true;
  const last = open.length > 0 ? open : incidents.slice(-1);
  return last.every((each) => !each.status.supersededBy && nowMs - recoveredMs(each) >= waitMs);
};

/** Returns how far a problem has come. */
export const stageOf = (
  { waiting }: Pick<IncidentGroup, 'waiting'>,
  { incidents }: Episode,
): AlertKind => {
  if (incidents.some(isEscalated)) return 'Escalated';
  return waiting.length > 0 ? 'Asked' : 'Found';
};

/** Returns the message about a problem that has returned or become more severe. */
const setbackOf = (
  problem: IncidentGroup,
  episode: Episode,
  audience: Audience,
): 'Found' | Update | null => {
  const { lastSent } = episode;
  const stage = stageOf(problem, episode);
  if (lastSent?.news === undefined || !audience.hears(stage)) return null;
  if (lastSent.recovery === 'Recovered') return 'Relapsed';
  if (isMoreSevere(audience.severityAt(stage), lastSent.severity ?? 'warning')) return 'Worsened';
  // A resolve that got no response may have closed the alert.
  return audience.medium === 'pager' && lastSent.failure ? 'Found' : null;
};

/** Returns what is due about a problem that is not resolved, and has no new request or escalation. */
const sequelOf = (
  problem: IncidentGroup,
  episode: Episode,
  audience: Audience,
): 'Found' | Update | null => {
  const { lastSent, endMs } = episode;
  const { nowMs, hears, medium } = audience;
  if (hasRecovered(episode, audience)) {
    const hasHeard = medium === 'pager' ? lastSent !== null : lastSent?.news !== undefined;
    if (hasHeard && lastSent?.recovery !== 'Recovered') return 'Recovered';
    if (medium !== 'channel') return null;
  } else if (endMs > nowMs) {
    const setback = setbackOf(problem, episode, audience);
    if (setback !== null) return setback;
  }
  // At a pager it would reopen an alert that the approver has just closed.
  if (medium === 'channel' && hears('Asked') && isDecisionDue(episode, nowMs)) return 'Decided';
  return endMs > nowMs && hears('Found') ? progressOf(episode, audience) : null;
};

/** Returns the kind of update to send now, or `null` if nothing has changed. */
export const newsOf = (
  problem: IncidentGroup,
  episode: Episode,
  audience: Audience,
): News | Update | null => {
  const { lastSent, endMs } = episode;
  const { nowMs, hears, medium } = audience;
  if (isEscalationDue(problem, episode, audience) && hears('Escalated')) return 'Escalated';
  const isQuiet = medium !== 'channel' && hasRecovered(episode, audience);
  const asked = problem.waiting.filter(({ key }) => lastSent?.asked?.includes(key) !== true);
  if (asked.length > 0 && hears('Asked') && !isQuiet) {
    const newestMs = Math.max(...asked.map((each) => each.sinceMs));
    return nowMs - newestMs >= BATCH_REQUESTS_MS ? 'Asked' : null;
  }
  const leftMs = endMs > nowMs ? Infinity : endMs + resolvedAfterMs(episode, audience) - nowMs;
  // The resolution has the decisions too.
  if (leftMs <= REPLACED_MS) return leftMs <= 0 ? 'Resolved' : null;
  return sequelOf(problem, episode, audience);
};
