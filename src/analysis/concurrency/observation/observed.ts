// SPDX-License-Identifier: Apache-2.0
/**
 * The types that the concurrency detectors read: the requests of a workload's pods, each with its steps in order. Times
 * are fractional milliseconds on the sending pod's clock. Keys, parameters and paths are hashes, comparable within one
 * process. Requests and steps are immutable and may be kept.
 */

import type { WorkloadRef } from '../../../base/domain/cluster/entity.ts';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';

/** A statement or Redis command without its values. */
export interface StatementForm {
  /** Safe to show: `UPDATE carts SET n = ? WHERE id = ?`, or `SET` for Redis. */
  readonly text: string;
  /** In capitals: `SELECT`, `UPDATE`, `BEGIN`, `GET`. */
  readonly operation: string;
  /**
   * `begin`, `commit` and `rollback` are transaction bounds, including MULTI, EXEC and those of an ORM.
   * `acquire` takes a connection from a pool.
   */
  readonly effect: 'read' | 'write' | 'begin' | 'commit' | 'rollback' | 'acquire' | 'other';
  /** In lower case, without quotes, schema or alias. The table that is written comes first. Empty for Redis. */
  readonly tables: readonly string[];
  /** How the statement itself protects against concurrent writers. */
  readonly guards: readonly Guard[];
  /** Columns that its WHERE clause compares, in lower case. */
  readonly conditions: readonly string[];
  /** Names in the SELECT list; `*` for all columns, or too many to list. */
  readonly selected: readonly string[];
  /** Columns that an UPDATE or INSERT sets; `expiry` if a Redis command sets that too. */
  readonly assigned: readonly string[];
}

/**
 * - `row-lock`: FOR UPDATE, FOR SHARE, LOCK TABLE
 * - `advisory-lock`: pg_advisory_lock, GET_LOCK, SET NX in Redis
 * - `isolation`: REPEATABLE READ or above
 * - `watch`: WATCH in Redis
 * - `atomic`: the server computes the new value or resolves the conflict: `n = n + ?`, ON CONFLICT, INCR
 */
export type Guard = 'row-lock' | 'advisory-lock' | 'isolation' | 'watch' | 'atomic';

/** Why a database refused a statement: SQLSTATE 40P01, 40001 or an optimistic lock, 23505, 55P03. */
export type Conflict = 'deadlock' | 'serialization' | 'duplicate' | 'lock-timeout';

interface Timed {
  readonly startMs: UnixMs;
  readonly endMs: UnixMs;
  readonly failed: boolean;
}

/** A statement, a Redis command, a transaction bound or a pool acquisition. */
export interface DatabaseStep extends Timed {
  readonly kind: 'database';
  readonly form: StatementForm;
  /** `postgresql`, `redis`; empty for the spans of an ORM or a data source, which do not report it. */
  readonly system: string;
  /** `host:port`, or the host alone; empty: not sent. */
  readonly server: string;
  /** The workload behind that address, possibly in another namespace; `null`: unknown. */
  readonly callee: WorkloadRef | null;
  /** Name of the database; empty: not sent. */
  readonly database: string;
  /** Hashes of the values that its WHERE clause requires or that it inserts, by column; for Redis `key` and `field`. */
  readonly keys: ReadonlyMap<string, number>;
  readonly conflict: Conflict | null;
}

/** A synchronous call to another service, or a published message. */
export interface CallStep extends Timed {
  readonly kind: 'call' | 'publish';
  /** Equals {@link ObservedRequest.parentId} of the request that it caused. */
  readonly spanId: number;
  /** Host, service or topic, as the span names it. */
  readonly peer: string;
  /** The workload behind that name, possibly in another namespace; `null`: unknown. */
  readonly callee: WorkloadRef | null;
  /** It failed without a response, as after a timeout. */
  readonly isUnanswered: boolean;
}

/** A finished operation of a request. A step that still hangs has sent no span. */
export type Step = DatabaseStep | CallStep;

/** The message that a consumer span processed. Strings that were not sent are empty. */
export interface Message {
  readonly system: string;
  readonly group: string;
  readonly topic: string;
  readonly partition: string;
  readonly offset: number | null;
}

/** What one pod did for one server span, one consumer span, or one trace that the pod started. */
export interface ObservedRequest {
  readonly podUid: string;
  /** 32 hexadecimal digits. */
  readonly traceId: string;
  /** `unknown`: the span that encloses the steps has not arrived. */
  readonly kind: 'server' | 'consumer' | 'background' | 'unknown';
  /** Method and route template, such as `POST /carts/:id`, or else the span's name; empty for `unknown`. */
  readonly route: string;
  /** In capitals; empty: not HTTP. */
  readonly method: string;
  /** Hash of the URL path; `null`: not sent. */
  readonly path: number | null;
  /** Hashes of the path's segments that look like ids, comparable with {@link DatabaseStep.keys}. */
  readonly pathIds: readonly number[];
  /** Id of the calling span, folded to a number; 0 if there is none or it is unknown. */
  readonly parentId: number;
  /** Spans that it links to, such as the producers of a batch. */
  readonly links: readonly number[];
  /** For `unknown`, the start of the first step. */
  readonly startMs: UnixMs;
  /** `null` for `unknown`. Node.js ends a server span when the caller leaves, so steps can end later. */
  readonly endMs: UnixMs | null;
  /** HTTP status code; 0: none. */
  readonly status: number;
  readonly failed: boolean;
  /** Unlike `failed`, false if its caller only gave up: its writes may still commit, and its thread may still be stuck. */
  readonly hasErrorStatus: boolean;
  /** A health check, by user agent or route. */
  readonly isProbe: boolean;
  readonly message: Message | null;
  /** Ordered by start. */
  readonly steps: readonly Step[];
  /** It has a BEGIN without a later COMMIT or ROLLBACK. */
  readonly isInTransaction: boolean;
  /** False: steps may be missing, because there were too many or observation began during the request. */
  readonly isComplete: boolean;
  /** Requests that it represents; above 1 when traces are sampled. */
  readonly weight: number;
  /** When its newest span arrived, by the operator's clock. */
  readonly arrivedMs: UnixMs;
}

export interface FinishedRequests {
  readonly requests: readonly ObservedRequest[];
  /** The argument of the next call. */
  readonly cursor: number;
}

/** The requests of one workload. Observation starts with the first read, and stops when the reads stop. */
export interface Observation {
  /** When observation began. */
  readonly sinceMs: UnixMs;
  /** When spans were last dropped for lack of memory; 0: never. After a drop, a missing span proves nothing. */
  readonly droppedMs: UnixMs;
  /** Recent traces were sampled, by their senders or here under load. */
  readonly isSampled: boolean;
  /**
   * Returns each finished request once, a few seconds after its last span arrived. They are kept for three analysis
   * intervals. @param cursor 0 at first
   */
  finished(cursor: number): FinishedRequests;
  /**
   * Lists the requests of kind `unknown`, and those that ended inside a transaction, oldest first. They are kept for
   * ten minutes after their last span, while their pod exists. Healthy requests are here too for a few seconds.
   */
  unfinished(): readonly ObservedRequest[];
}
