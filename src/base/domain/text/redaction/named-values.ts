// SPDX-License-Identifier: Apache-2.0
/**
 * Masks the value that follows the name of a credential, such as `password: x`, in any syntax. The same words also name
 * images, hosts and Secrets, and occur in every error about a login, so the text around the name decides.
 *
 * For each name in a text, the rule finds the separator after it (`SEPARATORS`), decides whether a value follows
 * (`IS_VALUE`), and masks up to the end of that value (`endOfValue`).
 */
import { isListed, isOrdinary } from './ordinary-words.ts';
import { BARE, MASK, MASKED, Q, QUOTED, type RedactionRule } from './rule.ts';

const PASSWORD = 'pass(?:w(?:or)?d|wort|[ _-]?phrase|code)|pwd|psw(?:rd|d)?';
const KEY =
  '(?:api|app|access|account|private|secret|license|signing|encryption|master|auth|client|shared|subscription|hmac|ssh|jwt|session|admin)[ ._-]?key(?:-data)?';
/** The end of a name that suggests a credential: `password`, `apiKey`, `token`, but not `bypass` or `foreign_key`. */
export const NAME = `(?:${PASSWORD}|${KEY}|pass(?<!(?:by|com|sur|proxy_)pass)|(?:master|primary|basic)auth|(?<![a-z])(?:pin|psk|sig|auth|jwt)|pw|secret|token|cred(?:entials?|s)|signature|sess(?:ion)?_?id|authorization|cookie|_key(?<!(?:foreign|primary)_key))`;

/** `PASSWORD_OLD` is a password, and `PASSWORD_FILE` is not. */
const SUFFIX = String.raw`(?:\d{1,2}|(?<=word|key)s|[.-]?(?:hash|value|string|confirm(?:ation)?)|(?<=word|secret|token|key)_(?!file|path|dir|name|ref|ur[il]|len|m[ia][nx]|type|ttl|exp|count|en[acd]|policy|reset|id|time)[a-z\d]{1,16})?`;
const NAMES = new RegExp(String.raw`(${NAME})${SUFFIX}(?![a-z\d_])`, 'gi');
const IS_PASSWORD = new RegExp(`^(?:${PASSWORD})$`, 'i');
const IS_TOKEN = new RegExp(`^(?:${KEY}|token|pass|pw|secret|cred(?:entials?|s))$`, 'i');
const IS_HEADER = /^(?:authorization|cookie)$/i;

/** Builds a pattern that matches only at a given position. */
const sticky = (...parts: Parameters<typeof String.raw>): RegExp =>
  new RegExp(String.raw(...parts), 'iy');

/** Returns the end of the match that begins at a position, or -1 if there is none. */
const endOf = (pattern: RegExp, text: string, at: number): number => {
  pattern.lastIndex = at;
  return pattern.test(text) ? pattern.lastIndex : -1;
};

const GAP = String.raw`(?:[ \t]|\\t){0,64}`;
const NEWLINE = String.raw`(?:\r?\n|\\n)`;
/** The optional ` for user app` in `password for user app is x`. */
const OWNER = String.raw`(?: (?:for|of) (?:user |role )?[^\s:=]{1,64})?`;

/** What can come between a name and its value. The first that matches counts, and its kind selects the test in `IS_VALUE`. */
const SEPARATORS = [
  // Erlang's `{password, <<"x">>}`, and a validation error such as `password: invalid value "x"`.
  {
    kind: 'pair',
    pattern: sticky`(?<=\{\w{1,64}), ?(?=<<|\\?")|${Q}(?:: (?:rejected|invalid))? value:? (?=\[|\\?["'])`,
  },
  // `"name": "PASSWORD", "value": "x"`
  { kind: 'pair', pattern: sticky`${Q},?(?:\s|\\n){0,64}${Q}value${Q}${GAP}[:=]${GAP}` },
  // `('password', 'x')`
  { kind: 'pair', pattern: sticky`(?<=[(\[,] ?b?\\?["'][\w.-]{1,64})\\?["'], ?(?=b?\\?["'](?!-))` },
  // YAML with the value on the next line, as after `password: |`.
  {
    kind: 'pair',
    pattern: sticky`:${GAP}(?:[|>][+-]?)?${NEWLINE} {1,64}(?:- )?(?![\s-]|[\w.-]{1,64}:\s|at )`,
  },
  // `Key (token)=(x)`, `password("x")`, `password[x]`
  { kind: 'pair', pattern: sticky`(?:\)=(?=\()|(?=\(\\?["']|\[[^\]\d]))` },
  // `password=x`, `'password' => 'x'`, `password%3Dx`
  {
    kind: 'equals',
    pattern: sticky`${Q}(?:\]|>>)?(?:[ \t]{1,64}={1,3}(?!>)${GAP}|${GAP}(?:=>|:=|->)${GAP}|=(?: (?![\w.-]{1,64}=))?|%3[AD]|\\u003d)`,
  },
  // `password: x`, `"password":"x"`
  { kind: 'colon', pattern: sticky`${Q}\]?${GAP}[:\uff1a](?!:)${GAP}` },
  // `password is x`, `password was changed to x`
  {
    kind: 'space',
    pattern: sticky`${OWNER}(?: (?:is|was|used|provided|given|(?:is |was )?(?:set|changed|reset) to):?|:) (?![a-z]{1,9}: |too short: )`,
  },
  // `password is incorrect: x`
  {
    kind: 'colon',
    pattern: sticky` (?:is |was )?(?:incorrect|invalid|wrong|rejected|mismatch|too short): (?:got )?`,
  },
  // `password x`, and `password | x` in a table.
  { kind: 'space', pattern: sticky`(?: \|)?[ \t]{1,64}(?:- )?` },
] as const;

