// SPDX-License-Identifier: Apache-2.0

type Parts = Record<string, unknown>;

const isParts = (value: unknown): value is Parts => typeof value === 'object' && value !== null;

/** Stands for a missing property. It is equal to no value, not even to `undefined`. */
const MISSING = Symbol('nothing');

/**
 * Structural sharing for plain data. Replaces each part of `now` that equals the same part of `before` with that
 * older part, and returns `before` itself if everything is equal. Unchanged parts are then stored once, and can be
 * compared by identity. `now` is modified, so nothing else may refer to it.
 */
export const sharingParts = <T>(before: unknown, now: T): T => {
  // Two equal strings can still be two copies in memory, so keep the older one.
  if (before === now) return before as T;
  if (!isParts(before) || !isParts(now) || Array.isArray(before) !== Array.isArray(now)) return now;
  const names = Object.keys(now);
  let isSame = names.length === Object.keys(before).length;
  for (const name of names) {
    const previous = Object.hasOwn(before, name) ? before[name] : MISSING;
    if (sharingParts(previous, now[name]) === previous) (now as Parts)[name] = previous;
    else isSame = false;
  }
  return isSame ? (before as T) : now;
};
