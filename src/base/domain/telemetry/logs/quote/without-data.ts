// SPDX-License-Identifier: Apache-2.0
/**
 * Removes user data from a log line, so that it can be quoted in an Incident. `withoutData` is the entry point, called by
 * log-text.ts and records.ts. It splits the line into tokens, and keeps a token only if it is known to be harmless.
 * Everything else becomes `*`. The other files in this folder have the rules for words and for addresses and paths.
 *
 * Clients can write into logs, so every pattern must run in linear time.
 */

import { MASK } from '../../../text/redaction/rule.ts';
import { classifyError, errorPhrases } from '../error-classes.ts';
import { serverIn } from '../error-place.ts';
import { errorHas } from '../error-traits.ts';
import { fieldsOf } from '../fields.ts';
import {
  CONTEXT_CHARS,
  type Context,
  DROPPED,
  followsPersonalWord,
  keyKindOf,
  namesCode,
  namesDatabaseUser,
} from './context.ts';
import { isBackendAddress, pathWithoutData, urlWithoutData } from './places.ts';
import { isKnownWord } from './vocabulary.ts';
import {
  hasOnlyKnownWords,
  isConstant,
  isHarmlessWord,
  isIdentifier,
  isProgramFile,
} from './words.ts';

/** The facts that hold for a whole line. */
type Line = Pick<Context, 'server' | 'isAboutFile'>;

/** A quoted string. The closing quote is missing if the line was cut off. A `'` before a letter is an apostrophe. */
const QUOTED = [
  String.raw`\\+"(?:[^\\]|\\+[^"\\])*(?:\\+"?)?`,
  String.raw`"(?:\\.|""|[^"\\])*"?`,
  String.raw`(?<![\p{L}\p{N}])[bruENx]?'(?:\\.|''|'(?=\p{L})|[^'\\])*'?`,
  "`(?:[^`']|'(?=\\p{L}))*[`']?",
  '[“‘«„][^”’»“]*[”’»“]?',
].join('|');
const WORD_CHAR = String.raw`[\p{L}\p{M}\p{N}_.+%@$/~]|-(?!>)`;
const NO_WORD_AFTER = String.raw`(?![\p{L}\p{N}_@%]|\.\d)`;

/** Matches the next token. The name of the matching group is the kind of the token. */
const TOKEN = new RegExp(
  Object.entries({
    quoted: QUOTED,
    group: '[{([<]',
    url: String.raw`(?:jdbc:)?[a-z][a-z\d+]{1,20}://(?:\[[\da-f:]{2,39}\])?[^\s"'<>)\]]*(?<![.,:;])`,
    time: String.raw`(?:\d{4}[-/]\d\d[-/]\d\d[T ])?\d\d:\d\d:\d\d(?:[.,]\d{1,9})?(?:Z|[+-]\d\d:?\d\d)?(?![\da-f:]{2})`,
    ip: String.raw`(?:(?:::ffff:)?\d{1,3}(?:\.\d{1,3}){3}|(?<![\w:])(?=[\da-f:]{0,38}\d)(?:[\da-f]{0,4}:){2,7}[\da-f]{1,4})${NO_WORD_AFTER}`,
    // The groups of a card or a phone number are short, and each alone would stay.
    digits: String.raw`(?<!:)\+?\d{1,6}(?:(?:[ -]|\) ?| \()\d{2,8}){2,8}${NO_WORD_AFTER}`,
    word: String.raw`(?:${WORD_CHAR}|\\(?![\\"])|['\u2019](?=\p{L}))+`,
  })
    .map(([name, pattern]) => `(?<${name}>${pattern})`)
    .join('|'),
  'gu',
);

const BRACKET_OR_QUOTED = new RegExp(`${QUOTED}|[{([<>\\])}]`, 'gu');
const CLOSING: Readonly<Record<string, string>> = { '{': '}', '(': ')', '[': ']', '<': '>' };

/** Returns the index after the bracket that closes the one at `start`, or the end of the text. */
const endOfGroup = (text: string, start: number): number => {
  const opening = text.charAt(start);
  // The elements of XML are not nested in their brackets.
  if (opening === '<') return text.includes('>', start) ? text.lastIndexOf('>') + 1 : text.length;
  let depth = 0;
  BRACKET_OR_QUOTED.lastIndex = start;
  for (let match = BRACKET_OR_QUOTED.exec(text); match; match = BRACKET_OR_QUOTED.exec(text)) {
    if (match[0] === opening) depth += 1;
    if (match[0] === CLOSING[opening]) depth -= 1;
    if (depth === 0) return BRACKET_OR_QUOTED.lastIndex;
  }
  return text.length;
};

