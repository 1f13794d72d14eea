// SPDX-License-Identifier: Apache-2.0

import type { Party } from '../../base/domain/diagnosis/fault.ts';
/** Returns the services reachable from `start`, excluding itself, nearest first. Cycles are allowed. */
export const reachedFrom = (
  start: Party,
  next: (party: Party) => Iterable<Party> | undefined,
): ReadonlySet<Party> => {
  const reached = new Set([start]);
  for (const party of reached) for (const each of next(party) ?? []) reached.add(each);
  reached.delete(start);
  return reached;
};
