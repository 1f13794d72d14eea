// SPDX-License-Identifier: Apache-2.0
/** The watches of some collections in one namespace, or in all. They start, are shown and stop together. */

import { OPTIONAL_KINDS } from '../../../base/domain/cluster/workload-kinds.ts';
import type { Clock, UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import { ApiError } from '../../client/api-error.ts';
import type { ResourceType } from '../../client/resource.ts';
import type { Transport } from '../../client/transport/transport.ts';
import { Reflector } from '../../client/watch/reflector.ts';
import type { ReflectorNote } from '../../client/watch/reflector-options.ts';
import { watchedForm } from '../../objects/trimmed.ts';
import { isNeededToHeal, type WatchedChange, type WatchedResource } from '../cluster-state.ts';
import type { NamespaceGate } from './namespace-gate.ts';
import { OptionalWatch } from './optional-watch.ts';
import { logWatchNote } from './watch-log.ts';

/** A kind whose list keeps failing must not keep the others from being healed. */
const OPTIONAL_WAIT_MS = 20_000;

type WatchedType = ResourceType & { readonly resource: WatchedResource };

/** What is watched, and who hears of it. */
export interface CollectionWatchesOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Log;
  /** Empty: all, or the kinds have none. */
  readonly namespace: string;
  readonly required: readonly WatchedType[];
  /** See {@link OptionalWatch}. */
  readonly optional: readonly WatchedType[];
  /** Holds every change back until it opens. */
  readonly gate?: NamespaceGate | undefined;
  readonly onChange: (change: WatchedChange) => void;
  /** Versions went back, so etcd was restored. The other caches may hold objects that no longer exist. */
  readonly onRegression: () => void;
}

export class CollectionWatches {
  readonly gate: NamespaceGate | undefined;
  readonly required: ReadonlyMap<WatchedResource, Reflector>;
  readonly optional: ReadonlyMap<WatchedResource, OptionalWatch>;
  readonly #options: CollectionWatchesOptions;
  readonly #all = new Map<WatchedResource, Reflector>();

  constructor(options: CollectionWatchesOptions) {
    const { transport, clock, log, namespace } = options;
    this.#options = options;
    this.gate = options.gate;
    this.required = new Map(options.required.map((type) => [type.resource, this.#reflector(type)]));
    this.optional = new Map(
      options.optional.map((type) => {
        const reflector = this.#reflector(type);
        const watch = new OptionalWatch({ type, namespace, transport, clock, log, reflector });
        return [type.resource, watch];
      }),
    );
  }

  /** Starts; resolves when the first lists of all that healing needs are in. Rejects only when stopped before. */
  async start(): Promise<void> {
    const listed = [...this.required].map(([resource, reflector]) => {
      const first = reflector.start();
      // It rejects when it is stopped before; nobody waits for it then.
      return isNeededToHeal(resource) ? first : void first.catch(() => undefined);
    });
    for (const each of this.optional.values()) void each.start();
    await Promise.all(listed);
    // The Incident of a workload that is not listed yet would be resolved as if that were deleted.
    const settled = OPTIONAL_KINDS.map(({ resource }) => this.optional.get(resource)?.settled);
    const done = new AbortController();
    await Promise.race([
      Promise.all(settled),
      this.#options.clock.sleep(OPTIONAL_WAIT_MS, done.signal),
    ]);
    done.abort();
  }

  /** The collections that healing needs and whose first list is not in yet. */
  missing(): readonly WatchedResource[] {
    return [...this.required].flatMap(([resource, { hasSynced }]) =>
      isNeededToHeal(resource) && !hasSynced ? resource : [],
    );
  }

  /** Since when every change has been reported; `null`: not now. A kind that is not installed has none. */
  watchedSince(resource: WatchedResource): UnixMs | null {
    const optional = this.optional.get(resource);
    if (optional?.isSettled && !optional.isServed) return 0;
    return this.#all.get(resource)?.currentSinceMs ?? null;
  }

  /** Reports every object as deleted. Call it after `stop`, which need not have resolved. */
  withdraw(): void {
    for (const [resource, { cache }] of this.#all) {
      for (const { metadata } of cache.list()) {
        const { namespace = '', name } = metadata;
        this.#options.onChange({ resource, namespace, name, object: null });
      }
    }
  }

  /** Stops everything. No change is reported after the call. */
  async stop(): Promise<void> {
    const all = [...this.required.values(), ...this.optional.values()];
    await Promise.all(all.map((each) => each.stop()));
  }

  #reflector(type: WatchedType): Reflector {
    const { transport, clock, log, namespace, gate, onChange, onRegression } = this.#options;
    const { resource } = type;
    const onNote = (note: ReflectorNote): void => {
      if (note.kind === 'regression') onRegression();
      const isForbidden =
        note.kind === 'degraded' && note.error instanceof ApiError && note.error.code === 403;
      if (isForbidden && isNeededToHeal(resource)) gate?.forbid();
      logWatchNote(log, resource, note);
    };
    const reflector = new Reflector({
      type,
      ...(namespace === '' ? {} : { namespace }),
      transport,
      clock,
      random: Math.random,
      onNote,
      ...watchedForm(type),
    });
    this.#all.set(resource, reflector);
    const follow = (): unknown =>
      reflector.onChange(({ type: change, object }) => {
        const { namespace: place = '', name } = object.metadata;
        onChange({
          resource,
          namespace: place,
          name,
          object: change === 'deleted' ? null : object,
        });
      });
    if (gate === undefined) follow();
    else gate.onOpen(follow);
    return reflector;
  }
}
