// SPDX-License-Identifier: Apache-2.0
/** Reads the keys that check ServiceAccount tokens from the API server, and brings them to the receiver. */
import { nextBackoffMs } from '../../base/domain/runtime/backoff.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import type { Log } from '../../base/instrumentation/log.ts';
import {
  ISSUER_PATHS,
  type IssuerKeys,
  readIssuerKeys,
} from '../../ingestion/otlp/trust/issuer-keys.ts';
import type { Transport } from '../../kubernetes/client/transport/transport.ts';

/** Options of the key feed. */
export interface IssuerKeyFeedOptions {
  readonly transport: Transport;
  readonly clock: Clock;
  readonly log: Log;
  /** Takes the keys; `null`: they could not be read, and the feed goes on trying. */
  readonly onUpdate: (keys: IssuerKeys | null) => void;
}

/** Limits how often unknown keys, such as those of another cluster, can cause a read. */
const MIN_PAUSE_MS = 10_000;
/** After this a key that is no longer published is no longer good. */
const REFRESH_MS = 10 * 60_000;
/** Between two attempts when the API server does not answer; twice as long each time, up to a minute. */
const BACKOFF = { firstMs: 1_000, maxMs: 60_000 };

/** Keeps the receiver's keys up to date. It reads nothing before the first request for keys. */
export class IssuerKeyFeed {
  readonly #options: IssuerKeyFeedOptions;
  readonly #stopping = new AbortController();
  #asked = new AbortController();
  #running: Promise<void> | undefined;

  constructor(options: IssuerKeyFeedOptions) {
    this.#options = options;
  }

  /** Asks for keys that are newer than the last ones delivered. */
  ask(): void {
    this.#asked.abort();
    this.#running ??= this.#run();
  }

  /** Stops everything. */
  async stop(): Promise<void> {
    this.#stopping.abort();
    await this.#running;
  }

  async #run(): Promise<void> {
    const { clock } = this.#options;
    const { signal } = this.#stopping;
    let retryMs = 0;
    while (!signal.aborted) {
      this.#asked = new AbortController();
      const isRead = await this.#read(retryMs === 0);
      retryMs = isRead ? 0 : nextBackoffMs(BACKOFF, retryMs);
      await clock.sleep(isRead ? MIN_PAUSE_MS : retryMs, signal);
      if (isRead) await clock.sleep(REFRESH_MS, AbortSignal.any([signal, this.#asked.signal]));
    }
  }

  /** @param wasRead whether the attempt before succeeded: a failure is logged once */
  async #read(wasRead: boolean): Promise<boolean> {
    const { transport, clock, log, onUpdate } = this.#options;
    const { signal } = this.#stopping;
    const askedAtMs = clock.wallMs();
    const get = async (path: string): Promise<unknown> =>
      (await transport.request({ method: 'GET', path, signal })).body;
    try {
      const configuration = await get(ISSUER_PATHS.configuration);
      onUpdate(readIssuerKeys(configuration, await get(ISSUER_PATHS.keys), askedAtMs));
    } catch (error) {
      if (signal.aborted) return false;
      onUpdate(null);
      if (wasRead) {
        const detail =
          'the previous keys stay in use; if there are none, senders with such tokens get a retryable error';
        log.error('the keys of ServiceAccount tokens cannot be read', {
          error: String(error),
          detail,
        });
      }
      return false;
    }
    if (!wasRead) log.info('the keys of ServiceAccount tokens can be read again');
    return true;
  }
}
