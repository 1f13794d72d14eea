// SPDX-License-Identifier: Apache-2.0
// The history of the lab's clients, as the product's checker takes it.
import { checkLinearizability } from '../../../src/offline/consistency/linearizability.ts';

/** One call of a client. All times are of one monotonic clock. */
export interface Operation {
  readonly kind: 'read' | 'write';
  /** The empty string is what the register holds at first. */
  readonly value: string;
  readonly startMs: number;
  /** Infinity for a write that was not acknowledged: it may take effect at any later time, or never. */
  readonly endMs: number;
}

/** Gives the operations that no order explains; undefined when one does. Throws when that is not decided. */
export const violationOf = (history: readonly Operation[]): string | undefined => {
  const operations = history.map(({ kind, value, startMs: start, endMs: end }) => ({
    kind,
    value,
    start,
    end,
  }));
  const result = checkLinearizability(new Map([['', operations]]));
  if (result.verdict === 'Unknown') throw new RangeError('the history is too hard to check');
  if (result.verdict === 'Linearizable') return undefined;
  return result.counterexample.operations.map(({ kind, value }) => `${kind} "${value}"`).join(', ');
};
