// SPDX-License-Identifier: Apache-2.0
/** Decides for a word, an identifier or a number whether it belongs to the program. `pieceOfWord` combines the tests. */
import { MASK } from '../../../text/redaction/rule.ts';
import type { Piece } from './clauses.ts';
import { type Context, DROPPED, followsPersonalWord, keyKindOf, namesCode } from './context.ts';
import { isAmbiguous, isGrammar, isKnownWord, isPersonalNoun, isPronoun } from './vocabulary.ts';

/** Splits a name at separators, digits and changes of case: `getHTTPStatus_2` has `get`, `HTTP` and `Status`. */
const wordsIn = (name: string): readonly string[] =>
  name.match(/\p{Lu}+(?!\p{Ll})|\p{Lu}?\p{Ll}+/gu) ?? [];

const SEPARATORS = /([._$\\:+-]+)/;
const MAX_NAME_DIGITS = 5;
/** Too long, seven consonants in a row, or hexadecimal. */
const UNPRONOUNCEABLE = /.{25}|[b-df-hj-np-tv-xz]{7}|^[a-f]{10,}$/;

/** Returns whether text has the form of a name in code. A random token has not, nor has `user_mara`. */
export const isIdentifier = (name: string): boolean => {
  const words = wordsIn(name);
  const unknown = words.filter((word) => !isKnownWord(word));
  return (
    /^[\w.$\\:-]+$/.test(name) &&
    name.replace(/\D/g, '').length <= MAX_NAME_DIGITS &&
    !/\d[a-z]+\d+[a-z]/i.test(name) &&
    unknown.filter((word) => word.length <= 2).length <= 1 &&
    !unknown.some((word) => UNPRONOUNCEABLE.test(word)) &&
    !words.some((word, at) => unknown.includes(word) && isPersonalNoun(words[at - 1] ?? ''))
  );
};

const isKnownPart = (part: string): boolean =>
  isKnownWord(part) || (/^[a-z]+\d?$/i.test(part) && wordsIn(part).every(isKnownWord));

/** Drops the unknown parts of a compound: `lindqvist-invoice` becomes `*-invoice`. */
export const knownPartsOf = (name: string): string => {
  const parts = name.split(SEPARATORS);
  const isHarmless = (part: string) => /^(?:[._$\\:+-]*|\d\d?)$/.test(part) || isKnownPart(part);
  const isDoubtful = (part: string) => !/\p{L}/u.test(part) || wordsIn(part).every(isAmbiguous);
  const shown = parts.filter((part) => isHarmless(part) && !isDoubtful(part));
  // `mark.page`, `max_87`
  if (shown.length === 0 && wordsIn(name).length + Number(/\d/.test(name)) > 1) return DROPPED;
  if (parts.every(isHarmless)) return name;
  // Most of it is unknown: `blue-horse-battery`.
  if (shown.length === 0 || parts.filter((part) => !isHarmless(part)).length > shown.length + 1)
    return DROPPED;
  return parts
    .map((part, at) => (at % 2 === 1 || shown.includes(part) ? part : part && DROPPED))
    .join('')
    .replace(/\*(?:[._+-]+\*)+/g, DROPPED);
};

/** `ORA-00942`, `E11000`, `42P01`, `HY000`, `P2002`, `ECONNREFUSED`, `SIGKILL` */
const ERROR_CODE =
  /^(?:(?:ORA|PLS|TNS|MY|SQL)-\d{4,6}|E1\d{4}|[EFIW][01]\d{3}|(?:AH|IDX|AADSTS|HHH|ISPN)\d{5,6}|\d\d[A-Z]\d\d|(?:HY|XX)\d{3}|(?:P|CS|TS|NU)\d{4}|E(?:CONN|NO|ADDR|HOST|NET|AI_|TIMED|ACCES|PERM|PIPE|EXIST|ROFS|[MN]FILE|INVAL|BUSY|AGAIN|PROTO|ISDIR|DQUOT|IO\b)[A-Z]*|SIG(?:KILL|TERM|SEGV|ABRT|BUS|ILL|INT|PIPE))$/;
/** `java.lang.IllegalStateException`, `alembic.util.CommandError`, `Billing::Ledger`, `App\Order` */
const CLASS =
  /.(?:Error|Exception|Warning)$|^(?:[a-z]\w*\.){2,}[A-Z]\w*[a-z][A-Z]|^(?:org|com|io|net|java|System|Microsoft)\.\w+\.|\w\\[A-Z]/;
