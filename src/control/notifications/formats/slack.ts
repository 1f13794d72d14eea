// SPDX-License-Identifier: Apache-2.0
/**
 * Messages for Slack and compatible services such as Mattermost. An incoming webhook only accepts text.
 * `chat.postMessage` also returns the id of the message, so that later updates can go into its thread.
 */

import { parseJson } from '../../../base/domain/runtime/json.ts';
import type { Notification, NotificationFormat } from '../notification.ts';
import { isDescribed, type Line, linesOf, titleOf } from '../text.ts';
import { codeBlock, inert, labeledLink, link, withCommands } from './slack-text.ts';

/** Slack may split a longer text into several messages, even within a command. */
const MAX_TEXT = 4_000;
/** The part of it that the description of the problem may use. The rest is for commands. */
const MAX_LINES = { alone: 3_000, withQuestions: 2_000 } as const;
const MAX_TITLE = 600;
const MAX_WHAT = 600;
/** Slack allows one message a second in a channel. */
const RATE = { gapMs: 1_000, burst: 1 } as const;

/** Gives each line an equal share of the space, and passes what short lines leave on to the longer ones. */
const fittedLines = (notification: Notification, room: number): readonly string[] => {
  const lines = linesOf(notification);
  const url = notification.source?.pullRequest?.url;
  const write = ({ text: line, isQuoting, link: target }: Line, max: number): string => {
    if (target !== undefined) return labeledLink(target);
    if (isQuoting) return inert(line, max);
    return url !== undefined && line.endsWith(`: ${url}`) && line.length + 2 <= max
      ? `${inert(line.slice(0, -url.length), max - url.length - 2)}${link(url)}`
      : withCommands(line, max);
  };
  const fitted = lines.map((line) => write(line, room));
  // The link is never cut, so it takes its space first.
  const size = ([index, { length }]: readonly [number, string]) =>
    lines[index]?.link ? 0 : length;
  const shortestFirst = [...fitted.entries()].toSorted((a, b) => size(a) - size(b));
  let left = room;
  for (const [done, [index]] of shortestFirst.entries()) {
    const line = write(lines[index] as Line, Math.floor(left / (lines.length - done)));
    fitted[index] = line;
    left -= line.length;
  }
  return fitted;
};

/** A request appears with its whole commands or is only counted. */
const questionsOf = ({ questions, namespace }: Notification, room: number): readonly string[] => {
  const rest = (count: number): string =>
    `${count} more: \`kubectl homeostat status -n ${namespace}\``;
  let left = room - rest(questions.length).length - 1;
  const fits = (text: string): boolean => {
    if (text.length >= left) return false;
    left -= text.length + 1;
    return true;
  };
  const shown = questions
    .map(({ what, approve, reject }) =>
      [
        questions.length === 1 && questions.every(isDescribed)
          ? 'To approve or reject from a terminal:'
          : inert(`To approve or reject: ${what}`, MAX_WHAT),
        codeBlock([...approve.slice(0, 1), ...reject.slice(0, 1)]),
      ].join('\n'),
    )
    .filter(fits);
  return [
    ...shown,
    ...(shown.length < questions.length ? [rest(questions.length - shown.length)] : []),
  ];
};

const textOf = (notification: Notification): string => {
  const room = notification.questions.length === 0 ? MAX_LINES.alone : MAX_LINES.withQuestions;
  const head = [`*${inert(titleOf(notification), MAX_TITLE)}*`, ...fittedLines(notification, room)];
  return [...head, ...questionsOf(notification, MAX_TEXT - head.join('\n').length)].join('\n');
};

/** Parses the response of `chat.postMessage`, which has status 200 even on errors. An incoming webhook returns `ok`. */
const parseResponse = (body: string): { ok?: unknown; error?: unknown; ts?: unknown } =>
  Object(parseJson(body));

/** The format for Slack and compatible services. */
export const slack: NotificationFormat = {
  rate: RATE,
  post: (notification, { url, authorization, channel }, thread) => ({
    url,
    authorization,
    body: {
      ...(channel === undefined ? {} : { channel }),
      ...(thread === ''
        ? {}
        : // Nobody looks into a thread at night: only the answer stays there alone.
          { thread_ts: thread, reply_broadcast: notification.news !== 'Resolved' }),
      text: textOf(notification),
      // Otherwise Slack makes a link of whatever looks like a host name.
      parse: 'none',
      unfurl_links: false,
      unfurl_media: false,
    },
  }),
  validate: ({ url, authorization, channel }) =>
    new URL(url).pathname.endsWith('/chat.postMessage') && !(channel && authorization)
      ? 'must have `channel` and `authorization` for chat.postMessage, or the URL of an incoming webhook'
      : null,
  threadOf: (body) => {
    const { ok, error, ts } = parseResponse(body);
    if (ok === false) {
      const isWord = typeof error === 'string' && /^[a-z_]{1,64}$/.test(error);
      throw new Error(`Slack returned ${isWord ? error : 'no'}`);
    }
    return typeof ts === 'string' && /^[0-9.]{1,32}$/.test(ts) ? ts : '';
  },
};
