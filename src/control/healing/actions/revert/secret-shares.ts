// SPDX-License-Identifier: Apache-2.0
/**
 * The entries of the operator's Secret, and how namespaces share its 1 MiB. An open request is never displaced, and
 * history gets the space that is left. Pure.
 */
import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { UnixMs } from '../../../../base/domain/runtime/clock.ts';
import { isRecord, parseJson } from '../../../../base/domain/runtime/json.ts';

/**
 * In base64, of which a Secret can hold a third more. Once open requests take more than `shared`, those of a namespace
 * may take only `small`, so that no tenant can crowd out the others. `namespace` also limits the history of each.
 */
const MAX_BYTES = { all: 2 ** 20, shared: 2 ** 19, namespace: 2 ** 17, small: 2 ** 14 } as const;
/** Of one entry before compression, which limits the work of reading it. */
export const MAX_JSON_BYTES = 2 ** 20;
/** Earlier versions of the plugin read only entries that are not compressed. */
const PLAIN_BYTES = 2 ** 12;
/** Unlike gzip, it finds the copies of a large file: both sides, and the annotation of `kubectl apply`. */
const ZSTD_IN_BASE64 = 'KLUv';

export interface Stored {
  readonly storedMs: UnixMs;
  /** Set on history, and not on an open request. */
  readonly expiresMs?: UnixMs;
}

export interface Slot {
  readonly namespace: string;
  readonly name: string;
  readonly bytes: number;
  readonly storedMs: UnixMs;
  readonly expiresMs: UnixMs | undefined;
}

/** `undefined`: it is larger than `MAX_JSON_BYTES`. */
export const packed = (entry: Stored): string | undefined => {
  const json = Buffer.from(JSON.stringify(entry));
  if (json.length > MAX_JSON_BYTES) return undefined;
  return (json.length > PLAIN_BYTES ? zstdCompressSync(json) : json).toString('base64');
};

/** `undefined`: it is missing or damaged. */
export const unpacked = <T extends Stored>(text = ''): Partial<T> | undefined => {
  try {
    const bytes = Buffer.from(text, 'base64');
    const json = text.startsWith(ZSTD_IN_BASE64)
      ? zstdDecompressSync(bytes, { maxOutputLength: MAX_JSON_BYTES })
      : bytes;
    const entry = parseJson(json.toString());
    return isRecord(entry) ? (entry as Partial<T>) : undefined;
  } catch {
    return undefined;
  }
};

const isHistory = ({ expiresMs }: Slot): boolean => expiresMs !== undefined;
const bytesOf = (slots: readonly Slot[]): number =>
  slots.reduce((sum, { bytes }) => sum + bytes, 0);

/** How large another open request of a namespace may be. */
export const spaceForRequest = (slots: readonly Slot[], namespace: string): number => {
  const open = slots.filter((each) => !isHistory(each));
  const [all, own] = [bytesOf(open), bytesOf(open.filter((each) => each.namespace === namespace))];
  return Math.max(
    0,
    Math.min(MAX_BYTES.namespace - own, MAX_BYTES.shared - all),
    Math.min(MAX_BYTES.small - own, MAX_BYTES.all - all),
  );
};

/** The history that each namespace can keep, whatever the others store. @param writers those that are about to have some */
export const historyShare = (slots: readonly Slot[], writers: readonly string[]): number => {
  const sharing = new Set([...slots.filter(isHistory).map((each) => each.namespace), ...writers]);
  const free = MAX_BYTES.all - bytesOf(slots.filter((each) => !isHistory(each)));
  return Math.min(MAX_BYTES.namespace, free / sharing.size);
};

/** The history that has to go for the rest to fit: the namespace that has the most loses its oldest. */
export const displaced = (slots: readonly Slot[]): readonly Slot[] => {
  const oldestFirst = slots.filter(isHistory).sort((a, b) => a.storedMs - b.storedMs);
  const shares = [...Map.groupBy(oldestFirst, ({ namespace }) => namespace).values()];
  const gone: Slot[] = [];
  for (;;) {
    const largest = shares.reduce((a, b) => (bytesOf(b) > bytesOf(a) ? b : a), []);
    const fits =
      bytesOf(slots) - bytesOf(gone) <= MAX_BYTES.all && bytesOf(largest) <= MAX_BYTES.namespace;
    const oldest = largest.shift();
    if (fits || oldest === undefined) return gone;
    gone.push(oldest);
  }
};
