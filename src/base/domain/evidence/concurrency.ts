// SPDX-License-Identifier: Apache-2.0
/**
 * What a detector of deadlocks, livelocks, races or stale reads found, in a form that can be drawn. Plain data: it
 * crosses threads. No text in it may contain a key, a parameter or a path with an id: Incidents store it as it is.
 */

/** The kinds of findings, each with the name that users see. */
export const CONCURRENCY_KINDS = {
  ThreadDeadlock: 'Stuck threads',
  PoolDeadlock: 'Connection pool deadlock',
  LockHolder: 'Lock held by one pod',
  CallCycle: 'Call cycle',
  DatabaseDeadlock: 'Database deadlock',
  RetryStorm: 'Retry storm',
  RepeatedMessage: 'Repeated message',
  ControllerFight: 'Conflicting controllers',
  LostUpdate: 'Lost update',
  StaleRead: 'Stale read',
} as const;
/** A key of {@link CONCURRENCY_KINDS}. */
export type ConcurrencyKind = keyof typeof CONCURRENCY_KINDS;

/** Proven: the telemetry allows no other explanation. Suspected: it fits, but so could something else. */
export const CERTAINTIES = ['Proven', 'Suspected'] as const;

/** Something that waits, or is waited for. */
export interface WaitNode {
  /** Unique in its graph. It is neither stored nor shown. */
  readonly id: string;
  readonly type: 'Pod' | 'Workload' | 'Pool' | 'Table' | 'Route' | 'FieldManager' | 'Field';
  readonly name: string;
  /** For a pod: which one an action would replace. */
  readonly podUid?: string;
  /** Required if it may differ from the subject's namespace. The Incident then hides the name and the edges' labels. */
  readonly namespace?: string;
  /** Removing all blockers ends the wait. */
  readonly isBlocker?: boolean;
}

/** Reads as a sentence: `from`, `label`, `to`, as in "checkout-1" "waits for a row of" "orders". */
interface WaitEdge {
  readonly from: WaitNode['id'];
  readonly to: WaitNode['id'];
  readonly label: string;
}

/** Who waits for whom. It need not contain a cycle. */
export interface WaitForGraph {
  readonly nodes: readonly WaitNode[];
  readonly edges: readonly WaitEdge[];
}

/** One request, of the subject's namespace. */
interface Lane {
  readonly route: string;
  /** In hex. */
  readonly traceId: string;
  readonly pod?: string;
}

interface Step {
  readonly lane: 0 | 1;
  /** When the step began, counted from the first step. */
  readonly offsetMs: number;
  /** A few words, such as `SELECT accounts`. */
  readonly text: string;
  /** The step that does the harm: the overwrite, the stale read, the statement that was aborted. */
  readonly isConflict?: boolean;
}

/** The steps of two requests, in the order in which they happened. */
export interface Interleaving {
  readonly lanes: readonly [Lane, Lane];
  readonly steps: readonly Step[];
}

/** One finding. A detector may report several for a workload, such as one for each route. */
export interface ConcurrencyFinding {
  readonly kind: ConcurrencyKind;
  /** The route, pool, partition, field or replica. Together with `kind` it identifies the finding, so it must be stable. */
  readonly subject: string;
  /** One sentence: what was observed, with its numbers. */
  readonly summary: string;
  readonly certainty: (typeof CERTAINTIES)[number];
  /** What limits the claim, such as sampled traces or a metric that is not sent. */
  readonly caveat?: string;
  readonly waitFor?: WaitForGraph;
  readonly interleaving?: Interleaving;
  /** What a developer can change, one sentence each, the best first. */
  readonly remedies: readonly string[];
}
