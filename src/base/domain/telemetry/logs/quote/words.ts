// SPDX-License-Identifier: Apache-2.0
/**
 * Decides whether a word, an identifier or a number in a log line is harmless, which means that it can be quoted because
 * it is not user data. `isHarmlessWord` at the end combines the tests.
 */
import { MASK } from '../../../text/redaction/rule.ts';
import { type Context, followsPersonalWord, keyKindOf, namesCode } from './context.ts';
import { isKnownWord, isListedWord } from './vocabulary.ts';

const MAX_WORD = 24;
/** Random letters change their case about every second letter. */
const MIN_LETTERS_PER_HUMP = 3;
/** Seven consonants in a row, or a long hexadecimal string without digits. */
const UNPRONOUNCEABLE = /[b-df-hj-np-tv-xz]{7}|^[a-f]{10,}$/;

/** Splits camel case into its "humps": `getHTTPStatus` has `get`, `HTTP` and `Status`. */
const humpsOf = (part: string): readonly string[] =>
  part.match(/\p{Lu}+(?!\p{Ll})|\p{Lu}?\p{Ll}+/gu) ?? [];

/** Returns whether letters look like words that a programmer has joined, and not like a random token. */
const isReadable = (letters: string): boolean => {
  const humps = humpsOf(letters);
  if (humps.join('') !== letters) return false;
  if (humps.some((hump) => hump.length > MAX_WORD || UNPRONOUNCEABLE.test(hump))) return false;
  if (humps.length <= 2 || humps.every(isKnownWord)) return true;
  const words = humps.filter((hump) => /^\p{Lu}?\p{Ll}{2,}$/u.test(hump) && /[aeiouy]/i.test(hump));
  const hasLongHumps = letters.length / humps.length >= MIN_LETTERS_PER_HUMP;
  const isMostlyWords = 2 * words.join('').length > letters.length;
  return hasLongHumps && isMostlyWords;
};

const MAX_IDENTIFIER_DIGITS = 5;

