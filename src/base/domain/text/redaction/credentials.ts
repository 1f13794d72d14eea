// SPDX-License-Identifier: Apache-2.0
/** The rules that mask unknown credentials in a text, by where they appear, by their names and by their shapes. */
import { NAME, NAMED_VALUES } from './named-values.ts';
import { isOrdinary } from './ordinary-words.ts';
import { MASK, pattern, Q, QUOTED, type RedactionRule, rule, VALUE } from './rule.ts';

/** What separates two arguments: spaces on a command line, or quotes and a comma in a list. */
const NEXT_ARGUMENT = String.raw`(?: {1,8}|\\?["'], ?)`;

/** Matches the value of a short option, which is a password only for some programs. */
const option = (programs: string, flag: string): RegExp =>
  new RegExp(String.raw`(\b(?:${programs})\b.{0,300}?[ "']${flag})${VALUE}`, 'g');

/** Up to four options between the arguments of a command, such as `--insecure` or `--api S3v4`. */
const FLAGS = String.raw`(?:--(?:api|path) \S{1,8} |--?[a-z]\S{0,64} ){0,4}`;

/** Matches a command up to its password, which comes after `before` other arguments. */
const positional = (command: string, before: number): string =>
  String.raw`(?:${command}) ${FLAGS}(?:[^\s-]\S{0,256} ${FLAGS}){${before}}`;

/** Commands that take a password as a plain argument, such as `mc alias set NAME URL USER PASSWORD`. */
const POSITIONAL = [
  positional('alias set|config host add', 3),
  positional('admin user add', 2),
  positional('rabbitmqctl .{0,64}?(?:add_user|change_password|authenticate_user)', 1),
  positional(String.raw`htpasswd(?= -\w{0,4}n)`, 1),
  positional(String.raw`(?:htpasswd|mosquitto_passwd)(?=(?: -\w){0,3} -\w{0,4}b)`, 2),
  positional('(?:vault|bao) (?:login|operator unseal)|etcdctl user add', 0),
  String.raw`(?:SETUSER|setuser) [^>\n]{1,256}>`,
  String.raw`echo (?:-n )?(?=\S{1,256} ?\|.{0,256}?(?:passwd|--password-stdin))`,
].join('|');

