// SPDX-License-Identifier: Apache-2.0
/**
 * Messages for Slack and what understands the same, such as Mattermost. An incoming webhook takes the text alone; the
 * method `chat.postMessage` also says what it calls a message, so that the answer stands in its thread.
 */
import { escapeText } from '../../kube/events/event-text.ts';
import type { Format, Notice } from '../notice.ts';
import { linesOf, titleOf } from '../words.ts';

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };
/** Invisible: what stands before it marks, mentions or links nothing. */
const BREAK = '\u200b';

/** Makes any text one that is shown as it is: no markup, no mention, no link, no picture. */
const plain = (text: string): string =>
  escapeText(text)
    .replaceAll(/[&<>]/g, (character) => ENTITIES[character] as string)
    .replaceAll(/[*_~`@\]]|:(?=\/\/|[\w+-]+:)/g, (character) => character + BREAK);

const questionsOf = ({ questions }: Notice): readonly string[] =>
  questions.flatMap(({ what, until, approve, reject }) => [
    plain(`To approve the ${what} until ${until}, or to reject it:`),
    `\`\`\`\n${[approve[0], reject[0]].join('\n')}\n\`\`\``,
    'The same without the plug-in:',
    `\`\`\`\n${[...approve.slice(1), ...reject.slice(1)].join('\n')}\n\`\`\``,
  ]);

/** What `chat.postMessage` answers, with status 200 in any case; an incoming webhook says `ok`. */
const answerOf = (body: string): { ok?: unknown; error?: unknown; ts?: unknown } => {
  try {
    return Object(JSON.parse(body));
  } catch {
    return {};
  }
};

/** Slack and its like. */
export const slack: Format = {
  post: (notice, { url, authorization, channel }, thread) => ({
    ...{ url, authorization },
    body: {
      ...(channel === undefined ? {} : { channel }),
      ...(thread === ''
        ? {}
        : // Nobody looks into a thread at night: only the answer stays there alone.
          { thread_ts: thread, reply_broadcast: notice.news !== 'Resolved' }),
      text: [
        `*${plain(titleOf(notice))}*`,
        ...linesOf(notice).map(plain),
        ...questionsOf(notice),
      ].join('\n'),
      unfurl_links: false,
      unfurl_media: false,
    },
  }),
  faultOf: ({ url, authorization, channel }) =>
    new URL(url).pathname.endsWith('/chat.postMessage') && !(channel && authorization)
      ? 'must have `channel` and `authorization` for chat.postMessage, or the URL of an incoming webhook'
      : null,
  threadOf: (body) => {
    const { ok, error, ts } = answerOf(body);
    if (ok === false) {
      const isWord = typeof error === 'string' && /^[a-z_]{1,64}$/.test(error);
      throw new Error(`Slack says ${isWord ? error : 'no'}`);
    }
    return typeof ts === 'string' && /^[0-9.]{1,32}$/.test(ts) ? ts : '';
  },
};
