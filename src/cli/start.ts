// SPDX-License-Identifier: Apache-2.0
import { basename } from 'node:path';
import { createInterface } from 'node:readline/promises';
import { isatty } from 'node:tty';
import { visible } from './page.ts';
import { completeCommandLine, runCommandLine, type Surroundings } from './program.ts';

/** Asks on standard error, so that `-o json` stays JSON. Ctrl+C and Ctrl+D end the program. */
/** The LF of a CRLF can arrive after its CR has ended the previous answer, but nobody answers this fast. */
const STRAY_NEWLINE_MS = 200;

const confirm = async (question: string): Promise<boolean> => {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  const ask = () => terminal.question(`${visible(question)} [y/N] `).catch(() => process.exit(130));
  const askedMs = performance.now();
  const first = await ask();
  const isStray = first === '' && performance.now() - askedMs < STRAY_NEWLINE_MS;
  const reply = isStray ? await ask() : first;
  terminal.close();
  return /^y(es)?$/i.test(reply.trim());
};

/** Runs the command line of this process, or completes one: kubectl asks for that by another name of this program. */
export const start = async (
  called: Pick<Surroundings, 'program' | 'commands' | 'also'>,
): Promise<void> => {
  const { argv, argv0, env, stdout, stderr } = process;
  const surroundings = {
    ...called,
    environment: env,
    out: (text: string) => stdout.write(text),
    complain: (text: string) => stderr.write(text),
    columns: stdout.isTTY ? stdout.columns : null,
    isColoured: stdout.isTTY && !env['NO_COLOR'],
    now: Date.now,
    confirm: stderr.isTTY && isatty(0) ? confirm : undefined,
  };
  // Whoever reads may have heard enough, such as `head`.
  stdout.on('error', () => process.exit());
  const words = argv.slice(2);
  if ([argv0, argv[1] ?? ''].some((name) => basename(name).startsWith('kubectl_complete-'))) {
    return completeCommandLine({ ...surroundings, argv: words });
  }
  if (words[0] === '__complete') {
    return completeCommandLine({ ...surroundings, argv: words.slice(1) });
  }
  process.exitCode = await runCommandLine({ ...surroundings, argv: words });
};
