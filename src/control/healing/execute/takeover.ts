// SPDX-License-Identifier: Apache-2.0
/**
 * A new leader adopts the open HealingActions, and heals nothing in a namespace before that is done there. A namespace
 * that refuses the writes or the list is retried on its own, while all others continue.
 */
import type { MonoMs } from '../../../base/domain/runtime/clock.ts';
import type { NamespaceQueue } from '../../../base/domain/runtime/namespace-queue.ts';
import { namespaceQueue } from '../../../base/domain/runtime/tasks.ts';
import type { HealingPorts } from '../ports.ts';
import type { ActionRunner } from './action-runner.ts';
import type { PartialAdoption } from './protocol/adopt.ts';

/** Time between two attempts for a namespace whose adoption failed. */
const RETRY_MS = 5_000;

/** The takeover for one leadership term. */
export class Takeover {
  readonly #ports: HealingPorts;
  readonly #runner: ActionRunner;
  readonly #signal: AbortSignal;
  /** What is listed: the watched namespaces, or `undefined` for all at once. */
  readonly #scopes: readonly (string | undefined)[];
  readonly #queue: NamespaceQueue;
  /** When each failed namespace is retried. */
  readonly #retryAtMs = new Map<string, MonoMs>();
  /** The namespaces of a shard, each with the epoch that it was adopted in; `null` while its adoption is pending. */
  readonly #entered = new Map<string, number | null>();
  /** True once a HealingAction has shown that a newer leader exists. */
  #isFenced = false;
  /** True once any scope was listed. A shard begins at once, because it puts each new namespace on hold instead. */
  #hasBegun = false;

  /** @param term its `namespaces` are the watched ones, or empty for all */
  constructor(
    ports: HealingPorts,
    runner: ActionRunner,
    term: { readonly signal: AbortSignal; readonly namespaces: readonly string[] },
  ) {
    this.#ports = ports;
    this.#runner = runner;
    this.#signal = term.signal;
    this.#scopes = term.namespaces.length === 0 ? [undefined] : term.namespaces;
    this.#queue = namespaceQueue(ports, 'taking over open HealingActions failed');
    // The runner outlives a term, so lift the holds of the previous one.
    runner.release();
  }

  /** True when the leader may act, except in the namespaces that the {@link ActionRunner} has on hold. */
  get isDone(): boolean {
    return this.#hasBegun && !this.#isFenced;
  }

  /**
   * Adopts the remaining HealingActions. Without shards, each round tries all scopes and waits for them, until at least
   * one could be listed. From then on, and always for a shard, the namespaces that are due are adopted in the
   * background.
   */
  async round(): Promise<void> {
    const { shard } = this.#ports;
    if (shard !== undefined) this.#followShard(shard.namespaces());
    else if (!this.isDone) {
      this.#isFenced = false;
      const wasListed = await Promise.all(this.#scopes.map((scope) => this.#adopt(scope)));
      this.#hasBegun = wasListed.includes(true);
      return;
    }
    const nowMs = this.#ports.clock.monoMs();
    const due = [...this.#retryAtMs].filter(([, retryAtMs]) => retryAtMs <= nowMs);
    void this.#queue.serve({
      items: due.map(([namespace]) => namespace),
      namespaceOf: (namespace) => namespace,
      work: (namespace) => this.#adopt(namespace),
      signal: this.#signal,
    });
  }

  /** Resolves when no attempt is in progress. */
  idle(): Promise<void> {
    return this.#queue.idle();
  }

  /**
   * Forgets the namespaces that have left this shard. Puts each one that is new, or has returned with another epoch, on
   * hold and makes its adoption due at once.
   */
  #followShard(namespaces: ReadonlySet<string>): void {
    const { leadership, clock } = this.#ports;
    this.#hasBegun = true;
    for (const namespace of [...this.#entered.keys(), ...this.#retryAtMs.keys()]) {
      if (namespaces.has(namespace)) continue;
      this.#entered.delete(namespace);
      this.#retryAtMs.delete(namespace);
      this.#runner.release(namespace);
    }
    for (const namespace of namespaces) {
      const epoch = leadership.epoch(namespace);
      const isAdopted = epoch !== null && this.#entered.get(namespace) === epoch;
      if (isAdopted || this.#retryAtMs.has(namespace)) continue;
      this.#entered.set(namespace, null);
      this.#retryAtMs.set(namespace, clock.monoMs());
      this.#runner.hold(namespace, `this shard is taking over namespace ${namespace}`);
    }
  }

  /**
   * Adopts the HealingActions of a scope and starts them. Returns true if the scope was listed, even if some of its
   * namespaces failed and are on hold. Returns false if it was not, or if this replica is no longer the leader.
   */
  async #adopt(scope: string | undefined): Promise<boolean> {
    const { execution, log, observer } = this.#ports;
    const adoption = await execution.adopt(scope);
    if (this.#signal.aborted) return false;
    if (adoption.kind === 'fenced') {
      this.#isFenced = true;
      log.error('a HealingAction carries a higher epoch, so this replica is no longer the leader', {
        epoch: adoption.epoch,
      });
      observer?.fenced?.(adoption.epoch);
      return false;
    }
    if (adoption.kind === 'failed') {
      log.warn('open HealingActions could not be taken over yet', { error: adoption.message });
      if (adoption.partly !== undefined) return this.#resume(scope, adoption.partly);
      // If the list of all namespaces failed, there is no single one to hold: the next round tries everything again.
      if (scope !== undefined) this.#hold(scope, adoption.message);
      return false;
    }
    log.info('open HealingActions were taken over', { count: adoption.records.length });
    return this.#resume(scope, { ...adoption, failures: new Map() });
  }

  /**
   * Lifts the holds of a scope, except on the namespaces that failed, and starts the adopted HealingActions. The holds
   * change first, because the runner starts nothing in a namespace that is on hold.
   */
  #resume(scope: string | undefined, { records, unreadable, failures }: PartialAdoption): true {
    const namespaces = scope === undefined ? [...this.#retryAtMs.keys()] : [scope];
    for (const namespace of namespaces) {
      this.#retryAtMs.delete(namespace);
      this.#runner.release(namespace);
      if (this.#entered.has(namespace))
        this.#entered.set(namespace, this.#ports.leadership.epoch(namespace));
    }
    for (const [namespace, message] of failures) this.#hold(namespace, message);
    for (const name of unreadable)
      this.#ports.log.warn('a HealingAction cannot be read', { action: name });
    for (const record of records) this.#runner.start(record, this.#signal);
    return true;
  }

  /** Puts a namespace on hold, and schedules the next attempt to adopt it. */
  #hold(namespace: string, message: string): void {
    this.#retryAtMs.set(namespace, this.#ports.clock.monoMs() + RETRY_MS);
    this.#runner.hold(
      namespace,
      `the leader could not take over the open HealingActions of namespace ${namespace} and keeps trying: ${message}`,
    );
  }
}
