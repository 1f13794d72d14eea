// SPDX-License-Identifier: Apache-2.0
/** Runs the user's own `helm`. Names go as arguments, and never through a shell. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { parseJson } from '../../base/domain/runtime/json.ts';
import { at, listAt, textAt } from '../../kubernetes/objects/raw-json.ts';
import { EXIT, Failure } from '../exit.ts';
import type { Asked } from '../subcommand.ts';

export interface Revision {
  readonly number: number;
  readonly status: string;
  /** When its upgrade began, by the clock of whoever ran it. */
  readonly beganMs: number;
}

/** What Helm has stored about two revisions. Anyone who may write Secrets in the namespace can have edited it. */
export interface StoredRelease {
  readonly current: string;
  readonly target: string;
  readonly hooks: string;
  readonly isServerSide: boolean;
}

/** These would give Helm another server, identity or storage than the ones that were checked. */
const OVERRIDES = /^HELM_(KUBE|DRIVER|NAMESPACE)/;

export class Helm {
  readonly release: string;
  readonly #target: readonly string[];
  readonly #environment: NodeJS.ProcessEnv;
  readonly #userFlags: readonly string[];

  constructor(
    release: string,
    namespace: string,
    local: NonNullable<Asked['local']> & { readonly context: string | undefined },
  ) {
    const { environment, kubeconfig, context } = local;
    this.release = release;
    this.#target = [`--namespace=${namespace}`, '--', release];
    this.#environment = Object.fromEntries(
      Object.entries(environment).filter(([name]) => !OVERRIDES.test(name)),
    );
    this.#userFlags = [
      ...(kubeconfig ? [`--kubeconfig=${kubeconfig}`] : []),
      ...(context ? [`--kube-context=${context}`] : []),
    ];
  }

  async isVersion3(): Promise<boolean> {
    return (await this.#run(['version', '--short'])).stdout.startsWith('v3.');
  }

  /** Oldest first. */
  async history(): Promise<readonly Revision[]> {
    return listAt(parseJson(await this.#read('history', '--output=json')))
      .map((each) => ({
        number: Number(at(each, 'revision')),
        status: textAt(each, 'status'),
        beganMs: Date.parse(textAt(each, 'updated')),
      }))
      .toSorted((a, b) => a.number - b.number);
  }

  async stored({ from, to }: Readonly<Record<'from' | 'to', number>>): Promise<StoredRelease> {
    // One after the other, because each may have to ask the user to log in.
    const metadata = await this.#read('get', 'metadata', `--revision=${to}`, '--output=json');
    return {
      current: await this.#read('get', 'manifest', `--revision=${from}`),
      target: await this.#read('get', 'manifest', `--revision=${to}`),
      hooks: await this.#read('get', 'hooks', `--revision=${to}`),
      isServerSide: textAt(parseJson(metadata), 'applyMethod') === 'ssa',
    };
  }

  /**
   * Returns what Helm has printed if it fails, and otherwise `null`. It gets its own process group: a Ctrl+C that
   * reached it would leave the release `pending-rollback`. There is no `--wait`, since the operator verifies.
   */
  async rollBack(
    revision: number,
    flags: readonly string[],
    signal: AbortSignal,
  ): Promise<string | null> {
    const command = ['rollback', '--history-max=0', ...flags, ...this.#target, `${revision}`];
    const { code, stderr } = await this.#run(command, { signal, detached: true });
    return code === 0 ? null : stderr || 'it was stopped';
  }

  async #read(...command: readonly string[]): Promise<string> {
    const { code, stdout, stderr } = await this.#run([
      ...command,
      ...this.#userFlags,
      ...this.#target,
    ]);
    if (code === 0) return stdout;
    throw new Failure(EXIT.finding, `helm cannot read release ${this.release}: ${stderr}`);
  }

  async #run(
    args: readonly string[],
    { signal, detached = false }: { signal?: AbortSignal; detached?: boolean } = {},
  ) {
    const env = this.#environment;
    const child = spawn('helm', args, { env, detached, stdio: ['inherit', 'pipe', 'pipe'] });
    signal?.addEventListener('abort', () => child.kill());
    const [[code], stdout, stderr] = await Promise.all([
      once(child, 'close'),
      text(child.stdout),
      text(child.stderr),
    ]).catch((error: Error) => {
      const message = `cannot run helm, which this request needs on your PATH: ${error.message}`;
      throw new Failure(EXIT.finding, message);
    });
    return { code: code as number | null, stdout, stderr: stderr.trim() };
  }
}
