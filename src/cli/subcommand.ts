// SPDX-License-Identifier: Apache-2.0
/**
 * A subcommand: one file below `commands/`, one line in its `index.ts`. It answers with data and with a page for
 * people made from the same data, so that `-o json` never tells another story; it prints nothing itself.
 *
 * Help and completion load every such file. So it describes the command, and `run` imports the work when it is called,
 * usually from `../NAME/run.ts`. test/unit/cli/start.test.ts holds the files that may be loaded at the start.
 *
 *   export const version: Subcommand = {
 *     name: 'version',
 *     summary: 'Print the version',
 *     examples: [['Which version is this?', 'version']],
 *     run: async () => ({ data: { version: VERSION }, print: (page) => page.line(VERSION) }),
 *   };
 */
import type { UnixMs } from '../base/domain/runtime/clock.ts';
import type { Cluster } from './cluster.ts';
import type { ExitCode } from './exit.ts';
import type { Page } from './page.ts';

/** What a subcommand says. */
export interface Answer {
  /** For `-o json` and `-o yaml`. */
  readonly data: unknown;
  /** For `-o sarif`; see {@link Subcommand.hasSarif}. */
  readonly sarif?: () => unknown;
  /** For `-o markdown`; see {@link Subcommand.hasMarkdown}. */
  readonly markdown?: () => string;
  /** For people; wide: with the columns and details that are left out otherwise. */
  readonly print: (page: Page, isWide: boolean) => void;
  /** What happened, without commands for the next step: for the shared console. */
  readonly brief?: string;
  /** What goes on after the answer is printed, such as a server; the program ends with it. */
  readonly running?: Promise<unknown>;
  /** Further answers, each printed when it comes. They end with `running`. */
  readonly updates?: AsyncIterable<Answer>;
  /** `fine` by default. */
  readonly code?: ExitCode;
}

/** What was typed, and what there is to answer it. */
export interface Asked {
  readonly args: readonly string[];
  /** Options of the subcommand by their long names in camel case. */
  readonly options: Readonly<Record<string, unknown>>;
  /** What `-n` says. */
  readonly namespace: string | undefined;
  /** The flags that chose the cluster, for commands that are printed. */
  readonly clusterFlags?: readonly string[];
  /** For starting another program on the same cluster. Missing where a server acts for the user. */
  readonly local?: {
    readonly environment: Readonly<Record<string, string | undefined>>;
    readonly kubeconfig: string | undefined;
  };
  /** True with `-A`. */
  readonly allNamespaces: boolean;
  /** How this program is called: `homeostat`, or `kubectl homeostat`. */
  readonly program: string;
  readonly now: UnixMs;
  /** Says how far a long piece of work is; may be called for every step. Only news is never left out. */
  readonly progress: (text: string, isNews?: boolean) => void;
  /** Asks the user for a yes or no; missing where there is no terminal. */
  readonly confirm?: ((question: string) => Promise<boolean>) | undefined;
  /**
   * Connects at the first call.
   * @param background for a server: a credential plugin never gets standard input, and a request waits for it only until
   * its deadline. `context` replaces that of the flags.
   * @throws Failure when there is no cluster to be found
   */
  cluster(background?: { readonly context?: string }): Promise<Cluster>;
  /** The contexts of the kubeconfig, and what `--context` says. */
  contexts(): Promise<{ readonly all: readonly string[]; readonly chosen: string | undefined }>;
}

export interface Subcommand {
  readonly name: string;
  /** Arguments as help shows them: `<needed>`, `[optional]`, `[any...]`. */
  readonly args?: string;
  readonly summary: string;
  /** Questions that people have, and what answers them: the command behind the program's name. */
  readonly examples: readonly (readonly [question: string, command: string])[];
  /** What else one must know, in a few sentences. */
  readonly more?: string;
  /** Flags as commander reads them, such as `--reason <text>`, each with its meaning. */
  readonly options?: readonly (readonly [flags: string, meaning: string])[];
  /** True if its answers can be written as SARIF. */
  readonly hasSarif?: true;
  readonly hasMarkdown?: true;
  /** True if it speaks a protocol on standard output, where `-o` must add nothing. */
  readonly ownsOutput?: true;
  readonly run: (asked: Asked) => Promise<Answer>;
  /** Gives what may stand for the next argument; asked by the shell while a person types. */
  readonly complete?: (asked: Asked) => Promise<readonly string[]>;
}
