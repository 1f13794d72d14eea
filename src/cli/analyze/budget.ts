// SPDX-License-Identifier: Apache-2.0
import { EXIT, Failure } from '../exit.ts';

/** Reads `--budget`. @throws Failure when it is not a positive whole number */
export const budgetOf = (given: unknown, fallback: number): number => {
  const budget = Number(given ?? fallback);
  if (Number.isSafeInteger(budget) && budget > 0) return budget;
  throw new Failure(EXIT.usage, `--budget must be a positive whole number, such as ${fallback}`);
};
