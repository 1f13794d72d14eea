// SPDX-License-Identifier: Apache-2.0
/**
 * Events for PagerDuty (Events API v2). Triggers with the same dedup key belong to one alert, which stays open until a
 * resolve with that key and the same routing key. It shows all fields as plain text.
 *
 * Sources: PagerDuty/api-schema, reference/events-v2, and PagerDuty/developer-docs, docs/events-API-v2.
 */
import { timeText } from '../../../base/domain/runtime/clock.ts';
import type { Notification, NotificationFormat } from '../notification.ts';
import { linesOf, pageTitleOf, shortened } from '../text.ts';

/** The endpoint of each service region. */
export const PAGERDUTY_URLS = {
  us: 'https://events.pagerduty.com/v2/enqueue',
  eu: 'https://events.eu.pagerduty.com/v2/enqueue',
} as const;

const MAX_SUMMARY_BYTES = 1_024;
/** These keep an event far below the limit of 512 KB. */
const MAX_LINE_BYTES = 2_048;
const MAX_LINES = 48;
const MAX_QUESTIONS = 16;
/** At most 120 events in any minute. After a 429, PagerDuty asks for 30 seconds. */
const RATE = { gapMs: 600, burst: 20, pauseMs: 30_000 } as const;

/** A call or a text message has only the summary, so it has the deadline too. */
const summaryOf = (notification: Notification): string => {
  const { questions, summary, error, todo } = notification;
  const cause = `Cause: ${summary}${error ? ` Error: ${error}.` : ''}`;
  const effect = questions[0]?.effect ? ` If approved: ${questions[0].effect}` : '';
  const text = `${pageTitleOf(notification)}. ${questions.length > 0 ? `${todo} ${cause}${effect}` : `${cause} To do: ${todo}`}`;
  return shortened({ text, isQuoting: true }, MAX_SUMMARY_BYTES);
};

const triggerOf = (notification: Notification) => {
  const { cluster, namespace, workload, cause, severity, startedAtMs, questions } = notification;
  const lines = linesOf(notification);
  const links = lines.flatMap(({ link }) => (link ? { href: link.url, text: link.label } : []));
  const commands = questions
    .slice(0, MAX_QUESTIONS)
    .flatMap(({ approve, reject }) => [...approve.slice(0, 1), ...reject.slice(0, 1)]);
  return {
    event_action: 'trigger',
    payload: {
      summary: summaryOf(notification),
      source: [cluster, namespace, workload.name].filter(Boolean).join('/'),
      severity,
      timestamp: timeText(startedAtMs),
      component: workload.name,
      group: namespace,
      class: cause,
      custom_details: {
        impact_level: notification.impactLevel,
        ...(notification.escalation && { escalation: notification.escalation }),
        description: lines
          .slice(0, MAX_LINES)
          .map((line) => shortened(line, MAX_LINE_BYTES))
          .join('\n'),
        ...(commands.length > 0 && { commands: commands.join('\n') }),
      },
    },
    client: 'Homeostat',
    ...(notification.link && { client_url: notification.link }),
    ...(links.length > 0 && { links }),
  };
};

/** The format for PagerDuty. */
export const pagerduty: NotificationFormat = {
  isPager: true,
  rate: RATE,
  finalStatuses: [400],
  post: (notification, { url, routingKey }, key) => ({
    url,
    body: {
      routing_key: routingKey,
      dedup_key: key,
      ...(['Resolved', 'Recovered'].includes(notification.news)
        ? { event_action: 'resolve' }
        : triggerOf(notification)),
    },
  }),
};
