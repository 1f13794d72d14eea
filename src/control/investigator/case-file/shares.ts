// SPDX-License-Identifier: Apache-2.0
/**
 * Divides the characters of the file by weighted fair queueing: first among the sections, and in each among its lanes.
 * What one does not need goes to the others, and no noisy log or large deploy can take another's share.
 */

import { CASE_ITEM_KINDS, type CaseItem, type CaseItemKind } from './case-file.ts';
import { oneLine } from './wording.ts';

export interface LaneLine {
  readonly object: string;
  readonly text: string;
  /** Lower is kept first. By default it is the position in the lane. */
  readonly rank?: number;
}

/** Lines that share one allowance, such as those of one log. They stay together, in their order. */
export interface Lane {
  readonly kind: CaseItemKind;
  readonly weight: number;
  readonly lines: readonly LaneLine[];
}

const SECTION_WEIGHTS: Readonly<Record<CaseItemKind, number>> = {
  Symptom: 2,
  Change: 5,
  Workload: 4,
  Network: 1.5,
  Storage: 0.5,
  Event: 2,
  Log: 8,
  Diagnosis: 1.5,
  Gap: 1,
};
const MAX = { object: 100, text: 880 } as const;
/** Of `[9999] `, `: ` and the line break. */
const FRAME_CHARS = 10;

/** Gives each line the time at which it would be through, if its queue got `weight` characters in a unit of time. */
const queued = <T extends { readonly chars: number }>(lines: readonly T[], weight: number) => {
  let total = 0;
  return lines.map((line) => {
    total += line.chars;
    return { ...line, turn: total / weight };
  });
};

const byTurn = (a: { readonly turn: number }, b: { readonly turn: number }) => a.turn - b.turn;

const queueOf = (lane: Lane, laneIndex: number) => {
  // The text names an object only where it changes.
  const hasOneObject = lane.lines.every(({ object }) => object === lane.lines[0]?.object);
  const lines = lane.lines
    .map(({ object, text, rank }, position) => ({
      kind: lane.kind,
      object: oneLine(object, MAX.object),
      text: oneLine(text, MAX.text),
      rank: rank ?? position,
      laneIndex,
      position,
    }))
    .sort((a, b) => a.rank - b.rank)
    .map((line, index) => ({
      ...line,
      chars: FRAME_CHARS + line.text.length + (hasOneObject && index > 0 ? 0 : line.object.length),
    }));
  return queued(lines, lane.weight);
};

/** Returns the items that fit, without numbers, and the kind of each that does not. */
export const fairShares = (lanes: readonly Lane[], maxChars: number) => {
  const queues = lanes.flatMap(queueOf);
  const inTurn = CASE_ITEM_KINDS.flatMap((kind) =>
    queued(queues.filter((line) => line.kind === kind).sort(byTurn), SECTION_WEIGHTS[kind]),
  ).sort(byTurn);
  const closedLanes = new Set<number>();
  let room = maxChars;
  const { kept = [], cut = [] } = Object.groupBy(inTurn, ({ chars, laneIndex }) => {
    if (chars > room) closedLanes.add(laneIndex);
    if (closedLanes.has(laneIndex)) return 'cut';
    room -= chars;
    return 'kept';
  });
  const sectionOf = ({ kind }: { readonly kind: CaseItemKind }) => CASE_ITEM_KINDS.indexOf(kind);
  return {
    items: kept
      .sort(
        (a, b) =>
          sectionOf(a) - sectionOf(b) || a.laneIndex - b.laneIndex || a.position - b.position,
      )
      .map(({ kind, object, text }): Omit<CaseItem, 'number'> => ({ kind, object, text })),
    cut: cut.map(({ kind }) => kind),
  };
};
