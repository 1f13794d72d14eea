// SPDX-License-Identifier: Apache-2.0
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import type { IssuerKeys, SigningKey } from './issuer-keys.ts';

/** What became of the keys of ServiceAccount tokens. */
export interface KeyRingCounters {
  /** Keys in force. A level. */
  known: number;
  /** Times they were read from the API server. */
  loads: number;
  /** Times they could not be; the former ones stayed in force. */
  failures: number;
  /** 1: the last time they could not be. */
  isFailing: number;
}

/**
 * The keys of ServiceAccount tokens as the receiver holds them. They come from outside: the ring only
 * says when it wants some, once until it gets them.
 */
export class KeyRing {
  readonly #counters: KeyRingCounters;
  #issuer = '';
  #askedAtMs: UnixMs = Number.NEGATIVE_INFINITY;
  #keys: ReadonlyMap<string, SigningKey> = new Map();
  #edition = 0;
  #isWanting: boolean = false;
  #tell: () => void = () => {};

  constructor(counters: KeyRingCounters) {
    this.#counters = counters;
  }

  /** Changes with the keys: what was verified with others is to be verified again. */
  get edition(): number {
    return this.#edition;
  }

  /** Sets who is told when keys are wanted; told at once if they are already. */
  onWanted(tell: () => void): void {
    this.#tell = tell;
    if (this.#isWanting) tell();
  }

  /** Asks for newer keys, unless that has been done and not been answered. */
  want(): void {
    if (this.#isWanting) return;
    this.#isWanting = true;
    this.#tell();
  }

  /** Puts keys in force; `null`: they could not be read, and whoever reads them goes on trying. */
  take(keys: IssuerKeys | null): void {
    const counters = this.#counters;
    counters.isFailing = keys === null ? 1 : 0;
    if (keys === null) {
      counters.failures += 1;
      return;
    }
    counters.loads += 1;
    counters.known = keys.keys.length;
    this.#askedAtMs = keys.askedAtMs;
    this.#isWanting = false;
    if (this.#hasAll(keys)) return;
    this.#edition += 1;
    this.#issuer = keys.issuer;
    this.#keys = new Map(keys.keys.map((key) => [key.id, key]));
  }

  #hasAll({ issuer, keys }: IssuerKeys): boolean {
    const isSame = ({ id, key }: SigningKey) => this.#keys.get(id)?.key.equals(key) === true;
    return issuer === this.#issuer && keys.length === this.#keys.size && keys.every(isSame);
  }

  /** Finds the key of a token by what it says of itself. */
  find(issuer: string, id: string): SigningKey | undefined {
    return issuer === this.#issuer ? this.#keys.get(id) : undefined;
  }

  /** Whether the keys were asked for after this time, so that those of then are among them. */
  isNewerThan(timeMs: UnixMs): boolean {
    return this.#askedAtMs > timeMs;
  }
}
