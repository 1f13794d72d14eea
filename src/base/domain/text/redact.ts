// SPDX-License-Identifier: Apache-2.0
/**
 * Masks credentials in all text from outside: logs, spans, messages of Kubernetes, annotations, alerts, commits and the
 * errors of servers. This is the only such mask, and its rules are in the folder `redaction`. Apply it before the text
 * is split or shortened, because a credential is recognized by the text around it.
 */
import { ARGUMENTS } from './redaction/arguments.ts';
import { CREDENTIALS } from './redaction/credentials.ts';
import { hintSearch, NOT_ASCII } from './redaction/hint-search.ts';
import { withoutKnown } from './redaction/known-secrets.ts';
import { MISREAD_VALUES } from './redaction/misread-values.ts';
import type { RedactionRule } from './redaction/rule.ts';

// biome-ignore lint/suspicious/noControlCharactersInRegex: these are a terminal's CSI and OSC sequences
const ESCAPES = /(?:\x1b\[|\x9b)[0-?]*[ -/]*[@-~]|\x1b\][^\x07\x1b\n]*(?:\x07|\x1b\\)|\u200b/g;
/** Removes color codes and zero-width spaces first, because they could split a name such as `password`. */
const INVISIBLE: RedactionRule = {
  hints: ['\x1b', NOT_ASCII],
  apply: (text) => text.replace(ESCAPES, ''),
};

const RULES = [INVISIBLE, ...ARGUMENTS, ...CREDENTIALS, ...MISREAD_VALUES];
/** Returns a bit set in which bit `i` says that the text has a hint of rule `i`, so that the rule may match. */
const hintsIn = hintSearch(RULES.map(({ hints }) => hints));
/** The index in `RULES` after `INVISIBLE` and the rules for arguments. */
const FIRST_CREDENTIAL_RULE = 1 + ARGUMENTS.length;

/** Applies the rules in order. It skips each rule without a hint in the text, and stops when no later rule has one. */
const applyRules = (original: string, firstRule = 0): string => {
  let text = original;
  let hintBits = hintsIn(text);
  for (let index = firstRule; hintBits >>> index !== 0; index += 1) {
    const hasHint = ((hintBits >>> index) & 1) === 1;
    if (!hasHint) continue;
    const masked = RULES[index]?.apply(text) ?? text;
    if (masked !== text) hintBits = hintsIn(masked);
    text = masked;
  }
  return text;
};

/**
 * Masks credentials, and the quoted arguments and queries that may be one. The names of objects, images and users stay.
 * @param secrets the secrets of the request that the text responds to, in case the server repeats them
 */
export const redact = (text: string, secrets: readonly string[] = []): string =>
  applyRules(secrets.length === 0 ? text : withoutKnown(text, secrets));

/** Tests a value that is either shown whole or not at all. A quoted argument or a query alone does not count. */
export const hasCredential = (text: string): boolean =>
  applyRules(text, FIRST_CREDENTIAL_RULE) !== text;

/** How many characters at the end of a truncated text are searched for its last word. */
const MAX_WORD = 128;

/** Drops the last word of a truncated text. It may be the start of a credential that can no longer be recognized. */
export const withoutCutWord = (start: string): string =>
  start.slice(0, -MAX_WORD) + start.slice(-MAX_WORD).replace(/(?<![^\s"])[^\s"]+$/, '');

/** How many characters of a text are kept for masking. No message shows nearly as many. */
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

/** Returns the secret in an authorization header, without its scheme. For `Basic`, the decoded password is added. */
export const secretsOfHeader = (value = ''): readonly string[] => {
  const [, scheme = '', secret = value] = /^(bearer|basic|token) +(.*)$/i.exec(value) ?? [];
  if (scheme.toLowerCase() !== 'basic') return [secret];
  const login = Buffer.from(secret, 'base64').toString();
  // Some services take an API key as the user name, with an empty password.
  const [, user = '', password = ''] = /^(.*?):(.*)$/s.exec(login) ?? [];
  return [secret, password || user];
};

/** Returns the user, password and query of a URL, which need not be valid. */
export const secretsOfUrl = (text: string): readonly string[] =>
  [/^(?:\w+:\/\/)?(.*)@/s, /[?#](.*)$/s].flatMap((pattern) => pattern.exec(text)?.[1] ?? []);
