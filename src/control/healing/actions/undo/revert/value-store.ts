// SPDX-License-Identifier: Apache-2.0
/**
 * Reads and writes the operator's own Secret, which has the changed and healthy values of each revert, and the previous
 * values of recent deploys. The next leader continues from the Secret, and no custom resource has to contain a
 * password. It is the only Secret that the operator reads or writes.
 */

import { type Fact, unknown } from '../../../../../base/domain/actions/fact.ts';
import { digestWith, newDigestKey } from '../../../../../base/domain/runtime/hash-name.ts';
import { oncePer } from '../../../../../base/domain/runtime/once-per.ts';
import { textAt, textsAt } from '../../../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readObject } from '../../../../gather/reads.ts';
import type { Reversal } from './edits.ts';
import { displaced, packed, type Slot, type Stored, unpacked } from './secret-shares.ts';

/**
 * An "entry" is one item in the Secret's `data`. This one contains the "digest key": the secret that is mixed into each
 * digest, so that nobody can guess a value from its digest. All other entries are named `NAMESPACE.HEALINGACTION` or
 * `NAMESPACE._deploys`.
 */
const DIGEST_KEY_ENTRY = 'key';
/** Takes the place of a HealingAction's name in the entry with the recent deploys of a namespace. */
export const DEPLOYS = '_deploys';
/** The longest time for which the values of an ended revert, or of a past deploy, are kept. */
export const KEPT_MS = 86_400_000;

export interface StoreOptions {
  readonly operatorNamespace: string;
  /** The name of the Secret. Without it, nothing is reverted. */
  readonly revertSecret?: string | undefined;
}

/** Identifies an entry: `name` is that of a HealingAction, or `DEPLOYS`. */
interface RecordName {
  readonly namespace: string;
  readonly name: string;
}

type RevertEntry = Reversal & Stored;
type Data = Readonly<Record<string, string>>;

const entryNameOf = ({ namespace, name }: RecordName): string => `${namespace}.${name}`;

/** Lists the owner, size and age of each entry, from which `secret-shares.ts` works out what still fits. */
const slotsOf = (data: Data): readonly Slot[] =>
  Object.entries(data)
    .filter(([entryName]) => entryName !== DIGEST_KEY_ENTRY)
    .map(([entryName, text]) => {
      // The name of a namespace has no dots, but that of a HealingAction may.
      const [namespace = '', ...rest] = entryName.split('.');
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

/** Returns the values of one revert; `undefined` if its entry is missing, damaged or of another kind. */
export const storedEntry = (data: Data, record: RecordName): RevertEntry | undefined => {
  const entry = unpacked<RevertEntry>(data[entryNameOf(record)]);
  return Array.isArray(entry?.edits) ? (entry as RevertEntry) : undefined;
};

/** The digest key for a Secret that has none. It is made only once, so that the first reverts agree on it. */
const firstKeyOf = oncePer((_: StoreOptions) => ({ key: newDigestKey() }));

/** One version of the Secret, as it was read. A write fails if there is a newer version. */
export class ValueStore {
  /**
   * The digest key. If the Secret has none yet, this is a new one, which is stored only when it is passed to `update`.
   */
  readonly key: string;
  readonly #data: Data;
  readonly #write: (data: object) => ReturnType<ReadPorts['cluster']['send']>;
  #slots: readonly Slot[] | undefined;

  private constructor({ cluster }: ReadPorts, options: StoreOptions, secret: unknown) {
    const metadata = { resourceVersion: textAt(secret, 'metadata', 'resourceVersion') };
    this.#data = textsAt(secret, 'data');
    this.key = this.#data[DIGEST_KEY_ENTRY] ?? firstKeyOf(options).key;
    this.#write = (data) =>
      cluster.send({
        ...placeOf(options),
        verb: 'patch',
        patchType: 'merge',
        isConfidential: true,
        body: { metadata, data },
      });
  }

  /** Reads the Secret. The value is `null` if no Secret is configured, or if it is known not to exist. */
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

  /**
   * Identifies the values of a revert, so that the same change is recognized when it comes back. Edits that restore
   * checksum annotations are left out, since those only follow from the ConfigMaps.
   */
  digest({ edits, helm }: Reversal): string {
    const values = edits
      .filter(({ checksums }) => !checksums)
      .map(({ object, fields }) => [object, fields]);
    // The edits of a Helm rollback lack what is never read, so only its time tells it from another.
    return digestWith(this.key, helm ? [helm.release, helm.healthyBefore] : values);
  }

  /** Returns the stored values of the revert with this HealingAction. */
  get(record: RecordName): RevertEntry | undefined {
    return storedEntry(this.#data, record);
  }

  /** Returns an entry of any kind, without checking that it has the fields of `T`. */
  entry<T extends Stored>(record: RecordName): Partial<T> | undefined {
    return unpacked<T>(this.#data[entryNameOf(record)]);
  }

  slots(): readonly Slot[] {
    this.#slots ??= slotsOf(this.#data);
    return this.#slots;
  }

  /**
   * Stores each `entry`, or deletes it from the Secret if it is `undefined`. If the result would be too large, old
   * history is deleted in the same write. This object keeps showing the Secret as it was read.
   * @param digestKey only for a new revert: the key with which its digests were made, which is stored with it
   * @returns why the write failed; `null` if it is done, or if nothing had to change
   */
  async update(
    updates: readonly (RecordName & { readonly entry: Stored | undefined })[],
    digestKey?: string,
  ): Promise<{ readonly isConflict: boolean; readonly message: string } | null> {
    // If the Secret had no digest key, the caller made its digests with a new one. Another shard may have stored its
    // own since, and then those digests could never be recognized again.
    const hasOtherDigestKey =
      digestKey !== undefined && (this.#data[DIGEST_KEY_ENTRY] ?? digestKey) !== digestKey;
    if (hasOtherDigestKey)
      return { isConflict: false, message: "the operator's Secret has just changed" };
    // The new content by entry name. `undefined` marks an entry for deletion.
    const newTexts = new Map(
      updates.map((each) => [entryNameOf(each), each.entry && packed(each.entry)]),
    );
    const slotsAfterWrite = [
      ...this.slots().filter((each) => !newTexts.has(entryNameOf(each))),
      ...[...newTexts].flatMap(([name, text]) => (text ? slotsOf({ [name]: text }) : [])),
    ];
    for (const each of displaced(slotsAfterWrite)) newTexts.set(entryNameOf(each), undefined);
    if (digestKey !== undefined) newTexts.set(DIGEST_KEY_ENTRY, digestKey);
    const changed = [...newTexts].filter(([name, text]) => text !== this.#data[name]);
    if (changed.length === 0) return null;
    const reply = await this.#write(
      // A merge patch deletes a field that is `null`, whereas JSON omits `undefined`. The default turns one into the
      // other.
      Object.fromEntries(changed.map(([name, text = null]) => [name, text])),
    );
    if (reply.kind === 'ok') return null;
    return { isConflict: reply.kind === 'refused' && reply.status === 409, message: reply.message };
  }
}
