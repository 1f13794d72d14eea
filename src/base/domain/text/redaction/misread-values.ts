// SPDX-License-Identifier: Apache-2.0
/**
 * Masks the values that a parser quotes when it cannot read them. If a URL lacks a character, or two settings are swapped,
 * such a value is a password in the place of a host, a port or a number, and nothing marks it as a password.
 */
import { isListed } from './ordinary-words.ts';
import { MASK, MASKED, pattern, Q, QUOTED, type RedactionRule, rule, VALUE } from './rule.ts';

/** An empty value, a quantity, a variable that was not expanded, or the address that Kubernetes puts into `NAME_PORT`. */
const HARMLESS = /^(?:|-?\d{1,5}(?:[.,]\d{1,3})? ?[a-z%]{0,3}|\$[({]\w+[)}]|tcp:\/\/[\d.:]+)$/i;

/** The phrases after which parsers quote a value that they could not convert. */
const CONVERSIONS = [
  String.raw`strconv\.\w{1,16}: parsing `,
  String.raw`converting (?=\\?["'].{0,256}? to type)`,
  'cast to integer value as ',
  String.raw`int\(\) with base \d{1,2}: b?`,
  'string to float: ',
  'input string:? ',
  'input_value=',
  'unmarshal !!str ',
  'invalid type: string ',
  'invalid (?:integer value|duration|percent-encoded token:|URI query parameter:) ',
  String.raw`invalid value for \w{1,8}\(\): `,
  String.raw`missing \\?"=\\?" after `,
].join('|');

/** Group 1 is the phrase and group 2 the value: `strconv.Atoi: parsing "x"`, `invalid port: x`, `tcp/x: unknown port`. */
const REJECTED = [
  pattern`(${CONVERSIONS})(${QUOTED})`,
  pattern`((?:invalid|nonnumeric|bad) port(?: number)?: )(${VALUE})`,
  pattern`(\btcp/)(${MASKED}|\S{1,256}(?=: (?:unknown port|Servname|nodename)))`,
];

const unlessHarmless = (all: string, kept: string, value: string): string => {
  const bare = value.replace(/^\\{0,7}["'`]|\\{0,7}["'`]$/g, '');
  return HARMLESS.test(bare) || isListed(bare) ? all : kept + MASK;
};

export const MISREAD_VALUES: readonly RedactionRule[] = [
  rule(
    ['@'],
    // A host name never has an `@`. The text before it is the end of a password that contained one.
    pattern`(\b(?:host(?: ?name)?|UnknownHostException|lookup|resolve|ENOTFOUND|EAI_AGAIN|server (?:on|at)|socket|connect(?:ing|ion)? to|getaddrinfo for)${Q}(?:: ?| |=)\(?${Q})(?![\\"']|(?:git|rabbit)@)(?:(?!://)[^\s"]){1,256}(?=@(?!sha\d)[\w[])`,
    // A URL without its colon or a slash, and one without a scheme whose host is a Service.
    /((?:\/\/|:\/)(?!\/))[\w.%-]{0,64}:(?!\d{1,5}\/)[^\s"]{1,256}(?=@(?!sha\d)[\w[])/g,
    /((?:^|[\s"'=([])[\w+./-]{1,64}:)(?![\\/])[^\s"]{1,128}(?=@(?!sha\d|latest\b|kubernetes)[a-z][a-z\d-]{0,62}(?:\.[\w-]{1,63}\.svc\b|(?![\w.-])))/g,
  ),
  {
    hints:
      'strconv.|converting |cast to|int()|to float|input string|input_value|!!str|invalid type|invalid integer|invalid duration|percent-enc|invalid uri|value for |" after | port: |port number|tcp/'.split(
        '|',
      ),
    apply: (text) => REJECTED.reduce((rest, regex) => rest.replace(regex, unlessHarmless), text),
  },
];