/** Text before a bracket that announces values: `VALUES `, `params: `, `IN `, `=`. */
const VALUES_BEFORE =
  /(?:\b(?:values?|parameters|params|args|arguments|bindings|binds|row|record|input|data|body|payload|entry|map) ?:? ?|\bIN ?|=>? ?|\), ?)$/i;
/** `${DB_URL}`, `{}` */
const PLACEHOLDER = /^(?:[A-Z][A-Z_]*|[a-z]+(?:[._-][a-z]+)+)?\}/;

/** The start of a row with at least three values: `42, Mara,`. */
const TUPLE = /^[^\s(),="']+, ?[^(),="']+,/;

/** A body, a row or a list of values is dropped whole, since its parts can be anything. */
const holdsValues = (bracket: string, { before, after }: Context): boolean => {
  if (bracket === '{') return !PLACEHOLDER.test(after);
  // XML such as `<?xml` or `<name>Mara`, or an object as Ruby prints it: `#<User ...>`.
  if (bracket === '<') return /^(?:[?!]|[\w:]+>[^\s:])/.test(after) || before.endsWith('#');
  return VALUES_BEFORE.test(before) || (bracket === '(' && TUPLE.test(after));
};

/** After these phrases, a program repeats its input without quotes, or with quotes that the input can close. */
const ECHO =
  /\b(Failing row contains|with args beginning with:?|to use near|dup key:?|input_value=|(?:request |response )?(?:body|payload)(?: was)?:|Parameters:|(?<=COPY \w{1,63}, )line \d+:).*/is;
/** pydantic names the type of the input after it. */
const END_OF_ECHO = /, input_type=\w+\]$/;

const withoutEcho = (text: string): string =>
  text.replace(ECHO, (whole, phrase: string) => {
    const gap = phrase.endsWith('=') ? '' : ' ';
    return phrase + gap + DROPPED + (END_OF_ECHO.exec(whole)?.[0] ?? '');
  });

/** These phrases say that a value follows, whatever it looks like. */
const LITERAL_BEFORE =
  /(?:\b(?:value|entry|string|input|literal|parsing|like|got|received)|\b(?:syntax for|value for|literal for) [^:]{1,32}):? ?$/i;
