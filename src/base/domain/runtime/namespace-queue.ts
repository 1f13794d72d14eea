// SPDX-License-Identifier: Apache-2.0
/**
 * Shares the main thread between namespaces, which are tenants: many objects, a slow request or an exception in one
 * namespace must not delay another, nor the renewal of the Lease.
 *
 * `await` alone is not enough for that. A resolved promise continues before any timer or socket is served.
 */
import type { Clock, MonoMs } from './clock.ts';

/** Longest time between two yields, in ms, plus the time of one step. */
const SLICE_MS = 10;
/** Most steps between two yields. A virtual clock does not move while we compute, so time alone would never yield. */
const SLICE_STEPS = 64;
/** How long other namespaces wait for a slow item before they continue in parallel with it. */
export const SLOW_ITEM_MS = 100;

/** Lets a long loop give way to timers and I/O: `await pacer.step()` after each step. */
export class Pacer {
  readonly #clock: Clock;
  #steps = 0;
  #sinceMs: MonoMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Counts a step, and yields to the event loop when the time slice is used up. */
  async step(): Promise<void> {
    if (this.#steps === 0) this.#sinceMs = this.#clock.monoMs();
    this.#steps += 1;
    if (this.#steps < SLICE_STEPS && this.#clock.monoMs() - this.#sinceMs < SLICE_MS) return;
    this.#steps = 0;
    await this.#clock.sleep(0);
  }
}

/** One pass over some objects. */
export interface Pass<Item> {
  readonly items: Iterable<Item>;
  readonly namespaceOf: (item: Item) => string;
  readonly work: (item: Item) => Promise<unknown> | undefined;
  /** No item is started once it has aborted. */
  readonly signal: AbortSignal;
}

/** The items of a pass that one namespace has left. */
interface Lane {
  readonly namespace: string;
  /** Works on the next item and resolves to whether another follows. Never rejects. */
  readonly next: () => Promise<boolean>;
  readonly done: () => void;
}

/**
 * Serves namespaces round-robin, one item at a time. The items of a namespace keep their order and never overlap.
 * Keep one queue for each kind of work, and start each pass without waiting for the previous one. A namespace that is
 * still busy is left out of the new pass, and all others are served again.
 */
export class NamespaceQueue {
  readonly #clock: Clock;
  readonly #onError: (error: unknown, namespace: string) => void;
  readonly #busy = new Map<string, Promise<void>>();
  /** Lanes that wait for their turn, in order. */
  readonly #ready = new Set<Lane>();
  #isRunning = false;

  /** @param onError called when an item throws; the next item is served all the same */
  constructor(clock: Clock, onError: (error: unknown, namespace: string) => void) {
    this.#clock = clock;
    this.#onError = onError;
  }

  /** Starts a pass. Resolves when the namespaces that it started are done; never rejects. */
  async serve<Item>(pass: Pass<Item>): Promise<void> {
    const started: Promise<void>[] = [];
    for (const [namespace, items] of Map.groupBy(pass.items, pass.namespaceOf)) {
      if (this.#busy.has(namespace)) continue;
      const { promise, resolve } = Promise.withResolvers<void>();
      this.#busy.set(namespace, promise);
      this.#ready.add({ namespace, next: this.#stepper(namespace, items, pass), done: resolve });
      started.push(promise);
    }
    void this.#run();
    await Promise.all(started);
  }

  /** Resolves when no namespace has work left. */
  async idle(): Promise<void> {
    while (this.#busy.size > 0) await Promise.all(this.#busy.values());
  }

  #stepper<Item>(namespace: string, items: readonly Item[], pass: Pass<Item>): Lane['next'] {
    let index = 0;
    return async () => {
      if (pass.signal.aborted) return false;
      try {
        await pass.work(items[index++] as Item);
      } catch (error) {
        this.#onError(error, namespace);
      }
      return index < items.length;
    };
  }

  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const pacer = new Pacer(this.#clock);
    // A Set is iterated in the order of insertion, and visits what is added meanwhile.
    for (const lane of this.#ready) {
      this.#ready.delete(lane);
      const timeout = new AbortController();
      await Promise.race([this.#turn(lane), this.#clock.sleep(SLOW_ITEM_MS, timeout.signal)]);
      timeout.abort('over');
      if (this.#ready.size > 0) await pacer.step();
    }
    this.#isRunning = false;
  }

  async #turn(lane: Lane): Promise<void> {
    if (await lane.next()) {
      this.#ready.add(lane);
      void this.#run();
      return;
    }
    this.#busy.delete(lane.namespace);
    lane.done();
  }
}
