// SPDX-License-Identifier: Apache-2.0
/** One call of a tool: what it may use, and how its failures become errors that say what to do. */
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { redact } from '../../base/domain/text/redact.ts';
import { HomeostatError } from '../../base/errors.ts';
import { systemClock } from '../../base/instrumentation/system-clock.ts';
import type { Missing, Part } from '../../console/model/parts.ts';
import type { ConsoleSettings, Reader } from '../../console/reader.ts';
import { ApiError } from '../../kubernetes/client/api-error.ts';
import { type Cluster, isAllowed } from '../cluster.ts';
import { EXIT, Failure, NamespaceFailure } from '../exit.ts';
import { KINDS } from '../kinds.ts';
import type { Asked } from '../subcommand.ts';
import { liveBackend } from '../ui/live.ts';
import type { OperatorOptions } from '../ui/options.ts';
import { explainFailure } from '../ui/remedies.ts';
import { type Consent, readOnly } from './read-only.ts';
import { readable } from './readable.ts';

/** The data that a tool is about could not be read. */
class Unread extends Error {
  readonly missing: Missing;

  constructor(missing: Missing) {
    super(missing.message);
    this.missing = missing;
  }
}

/** Returns the data of a part, or ends the call with why it is missing. */
export const required = <T>({ value, missing }: Part<T>): T => {
  if (missing) throw new Unread(missing);
  return value;
};

type Source = { reader: Reader; settings: ConsoleSettings };

/** The demo's simulated cluster, clock and query routes. */
export interface Simulation {
  readonly cluster: Cluster;
  readonly clock: Clock;
  source(): Source;
}

export interface ServerOptions extends OperatorOptions, Consent {
  readonly simulation?: Simulation | undefined;
}

export const SIMULATED =
  'This shop is simulated. No cluster is contacted, and commands do not work on it: a simulated user approves a proposal while wait_for_verdict runs.';

/** Calls share only the connection, and nothing is read between them. */
export class Call {
  readonly options: ServerOptions;
  readonly clock: Clock;
  readonly signal: AbortSignal;
  readonly #asked: Asked;
  #cluster: Cluster | null = null;

  constructor(asked: Asked, options: ServerOptions, signal: AbortSignal) {
    this.#asked = asked;
    this.options = options;
    this.clock = options.simulation?.clock ?? systemClock;
    this.signal = signal;
  }

  /**
   * The console's read model. Without a namespace: all, or that of the context if the user may not read all.
   * @throws ApiError if the cluster does not respond
   */
  async source(named: string | undefined): Promise<Source> {
    const { cluster: connect, namespace, program } = this.commandLine(named);
    const cluster = await connect();
    const { simulation, operatorNamespace, operatorUrl } = this.options;
    if (simulation) return simulation.source();
    // Also gives a credential plugin more time than the read model does.
    const mayReadAll = await isAllowed(cluster, { verb: 'list', type: KINDS.incidents });
    const scope = namespace ?? (mayReadAll ? null : cluster.namespace);
    const options = { operatorNamespace, operatorUrl, program, traceUrl: null, scope };
    const backend = liveBackend(cluster, { ...options, isWatching: false });
    return { reader: backend.reader({}), settings: { ...backend.settings, hidesValues: true } };
  }

  /** For running a subcommand on the read-only cluster. @throws Failure if `-n` names another namespace */
  commandLine(named: string | undefined, more: Partial<Asked> = {}): Asked {
    const { namespace: only, program, contexts } = this.#asked;
    if (only !== undefined && (named ?? only) !== only)
      throw new Failure(
        EXIT.usage,
        `This server was started for namespace ${only} only. To read ${named}, the user must start it without -n`,
      );
    const namespace = named ?? only;
    const cluster = async (): Promise<Cluster> => {
      const whole = this.options.simulation?.cluster ?? (await this.#asked.cluster({}));
      this.#cluster = readOnly(whole, this.signal, this.options);
      return this.#cluster.in(namespace ?? this.#cluster.namespace);
    };
    return {
      args: [],
      options: {},
      allNamespaces: false,
      ...more,
      namespace,
      program,
      now: this.clock.wallMs(),
      progress: () => undefined,
      cluster,
      contexts,
    };
  }

  /** Runs a tool, and never rejects. */
  async resultOf(run: () => Promise<object>): Promise<{ data: object; isError: boolean }> {
    const { data, isError } = await Promise.resolve()
      .then(run)
      .then(
        (found) => ({ data: found, isError: false }),
        (error: unknown) => ({ data: { error: this.#explained(error) }, isError: true }),
      );
    const context = this.#cluster?.context ?? null;
    const named = context === 'in-cluster' ? null : context;
    const simulated = this.options.simulation ? SIMULATED : null;
    return { data: readable({ simulated, context, ...data }, named), isError };
  }

  #explained(error: unknown): { reason: string; message: string; command?: string | null } {
    const { program } = this.#asked;
    if (error instanceof Unread) return error.missing;
    if (error instanceof ApiError && error.reason === 'LoginFailed') {
      const message = `There are ${error.message}. This server cannot show a login prompt: ask the user to log in with this command in a terminal, then call again. If that does not help, they must restart this server.`;
      return { reason: 'Unauthenticated', message, command: 'kubectl auth whoami' };
    }
    if (error instanceof ApiError)
      return explainFailure(error, 'such data', { program, server: this.#cluster?.server ?? '' });
    if (error instanceof Failure && error.code === EXIT.unreachable) {
      const message = `${redact(error.message)}. Correct the kubeconfig, or --context and --kubeconfig in the settings of the MCP client.`;
      return { reason: 'NoCluster', message, command: 'kubectl config get-contexts' };
    }
    if (error instanceof Failure || error instanceof HomeostatError) {
      const message =
        error instanceof NamespaceFailure ? error.messageWith('`namespace`') : error.message;
      return { reason: 'InvalidCall', message: redact(message) };
    }
    const message = `Internal error: ${redact(String(error))}. Ask the user to try the command line.`;
    return { reason: 'InternalError', message, command: `${program} status` };
  }
}
