// SPDX-License-Identifier: Apache-2.0
/**
 * Log records have no id. What comes again when an answer got lost is a resource with all its records,
 * byte for byte, also when a Collector put others beside it; so that is what is remembered. A digest of
 * single records would take equal lines that programs write within one tick of their clock for copies.
 */
import { hash } from 'node:crypto';
import type { BatchDraft } from './batch-draft.ts';
import { authorityKey, compactKey } from './identity-claim.ts';
import type { JournaledLru } from './journaled-lru.ts';

/**
 * Finds the rows of resources whose log records came in a former request, and remembers the others.
 * Without any time in them, records are never taken for copies: the next ones may look the same.
 */
export const resentResources = (
  draft: BatchDraft,
  former: JournaledLru<true>,
): ReadonlySet<number> => {
  const resent = new Set<number>();
  const fresh: string[] = [];
  for (const resource of timedResources(draft)) {
    const key = keyOf(draft, resource);
    if (former.get(key) === undefined) fresh.push(key);
    else resent.add(resource);
  }
  // Only now: a request does not repeat itself.
  for (const key of fresh) former.set(key, true);
  return resent;
};

/** Rows of resources with a record that says when it was made or observed. */
const timedResources = ({ columns }: BatchDraft): ReadonlySet<number> => {
  const { logs, scopes } = columns;
  const timed = new Set<number>();
  for (let row = 0; row < logs.rows; row += 1) {
    const isTimed =
      (logs.timeLo[row]! | logs.timeHi[row]! | logs.observedLo[row]! | logs.observedHi[row]!) !== 0;
    if (isTimed) timed.add(scopes.resource[logs.scope[row]!]!);
  }
  return timed;
};

/** The sender is part of it: nobody can use up what another, with other rights, is about to say. */
const keyOf = ({ columns, authority }: BatchDraft, resource: number): string => {
  const { offset, length } = columns.resources;
  const digest = hash('sha256', columns.slice(offset[resource]!, length[resource]!), 'base64');
  return compactKey(digest + authorityKey(authority));
};