const partsOf = (name: string): readonly string[] => name.split(/[._$\\:'-]+/).filter(Boolean);

/** Returns whether a name has the form of an identifier: readable parts, each with at most a short number. */
export const isIdentifier = (name: string): boolean => {
  const parts = partsOf(name);
  const digits = name.replace(/\D/g, '').length;
  return (
    /^[\w.$\\:-]+$/.test(name) &&
    digits <= MAX_IDENTIFIER_DIGITS &&
    parts.every((part) => {
      const letters = /^([a-z]*)\d{0,3}([a-z]*)$/i.exec(part)?.slice(1);
      return isKnownWord(part) || letters?.every(isReadable) === true;
    })
  );
};

/** `DATABASE_URL`, `ER_NO_SUCH_TABLE` */
export const isConstant = (name: string): boolean =>
  /^[A-Z][A-Z\d]*(?:_+[A-Z\d]+)+$/.test(name) && isIdentifier(name);

export const hasOnlyKnownWords = (name: string): boolean =>
  /^[\w.'-]*$/.test(name) && partsOf(name).every(isKnownWord);

/** `ORA-00942`, `E11000`, `42P01`, `HY000`, `P2002` */
const ERROR_CODE =
  /^(?:(?:ORA|PLS|TNS|MY|SQL)-\d{4,6}|E1\d{4}|[EFIW][01]\d{3}|AH\d{5}|\d\d[A-Z]\d\d|(?:HY|XX)\d{3}|P\d{4})$/;
/** `250ms`, `512Mi`, `80%`, `1m30.5s` */
const AMOUNT =
  /^\d{1,12}(?:\.\d{1,9})?(?:[nuµm]?s|[mhd]|[KMGT]i?B?|[kmg]b|B|%)$|^(?:\d{1,3}[hm]){1,2}[\d.]{1,12}s$/;
const VERSION = /^v?\d{1,2}(?:\.\d{1,3}){1,2}$/;
const UNIT_AFTER =
  /^ ?(?:ms|milliseconds?|seconds?|secs?|minutes?|bytes?|[KMG]i?B|rows|connections|attempts|retries|times)\b/i;
/** Text before a number that makes it a code, a port or a position: `status=`, `port `, `main.go:`. */
const CODE_BEFORE =
  /(?:\b(?:port|code|status|statuscode|errno|errcode|error|err|sqlstate|state|line|column|signal|exit|pid|process|http|limit|size|version|position|block|returned|with)\W{0,3}|[\w\]]:)$/i;
const MAX_CODE_DIGITS = 5;

/** Keeps amounts with a unit, codes, and small numbers. Any other number may be an id. */
const isHarmlessNumber = (digits: string, context: Context): boolean => {
  const { before, after } = context;
  if (UNIT_AFTER.test(after)) return true;
  if (digits.length > MAX_CODE_DIGITS) return false;
  if (CODE_BEFORE.test(before)) return true;
  // `(111: Connection refused)`, `[2002]`, `(1045, "Access denied`, `violation: 1062 Duplicate entry`
  const isErrorNumber =
    (/[([]$/.test(before) && /^(?:[)\]:]|, ["'])/.test(after)) ||
    (/(?:^|: )$/.test(before) && /^ (?:[A-Z(])/.test(after));
  const isSmallOrHttpStatus = /^(?:\d\d?|[1-5]\d\d)$/.test(digits);
  return isErrorNumber || isSmallOrHttpStatus;
};

const SENTENCE_START = /(?:^|[.:!?|\]>-] +|[[("'])$/;
/** A verb that makes the word before it the subject of a sentence, as in `Mara has no account`. */
const SAID_OF_SUBJECT = /^ (?:has|had|is|was|does|did)\b/;
const NEXT_CAPITALIZED = /^,? (\p{Lu}[\p{L}'-]*)/u;
const PREVIOUS_CAPITALIZED = /(?<![\p{L}.:])(\p{Lu}[\p{Ll}'-]+|\p{Lu}+) $/u;

/** An unknown word with a capital letter may be a person's name, especially next to another such word. */
const mayBeName = (word: string, { before, after }: Context): boolean => {
  const neighbors = [NEXT_CAPITALIZED.exec(after)?.[1], PREVIOUS_CAPITALIZED.exec(before)?.[1]];
  const isUpperCase = (text: string): boolean => text === text.toUpperCase();
  const hasUnknownNeighbor = neighbors.some(
    (neighbor) =>
      neighbor !== undefined &&
      !isKnownWord(neighbor) &&
      isUpperCase(neighbor) === isUpperCase(word),
  );
  if (hasUnknownNeighbor) return true;
  const isCapitalized = /^\p{Lu}(?:\p{Ll}|['-]\p{L})+$/u.test(word);
  return isCapitalized && (!SENTENCE_START.test(before) || SAID_OF_SUBJECT.test(after));
};

const FILE_OR_DOMAIN =
  /\.(?:[cm]?[jt]sx?|py|rb|go|rs|java|kt|cs|php|exs?|cc?|h|so|jar|sh|sql|conf|cfg|cnf|ini|env|ya?ml|json|toml|xml|properties|pem|crt|key|pid|sock|lock|log|db|sqlite3?|rdb|aof|html?|svc|local|internal)$/;

export const isProgramFile = (name: string): boolean => FILE_OR_DOMAIN.test(name);

/** Tests for a sign that a compound word is code, because user names such as `mara_87` look like identifiers too. */
const isCompoundOfCode = (word: string, { after }: Context): boolean =>
  isProgramFile(word) ||
  isConstant(word) ||
  // `save_order(`, `order_service:42`, `order_service::save`
  /^(?:\(|:\d|::)/.test(after) ||
  // `--dry-run`, `worker-1`, `App\Order`, `Outer$Inner`
  /^-{1,2}[a-z]|^[a-z][a-z-]*-\d$|\\|\$/.test(word) ||
  partsOf(word).some((part) => isListedWord(part) || /[a-z]{2}[A-Z]/.test(part));

/** Judges a word that is neither a number nor in the vocabulary. It must read like prose or like code. */
const isHarmlessName = (word: string, context: Context): boolean => {
  if (/^\p{Ll}+(?:'\p{Ll}+)?$/u.test(word)) return isReadable(word.replace("'", ''));
  if (!isIdentifier(word.replaceAll("'", ''))) return false;
  if (namesCode(context)) return true;
  if (/^\p{Lu}[\p{L}'-]*$/u.test(word)) return !mayBeName(word, context);
  return /^[a-z]+(?:-[a-z]+)*$/i.test(word) || isCompoundOfCode(word, context);
};

export const isHarmlessWord = (word: string, context: Context): boolean => {
  if (word === MASK || !/[\p{L}\p{N}]/u.test(word) || word.toLowerCase() === context.server)
    return true;
  const isKnown = hasOnlyKnownWords(word);
  const isKey = /^ ?=(?!=)/.test(context.after) && isIdentifier(word);
  if (isKey) return true;
  if (followsPersonalWord(context)) return isKnown || isConstant(word);
  const isPortOrLine = /^\d{1,5}$/.test(word) && /[\w\]]:$/.test(context.before);
  if (keyKindOf(context) === 'Other' && !isPortOrLine) return isKnown;
  if (isKnown || ERROR_CODE.test(word) || AMOUNT.test(word) || VERSION.test(word)) return true;
  if (/^-?\d+$/.test(word)) return isHarmlessNumber(word.replace('-', ''), context);
  return isHarmlessName(word, context);
};
