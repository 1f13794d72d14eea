// SPDX-License-Identifier: Apache-2.0
/**
 * The one mask for text from outside: logs, spans, messages of Kubernetes, annotations, alerts, commits and the errors of
 * servers. Apply it before the text is split or shortened, because what marks a credential stands around it.
 */
import { ARGUMENTS } from './redaction/arguments.ts';
import { CREDENTIALS } from './redaction/credentials.ts';
import { hintSearch, NOT_ASCII } from './redaction/hint-search.ts';
import { withoutKnown } from './redaction/known-secrets.ts';
import { MISREAD_VALUES } from './redaction/misread-values.ts';
import type { RedactionRule } from './redaction/rule.ts';

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are a terminal's CSI and OSC sequences
const ESCAPES = /(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b\n]*(?:\x07|\x1b\\)|\u200b/g;
/** Colors and spaces without width could split a name. */
const INVISIBLE: RedactionRule = {
  hints: ['\x1b', NOT_ASCII],
  apply: (text) => text.replace(ESCAPES, ''),
};

const RULES = [INVISIBLE, ...ARGUMENTS, ...CREDENTIALS, ...MISREAD_VALUES];
const hintsIn = hintSearch(RULES.map(({ hints }) => hints));

const applied = (whole: string, firstRule = 0): string => {
  let text = whole;
  for (let at = firstRule, bits = hintsIn(text); bits >>> at !== 0; at += 1) {
    const masked = (bits >>> at) & 1 ? (RULES[at]?.apply(text) ?? text) : text;
    if (masked !== text) bits = hintsIn(masked);
    text = masked;
  }
  return text;
};

/**
 * Masks credentials, and the quoted arguments and queries that may be one. The names of objects, images and users stay.
 * @param secrets those of the request to which the text responds
 */
export const redact = (text: string, secrets: readonly string[] = []): string =>
  applied(secrets.length === 0 ? text : withoutKnown(text, secrets));

/** For a value that is shown whole or not at all. An argument or a query alone does not count. */
export const hasCredential = (text: string): boolean =>
  applied(text, 1 + ARGUMENTS.length) !== text;

const MAX_WORD = 128;

/** For a text too long to be read whole. Its last word may be a credential that only the rest would give away. */
export const withoutCutWord = (start: string): string =>
  start.slice(0, -MAX_WORD) + start.slice(-MAX_WORD).replace(/(?<![^\s"])[^\s"]+$/, '');

/** Far more than is ever shown. */
const MAX_QUOTED = 4_096;

/** Bounds the work for a text of which only the beginning is shown. */
export const beginningOf = (text: string): string =>
  text.length > MAX_QUOTED ? withoutCutWord(text.slice(0, MAX_QUOTED)) : text;

/** Copies parsed JSON, and redacts the strings below the fields whose names match. */
export const redactFields = (
  value: unknown,
  names: RegExp,
  secrets: readonly string[],
  isMatched = false,
): unknown => {
  if (typeof value === 'string') return isMatched ? redact(value, secrets) : value;
  if (typeof value !== 'object' || value === null) return value;
  if (Array.isArray(value))
    return value.map((each) => redactFields(each, names, secrets, isMatched));
  return Object.fromEntries(
    Object.entries(value).map(([name, each]) => [
      name,
      redactFields(each, names, secrets, names.test(name)),
    ]),
  );
};

/** The secrets in the value of a header: without its scheme, and for `Basic` also decoded. */
export const secretsOfHeader = (value = ''): readonly string[] => {
  const [, scheme = '', secret = value] = /^(bearer|basic|token) +(.*)$/i.exec(value) ?? [];
  if (scheme.toLowerCase() !== 'basic') return [secret];
  const login = Buffer.from(secret, 'base64').toString();
  // Some services take an API key as the user name, with an empty password.
  const [, user = '', password = ''] = /^(.*?):(.*)$/s.exec(login) ?? [];
  return [secret, password || user];
};

/** The user, password and query of a text that was meant as a URL. It need not be valid. */
export const secretsOfUrl = (text: string): readonly string[] =>
  [/^(?:\w+:\/\/)?(.*)@/s, /[?#](.*)$/s].flatMap((pattern) => pattern.exec(text)?.[1] ?? []);
