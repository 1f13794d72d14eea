// SPDX-License-Identifier: Apache-2.0
/** What clients did to one register, or to one key of a store. */

/** One call of a client. Two calls overlap unless one ends strictly before the other starts. */
export interface Operation {
  /** `mismatch` is a compare-and-set that found another value than it expected. */
  readonly kind: 'read' | 'write' | 'append' | 'cas' | 'mismatch';
  /** What was read, written or appended. A register is the empty string at first. */
  readonly value: string;
  /** What `cas` and `mismatch` compared with. */
  readonly expected?: string;
  /** On one clock for all clients, in any unit. */
  readonly start: number;
  /** Infinity when the outcome is unknown: it may take effect at any later time, or never. */
  readonly end: number;
  /** It took effect between its start and its end, or never. */
  readonly isOptional?: boolean;
}

/** Whether some order explains the operations of one register. */
export type Decision = { readonly steps: number } & (
  | { readonly verdict: 'Linearizable' | 'Unknown' }
  /** The operations that have ended by `failsAt` already have no order. */
  | { readonly verdict: 'NotLinearizable'; readonly failsAt: number }
);

/** Returns whether an operation leaves the register as it is. */
export const isObservation = ({ kind }: Operation): boolean =>
  kind === 'read' || kind === 'mismatch';

/** Returns whether every legal order must contain an operation. */
export const isRequired = ({ end, isOptional }: Operation): boolean =>
  end < Number.POSITIVE_INFINITY && isOptional !== true;

/** The value that an operation read or compared with, if any. */
export const observedBy = ({ kind, value, expected }: Operation): string | undefined =>
  kind === 'read' ? value : expected;

/** Counts the leading items that satisfy a test, which must hold for no item after one for which it fails. */
export const countLeading = <Item>(
  items: readonly Item[],
  test: (item: Item) => boolean,
): number => {
  let [low, high] = [0, items.length];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (test(items[middle] as Item)) low = middle + 1;
    else high = middle;
  }
  return low;
};
