// SPDX-License-Identifier: Apache-2.0
import type { Clock, MonoMs } from '../../domain/clock.ts';
import type { Fact } from '../../domain/fact.ts';
import { type Place, type ReadPorts, readList } from './reads.ts';

/** Neighbours of a target may have been asked for this long ago, in ms. */
const MAX_AGE_MS = 5_000;
/** A list of fewer objects costs little, and is always read anew. */
const LONG = 100;

type Listed = Promise<Fact<readonly unknown[]>>;
type Ports = ReadPorts & { readonly clock: Clock };

/**
 * Lets decisions share the long lists of a namespace for a few seconds. Each action is judged two or three times, and
 * hundreds of Services and of other policies cost more than all else that is read for it.
 */
export class LongLists {
  readonly #ports: Ports;
  readonly #lists = new Map<string, { readonly askedAtMs: MonoMs; readonly listed: Listed }>();

  constructor(ports: Ports) {
    this.#ports = ports;
  }

  /** Reads as `readList` does. What could not be read is never shared. */
  async read(place: Place): Listed {
    const { clock } = this.#ports;
    for (const [key, { askedAtMs }] of this.#lists) {
      if (clock.monoMs() - askedAtMs > MAX_AGE_MS) this.#lists.delete(key);
    }
    const key = JSON.stringify(place);
    const before = this.#lists.get(key);
    if (before !== undefined) return before.listed;
    const askedAtMs = clock.monoMs();
    const listed = readList(this.#ports, place);
    const fact = await listed;
    if (fact.kind === 'known' && fact.value.length >= LONG) {
      this.#lists.set(key, { askedAtMs, listed });
    }
    return fact;
  }
}
