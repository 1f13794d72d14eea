// SPDX-License-Identifier: Apache-2.0

type Parts = Record<string, unknown>;

const isParts = (value: unknown): value is Parts => typeof value === 'object' && value !== null;

/** What is not there; no part is the same. */
const NOTHING = Symbol('nothing');

/**
 * Gives `now` made of the parts of `before` that say the same, or `before` itself when all do. What did not change is
 * then not kept twice, and is known by being the same object. Both are plain data; `now` must be nobody else's, as it
 * is changed.
 */
export const sharingParts = <T>(before: unknown, now: T): T => {
  // Equal texts too are two in memory.
  if (before === now) return before as T;
  if (!isParts(before) || !isParts(now) || Array.isArray(before) !== Array.isArray(now)) return now;
  const names = Object.keys(now);
  let isSame = names.length === Object.keys(before).length;
  for (const name of names) {
    const known = Object.hasOwn(before, name) ? before[name] : NOTHING;
    if (sharingParts(known, now[name]) === known) (now as Parts)[name] = known;
    else isSame = false;
  }
  return isSame ? (before as T) : now;
};