const MISSING_KEY = /(?:KeyError|key not found|array key|Undefined index):? $/i;
/** Matches before the second part of a qualified name, such as `"public"."orders"`. */
const QUALIFIER_BEFORE = /["`]\.$/;
/** A driver's message in quotes can have quotes of its own, but nothing deeper is read. */
const MAX_DEPTH = 2;

/** Returns whether quoted text is the name of something in code, a schema or the configuration. */
const isQuotedName = (content: string, context: Context): boolean => {
  if (!isIdentifier(content)) return false;
  if (namesDatabaseUser(context)) return /^[a-z][\w-]*$/.test(content);
  if (followsPersonalWord(context)) return false;
  if (MISSING_KEY.test(context.before)) return /^[A-Z]+$|_/.test(content) || isKnownWord(content);
  return (
    namesCode(context) ||
    isConstant(content) ||
    isProgramFile(content) ||
    hasOnlyKnownWords(content) ||
    QUALIFIER_BEFORE.test(context.before) ||
    // The name is compared or assigned, or qualifies another name: `"id" = `, `"public"."orders"`.
    /^(?: ?=|\.["`])/.test(context.after)
  );
};

/** Text before a quoted error message: `(1045, `, `error: `, `main.go:42] `. */
const ERROR_BEFORE = /(?:\(\d{4}, |(?:error|exception)[:( ] ?|:\d+\] )$/i;

const readsLikeError = (sentence: string, { before }: Context): boolean =>
  ERROR_BEFORE.test(before) ||
  classifyError(sentence).length > 0 ||
  (sentence === sentence.toLowerCase() && sentence.split(' ').every(isKnownWord));

const isQuotedMessage = (content: string, context: Context): boolean =>
  keyKindOf(context) === 'Message' ||
  /^(?:GET|HEAD|POST|PUT|PATCH|DELETE) \//.test(content) ||
  (content.includes(' ') && readsLikeError(content, context));

/** A path, a URL, an address or a placeholder. These are scanned like unquoted text. */
const PLACE = /^(?:\S*\/\S*|[\d.]{7,15}(?::\d+)?|[\w.-]+:\d{2,5}|\$\{[\w.-]+\})$/;

/** Keeps quoted text if it is a name, scans it if it is a message or a place, and drops it otherwise. */
const quotedContent = (content: string, context: Context, depth: number): string => {
  if (content === MASK || /^\W{0,2}$/.test(content) || content === context.server) return content;
  // Prisma quotes the host and the port separately.
  if (context.before.endsWith('`:') && /^\d{2,5}$/.test(content)) return content;
  const keyKind = keyKindOf(context);
  if (keyKind === 'Other' || LITERAL_BEFORE.test(context.before)) return DROPPED;
  if (isQuotedName(content, context)) return content;
  const isScanned =
    PLACE.test(content) || keyKind === 'Technical' || isQuotedMessage(content, context);
  if (!isScanned || depth >= MAX_DEPTH) return DROPPED;
  const around = PLACE.test(content) ? context : { ...context, before: '', after: '' };
  return scanTokens(content.replace(/\\(["'])/g, '$1'), around, depth + 1);
};

const quotedWithoutData = (token: string, context: Context, depth: number): string => {
  const opening = /^(?:\\+"|[a-zA-Z]?.)/u.exec(token)?.[0] ?? '';
  const rest = token.slice(opening.length);
  const closing = /\\{0,7}["'`\u201d\u2019»\u201c]$/.exec(rest)?.[0] ?? '';
  const content = rest.slice(0, rest.length - closing.length);
  return opening + quotedContent(content, context, depth) + closing;
};

const wordWithoutData = (token: string, context: Context): string => {
  const [, word = token, dots = ''] = /^(.*[^.])(\.{1,3})$/s.exec(token) ?? [];
  if (word.includes('/')) return pathWithoutData(word, context) + dots;
  return (isHarmlessWord(word.replaceAll('’', "'"), context) ? word : DROPPED) + dots;
};

const tokenWithoutData = (match: RegExpExecArray, context: Context, depth: number): string => {
  const { quoted, url, time, ip, word, group } = match.groups ?? {};
  if (quoted !== undefined) return quotedWithoutData(quoted, context, depth);
  if (url !== undefined) return urlWithoutData(url, context);
  if (word !== undefined) return wordWithoutData(word, context);
  if (ip !== undefined) return isBackendAddress(ip, context) ? ip : DROPPED;
  return group ?? time ?? DROPPED;
};

/**
 * Replaces the data in a text, token by token.
 * @param around the facts about the line and, if the text is only a part of it, what comes before and after
 * @param depth how many quotes enclose the text
 */
const scanTokens = (text: string, around: Line & Partial<Context>, depth: number): string => {
  const padded = (around.before ?? '') + text + (around.after ?? '');
  const offset = around.before?.length ?? 0;
  let result = '';
  let position = 0;
  for (;;) {
    TOKEN.lastIndex = position;
    const match = TOKEN.exec(text);
    if (match === null) return result + text.slice(position);
    const token = match[0];
    const start = match.index;
    const end = start + token.length;
    const context = {
      ...around,
      before: padded.slice(Math.max(0, offset + start - CONTEXT_CHARS), offset + start),
      after: padded.slice(offset + end, offset + end + CONTEXT_CHARS),
    };
    const isValues = match.groups?.['group'] !== undefined && holdsValues(token, context);
    result += text.slice(position, start);
    result += isValues ? token + DROPPED + CLOSING[token] : tokenWithoutData(match, context, depth);
    position = isValues ? endOfGroup(text, start) : end;
  }
};

/** Reduces a line in JSON to its level, message and error. The other fields can hold anything. */
const flattened = (line: string): string => {
  const fields = line.startsWith('{') ? fieldsOf(line) : undefined;
  if (fields === undefined) return line;
  const texts = [fields.message, ...fields.errors].map((each) => each.split('\n', 1)[0] ?? '');
  const distinct = [...new Set(texts)].filter(Boolean);
  if (distinct.length === 0) return line;
  const level = /^[a-z]+$/i.test(fields.level ?? '') ? [fields.level] : [];
  return [...level, ...distinct].join(': ').replace(/\p{C}/gu, ' ');
};

/**
 * Returns the line with `*` in place of everything that may be user data.
 * @param masked one line that has already passed `redact`
 */
export const withoutData = (masked: string): string => {
  const text = flattened(masked);
  const [errorClass, phrase = ''] = errorPhrases(text)[0] ?? [];
  const line = {
    server: serverIn(text).host,
    isAboutFile: errorHas(errorClass, 'isAboutFile'),
  };
  const quoteOf = (part: string): string =>
    scanTokens(withoutEcho(part), line, 0).replace(/\*(?: \*)+/g, DROPPED);
  const quote = quoteOf(text);
  const hasReason = errorClass === undefined || classifyError(quote).includes(errorClass);
  // If the phrase that shows the error class was dropped with a body or a literal, it is appended.
  return hasReason ? quote : `${quote} (${quoteOf(phrase)})`;
};
