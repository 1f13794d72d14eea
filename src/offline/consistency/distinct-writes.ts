// SPDX-License-Identifier: Apache-2.0
/**
 * Decides a history of reads and writes in which no value is written twice, in O(n log n). Each read then names its
 * write. In a legal order a write and its reads are adjacent, and such an order exists unless two of these blocks
 * must each come before the other.
 */
import { countLeading, type Decision, isRequired, type Operation } from './operation.ts';

interface Block {
  readonly writtenFrom: number;
  isRequired: boolean;
  firstEnd: number;
  lastStart: number;
  /** The latest end that is known. */
  lastEnd: number;
}

const BEFORE_ALL = Number.NEGATIVE_INFINITY;

const blockOf = (write: Operation): Block => ({
  writtenFrom: write.start,
  isRequired: isRequired(write),
  firstEnd: write.end,
  lastStart: write.start,
  lastEnd: isRequired(write) ? write.end : write.start,
});

/** Finds two blocks that must each precede the other. @returns when both have ended */
const conflictAmong = (blocks: readonly Block[]): number | undefined => {
  const sorted = blocks.toSorted((a, b) => a.firstEnd - b.firstEnd);
  /** At `i`: the block that starts last among the first `i + 1`. */
  const latest: Block[] = [];
  for (const block of sorted) {
    const before = countLeading(sorted, ({ firstEnd }) => firstEnd < block.lastStart);
    const other = latest[Math.min(before, latest.length) - 1];
    if (other !== undefined && block.firstEnd < other.lastStart)
      return Math.max(block.lastEnd, other.lastEnd);
    const previous = latest.at(-1) ?? block;
    latest.push(previous.lastStart > block.lastStart ? previous : block);
  }
  return undefined;
};

/** @returns undefined for a history of another form */
export const decideDistinctWrites = (history: readonly Operation[]): Decision | undefined => {
  const initial = blockOf({ kind: 'write', value: '', start: BEFORE_ALL, end: BEFORE_ALL });
  const blocks = new Map([['', initial]]);
  for (const operation of history.filter(({ kind }) => kind !== 'read')) {
    if (operation.kind !== 'write' || blocks.has(operation.value)) return undefined;
    blocks.set(operation.value, blockOf(operation));
  }
  const steps = history.length;
  for (const { value, start, end } of history.filter(({ kind }) => kind === 'read')) {
    const block = blocks.get(value);
    if (block === undefined || end < block.writtenFrom)
      return { verdict: 'NotLinearizable', failsAt: end, steps };
    block.isRequired = true;
    block.firstEnd = Math.min(block.firstEnd, end);
    block.lastStart = Math.max(block.lastStart, start);
    block.lastEnd = Math.max(block.lastEnd, end);
  }
  const failsAt = conflictAmong([...blocks.values()].filter((block) => block.isRequired));
  return failsAt === undefined
    ? { verdict: 'Linearizable', steps }
    : { verdict: 'NotLinearizable', failsAt, steps };
};
