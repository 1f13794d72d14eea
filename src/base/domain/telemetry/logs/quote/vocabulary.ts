// SPDX-License-Identifier: Apache-2.0
/** Says what kind of word a single word of a message is. */
import { isListed } from '../../../text/redaction/ordinary-words.ts';
import { MESSAGE_WORDS } from './message-words.ts';

const setOf = (words: string): ReadonlySet<string> => new Set(words.split(/\s+/));

/** Words that join the parts of a sentence. A value ends before them. */
const GRAMMAR = setOf(
  `a about after already an and are as at be because been before but by could did does due during for from had has have if in
  into is it its of on or since so than that the then this to until via was were when which while with within without would`,
);

/** Words with which a program reports a failure, or says what to do about it. */
const FAILURE = setOf(
  `abort bad broken cancel cannot can't close conflict corrupt couldn't crash deadlock decline deny didn't doesn't duplicate eof err
  error exceed exception exhaust exist exit expect expire fail failure fatal forbidden found full illegal incompatible incorrect
  insufficient invalid isn't kill limit lock lost malformed mismatch missing must no not overflow panic panicked refuse reject require
  reset revoke timed timeout too unable unauthorized unavailable undefined unexpected unknown unreachable unsupported violate
  violation won't wrong`,
);

/** Words of messages that are also names of people or streets, or that belong to a diagnosis beside an unknown word. */
const AMBIGUOUS = setOf(
  `ack alias anchor an ansible arena bank bean best bill block book branch bridge can case cassandra chance chart child cloud cross day
  deal dev django do early fast field free gate gem good grace grant hard high home hook hope jackson java jenkins job key king kong lang
  large lead ledger link little lock long low lua main major mark marshal mask master max may min minor near negative old page
  ping pip pool pop port positive post power price prior quick read ready rich rider ruby rust salt seal sharp short single skip small soon
  speed spring square stage stock strange swift terminal ticket train true trust type wake walk weak web week well will wise`,
);

/** Nouns for a person, and for what describes one. */
const PERSONAL = setOf(
  `account address age amount applicant author balance beneficiary birth born buyer card city client contact customer cvc cvv
  diagnosis dob driver email employee guest holder home iban login mail mailbox member merchant mobile otp owner passenger
  passport patient payee payer people person phone pin postal postcode prescription profile recipient rider role salary score seller
  sender ssn street student subscriber tenant totp user username zip`,
);

/** Personal words that look like forms of a known one. */
const LOOK_ALIKES = setOf('abortion billings deportation deported fielding fired harding');

const ENDINGS: readonly (readonly [RegExp, string])[] = [
  [/ied?$/, 'y'],
  [/(?:ly|ment|')$/, ''],
  [/(?:(?<=[sxh])e|ed|ing|able|ion|ation)$/, ''],
  [/(?:ed|ing|able|ion|ation)$/, 'e'],
  // A short word with this ending is often a name: Parker, Walker.
  [/(?<=.{6})[eo]r$/, ''],
  [/(?<=.{6})[eo]r$/, 'e'],
  [/(.)\1(?:ed|ing|able)$/, '$1'],
];
const PREFIX = /^(?:un|re|non|de|pre|sub|mis|auto|over)(?=.{4})/;
const MIN_STEM = 3;

const singularOf = (word: string): string => word.toLowerCase().replace(/(?<!s)s$/, '');

/** Returns a word in lower case, and what its base form could be. */
const formsOf = (word: string): readonly string[] => {
  const lower = word.toLowerCase();
  const singular = singularOf(lower);
  const stems = [singular, ...ENDINGS.map(([ending, rest]) => singular.replace(ending, rest))];
  return [lower, ...stems.filter((stem) => stem !== lower && stem.length >= MIN_STEM)];
};

/** Technical terms that have digits, such as `int64`, `utf8` or `sha256`. */
const TERM_WITH_DIGITS =
  /^(?:(?:u?int|float|utf-?|sha-?|base|ipv|tcp|udp|https?|tlsv?|ssl|oauth|psycopg|mysql|sqlite|python|php|urllib|boto|log|slf|ext|amd|arm|latin|[vshiu])\d{1,3}(?:j|mb4)?|x509|x86|k8s|ec2|i18n)$/i;

const isInVocabulary = (word: string): boolean =>
  formsOf(word).some((form) => MESSAGE_WORDS.has(form) || isListed(form) || FAILURE.has(form));

export const isKnownWord = (word: string): boolean =>
  MESSAGE_WORDS.has(word) ||
  TERM_WITH_DIGITS.test(word) ||
  (!LOOK_ALIKES.has(word.toLowerCase()) &&
    (isInVocabulary(word) || isInVocabulary(word.toLowerCase().replace(PREFIX, ''))));

/** People write of themselves and of others, and programs do not. */
export const isPronoun = (word: string): boolean =>
  /^(?:[Ii](?:'m|'ve)?|[Mm]y|me|[Hh]e|[Ss]he|[Hh]er|[Hh]is|him)$/.test(word);

export const isGrammar = (word: string): boolean => GRAMMAR.has(word.toLowerCase());
export const isFailureWord = (word: string): boolean =>
  formsOf(word).some((form) => FAILURE.has(form));
export const isAmbiguous = (word: string): boolean =>
  AMBIGUOUS.has(word.toLowerCase()) || AMBIGUOUS.has(singularOf(word));
export const isPersonalNoun = (word: string): boolean =>
  PERSONAL.has(word.toLowerCase()) || PERSONAL.has(singularOf(word));