const PROGRAM_FILE =
  /\.(?:[cm]?[jt]sx?|py|rb|go|rs|java|kt|cs|php|exs?|erl|cc?|cpp|h|so(?:\.\d+)*|dll|jar|sh|conf|cfg|cnf|ini|toml|properties|pid|sock|svc|cluster\.local)$/;

export const isProgramFile = (name: string): boolean => PROGRAM_FILE.test(name);

/** Returns whether the form of a name shows that a programmer has chosen it. */
export const isCode = (name: string): boolean => {
  if (ERROR_CODE.test(name)) return true;
  if (!isIdentifier(name)) return false;
  if (CLASS.test(name) || isProgramFile(name) || /^--[a-z]|^-[a-z]$/i.test(name)) return true;
  // `DATABASE_URL` and `HikariPool` end with what they are. `MARA_LINDQVIST` and `McAllister` do not.
  const last = wordsIn(name).at(-1) ?? '';
  const isJoined = /^\$?[A-Z][A-Z\d]*(?:_+[A-Z\d]+)+$|^[A-Za-z]+[a-z][A-Z][A-Za-z]+$/.test(name);
  return isJoined && isKnownWord(last) && !wordsIn(name).every(isAmbiguous);
};

/** `250ms`, `512Mi`, `80%`, `1m30.5s`. A long number with one letter may be an id with its check letter. */
const AMOUNT =
  /^(?!\d{6,}[A-Za-z]$)\d{1,12}(?:\.\d{1,9})?(?:[nuµm]?s|[mhd]|[KMGT]i?B?|[kmg]b|%)$|^(?:\d{1,3}[hm]){1,2}[\d.]{1,12}s$/;
const UNIT_AFTER =
  /^ ?(?:ms|millis\w*|seconds?|secs?|minutes?|bytes?|[KMG]i?B|rows|connections|attempts|retries|times|tokens)\b/i;
const VERSION =
  /^(?:[v^~]|[<>=]=? ?)?\d{1,4}(?:\.(?:\d{1,3}|x)){1,3}(?:[-+.]?(?:rc|alpha|beta|dev|post)\.?\d{0,2})?\+?$/;
/** The id of a migration is a time or a hash. */
const REVISION = /^(?:V?\d{1,14}|(?=.*\d)[\da-f]{7,12})$/;
const REVISION_BEFORE =
  /\b(?:version|revision|migration|expected|identified by)(?: is| of)?\W{1,3}$/i;

/** `1.12.3` could also be a date and `4.50` a price, so most forms need a line that speaks of versions. */
export const isVersion = (word: string, { before, isAboutVersion }: Context): boolean =>
  VERSION.test(word)
    ? isAboutVersion || /^v|^\d\.\d{1,2}\.\d$/.test(word)
    : isAboutVersion && REVISION.test(word) && REVISION_BEFORE.test(before);

/** Text before a number that makes it a code, a port or a position: `status=`, `port `, `main.go:`. */
const CODE_BEFORE =
  /(?:\b(?:port|code|status|statuscode|errno|errcode|error|err|sqlstate|state|line|column|signal|exit|pid|process|http|position|returned)\W{0,3}|[\w\]]:)$/i;
const LIMIT_BEFORE =
  /\b(?:limit|max|maximum|size|length|capacity|than|at least|at most)(?: is| of)?\W{1,3}$/i;
const MAX_DIGITS = { code: 5, limit: 10 } as const;

