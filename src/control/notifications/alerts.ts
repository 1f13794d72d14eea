// SPDX-License-Identifier: Apache-2.0
/**
 * Which alerts of a problem fire at a receiver that keeps alerts, such as Alertmanager. Only one that is recorded
 * as firing is ever resolved. Pure.
 */
import { ALERTS, type AlertKind, type News, type Told, type Update } from '../../api/incident.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { isEscalated } from './escalations.ts';
import { type Audience, type Episode, hasRecovered, isRequestOnly } from './problems.ts';
import type { Severity } from './routing.ts';

/** Alertmanager stores nothing, and asks its clients to repeat a resolved alert for this long. */
export const REPEAT_RESOLVED_MS = 5 * 60_000;

/** The alerts of one problem at one receiver. */
export interface Alerts {
  readonly firing: AlertKind[];
  readonly resolved: { alert: AlertKind; time: string; severity: Severity }[];
  readonly alertSeverity: Severity;
}

/** An alert is resolved only with the labels that it was opened with. Without a recorded severity, its kind gave one. */
const labelOf = (alert: AlertKind, recorded: Severity | undefined): Severity =>
  recorded ?? (alert === 'Escalated' ? 'critical' : 'warning');

/** What decides the next alerts. */
interface AlertInput {
  readonly episode: Episode;
  readonly news: News | Update;
  readonly isAsking: boolean;
  readonly audience: Audience;
  readonly severity: Severity;
  /** The message has to wake someone who already has an alert. */
  readonly isNewPage: boolean;
  /** Whether the alert fires for another problem with the same labels. The receiver sees those as one alert. */
  readonly isShared: (alert: AlertKind) => boolean;
}

/**
 * One alert lasts until the recovery. A second joins it to page again. With `errorAsCritical` it always does: only a new
 * alert makes Alertmanager notify, and in the same group it opens no second incident at the pager.
 */
const firingOf = (
  { episode, news, isAsking, audience, isNewPage }: AlertInput,
  before: readonly AlertKind[],
) => {
  const { incidents, lastSent } = episode;
  if (hasRecovered(episode, audience) || (lastSent?.recovery === 'Recovered' && !isNewPage))
    return [];
  if (incidents.every(isRequestOnly)) return isAsking ? ['Asked' as const] : [];
  const holds = { Asked: isAsking, Escalated: incidents.some(isEscalated) };
  const begins = isNewPage && before.length > 0;
  return ALERTS.filter(
    (alert) =>
      alert === 'Found' ||
      (holds[alert] &&
        (audience.errorAsCritical || before.includes(alert) || (begins && news === alert))),
  );
};

/** Computes the alerts of the next message. One whose severity changes ends, because that is a label. */
export const nextAlerts = (lastSent: Told | null, input: AlertInput): Alerts => {
  const { errorAsCritical, nowMs } = input.audience;
  const { firing: before = [], resolved = [], alertSeverity: labelBefore } = lastSent ?? {};
  const firing: AlertKind[] = input.news === 'Resolved' ? [] : firingOf(input, before);
  const alertSeverity = errorAsCritical && input.severity === 'error' ? 'critical' : input.severity;
  const ended = [
    ...resolved.filter(({ time }) => nowMs - Date.parse(time) < REPEAT_RESOLVED_MS),
    ...before.map((alert) => ({ alert, time: timeText(nowMs), severity: labelBefore })),
  ].map((each) => ({ ...each, severity: labelOf(each.alert, each.severity) }));
  const goesOn = ({ alert, severity }: Alerts['resolved'][number]) =>
    severity === alertSeverity && (firing.includes(alert) || input.isShared(alert));
  return {
    firing,
    resolved: ended.filter((each) => !goesOn(each)).slice(-ALERTS.length),
    alertSeverity,
  };
};
