// SPDX-License-Identifier: Apache-2.0
/**
 * Tests what the words around a token of a log line say about it, such as that it is a table name or a person's
 * address. Only a few characters on each side are read, so the work for a line stays linear.
 */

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
}

/** Nouns of code, schema and configuration, and the phrases with which drivers name such a thing: `table `, `module `. */
const NAMES_CODE = new RegExp(
  String.raw`(?:\b(?:${[
    'relation|table|column|constraint|index|schema|database|db|sequence|view|function|procedure|trigger|extension|type',
    'collection|keyspace|bucket|topic|queue|exchange|vhost|role|statement|for key|required key|enum',
    'module|package|class|constant|method|symbol|bean|bean with name|attribute|property|field|argument|model|template',
    'variable|var|env|setting|option|flag|directive|parameter|placeholder|driver|plugin|command|exec|thread|library',
    'file|directory|dir|open|stat|mkdir|scandir|host|hostname|host name|server|server at|server on|upstream|service|lookup',
    'container|pod|namespace|resource|group|configmap|volume|named|import name|reading|into|update|join',
    'resolve|load such file --',
  ].join('|')})s?[:=]? ?\(?|[a-z]::|import name \S+ from )$`,
  'i',
);
/** Phrases after a token that mark it as a name in code: ` is not defined`, `: command not found`. */
const SAID_OF_CODE =
  /^ (?:object |is not (?:defined|set|a function|iterable|callable)|is (?:undefined|required|missing)|must be set|not set|env|from [\w'"]|in '(?:field|where|on|order)|does not have a default)|^: (?:command not found|unbound variable|parameter not set|executable file|not found)/i;

/** The token is the name of a table, a module, a variable or the like. */
export const namesCode = ({ before, after }: Context): boolean =>
  NAMES_CODE.test(before) || SAID_OF_CODE.test(after);

/** `password authentication failed for user `, `Access denied for user ` */
const DATABASE_LOGIN =
  /(?:authentication failed for|denied (?:for|to)|Login failed for|for host "[^"]*",) user $/;

/** The token is the account with which a program logs in to its database. */
export const namesDatabaseUser = ({ before }: Context): boolean => DATABASE_LOGIN.test(before);

/** `customer `, `email: `, `account number is `, `verification code ` */
const PERSONAL =
  /(?:\b|_)(?:user|username|login|customer|account|member|patient|employee|recipient|sender|owner|(?:first|last|full|sur|nick)_?name|e?mail|phone|mobile|street|city|zip|postcode|born|dob|ssn|iban|card|cv[vc]2?|exp|pin|t?otp|passcode|sess|session|sid|cookie|nonce|token|(?:verification|confirmation|security|reset|login|sms|mfa|2fa|invite|one-time|postal|zip|promo|invalid|wrong|expired)[ _]code|ending(?: in| with)?|(?:log|sign)[ -]?in (?:failed|attempt)(?: for)?)(?:[ _]?(?:id|no|number|name))?(?: is| was)?:? #?$|(?:^|[,;(] ?)name: $/i;

/** The word before the token says that it is personal data, or a code for logging in. */
export const followsPersonalWord = ({ before }: Context): boolean => PERSONAL.test(before);

/** `key=`, `key => ` or `key:` without a space, as in a key of Redis. */
const ASSIGNMENT = /([\w.-]*)["'`\])]?(?: ?=>? ?|(?<![:\d]):)$/;
/** Keys whose values describe the system, and not a user: `host`, `statusCode`, `db.table`. */
const TECHNICAL_KEY =
  /(?:^|[._-]|(?<=[a-z])(?=[A-Z]))(?:[Hh]ost(?:name)?|[Pp]ort|addr|server|upstream|url|[Cc]ode|[Ss]tatus|[Ss]tate|errno|SQLSTATE|level|lvl|severity|[Tt]ype|kind|class|method|op|syscall|file|path|dir|line|caller|logger|source|module|component|service|db|database|dbname|table|column|constraint|index|topic|queue|driver|version|signal|pid|[Tt]imeout|duration|elapsed|attempts?|retries|limit|total|active|idle|waiting|time|ts|node|java|jdbc|tcp|unix)$/;
/** Keys whose values are sentences: `msg`, `error.message`. */
const MESSAGE_KEY = /(?:^|[._-])(?:msg|message|err|error|exception|reason|cause|desc)$/i;

/** If the token is the value of a `key=value` pair, returns the kind of that key. */
export const keyKindOf = ({ before }: Context): 'Message' | 'Technical' | 'Other' | undefined => {
  const key = ASSIGNMENT.exec(before)?.[1];
  if (key === undefined) return undefined;
  if (MESSAGE_KEY.test(key) || /(?:Error|Exception|^ERROR|^WARNING|^CRITICAL)$/.test(key))
    return 'Message';
  return TECHNICAL_KEY.test(key) ? 'Technical' : 'Other';
};
