// SPDX-License-Identifier: Apache-2.0
/**
 * Watches a collection that is not there in every installation, such as the kind of another project. Other features
 * are unaffected: a problem is logged once, and the watch is retried in case it gets fixed.
 */
import type { Clock } from '../../../base/domain/runtime/clock.ts';
import type { Log } from '../../../base/instrumentation/log.ts';
import { ApiError } from '../../client/api-error.ts';
import { hasResource } from '../../client/discovery.ts';
import { collectionPath, type ResourceType } from '../../client/resource.ts';
import type { Transport } from '../../client/transport/transport.ts';
import type { Reflector } from '../../client/watch/reflector.ts';

/** Time between two probes while the collection is missing, in ms. */
const RETRY_MS = 60_000;
/** Time between two probes while the API server gives no clear answer, in ms. */
const UNCLEAR_MS = 1_000;

/** A kind that only the change log needs is soon probed less often: most clusters never get it. */
const ONLY_LOGGED = { probes: 3, retryMs: 1_800_000 } as const;

/** Options of the watch. */
export interface OptionalWatchOptions {
  readonly type: ResourceType & { readonly isOnlyLogged?: true };
  /** Empty or missing: all. */
  readonly namespace?: string;
  readonly reflector: Pick<Reflector, 'start' | 'stop'>;
  readonly transport: Pick<Transport, 'request'>;
  readonly clock: Clock;
  readonly log: Log;
}

/** Starts a reflector as soon as its collection exists and may be listed. */
export class OptionalWatch {
  readonly #options: OptionalWatchOptions;
  readonly #stop = new AbortController();
  readonly #settled = Promise.withResolvers<void>();
  #running: Promise<void> = Promise.resolve();
  #isSettled: boolean = false;
  #isServed: boolean = false;
  #misses = 0;

  constructor(options: OptionalWatchOptions) {
    this.#options = options;
  }

  /** True once it is known what there is: the first list is in, or there is none to be had. */
  get isSettled(): boolean {
    return this.#isSettled;
  }

  /** Resolves when it is settled, or stopped before. */
  get settled(): Promise<void> {
    return this.#settled.promise;
  }

  /** True once the API server was seen to know the kind. */
  get isServed(): boolean {
    return this.#isServed;
  }

  /** Starts; resolves when it is settled, or stopped before. */
  async start(): Promise<void> {
    this.#running = this.#run();
    await this.#settled.promise;
  }

  /** Stops; resolves when no request runs. */
  async stop(): Promise<void> {
    this.#stop.abort();
    await Promise.all([this.#options.reflector.stop(), this.#running]);
  }

  async #run(): Promise<void> {
    const { clock, reflector } = this.#options;
    const { signal } = this.#stop;
    while (!signal.aborted) {
      const status = await this.#probe(signal);
      if (signal.aborted) break;
      if (status === 200) {
        // It rejects when it is stopped before the first list.
        await reflector.start().catch(() => undefined);
        break;
      }
      const isMissing = status === 403 || status === 404;
      if (isMissing && !this.#isSettled) {
        this.#logMissing(status);
        this.#settle();
      }
      await clock.sleep(isMissing ? this.#retryMs() : UNCLEAR_MS, signal);
    }
    this.#settle();
  }

  #retryMs(): number {
    this.#misses += 1;
    const isRare = this.#options.type.isOnlyLogged && this.#misses >= ONLY_LOGGED.probes;
    return isRare ? ONLY_LOGGED.retryMs : RETRY_MS;
  }

  #logMissing(status: number): void {
    const { log, type } = this.#options;
    // Most clusters lack the kinds of other projects, and miss nothing.
    if (status !== 403 && type.group !== 'homeostat.dev') return;
    log.warn(`${type.resource} cannot be watched`, { reason: reasonOf(type, status) });
  }

  #settle(): void {
    this.#isSettled = true;
    this.#settled.resolve();
  }

  /** Status of the answer to the smallest list; 0: there was none. */
  async #probe(signal: AbortSignal): Promise<number> {
    const { transport, type, namespace = '' } = this.#options;
    const path = collectionPath(type, namespace);
    // Discovery comes first: without the permission a list returns 403 even if the kind does not exist.
    this.#isServed = await hasResource(transport, type).catch(() => true);
    if (!this.#isServed) return 404;
    try {
      await transport.request({ method: 'GET', path, query: { limit: '1' }, signal });
      return 200;
    } catch (error) {
      return error instanceof ApiError ? error.code : 0;
    }
  }
}

const reasonOf = ({ resource, group }: ResourceType, status: number): string =>
  status === 404
    ? `the API server does not serve ${resource}.${group}; everything else works without it. To use it, apply all files of crds/ of this version`
    : `the operator may not list ${resource}.${group}; everything else works without it. To use it, upgrade the roles of the operator to those of this version`;