/** Lookbehinds for what precedes the name. They are tried at the end of the name. */
const BEFORE = {
  /** `--token`, or a directive such as `requirepass`. */
  option: sticky`(?<=(?:^|[\s"'\[])--?[\w.-]{1,64}|requirepass|(?:master|primary)auth|(?:root|bind)pw)`,
  /** `API_TOKEN`, `db_pass` */
  variable: /(?<=[A-Z]_[A-Z]{2,12}|[a-z]_(?:password|pass|token|secret)|api_key)/y,
  /** A path, an image, a ServiceAccount or a host. */
  object: sticky`(?<=(?:(?<!\\)/|serviceaccount:|arn:[\w:-]{1,80}:|\b(?:image|volume|container|lookup|deployment|service|pod|secret|configmap) \\?"?|taint \{)[a-z\d.-]{1,63})`,
  /** Phrases of Kubernetes that are followed by the name of a key or by an error. */
  kubelet: sticky`(?<=non-existent secret key|require authorization)`,
  /** An operation that has failed, as in `fetching token: ...`. Go joins the parts of an error with colons. */
  failure: sticky`(?<=\b(?:get|fetch|read|load|creat|refresh|obtain|retriev|sync|find|request|generat|acquir)(?:e|t?ing)? (?:(?!with|using)[\w-]{1,24} ){0,3}[\w-]{1,24})`,
  /** A word that announces a value: `invalid token`, `using secret`. */
  cue: sticky`(?<=\b(?:with|using|and|invalid|bad|wrong|incorrect|expired|revoked|rejected|unknown|got|client|shared|access|auth|api|bearer|refresh|session|user \S{1,64}) (?:\w{1,12} (?=key))?\w{1,16}|api ?key)`,
  /** A parser's token, a key of a Secret, or a route. */
  other: sticky`(?<=(?:unexpected|unrecognized|near|find key|pull) [\w.-]{1,64}|/[\w.-]{1,63})`,
  /** `reset-password`, `auth.token` */
  hyphenated: sticky`(?<=[.-][a-z]{1,16})`,
  /** The name is one item in a list of names, and not the first half of a pair. */
  inList: sticky`(?<=(?:["'], ?|(?<![\[,] ?)\[)b?\\?["']\w[\w.]{0,64})\\?["'],|\\?["'], ?\\?["'][\w.]{0,64}_(?:key|password|token|secret|user|host|url)\\?["']`,
};

