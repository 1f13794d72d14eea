// SPDX-License-Identifier: Apache-2.0
/**
 * Reads and writes the operator's own Secret, which has the changed and healthy values of each revert, and the previous
 * values of recent deploys. The next leader continues from the Secret, and no custom resource has to contain a
 * password. It is the only Secret that the operator reads or writes.
 */

import { type Fact, unknown } from '../../../../base/domain/actions/fact.ts';
import { digestWith, newDigestKey } from '../../../../base/domain/runtime/hash-name.ts';
import { textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readObject } from '../../../gather/reads.ts';
import type { Reversal } from './edits.ts';
import { displaced, packed, type Slot, type Stored, unpacked } from './secret-shares.ts';

/**
 * The name of the entry that contains the secret key for digests. All other entries are named `NAMESPACE.HEALINGACTION`
 * or `NAMESPACE._deploys`.
 */
const DIGEST_KEY_ENTRY = 'key';
export const DEPLOYS = '_deploys';
/** History stays at most this long. */
export const KEPT_MS = 86_400_000;

export interface StoreOptions {
  readonly operatorNamespace: string;
  /** The name of the Secret. Without it, nothing is reverted. */
  readonly revertSecret?: string | undefined;
}

interface RecordName {
  readonly namespace: string;
  readonly name: string;
}

type Entry = Reversal & Stored;
type Data = Readonly<Record<string, string>>;

const keyOf = ({ namespace, name }: RecordName): string => `${namespace}.${name}`;

const slotsOf = (data: Data): readonly Slot[] =>
  Object.entries(data)
    .filter(([key]) => key !== DIGEST_KEY_ENTRY)
    .map(([key, text]) => {
      const [namespace = '', ...rest] = key.split('.');
      const { storedMs = 0, expiresMs } = unpacked(text) ?? {};
      return { namespace, name: rest.join('.'), bytes: text.length, storedMs, expiresMs };
    });

const placeOf = ({ operatorNamespace: namespace, revertSecret: name = '' }: StoreOptions) => ({
  group: '',
  version: 'v1',
  resource: 'secrets',
  namespace,
  name,
});

export const storedEntry = (data: Data, record: RecordName): Entry | undefined => {
  const entry = unpacked<Entry>(data[keyOf(record)]);
  return Array.isArray(entry?.edits) ? (entry as Entry) : undefined;
};

/** One version of the Secret, as it was read. A write fails if there is a newer version. */
export class ValueStore {
  readonly key: string;
  readonly #data: Data;
  readonly #write: (data: object) => ReturnType<ReadPorts['cluster']['send']>;
  #slots: readonly Slot[] | undefined;

  private constructor({ cluster }: ReadPorts, options: StoreOptions, secret: unknown) {
    const metadata = { resourceVersion: textAt(secret, 'metadata', 'resourceVersion') };
    this.#data = textsAt(secret, 'data');
    this.key = this.#data[DIGEST_KEY_ENTRY] ?? newDigestKey();
    this.#write = (data) =>
      cluster.send({
        ...placeOf(options),
        verb: 'patch',
        patchType: 'merge',
        isConfidential: true,
        body: { metadata, data },
      });
  }

  /** The value is `null` if the Secret is known not to exist. */
  static async read(ports: ReadPorts, options: StoreOptions): Promise<Fact<ValueStore | null>> {
    if (!options.revertSecret)
      return { kind: 'known', value: null, observedAtMs: 0, source: '--revert-secret' };
    const read = await readObject(ports, placeOf(options));
    if (read.kind === 'unknown') return read;
    return { ...read, value: read.value ? new ValueStore(ports, options, read.value) : null };
  }

  /** Like `read`, but a missing Secret counts as unknown. */
  static async require(ports: ReadPorts, options: StoreOptions): Promise<Fact<ValueStore>> {
    const read = await ValueStore.read(ports, options);
    if (read.kind === 'unknown') return read;
    return read.value === null
      ? unknown("the operator's Secret for reverts: upgrade the chart with `revert.enabled=true`")
      : { ...read, value: read.value };
  }

  /** Identifies the values of a revert, so that the same change is recognized when it comes back. */
  digest({ edits }: Reversal): string {
    const values = edits
      .filter(({ checksums }) => !checksums)
      .map(({ object, fields }) => [object, fields]);
    return digestWith(this.key, values);
  }

  get(record: RecordName): Entry | undefined {
    return storedEntry(this.#data, record);
  }

  entry<T extends Stored>(name: RecordName): Partial<T> | undefined {
    return unpacked<T>(this.#data[keyOf(name)]);
  }

  slots(): readonly Slot[] {
    this.#slots ??= slotsOf(this.#data);
    return this.#slots;
  }

  /**
   * Sets entries, deletes those that are `undefined`, and displaces history to make space.
   * @param key the key with which the digests of a new request were made
   * @returns why the write failed; `null` if it is done
   */
  async update(
    updates: readonly (RecordName & { readonly entry: Stored | undefined })[],
    key?: string,
  ): Promise<{ readonly isConflict: boolean; readonly message: string } | null> {
    // Another writer has stored a different key, so the digests of the request would not match.
    if (key !== undefined && (this.#data[DIGEST_KEY_ENTRY] ?? key) !== key)
      return { isConflict: false, message: "the operator's Secret has just changed" };
    const texts = new Map(updates.map((each) => [keyOf(each), each.entry && packed(each.entry)]));
    const slots = [
      ...this.slots().filter((each) => !texts.has(keyOf(each))),
      ...[...texts].flatMap(([name, text]) => (text ? slotsOf({ [name]: text }) : [])),
    ];
    for (const each of displaced(slots)) texts.set(keyOf(each), undefined);
    if (key !== undefined) texts.set(DIGEST_KEY_ENTRY, key);
    const changed = [...texts].filter(([name, text]) => text !== this.#data[name]);
    if (changed.length === 0) return null;
    const reply = await this.#write(
      Object.fromEntries(changed.map(([name, text = null]) => [name, text])),
    );
    if (reply.kind === 'ok') return null;
    return { isConflict: reply.kind === 'refused' && reply.status === 409, message: reply.message };
  }
}
