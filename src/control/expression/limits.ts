// SPDX-License-Identifier: Apache-2.0

/** What an expression may take, so that none can hold the loop. */
export interface Limits {
  /** Characters of the text; asked before anything reads it. */
  readonly maxLength: number;
  /** Parts of the expression. */
  readonly maxNodes: number;
  /** Brackets within brackets. */
  readonly maxDepth: number;
  /**
   * Steps in the worst case that the schema allows: more is refused before it runs. Lists are seldom as
   * long as they may be, so this is more than {@link maxSteps}.
   */
  readonly maxCost: number;
  /** Steps of one evaluation, which ends there. 10,000 of them take a few milliseconds. */
  readonly maxSteps: number;
  /** Data that one evaluation may read, compare and build; see `bytes.ts`. */
  readonly maxBytes: number;
}

/** The limits when none are given. */
export const DEFAULT_LIMITS: Limits = {
  maxLength: 2048,
  maxNodes: 500,
  maxDepth: 24,
  maxCost: 20_000_000,
  maxSteps: 100_000,
  maxBytes: 4_000_000,
};
