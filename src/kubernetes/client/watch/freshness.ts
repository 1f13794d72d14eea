// SPDX-License-Identifier: Apache-2.0
//
// Freshness: proves how old the cache of one collection can be at most, without listing it.
//
//   1. A read from the quorum tells the version V that etcd had at the time T, or later.
//   2. Events of a watch come in order: once it has shown V or anything newer, the cache holds all that had
//      happened by T.
//   3. Where nothing happens, nothing newer is shown. A second watch from where the first one stands, so short
//      that the server ends it with a bookmark at once, then tells what the first one has not shown yet: nothing.
import type { Clock, MonoMs } from '../../../base/domain/runtime/clock.ts';
import { ApiError } from '../api-error.ts';
import { collectionPath } from '../resource.ts';
import { isOlder, newerResourceVersion } from '../resource-version.ts';
import type { Transport } from '../transport/transport.ts';
import type { ListQuery } from './list.ts';
import type { VersionHorizon } from './version-horizon.ts';
import { readSession } from './watch-session.ts';

/** Longest time in ms that a proof may take; whoever wants to know can as well list everything then. */
const PATIENCE_MS = 4_000;
/** The server sends the bookmark two seconds before the end. */
const SHORT_WATCH_SECONDS = 3;
/** Time in ms that the next event is given before a second watch is opened: mostly something happens. */
const HEAD_START_MS = 100;

/** What is proven, and by what. */
export interface FreshnessOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly query: ListQuery;
  /** What the watch has shown so far. */
  readonly horizon: VersionHorizon;
}

export class Freshness {
  readonly #options: FreshnessOptions;
  #provenAtMs: MonoMs = Number.NEGATIVE_INFINITY;
  #proving: Promise<void> | null = null;

  constructor(options: FreshnessOptions) {
    this.#options = options;
  }

  /**
   * Tells how many ms old the cache is at most, proving it anew when that would be more than `maxAgeMs`;
   * `null`: it could not be proven in time. Never rejects.
   */
  async age(maxAgeMs: number): Promise<number | null> {
    const ageMs = (): number => this.#options.clock.monoMs() - this.#provenAtMs;
    if (ageMs() > maxAgeMs) {
      this.#proving ??= this.#prove().finally(() => {
        this.#proving = null;
      });
      await this.#proving;
    }
    return ageMs() > maxAgeMs ? null : ageMs();
  }

  async #prove(): Promise<void> {
    const { clock, horizon } = this.#options;
    const startedAtMs = clock.monoMs();
    const before = horizon.highest;
    const over = new AbortController();
    const late = clock.sleep(PATIENCE_MS, over.signal).then(() => false);
    try {
      const version = await Promise.race([this.#newest(over.signal), late]);
      // Older than what was seen: etcd was restored, and the cache may hold what never was.
      if (typeof version !== 'string' || isOlder(version, before)) return;
      const isShown = horizon.reach(version).then(() => true);
      const isQuiet = this.#showsAll(version, over.signal).then((holds) => holds || late);
      const isProven = await Promise.race([isShown, isQuiet, late]);
      if (isProven) this.#provenAtMs = startedAtMs;
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
    } finally {
      over.abort('over');
    }
  }

  /** Reads the newest version from the quorum. */
  async #newest(signal: AbortSignal): Promise<string> {
    const { transport, query } = this.#options;
    const path = collectionPath(query.type, query.namespace);
    const answer = await transport.request({
      method: 'GET',
      path,
      query: { limit: '1' },
      signal,
      deadlineMs: PATIENCE_MS,
      retries: 0,
    });
    const { metadata } = (answer.body ?? {}) as { metadata?: { resourceVersion?: string } };
    return metadata?.resourceVersion ?? '';
  }

  /** Resolves with true when the cache holds everything up to a version; false: it does not, or nobody knows. */
  async #showsAll(version: string, signal: AbortSignal): Promise<boolean> {
    const { transport, clock, query, horizon } = this.#options;
    await clock.sleep(HEAD_START_MS, signal);
    if (signal.aborted || horizon.resume === '') return false;
    let last = horizon.resume;
    let isComplete = false;
    const stream = await transport.watch({
      path: collectionPath(query.type, query.namespace),
      query: {
        watch: 'true',
        allowWatchBookmarks: 'true',
        resourceVersion: last,
        timeoutSeconds: String(SHORT_WATCH_SECONDS),
        labelSelector: query.labelSelector,
        fieldSelector: query.fieldSelector,
      },
      signal,
      unread: query.unread,
    });
    await readSession(stream, {
      clock,
      signal,
      hardLimitMs: PATIENCE_MS,
      silenceLimitMs: () => null,
      onEvent: (event) => {
        if (event.type !== 'BOOKMARK') {
          last = newerResourceVersion(last, event.object.metadata.resourceVersion ?? '');
        } else if (!isOlder(event.resourceVersion, version)) {
          isComplete = true;
          stream.close();
        }
      },
    });
    if (!isComplete) return false;
    await horizon.reach(last);
    return true;
  }
}
