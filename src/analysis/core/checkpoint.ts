// SPDX-License-Identifier: Apache-2.0
/** Saves and restores what the engine has learned, in pieces that are small enough not to hold up ingestion. */

import type { Answers } from '../../base/domain/messages/analysis.ts';
import { dropOldest } from '../../base/domain/runtime/bounded-cache.ts';
import type { UnixMs } from '../../base/domain/runtime/clock.ts';
import { PRIORITIES, type SavedState } from './saved-state.ts';

/** A piece ends after this many characters or lines. Lines longer than `maxLine` are left out. */
const PIECE = { characters: 2 ** 17, lines: 256, maxLine: 2 ** 21 } as const;
/** The checkpoint and a few replicas at once. */
const MAX_PASSES = 4;

interface PendingLine {
  readonly namespace: string;
  readonly line: () => string;
}

/** The namespace that has written the least goes next, so none can crowd the others out. */
function* roundRobin(all: readonly PendingLine[]): Generator<string> {
  const queues = [...Map.groupBy(all, ({ namespace }) => namespace).values()].map((pending) => ({
    pending: pending.reverse(),
    written: 0,
  }));
  while (queues.length > 0) {
    const next = queues.reduce((least, each) => (each.written < least.written ? each : least));
    const line = next.pending.pop()?.line() ?? '';
    next.written += line.length;
    if (next.pending.length === 0) queues.splice(queues.indexOf(next), 1);
    yield line;
  }
}

/** Most important first. The engine may run between two lines. */
function* savedLines(states: readonly SavedState[], nowMs: UnixMs): Generator<string> {
  const all = states.flatMap(({ kind, replacer, lines }) =>
    lines(nowMs).map(({ namespace, priority, data }) => {
      const line = (): string => {
        const fields = data();
        return fields === undefined ? '' : `${JSON.stringify({ kind, ...fields }, replacer)}\n`;
      };
      return { namespace, priority, line };
    }),
  );
  for (const priority of PRIORITIES)
    yield* roundRobin(all.filter((each) => each.priority === priority));
}

const restoreLine = (states: readonly SavedState[], line: string, nowMs: UnixMs): boolean => {
  try {
    const data = JSON.parse(line);
    const state = states.find(({ kind }) => kind === data.kind);
    state?.restore(data, nowMs);
    return state !== undefined;
  } catch {
    return false;
  }
};

const nextPiece = (
  lines: Iterator<string>,
): { readonly text: string; readonly isLast: boolean } => {
  let text = '';
  for (let count = 0; count < PIECE.lines && text.length < PIECE.characters; count += 1) {
    const { done, value } = lines.next();
    if (done) return { text, isLast: true };
    if (value.length <= PIECE.maxLine) text += value;
  }
  return { text, isLast: false };
};

export const checkpointQueries = (
  states: readonly SavedState[],
): Answers<'save' | 'stop-saving' | 'restore'> => {
  const passes = new Map<number, Iterator<string>>();
  let lastCursor = 0;
  return {
    save: ({ kind, cursor, nowMs }) => {
      const lines = cursor === null ? savedLines(states, nowMs) : passes.get(cursor);
      if (lines === undefined) throw new Error('too many replicas ask for the state at once');
      passes.delete(cursor ?? 0);
      const { text, isLast } = nextPiece(lines);
      if (isLast) return { kind, text, cursor: null };
      lastCursor += 1;
      passes.set(lastCursor, lines);
      dropOldest(passes, MAX_PASSES);
      return { kind, text, cursor: lastCursor };
    },
    'stop-saving': ({ kind, cursor }) => {
      passes.delete(cursor);
      return { kind };
    },
    restore: ({ kind, text, nowMs }) => {
      const lines = text.split('\n').filter((line) => line !== '');
      const restored = lines.filter((line) => restoreLine(states, line, nowMs)).length;
      return { kind, restored, invalid: lines.length - restored };
    },
  };
};
