// SPDX-License-Identifier: Apache-2.0
import type { ReadPorts } from './reads.ts';

/**
 * Makes a parser for a list that is read again and again with few changes: validating an object takes ten times as long
 * as looking it up. The key is its whole JSON, because a restore of etcd can reuse a resourceVersion.
 */
export const listParser = <T>(parse: (item: unknown) => T) => {
  const lastLists = new WeakMap<ReadPorts['cluster'], ReadonlyMap<string, T>>();
  const shared = new WeakMap<readonly unknown[], readonly T[]>();
  return ({ cluster }: ReadPorts, items: readonly unknown[]): readonly T[] => {
    const known = shared.get(items);
    if (known !== undefined) return known;
    const before = lastLists.get(cluster);
    const parsed = items.map((item) => {
      const text = JSON.stringify(item);
      return [text, before?.get(text) ?? parse(item)] as const;
    });
    lastLists.set(cluster, new Map(parsed));
    const all = parsed.map(([, each]) => each);
    shared.set(items, all);
    return all;
  };
};
