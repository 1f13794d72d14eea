// SPDX-License-Identifier: Apache-2.0
/**
 * The command line: flags, help, form of the output and exit codes, the same for every subcommand. Help and completion
 * wait for all that this file imports, so the client and YAML are loaded where they are used.
 */
import { Command, CommanderError, Help, Option } from 'commander';
import { shellQuoted } from '../base/domain/text/shell-quote.ts';
import type { Cluster, connect } from './cluster.ts';
import { EXIT, type ExitCode, Failure } from './exit.ts';
import { Page, visible, visibleLines } from './page.ts';
import type { Answer, Asked, Subcommand } from './subcommand.ts';

/** Where a command line comes from and where its words go. */
export interface Surroundings {
  readonly argv: readonly string[];
  /** How the program is called: `homeostat`, or `kubectl homeostat`. */
  readonly program: string;
  /** The operator's image offers only some. */
  readonly commands: readonly Subcommand[];
  readonly environment: Readonly<Record<string, string | undefined>>;
  readonly out: (text: string) => void;
  readonly complain: (text: string) => void;
  /** Columns of the terminal; `null`: the output goes elsewhere, and lines are not broken. */
  readonly columns: number | null;
  readonly isColoured: boolean;
  readonly now: () => number;
  readonly confirm?: Asked['confirm'];
  /** What this program does besides, told below its subcommands. */
  readonly also?: string;
  /** For tests: instead of the cluster that the flags name. */
  readonly connect?: typeof connect;
}

/** Flags of every subcommand, as kubectl has them. */
interface Flags {
  readonly namespace?: string;
  readonly allNamespaces?: true;
  readonly output?: 'json' | 'yaml' | 'wide' | 'sarif' | 'markdown';
  readonly context?: string;
  readonly kubeconfig?: string;
  readonly requestTimeout?: string;
}

/** Flags of every subcommand. */
export const COMMON = [
  new Option('-n, --namespace <name>', 'namespace; defaults to that of the current context'),
  new Option('-A, --all-namespaces', 'all namespaces'),
  new Option('-o, --output <form>', 'output format').choices([
    'json',
    'yaml',
    'wide',
    'sarif',
    'markdown',
  ]),
  new Option('--context <name>', 'kubeconfig context'),
  new Option('--kubeconfig <file>', 'kubeconfig file; KUBECONFIG or ~/.kube/config by default'),
  new Option(
    '--request-timeout <duration>',
    'how long to wait for each request to the API server, such as 2m; 0: no limit',
  ),
];

/** The help lists these first. */
const DAILY = ['scan', 'status', 'explain', 'approve', 'reject', 'ui'];

const helpOf = ({ summary, examples, more }: Subcommand, program: string): string => {
  const lines = examples.flatMap(([question, line]) => [
    `  # ${question}`,
    `  ${program} ${line}`,
    '',
  ]);
  return [
    summary,
    '',
    'Examples:',
    ...lines,
    ...(more === undefined ? [] : [more.replaceAll('\n', ' '), '']),
  ].join('\n');
};

/** The examples are the indented lines. They stay whole, so that they can be pasted. */
const wrapExceptExamples = (text: string, width: number): string =>
  text
    .split('\n')
    .map((line) => (line.startsWith('  ') ? line : new Help().boxWrap(line, width)))
    .join('\n');

const written = async (answer: Answer, output: Flags['output'], surroundings: Surroundings) => {
  const { columns, isColoured } = surroundings;
  if (output === 'json') return visibleLines(`${JSON.stringify(answer.data, null, 2)}\n`);
  if (output === 'sarif') return visibleLines(`${JSON.stringify(answer.sarif?.(), null, 2)}\n`);
  if (output === 'markdown') return visibleLines(`${answer.markdown?.()}\n`);
  if (output === 'yaml')
    return visibleLines((await import('yaml')).stringify(answer.data, { lineWidth: 0 }));
  const page = new Page({
    width: columns ?? Number.POSITIVE_INFINITY,
    isColoured,
  });
  answer.print(page, output === 'wide');
  return page.toString();
};

const printUpdates = async (answer: Answer, output: Flags['output'], to: Surroundings) => {
  for await (const each of answer.updates ?? [])
    to.out(`${output === 'yaml' ? '---\n' : ''}${await written(each, output, to)}`);
};

const PROGRESS_MS = 5_000;

/** A line now and then, beside the answer: that also suits the log of a pipeline. */
const progressOn = ({ now, complain }: Surroundings): Asked['progress'] => {
  let saidMs = now();
  return (text, isNews = false) => {
    if (!isNews && now() - saidMs < PROGRESS_MS) return;
    saidMs = now();
    complain(`${visible(text)}\n`);
  };
};

/** The program as commander knows it, and what was asked of it. */
interface Prepared {
  readonly program: Command;
  readonly askedWith: (command: Command, args: readonly string[]) => Asked;
  /** The clusters that were asked for and found. */
  readonly clusters: () => Promise<readonly Cluster[]>;
}

