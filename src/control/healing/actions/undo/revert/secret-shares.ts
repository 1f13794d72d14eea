// SPDX-License-Identifier: Apache-2.0
/**
 * Packs the entries of the operator's Secret, and shares its 1 MiB among namespaces. An entry is either an open
 * request, with the values of a revert that has not ended, or history, which has an expiry. An open request is never
 * displaced, and history gets the space that is left.
 */

import { zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import type { UnixMs } from '../../../../../base/domain/runtime/clock.ts';
import { isRecord, parseJson } from '../../../../../base/domain/runtime/json.ts';

/** Sizes of entries in base64. Kubernetes limits the decoded size, which is a quarter less, so a margin remains. */
const MAX_BYTES = {
  all: 2 ** 20,
  /** Once all open requests take more than this, each namespace is held to `small`, so none crowds out the others. */
  shared: 2 ** 19,
  /** For the open requests of one namespace, and likewise for its history. */
  namespace: 2 ** 17,
  small: 2 ** 14,
} as const;
/** The size of one entry before compression, which limits the work of reading it. */
export const MAX_JSON_BYTES = 2 ** 20;
/**
 * The magic number of zstd in base64, by which a compressed entry is recognized. An entry may contain a large file
 * several times: in both versions, and in the annotation of `kubectl apply`. zstd finds copies that far apart, and gzip
 * does not.
 */
const ZSTD_IN_BASE64 = 'KLUv';

export interface Stored {
  readonly storedMs: UnixMs;
  /** Set on history, and not on an open request. */
  readonly expiresMs?: UnixMs;
}

/** The owner, size and age of one entry. */
export interface Slot {
  readonly namespace: string;
  readonly name: string;
  readonly bytes: number;
  readonly storedMs: UnixMs;
  readonly expiresMs: UnixMs | undefined;
}

/** Compresses and encodes an entry for the Secret; `undefined` if it is larger than `MAX_JSON_BYTES`. */
export const packed = (entry: Stored): string | undefined => {
  const json = Buffer.from(JSON.stringify(entry));
  if (json.length > MAX_JSON_BYTES) return undefined;
  return zstdCompressSync(json).toString('base64');
};

/** Returns `undefined` if the entry is missing or damaged. A Secret may still hold entries in plain JSON. */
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

/**
 * How large another open request of a namespace may be. Usually a namespace may use `namespace` bytes of the `shared`
 * half of the Secret. When that half is full, it may still use `small` bytes of the rest.
 */
export const spaceForRequest = (slots: readonly Slot[], namespace: string): number => {
  const open = slots.filter((each) => !isHistory(each));
  const usedByAll = bytesOf(open);
  const usedByNamespace = bytesOf(open.filter((each) => each.namespace === namespace));
  const usualSpace = Math.min(MAX_BYTES.namespace - usedByNamespace, MAX_BYTES.shared - usedByAll);
  const crowdedSpace = Math.min(MAX_BYTES.small - usedByNamespace, MAX_BYTES.all - usedByAll);
  return Math.max(0, usualSpace, crowdedSpace);
};

/**
 * Returns how much history each namespace can keep, whatever the others store.
 * @param writers the namespaces that are about to store history
 */
export const historyShare = (slots: readonly Slot[], writers: readonly string[]): number => {
  const sharing = new Set([...slots.filter(isHistory).map((each) => each.namespace), ...writers]);
  const free = MAX_BYTES.all - bytesOf(slots.filter((each) => !isHistory(each)));
  return Math.min(MAX_BYTES.namespace, free / sharing.size);
};

/**
 * Returns the history to delete so that the Secret and each namespace are within their limits. In each step, the
 * namespace with the most history loses its oldest entry.
 */
export const displaced = (slots: readonly Slot[]): readonly Slot[] => {
  const oldestFirst = slots.filter(isHistory).sort((a, b) => a.storedMs - b.storedMs);
  const historyByNamespace = [...Map.groupBy(oldestFirst, ({ namespace }) => namespace).values()];
  const dropped: Slot[] = [];
  for (;;) {
    const largest = historyByNamespace.reduce((a, b) => (bytesOf(b) > bytesOf(a) ? b : a), []);
    const fits =
      bytesOf(slots) - bytesOf(dropped) <= MAX_BYTES.all && bytesOf(largest) <= MAX_BYTES.namespace;
    // `shift` also removes the entry from `historyByNamespace`, so the next step sees the smaller size.
    const oldest = largest.shift();
    if (fits || oldest === undefined) return dropped;
    dropped.push(oldest);
  }
};
