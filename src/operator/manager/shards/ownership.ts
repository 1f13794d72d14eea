// SPDX-License-Identifier: Apache-2.0
/** Runs the protocol of `claims.ts`. Every replica follows the claims, so that a standby is warm; the leader writes them. */
import { randomUUID } from 'node:crypto';
import {
  MAX_SHARD_NAMESPACES,
  SHARD_LABEL,
  type Shard,
  type ShardIdentity,
  shardFor,
} from '../../../base/domain/cluster/shards.ts';
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import type { Watches } from '../../../kubernetes/cache/watches/watches.ts';
import { isConflict } from '../../../kubernetes/client/api-error.ts';
import type { ClaimStore, StoredClaims } from './claim-store.ts';
import { type Claimant, claimChanges, mayAct, NO_CLAIMS, observe } from './claims.ts';

/** What a shard's ownership works with. */
export interface OwnershipOptions {
  readonly shard: ShardIdentity;
  readonly store: ClaimStore;
  readonly watches: Pick<Watches, 'add' | 'show' | 'remove' | 'shown' | 'allNamespaces'>;
  /** The shard's Lease. */
  readonly election: { epoch(): number | null; mayWrite(): boolean };
  /** The highest epoch in the HealingActions of a namespace; `null`: they cannot be read. */
  readonly highestEpoch: (namespace: string) => Promise<number | null>;
  readonly clock: Clock;
  readonly log: Log;
  readonly leaseMs: number;
  readonly retryMs: number;
  /** Called with the number of namespaces in each state. */
  readonly onCounts: (counts: Readonly<Record<'Owned' | 'Moving' | 'OverLimit', number>>) => void;
}

/** A namespace that the shard has claimed. */
interface Tenure {
  readonly id: string;
  /** Set once the shard owns it: resolves when the watch cache shows it, or it cannot be listed. */
  shown?: Promise<void>;
  epoch?: number;
}

/** Keeps the watches equal to the claims, and says where this process may write. */
export class ShardOwnership implements Shard {
  readonly name: string;
  readonly all: readonly string[];
  readonly #options: OwnershipOptions;
  readonly #tenures = new Map<string, Tenure>();
  readonly #stop = new AbortController();
  readonly #firstRead = Promise.withResolvers<void>();
  #view = NO_CLAIMS;
  #overLimit: readonly string[] = [];
  #hasStarted = false;
  #running: Promise<void> = Promise.resolve();

  constructor(options: OwnershipOptions) {
    this.#options = options;
    this.name = options.shard.name;
    this.all = options.shard.all;
  }

  /** True once the namespaces that were owned at the start are in the watch cache. */
  get hasStarted(): boolean {
    return this.#hasStarted;
  }

  namespaces(): ReadonlySet<string> {
    return this.#options.watches.shown();
  }

  /** Starts, and resolves with {@link hasStarted}. All Namespace objects must be listed before. */
  async start(): Promise<void> {
    this.#running = this.#run();
    await this.#firstRead.promise;
    await Promise.all([...this.#tenures.values()].map(({ shown }) => shown));
    this.#hasStarted = true;
  }

  /** Stops following the claims. They stay, for the next leader. */
  async stop(): Promise<void> {
    this.#stop.abort();
    this.#firstRead.resolve();
    await this.#running;
  }

  /** Returns whether the claims allow a write to a namespace now. */
  mayAct(namespace: string): boolean {
    return this.namespaces().has(namespace) && mayAct(this.#view, namespace, this.#claimant());
  }

  /** The fencing epoch in a namespace; `null`: this process does not lead, or has not entered it. */
  epoch(namespace: string): number | null {
    if (this.#options.election.epoch() === null) return null;
    return this.#tenures.get(namespace)?.epoch ?? null;
  }

  /** Chooses the epoch in a namespace. That of the Lease may be too low, since each shard counts its own terms. */
  async enter(namespace: string): Promise<void> {
    const { election, highestEpoch } = this.#options;
    const [tenure, term] = [this.#tenures.get(namespace), election.epoch()];
    if (tenure === undefined || term === null || tenure.epoch !== undefined) return;
    const highest = await highestEpoch(namespace);
    if (highest !== null && this.mayAct(namespace)) tenure.epoch ??= Math.max(term, highest + 1);
  }

  #claimant(): Claimant {
    const { shard, leaseMs, clock } = this.#options;
    return { shard, leaseMs, nowMs: clock.monoMs() };
  }

  async #run(): Promise<void> {
    const { clock, log, retryMs } = this.#options;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      try {
        await this.#step();
      } catch (error) {
        // Another shard wrote first.
        if (!isConflict(error))
          log.warn('cannot read or update which shard owns which namespace', {
            error: String(error),
          });
      }
      await clock.sleep(retryMs, signal);
    }
  }

  async #step(): Promise<void> {
    const { store, election, watches, shard } = this.#options;
    const found = await this.#follow(() => store.read());
    this.#firstRead.resolve();
    if (!election.mayWrite() || this.#stop.signal.aborted) return;
    if (found === null) return store.restore();
    const wanted = new Map(
      watches.allNamespaces().map(({ name, labels = {} }) => [name, shardFor(labels, shard.all)]),
    );
    const id = randomUUID().slice(0, 8);
    const { writes, overLimit } = claimChanges(this.#view, wanted, this.#claimant(), id);
    this.#reportOverLimit(overLimit);
    if (writes.size > 0) await this.#follow(() => store.write(found, writes));
  }

  async #follow(request: () => Promise<StoredClaims | null>): Promise<StoredClaims | null> {
    const { clock } = this.#options;
    const sentAtMs = clock.monoMs();
    const found = await request();
    const times = { sentAtMs, nowMs: clock.monoMs() };
    this.#view = observe(this.#view, found?.claims ?? new Map(), times);
    if (!this.#stop.signal.aborted) this.#adjustWatches();
    return found;
  }

  #adjustWatches(): void {
    const { watches, log, onCounts } = this.#options;
    const own = new Map([...this.#view.claims].filter(([, { shard }]) => shard === this.name));
    for (const [namespace, { id }] of this.#tenures) {
      if (own.get(namespace)?.id === id) continue;
      this.#tenures.delete(namespace);
      watches.remove(namespace);
      log.info('this shard no longer owns a namespace', { entity: namespace });
    }
    const counts = { Owned: 0, Moving: 0, OverLimit: this.#overLimit.length };
    for (const [namespace, { id, phase }] of own) {
      counts[phase] += 1;
      // The lists are read during the wait.
      if (!this.#tenures.has(namespace)) watches.add(namespace);
      const tenure = this.#tenures.getOrInsert(namespace, { id });
      if (phase !== 'Owned' || tenure.shown !== undefined) continue;
      tenure.shown = watches.show(namespace);
      log.info('this shard now owns a namespace', { entity: namespace });
    }
    onCounts(counts);
  }

  #reportOverLimit(overLimit: readonly string[]): void {
    if (overLimit.length > this.#overLimit.length) {
      this.#options.log.error('this shard cannot take all namespaces that are meant for it', {
        count: overLimit.length,
        detail: `a shard owns at most ${MAX_SHARD_NAMESPACES}; set the label ${SHARD_LABEL} to another shard on ${overLimit.slice(0, 5).join(', ')}`,
      });
    }
    this.#overLimit = overLimit;
  }
}
