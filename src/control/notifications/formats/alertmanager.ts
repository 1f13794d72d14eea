// SPDX-License-Identifier: Apache-2.0
/**
 * Alerts for Alertmanager (API v2). It identifies an alert by its labels, so these never change, and it expires an
 * alert that is not sent again. Whatever must page again is a separate alert, because changed annotations would
 * not be notified for hours. Its replicas do not share alerts, so each gets every message.
 *
 * Sources: prometheus/alertmanager, api/v2/openapi.yaml (`postableAlert`) and docs/alerts_api.md.
 */

import type { AlertKind } from '../../../api/incident.ts';
import { timeText } from '../../../base/domain/runtime/clock.ts';
import { cutToBytes, escapeText } from '../../../kubernetes/client/events/event-text.ts';
import type { Notification, NotificationFormat } from '../notification.ts';
import { linesOf, pageTitleOf } from '../text.ts';

/** A replica that has restarted, or missed a message, is up to date again after this time. */
const RENEW_MS = 60_000;
/** How long an alert lasts without renewal: the operator may be down during an upgrade. */
const LASTS_MS = 3_600_000;
/** If `endsAt` is still in the future by Alertmanager's clock, it keeps the later end that it already has. */
const CLOCK_SKEW_MS = 5_000;
/** Alertmanager has no limit, but forwards annotations to services that do. */
const MAX_LINE_BYTES = 1_024;

const NAMES: Readonly<Record<AlertKind, string>> = {
  Found: 'HomeostatProblem',
  Asked: 'HomeostatApprovalNeeded',
  Escalated: 'HomeostatPersonNeeded',
};

const line = (text: string): string => cutToBytes(escapeText(text), MAX_LINE_BYTES);

const annotationsOf = (notification: Notification, kind: AlertKind) => {
  const commands = notification.questions.flatMap(({ what, approve, reject }) => [
    `# ${line(what)}`,
    ...approve.slice(0, 1),
    ...reject.slice(0, 1),
  ]);
  return {
    summary: line(pageTitleOf({ ...notification, news: kind })),
    description: linesOf(notification)
      .map(({ text }) => line(text))
      .join('\n'),
    impact_level: notification.impactLevel,
    ...(notification.escalation && { escalation: notification.escalation }),
    ...(notification.link && { link: notification.link }),
    ...(kind === 'Asked' && commands.length > 0 && { commands: commands.join('\n') }),
  };
};

/** The format for Alertmanager and compatible services. */
export const alertmanager: NotificationFormat = {
  renewEveryMs: RENEW_MS,
  post: (notification, { url, authorization }, _, nowMs) => {
    const { alerts = [], cluster, namespace, workload, cause, foundBy, link } = notification;
    // The alert of the problem carries its request too.
    const isAsking = notification.questions.length > 0;
    return {
      url: `${url.replace(/\/+$/, '')}/api/v2/alerts`,
      authorization,
      toEveryAddress: true,
      body: alerts.map(({ kind, endedAtMs, severity }) => {
        const endMs = endedAtMs === null ? nowMs + LASTS_MS : endedAtMs - CLOCK_SKEW_MS;
        return {
          labels: {
            alertname: NAMES[kind],
            severity,
            ...(cluster === '' ? {} : { cluster }),
            namespace,
            kind: workload.kind,
            workload: workload.name,
            cause,
            found_by: foundBy,
          },
          annotations: annotationsOf(notification, isAsking ? 'Asked' : kind),
          ...(link && { generatorURL: link }),
          startsAt: timeText(Math.min(notification.startedAtMs, nowMs, endMs)),
          endsAt: timeText(endMs),
        };
      }),
    };
  },
};
