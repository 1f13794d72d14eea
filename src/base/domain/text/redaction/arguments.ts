// SPDX-License-Identifier: Apache-2.0
/** Finds quoted arguments, queries and variables. Nothing shows which of them is a credential, so all are masked. */
import { pattern, Q, QUOTED, type RedactionRule, rule } from './rule.ts';

/**
 * Builds the pattern for a command between `start` and `end`. It keeps the program and masks the arguments. The end may
 * be missing if the message was cut off.
 */
const command = (start: string, end: string): RegExp =>
  new RegExp(
    String.raw`(${start}(?![\w./-]{0,256}(?:${end}|$))(?:[\w./-]{1,256} )?).+?(?=${end}|$)`,
    'gs',
  );

const QUOTE = String.raw`\\{0,7}"`;

export const ARGUMENTS: readonly RedactionRule[] = [
  // As the kubelet, runc and crun quote the command of a probe, a hook or a container: `command "check -p x" timed out`.
  rule(
    ['command ', 'hook (', 'exec: ', '": stat ', 'file `'],
    command(
      String.raw`\bcommand(?: timed out:)? ${QUOTE}`,
      String.raw`${QUOTE} timed out|(?<!\\)"(?=[\s:,.;)]|$)(?!.{0,1024}?" timed out)`,
    ),
    command(
      String.raw`\b(?<!unknown )command '(?![\w./-]{0,256}')`,
      String.raw`' exited with|'(?=[,:.]|$| (?:failed|returned|timed|not|is|was)\b)(?!.{0,1024}?' exited with)`,
    ),
    command(String.raw`\bhook \(\[`, String.raw`\]\) for `),
    command(String.raw`\bexec: ${QUOTE}`, `${QUOTE}: [a-z]{1,32} `),
    command('": stat ', ': (?:no such|not a|permission|file name)'),
    command('executable file `', '` not found'),
  ),
  // The query of a URL: everything after the `?` in `/login?code=abc`.
  rule(
    ['?'],
    /("https?:\/\/[^\s"?]*\?)(?:\\[^"]|[^"\\\n]){1,16384}/g,
    /([\w/]\?)[\w%][^\s"]*?(?=\\?"|\s|$)/g,
  ),
  // As the runtime, validation and webhooks quote variables and arguments: `env[0].value: Invalid value: "x"`.
  rule(
    ['variable', 'value', 'args', 'command'],
    /(environment variable:? \\?"[\w.-]*=)(?:\\.|[^"\\\n]){1,16384}/g,
    pattern`((?:\]\.value|\.(?:args|command)\[\d+\]): \w+ value: |"value\\?": ?|,\s{0,64}Value: ?)(?:${QUOTED})`,
    pattern`(\b(?:args|command)${Q}: ?(?:\[\]string\{|\[(?!\])))(?:${QUOTED}|[^\]}]){1,16384}`,
  ),
];