/** Builds a rule that masks the second group of a pattern, unless that is just the next word of a sentence. */
const unlessProse = (hints: RedactionRule['hints'], regex: RegExp): RedactionRule => ({
  hints,
  apply: (text) =>
    text.replace(regex, (all, kept: string, value: string) =>
      isOrdinary(/^[a-z']+(?![^\s.:,])/i.exec(value)?.[0] ?? '') ? all : kept + MASK,
    ),
});

/** The length from which a word may be a random token. */
const MIN_RANDOM = 24;

/**
 * A fast test for a word that is long enough to be a random token. It jumps ahead by that length, and reads backwards to
 * the last space or punctuation.
 */
const hasLongWord = (text: string): boolean => {
  for (let start = 0; start + MIN_RANDOM <= text.length;) {
    let at = start + MIN_RANDOM - 1;
    while (at >= start && (text.charAt(at) >= '/' || text[at] === '+')) at -= 1;
    if (at < start) return true;
    start = at + 1;
  }
  return false;
};

/** Random text has several runs of digits between letters of both cases. A class name does not. */
const isRandom = (word: string): boolean =>
  /[A-Z]/.test(word) && /[a-z]/.test(word) && word.split(/\d+/, 4).length > 3;

const maskRandomWords = (text: string): string => {
  if (!hasLongWord(text)) return text;
  return (
    text
      // A line of a PEM block whose first line was cut off.
      .replace(/^([ \t]*)(?!\/[a-z]+\/|[a-f\d]+$)[A-Za-z\d+/]{60,}=*$/gm, `$1${MASK}`)
      .replace(/(?<![\w+])[\w+]{24,}=*/g, (word) => (isRandom(word) ? MASK : word))
  );
};

export const CREDENTIALS: readonly RedactionRule[] = [
  // A private key in PEM format. The empty first group means that nothing of the match is kept.
  rule(['-----begin'], /()-----BEGIN [A-Z ]{0,32}PRIVATE KEY.*?(?:-----END [A-Z ]{0,64}-----|$)/gs),
  // The user and password in a URL: `postgres://app:hunter2@db`.
  rule(
    ['@'],
    /(:\\?\/\\?\/)(?!git@)(?:[^\s/:"]{0,256}:(?:(?!:\/\/|",)\S){0,4096}|[^\s/"]{1,4096})(?=@(?!sha256:))/g,
    // Without a scheme, as in Go's MySQL driver: `app:hunter2@tcp(db:3306)`.
    /(^|[\s"'=([])(?!mailto:)[\w.-]{1,64}:(?!\\?\/)(?:[^\s"]{1,128}(?=@(?:tcp|unix)?\()|[^\s"]{1,128}(?=@(?!sha\d)[\w.-]{0,128}(?::\d|\/)))/g,
    // Oracle's user/password@host, unlike an image with a digest, a package with a version or a Git revision.
    /((?:^|[\s"'=]|oracle:\w{1,8}:)\w{1,64}\/)(?:"[^"]{0,128}"|[^\s/@]{1,128})(?=@(?!sha\d+:|v\d|latest\b|\d{1,9}(?:\.\d{1,9}){0,2}(?![\d.])))/g,
  ),
  // A URL that was cut before its `@`, and one that is encoded.
  rule(
    ['://', '%2f%2f'],
    /((?<!docker|oci):\/\/)[\w.%-]{0,64}:(?![\d$<{]|port\b)[^\s/@"]{1,256}$/gim,
    /(%3A%2F%2F)[\w.-]{0,64}%3A\S{1,256}(?=%40)/gi,
  ),
  // Go's flag parser: `invalid value "hunter2" for flag -password`.
  rule(
    [' for flag '],
    pattern`(invalid value )\\?"[^"]{0,256}"(?= for flag -[\w.-]{0,64}${NAME}\b)`,
  ),
  // Go quotes a password as a port if it has a character that needs escaping.
  rule(['invalid port'], /(invalid port \\?":)[^"\\]+/g),
  // XML elements that are named as a credential: `<password>hunter2</password>`.
  rule(
    ['<'],
    pattern`(<[\w:.-]{0,40}${NAME}(?: [^<>]{0,100})?>|<\w{1,16} (?:name|key)="[\w.-]{0,64}${NAME}">|${NAME}</(?:name|key)>\s{0,64}<(?:value|string)>)(?!\s{0,64}<[^!]| [a-z])(?:<!\[CDATA\[.*?(?:\]\]>|(?!.))|\s{0,64}[^<\n]+)`,
  ),
  // A variable in JSON whose value comes before its name: `"value": "hunter2", "name": "DB_PASSWORD"`.
  rule(
    ['"value'],
    pattern`("value${Q}: ?)\\?"(?:\\.|[^"\\]){0,512}\\?"(?=, ?${Q}name${Q}: ?${Q}[\w.-]{0,63}${NAME}\\?")`,
  ),
  // Password options of database clients and other tools: `mysql -phunter2`, `curl -u app:hunter2`.
  rule(
    [' -', '"-', "'-"],
    option(String.raw`mysql\w{0,16}|mariadb`, '-p'),
    option(String.raw`mongo\w{0,16}|sshpass|cqlsh|login|rabbitmqadmin`, `-p${NEXT_ARGUMENT}?`),
    option(String.raw`sqlcmd|bcp|mosquitto_\w{1,16}`, `-P${NEXT_ARGUMENT}?`),
    option(String.raw`ldap\w{1,16}`, `-w${NEXT_ARGUMENT}`),
    option('(?:redis|valkey|keydb)-(?:cli|benchmark)', `-a${NEXT_ARGUMENT}`),
    option(
      'curl|etcdctl',
      `(?:-[a-zA-Z]{0,5}?u${NEXT_ARGUMENT}?|--(?:proxy-)?user(?:=|${NEXT_ARGUMENT}))`,
    ),
  ),
  // Redis Sentinel's `auth-pass main hunter2`, SQL's `IDENTIFIED BY 'hunter2'`, and PDO's arguments in a PHP stack trace.
  rule(
    ['auth-pass', 'identified ', 'pdo-', ':5432:'],
    pattern`(auth-pass \S{1,64} |(?<!revision )identified (?:with \w{1,64} )?by (?:password )?(?!\?))${VALUE}`,
    pattern`(PDO->__construct\('[^']{0,256}', '[^']{0,64}', )(?:${QUOTED})`,
    // A line of .pgpass.
    /(:5432:[\w*-]{1,63}:[\w*-]{1,63}:)\S+/g,
  ),
  unlessProse(
    [
      'alias set',
      'host add',
      'user add',
      'rabbitmqctl',
      'passwd',
      '-stdin',
      'vault ',
      'bao ',
      'setuser',
    ],
    new RegExp(String.raw`(\b(?:${POSITIONAL}))(${VALUE})`, 'g'),
  ),
  // Redis, with or without a user: `AUTH hunter2`, `AUTH app hunter2`.
  unlessProse(
    ['auth ', 'auth"', "auth'", 'auth`', 'auth\\'],
    new RegExp(
      String.raw`((?<![\w-])AUTH(?:${NEXT_ARGUMENT}|" |['\x60], with args beginning with: ))(?![<?=:-])(${VALUE}(?:,? (?!failed|for |to )(?![(:-])${VALUE})?)`,
      'g',
    ),
  ),
  NAMED_VALUES,
  // The value of an authorization header without the header's name: `Bearer abc123xyz`.
  unlessProse(
    ['bearer ', 'basic '],
    /(\b(?:[Bb]earer |Basic (?![A-Za-z][a-z]{1,32}\b)))(?!realm=|error=)([\w.~+/=-]{6}[^\s"',;)\]}\\]*)/g,
  ),
  // JSON Web Tokens, webhook URLs and password hashes.
  rule(
    ['eyj', 'hooks', '$'],
    /()(?<![\w-])eyJ[\w-]{8,}\.[\w.-]+/g,
    /(hooks\.slack\.com\/|discord\.com\/api\/webhooks\/)[^\s"]+/g,
    /()\$(?:2[aby]|apr1|argon2id?|[56])\$[\w$./+=,]{16,}/g,
  ),
  // Tokens with the prefix of their provider, such as `AKIA` of AWS or `ghp_` of GitHub.
  rule(
    'akia asia aiza ghp_ gho_ ghu_ ghs_ ghr_ _pat_ glpat- xox sk_ rk_ sk- hvs.'.split(' '),
    /()\b(?:A[KS]IA|AIza|gh[pousr]_|github_pat_|glpat-|xox[a-z]-|[sr]k_(?:live|test)_|sk-|hvs\.)[\w-]{16,}/g,
  ),
  // Last, any long word that looks random.
  { hints: [...'0123456789+'], apply: maskRandomWords },
];