/** Patterns that are tried at the start of the value. */
const AHEAD = {
  /** No value, or a placeholder: `***`, `""`, `<nil>`, `${PASSWORD}`. */
  nothing: sticky`\s|$|${MASKED}|(?:\?|\$\d{1,3}|%s|\*{1,64}|""|''|<(?:nil|none)>|\$\{\w{1,64}\}|\(\?\)|[-=<>!&|{\[]{1,2}(?!\])|\[\]|\{\}|\\?["'][,:]?(?=\s|$)|[,;.)}](?=\s|$))(?![^\s,;)}\]])`,
  /** `8080`, `v1.2.3`, `latest` */
  portOrTag: sticky`(?:\d{1,5}|v?\d{1,4}(?:\.\d{1,4}){1,3}(?:-[\w.]{1,32})?|v\d{1,4}|latest)(?![^\s"'\\,:;/)\]@])`,
  /** The start of an error message: `401 Unauthorized`, `secret "db" not found`, a URL or a file path. */
  error: sticky`[1-5]\d\d [a-z]|[\w.]{1,64} \\?"[^"]{1,253}" (?:not found|is forbidden|already)|(?:https?://|net/http|i/o |/(?:var|etc|run|tmp|home|app|mnt|opt|usr)/)`,
  /** Two words of a sentence: `request failed`. */
  phrase: /[A-Za-z][a-z\d/-]{0,32}(?:: | (?!\w{1,32}[:=]))[\w"'/]/y,
  /** The last word of its line. */
  lastWord: /\S{1,256}$/my,
  /** A word or an identifier without digits: `login`, `refreshToken`. */
  word: /[A-Za-z][a-z]{0,19}(?:[_.-]?[A-Za-z][a-z]{1,19}){0,5}[.,:;)]?(?:\s|$)/y,
  /** `db-login`, `shop/db` */
  objectName: /\\?["'`]?[a-z\d]{1,63}[./-][a-z\d./-]{1,253}(?![^\s"'`\\:,])/y,
  /** A value that the sentence then rejects: `abc123 is invalid`. */
  verdict: sticky`\S{1,256} (?:(?:is |was |has )?(?:invalid|expired|rejected|revoked|not valid)|for user)\b`,
  /** An option, a remark in parentheses, another field, a small number or punctuation: `--verbose`, `ttl=5`. */
  remark: sticky`--?[a-z]|\([\w-]{1,32}(?:[ :=]|\):)|[\w.]{1,32}=[^\s=]|\d{1,3}(?![^\s,.:/])|[^\w\s]{1,3}(?:\s|$)`,
};
/** Captures a word without the punctuation around it: `expired` in `(expired),`. */
const WORD =
  /[([]?([a-z][\w']{0,63}?)(?=(?:\(\d{1,4}\))?[.,:;!?)}\]"'`\\]{0,4}(?:\s|$)|\\?[",]{2}|\\n)/iy;

/** The name of a credential in a text. `start` is where its value would begin. */
interface Candidate {
  readonly text: string;
  readonly name: string;
  readonly nameEnd: number;
  readonly start: number;
}

const follows = ({ text, nameEnd }: Candidate, key: keyof typeof BEFORE): boolean =>
  endOf(BEFORE[key], text, nameEnd) >= 0;
const begins = ({ text, start }: Candidate, key: keyof typeof AHEAD): boolean =>
  endOf(AHEAD[key], text, start) >= 0;

const wordAt = ({ text, start }: Candidate): string => {
  WORD.lastIndex = start;
  return WORD.exec(text)?.[1] ?? '';
};

const isProse = (candidate: Candidate): boolean =>
  isOrdinary(wordAt(candidate)) || begins(candidate, 'error');

const isLiteral = (candidate: Candidate): boolean =>
  /^(?:true|false|null|nil|none|undefined)$/i.test(wordAt(candidate));

/** The name is part of an object's name, as in `image "shop/token:main"`, but not in `user/password: …` or `service token: …`. */
const isObjectName = (candidate: Candidate): boolean => {
  const { text, name, nameEnd, start } = candidate;
  if (!follows(candidate, 'object') || /["'\\]/.test(text.charAt(start))) return false;
  const isLabel = text.startsWith(': ', nameEnd);
  if (IS_PASSWORD.test(name)) return !isLabel && follows(candidate, 'hyphenated');
  return !(isLabel && IS_TOKEN.test(name));
};

/** The text after the colon continues an error message, as in `token: request failed`. */
const continuesSentence = (candidate: Candidate): boolean => {
  // `password`, `pwd`, `pin` and the like, but not `private key` or `primaryauth`.
  const isPassword = /^p(?!r)/i.test(candidate.name);
  // A word such as "unlimited" looks like a participle, but alone after a colon it is more likely the password.
  if (isPassword && !begins(candidate, 'phrase'))
    return isListed(wordAt(candidate)) || begins(candidate, 'error');
  if (isProse(candidate)) return true;
  const isPrefix = candidate.name === 'auth' || (!isPassword && follows(candidate, 'failure'));
  return isPrefix && begins(candidate, 'phrase') && !begins(candidate, 'verdict');
};

const isValueAfterColon = (candidate: Candidate): boolean => {
  const { name, nameEnd, start } = candidate;
  if (isObjectName(candidate) || follows(candidate, 'kubelet')) return false;
  // In `Authorization: Token abc`, the first word is the scheme, and not the start of a sentence.
  if (/^(?:token|key|jwt|oauth|signature)$/i.test(wordAt(candidate)) && IS_HEADER.test(name))
    return true;
  const hasSpace = start > nameEnd + 1;
  if (hasSpace) return !continuesSentence(candidate);
  if (isLiteral(candidate)) return false;
  if (name !== name.toLowerCase()) return true;
  // `auth:8080` is an address, and `auth:login` an operation.
  if (begins(candidate, 'portOrTag'))
    return name.startsWith('p') && !follows(candidate, 'hyphenated');
  return name !== 'auth' || !begins(candidate, 'word');
};

const isValueAfterSpace = (candidate: Candidate): boolean => {
  const { name } = candidate;
  if (isProse(candidate) || begins(candidate, 'remark') || follows(candidate, 'other'))
    return false;
  if (IS_PASSWORD.test(name) || follows(candidate, 'option') || follows(candidate, 'variable'))
    return true;
  if (!IS_TOKEN.test(name)) return false;
  const isAnnounced =
    follows(candidate, 'cue') ||
    begins(candidate, 'verdict') ||
    / is:? $|^ for user /.test(candidate.text.slice(candidate.nameEnd, candidate.start));
  // The words "secret" and "secret key" usually precede the name of a Secret or of one of its keys.
  if (/^secret(?: key)?$/i.test(name))
    return name !== 'Secret' && isAnnounced && !begins(candidate, 'objectName');
  return isAnnounced || begins(candidate, 'lastWord') || !begins(candidate, 'word');
};

const IS_VALUE: Record<(typeof SEPARATORS)[number]['kind'], (candidate: Candidate) => boolean> = {
  pair: (candidate) => !follows(candidate, 'inList'),
  equals: (candidate) => !isLiteral(candidate),
  colon: isValueAfterColon,
  space: isValueAfterSpace,
};

/** Builds the pattern for text in brackets. The closing bracket is missing if the text was cut off. */
const within = (open: string, close: string): string =>
  `\\${open}(?:${QUOTED}|[^\\${close}\\n]){0,4096}\\${close}?`;
/** A value in quotes or brackets, also as languages print it: `b'…'`, `Some("…")`, `[]string{"…"}`, `string(9) "…"`. */
const ENCLOSED = sticky`(?:[bur]|\s{0,64}string\(\d{1,5}\) |\(string\) \(len=\d{1,5}\) )?(?:${QUOTED})(?:\w${BARE})?|(?:(?:Some|Secret\w{0,8}|String|Optional)?${within('(', ')')}|(?:\[\]\w{1,8})?${within('{', '}')}|${within('[', ']')}|${within('<', '>')})${BARE}`;
const UNQUOTED = sticky`(?:(?:bearer|basic) )?\S${BARE}`;
/** The value of a header. It runs to the end of the line, or of the string that encloses it. */
const REST_OF_LINE = /.*?(?=(?<![=\\])["'](?:[}\]]|,"|\s|$)|$)/my;
/** The rest of a password with spaces, up to the next field. */
const MORE_WORDS = /(?: [a-z\d]{1,32}){1,8}?(?=[;,}"\r\n]|$| [\w.-]{1,32}[:=])/iy;

const endOfValue = ({ text, name, start }: Candidate): number => {
  const enclosed = endOf(ENCLOSED, text, start);
  if (enclosed >= 0) return enclosed;
  if (IS_HEADER.test(name)) return endOf(REST_OF_LINE, text, start);
  const end = endOf(UNQUOTED, text, start);
  if (!/^p/i.test(name)) return end;
  // A password may have spaces. The further words are masked too, unless they read like a sentence.
  const further = endOf(MORE_WORDS, text, end);
  if (further < 0) return end;
  return text.slice(end, further).split(' ').some(isOrdinary) ? end : further;
};

/** Returns the candidate at a name, if a value follows it. */
const candidateAt = (text: string, name: string, nameEnd: number): Candidate | undefined => {
  for (const { kind, pattern } of SEPARATORS) {
    const start = endOf(pattern, text, nameEnd);
    if (start < 0) continue;
    const candidate = { text, name, nameEnd, start };
    return !begins(candidate, 'nothing') && IS_VALUE[kind](candidate) ? candidate : undefined;
  }
  return undefined;
};

/** A value may end with the next name, as in `token=a,password: b`, so this much of it is searched too. */
const OVERLAP = 32;

export const NAMED_VALUES: RedactionRule = {
  hints: 'pass pw psw psk pin key auth sig jwt secret token cred sess cookie'.split(' '),
  apply: (text) => {
    let result = '';
    // The text up to here is already in `result`, or masked.
    let copied = 0;
    NAMES.lastIndex = 0;
    for (let match = NAMES.exec(text); match !== null; match = NAMES.exec(text)) {
      // A password may itself end with such a name.
      if (NAMES.lastIndex === copied && !/^(?::| =)/.test(text.slice(copied, copied + 2))) continue;
      const candidate = candidateAt(text, match[1] ?? '', NAMES.lastIndex);
      if (candidate === undefined) continue;
      if (candidate.start > copied) result += text.slice(copied, candidate.start) + MASK;
      copied = Math.max(copied, endOfValue(candidate));
      NAMES.lastIndex = Math.max(candidate.nameEnd, copied - OVERLAP);
    }
    return result + text.slice(copied);
  },
};
