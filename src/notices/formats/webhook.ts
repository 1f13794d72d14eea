// SPDX-License-Identifier: Apache-2.0
import type { NotificationFormat } from '../notification.ts';
import { linesOf, titleOf } from '../text.ts';

const timeOf = (ms: number): string => new Date(ms).toISOString();

/** Plain JSON. Receivers can group the notifications of one problem by `id`. */
export const webhook: NotificationFormat = {
  post: (notification, { url, authorization }) => {
    const { startedAtMs, endedAtMs, ...rest } = notification;
    return {
      url,
      authorization,
      body: {
        version: '1',
        status: notification.news === 'Resolved' ? 'resolved' : 'firing',
        ...rest,
        startedAt: timeOf(startedAtMs),
        ...(endedAtMs === null ? {} : { endedAt: timeOf(endedAtMs) }),
        title: titleOf(notification),
        text: linesOf(notification)
          .map(({ text }) => text)
          .join('\n'),
      },
    };
  },
};
