// SPDX-License-Identifier: Apache-2.0
/**
 * Tests what the words around a token of a log line say about it, such as that it is a table name or a search text. Only
 * a few characters on each side are read, so the work for a line stays linear.
 */
import { isPersonalNoun } from './vocabulary.ts';

/** Takes the place of dropped data in a quote. */
export const DROPPED = '*';
export const CONTEXT_CHARS = 48;

export interface Context {
  /** The original text on each side. */
  readonly before: string;
  readonly after: string;
  /** The server that the line's error names. */
  readonly server: string | undefined;
  /** The line's error is about a file. */
  readonly isAboutFile: boolean;
  /** The line speaks of versions or migrations. */
  readonly isAboutVersion: boolean;
}

/** Nouns of code, schema and configuration that are followed by a name, even without quotes. */
const CODE_NOUNS =
  'relation|table|column|constraint|schema|database|keyspace|topic|queue|module|package|class|constant|method|function|symbol|bean|variable|directive|plugin|extension|library|configmap|namespace|field|(?:please|then|try) run(?:ning)?';
/** Further words that are followed by a name in quotes, but otherwise by anything. */
const BEFORE_QUOTED_NAME =
  'index|db|sequence|view|procedure|trigger|type|collection|bucket|exchange|vhost|statement|for key|required key|enum|bean with name|attribute|property|argument|model|template|var|env|setting|option|flag|parameter|placeholder|driver|command|exec|thread|host|hostname|host name|server|server at|server on|upstream|service|container|pod|resource|secret|volume|module named|import name|reading|into|update|join|resolve|load such file --|import name \\S+ from';
const NAMES_CODE = new RegExp(
  String.raw`\b(?:${CODE_NOUNS}|(?:table|column|module|variable):) $|[a-z]::$`,
  'i',
);
const NAMES_QUOTED_CODE = new RegExp(
  String.raw`\b(?:${CODE_NOUNS}|${BEFORE_QUOTED_NAME})s?[:=]? ?\(?$`,
  'i',
);
/** Phrases after a token that mark it as a name in code: ` is not defined`, `: command not found`. */
const SAID_OF_CODE =
  /^ (?:object |is not (?:defined|set|a function|iterable|callable)|is undefined|must be set|env|in '(?:field|where|on|order)|does not have a default)|^: (?:command not found|unbound variable|parameter not set|executable file)|^\(\)/i;

/** The token is the name of a table, a module, a variable or the like. */
export const namesCode = ({ before, after }: Context, isQuoted = false): boolean =>
  (isQuoted ? NAMES_QUOTED_CODE : NAMES_CODE).test(before) || SAID_OF_CODE.test(after);

/** Captures the noun in `customer `, `email: ` or `account number is `. */
const NOUN_BEFORE = /([a-z]+)(?:[ _]?(?:id|no|number|name))?(?: is| was)?[:=]? ?#?$/i;
/** `verification code `, `ending in `, `first_name=` */
const PERSONAL_PHRASE =
  /(?:(?:first|last|full|sur|nick|display)[ _]?name|(?:verification|confirmation|security|reset|login|sms|mfa|2fa|invite|one-time|postal|zip|promo|invalid|wrong|expired|door|access)[ _]code|\bending(?: in| with)?|\baged|\bexp)(?: is| was)?[:=]? ?#?$/i;

/** The word before the token says that it is about a person, or a code for logging in. */
export const followsPersonalWord = ({ before }: Context): boolean =>
  isPersonalNoun(NOUN_BEFORE.exec(before)?.[1] ?? '') || PERSONAL_PHRASE.test(before);

/** Labels for text that a person has written. */
const TEXT_LABELS =
  'q|search|terms?|keywords?|notes?|comment|subject|prompt|question|answer|reply|review|feedback|memo|remark|diagnosis|says|said|wrote';
/** Labels for such text, or for a field whose error follows: `name: must not be blank`. */
const FIELD_LABELS = 'query|title|text|content|description|input|value|name|address|condition';
const SEARCH_PHRASES = String.raw`(?:search\w*|query|results?|match(?:es)?|hits|suggestions?)(?: failed| found)? for|search (?:term|text|query)|searched|titled`;
const TEXT_BEFORE = new RegExp(
  String.raw`(?:\b|_)(?:(?:${TEXT_LABELS}): ?|(?:${TEXT_LABELS}|${FIELD_LABELS}) ?= ?|(?:${SEARCH_PHRASES}) )$`,
  'i',
);
/** After `Err`, Rust prints an error. */
const FIELD_BEFORE = new RegExp(String.raw`(?:\b|_)(?<!Err. )(?:${FIELD_LABELS}): ?$`, 'i');
/** The label is the object of a step that has failed, so an error may follow: `cannot save comment: `. */
const STEP_BEFORE = /\b(?:(?:to|not|cannot|can't) \w+|\w+ing|invalid)(?: the)? \w+: $/i;

/** Says whether the words before a token announce a person's text, or something that may also be an error. */
export const labelOf = ({ before }: Context): 'Text' | 'TextOrError' | undefined => {
  if (TEXT_BEFORE.test(before)) return STEP_BEFORE.test(before) ? 'TextOrError' : 'Text';
  return FIELD_BEFORE.test(before) ? 'TextOrError' : undefined;
};

/** `key=`, `key => ` or `key:` without a space, as in `user:password` or a key of Redis. */
const ASSIGNMENT = /([\w.-]*)["'`\])]?(?: ?=>? ?|(?<![:\d]):)$/;
/** Keys whose values describe the system, and not a user: `host`, `statusCode`, `db.table`. */
const TECHNICAL_KEY =
  /(?:^|[._-]|(?<=[a-z])(?=[A-Z]))(?:[Hh]ost(?:name)?|[Pp]ort|addr|server|upstream|url|[Cc]ode|[Ss]tatus|[Ss]tate|errno|SQLSTATE|level|lvl|severity|[Tt]ype|kind|class|method|op|syscall|file|path|dir|line|caller|logger|source|module|component|service|db|database|dbname|table|column|constraint|index|topic|queue|driver|[Vv]ersion|signal|pid|[Tt]imeout|duration|elapsed|attempts?|retries|limit|total|active|idle|waiting|time|ts|node|java|jdbc|tcp|unix|expected|max)$/;
/** Keys whose values are sentences: `msg`, `error.message`. */
const MESSAGE_KEY = /(?:^|[._-])(?:msg|message|err|error|exception|reason|cause|desc)$/i;

/** If the token is the value of a `key=value` pair, returns the kind of that key. */
export const keyKindOf = ({ before }: Context): 'Message' | 'Technical' | 'Other' | undefined => {
  const key = ASSIGNMENT.exec(before)?.[1];
  if (key === undefined) return undefined;
  // Python's default format is `ERROR:logger:message`. The parser removes the level.
  const isHeader =
    /(?:^[a-z][\w.]{0,40}|Error|Exception|\b(?:ERROR|WARNING|CRITICAL)(?::[\w.]+)?):$/.test(before);
  if (isHeader || MESSAGE_KEY.test(key)) return 'Message';
  return TECHNICAL_KEY.test(key) ? 'Technical' : 'Other';
};
