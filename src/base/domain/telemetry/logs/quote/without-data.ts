// SPDX-License-Identifier: Apache-2.0
/**
 * The filter for all text that a program has printed, and that is stored, sent or shown. `withoutData` is the entry point.
 *
 * A token stays only if it is known to be the program's: a word of the vocabulary of messages, or a name, code, version or
 * place that its form or position shows (words.ts, places.ts). Everything else becomes `*`, and takes the phrase or the
 * clause around it along (clauses.ts). Clients can write into logs, so every pattern must run in linear time.
 */

import { MASK } from '../../../text/redaction/rule.ts';
import { classifyError, errorPhrases } from '../error-classes.ts';
import { serverIn } from '../error-place.ts';
import { errorHas } from '../error-traits.ts';
import { fieldsOf } from '../fields.ts';
import { joined, type Piece, type PlacedPiece } from './clauses.ts';
import {
  CONTEXT_CHARS,
  type Context,
  DROPPED,
  followsPersonalWord,
  keyKindOf,
  labelOf,
  namesCode,
} from './context.ts';
import { isBackendAddress, pathWithoutData, urlWithoutData } from './places.ts';
import { isAmbiguous, isFailureWord, isKnownWord } from './vocabulary.ts';
import { isCode, isIdentifier, isVersion, knownPartsOf, pieceOfWord } from './words.ts';

/** The facts that hold for a whole line. */
type Line = Omit<Context, 'before' | 'after'>;

/** A quoted string. The closing quote is missing if the line was cut off. A `'` before a letter is an apostrophe. */
const QUOTED = [
  String.raw`\\+"(?:[^\\]|\\+[^"\\])*(?:\\+"?)?`,
  String.raw`"(?:\\.|""|[^"\\])*"?`,
  String.raw`(?<![\p{L}\p{N}])[bruENx]?'(?:\\.|''|'(?=\p{L})|[^'\\])*'?`,
  "`(?:[^`']|'(?=\\p{L}))*[`']?",
  '[“‘«„][^”’»“]*[”’»“]?',
].join('|');
const WORD_CHAR = String.raw`[\p{L}\p{M}\p{N}\p{So}_+%@$/~]|\.(?! |$)|-(?!>)`;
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
  /(?:\b(?:values?|parameters|params|args|arguments|bindings|binds|row|record|input|data|body|payload|entry|map|query|search) ?:? ?|\bIN ?|=>? ?|\), ?)$/i;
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

/** The name of a document may have spaces. */
const DOCUMENT_NAME =
  /\b(file|document|upload|attachment)(:? )[^:"'/]{1,80}(?=\.(?:pdf|docx?|xlsx?|jpe?g|png)\b)/gi;

/** Java appends the input to the name of the type. */
const ENUM_VALUE = /(No enum constant [\w.$]{1,200}\.)\S+/;

/** Python prints a command as a list in quotes, which has quotes of its own. */
const ARGUMENT_LIST = /\bCommand '\[('[^']{1,200}').{0,1000}\]'/;

const withoutEcho = (text: string): string =>
  text
    .replace(ARGUMENT_LIST, `Command $1 ${DROPPED}`)
    .replace(DOCUMENT_NAME, `$1$2${DROPPED}`)
    .replace(ENUM_VALUE, `$1${DROPPED}`)
    .replace(ECHO, (whole, phrase: string) => {
      const gap = phrase.endsWith('=') ? '' : ' ';
      return phrase + gap + DROPPED + (END_OF_ECHO.exec(whole)?.[0] ?? '');
    });

/** These phrases say that a value follows, whatever it looks like. */
const LITERAL_BEFORE =
  /(?:\b(?:value|entry|string|input|literal|query|search|term|parsing|like|got|received)|\b(?:syntax for|value for|literal for) [^:]{1,32}):? ?$/i;
