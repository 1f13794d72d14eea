// SPDX-License-Identifier: Apache-2.0
/** What requests take, hold and wait for. */

/** Its kind, then the workload for `workers`, the database for `connections`, the table for `lock`. */
export type Resource = `${'workers' | 'connections' | 'lock'} ${string}`;

/** How sure it is that a request holds something: spans show it, a pool's behaviour suggests it, or nothing does. */
export const EVIDENCE = ['observed', 'inferred', 'assumed'] as const;

/** One of {@link EVIDENCE}. */
export type Evidence = (typeof EVIDENCE)[number];

/** A point at which a request may have to wait. */
export interface Wait {
  /** Sorted; twice for two units. */
  readonly holds: readonly Resource[];
  readonly wants: Resource;
  readonly evidence: Evidence;
}

/** What the requests of one route did. */
export interface Route {
  readonly name: string;
  readonly requests: number;
  /** Each wait with the one that followed it; `null` when the request then held nothing. */
  readonly steps: readonly (readonly [from: Wait, to: Wait | null])[];
}

/** Takes each of some items out of a list once. */
export const without = <Item>(all: readonly Item[], some: readonly Item[]): readonly Item[] =>
  some.reduce(
    (left, item) => (left.includes(item) ? left.toSpliced(left.indexOf(item), 1) : left),
    all,
  );
