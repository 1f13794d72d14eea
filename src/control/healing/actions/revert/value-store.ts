// SPDX-License-Identifier: Apache-2.0
/**
 * The operator's own Secret, which holds both values of each open revert. The next leader continues from it, and no
 * custom resource has to hold a password. It is the only Secret that the operator reads or writes.
 */

import { type Fact, unknown } from '../../../../base/domain/fact.ts';
import { digestWith, newDigestKey } from '../../../../base/domain/hash-name.ts';
import { parseJson } from '../../../../base/domain/json.ts';
import { textAt, textsAt } from '../../../../kubernetes/objects/raw-json.ts';
import { type ReadPorts, readObject } from '../../../gather/reads.ts';
import type { Refusal } from '../../../safety/guard-table.ts';
import type { Reversal, RevertFacts } from './edits.ts';

/** The entry with the key of the digests. All others are named `NAMESPACE.HEALINGACTION`. */
const KEY = 'key';
/** In base64. Beyond `shared`, what is left is for small entries, so that no tenant can crowd out the others. */
const MAX_BYTES = { all: 2 ** 20, shared: 2 ** 19, namespace: 2 ** 17, small: 2 ** 14 } as const;

export interface StoreOptions {
  readonly operatorNamespace: string;
  /** The name of the Secret. Without it, nothing is reverted. */
  readonly revertSecret?: string | undefined;
}

interface RecordName {
  readonly namespace: string;
  readonly name: string;
}

type Entry = Reversal & { readonly storedMs: number };

const placeOf = ({ operatorNamespace: namespace, revertSecret: name = '' }: StoreOptions) => ({
  group: '',
  version: 'v1',
  resource: 'secrets',
  namespace,
  name,
});

export const storedEntry = (
  data: Readonly<Record<string, string>>,
  { namespace, name }: RecordName,
): Entry | undefined => {
  const text = Buffer.from(data[`${namespace}.${name}`] ?? '', 'base64').toString();
  const entry = parseJson(text) as Entry | undefined;
  return Array.isArray(entry?.edits) ? entry : undefined;
};

/** One version of the Secret. A write fails if there is a newer one. */
export class ValueStore {
  readonly key: string;
  readonly #data: Readonly<Record<string, string>>;
  readonly #write: (data: object) => ReturnType<ReadPorts['cluster']['send']>;

  private constructor({ cluster }: ReadPorts, options: StoreOptions, secret: unknown) {
    const metadata = { resourceVersion: textAt(secret, 'metadata', 'resourceVersion') };
    this.#data = textsAt(secret, 'data');
    this.key = this.#data[KEY] ?? newDigestKey();
    this.#write = (data) =>
      cluster.send({
        ...placeOf(options),
        verb: 'patch',
        patchType: 'merge',
        isConfidential: true,
        body: { metadata, data },
      });
  }

  /** A known `null`: there is no Secret. */
  static async read(ports: ReadPorts, options: StoreOptions): Promise<Fact<ValueStore | null>> {
    if (!options.revertSecret)
      return { kind: 'known', value: null, observedAtMs: 0, source: '--revert-secret' };
    const read = await readObject(ports, placeOf(options));
    if (read.kind === 'unknown') return read;
    return { ...read, value: read.value ? new ValueStore(ports, options, read.value) : null };
  }

  static async require(ports: ReadPorts, options: StoreOptions): Promise<Fact<ValueStore>> {
    const read = await ValueStore.read(ports, options);
    if (read.kind === 'unknown') return read;
    return read.value === null
      ? unknown("the operator's Secret for reverts: upgrade the chart with `revert.enabled=true`")
      : { ...read, value: read.value };
  }

  digest({ edits }: Reversal): string {
    const values = edits
      .filter(({ checksums }) => !checksums)
      .map(({ object, fields }) => [object, fields]);
    return digestWith(this.key, values);
  }

  get(record: RecordName): Entry | undefined {
    return storedEntry(this.#data, record);
  }

  /** Returns why the values were not stored; `null`: they were. */
  async put(
    { namespace, name }: RecordName,
    { key, live: _, digest: __, problems: ___, ...reversal }: RevertFacts,
    storedMs: number,
  ): Promise<Refusal | null> {
    const entry: Entry = { ...reversal, storedMs };
    const added = {
      [`${namespace}.${name}`]: Buffer.from(JSON.stringify(entry)).toString('base64'),
    };
    const bytesOf = (prefix: string): number =>
      Object.entries({ ...this.#data, ...added })
        .filter(([each]) => each.startsWith(prefix))
        .reduce((sum, [, text]) => sum + text.length, 0);
    const [own, all] = [bytesOf(`${namespace}.`), bytesOf('')];
    const limit = all > MAX_BYTES.shared ? MAX_BYTES.small : MAX_BYTES.namespace;
    if (own > limit || all > MAX_BYTES.all) {
      const message = `${reversal.summary}, but the values do not fit into the operator's Secret: undo the change from your own manifests`;
      return { reason: 'NoWayBack', message };
    }
    if ((this.#data[KEY] ?? key) !== key)
      return { reason: 'FactMissing', message: "the operator's Secret has just changed" };
    const reply = await this.#write({ ...added, [KEY]: key });
    return reply.kind === 'ok'
      ? null
      : { reason: 'FactMissing', message: `the values could not be stored: ${reply.message}` };
  }

  async prune(isNeeded: (record: RecordName, storedMs: number) => boolean): Promise<void> {
    const unneeded = Object.keys(this.#data).filter((each) => {
      const [namespace = '', name = ''] = each.split('.');
      const record = { namespace, name };
      return each !== KEY && !isNeeded(record, this.get(record)?.storedMs ?? 0);
    });
    if (unneeded.length > 0)
      await this.#write(Object.fromEntries(unneeded.map((each) => [each, null])));
  }
}
