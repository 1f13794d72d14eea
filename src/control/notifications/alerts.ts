// SPDX-License-Identifier: Apache-2.0
/**
 * Which alerts of a problem fire at a receiver that keeps alerts, such as Alertmanager. Each follows its own condition,
 * so none is resolved because another begins. Only one that is recorded as firing is ever resolved. Pure.
 */
import { ALERTS, type AlertKind, type News, type Told, type Update } from '../../api/incident.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { timeText } from '../../base/domain/runtime/clock.ts';
import { expectsKill, isEscalated } from './escalations.ts';
import {
  type Audience,
  type Episode,
  hasRecovered,
  isRequestOnly,
  isUrgent,
  RECURRENCE_WINDOW_MS,
} from './problems.ts';
import type { Severity } from './routing.ts';

/** Alertmanager stores nothing, and asks its clients to repeat a resolved alert for this long. */
export const REPEAT_RESOLVED_MS = 5 * 60_000;
/** The previous release renewed an escalation for `RECURRENCE_WINDOW_MS`, and it expired an hour later. */
const PREVIOUS_ESCALATION_MS = RECURRENCE_WINDOW_MS + 3_600_000;
/** The previous release replaced an escalation with a request until the next renewal. This allows for an upgrade. */
const PREVIOUS_REQUEST_MS = 10 * 60_000;

/** The alerts of one problem at one receiver. */
export type Alerts = { readonly [Field in 'firing' | 'resolved']: NonNullable<Told[Field]> } & Pick<
  Told,
  'alertSeverity'
>;

/** The label of each alert without `onePage`. */
export const ALERT_SEVERITIES = {
  Found: 'warning',
  Asked: 'warning',
  Escalated: 'critical',
} as const;

/** Reads the recorded alerts. The previous release recorded only the last update, and had that one alert firing. */
export const alertsOf = (lastSent: Told | null, nowMs: UnixMs): Alerts => {
  const resolved = (lastSent?.resolved ?? []).filter(
    ({ time }) => nowMs - Date.parse(time) < REPEAT_RESOLVED_MS,
  );
  if (lastSent?.firing !== undefined)
    return { firing: lastSent.firing, resolved, alertSeverity: lastSent.alertSeverity };
  if (lastSent?.news === undefined || lastSent.news === 'Resolved') return { firing: [], resolved };
  if (lastSent.news !== 'Escalated') return { firing: [lastSent.news], resolved };
  if (nowMs - Date.parse(lastSent.time) > PREVIOUS_ESCALATION_MS) return { firing: [], resolved };
  const isAsking =
    lastSent.asked !== undefined && nowMs - Date.parse(lastSent.time) < PREVIOUS_REQUEST_MS;
  return { firing: isAsking ? ['Asked', 'Escalated'] : ['Escalated'], resolved };
};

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
const firingOnce = (
  before: Alerts,
  { episode, news, isAsking, audience, isNewPage }: AlertInput,
) => {
  const { incidents, lastSent } = episode;
  if (hasRecovered(episode, audience) || (lastSent?.recovery === 'Recovered' && !isNewPage))
    return [];
  if (incidents.every(isRequestOnly)) return isAsking ? ['Asked' as const] : [];
  const holds = { Asked: isAsking, Escalated: incidents.some(isEscalated) };
  const begins = isNewPage && before.firing.length > 0;
  return ALERTS.filter(
    (alert) =>
      alert === 'Found' ||
      (holds[alert] &&
        (audience.errorAsCritical || before.firing.includes(alert) || (begins && news === alert))),
  );
};

const firingByStage = (
  before: Alerts,
  { episode: { incidents }, isAsking, audience }: AlertInput,
) => {
  const { hears, impactLevel, followsImpact } = audience;
  const holds: Record<AlertKind, boolean> = {
    Found: !incidents.every(isRequestOnly),
    Asked: isAsking,
    // The severity of an alert is a label, and cannot rise.
    Escalated: incidents.some(isEscalated) || incidents.some(expectsKill) || isUrgent(audience),
  };
  // A lack of data is no recovery.
  const stays = (alert: AlertKind): boolean =>
    followsImpact &&
    impactLevel === 'Unknown' &&
    alert !== 'Asked' &&
    before.firing.includes(alert);
  return ALERTS.filter((alert) => (holds[alert] && hears(alert)) || stays(alert));
};

/** Computes the alerts of the next message. One whose severity changes ends, because that is a label. */
export const nextAlerts = (before: Alerts, input: AlertInput): Alerts => {
  const { onePage, errorAsCritical, nowMs } = input.audience;
  const firing: AlertKind[] =
    input.news === 'Resolved' ? [] : (onePage ? firingOnce : firingByStage)(before, input);
  const label = errorAsCritical && input.severity === 'error' ? 'critical' : input.severity;
  const alertSeverity = onePage ? label : undefined;
  const ended = before.firing.map((alert) => ({
    alert,
    time: timeText(nowMs),
    ...(before.alertSeverity && { severity: before.alertSeverity }),
  }));
  const goesOn = ({ alert, severity = ALERT_SEVERITIES[alert] }: Alerts['resolved'][number]) =>
    severity === (alertSeverity ?? ALERT_SEVERITIES[alert]) &&
    (firing.includes(alert) || input.isShared(alert));
  return {
    firing,
    resolved: [...before.resolved, ...ended].filter((each) => !goesOn(each)).slice(-ALERTS.length),
    ...(alertSeverity && { alertSeverity }),
  };
};