/** Matches before the second part of a qualified name, such as `"public"."orders"`. */
const QUALIFIER_BEFORE = /["`]\.$/;
/** A driver's message in quotes can have quotes of its own, but nothing deeper is read. */
const MAX_DEPTH = 2;

/** Returns whether quoted text is the name of something in code, a schema or the configuration. */
const isQuotedName = (content: string, context: Context): boolean => {
  const isAddress = /^[\da-f]*:[\da-f:]+$/.test(content);
  if (isAddress || !isIdentifier(content)) return false;
  const isKnown = knownPartsOf(content) === content && !/^\d/.test(content);
  if (followsPersonalWord(context)) return isKnown && !isAmbiguous(content);
  return (
    (isKnown && !(isAmbiguous(content) && /^[A-Z]/.test(content))) ||
    namesCode(context, true) ||
    isCode(content) ||
    QUALIFIER_BEFORE.test(context.before) ||
    // The name is compared or assigned, or qualifies another name: `"id" = `, `"public"."orders"`.
    /^(?: ?=|\.["`])/.test(context.after)
  );
};

/** Text before a command that the reader should run. */
const COMMAND_BEFORE =
  /\b(?:(?:re-?)?run(?:ning)?|execut(?:e|ing)|try|use)(?: the)?(?: command)?:? $/i;

/** Keeps the program, options and known words of a command. */
const commandOf = (content: string, context: Context): string =>
  content.replace(/[^\s=<>:]+/g, (word, at: number) => {
    if (word.includes('/')) return pathWithoutData(word, { ...context, before: '' });
    const isProgram = at === 0 && /^[a-z]/.test(word) && isIdentifier(word);
    return isProgram || isCode(word) ? word : knownPartsOf(word);
  });

/** Text before a quoted error message: `(1045, `, `error: `, `main.go:42] `. */
const ERROR_BEFORE = /(?:\(\d{4}, |(?:error|exception)[:( ] ?|:\d+\] )$/i;

const readsLikeError = (sentence: string): boolean => {
  const words = sentence.match(/[\p{L}']{2,}/gu) ?? [];
  return (
    classifyError(sentence).length > 0 || (words.some(isFailureWord) && words.every(isKnownWord))
  );
};

const isQuotedMessage = (content: string, context: Context): boolean =>
  keyKindOf(context) === 'Message' ||
  /^(?:(?:GET|HEAD|POST|PUT|PATCH|DELETE) \/|field list$|\w+ clause$)/.test(content) ||
  (content.includes(' ') && (ERROR_BEFORE.test(context.before) || readsLikeError(content)));

/** A path, a URL, an address or a placeholder. These are scanned like unquoted text. */
const PLACE = /^(?:\S*\/\S*|[\d.]{7,15}(?::\d+)?|[\w.-]+:\d{2,5}|\$\{[\w.-]+\})$/;

const isHarmlessAnywhere = (content: string, { server, before }: Context): boolean =>
  content === MASK ||
  content === server ||
  /^\W{0,2}$/.test(content) ||
  // Prisma quotes the host and the port separately.
  (before.endsWith('`:') && /^\d{2,5}$/.test(content));

/** Keeps quoted text if it is a name, scans it if it is a message or a place, and drops it otherwise. */
const quotedContent = (content: string, context: Context, depth: number): string => {
  if (isHarmlessAnywhere(content, context)) return content;
  const keyKind = keyKindOf(context);
  if (keyKind === 'Other' || labelOf(context) !== undefined) return DROPPED;
  if (isVersion(content, context) && !followsPersonalWord(context)) return content;
  if (LITERAL_BEFORE.test(context.before)) return DROPPED;
  if (isQuotedName(content.replace(/\(\)$/, ''), context)) return content;
  if (COMMAND_BEFORE.test(context.before) && /^[a-z./][ -~]*$/.test(content))
    return commandOf(content, context);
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

/** The reason in the body of a response: `"message": "quota exceeded"`. */
const REASON_IN_BODY = /["'](?:error|message|reason|detail)["']: ?["']([^"']{1,200})/i;

/** Of a body, only a reason stays that reads like a program's error. */
const groupWithoutData = (group: string, context: Context, depth: number): string => {
  const reason = depth < MAX_DEPTH ? REASON_IN_BODY.exec(group)?.[1] : undefined;
  const around = { ...context, before: '', after: '' };
  const shown = reason && readsLikeError(reason) ? ` ${scanTokens(reason, around, MAX_DEPTH)}` : '';
  return group.charAt(0) + DROPPED + shown + CLOSING[group.charAt(0)];
};

/** A time in the header of a line is that of the record. A later one with a date may be a birthday or an appointment. */
const isTimeOfRecord = (time: string, { before }: Context): boolean =>
  !/[a-z]{2} \w* ?$/.test(before) &&
  (!/^\d{4}/.test(time) || /^\W*(?:(?:time|ts)\W+)?$/.test(before));

const pieceOf = (match: RegExpExecArray, context: Context, depth: number): Piece => {
  const { quoted, url, time, ip, word } = match.groups ?? {};
  if (word?.includes('/') === false) return pieceOfWord(word.replaceAll('’', "'"), context);
  let text = DROPPED;
  if (quoted !== undefined) text = quotedWithoutData(quoted, context, depth);
  else if (url !== undefined) text = urlWithoutData(url);
  else if (word !== undefined) text = pathWithoutData(word, context);
  else if (ip !== undefined && isBackendAddress(ip, context)) text = ip;
  else if (time !== undefined && isTimeOfRecord(time, context)) text = time;
  return { text, role: text === DROPPED ? 'Value' : 'Code' };
};

/** Quotes and brackets say where a value ends, so they need no label. */
const labelOfToken = ({ groups = {} }: RegExpExecArray, context: Context) =>
  (groups['group'] ?? groups['quoted']) === undefined ? labelOf(context) : undefined;

/**
 * Replaces the data in a text, token by token.
 * @param around the facts about the line and, if the text is only a part of it, what comes before and after
 * @param depth how many quotes enclose the text
 */
const scanTokens = (text: string, around: Line & Partial<Context>, depth: number): string => {
  const padded = (around.before ?? '') + text + (around.after ?? '');
  const offset = around.before?.length ?? 0;
  const pieces: PlacedPiece[] = [];
  let position = 0;
  for (let from = 0; ;) {
    TOKEN.lastIndex = from;
    const match = TOKEN.exec(text);
    if (match === null) return joined(pieces) + text.slice(position);
    const start = match.index;
    from = start + match[0].length;
    const context = {
      ...around,
      before: padded.slice(Math.max(0, offset + start - CONTEXT_CHARS), offset + start),
      after: padded.slice(offset + from, offset + from + CONTEXT_CHARS),
    };
    const isGroup = match.groups?.['group'] !== undefined;
    if (match[0] === '-' || (isGroup && !holdsValues(match[0], context))) continue;
    if (isGroup) from = endOfGroup(text, start);
    const piece: Piece = isGroup
      ? { text: groupWithoutData(text.slice(start, from), context, depth), role: 'Code' }
      : pieceOf(match, context, depth);
    pieces.push({
      ...piece,
      gap: text.slice(position, start),
      label: labelOfToken(match, context),
    });
    position = from;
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

const ABOUT_VERSION =
  /version|revision|migrat|upgrade|\brequire[sd]\b|compatib|supported|release|too old|newer/i;

/**
 * Returns the line with `*` in place of everything that may be user data.
 * @param masked one line that has already passed `redact`
 */
export const withoutData = (masked: string): string => {
  const text = flattened(masked);
  const [errorClass, phrase = ''] = errorPhrases(text)[0] ?? [];
  const line = {
    server: errorClass && serverIn(text).host,
    isAboutFile: errorHas(errorClass, 'isAboutFile'),
    isAboutVersion: ABOUT_VERSION.test(text),
  };
  const quoteOf = (part: string): string =>
    scanTokens(withoutEcho(part), line, 0).replace(/\*(?:[,.]? \*)+/g, DROPPED);
  const quote = quoteOf(text);
  const hasReason = errorClass === undefined || classifyError(quote).includes(errorClass);
  // If the phrase that shows the error class was dropped with a body or a literal, it is appended.
  return hasReason ? quote : `${quote} (${quoteOf(phrase)})`;
};
