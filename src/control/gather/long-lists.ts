// SPDX-License-Identifier: Apache-2.0

import type { Fact } from '../../base/domain/actions/fact.ts';
import type { Clock, MonoMs } from '../../base/domain/runtime/clock.ts';
import { type Place, type ReadPorts, readList } from './reads.ts';

/** Neighbours of a target may have been asked for this long ago, in ms. */
const MAX_AGE_MS = 5_000;
/** A list of fewer objects costs little, and is always read again. */
const LONG = 100;
/** Longest wait in ms for a list that another caller has requested: it may hang. */
const MAX_WAIT_MS = 500;

/** A live list that was requested so recently, and has so many objects, serves a check that is repeated live. */
const RECENT = { ms: 2_000, objects: 20 } as const;

type Listed = Promise<Fact<readonly unknown[]>>;
type Ports = ReadPorts & { readonly clock: Clock };

/**
 * Lets decisions share the lists of a namespace. Each action is evaluated two or three times, and hundreds of Services,
 * of other policies and of records cost more than all else that is read for it.
 */
export class LongLists {
  readonly #ports: Ports;
  readonly #lists = new Map<string, { readonly askedAtMs: MonoMs; readonly listed: Listed }>();
  readonly #recent = new Map<string, { readonly askedAtMs: MonoMs; readonly listed: Listed }>();
  readonly #inFlight = new Map<string, Listed>();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Reads as `readList` does, but a long list may be a few seconds old. What could not be read is not kept. */
  async read(place: Place): Listed {
    const { clock } = this.#ports;
    const key = JSON.stringify(place);
    const askedAtMs = clock.monoMs();
    const kept = this.#kept(key);
    if (kept !== undefined) return kept;
    return this.#next(key, async () => {
      const meanwhile = this.#kept(key);
      if (meanwhile !== undefined) return meanwhile;
      const listed = readList(this.#ports, place);
      const fact = await listed;
      if (fact.kind === 'known' && fact.value.length >= LONG) {
        this.#lists.set(key, { askedAtMs, listed });
      }
      return fact;
    });
  }

  /** Reads as `readList` does: the request is sent after this call, so all that was written before is in it. */
  readLive(place: Place): Listed {
    const key = `live ${JSON.stringify(place)}`;
    return this.#next(key, async () => {
      const [askedAtMs, listed] = [this.#ports.clock.monoMs(), readList(this.#ports, place)];
      const fact = await listed;
      this.#forgetRecent();
      const isNewest = askedAtMs >= (this.#recent.get(key)?.askedAtMs ?? askedAtMs);
      if (isNewest && fact.kind === 'known' && fact.value.length >= RECENT.objects)
        this.#recent.set(key, { askedAtMs, listed });
      return fact;
    });
  }

  /** Returns the newest live list if it is recent and long, and else reads one. */
  readRecent(place: Place): Listed {
    this.#forgetRecent();
    return this.#recent.get(`live ${JSON.stringify(place)}`)?.listed ?? this.readLive(place);
  }

  #forgetRecent(): void {
    for (const [key, { askedAtMs }] of this.#recent)
      if (this.#ports.clock.monoMs() - askedAtMs > RECENT.ms) this.#recent.delete(key);
  }

  #kept(key: string): Listed | undefined {
    for (const [each, { askedAtMs }] of this.#lists) {
      if (this.#ports.clock.monoMs() - askedAtMs > MAX_AGE_MS) this.#lists.delete(each);
    }
    return this.#lists.get(key)?.listed;
  }

  /** All callers that arrive during a list request share the next one. */
  async #next(key: string, list: () => Listed): Listed {
    const earlier = this.#inFlight.get(key);
    if (earlier !== undefined) {
      const over = new AbortController();
      await Promise.race([earlier, this.#ports.clock.sleep(MAX_WAIT_MS, over.signal)]);
      over.abort('over');
      const later = this.#inFlight.get(key);
      if (later !== undefined && later !== earlier) return later;
    }
    const listed = list().finally(() => {
      if (this.#inFlight.get(key) === listed) this.#inFlight.delete(key);
    });
    this.#inFlight.set(key, listed);
    return listed;
  }
}
