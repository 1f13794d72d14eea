// SPDX-License-Identifier: Apache-2.0

/** Requests of one group that may wait for the rate limiter or for an answer at a time. */
export const SLOTS = 24;

interface Group {
  taken: number;
  readonly waiting: Set<() => void>;
}

/**
 * Bounds the requests under way for each group, such as the writes to one namespace. The rate limiter and the sockets
 * are first come, first served, so a backlog or a hanging webhook in one namespace must queue here, by itself.
 */
export class RequestSlots {
  readonly #groups = new Map<string, Group>();

  /** Runs a request in a slot of its group; without one if the signal aborts first, so that it can fail at once. */
  async run<T>(key: string, signal: AbortSignal, request: () => Promise<T>): Promise<T> {
    const group = this.#groups.getOrInsertComputed(key, () => ({ taken: 0, waiting: new Set() }));
    if (group.taken < SLOTS) group.taken += 1;
    else if (!(await this.#wait(group, signal))) return request();
    try {
      return await request();
    } finally {
      const [next] = group.waiting;
      if (next !== undefined) next();
      else group.taken -= 1;
      if (group.taken === 0) this.#groups.delete(key);
    }
  }

  /** True: a request that ended handed its slot over. */
  #wait({ waiting }: Group, signal: AbortSignal): Promise<boolean> {
    if (signal.aborted) return Promise.resolve(false);
    return new Promise((resolve) => {
      const end = (hasSlot: boolean): void => {
        waiting.delete(take);
        signal.removeEventListener('abort', giveUp);
        resolve(hasSlot);
      };
      const take = (): void => end(true);
      const giveUp = (): void => end(false);
      waiting.add(take);
      signal.addEventListener('abort', giveUp);
    });
  }
}
