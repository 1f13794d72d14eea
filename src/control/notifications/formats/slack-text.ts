// SPDX-License-Identifier: Apache-2.0
/**
 * Text in Slack's markup. Slack has no escape for formatting, so an invisible character follows each one that could
 * begin any. That would spoil a command for pasting, so commands are set as code, where they need none.
 */
import { escapeText } from '../../../kubernetes/client/events/event-text.ts';

const ENTITIES: Readonly<Record<string, string>> = { '&': '&amp;', '<': '&lt;', '>': '&gt;' };
/** A zero-width space, which stops the preceding character from starting markup, a mention or a link. */
const BREAK = '\u200b';
const ELLIPSIS = '…';

/** A command in a sentence: between backticks, or bare at the end of the text or of a clause. A line `Run:` is all one command. */
const COMMAND =
  /`((?:kubectl|etcdctl|helm) [^`]+)`|(?<=: )((?<=^Run: )(?:kubectl|helm|for pod in) [^`]+$|(?:kubectl |git (?:revert|diff-tree) )[^`;]+)(?=$|; )/g;
/** Text that would become a mention or a link outside a code span, and anything that is not plain ASCII. */
const NOT_INERT = /(?<!\w)@\w|(?<!--peer-urls=\S*):\/\/|\]\(|[^\x20-\x7e]/;

const withEntities = (text: string): string =>
  text.replaceAll(/[&<>]/g, (character) => ENTITIES[character] as string);

const escaped = (text: string): string =>
  withEntities(escapeText(text)).replaceAll(
    /[*_~`@\]]|:(?=\/\/|[\w+-]+:)/g,
    (character) => character + BREAK,
  );

/** Renders text literally, in at most `max` characters, without markup, mentions, links or emoji. */
export const inert = (text: string, max: number): string => {
  const whole = escaped(text);
  if (whole.length <= max) return whole;
  // Never cut inside an entity or a surrogate pair, or between a character and the break that escapes it.
  const cut = whole.slice(0, Math.max(0, max - ELLIPSIS.length));
  return cut.replace(/(?:&[a-z]*|[*_~`@\]:\ud800-\udbff])$/, '') + ELLIPSIS;
};

/** Like {@link inert}, but formats commands as code. Only the prose is truncated, never a command. */
export const withCommands = (text: string, max: number): string => {
  const parts: { readonly prose: string; readonly code: string }[] = [];
  let [from, left] = [0, max - ELLIPSIS.length];
  for (const { 0: match, 1: quoted, 2: bare = '', index } of text.matchAll(COMMAND)) {
    const code = `\`${withEntities(quoted ?? bare)}\``;
    // One character is kept for the ellipsis of the prose before it.
    if (NOT_INERT.test(code) || code.length >= left) continue;
    parts.push({ prose: text.slice(from, index), code });
    from = index + match.length;
    left -= code.length + ELLIPSIS.length;
  }
  parts.push({ prose: text.slice(from), code: '' });
  return parts
    .map(({ prose, code }) => {
      const shown = inert(prose, left + ELLIPSIS.length);
      left = Math.max(0, left + ELLIPSIS.length - shown.length);
      return shown + code;
    })
    .join('');
};

/** Makes a link of a URL that has nothing but a host and a plain path. */
export const link = (url: string): string =>
  /^https?:\/\/[\w.:/-]+$/.test(url) ? `<${url}>` : inert(url, url.length);

/** Makes a link of a URL that we have built. */
export const labeledLink = ({ url, label }: Readonly<Record<'url' | 'label', string>>): string =>
  `<${withEntities(url)}|${label}>`;

/** Formats our own commands as a code block, one on each line. */
export const codeBlock = (commands: readonly string[]): string =>
  `\`\`\`\n${withEntities(commands.join('\n'))}\n\`\`\``;
