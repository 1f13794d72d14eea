// SPDX-License-Identifier: Apache-2.0
/** The questions of `setup` and `watch`. Nothing is trusted or granted without a flag or a yes. */
import type { Installed } from './discover.ts';
import { type ApiService, serviceText } from './services.ts';

/** Tenants can create any number of Services and pods, and each would be a question. */
export const MAX_CANDIDATES = 5;

export class Interview {
  readonly notes: string[] = [];
  readonly trusted: Set<string>;
  /** False where nobody can answer. */
  readonly confirm: (question: string) => Promise<boolean>;
  readonly #refused = new Set<string>();

  constructor(trusted: readonly string[], confirm: Interview['confirm']) {
    this.trusted = new Set(trusted);
    this.confirm = confirm;
  }

  async trusts(namespace: string, what: string): Promise<boolean> {
    if (!this.trusted.has(namespace) && !this.#refused.has(namespace)) {
      const question = `Found ${what}. Trust namespace ${namespace} to report on all others? Say yes only if nobody but administrators can deploy there.`;
      ((await this.confirm(question)) ? this.trusted : this.#refused).add(namespace);
    }
    if (this.trusted.has(namespace)) return true;
    this.notes.push(
      `Not used: ${what}, since any tenant could have created it. If only administrators can deploy there, add --trust ${namespace}.`,
    );
    return false;
  }

  /** Those in trusted namespaces. It asks about others only while there is none. */
  async usable(all: readonly ApiService[]): Promise<readonly ApiService[]> {
    const trusted = () => all.filter(({ namespace }) => this.trusted.has(namespace));
    for (const [namespace, [first]] of [...Map.groupBy(all, (each) => each.namespace)].slice(
      0,
      MAX_CANDIDATES,
    ))
      if (first && trusted().length === 0) await this.trusts(namespace, serviceText(first));
    return trusted().slice(0, MAX_CANDIDATES);
  }

  /** Returns those that are trusted, as a note names them. */
  async reporters(
    kind: 'proxy' | 'exporter',
    all: readonly Installed[],
  ): Promise<readonly string[]> {
    const names: string[] = [];
    for (const [index, { program, namespace }] of all.entries()) {
      const what = `the ${kind} ${program} in namespace ${namespace}`;
      const isAsked = index < MAX_CANDIDATES || this.trusted.has(namespace);
      if (isAsked && (await this.trusts(namespace, what))) names.push(what);
    }
    const others = all
      .slice(MAX_CANDIDATES)
      .filter(({ namespace }) => !this.trusted.has(namespace));
    if (others.length > 0)
      this.notes.push(
        `Not used: ${others.length} more like these. To trust one, add --trust NAMESPACE.`,
      );
    return names;
  }

  async grants(wish: boolean | undefined, question: string, otherwise: string): Promise<boolean> {
    const isGranted = wish ?? (await this.confirm(question));
    if (!isGranted && wish === undefined) this.notes.push(otherwise);
    return isGranted;
  }
}