const isCodeOrLimit = (digits: string, { before, after }: Context): boolean => {
  if (digits.length <= MAX_DIGITS.limit && LIMIT_BEFORE.test(before)) return true;
  if (digits.length > MAX_DIGITS.code) return false;
  // `(111: Connection refused)`, `[2002]`, `(1045, "Access denied`, `violation: 1062 Duplicate entry`
  return (
    CODE_BEFORE.test(before) ||
    (/[([]$/.test(before) && /^(?:[)\]:]|, ["'])/.test(after)) ||
    (/(?:^|: )$/.test(before) && /^ \([\dA-Z]{5}\)/.test(after))
  );
};

const kept = (text: string): Piece => ({ text, role: 'Code' });
const VALUE: Piece = { text: DROPPED, role: 'Value' };

const pieceOfNumber = (word: string, context: Context): Piece => {
  if (AMOUNT.test(word) || (/^[\d.]+$/.test(word) && UNIT_AFTER.test(context.after)))
    return kept(word);
  if (followsPersonalWord(context)) return VALUE;
  if (isVersion(word, context)) return kept(word);
  const digits = /^-?(\d+)$/.exec(word)?.[1];
  if (digits === undefined) return VALUE;
  if (isCodeOrLimit(digits, context)) return kept(word);
  // A count or a status, but beside an unknown word perhaps an age or the number of a house.
  const isSmall = /^(?:\d\d?|[1-5]\d\d)$/.test(digits);
  const isBeforeMessage = /^\d{4}$/.test(digits) && /(?:^|: )$/.test(context.before);
  return isSmall || (isBeforeMessage && /^ [A-Z]/.test(context.after))
    ? { text: word, role: 'Ambiguous' }
    : VALUE;
};

/** A known word that is a common first name, as a subject or an owner. */
const FIRST_NAME =
  /^(?:bill|grace|grant|hope|mark|max|may|ruby|will)(?:'s| (?:has|had|is|was|does|did|cannot|could)\b)/i;
const SENTENCE_START = /(?:^|[.:!?|\]>-] +|[[("'])$/;

/** Returns whether an ambiguous word is used as a name: `for Mark`, `user max:`, `from mark page`, but not `for max retries`. */
const isUsedAsName = (isCapitalized: boolean, context: Context): boolean => {
  const [, previous] = /\b(for|by|from|to|of) $/.exec(context.before) ?? [];
  const [, next = ''] = /^ (\p{L}+)/u.exec(context.after) ?? [];
  if (next !== '' && !isGrammar(next) && !isAmbiguous(next)) return false;
  if (followsPersonalWord(context)) return true;
  if (isCapitalized) return previous !== undefined || /^\p{Lu}/u.test(next);
  return previous !== undefined && previous !== 'to' && isAmbiguous(next);
};

const pieceOfKnown = (text: string, context: Context): Piece => {
  const hasCapital = /^\p{Lu}/u.test(text);
  const isCapitalized = hasCapital && !SENTENCE_START.test(context.before);
  const isNumberNext = /^ \d/.test(context.after);
  if (isAmbiguous(text) && !isNumberNext && isUsedAsName(hasCapital, context))
    return { text, role: 'Unknown' };
  if (isGrammar(text) && !isCapitalized) return { text, role: 'Grammar' };
  return { text, role: isCapitalized || isAmbiguous(text) ? 'Ambiguous' : 'Word' };
};

/** After `table` or `class`, a name is one word. Two may be a person's. */
const END_OF_NAME =
  /^(?! \p{L})|^ (?:does|doesn't|not|is|has|was|already|of|in|on|must|db|object)\b/u;

const pieceOfName = (word: string, context: Context): Piece => {
  const isPersonal = followsPersonalWord(context);
  const isWholeName = /[_.\d]/.test(word) || END_OF_NAME.test(context.after);
  if (namesCode(context) && isIdentifier(word) && isWholeName) return kept(word);
  if (isCode(word) && (!isPersonal || CLASS.test(word))) return kept(word);
  const text = knownPartsOf(word);
  if (text === DROPPED) return /\d/.test(word) ? VALUE : { text, role: 'Unknown' };
  return isPersonal && text !== word ? VALUE : kept(text);
};

const pieceOfLetters = (word: string, context: Context): Piece => {
  if (isPronoun(word) && /^ \p{L}/u.test(context.after)) return { text: DROPPED, role: 'Pronoun' };
  if (FIRST_NAME.test(word + context.after)) return { text: DROPPED, role: 'Unknown' };
  return isKnownWord(word) ? pieceOfKnown(word, context) : pieceOfName(word, context);
};

/** The value of a key that is not known to be technical stays only if it says nothing. */
const NO_VALUE = /^(?:true|false|null|nil|none|undefined)$/i;

export const pieceOfWord = (word: string, context: Context): Piece => {
  if (word === MASK || !/[\p{L}\p{N}]/u.test(word) || word.toLowerCase() === context.server)
    return kept(word);
  const isPortOrLine = /^\d{1,5}$/.test(word) && /[\w\]]:$/.test(context.before);
  if (keyKindOf(context) === 'Other' && !isPortOrLine)
    return NO_VALUE.test(word) || AMOUNT.test(word) ? kept(word) : VALUE;
  if (ERROR_CODE.test(word)) return kept(word);
  if (/^[-+$]?\d/.test(word) || isVersion(word, context)) return pieceOfNumber(word, context);
  if (/[@%]/.test(word)) return VALUE;
  return pieceOfLetters(word, context);
};
