// SPDX-License-Identifier: Apache-2.0
/** Builds the parts that all views are made of. */
import type { Health, Missing, Part, Rows } from '../model/parts.ts';

/** Transforms the data of a part, and passes on why it is missing. */
export const mapPart = <T, U>(part: Part<T>, transform: (value: T) => U): Part<U> =>
  part.missing === undefined ? { value: transform(part.value as T) } : { missing: part.missing };

/** Why some parts are missing, each cause once. */
export const missingIn = (...parts: readonly Part<unknown>[]): readonly Missing[] => [
  ...new Map(
    parts.flatMap(({ missing }) => (missing === undefined ? [] : [[missing.message, missing]])),
  ).values(),
];

/** The first rows of a list. */
export const firstRows = <T>(all: readonly T[], limit: number): Rows<T> => ({
  rows: all.slice(0, limit),
  omitted: Math.max(0, all.length - limit),
});

const WORST_FIRST: readonly Health[] = ['critical', 'warning', 'unknown', 'neutral', 'ok'];

/** Sorts the worse of two states first. */
export const worstFirst = (a: Health, b: Health): number =>
  WORST_FIRST.indexOf(a) - WORST_FIRST.indexOf(b);

/** Reads an optional time of an object. */
export const msOf = (time: string | undefined): number | null =>
  time === undefined ? null : Date.parse(time);
