// SPDX-License-Identifier: Apache-2.0
/**
 * Which alerts of a problem fire at a receiver that keeps alerts, such as Alertmanager. Each follows its own condition,
 * so none is resolved because another begins. Only one that is recorded as firing is ever resolved. Pure.
 */
import { ALERTS, type AlertKind, type News, type Told, type Update } from '../../api/incident.ts';
import type { UnixMs } from '../../base/domain/clock.ts';
import { timeText } from '../../base/domain/clock.ts';
import {
  type Audience,
  type Episode,
  isEscalated,
  isRequestOnly,
  isUrgent,
  RECURRENCE_WINDOW_MS,
} from './problems.ts';

/** Alertmanager stores nothing, and asks its clients to repeat a resolved alert for this long. */
export const REPEAT_RESOLVED_MS = 5 * 60_000;
/** The previous release renewed an escalation for `RECURRENCE_WINDOW_MS`, and it expired an hour later. */
const PREVIOUS_ESCALATION_MS = RECURRENCE_WINDOW_MS + 3_600_000;
/** The previous release replaced an escalation with a request until the next renewal. This allows for an upgrade. */
const PREVIOUS_REQUEST_MS = 10 * 60_000;

/** The alerts of one problem at one receiver. */
export type Alerts = { readonly [Field in 'firing' | 'resolved']: NonNullable<Told[Field]> };

/** Reads the recorded alerts. The previous release recorded only the last update, and had that one alert firing. */
export const alertsOf = (lastSent: Told | null, nowMs: UnixMs): Alerts => {
  const resolved = (lastSent?.resolved ?? []).filter(
    ({ time }) => nowMs - Date.parse(time) < REPEAT_RESOLVED_MS,
  );
  if (lastSent?.firing !== undefined) return { firing: lastSent.firing, resolved };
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
  /** Whether the alert fires for another problem with the same labels. The receiver sees those as one alert. */
  readonly isShared: (alert: AlertKind) => boolean;
}

/** Computes the alerts of the next message. */
export const nextAlerts = (
  before: Alerts,
  { episode: { incidents }, news, isAsking, audience, isShared }: AlertInput,
): Alerts => {
  const { hears, impactLevel, followsImpact, nowMs } = audience;
  const holds: Record<AlertKind, boolean> = {
    Found: !incidents.every(isRequestOnly),
    Asked: isAsking,
    // The severity of an alert is a label, and cannot rise.
    Escalated: incidents.some(isEscalated) || isUrgent(audience),
  };
  // A lack of data is no recovery.
  const stays = (alert: AlertKind): boolean =>
    followsImpact &&
    impactLevel === 'Unknown' &&
    alert !== 'Asked' &&
    before.firing.includes(alert);
  const firing = ALERTS.filter(
    (alert) => news !== 'Resolved' && ((holds[alert] && hears(alert)) || stays(alert)),
  );
  const ended = before.firing.map((alert) => ({ alert, time: timeText(nowMs) }));
  return {
    firing,
    resolved: [...before.resolved, ...ended].filter(
      ({ alert }) => !firing.includes(alert) && !isShared(alert),
    ),
  };
};
