// SPDX-License-Identifier: Apache-2.0
/** Moves what was learned out of the analysis and into it, one piece at a time. */
import type { Analysis } from '../../base/domain/messages/analysis.ts';
import type { Clock } from '../../base/domain/runtime/clock.ts';
import { compress, expand, framedBytes } from './format.ts';

/** What a transfer works with. */
export interface TransferPorts {
  readonly analysis: Pick<Analysis, 'query'>;
  readonly clock: Clock;
}

/** How much may be saved. */
export interface Room {
  readonly parts: number;
  readonly partBytes: number;
  readonly ms: number;
}

/**
 * Saves until the room or the time is used up; the most important comes first.
 * @returns the pieces of each part
 * @throws when the analysis worker is gone
 */
export const save = async (
  { analysis, clock }: TransferPorts,
  { parts: count, partBytes, ms }: Room,
): Promise<{ readonly parts: readonly (readonly Buffer[])[]; readonly isComplete: boolean }> => {
  const parts = Array.from({ length: count }, () => ({ pieces: [] as Buffer[], left: partBytes }));
  const untilMs = clock.monoMs() + ms;
  let cursor: number | null = null;
  let isFull = false;
  do {
    const answer: { text: string; cursor: number | null } = await analysis.query({
      kind: 'save',
      cursor,
      nowMs: clock.wallMs(),
    });
    cursor = answer.cursor;
    if (answer.text === '') continue;
    const piece = await compress(answer.text);
    const part = parts.find(({ left }) => left >= framedBytes(piece));
    part?.pieces.push(piece);
    if (part !== undefined) part.left -= framedBytes(piece);
    // One that no part could ever hold does not end the others.
    else isFull = framedBytes(piece) <= partBytes;
  } while (cursor !== null && !isFull && clock.monoMs() < untilMs);
  if (cursor !== null) await analysis.query({ kind: 'stop-saving', cursor });
  return { parts: parts.map(({ pieces }) => pieces), isComplete: cursor === null && !isFull };
};

/**
 * Restores pieces until they end or the signal aborts.
 * @returns how many entries were restored, and how many entries or pieces could not be read
 * @throws when the analysis worker is gone
 */
export const restore = async (
  { analysis, clock }: TransferPorts,
  pieces: readonly Buffer[],
  signal: AbortSignal,
): Promise<{ readonly restored: number; readonly invalid: number }> => {
  const counts = { restored: 0, invalid: 0 };
  for (const piece of pieces) {
    if (signal.aborted) break;
    const text = await expand(piece).catch(() => null);
    const { restored, invalid } =
      text === null
        ? { restored: 0, invalid: 1 }
        : await analysis.query({ kind: 'restore', text, nowMs: clock.wallMs() });
    counts.restored += restored;
    counts.invalid += invalid;
  }
  return counts;
};