const prepare = (surroundings: Surroundings, isSilent = false): Prepared => {
  const { program: called, out, complain, also, environment } = surroundings;
  const connected = new Map<string | undefined, Promise<Cluster>>();
  const program = new Command(called)
    .description('Inspect and control Homeostat: what it detected, what it changed, and why.')
    .configureHelp({ showGlobalOptions: true, boxWrap: wrapExceptExamples })
    .configureOutput({ writeOut: out, writeErr: complain })
    .helpCommand('help [command]', 'Show help for the program or a command')
    .showHelpAfterError('(run with --help for usage)')
    .exitOverride();
  for (const option of COMMON) program.addOption(option);
  if (also !== undefined) program.addHelpText('after', `\n${also}`);
  return {
    program,
    clusters: async () =>
      (await Promise.all([...connected.values()].map((each) => each.catch(() => [])))).flat(),
    askedWith: (command, args) => {
      const flags = command.optsWithGlobals<Flags>();
      return {
        args,
        options: command.opts(),
        namespace: flags.namespace,
        clusterFlags: (['kubeconfig', 'context'] as const).flatMap((name) =>
          flags[name] ? `--${name}=${shellQuoted(flags[name])}` : [],
        ),
        local: { environment, kubeconfig: flags.kubeconfig },
        allNamespaces: flags.allNamespaces === true,
        program: called,
        now: surroundings.now(),
        progress: progressOn(surroundings),
        confirm: surroundings.confirm,
        cluster: (background) => {
          const context = background?.context ?? flags.context;
          const place = { ...flags, context, isSilent, hasNoInput: background !== undefined };
          const cluster = connected.getOrInsertComputed(context, async () =>
            (surroundings.connect ?? (await import('./cluster.ts')).connect)(place, environment),
          );
          // A server tries again: the kubeconfig may have been repaired.
          cluster.catch(() => connected.delete(context));
          return cluster;
        },
        contexts: async () => {
          const files = await import('../kubernetes/client/transport/kubeconfig-files.ts');
          const all = await files.contextNames({ path: flags.kubeconfig, environment });
          return { all, chosen: flags.context };
        },
      };
    },
  };
};

const closeAll = (clusters: readonly Cluster[]): Promise<unknown> =>
  Promise.all(clusters.map(({ transport }) => transport.close()));

/** Runs one command line and returns its exit code. */
export const runCommandLine = async (surroundings: Surroundings): Promise<ExitCode> => {
  const { argv, program: called, commands, out, complain } = surroundings;
  const { program, askedWith, clusters } = prepare(surroundings);
  let code: ExitCode = EXIT.fine;
  const daily = DAILY.flatMap((name) => commands.filter((each) => each.name === name));
  for (const subcommand of new Set([...daily, ...commands])) {
    const command = program
      .command([subcommand.name, subcommand.args].filter(Boolean).join(' '))
      .summary(subcommand.summary)
      .helpGroup(daily.includes(subcommand) ? 'Daily commands:' : 'Commands:')
      .description(helpOf(subcommand, called));
    for (const [flags, meaning] of subcommand.options ?? []) command.option(flags, meaning);
    command.action(async () => {
      const { output } = command.optsWithGlobals<Flags>();
      if (output === 'sarif' && subcommand.hasSarif !== true)
        throw new Failure(EXIT.usage, `${subcommand.name} has no SARIF output: use -o json`);
      if (output === 'markdown' && subcommand.hasMarkdown !== true)
        throw new Failure(EXIT.usage, `${subcommand.name} has no Markdown output: omit -o`);
      if (output !== undefined && subcommand.ownsOutput)
        throw new Failure(EXIT.usage, `${subcommand.name} has only one output format: omit -o`);
      const answer = await subcommand.run(askedWith(command, command.args));
      out(await written(answer, output, surroundings));
      await Promise.all([answer.running, printUpdates(answer, output, surroundings)]);
      code = answer.code ?? EXIT.fine;
    });
  }
  try {
    await program.parseAsync([...argv], { from: 'user' });
    return code;
  } catch (error) {
    // Help and the version are no mistake; Commander has already printed any error.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.fine : EXIT.usage;
    const { complaintOf } = await import('./complaint.ts');
    const { code: failed, text } = complaintOf(error, (await clusters())[0]?.server ?? '');
    complain(`${called}: ${text}\n`);
    return failed;
  } finally {
    await closeAll(await clusters());
  }
};

const flagNames = (flags: string): readonly string[] => flags.match(/--[a-z-]+/g) ?? [];

/** What may stand where the last word is being typed. @param words all that is typed, the last one may be empty */
const candidates = async (
  { program, askedWith }: Prepared,
  commands: readonly Subcommand[],
  words: readonly string[],
): Promise<readonly string[]> => {
  const before = words.slice(0, -1);
  const { operands } = program.parseOptions([...before]);
  const subcommand = commands.find(({ name }) => name === operands[0]);
  const asked = askedWith(program, operands.slice(1));
  if (/^(-n|--namespace)$/.test(before.at(-1) ?? '')) {
    const { BUILT_IN } = await import('../kubernetes/client/resource.ts');
    const { items } = await (await asked.cluster()).list({ type: BUILT_IN.namespaces });
    return items.map(({ metadata }) => metadata.name);
  }
  if (words.at(-1)?.startsWith('-') === true) {
    const own = (subcommand?.options ?? []).flatMap(([flags]) => flagNames(flags));
    return [...own, ...COMMON.flatMap(({ flags }) => flagNames(flags))];
  }
  if (subcommand !== undefined) return (await subcommand.complete?.(asked)) ?? [];
  return operands.length > 0 ? [] : commands.map(({ name, summary }) => `${name}\t${summary}`);
};

/** Tells a shell, or kubectl, not to offer files instead (cobra, ShellCompDirectiveNoFileComp). */
const NO_FILES = ':4';

/**
 * Answers a shell that completes a command line, in the form that kubectl reads of its plugins: a candidate on each
 * line, then a directive. Says nothing of what goes wrong: a person is typing.
 */
export const completeCommandLine = async (surroundings: Surroundings): Promise<void> => {
  const prepared = prepare(surroundings, true);
  const words = surroundings.argv.length === 0 ? [''] : surroundings.argv;
  const all = await candidates(prepared, surroundings.commands, words).catch(() => []);
  const fitting = all.filter((each) => each.startsWith(words.at(-1) ?? ''));
  surroundings.out([...fitting, NO_FILES, ''].join('\n'));
  await closeAll(await prepared.clusters());
};
