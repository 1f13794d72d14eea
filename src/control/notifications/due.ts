// SPDX-License-Identifier: Apache-2.0
/** Decides which message about a problem is due for a receiver, and what is recorded afterwards. Pure. */

import {
  type AlertKind,
  MAX_AFFECTED,
  NEWS,
  type News,
  type Told,
  type Update,
} from '../../api/incident.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { isSameStatus } from '../../kubernetes/client/write-status.ts';
import { affectedIn } from './affected.ts';
import { type Alerts, nextAlerts } from './alerts.ts';
import { expectsKill, isEscalated } from './escalations.ts';
import {
  type Audience,
  type Episode,
  episodeOf,
  hasRecovered,
  type IncidentGroup,
  killsIn,
  needsCodeFixSince,
  newsOf,
  stageOf,
  suspendedSince,
} from './problems.ts';
import { isMoreSevere, type Severity } from './routing.ts';

/** A message that cannot be delivered for this long is dropped. */
const GIVE_UP_MS = 24 * 3_600_000;

/** Someone who was paged is still looking at the alert for this long. */
const ONE_PAGE_MS = 10 * 60_000;

/** Something to send to one receiver. */
export interface DueMessage {
  readonly problem: IncidentGroup;
  readonly episode: Episode;
  readonly news: News | Update;
  readonly audience: Audience;
  /** Only for a receiver that keeps alerts. */
  readonly alerts?: Alerts;
  /** The receiver already has this content, so nothing is recorded. */
  readonly isRenewal: boolean;
}

/** Returns the message for a receiver that gets each update once; `null` if none is due. */
export const dueMessage = (
  problem: IncidentGroup,
  lastSent: Told | null,
  audience: Audience,
): DueMessage | null => {
  const episode = episodeOf(problem, lastSent, audience);
  const news = episode && newsOf(problem, episode, audience);
  return episode === null || news === null
    ? null
    : { problem, episode, news, audience, isRenewal: false };
};

/** Further input for the alerts of a problem. */
export interface AlertContext {
  /** An approval request was pending a moment ago. An expired request is soon followed by the next. */
  readonly wasAsking: boolean;
  readonly isShared: (alert: AlertKind) => boolean;
}

/** Rebuilds a resolved episode, so that its resolution can be repeated. */
const endedEpisode = ({ incidents }: IncidentGroup, lastSent: Told): Episode => ({
  incidents,
  lastSent,
  decided: [],
  isBack: lastSent.isBack === true,
  sinceMs: Date.parse(lastSent.since),
  endMs: Date.parse(lastSent.time),
});

/** Returns the message, possibly only a renewal, for a receiver that keeps alerts; `null` if it has none. */
export const dueAlerts = (
  problem: IncidentGroup,
  lastSent: Told | null,
  audience: Audience,
  { wasAsking, isShared }: AlertContext,
): DueMessage | null => {
  const fresh = dueMessage(problem, lastSent, audience);
  const news = fresh?.news ?? lastSent?.news;
  if (news === undefined) return null;
  const episode =
    fresh?.episode ??
    (lastSent?.news === 'Resolved'
      ? endedEpisode(problem, lastSent)
      : episodeOf(problem, lastSent, audience));
  if (episode === null) return null;
  const { firing = [], alertSeverity } = lastSent ?? {};
  const isAsking = problem.waiting.length > 0 || (wasAsking && firing.includes('Asked'));
  const severity = severityIn({ problem, episode, news, audience });
  const isNewPage = fresh !== null && (opensAlert(fresh) || pagesAgain(fresh));
  const alerts = nextAlerts(lastSent, {
    episode,
    news,
    isAsking,
    audience,
    isShared,
    severity,
    isNewPage,
  });
  const isRenewal =
    fresh === null &&
    isSameStatus(alerts.firing, firing) &&
    (firing.length === 0 || alerts.alertSeverity === alertSeverity);
  return isRenewal && isEmpty(alerts)
    ? null
    : { problem, episode, news, audience, alerts, isRenewal };
};

/** Returns whether there is nothing to send. An alert that ended before it fired is only recorded. */
export const isEmpty = ({ firing, resolved }: Alerts): boolean =>
  firing.length + resolved.length === 0;

/** Whether a message has failed for so long that it is not tried again. */
export const isPastDeadline = ({ episode, isRenewal }: DueMessage, nowMs: UnixMs): boolean =>
  !isRenewal && nowMs - Date.parse(episode.lastSent?.failure?.since ?? '') >= GIVE_UP_MS;

/** The result of sending a message. */
export type SendOutcome =
  | { readonly kind: 'taken'; readonly thread: string }
  | {
      readonly kind: 'failed';
      readonly message: string;
      /** It counts as sent. */
      readonly isDropped: boolean;
    };

/** It is recorded by its severity alone, so that an escalation of the Incident is still announced. */
const warnsOfKill = ({ news, episode }: Pick<DueMessage, 'news' | 'episode'>): boolean =>
  news === 'Escalated' &&
  !episode.incidents.some(isEscalated) &&
  episode.incidents.some(expectsKill);

/** An update leaves the problem at its stage, and an approval request alone does not end an escalation. */
const recordedNews = ({ news, episode }: DueMessage): News => {
  const before = episode.lastSent?.news;
  if (warnsOfKill({ news, episode })) return before ?? 'Found';
  const stage = NEWS.find((each) => each === news) ?? before ?? 'Found';
  return stage === 'Asked' && before === 'Escalated' && episode.incidents.some(isEscalated)
    ? before
    : stage;
};

