// SPDX-License-Identifier: Apache-2.0
/** Random formulas over three conditions. */
import * as fc from 'fast-check';
import {
  always,
  atMost,
  condition,
  eventually,
  type Formula,
  historically,
  not,
  once,
} from '../../../../src/theory/temporal/formula.ts';

const bounds = fc.tuple(fc.nat(3), fc.nat(5)).map(([from, more]) => ({ from, to: from + more }));

/** @param hasCounts also with the operator that has no syntax */
export const formulas = (depth: number, hasCounts: boolean): fc.Arbitrary<Formula> => {
  const leaf = fc.nat(2).map(condition);
  if (depth === 0) return leaf;
  const part = formulas(depth - 1, hasCounts);
  const [left, right] = [part, part];
  const seconds = fc.integer({ min: 1, max: 9 });
  const counts = [
    fc.tuple(fc.nat(2), part, seconds).map((parts) => atMost(...parts)),
    fc.record({ kind: fc.constant('count' as const), of: part, least: seconds, seconds }),
  ];
  return fc.oneof(
    leaf,
    part.map(not),
    fc.record({ kind: fc.constantFrom('and' as const, 'or' as const), left, right }),
    fc
      .tuple(fc.constantFrom('until' as const, 'since' as const), bounds, left, right)
      .map(([kind, within, left, right]) => ({ kind, ...within, left, right })),
    fc
      .tuple(fc.constantFrom(always, eventually, historically, once), bounds, part)
      .map(([operator, within, of]) => operator(within, of)),
    ...(hasCounts ? counts : []),
  );
};
