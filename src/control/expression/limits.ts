// SPDX-License-Identifier: Apache-2.0

/** What an expression may take, so that none can hold the loop. */
export const DEFAULT_LIMITS = {
  /** Characters of the text; asked before anything reads it. */
  maxLength: 2048,
  /** Parts of the expression. */
  maxNodes: 500,
  /** Brackets within brackets. */
  maxDepth: 24,
  /**
   * Steps in the worst case that the schema allows: more is refused before it runs. Lists are seldom as
   * long as they may be, so this is more than {@link maxSteps}.
   */
  maxCost: 20_000_000,
  /** Steps of one evaluation, which ends there. 10,000 of them take a few milliseconds. */
  maxSteps: 100_000,
  /** Data that one evaluation may read, compare and build; see `bytes.ts`. */
  maxBytes: 4_000_000,
};

export type Limits = Readonly<typeof DEFAULT_LIMITS>;
