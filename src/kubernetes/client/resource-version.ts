// SPDX-License-Identifier: Apache-2.0

/** etcd revisions are 64 bits wide; aggregated servers may use more. */
const DECIMAL = /^(?:0|[1-9][0-9]{0,127})$/;

/**
 * Says that `a` is certainly older than `b`, two resourceVersions of the same resource type. Of versions that are
 * no decimal numbers nothing is known but that equal ones are equal.
 *
 * Source: KEP-5504, comparable resource versions.
 */
export const isOlder = (a: string, b: string): boolean =>
  DECIMAL.test(a) && DECIMAL.test(b) && BigInt(a) < BigInt(b);

/** Picks the newer of two versions; of unordered ones the second, which was seen later. An empty one loses. */
export const newerResourceVersion = (seen: string, next: string): string => {
  if (next === '') return seen;
  return isOlder(next, seen) ? seen : next;
};
