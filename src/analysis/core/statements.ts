// SPDX-License-Identifier: Apache-2.0
/** Decoding and parsing a statement is slow, so each distinct one is read once. */

import { HashCache } from '../../base/domain/runtime/hash-cache.ts';
import { type HashValue, hashBytes, valueHasher } from '../../base/domain/runtime/hash-value.ts';
import type { ByteRange } from '../../base/domain/telemetry/telemetry.ts';
import { fingerprint, isCommand } from './statement-fingerprint.ts';

/** A pure function that lives as long as the engine. */
export type StatementReader<Value> = (text: string, spanName: string) => Value;

const KEPT = 4_096;
const MAX_COMMAND_BYTES = 24;
const SPACE = 32;
const UTF8 = new TextDecoder('utf-8', { ignoreBOM: true });

const textOf = ({ view, offset }: ByteRange, length: number): string =>
  UTF8.decode(new Uint8Array(view.buffer, view.byteOffset + offset, length));

/** Includes the space after it; 0: there is none. */
const firstWordBytes = ({ view, offset, length }: ByteRange): number => {
  for (let at = 0; at < length && at < MAX_COMMAND_BYTES; at += 1)
    if (view.getUint8(offset + at) === SPACE) return at + 1;
  return 0;
};

export class Statements {
  readonly #hash: HashValue;
  readonly #results = new Map<unknown, HashCache<unknown>>();
  /** Fingerprints by span name and first word; false: the whole statement counts. */
  readonly #commands = new HashCache<string | false>(KEPT / 4);

  constructor(seed: number) {
    this.#hash = valueHasher(seed);
  }

  read<Value>(statement: ByteRange, spanName: string, read: StatementReader<Value>): Value {
    let results = this.#results.get(read) as HashCache<Value> | undefined;
    if (results === undefined) {
      results = new HashCache(KEPT);
      this.#results.set(read, results);
    }
    const { view, offset, length } = statement;
    const hash = hashBytes(this.#hash(spanName), view, offset, length);
    return results.get(hash) ?? results.set(hash, read(textOf(statement, length), spanName));
  }

  /** Commands with keys, such as those of Redis, rarely repeat, but their first word does. */
  fingerprint(statement: ByteRange, spanName: string): string {
    const length = firstWordBytes(statement);
    const hash = hashBytes(this.#hash(spanName), statement.view, statement.offset, length);
    let known = this.#commands.get(hash);
    if (known === undefined) {
      const word = textOf(statement, length);
      known = this.#commands.set(hash, isCommand(word) && fingerprint(word, spanName));
    }
    return known === false ? this.read(statement, spanName, fingerprint) : known;
  }
}
