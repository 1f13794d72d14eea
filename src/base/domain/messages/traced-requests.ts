// SPDX-License-Identifier: Apache-2.0
/** Traced requests as the command `analyze WORKLOAD` reads them: their database steps and calls, without statements, keys or paths. */
import type { UnixMs } from '../runtime/clock.ts';

interface Timed {
  readonly startMs: UnixMs;
  readonly endMs: UnixMs;
}

/** A use of an SQL database. */
export interface DatabaseUse extends Timed {
  /** `validate`: an empty statement, with which a pool tests a connection before it hands it out. */
  readonly kind: 'acquire' | 'validate' | 'begin' | 'end' | 'statement';
  /** `host:port/name`, as pools are named by default; empty for the spans of an ORM or a data source. */
  readonly database: string;
  /** The table in which a statement waits for exclusive row locks. */
  readonly locks?: string;
}

/** A synchronous call. */
export interface TracedCall extends Timed {
  readonly kind: 'call';
  /** Equals the `parentId` of the request that it caused. */
  readonly spanId: number;
}

/** What one pod did for one request. */
export interface TracedRequest extends Timed {
  /** `Kind/name` */
  readonly workload: string;
  readonly traceId: string;
  readonly parentId: number;
  readonly route: string;
  /** False for a consumer or a background job. */
  readonly isServer: boolean;
  /** Nothing failed, and no span is known to be missing. */
  readonly isHealthy: boolean;
  /** Sorted by start time. */
  readonly steps: readonly (DatabaseUse | TracedCall)[];
}

/** The recent traces of one workload, as far as they run in its namespace. */
export interface RecentRequests {
  readonly requests: readonly TracedRequest[];
  /** Some traces were left out, by their senders or by the operator. */
  readonly isSampled: boolean;
  /** SDK languages, by workload. */
  readonly languages: Readonly<Record<string, readonly string[]>>;
  /** The connection pools of the workload's pods. */
  readonly pools: readonly { readonly name: string; readonly size: number }[];
  /** The workload's pool is HikariCP. */
  readonly isHikari: boolean;
}

/**
 * Returns a key that is equal for requests that take the same steps through a route. Repeats of a step count once.
 * Validations are left out, because it is a matter of chance whether a pool validates a connection.
 */
export const shapeOf = ({ route, isHealthy, steps }: TracedRequest): string => {
  const stepKeys = steps
    .filter(({ kind }) => kind !== 'validate')
    .map((step) => {
      const lockedTable = 'locks' in step ? step.locks : undefined;
      return `${step.kind} ${lockedTable ?? ''}`;
    });
  const withoutRepeats = stepKeys.filter((key, index) => key !== stepKeys[index - 1]);
  return [route, isHealthy, ...withoutRepeats].join();
};
