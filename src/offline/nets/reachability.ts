// SPDX-License-Identifier: Apache-2.0
/**
 * Searches the reachable markings of a net for one in which no transition is enabled. A small net is searched breadth
 * first, which gives the shortest firing sequence. A larger one is searched depth first, since its dead markings
 * tend to be far from the initial one.
 */
import type { Marking, Net, Transition } from './net.ts';

/** `Inconclusive`: the limit was reached first, which says nothing about the rest. */
export type Reachability = { readonly markings: number; readonly edges: number } & (
  | { readonly verdict: 'NoDeadlock' | 'Inconclusive' }
  | {
      readonly verdict: 'Deadlock';
      readonly dead: Marking;
      /** Indexes of the transitions that lead to it. */
      readonly firings: readonly number[];
    }
);

const SMALL_NET_MARKINGS = 500;

/** Markings are stored as text, which is compact and compares by value. */
const keyOf = (marking: Marking): string => {
  const numbers: number[] = [];
  for (const place of Uint32Array.from(marking.keys()).sort()) {
    const tokens = marking.get(place) ?? 0;
    if (tokens > 0) numbers.push(place, tokens);
  }
  return JSON.stringify(numbers);
};

const markingFrom = (key: string): Marking => {
  const numbers: number[] = JSON.parse(key);
  const marking = new Map<number, number>();
  for (let at = 0; at < numbers.length; at += 2)
    marking.set(numbers[at] ?? 0, numbers[at + 1] ?? 0);
  return marking;
};

const isEnabled = ({ takes }: Transition, marking: Marking): boolean => {
  for (const [place, tokens] of takes) if ((marking.get(place) ?? 0) < tokens) return false;
  return true;
};

const fired = ({ takes, gives }: Transition, marking: Marking): Marking => {
  const next = new Map(marking);
  for (const [place, tokens] of takes) next.set(place, (next.get(place) ?? 0) - tokens);
  for (const [place, tokens] of gives) next.set(place, (next.get(place) ?? 0) + tokens);
  return next;
};

const NO_PLACE = -1;

/** Tests only the transitions whose first input has a token. */
const enabledIn = ({ transitions }: Net) => {
  const byInput = Map.groupBy(
    transitions.entries(),
    ([, { takes }]) => [...takes.keys()][0] ?? NO_PLACE,
  );
  return (marking: Marking) =>
    [NO_PLACE, ...marking.keys()]
      .flatMap((place) => byInput.get(place) ?? [])
      .filter(([, transition]) => isEnabled(transition, marking));
};

interface Reached {
  readonly key: string;
  readonly from: Reached | null;
  readonly by: number;
}

const firingsTo = (last: Reached): number[] => {
  const firings: number[] = [];
  for (let at = last; at.from !== null; at = at.from) firings.push(at.by);
  return firings.reverse();
};

/** When a search ends. */
export interface Limits {
  readonly maxMarkings: number;
  /** Go on after a deadlock, to count all markings. */
  readonly isExhaustive?: boolean;
}

const explore = (net: Net, limits: Limits, take: 'shift' | 'pop'): Reachability => {
  const enabled = enabledIn(net);
  const initial = keyOf(new Map(net.places.map(({ tokens }, place) => [place, tokens])));
  const seen = new Set([initial]);
  const pending: Reached[] = [{ key: initial, from: null, by: 0 }];
  let found: { dead: Marking; firings: number[] } | undefined;
  let edges = 0;
  while (pending.length > 0 && seen.size <= limits.maxMarkings && (!found || limits.isExhaustive)) {
    const from = pending[take]() as Reached;
    const marking = markingFrom(from.key);
    const moves = enabled(marking);
    if (moves.length === 0) found ??= { dead: marking, firings: firingsTo(from) };
    edges += moves.length;
    // Either way the transitions of earlier places are followed first.
    for (const [by, transition] of take === 'pop' ? moves.reverse() : moves) {
      const key = keyOf(fired(transition, marking));
      if (!seen.has(key)) pending.push({ key, from, by });
      seen.add(key);
    }
  }
  const counts = { markings: seen.size, edges };
  if (found !== undefined) return { verdict: 'Deadlock', ...found, ...counts };
  return { verdict: pending.length > 0 ? 'Inconclusive' : 'NoDeadlock', ...counts };
};

export const searchDeadlock = (net: Net, limits: Limits): Reachability => {
  if (limits.isExhaustive !== true) {
    const maxMarkings = Math.min(limits.maxMarkings, SMALL_NET_MARKINGS);
    const near = explore(net, { maxMarkings }, 'shift');
    if (near.verdict !== 'Inconclusive') return near;
  }
  return explore(net, limits, 'pop');
};
