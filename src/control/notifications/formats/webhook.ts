// SPDX-License-Identifier: Apache-2.0
import { timeText } from '../../../base/domain/runtime/clock.ts';
import { sentences } from '../../incidents/text/words.ts';
import type { NotificationFormat } from '../notification.ts';
import { linesOf, titleOf } from '../text.ts';

/** Plain JSON. Receivers can group the notifications of one problem by `id`. */
export const webhook: NotificationFormat = {
  post: (notification, { url, authorization }) => {
    const { startedAtMs, endedAtMs, ...rest } = notification;
    const { summary, error, response, questions } = notification;
    return {
      url,
      authorization,
      body: {
        version: '1',
        status: notification.news === 'Resolved' ? 'resolved' : 'firing',
        ...rest,
        // Many receivers show only these two.
        summary: error ? `${summary} ${sentences(`Error: ${error}`)}` : summary,
        response: [response, ...(questions[0]?.warnings ?? []).map((each) => `${each}.`)].join(' '),
        startedAt: timeText(startedAtMs),
        ...(endedAtMs === null ? {} : { endedAt: timeText(endedAtMs) }),
        title: titleOf(notification),
        text: linesOf(notification)
          .map(({ text }) => text)
          .join('\n'),
      },
    };
  },
};
