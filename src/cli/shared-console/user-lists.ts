// SPDX-License-Identifier: Apache-2.0
/**
 * The objects that one user reads, in one namespace or in all. The API server authorizes a watch only when it starts, so here
 * a watch is used only while a recent review still allows it, and ends soon after its last use.
 */
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import { ReadCache } from '../../base/domain/runtime/read-cache.ts';
import type { ListName } from '../../console/reader.ts';
import { type KubeObject, objectKey } from '../../kubernetes/client/resource.ts';
import { listPages } from '../../kubernetes/client/watch/list.ts';
import { type Cluster, isAllowed } from '../cluster.ts';
import { LISTED } from '../ui/kinds.ts';
import { TooManyObjects } from '../ui/remedies.ts';
import { LIST_DEADLINE_MS, Watch } from '../ui/watched-lists.ts';

/** How long a revoked permission may still work. */
const REVIEW_MS = 10_000;
export const REVIEW_LIMITS = { deadlineMs: 4_000, retries: 0 } as const;
/** How long a kind that was too large is not tried again. */
const SHED_MS = 60_000;
/** How long objects are kept after a view has used them. A visible page asks every five seconds. */
export const IDLE_MS = 30_000;

/** The objects of one watch or list, weighed by the length of their JSON. */
class Holding {
  bytes = 0;
  usedMs: MonoMs = 0;
  watch: Watch | null = null;
  readonly kind: ListName;
  readonly dropped = new AbortController();
  readonly #sizes = new Map<string, number>();

  constructor(kind: ListName) {
    this.kind = kind;
  }

  /** Returns whether the holding has grown. */
  weigh(key: string, object: KubeObject | undefined): boolean {
    const size = object === undefined ? 0 : JSON.stringify(object).length;
    const growth = size - (this.#sizes.get(key) ?? 0);
    this.bytes += growth;
    if (size === 0) this.#sizes.delete(key);
    else this.#sizes.set(key, size);
    return growth > 0;
  }
}

interface UserListsOptions {
  readonly cluster: Cluster;
  /** `null`: all namespaces. */
  readonly scope: string | null;
  readonly clock: Clock;
  readonly onChange: () => void;
  /** Called when more memory is held. It may call {@link UserLists.shedLargest}. */
  readonly onGrowth: () => void;
}

export class UserLists {
  readonly #options: UserListsOptions;
  readonly #reviews: ReadCache<boolean>;
  readonly #holdings = new Map<`${'watch' | 'list'} ${ListName}`, Holding>();
  readonly #shedUntil = new Map<ListName, MonoMs>();
  #isWatching = true;

  constructor(options: UserListsOptions) {
    this.#options = options;
    this.#reviews = new ReadCache(options.clock);
  }

  get bytes(): number {
    return [...this.#holdings.values()].reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** The watched objects; `null` if they must be listed. */
  async watched(kind: ListName): Promise<readonly KubeObject[] | null> {
    const { cluster, clock } = this.#options;
    const mayWatch = await this.#reviews.get(kind, REVIEW_MS, () =>
      isAllowed(cluster, { verb: 'watch', ...this.#queryOf(kind) }, REVIEW_LIMITS).catch(
        () => false,
      ),
    );
    if (!mayWatch || !this.#isWatching || this.#isShed(kind)) {
      this.#drop((each) => each.kind === kind && each.watch !== null);
      return null;
    }
    const holding = this.#holdings.get(`watch ${kind}`) ?? this.#startWatch(kind);
    holding.usedMs = clock.monoMs();
    return (await holding.watch?.objects()) ?? null;
  }

  /** @throws ApiError, TooManyObjects */
  async list(kind: ListName): Promise<readonly KubeObject[]> {
    if (this.#isShed(kind)) throw new TooManyObjects();
    const { cluster, clock, onGrowth } = this.#options;
    const holding = new Holding(kind);
    holding.usedMs = clock.monoMs();
    this.#holdings.set(`list ${kind}`, holding);
    const items: KubeObject[] = [];
    const query = {
      ...this.#queryOf(kind),
      unread: { metadata: { managedFields: true } },
    } as const;
    await listPages(cluster.transport, query, {
      deadlineMs: LIST_DEADLINE_MS,
      signal: holding.dropped.signal,
      restarted: () => items.splice(0),
      onPage: (page) => {
        items.push(...page);
        for (const object of page) holding.weigh(objectKey(object.metadata), object);
        onGrowth();
      },
    }).catch((error: unknown) => {
      if (!this.#isShed(kind)) throw error;
    });
    if (this.#isShed(kind)) throw new TooManyObjects();
    // It stood in for a watch that has synced since, and the objects would count twice.
    if (this.#holdings.has(`watch ${kind}`)) this.#holdings.delete(`list ${kind}`);
    return items;
  }

  /** Gives up the kind that takes the most memory, for a while. */
  shedLargest(): void {
    const [largest] = [...this.#holdings.values()].sort((a, b) => b.bytes - a.bytes);
    if (largest === undefined) return;
    this.#shedUntil.set(largest.kind, this.#options.clock.monoMs() + SHED_MS);
    this.#drop(({ kind }) => kind === largest.kind);
  }

  /** Ends the watches that no view has used for a while. */
  sweep(): void {
    const nowMs = this.#options.clock.monoMs();
    this.#drop(({ usedMs }) => nowMs - usedMs >= IDLE_MS);
  }

  /** Views that are under way can still list. */
  stopWatching(): void {
    this.#isWatching = false;
    this.#drop(({ watch }) => watch !== null);
  }

  #isShed(kind: ListName): boolean {
    return this.#options.clock.monoMs() < (this.#shedUntil.get(kind) ?? Number.NEGATIVE_INFINITY);
  }

  #queryOf(kind: ListName) {
    const [type, { scope }] = [LISTED[kind], this.#options];
    return type.namespaced && scope !== null ? { type, namespace: scope } : { type };
  }

  #startWatch(kind: ListName): Holding {
    const { cluster, onChange, onGrowth } = this.#options;
    const holding = new Holding(kind);
    this.#holdings.set(`watch ${kind}`, holding);
    holding.watch = new Watch({
      ...this.#queryOf(kind),
      transport: cluster.transport,
      unread: { metadata: { managedFields: true } },
      // Every object passes here, also those of a first list that is not complete yet.
      trim: (object) => {
        if (holding.weigh(objectKey(object.metadata), object)) onGrowth();
        return object;
      },
      onGone: (key) => holding.weigh(key, undefined),
      onChange,
    });
    return holding;
  }

  #drop(isMeant: (holding: Holding) => boolean): void {
    for (const [key, holding] of this.#holdings) {
      if (!isMeant(holding)) continue;
      this.#holdings.delete(key);
      holding.dropped.abort();
      void holding.watch?.stop();
    }
  }
}
