// SPDX-License-Identifier: Apache-2.0
// Whether a history of one register is linearizable. No value is written twice, so each read names its write and no
// search is needed: in any legal order a write and its reads stand together, and such an order exists unless two of
// these blocks must each come before the other.

/** One call of a client. All times are of one monotonic clock. */
export interface Operation {
  readonly kind: 'read' | 'write';
  /** The empty string is what the register holds at first. */
  readonly value: string;
  readonly startMs: number;
  /** Infinity for a write that was not acknowledged: it may take effect at any later time, or never. */
  readonly endMs: number;
}

interface Block {
  readonly value: string;
  readonly writtenFromMs: number;
  firstEndMs: number;
  lastStartMs: number;
}

/** Says why no order explains the history; undefined when one does. Throws when a value is written twice. */
export const violationOf = (history: readonly Operation[]): string | undefined => {
  const initial = { value: '', startMs: -Infinity, endMs: -Infinity };
  const blocks = new Map<string, Block>();
  for (const { value, startMs, endMs } of [
    initial,
    ...history.filter(({ kind }) => kind === 'write'),
  ]) {
    if (blocks.has(value)) throw new RangeError(`"${value}" is written twice`);
    blocks.set(value, { value, writtenFromMs: startMs, firstEndMs: endMs, lastStartMs: startMs });
  }
  for (const { value, startMs, endMs } of history.filter(({ kind }) => kind === 'read')) {
    const block = blocks.get(value);
    if (block === undefined || endMs < block.writtenFromMs)
      return `"${value}" was read before anybody wrote it`;
    block.firstEndMs = Math.min(block.firstEndMs, endMs);
    block.lastStartMs = Math.max(block.lastStartMs, startMs);
  }
  const all = [...blocks.values()];
  const precedes = (one: Block, other: Block) =>
    one !== other && one.firstEndMs < other.lastStartMs;
  for (const one of all) {
    const rival = all.find((other) => precedes(one, other) && precedes(other, one));
    if (rival !== undefined) return `"${one.value}" held both before and after "${rival.value}"`;
  }
  return undefined;
};
