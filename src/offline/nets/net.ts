// SPDX-License-Identifier: Apache-2.0
/** Place/transition nets. */

/** Tokens by the index of their place. A place without tokens has no entry. */
export type Marking = ReadonlyMap<number, number>;

/** Enabled when every place has the tokens that it takes. */
export interface Transition {
  readonly name: string;
  readonly takes: Marking;
  readonly gives: Marking;
}

/** A net with its initial marking. */
export interface Net {
  readonly places: readonly { readonly name: string; readonly tokens: number }[];
  readonly transitions: readonly Transition[];
}

/** The marking with one token for each time that a place is listed. */
export const markingOf = (places: readonly number[]): Marking => {
  const marking = new Map<number, number>();
  for (const place of places) marking.set(place, (marking.get(place) ?? 0) + 1);
  return marking;
};