const stateBefore = (
  { lastSent, sinceMs, isBack, toldOfCodeFix }: Episode,
  nowMs: UnixMs,
): Told => ({
  time: timeText(nowMs),
  since: timeText(sinceMs),
  ...(isBack ? { isBack } : {}),
  ...(toldOfCodeFix && { needsCodeFixSince: toldOfCodeFix }),
  ...lastSent,
});

/**
 * Returns the current severity of the problem, not of this message. It does not fall while its alert is open, so that an
 * impact that comes and goes pages once.
 */
export const severityIn = ({
  problem,
  episode,
  news,
  audience,
}: Omit<DueMessage, 'isRenewal'>): Severity => {
  const stage = stageOf(news === 'Resolved' ? { waiting: [] } : problem, episode);
  const now = audience.severityAt(warnsOfKill({ news, episode }) ? 'Escalated' : stage);
  const { severity: highest = now } = episode.lastSent ?? {};
  const isRelapse = episode.lastSent?.recovery === 'Recovered' && !hasRecovered(episode, audience);
  return !isRelapse && isMoreSevere(highest, now) ? highest : now;
};

/** Returns whether a message asks something new of the on-call. */
export const isCall = ({ news }: DueMessage): boolean =>
  news === 'Asked' || news === 'Escalated' || news === 'Worsened' || news === 'Relapsed';

const opensAlert = ({ episode: { lastSent } }: DueMessage): boolean =>
  lastSent?.news === undefined || lastSent.recovery === 'Recovered';

/** Returns whether a message must wake someone who has acknowledged the alert. */
const pagesAgain = (message: DueMessage): boolean => {
  const { episode, audience, news } = message;
  if (!isCall(message)) return false;
  const { pagedAt = '', severity = 'warning' } = episode.lastSent ?? {};
  const pagedMs = Date.parse(pagedAt) || 0;
  // A warning has woken nobody, and an approver has gone back to bed.
  const wasAsleep = severity === 'warning' && isMoreSevere(severityIn(message), severity);
  const hasLeft = news !== 'Worsened' && episode.decided.some(({ atMs }) => atMs >= pagedMs);
  return wasAsleep || hasLeft || audience.nowMs - pagedMs >= ONE_PAGE_MS;
};

/**
 * Computes the state to record before a message opens an alert at a pager; `null` if it has its key. The first key is
 * that of the Incident. A trigger with the key of an acknowledged alert wakes nobody, so a call gets the next number.
 */
export const stateWithKey = (message: DueMessage, nowMs: UnixMs): Told | null => {
  const { episode } = message;
  const { incidents } = episode;
  const before = stateBefore(episode, nowMs);
  const { thread, replacedThread } = before;
  if (thread === undefined) {
    const open = incidents.find(({ status }) => status.state !== 'Resolved') ?? incidents.at(-1);
    return { ...before, thread: `homeostat-${open?.metadata.uid}` };
  }
  if (opensAlert(message) || replacedThread !== undefined || !pagesAgain(message)) return null;
  const [first, count = 1] = thread.split('.');
  return { ...before, thread: `${first}.${Number(count) + 1}`, replacedThread: thread };
};

const recordedAffected = ({ episode: { incidents, lastSent }, audience }: DueMessage): string[] =>
  [...new Set([...affectedIn(incidents, audience.covers), ...(lastSent?.affected ?? [])])].slice(
    0,
    MAX_AFFECTED,
  );

const recordedPage = (message: DueMessage, now: string): Pick<Told, 'pagedAt' | 'recovery'> => {
  const { episode, audience } = message;
  if (hasRecovered(episode, audience)) return { recovery: 'Recovered' };
  return {
    ...((opensAlert(message) || pagesAgain(message)) && { pagedAt: now }),
    ...(episode.lastSent?.recovery && { recovery: 'Relapsed' }),
  };
};

/** Computes the state to record after a message. */
export const stateAfter = (message: DueMessage, outcome: SendOutcome, nowMs: UnixMs): Told => {
  const { problem, episode, news, alerts } = message;
  const { lastSent } = episode;
  const now = timeText(nowMs);
  const before = stateBefore(episode, nowMs);
  const failure =
    outcome.kind === 'taken'
      ? undefined
      : { since: lastSent?.failure?.since ?? now, message: outcome.message };
  if (outcome.kind === 'failed' && !outcome.isDropped) return { ...before, failure };
  const { failure: _, replacedThread: __, alertSeverity: ___, recovery: ____, ...rest } = before;
  const thread = lastSent?.thread ?? (outcome.kind === 'taken' ? outcome.thread : '');
  const kills = killsIn(episode);
  const suspended = suspendedSince(episode);
  const asked = problem.waiting.map(({ key }) => key).slice(-16);
  const decided = episode.decided.map(({ uid, result }) => ({ uid, result }));
  return {
    ...rest,
    time: now,
    news: recordedNews(message),
    ...(kills > 0 && { kills }),
    ...(news === 'Recurring' && { needsCodeFixSince: needsCodeFixSince(episode) ?? now }),
    ...(suspended && { suspendedSince: suspended }),
    affected: recordedAffected(message),
    severity: severityIn(message),
    ...recordedPage(message, now),
    ...alerts,
    ...(asked.length === 0 ? {} : { asked }),
    ...(decided.length > 0 && { decided }),
    ...(thread === '' ? {} : { thread }),
    ...(failure && { failure: { ...failure, message: `given up: ${failure.message}` } }),
  };
};
